import { hash, randomBytes } from 'node:crypto'
import type { z } from 'zod'
import type { DeviceOutcome } from '../../../ports/power-device.ts'
import { basicAuthorization, formatOrigin, httpRequest, httpsRedirectPort, parseJsonResponse } from '../http-request.ts'
import type { DeviceCall } from '../verified-device.ts'
import type { ShellySettings } from './driver.ts'

export type ResolvedSettings = ShellySettings & { readonly port: number }

/**
 * An HTTP client for one Shelly device. It authenticates according to the device's most recent challenge: Gen 1 uses
 * basic authentication, and Gen 2 and later use digest authentication.
 */
export class ShellyClient {
  readonly #settings: ResolvedSettings
  #challenge = ''
  #nonceCount = 0
  /**
   * Whether digest authentication is required. Once true, the client never falls back to basic authentication, which
   * would reveal the password.
   */
  #requiresDigest: boolean

  constructor(settings: ResolvedSettings) {
    this.#settings = settings
    this.#requiresDigest = settings.digestOnly
  }

  /** Sends a GET request, or a POST request if `body` is given. */
  async request<T>(path: string, schema: z.ZodType<T>, call: DeviceCall, body?: object): Promise<DeviceOutcome<T>> {
    let response = await this.#send(path, call, body)
    if (this.#settings.password === undefined)
      return parseJsonResponse(response, schema, call, 'the device requires a login: set `password`')
    // Firmware 2.0.0 returns 429 for a nonce that it has displaced, and only a request without a login gets a new one
    // (home-assistant/core#178327). Such a request is not repeated, because that can itself cause a 429.
    if (response.ok && response.value.status === 429 && this.#shouldLogIn(path)) {
      this.#challenge = ''
      response = await this.#send(path, call, body)
    }
    // The device returns 401 for the first request or an expired nonce. It has not executed the request, so a retry is
    // safe.
    if (response.ok && response.value.status === 401) {
      this.#challenge = String(response.value.headers['www-authenticate'] ?? 'Basic')
      this.#requiresDigest ||= /^Digest /i.test(this.#challenge)
      this.#nonceCount = 0
      response = await this.#send(path, call, body)
    }
    return parseJsonResponse(response, schema, call, 'the device rejected the login: check `password`')
  }

  /**
   * Sends a request. Firmware 2.0 and later may redirect it to HTTPS. The client takes only the port from the redirect,
   * so the request never goes to another address. If `tls` is not configured, the certificate is not verified after
   * such a redirect. That is no less secure than the plain HTTP that the user configured.
   */
  async #send(path: string, call: DeviceCall, body?: object) {
    const { address, https, tls } = this.#settings
    const origin = formatOrigin(address, this.#settings.port, https ? 'https' : 'http')
    const response = await this.#request({ origin, tls }, path, call, body)
    const port = response.ok && !https ? httpsRedirectPort(response.value) : undefined
    if (port === undefined) return response
    return this.#request(
      { origin: formatOrigin(address, port, 'https'), tls: tls ?? { verify: false } },
      path,
      call,
      body,
    )
  }

  #request(
    { origin, tls }: { origin: string; tls: ShellySettings['tls'] },
    path: string,
    call: DeviceCall,
    body?: object,
  ) {
    const { timeout: timeoutMs } = this.#settings
    const headers: Record<string, string> = body === undefined ? {} : { 'content-type': 'application/json' }
    const authorization = this.#buildAuthorization(body === undefined ? 'GET' : 'POST', path)
    if (authorization !== undefined) headers.authorization = authorization
    const url = `${origin}${path}`
    return httpRequest({ url, headers, tls, timeoutMs, body: body && JSON.stringify(body) }, call)
  }

  #shouldLogIn(path: string): boolean {
    return this.#challenge !== '' && path !== '/shelly'
  }

  #buildAuthorization(method: string, uri: string): string | undefined {
    const { username, password } = this.#settings
    if (password === undefined || !this.#shouldLogIn(uri)) return undefined
    if (!this.#requiresDigest) return basicAuthorization(username, password.reveal())
    this.#nonceCount += 1
    const request = { method, uri, count: this.#nonceCount, cnonce: randomBytes(12).toString('hex') }
    return buildDigestAuthorization(this.#challenge, 'admin', password.reveal(), request)
  }
}

type DigestRequest = { readonly method: string; readonly uri: string; readonly count: number; readonly cnonce: string }

/** Builds a digest authorization header (RFC 7616) with SHA-256 and `qop=auth`, the only variant that Shelly uses. */
export function buildDigestAuthorization(
  challenge: string,
  username: string,
  password: string,
  request: DigestRequest,
): string {
  const { method, uri, count, cnonce } = request
  const field = (name: string) => new RegExp(`\\b${name}="?([^",]*)`).exec(challenge)?.[1] ?? ''
  const digest = (...parts: string[]) => hash('sha256', parts.join(':'))
  const [realm, nonce] = [field('realm'), field('nonce')]
  const nc = count.toString(16).padStart(8, '0')
  const response = digest(digest(username, realm, password), nonce, nc, cnonce, 'auth', digest(method, uri))
  const quotedFields = Object.entries({ username, realm, nonce, uri, cnonce, response }).map(
    ([key, text]) => `${key}="${text}"`,
  )
  return `Digest ${quotedFields.join(', ')}, algorithm=SHA-256, qop=auth, nc=${nc}`
}
