import { MissingSecretError } from '../../../config/secret.ts'
import { parseJsonObject } from '../../../core/json.ts'
import { type HttpCall, type HttpResponse, httpCall } from '../../../io/http-client/call.ts'
import type { Message, Notifier, ReadBackResult, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import { safeWebUrl } from '../links.ts'
import type { PostResult } from '../message-parts.ts'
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
import type { GotifySettings } from './driver.ts'

/**
 * Gotify documents no size limit. Its MySQL backend stores up to 65,535 bytes, and very long text is impractical on a
 * phone.
 */
const LIMITS: TextLimits = { maxTitleSize: 180, maxText: 12_000, measure: (text) => text.length }
const PLAIN_LIMITS: TextLimits = { ...LIMITS, maxText: 1000 }

/** Sends messages as a Gotify application. See gotify.net/api-docs and gotify.net/docs/msgextras. */
export class GotifyNotifier implements Notifier {
  readonly name: string
  readonly type = 'gotify'
  readonly edits = false
  /**
   * Checks whether a message arrived. Defined only if a client token is configured, because an application token cannot
   * read messages.
   */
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
      const { message, isPlainText } = request
      return await sendText(
        request,
        isPlainText ? PLAIN_LIMITS : LIMITS,
        { timeLimitMs: timeout, signal },
        async (part) => {
          const body = JSON.stringify(buildMessageBody(message, part, isPlainText))
          const response = await this.#call('/message', token, signal, { body })
          return response.ok ? toPostResult(response, token, isPlainText) : noResponseFailure(response)
        },
      )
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
      const response = await this.#call(`/message?limit=1&since=${id + 1}`, token, signal)
      if (!response.ok) return { ok: false, sentence: response.sentence }
      if (response.status !== 200)
        return { ok: false, sentence: failureFromStatus(response, extractErrorText(response, token)).sentence }
      const { messages } = parseJsonObject(response.text) ?? {}
      if (!Array.isArray(messages)) return { ok: false, sentence: 'the response is not a list of messages' }
      return { ok: true, found: messages.some((entry: { id?: unknown } | null) => entry?.id === id) }
    } catch (error) {
      if (error instanceof MissingSecretError) return { ok: false, sentence: error.message }
      throw error
    }
  }

  #call(path: string, token: string, signal: AbortSignal, options: Pick<HttpCall, 'body'> = {}) {
    const { server, timeout, tls } = this.#settings
    return httpCall({
      url: `${server}${path}`,
      headers: { 'x-gotify-key': token, ...(options.body === undefined ? {} : { 'content-type': 'application/json' }) },
      timeoutMs: timeout,
      signal,
      tls,
      ...options,
    })
  }
}

function buildMessageBody(message: Message, part: TextPart, plain: boolean): object {
  const { title, text } = part
  const baseFields = { title, message: text, priority: toPriority(message, part) }
  if (plain) return baseFields
  const links = part.alerts.flatMap(({ pageUrl, link, runbookUrl }) => [pageUrl, link, runbookUrl].map(safeWebUrl))
  const url = links.find((link) => link !== undefined)
  return {
    ...baseFields,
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
function toPriority({ status, severity, isSilent }: Message, { startIndex }: TextPart): number {
  if (startIndex > 0 || isSilent === true) return 2
  const priority = { info: 2, warning: 5, critical: 8, emergency: 10 }[severity]
  return status === 'resolved' ? Math.min(priority, 4) : priority
}

function toPostResult(response: HttpResponse, token: string, plain: boolean): PostResult {
  if (response.status !== 200)
    return preventRepeatedPlainTextRetry(failureFromStatus(response, extractErrorText(response, token)), plain)
  const { id } = parseJsonObject(response.text) ?? {}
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

function extractErrorText({ text }: HttpResponse, token: string): string {
  const { error, errorDescription } = parseJsonObject(text) ?? {}
  const description = [error, errorDescription].filter((field) => typeof field === 'string').join(', ')
  return redactedExcerpt(description, [token])
}
