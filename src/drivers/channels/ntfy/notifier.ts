import { createHash } from 'node:crypto'
import { createFullBucket, msUntilNextToken, takeToken } from '../../../core/alerts/delivery/rate-limit.ts'
import { parseJsonObject } from '../../../core/json.ts'
import type { HttpResponse } from '../../../io/http-client/call.ts'
import type { Button, PressReader } from '../../../ports/buttons.ts'
import type { Message, Notifier, ReadBackResult, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import { oneLine, truncate } from '../format.ts'
import { safeWebUrl } from '../links.ts'
import { type PostResult, readProgress } from '../message-parts.ts'
import { catchMissingSecret, noResponseFailure, preventRepeatedPlainTextRetry, sendFailure } from '../outcome.ts'
import { sendText } from '../send-text.ts'
import type { TextLimits, TextPart } from '../text-parts.ts'
import type { NtfySettings } from './driver.ts'
import { NtfyPressReader } from './presses.ts'
import {
  callServer,
  readCredentials,
  SILENT_PRIORITY,
  type TopicCredentials,
  toStatusFailure,
  withCredentials,
} from './requests.ts'
import { tryRevealTopic } from './topics.ts'

/** How long ntfy makes a client wait for the next request once its burst allowance is used up. */
const RATE_LIMIT_REFILL_MS = 5_000
/** The error code for an exhausted daily quota, which resets at midnight UTC. */
const QUOTA_EXCEEDED_CODE = 42_908
const QUOTA_WAIT_MS = 15 * 60_000

/**
 * The rate limit for clearing messages. It is low because these requests share ntfy.sh's rate limit
 * with regular messages.
 */
const CLEAR_REQUEST_RATE_LIMIT = { burst: 8, refillMs: 60_000 }

/**
 * Publishes to an ntfy topic. See docs.ntfy.sh (publishing as JSON, subscribing by API) and server/errors.go. Since
 * ntfy 2.16, an outdated notification can be cleared from phones (`/TOPIC/SEQUENCE/clear` in server/server.go).
 * Notifications are not edited in place, because Android plays no sound for an edit and users would miss that the alert
 * was resolved.
 */
export class NtfyNotifier implements Notifier {
  readonly name: string
  readonly type = 'ntfy'
  readonly edits: false | 'end'
  readonly presses: PressReader | undefined
  readonly #settings: NtfySettings
  #clearTokenBucket = createFullBucket(CLEAR_REQUEST_RATE_LIMIT, performance.now())

  constructor(name: string, settings: NtfySettings) {
    this.name = name
    this.edits = settings.clear === true ? 'end' : false
    this.presses = settings.answerTopic === undefined ? undefined : new NtfyPressReader(settings, settings.answerTopic)
    this.#settings = settings
  }

  send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    return catchMissingSecret(async () => {
      const credentials = readCredentials(this.#settings)
      const { isPlainText, edit, isSilentEdit, buttons = [] } = request
      if (edit !== undefined && isSilentEdit === true) {
        await this.#clearNotification(edit, credentials, signal)
        return { ok: true }
      }
      const message = withEscapedTitle(request.message)
      const limits = chooseLimits(request)
      const sendOptions = { timeLimitMs: this.#settings.timeout, signal }
      const ids = [...readProgress(request.progress).ids]
      // If the answer topic cannot be read, the ring goes out without its buttons.
      const answerTopic = tryRevealTopic(this.#settings.answerTopic)
      const buttonActions =
        answerTopic === undefined ? [] : toHttpActions(buttons, `${this.#settings.server}/${answerTopic}`)
      const secrets = [...credentials.secrets, ...buttons.map(({ key }) => key)].concat(answerTopic ?? [])
      const publish = async (part: TextPart, actions: readonly object[]) => {
        const { extraFields } = this.#settings
        const options = { topic: credentials.topic, extraFields, isPlainText, buttonActions: actions }
        const body = JSON.stringify(buildPublishBody(message, part, options))
        const response = await this.#call('/', credentials, signal, body)
        const result = response.ok ? toPostResult(response, secrets) : noResponseFailure(response)
        if (result.ok) ids.push(result.id)
        return result
      }
      const publishWithButtons = async (part: TextPart) => {
        if (buttonActions.length > 0) {
          const result = await publish(part, buttonActions)
          // The plain form is the last attempt, and a ring must not be lost for the sake of its buttons.
          if (result.ok || !isPlainText || result.retryAdvice !== 'plain') return result
        }
        return publish({ ...part, text: `${NO_BUTTONS_NOTE}${part.text}` }, [])
      }
      const outcome = await sendText({ ...request, message }, limits, sendOptions, async (part) => {
        const result = await (buttons.length > 0 && part.startIndex === 0
          ? publishWithButtons(part)
          : publish(part, []))
        return result.ok ? result : preventRepeatedPlainTextRetry(result, isPlainText)
      })
      if (outcome.ok && edit !== undefined) await this.#clearNotification(edit, credentials, signal)
      // For an `alerts` message, return `ref` only if it includes the sequence ID needed to clear the notification
      // later. Other kinds of message always return `ref`, because it is needed to verify delivery.
      if (!outcome.ok || message.kind !== 'alerts') return outcome
      const earlierSequences = ids.slice(0, -1).flatMap(listSequenceIds)
      const { ref = '' } = outcome
      return listSequenceIds(ref).length === 0 ? { ok: true } : { ok: true, ref: [ref, ...earlierSequences].join(' ') }
    })
  }

  /**
   * Tries to remove every part of an outdated message from phones. Failures are ignored, because an outdated notification is
   * harmless and removing it must not delay new messages.
   */
  async #clearNotification(ref: string, credentials: TopicCredentials, signal: AbortSignal): Promise<void> {
    if (this.edits === false) return
    const sequences = listSequenceIds(ref)
    const nowMs = performance.now()
    if (sequences.length === 0 || msUntilNextToken(this.#clearTokenBucket, CLEAR_REQUEST_RATE_LIMIT, nowMs) > 0) return
    this.#clearTokenBucket = takeToken(this.#clearTokenBucket, CLEAR_REQUEST_RATE_LIMIT, nowMs)
    for (const sequence of sequences) {
      if (!(await this.#call(`/${credentials.topic}/${sequence}/clear`, credentials, signal, '', 'PUT')).ok) return
    }
  }

  #call(path: string, { headers }: TopicCredentials, signal: AbortSignal, body?: string, method?: 'PUT') {
    return callServer(this.#settings, path, { headers, signal, method, body })
  }

  /**
   * Checks whether the message arrived. It needs read access to the topic, and finds nothing on a server without a
   * cache.
   */
  async readBack(ref: string, signal: AbortSignal): Promise<ReadBackResult> {
    const [, id, time] = /^([A-Za-z0-9]+) (\d+)(?: [A-Za-z0-9]+)*$/.exec(ref) ?? []
    if (id === undefined || time === undefined) return { ok: false, sentence: 'the message has no usable ID' }
    return withCredentials(this.#settings, async (credentials): Promise<ReadBackResult> => {
      const { topic, secrets } = credentials
      // Pass a timestamp as `since`. With the message ID, ntfy would return only later messages and omit this message.
      const response = await this.#call(`/${topic}/json?poll=1&since=${time}&id=${id}`, credentials, signal)
      if (!response.ok) return { ok: false, sentence: response.sentence }
      if (response.status !== 200) return { ok: false, sentence: toStatusFailure(response, secrets).sentence }
      const ids = response.text.split('\n').flatMap((line) => (line.trim() === '' ? [] : [parseJsonObject(line)?.id]))
      if (ids.includes(undefined)) return { ok: false, sentence: 'the response is not a list of messages' }
      return { ok: true, found: ids.includes(id) }
    })
  }

  close(): Promise<void> {
    return Promise.resolve()
  }
}

/** A `ref` is the ID and the time of a message's last part, followed by the sequence ID of each part. */
const listSequenceIds = (ref: string) => ref.split(' ').slice(2)

function toPostResult(response: HttpResponse, secrets: readonly string[]): PostResult {
  const { id, time, code, sequence_id: sequence } = parseJsonObject(response.text) ?? {}
  if (response.status === 200) {
    if (typeof id === 'string' && /^[A-Za-z0-9]{1,64}$/.test(id)) {
      // A server that supports sequences returns the sequence ID of the message.
      const sequenceSuffix = typeof sequence === 'string' && /^[A-Za-z0-9]{1,64}$/.test(sequence) ? ` ${sequence}` : ''
      return { ok: true, id: `${id} ${Number(time) || 0}${sequenceSuffix}` }
    }
    return sendFailure(
      'malformed-answer',
      'later',
      'the response has no message ID: check that this is an ntfy server',
      {
        mayHaveArrived: true,
      },
    )
  }
  const failure = toStatusFailure(response, secrets)
  if (response.status !== 429 || failure.retryAfterMs !== undefined) return failure
  return { ...failure, retryAfterMs: code === QUOTA_EXCEEDED_CODE ? QUOTA_WAIT_MS : RATE_LIMIT_REFILL_MS }
}

const MAX_ACTIONS = 3
const MAX_LABEL_LENGTH = 40

/**
 * The size limits for a message. According to ntfy's documentation, a message over 4096 bytes becomes an attachment,
 * and the JSON body may be twice that size. Text is measured after JSON encoding, so that the other fields still fit if
 * many characters are escaped. Titles have no documented limit, but some servers enforce one.
 */
const LIMITS: TextLimits = {
  maxTitleSize: 250,
  maxText: 4096,
  measure: (text) => Buffer.byteLength(JSON.stringify(text)) - 2,
}

/** The fallback limits for a server that has a lower `message-size-limit` or has rejected the full message. */
const PLAIN_LIMITS: TextLimits = { ...LIMITS, maxText: 1000 }

/** The text of a message may name a button that it has lost. */
const NO_BUTTONS_NOTE = 'This message’s buttons could not be sent. Use the watchdog’s page instead.\n\n'

/** A message with buttons leaves room for the note that may replace them. */
function chooseLimits({ isPlainText, buttons = [] }: SendRequest): TextLimits {
  const limits = isPlainText ? PLAIN_LIMITS : LIMITS
  return buttons.length === 0 ? limits : { ...limits, maxText: limits.maxText - limits.measure(NO_BUTTONS_NOTE) }
}

type PublishOptions = {
  readonly topic: string
  readonly extraFields?: NtfySettings['extraFields']
  readonly isPlainText: boolean
  readonly buttonActions: readonly object[]
}

/**
 * Builds the JSON body that is posted to the server's root. ntfy renders Markdown only on request, so text is not
 * escaped.
 */
function buildPublishBody(
  message: Message,
  part: TextPart,
  { topic, extraFields, isPlainText, buttonActions }: PublishOptions,
): object {
  const { title, text } = part
  const baseFields = { ...extraFields, topic, title, message: text, priority: toPriority(message, part) }
  if (isPlainText) return buttonActions.length === 0 ? baseFields : { ...baseFields, actions: buttonActions }
  const click = findClickUrl(part)
  const actions = [...buttonActions, ...runbookActions(part)].slice(0, MAX_ACTIONS)
  return {
    ...baseFields,
    tags: [message.status, `severity-${message.severity}`, ...(message.kind === 'alerts' ? [] : [message.kind])],
    click,
    ...(actions.length === 0 ? {} : { actions }),
    sequence_id: computeSequenceId(message, part),
  }
}

/**
 * Returns the ntfy priority, from 1 to 5. If a message is split into several posts, only the first one plays a sound.
 */
function toPriority({ status, severity, isSilent, isNewRing }: Message, { startIndex }: TextPart): number {
  if (startIndex > 0 || isSilent === true) return SILENT_PRIORITY
  // Only priority 5 can be a critical alert on an iPhone.
  if (isNewRing === true) return 5
  const priority = { info: 2, warning: 3, critical: 4, emergency: 5 }[severity]
  return status === 'resolved' ? Math.min(priority, 3) : priority
}

/**
 * Returns an ntfy sequence ID, which may have at most 64 letters and digits. A retry uses the same ID, so it replaces
 * the first notification instead of duplicating it. Servers older than ntfy 2.16 ignore the ID.
 */
function computeSequenceId({ key }: Message, { startIndex }: TextPart): string {
  return createHash('sha256').update(`${key} ${startIndex}`).digest('hex').slice(0, 32)
}

/**
 * Inserts a space into each `=?` in the title, because ntfy would otherwise decode it as a MIME encoded word. This
 * makes the title longer, so it must be done before the title is truncated.
 */
function withEscapedTitle(message: Message): Message {
  return { ...message, title: message.title.replaceAll('=?', '= ?') }
}

function findClickUrl({ alerts }: TextPart): string | undefined {
  for (const { pageUrl, link, runbookUrl } of alerts) {
    const found = safeWebUrl(pageUrl) ?? safeWebUrl(link) ?? safeWebUrl(runbookUrl)
    if (found !== undefined) return found
  }
  return undefined
}

/** A button never carries the login, because every reader of the message would get all the rights of its user. */
function toHttpActions(buttons: readonly Button[], url: string): object[] {
  return buttons.map(({ label, key }) => ({
    action: 'http',
    label: truncate(oneLine(label), MAX_LABEL_LENGTH),
    url,
    method: 'POST',
    body: key,
  }))
}

function runbookActions({ alerts }: TextPart): object[] {
  const found = new Map<string, string>()
  for (const { runbookUrl, labels } of alerts) {
    const url = safeWebUrl(runbookUrl)
    if (url !== undefined && !found.has(url)) found.set(url, oneLine(labels.alertname ?? ''))
  }
  return [...found].map(([url, name]) => ({
    action: 'view',
    label: found.size === 1 || name === '' ? 'Runbook' : truncate(`Runbook ${name}`, MAX_LABEL_LENGTH),
    url,
  }))
}
