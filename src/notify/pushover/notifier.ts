import { createHash } from 'node:crypto'
import { parseJsonObject } from '../../core/json.ts'
import { type HttpAnswer, httpCall } from '../../http-client/call.ts'
import type { Message, Notifier, SendOutcome, SendRequest } from '../../ports/notifier.ts'
import { webAddress } from '../links.ts'
import { fewWords, finalIfPlain, refused, refusedBy, unanswered, withSecrets } from '../outcome.ts'
import { type Posted, readProgress } from '../parts.ts'
import { sendText } from '../send-text.ts'
import type { TextLimits, TextPart } from '../text-parts.ts'
import type { PushoverSettings } from './driver.ts'

/** After a failure of theirs, as the documentation asks. */
const PAUSE_MS = 5_000
/** A month's messages are used up until its end, or until somebody buys more: looked at again now and then. */
const QUOTA_WAIT_MS = 3_600_000

/** Thirty letters and digits, unlike the id of a request. */
const RECEIPT = /^[A-Za-z0-9]{30}$/

/**
 * A user or group of Pushover. What it repeats until somebody acknowledges it there is ended by us once it is over or was
 * acknowledged here. Source: pushover.net/api and pushover.net/api/receipts.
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

  /** `ref` is only of what is repeated: its tag, and its receipt. */
  send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    return withSecrets(async () => {
      const { timeout } = this.#settings
      const [token, user] = [this.#settings.token.reveal(), this.#settings.user.reveal()]
      const { message, plain, edit, update, progress } = request
      const goesOn = edit === undefined ? undefined : await this.#end(edit.split(' '), token, signal)
      if (goesOn !== undefined) return goesOn
      if (update === true) return { ok: true }
      let isRepeated = false
      const ids = [...readProgress(progress).ids]
      const outcome = await sendText(request, LIMITS, { withinMs: timeout, signal }, async (part) => {
        const form = formOf(message, part, this.#settings, plain)
        const answer = await this.#call('messages.json', { token, user, ...form }, signal)
        const posted = answer.ok ? postedBy(answer, [token, user], plain) : unanswered(answer)
        if (posted.ok) ids.push(posted.id)
        isRepeated ||= form.tags !== undefined
        return posted
      })
      const receipts = ids.filter((id) => RECEIPT.test(id))
      if (!outcome.ok || (!isRepeated && receipts.length === 0)) return outcome.ok ? { ok: true } : outcome
      return { ok: true, ref: [tagOf(message), ...receipts].join(' ') }
    })
  }

  close(): Promise<void> {
    return Promise.resolve()
  }

  /** Answers why the repeats may go on. What is not known there, or has expired, does not. */
  async #end([tag = '', ...receipts]: readonly string[], token: string, signal: AbortSignal) {
    for (const path of [...receipts.map((receipt) => `${receipt}/cancel`), `cancel_by_tag/${tag}`]) {
      const answer = await this.#call(`receipts/${path}.json`, { token }, signal)
      if (!answer.ok) return unanswered(answer)
      if (answer.status === 429 || answer.status >= 500) return refusedBy(answer)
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

function postedBy(answer: HttpAnswer, secrets: readonly string[], plain: boolean): Posted {
  const { status: said, request, receipt, token, user, errors } = parseJsonObject(answer.text) ?? {}
  if (answer.status === 200 && said === 1) return { ok: true, id: String(receipt ?? request) }
  const words = fewWords(Array.isArray(errors) ? errors.map(String).join(', ') : '', secrets)
  const sentence = words === '' ? `it answered ${answer.status}` : `it answered ${answer.status}: ${words}`
  if (answer.status === 200) {
    return refused('malformed-answer', 'later', 'its answer does not say that it took the message', {
      mayHaveArrived: true,
    })
  }
  const refusal = refusedBy(answer, words)
  // Where the month is used up it once named the token as invalid, too.
  const usedUp = answer.status === 429 || (answer.status === 400 && /exceeded .*limit/i.test(words))
  if (usedUp) return refused('rate-limited', 'later', sentence, { retryAfterMs: waitOf(answer) })
  if (answer.status >= 500) return { ...refusal, retryAfterMs: Math.max(PAUSE_MS, refusal.retryAfterMs ?? 0) }
  if (token === 'invalid' || user === 'invalid') return refused('credentials-refused', 'never', sentence)
  return finalIfPlain(refusal, plain)
}

function waitOf({ headers, retryAfterMs }: HttpAnswer): number {
  if (retryAfterMs !== undefined) return retryAfterMs
  const resetMs = Number(headers['x-limit-app-reset']) * 1000
  if (!Number.isFinite(resetMs)) return PAUSE_MS
  return Math.min(Math.max(PAUSE_MS, resetMs - Date.now()), QUOTA_WAIT_MS)
}

/** Documented in characters; counted in UTF-16 units, which are never fewer. */
const LIMITS: TextLimits = { maxTitle: 250, maxText: 1024, size: (text) => text.length }

/**
 * What is posted as a form, without token and user. The plain form has nothing that Pushover could refuse but the text:
 * an unknown device or sound must not keep an alert back. HTML shows as text, since `html` is not set.
 */
function formOf(
  message: Message,
  part: TextPart,
  settings: PushoverSettings,
  plain: boolean,
): Readonly<Record<string, string>> {
  const { title, text } = part
  const priority = priorityOf(message, part, settings)
  const { repeatEvery, repeatFor, device, sound } = settings
  const basic = { title, message: text, priority: String(priority) }
  const repeat = {
    retry: String(Math.ceil(repeatEvery / 1000)),
    expire: String(Math.ceil(repeatFor / 1000)),
    tags: tagOf(message),
  }
  const form = priority === 2 ? { ...basic, ...repeat } : basic
  if (plain) return form
  return {
    ...form,
    ...linkOf(part),
    ...(device === undefined ? {} : { device }),
    ...(sound === undefined ? {} : { sound }),
  }
}

/** By which the repeats of a message can be ended, also those of a try whose answer was lost. */
function tagOf({ key }: Pick<Message, 'key'>): string {
  return createHash('sha256').update(key).digest('hex').slice(0, 32)
}

/** -2 to 2. Of several parts only the first makes a noise, or has to be acknowledged. */
function priorityOf({ kind, status, severity }: Message, { first }: TextPart, settings: PushoverSettings): number {
  if (first > 0 || kind === 'drill') return -1
  if (status === 'resolved') return severity === 'info' ? -1 : 0
  if (status === 'firing' && kind !== 'test') {
    if (severity === 'emergency' && settings.untilAcknowledged !== 'never') return 2
    if (severity === 'critical' && settings.untilAcknowledged === 'critical') return 2
  }
  return { info: -1, warning: 0, critical: 1, emergency: 1 }[severity]
}

function linkOf({ alerts }: TextPart): Readonly<Record<string, string>> {
  for (const { pageUrl, link, runbookUrl } of alerts) {
    const page = webAddress(pageUrl) ?? webAddress(link)
    if (page !== undefined) return { url: page, url_title: 'Open' }
    const runbook = webAddress(runbookUrl)
    if (runbook !== undefined) return { url: runbook, url_title: 'Runbook' }
  }
  return {}
}
