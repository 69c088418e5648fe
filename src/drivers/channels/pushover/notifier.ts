import { createHash } from 'node:crypto'
import { parseJsonObject } from '../../../core/json.ts'
import { HOUR_MS } from '../../../core/time.ts'
import { type HttpResponse, httpCall } from '../../../io/http-client/call.ts'
import type { Message, Notifier, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import { safeWebUrl } from '../links.ts'
import { type PostResult, readProgress } from '../message-parts.ts'
import {
  catchMissingSecret,
  failureFromStatus,
  noResponseFailure,
  preventRepeatedPlainTextRetry,
  redactedExcerpt,
  sendFailure,
} from '../outcome.ts'
import { sendText } from '../send-text.ts'
import type { TextLimits, TextPart } from '../text-parts.ts'
import type { PushoverSettings } from './driver.ts'

/** The delay after a server error, as Pushover's documentation requires. */
const SERVER_ERROR_DELAY_MS = 5_000
/** How often to retry while the monthly quota is exhausted. The user may buy more messages before the month ends. */
const QUOTA_WAIT_MS = HOUR_MS
/** Pushover stops after this many repeats, whatever `expire` says, so they are spread out to last that long. */
const MAX_REPEATS = 50

/** Distinguishes receipts from request IDs. A receipt is the ID that Pushover returns for an emergency message. */
const RECEIPT_PATTERN = /^[A-Za-z0-9]{30}$/

/**
 * Sends messages to a Pushover user or group. Pushover repeats emergency messages, so the notifier cancels the repeats
 * once the alert is resolved or acknowledged in the watchdog. See pushover.net/api and pushover.net/api/receipts.
 */
export class PushoverNotifier implements Notifier {
  readonly name: string
  readonly type = 'pushover'
  readonly edits = 'end'
  readonly #settings: PushoverSettings

  constructor(name: string, settings: PushoverSettings) {
    this.name = name
    this.#settings = settings
  }

  /**
   * Sends the message. For an emergency message, the result includes a `ref` that holds the cancellation tag and the
   * receipts. These are needed later to stop Pushover from repeating the message.
   */
  send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    return catchMissingSecret(async () => {
      const { timeout } = this.#settings
      const [token, user] = [this.#settings.token.reveal(), this.#settings.user.reveal()]
      const { message, isPlainText, edit, isSilentEdit, progress } = request
      const cancelFailure = edit === undefined ? undefined : await this.#cancelRepeats(edit.split(' '), token, signal)
      if (cancelFailure !== undefined) return cancelFailure
      if (isSilentEdit === true) return { ok: true }
      let isRepeated = false
      const ids = [...readProgress(progress).ids]
      const outcome = await sendText(request, TEXT_LIMITS, { timeLimitMs: timeout, signal }, async (part) => {
        const form = buildFormFields(message, part, this.#settings, isPlainText)
        const response = await this.#call('messages.json', { token, user, ...form }, signal)
        const result = response.ok ? toPostResult(response, [token, user], isPlainText) : noResponseFailure(response)
        if (result.ok) ids.push(result.id)
        isRepeated ||= form.tags !== undefined
        return result
      })
      const receipts = ids.filter((id) => RECEIPT_PATTERN.test(id))
      if (!outcome.ok || (!isRepeated && receipts.length === 0)) return outcome.ok ? { ok: true } : outcome
      return { ok: true, ref: [cancellationTag(message), ...receipts].join(' ') }
    })
  }

  close(): Promise<void> {
    return Promise.resolve()
  }

  /**
   * Stops Pushover from repeating a message, and returns the failure, if any. An unknown or expired receipt is not a
   * failure.
   */
  async #cancelRepeats([tag = '', ...receipts]: readonly string[], token: string, signal: AbortSignal) {
    for (const path of [...receipts.map((receipt) => `${receipt}/cancel`), `cancel_by_tag/${tag}`]) {
      const response = await this.#call(`receipts/${path}.json`, { token }, signal)
      if (!response.ok) return noResponseFailure(response)
      if (response.status === 429 || response.status >= 500) return failureFromStatus(response)
    }
    return undefined
  }

  #call(path: string, form: Readonly<Record<string, string>>, signal: AbortSignal) {
    const { apiUrl, timeout } = this.#settings
    return httpCall({
      url: `${apiUrl}/1/${path}`,
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
      body: new URLSearchParams(form).toString(),
      timeoutMs: timeout,
      signal,
    })
  }
}

function toPostResult(response: HttpResponse, secrets: readonly string[], plain: boolean): PostResult {
  const { status: apiStatus, request, receipt, token, user, errors } = parseJsonObject(response.text) ?? {}
  if (response.status === 200 && apiStatus === 1) return { ok: true, id: String(receipt ?? request) }
  const detail = redactedExcerpt(Array.isArray(errors) ? errors.map(String).join(', ') : '', secrets)
  const sentence =
    detail === ''
      ? `the server returned HTTP ${response.status}`
      : `the server returned HTTP ${response.status}: ${detail}`
  if (response.status === 200) {
    return sendFailure('malformed-answer', 'later', 'the response does not confirm that the message was accepted', {
      mayHaveArrived: true,
    })
  }
  const failure = failureFromStatus(response, detail)
  // Check for an exhausted quota first, because Pushover has been known to also report the token as invalid in that
  // case.
  const isQuotaExhausted = response.status === 429 || (response.status === 400 && /exceeded .*limit/i.test(detail))
  if (isQuotaExhausted)
    return sendFailure('rate-limited', 'later', sentence, { retryAfterMs: quotaRetryDelayMs(response) })
  if (response.status >= 500)
    return { ...failure, retryAfterMs: Math.max(SERVER_ERROR_DELAY_MS, failure.retryAfterMs ?? 0) }
  if (token === 'invalid' || user === 'invalid') return sendFailure('credentials-refused', 'never', sentence)
  return preventRepeatedPlainTextRetry(failure, plain)
}

function quotaRetryDelayMs({ headers, retryAfterMs }: HttpResponse): number {
  if (retryAfterMs !== undefined) return retryAfterMs
  const resetMs = Number(headers['x-limit-app-reset']) * 1000
  if (!Number.isFinite(resetMs)) return SERVER_ERROR_DELAY_MS
  return Math.min(Math.max(SERVER_ERROR_DELAY_MS, resetMs - Date.now()), QUOTA_WAIT_MS)
}

/**
 * Pushover's limits are in characters, but `text.length` counts UTF-16 code units. This is safe because it can only
 * overestimate the number of characters.
 */
const TEXT_LIMITS: TextLimits = { maxTitleSize: 250, maxText: 1024, measure: (text) => text.length }

/**
 * Builds the form fields, except for the token and user. If `plain` is true, optional fields are omitted, so that an
 * unknown device or sound cannot block an alert. Pushover's `html` field is not set, so HTML is shown as text.
 */
function buildFormFields(
  message: Message,
  part: TextPart,
  settings: PushoverSettings,
  plain: boolean,
): Readonly<Record<string, string>> {
  const { title, text } = part
  const priority = computePriority(message, part, settings)
  const { repeatEvery, repeatFor, device, sound } = settings
  const baseFields = { title, message: text, priority: String(priority) }
  const repeatFields = {
    retry: String(Math.ceil(Math.max(repeatEvery, repeatFor / MAX_REPEATS) / 1000)),
    expire: String(Math.ceil(repeatFor / 1000)),
    tags: cancellationTag(message),
  }
  const form = priority === 2 ? { ...baseFields, ...repeatFields } : baseFields
  if (plain) return form
  return {
    ...form,
    ...buildLinkFields(part),
    ...(device === undefined ? {} : { device }),
    ...(sound === undefined ? {} : { sound }),
  }
}

/**
 * Returns the tag that is used to stop Pushover from repeating a message. Unlike a receipt, the tag is known even if
 * the response was lost.
 */
function cancellationTag({ key }: Pick<Message, 'key'>): string {
  return createHash('sha256').update(key).digest('hex').slice(0, 32)
}

/**
 * Returns the Pushover priority, from -2 to 2. If a message is split into several posts, only the first one plays a
 * sound or has to be acknowledged.
 */
function computePriority(
  { kind, status, severity, isSilent }: Message,
  { startIndex }: TextPart,
  settings: PushoverSettings,
): number {
  if (startIndex > 0 || isSilent === true) return -1
  if (status === 'resolved') return severity === 'info' ? -1 : 0
  if (status === 'firing' && kind !== 'test') {
    if (severity === 'emergency' && settings.untilAcknowledged !== 'never') return 2
    if (severity === 'critical' && settings.untilAcknowledged === 'critical') return 2
  }
  return { info: -1, warning: 0, critical: 1, emergency: 1 }[severity]
}

function buildLinkFields({ alerts }: TextPart): Readonly<Record<string, string>> {
  for (const { pageUrl, link, runbookUrl } of alerts) {
    const page = safeWebUrl(pageUrl) ?? safeWebUrl(link)
    if (page !== undefined) return { url: page, url_title: 'Open' }
    const runbook = safeWebUrl(runbookUrl)
    if (runbook !== undefined) return { url: runbook, url_title: 'Runbook' }
  }
  return {}
}
