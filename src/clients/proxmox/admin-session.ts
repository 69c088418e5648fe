import { parseJsonObject } from '../../core/json.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'
import { redactSecretEncodings } from '../../io/process/last-output-line.ts'
import type { TlsSettings } from '../../io/tls/pinning.ts'
import { Connection } from './api/connection.ts'
import { classifyErrorResponse } from './api/errors.ts'
import { type ApiRequest, encodeRequest, isRepeatable } from './api/request.ts'

/** Sends one request to a node, authenticated as a particular user or token. */
export type ApiCaller = (request: ApiRequest) => Promise<Result<{ data: unknown }, CodedFailure>>

/** The second factors that a user can type in a terminal. A security key (WebAuthn) needs a browser. */
export type SecondFactorMethod = 'totp' | 'yubico' | 'recovery'

/** Proxmox VE or Proxmox Backup Server, by the prefix of its tickets. Both have the same login. */
export type Product = 'PVE' | 'PBS'

export type LoginOutcome = Result<{ factors?: readonly SecondFactorMethod[] }, CodedFailure>

/**
 * The request timeout. Proxmox delays its response to a wrong password by three seconds, and a login through an LDAP
 * realm may take longer.
 */
const TIMEOUT_MS = 30_000
const MAX_RESPONSE_BYTES = 8 * 1024 * 1024
const CHALLENGE_PREFIX = /^P(?:VE|BS):!tfa!/

/**
 * An administrator's interactive login session. It stores only the ticket, never the password.
 *
 * If the user has a second factor, the server first returns a ticket that lists the available factors. The client sends
 * that ticket back as `tfa-challenge`, with `KIND:CODE` as the password. See `create_ticket` in
 * PVE/API2/AccessControl.pm (pve-access-control).
 */
export class AdminSession {
  readonly user: string
  readonly #product: Product
  readonly #origin: string
  readonly #connection: Connection
  #headers: Readonly<Record<string, string>> = {}
  #ticket: string | undefined

  constructor(url: string, tls: TlsSettings | undefined, user: string, product: Product = 'PVE') {
    this.user = user
    this.#product = product
    this.#origin = new URL(url).origin
    this.#connection = new Connection(new URL(this.#origin), tls)
  }

  /** Sends the password. If the result has `factors`, the login must be completed with `answerChallenge`. */
  logIn(password: string): Promise<LoginOutcome> {
    return this.#requestTicket(password, undefined)
  }

  answerChallenge(factor: SecondFactorMethod, code: string): Promise<LoginOutcome> {
    return this.#requestTicket(`${factor}:${code}`, this.#ticket)
  }

  readonly call: ApiCaller = (request) => this.#send(request, this.#headers)

  async #requestTicket(password: string, challenge: string | undefined): Promise<LoginOutcome> {
    // Proxmox VE 7 lists the second factors only if `new-format` is set. Later versions ignore the parameter, and
    // Backup Server rejects it.
    const params = {
      username: this.user,
      password,
      'tfa-challenge': challenge,
      'new-format': this.#product === 'PVE' || undefined,
    }
    const response = await this.#send({ method: 'POST', path: '/access/ticket', params }, {}, password)
    if (!response.ok) return response
    const { ticket, CSRFPreventionToken } = (response.data ?? {}) as Readonly<Record<string, unknown>>
    if (typeof ticket !== 'string' || typeof CSRFPreventionToken !== 'string') {
      return failure('malformed-answer', `${this.#origin} did not return a login ticket.`)
    }
    if (this.#product === 'PBS' && !ticket.startsWith('PBS:'))
      return failure('malformed-answer', `${this.#origin} is not a Backup Server, which usually listens on port 8007.`)
    this.#ticket = ticket
    if (CHALLENGE_PREFIX.test(ticket)) return { ok: true, factors: parseSecondFactors(ticket) }
    this.#headers = {
      cookie: `${this.#product}AuthCookie=${encodeURIComponent(ticket)}`,
      csrfpreventiontoken: CSRFPreventionToken,
    }
    return { ok: true }
  }

  async #send(request: ApiRequest, headers: Readonly<Record<string, string>>, secret = ''): ReturnType<ApiCaller> {
    const { method } = request
    const signal = AbortSignal.timeout(TIMEOUT_MS)
    const limit = { maxBytes: MAX_RESPONSE_BYTES, onOverflow: 'fail' } as const
    const outgoing = { method, ...encodeRequest(request), headers, limit, signal, isRepeatable: isRepeatable(request) }
    const response = await this.#connection.exchange(outgoing)
    if (!response.ok) {
      return failure(
        response.code,
        `${this.#origin} ${signal.aborted ? 'did not respond in time' : response.sentence}.`,
      )
    }
    if (response.status !== 200) {
      const redact = (text: string) => redactSecretEncodings(text, [secret, this.#ticket ?? ''])
      // Backup Server gives its reason in a plain-text body.
      const reason = this.#product === 'PBS' && /^\w/.test(response.text) ? response.text : response.reason
      const { code, sentence } = classifyErrorResponse({ ...response, reason }, method, redact)
      return failure(code, `${this.#origin} ${sentence}.`)
    }
    const body = parseJsonObject(response.text)
    return body !== undefined && 'data' in body
      ? { ok: true, data: body.data }
      : failure(
          'malformed-answer',
          `${this.#origin} is not a Proxmox ${this.#product === 'PVE' ? 'VE API. The API usually listens on port 8006' : 'Backup Server'}.`,
        )
  }
}

/**
 * Returns the second factors listed in a challenge ticket, except those that cannot be typed in a terminal. The ticket
 * contains percent-encoded JSON such as `{"totp":true,"recovery":[0,1]}`.
 */
export function parseSecondFactors(ticket: string): readonly SecondFactorMethod[] {
  const [encoded = ''] = ticket.replace(CHALLENGE_PREFIX, '').split(':')
  const challenge = parseJsonObject(new URLSearchParams(`json=${encoded}`).get('json') ?? '') ?? {}
  return (['totp', 'yubico', 'recovery'] as const).filter((factor) => {
    const factorInfo = challenge[factor]
    return Array.isArray(factorInfo) ? factorInfo.length > 0 : Boolean(factorInfo) && factorInfo !== 'unavailable'
  })
}
