import { hash } from 'node:crypto'
import type { Context } from 'hono'
import { getCookie, setCookie } from 'hono/cookie'
import type { Access } from '../../ports/access.ts'

/** The `attempt` cookie is `Lax`, because the browser must send it when the identity provider redirects back. */
const SAME_SITE = { session: 'Strict', attempt: 'Lax', problem: 'Strict' } as const
type CookieKind = keyof typeof SAME_SITE

/**
 * Reads the watchdog's cookies from a request and sets them on the response. Cookies set over HTTPS have different
 * names, because a browser does not let a plain HTTP response replace them, and users fall back to plain HTTP when the
 * proxy is down.
 */
export class Cookies {
  readonly #context: Context
  readonly #instanceHash: string
  readonly #isSecure: boolean

  /**
   * `pageUrl` is the page's URL as the browser sees it. Pass it when it is more reliable than the request's headers.
   */
  constructor(context: Context, access: Access, pageUrl = context.req.header('origin')) {
    const { url, port } = access.settings()
    this.#context = context
    // Cookie names include a hash of the port and URL, because browsers share cookies between all ports of a host and a
    // second watchdog may run on another port.
    this.#instanceHash = hash('sha256', `${port} ${url}`).slice(0, 8)
    this.#isSecure = (pageUrl ?? context.req.header('x-forwarded-proto') ?? context.req.url).startsWith('https')
  }

  get(kind: CookieKind): string | undefined {
    return this.#read(kind, true) ?? this.#read(kind, false)
  }

  set(kind: CookieKind, value: string, maxAgeMs: number, secure = this.#isSecure): void {
    const options = { path: '/', httpOnly: true, secure, sameSite: SAME_SITE[kind], maxAge: maxAgeMs / 1000 }
    setCookie(this.#context, this.#cookieName(kind, secure), value, options)
  }

  /** Returns the value of a cookie and tells the browser to delete it. */
  consume(kind: CookieKind): string | undefined {
    for (const secure of [true, false]) if (this.#read(kind, secure) !== undefined) this.set(kind, '', 0, secure)
    return this.get(kind)
  }

  #read(kind: CookieKind, secure: boolean): string | undefined {
    return getCookie(this.#context, this.#cookieName(kind, secure))
  }

  #cookieName(kind: CookieKind, secure: boolean): string {
    return `${secure ? '__Host-' : ''}watchdog-${kind}-${this.#instanceHash}`
  }
}
