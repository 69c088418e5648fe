import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { request as secureRequest } from 'node:https'
import { text } from 'node:stream/consumers'
import type { Session } from '../../src/api/session.ts'
import { parseJson } from '../../src/core/json.ts'

type Headers = Record<string, string>

export const PASSWORD = 'correct horse battery'
/** These headers make a loopback request look as if a proxy had forwarded it. */
export const FORWARDED = { 'x-forwarded-for': '192.0.2.7' }

/**
 * An HTTP client that keeps cookies and its CSRF token, as the page does. Unlike `fetch`, it can set the Host header.
 */
export class Caller {
  readonly cookies = new Map<string, string>()
  readonly headers: Headers
  readonly #base: string
  readonly #ca: string | undefined

  constructor(base: string, headers: Headers = {}, ca?: string) {
    this.#base = base
    this.headers = { ...headers }
    this.#ca = ca
  }

  /** Sends a GET, or a POST if there is a body. */
  async call(path: string, body?: object | string, more: Headers = {}) {
    const url = new URL(path, this.#base)
    const cookie = [...this.cookies].map((pair) => pair.join('=')).join('; ')
    const headers = { 'content-type': 'application/json', cookie, ...this.headers, ...more }
    const options = { method: body === undefined ? 'GET' : 'POST', headers, agent: false, ca: this.#ca }
    const asked = (url.protocol === 'https:' ? secureRequest : request)(url, options)
    asked.end(typeof body === 'object' ? Buffer.from(JSON.stringify(body)) : body)
    const [answer] = (await once(asked, 'response')) as [IncomingMessage]
    for (const line of answer.headers['set-cookie'] ?? []) {
      const [, name = '', value = ''] = /^([^=]+)=([^;]*)/.exec(line) ?? []
      if (value === '') this.cookies.delete(name)
      else this.cookies.set(name, value)
    }
    const content = await text(answer)
    const location = answer.headers.location && new URL(answer.headers.location, url).href
    return { status: answer.statusCode, headers: answer.headers, text: content, body: parseJson(content), location }
  }

  async status(...asked: Parameters<Caller['call']>) {
    return (await this.call(...asked)).status
  }

  async session(): Promise<Session> {
    const session = (await this.call('/api/v1/session')).body as Session
    if (session.csrf !== undefined) this.headers['x-csrf-token'] = session.csrf
    return session
  }

  async logIn(name: string, password = PASSWORD) {
    const answer = await this.call('/api/v1/session/login', { name, password })
    if (answer.status === 200) this.headers['x-csrf-token'] = (answer.body as Session).csrf ?? ''
    return answer
  }
}
