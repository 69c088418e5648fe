import { hash } from 'node:crypto'
import type { Context } from 'hono'
import { getCookie, setCookie } from 'hono/cookie'
import type { Access } from '../../ports/access.ts'

/**
 * The SameSite attribute of each cookie. The `attempt` cookie, which tracks an OpenID login in progress, is `Lax`
 * because the browser must send it when the identity provider redirects back.
 */
const SAME_SITE = { session: 'Strict', attempt: 'Lax', problem: 'Strict' } as const
type CookieKind = keyof typeof SAME_SITE

/**
 * Reads the watchdog's cookies from a request and sets them on the response. HTTPS and plain HTTP use different cookie
 * names, because a browser does not let a plain HTTP response replace a secure cookie. With a shared name, users could
 * not log in over plain HTTP while the HTTPS proxy is down.
 */
export class Cookies {
  readonly #context: Context
  readonly #instanceHash: string
  readonly #isSecure: boolean

  /**
   * `pageUrl` is the URL of the web UI as the browser sees it. Its scheme determines whether cookies are marked as
   * secure. It defaults to the Origin header, so pass it only if you have a more reliable value.
   */
  constructor(context: Context, access: Access, pageUrl = context.req.header('origin')) {
    const { url, port } = access.settings()
    this.#context = context
    // Browsers share cookies between all ports of a host, and a second watchdog may run on another port. To keep their
    // cookies apart, each cookie name includes a hash of the port and URL.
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
