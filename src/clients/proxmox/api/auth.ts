import { MissingSecretError, type Revealable } from '../../../config/secret.ts'
import type { ApiFailure, ApiService } from '../../../core/cluster/types.ts'
import type { CodedFailure, Result } from '../../../core/result.ts'
import { HOUR_MS } from '../../../core/time.ts'
import { redactSecretEncodings } from '../../../io/process/last-output-line.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { ProxmoxAuth } from '../settings.ts'

type Headers = Readonly<Record<string, string>>
/** An authentication failure. Callers prefix its message with the endpoint's name. */
export type AuthFailure = CodedFailure<ApiFailure> & { readonly deadService?: ApiService }
type HeadersOutcome = Result<{ headers: Headers }, AuthFailure>

/** The dependencies for logging in. `post` sends an unauthenticated `POST /access/ticket` to the endpoint. */
type LoginContext = {
  readonly post: (params: Readonly<Record<string, string>>) => Promise<Result<{ data: unknown }, AuthFailure>>
  readonly clock: Clock
}

/** Authenticates the requests to one endpoint. */
export interface Authenticator {
  headers(method: 'GET' | 'POST' | 'PUT' | 'DELETE', login: LoginContext): Promise<HeadersOutcome>
  /** Handles a 401 response to a request that was sent with `headers`, and reports whether a retry may succeed. */
  handleUnauthorized(headers: Headers): boolean
  /** Redacts secrets from response text, because a server may echo the credentials that it received. */
  redact(text: string): string
}

export type RevealedSecret = Result<{ value: string }, CodedFailure<'secret-missing'>>

function revealSecret(secret: Revealable): RevealedSecret {
  try {
    return { ok: true, value: secret.reveal() }
  } catch (error) {
    if (!(error instanceof MissingSecretError)) throw error
    return { ok: false, code: 'secret-missing', sentence: `was not contacted: ${error.message}` }
  }
}

function redactSecrets(text: string, secrets: readonly (string | undefined)[]): string {
  return redactSecretEncodings(
    text,
    secrets.flatMap((secret) => secret ?? []),
  )
}

/**
 * Authenticates with an API token. Unlike a login ticket, an API token needs no CSRF header for writes. The secret is
 * read for each call, so that a rotated token takes effect.
 */
export class TokenAuthenticator implements Authenticator {
  readonly #auth: Extract<ProxmoxAuth, { readonly kind: 'token' }>
  #lastSecret: string | undefined

  constructor(auth: Extract<ProxmoxAuth, { readonly kind: 'token' }>) {
    this.#auth = auth
  }

  async headers(): Promise<HeadersOutcome> {
    const { id } = this.#auth
    const secret = revealSecret(this.#auth.secret)
    if (!secret.ok) return secret
    const value = secret.value.startsWith(`${id}=`) ? secret.value.slice(id.length + 1) : secret.value
    if (!/^[\x21-\x7e]+$/.test(value)) {
      const sentence = 'was not contacted: the token secret is empty or contains invalid characters'
      return { ok: false, code: 'secret-missing', sentence }
    }
    this.#lastSecret = value
    return { ok: true, headers: { authorization: `PVEAPIToken=${id}=${value}` } }
  }

  handleUnauthorized(_headers: Headers): boolean {
    return false
  }

  redact(text: string): string {
    return redactSecrets(text, [this.#lastSecret])
  }
}

/** The age at which a login ticket is renewed. Proxmox accepts a ticket for two hours. */
const TICKET_RENEWAL_MS = HOUR_MS

type Ticket = { readonly value: string; readonly cookie: string; readonly csrf: string; readonly sinceMs: number }

/**
 * Authenticates with a login ticket. The session logs in with the password every hour to get a new ticket. It does not
 * rely on the old ticket for renewal, because that ticket expires if the node is unreachable for two hours.
 */
export class TicketSession implements Authenticator {
  readonly #auth: Extract<ProxmoxAuth, { readonly kind: 'ticket' }>
  #ticket: Ticket | undefined
  #password: string | undefined
  #pendingLogin: Promise<Ticket | AuthFailure> | undefined

  constructor(auth: Extract<ProxmoxAuth, { readonly kind: 'ticket' }>) {
    this.#auth = auth
  }

  async headers(method: 'GET' | 'POST' | 'PUT' | 'DELETE', login: LoginContext): Promise<HeadersOutcome> {
    const cachedTicket = this.#ticket
    const isFresh = cachedTicket !== undefined && login.clock.now().monoMs - cachedTicket.sinceMs < TICKET_RENEWAL_MS
    const ticket = isFresh ? cachedTicket : await this.#renewTicket(login)
    if ('ok' in ticket) return ticket
    const headers = { cookie: ticket.cookie, ...(method === 'GET' ? {} : { csrfpreventiontoken: ticket.csrf }) }
    return { ok: true, headers }
  }

  handleUnauthorized(headers: Headers): boolean {
    // Discard the cached ticket only if it is the rejected one. A concurrent call may already have replaced it.
    if (this.#ticket?.cookie === headers.cookie) this.#ticket = undefined
    return true
  }

  redact(text: string): string {
    return redactSecrets(text, [this.#password, this.#ticket?.value, this.#ticket?.cookie, this.#ticket?.csrf])
  }

  /** Logs in again. Concurrent calls share a single login. */
  #renewTicket(login: LoginContext): Promise<Ticket | AuthFailure> {
    this.#pendingLogin ??= this.#logIn(login).finally(() => {
      this.#pendingLogin = undefined
    })
    return this.#pendingLogin
  }

  async #logIn({ post, clock }: LoginContext): Promise<Ticket | AuthFailure> {
    const password = revealSecret(this.#auth.password)
    if (!password.ok) return password
    this.#password = password.value
    const response = await post({ username: this.#auth.username, password: password.value })
    if (!response.ok) return response
    const data = (response.data ?? {}) as Readonly<Record<string, unknown>>
    if (data.NeedTFA !== undefined && data.NeedTFA !== 0) {
      const sentence = `requires two-factor authentication for ${this.#auth.username}: use an API token instead of a password`
      return { ok: false, code: 'unauthorized', sentence }
    }
    if (typeof data.ticket !== 'string' || typeof data.CSRFPreventionToken !== 'string') {
      return { ok: false, code: 'malformed-answer', sentence: 'did not return a login ticket' }
    }
    this.#ticket = {
      value: data.ticket,
      cookie: `PVEAuthCookie=${encodeURIComponent(data.ticket)}`,
      csrf: data.CSRFPreventionToken,
      sinceMs: clock.now().monoMs,
    }
    return this.#ticket
  }
}
