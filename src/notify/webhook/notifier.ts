import { createHmac } from 'node:crypto'
import type { Revealable } from '../../config/secret.ts'
import { type HttpAnswer, httpCall } from '../../http-client/call.ts'
import type { Message, Notifier, SendOutcome, SendRequest } from '../../ports/notifier.ts'
import { decoded } from '../addresses.ts'
import { fewWords, finalIfPlain, refusedBy, unanswered, withSecrets } from '../outcome.ts'
import { payloadText } from '../payload.ts'
import { cut, plainText, titleLine } from '../wording.ts'
import type { BodyForm, WebhookSettings } from './driver.ts'

/** Shorter parts of an address are words such as `hooks`. */
const MIN_OF_A_SECRET = 6

/**
 * Posts each message as JSON. Any 2xx is success; a redirect is never followed. `X-Watchdog-Delivery` is the message's
 * key, the same for every try, so that a receiver that has it already can answer 2xx and do nothing.
 */
export class WebhookNotifier implements Notifier {
  readonly name: string
  readonly type = 'webhook'
  readonly edits = false
  readonly #settings: WebhookSettings

  constructor(name: string, settings: WebhookSettings) {
    this.name = name
    this.#settings = settings
  }

  send({ message, plain }: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    return withSecrets(async () => {
      const { timeout, tls, method, form } = this.#settings
      const secrets: string[] = []
      const revealed = (value: string | Revealable) => {
        if (typeof value === 'string') return value
        const secret = value.reveal()
        // Of `Bearer T0KEN` an answer may repeat the token alone.
        secrets.push(secret, ...secret.split(' ').filter((part) => part.length >= MIN_OF_A_SECRET))
        return secret
      }
      const url = revealed(this.#settings.url)
      secrets.push(...partsOf(url))
      const body = form === undefined ? payloadText(message, plain) : bodyIn(form, message, plain, revealed)
      const headers = { ...this.#headers(revealed, body), 'x-watchdog-delivery': message.key }
      const answer = await httpCall({
        url,
        method,
        headers,
        body,
        timeoutMs: timeout,
        signal,
        tls,
      })
      if (!answer.ok) return unanswered(answer)
      if (answer.status >= 200 && answer.status < 300) return { ok: true }
      return finalIfPlain(refusedBy(answer, wordsOf(answer, secrets)), plain)
    })
  }

  close(): Promise<void> {
    return Promise.resolve()
  }

  #headers(revealed: (value: string | Revealable) => string, body: string): Record<string, string> {
    const { token, headers, signingSecret } = this.#settings
    const own = Object.entries(headers).map(([name, value]) => [name.toLowerCase(), revealed(value)])
    return {
      'content-type': 'application/json',
      'user-agent': 'proxmox-watchdog',
      ...Object.fromEntries(own),
      ...(token === undefined ? {} : { authorization: `Bearer ${revealed(token)}` }),
      ...(signingSecret === undefined
        ? {}
        : { 'x-watchdog-signature': signatureOf(body, revealed(signingSecret), Date.now()) }),
    }
  }
}

/** What of an address may be secret and come back in an error page: `Cannot POST /hooks/T0KEN`. */
function partsOf(address: string): string[] {
  if (!URL.canParse(address)) return []
  const { username, password, pathname, search } = new URL(address)
  const values = [...new URLSearchParams(search).values()]
  const raw = [username, password, search.slice(1), ...search.slice(1).split(/[&=]/), ...pathname.split('/'), ...values]
  return raw
    .flatMap((part) => [part, decoded(part) ?? part])
    .filter((part, index) => (index < 4 ? part !== '' : part.length >= MIN_OF_A_SECRET))
}

/** The text of an answer; of a page nothing, since it says nothing to anybody. */
function wordsOf({ text, headers }: HttpAnswer, secrets: readonly string[]): string {
  const type = String(headers['content-type'] ?? '')
  return /html/i.test(type) || text.trimStart().startsWith('<') ? '' : fewWords(text, secrets)
}

const SHORT_TEXT = 2000

/**
 * The body that a short URL asks for: our payload with further fields, or only what shoutrrr would send, for a receiver
 * that takes nothing else. The title stands in the message as well, since such a receiver may show nothing but that.
 */
function bodyIn(
  { only, titleKey, messageKey, extra }: BodyForm,
  message: Message,
  plain: boolean,
  revealed: (value: Revealable) => string,
): string {
  const title = titleLine(message)
  const text = `${title}\n${plainText(message)}`.toWellFormed()
  const fields = [
    ...(titleKey === undefined ? [] : [[titleKey, title]]),
    ...(messageKey === undefined ? [] : [[messageKey, plain ? cut(text, SHORT_TEXT) : text]]),
    ...Object.entries(extra).map(([name, value]) => [name, revealed(value)]),
  ]
  const payload = only ? {} : (JSON.parse(payloadText(message, plain)) as object)
  return JSON.stringify(Object.fromEntries([...Object.entries(payload), ...fields]))
}

/**
 * The value of `X-Watchdog-Signature`: `t=SECONDS,v1=HEX`, where HEX is the HMAC-SHA256 of `SECONDS.BODY` under the
 * secret. A receiver computes it over the bytes that it got, compares in constant time, and refuses what is older than a
 * few minutes, so that nobody can play a message back. Each try is signed again.
 */
export function signatureOf(body: string, secret: string, nowMs: number): string {
  const seconds = Math.floor(nowMs / 1000)
  const hex = createHmac('sha256', secret).update(`${seconds}.${body}`).digest('hex')
  return `t=${seconds},v1=${hex}`
}
