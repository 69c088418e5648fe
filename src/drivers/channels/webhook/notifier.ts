import { createHmac } from 'node:crypto'
import type { Revealable } from '../../../config/secret.ts'
import type { SendMode } from '../../../core/alerts/policy.ts'
import { type HttpResponse, httpCall } from '../../../io/http-client/call.ts'
import type { Message, Notifier, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import { tryDecode } from '../addresses.ts'
import { plainText, titleLine, truncate } from '../format.ts'
import {
  catchMissingSecret,
  failureFromStatus,
  noResponseFailure,
  preventRepeatedPlainTextRetry,
  redactedExcerpt,
} from '../outcome.ts'
import { findLoudness, type PayloadLoudness, serializePayload } from '../payload.ts'
import type { BodyFormat, WebhookSettings } from './driver.ts'

/** URL segments shorter than this are assumed to be ordinary words such as `hooks`, and are not redacted. */
const MIN_SECRET_LENGTH = 6

/**
 * Posts each message as JSON. Any 2xx status is a success, and redirects are never followed. The `X-Watchdog-Delivery`
 * header holds the message's key. The key is the same for every attempt, so the receiver can detect duplicates.
 */
export class WebhookNotifier implements Notifier {
  readonly name: string
  readonly type = 'webhook'
  readonly edits = false
  readonly #settings: WebhookSettings
  readonly #sends: SendMode | undefined

  constructor(name: string, settings: WebhookSettings, sends?: SendMode) {
    this.name = name
    this.#settings = settings
    this.#sends = sends
  }

  send({ message, isPlainText }: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    return catchMissingSecret(async () => {
      const { timeout, tls, method, form } = this.#settings
      const secrets: string[] = []
      const reveal = (value: string | Revealable) => {
        if (typeof value === 'string') return value
        const secret = value.reveal()
        // Redact the individual words too. For `Bearer T0KEN`, a response might echo just `T0KEN`.
        secrets.push(secret, ...secret.split(' ').filter((part) => part.length >= MIN_SECRET_LENGTH))
        return secret
      }
      const url = reveal(this.#settings.url)
      secrets.push(...secretUrlParts(url))
      const loudness = findLoudness(message, this.#sends)
      const body =
        form === undefined
          ? serializePayload(message, isPlainText, loudness)
          : buildCustomBody(form, message, isPlainText, loudness, reveal)
      const headers = { ...this.#buildHeaders(reveal, body), 'x-watchdog-delivery': message.key }
      const response = await httpCall({
        url,
        method,
        headers,
        body,
        timeoutMs: timeout,
        signal,
        tls,
      })
      if (!response.ok) return noResponseFailure(response)
      if (response.status >= 200 && response.status < 300) return { ok: true }
      return preventRepeatedPlainTextRetry(
        failureFromStatus(response, extractErrorText(response, secrets)),
        isPlainText,
      )
    })
  }

  close(): Promise<void> {
    return Promise.resolve()
  }

  #buildHeaders(reveal: (value: string | Revealable) => string, body: string): Record<string, string> {
    const { token, headers, signingSecret } = this.#settings
    const customHeaders = Object.entries(headers).map(([name, value]) => [name.toLowerCase(), reveal(value)])
    return {
      'content-type': 'application/json',
      'user-agent': 'proxmox-watchdog',
      ...Object.fromEntries(customHeaders),
      ...(token === undefined ? {} : { authorization: `Bearer ${reveal(token)}` }),
      ...(signingSecret === undefined
        ? {}
        : { 'x-watchdog-signature': computeWebhookSignature(body, reveal(signingSecret), Date.now()) }),
    }
  }
}

/** Returns the parts of a URL that may be secret. An error page could echo them, as in `Cannot POST /hooks/T0KEN`. */
function secretUrlParts(address: string): string[] {
  if (!URL.canParse(address)) return []
  const { username, password, pathname, search } = new URL(address)
  const values = [...new URLSearchParams(search).values()]
  const raw = [username, password, search.slice(1), ...search.slice(1).split(/[&=]/), ...pathname.split('/'), ...values]
  return raw
    .flatMap((part) => [part, tryDecode(part) ?? part])
    .filter((part, index) => (index < 4 ? part !== '' : part.length >= MIN_SECRET_LENGTH))
}

/**
 * Returns an excerpt of the response body. Returns an empty string for an HTML page, because its markup is unreadable.
 */
function extractErrorText({ text, headers }: HttpResponse, secrets: readonly string[]): string {
  const type = String(headers['content-type'] ?? '')
  return /html/i.test(type) || text.trimStart().startsWith('<') ? '' : redactedExcerpt(text, secrets)
}

const SHORT_FORM_TEXT_LENGTH = 2000

/**
 * Builds the request body for a channel that is configured with a `generic://` URL. The body is either the standard
 * payload plus extra fields, or only the loudness and the fields that shoutrrr would send. The message field starts
 * with the title, because the receiver may display only that field.
 */
function buildCustomBody(
  { omitsStandardPayload, titleKey, messageKey, extraFields }: BodyFormat,
  message: Message,
  plain: boolean,
  loudness: PayloadLoudness | undefined,
  reveal: (value: Revealable) => string,
): string {
  const title = titleLine(message)
  const text = `${title}\n${plainText(message)}`.toWellFormed()
  const fields = [
    ...(titleKey === undefined ? [] : [[titleKey, title]]),
    ...(messageKey === undefined ? [] : [[messageKey, plain ? truncate(text, SHORT_FORM_TEXT_LENGTH) : text]]),
    ...Object.entries(extraFields).map(([name, value]) => [name, reveal(value)]),
  ]
  const payload = omitsStandardPayload
    ? { loudness }
    : (JSON.parse(serializePayload(message, plain, loudness)) as object)
  return JSON.stringify(Object.fromEntries([...Object.entries(payload), ...fields]))
}

/**
 * Returns the value of the `X-Watchdog-Signature` header. The format is `t=SECONDS,v1=HEX`, where HEX is the
 * HMAC-SHA256 of `SECONDS.BODY`. Each attempt gets a new signature.
 *
 * A receiver should compute the HMAC over the raw body and compare it in constant time. To prevent replays, it should
 * reject signatures that are more than a few minutes old.
 */
export function computeWebhookSignature(body: string, secret: string, nowMs: number): string {
  const seconds = Math.floor(nowMs / 1000)
  const hex = createHmac('sha256', secret).update(`${seconds}.${body}`).digest('hex')
  return `t=${seconds},v1=${hex}`
}
