import { SecretMissing } from '../../../config/secret.ts'
import { parseJsonObject } from '../../../core/json.ts'
import { type HttpCall, type HttpResponse, httpCall } from '../../../io/http-client/call.ts'
import type { Message, Notifier, ReadBackResult, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import { safeWebUrl } from '../links.ts'
import {
  catchMissingSecret,
  failureFromStatus,
  noResponseFailure,
  permanentIfAlreadyPlain,
  redactedExcerpt,
  sendFailure,
} from '../outcome.ts'
import type { PostResult } from '../parts.ts'
import { sendText } from '../send-text.ts'
import type { TextLimits, TextPart } from '../text-parts.ts'
import type { GotifySettings } from './driver.ts'

/** Gotify documents no limit. A MySQL backend stores up to 65,535 bytes, and longer text is impractical on a phone. */
const LIMITS: TextLimits = { maxTitle: 180, maxText: 12_000, size: (text) => text.length }
const PLAIN_LIMITS: TextLimits = { ...LIMITS, maxText: 1000 }

/** Sends messages as a Gotify application. See gotify.net/api-docs and gotify.net/docs/msgextras. */
export class GotifyNotifier implements Notifier {
  readonly name: string
  readonly type = 'gotify'
  readonly edits = false
  /** This method is available only with a client token, because an application token cannot read messages. */
  readonly readBack?: (ref: string, signal: AbortSignal) => Promise<ReadBackResult>
  readonly #settings: GotifySettings

  constructor(name: string, settings: GotifySettings) {
    this.name = name
    this.#settings = settings
    if (settings.clientToken !== undefined) this.readBack = (ref, signal) => this.#findMessage(ref, signal)
  }

  send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    return catchMissingSecret(async () => {
      const { timeout } = this.#settings
      const token = this.#settings.token.reveal()
      const { message, plain } = request
      return await sendText(request, plain ? PLAIN_LIMITS : LIMITS, { withinMs: timeout, signal }, async (part) => {
        const body = JSON.stringify(bodyOf(message, part, plain))
        const answer = await this.#call('/message', token, signal, { body })
        return answer.ok ? toPostResult(answer, token, plain) : noResponseFailure(answer)
      })
    })
  }

  close(): Promise<void> {
    return Promise.resolve()
  }

  async #findMessage(ref: string, signal: AbortSignal): Promise<ReadBackResult> {
    const id = Number(ref)
    if (!Number.isSafeInteger(id)) return { ok: false, sentence: 'the message has no usable ID' }
    try {
      const token = this.#settings.clientToken?.reveal() ?? ''
      // Gotify returns the newest message whose ID is lower than `since`.
      const answer = await this.#call(`/message?limit=1&since=${id + 1}`, token, signal)
      if (!answer.ok) return { ok: false, sentence: answer.sentence }
      if (answer.status !== 200)
        return { ok: false, sentence: failureFromStatus(answer, errorTextOf(answer, token)).sentence }
      const { messages } = parseJsonObject(answer.text) ?? {}
      if (!Array.isArray(messages)) return { ok: false, sentence: 'the response is not a list of messages' }
      return { ok: true, found: messages.some((one: { id?: unknown } | null) => one?.id === id) }
    } catch (error) {
      if (error instanceof SecretMissing) return { ok: false, sentence: error.message }
      throw error
    }
  }

  #call(path: string, token: string, signal: AbortSignal, more: Pick<HttpCall, 'body'> = {}) {
    const { server, timeout, tls } = this.#settings
    return httpCall({
      url: `${server}${path}`,
      headers: { 'x-gotify-key': token, ...(more.body === undefined ? {} : { 'content-type': 'application/json' }) },
      timeoutMs: timeout,
      signal,
      tls,
      ...more,
    })
  }
}

function bodyOf(message: Message, part: TextPart, plain: boolean): object {
  const { title, text } = part
  const basic = { title, message: text, priority: priorityOf(message, part) }
  if (plain) return basic
  const links = part.alerts.flatMap(({ pageUrl, link, runbookUrl }) => [pageUrl, link, runbookUrl].map(safeWebUrl))
  const url = links.find((link) => link !== undefined)
  return {
    ...basic,
    extras: {
      // The content type is explicit so that clients never render Markdown, even if it is the application's default.
      'client::display': { contentType: 'text/plain' },
      ...(url === undefined ? {} : { 'client::notification': { click: { url } } }),
    },
  }
}

/**
 * Returns the Gotify priority, from 0 to 10. Android plays a sound at 4 or higher and shows a pop-up at 8 or higher. If
 * a message is split into several posts, only the first one plays a sound.
 */
function priorityOf({ kind, status, severity }: Message, { first }: TextPart): number {
  if (first > 0 || kind === 'drill') return 2
  const loud = { info: 2, warning: 5, critical: 8, emergency: 10 }[severity]
  return status === 'resolved' ? Math.min(loud, 4) : loud
}

function toPostResult(answer: HttpResponse, token: string, plain: boolean): PostResult {
  if (answer.status !== 200)
    return permanentIfAlreadyPlain(failureFromStatus(answer, errorTextOf(answer, token)), plain)
  const { id } = parseJsonObject(answer.text) ?? {}
  if (typeof id === 'number') return { ok: true, id: String(id) }
  return sendFailure(
    'malformed-answer',
    'later',
    'the response has no message ID: check that this is a Gotify server',
    {
      mayHaveArrived: true,
    },
  )
}

function errorTextOf({ text }: HttpResponse, token: string): string {
  const { error, errorDescription } = parseJsonObject(text) ?? {}
  const words = [error, errorDescription].filter((word) => typeof word === 'string').join(', ')
  return redactedExcerpt(words, [token])
}
