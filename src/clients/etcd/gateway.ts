import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { Agent, request } from 'node:http'
import type { Revealable } from '../../config/secret.ts'
import { decodeText } from '../../config/text-encoding.ts'
import { formatDurationText } from '../../core/format.ts'
import { isRecord, parseJsonObject } from '../../core/json.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'
import { fitAddressAttempts } from '../../io/address-attempts.ts'
import { lookup } from '../../io/dns/address-book.ts'
import { exchange } from '../../io/http-client/exchange.ts'
import { classifyEtcdError, connectionFailure, type EtcdErrorCode } from './failures.ts'

export type GatewaySettings = {
  readonly endpoints: readonly string[]
  /** The timeout for one request to one endpoint. */
  readonly timeoutMs: number
  readonly tls?: { readonly caFile?: string; readonly certificateFile?: string; readonly keyFile?: string }
  readonly login?: { readonly username: string; readonly password: Revealable }
}

export type GatewayResult = Result<{ body: Readonly<Record<string, unknown>> }, CodedFailure<EtcdErrorCode>>

export const MAX_RESPONSE_BYTES = 64 * 1024 * 1024
/** These errors are not retried on another endpoint, because every etcd member would return the same error. */
const NON_RETRYABLE_CODES: readonly EtcdErrorCode[] = ['full', 'forbidden', 'login-refused', 'too-large', 'no-lease']

/** A client for etcd's JSON gateway. It tries the most recently working endpoint first and keeps connections alive. */
export class EtcdGateway {
  readonly #settings: GatewaySettings
  readonly #agents = new Map<string, Agent>()
  #preferredEndpointIndex = 0
  #token: string | undefined
  #isClosed = false

  constructor(settings: GatewaySettings) {
    this.#settings = settings
  }

  /**
   * Sends a request and fails over to the next endpoint after a retryable error. Each endpoint is tried once. The
   * request must be idempotent, because more than one endpoint may receive it. The promise never rejects.
   */
  async call(path: string, body: object): Promise<GatewayResult> {
    const { endpoints } = this.#settings
    const first = this.#preferredEndpointIndex
    const failures = new Map<number, CodedFailure<EtcdErrorCode>>()
    for (let offset = 0; offset < endpoints.length && !this.#isClosed; offset += 1) {
      const index = (first + offset) % endpoints.length
      const endpoint = endpoints[index] as string
      const response = await this.#callAuthenticated(endpoint, path, body)
      if (response.ok || NON_RETRYABLE_CODES.includes(response.code)) {
        this.#preferredEndpointIndex = index
        return response
      }
      failures.set(index, response)
    }
    const endpointsByError = Map.groupBy(
      endpoints,
      (_, index) => failures.get(index)?.sentence ?? 'The watchdog is stopping.',
    )
    const messages = [...endpointsByError].map(
      ([sentence, urls]) => `${urls.map((url) => new URL(url).host).join(', ')}: ${sentence}`,
    )
    return failure(failures.get(first)?.code ?? 'unreachable', messages.join(' '))
  }

  close(): void {
    this.#isClosed = true
    for (const agent of this.#agents.values()) agent.destroy()
  }

  async #callAuthenticated(endpoint: string, path: string, body: object): Promise<GatewayResult> {
    const { login } = this.#settings
    if (login === undefined || this.#token !== undefined) {
      const response = await this.#post(endpoint, path, body, this.#token)
      if (response.ok || response.code !== 'login-needed' || login === undefined) return response
    }
    let password: string
    try {
      password = login.password.reveal()
    } catch (error) {
      return failure('login-refused', `The password for etcd is missing: ${(error as Error).message}.`)
    }
    const authResponse = await this.#post(endpoint, 'auth/authenticate', { name: login.username, password })
    if (!authResponse.ok) return authResponse
    this.#token = String(authResponse.body.token)
    return this.#post(endpoint, path, body, this.#token)
  }

  async #post(endpoint: string, path: string, body: object, token?: string): Promise<GatewayResult> {
    const created = await this.#getAgent(endpoint)
    if (!created.ok) return created
    const send = () =>
      post(new URL(`/v3/${path}`, endpoint), created.agent, JSON.stringify(body), this.#settings.timeoutMs, token)
    const first = await send()
    const response = !first.ok && first.code === 'stale-connection' && !this.#isClosed ? await send() : first
    // Discarding the HTTP agent makes the next request read the TLS files again, so that a renewed certificate takes
    // effect without a restart.
    if (
      !response.ok &&
      (response.code === 'tls' || response.code === 'unreachable') &&
      this.#agents.get(endpoint) === created.agent
    ) {
      created.agent.destroy()
      this.#agents.delete(endpoint)
    }
    return response
  }

  async #getAgent(endpoint: string): Promise<Result<{ agent: Agent }, CodedFailure<'tls'>>> {
    const cachedAgent = this.#agents.get(endpoint)
    if (cachedAgent !== undefined) return { ok: true, agent: cachedAgent }
    try {
      const created = endpoint.startsWith('https:')
        ? await createHttpsAgent(this.#settings.tls)
        : new Agent({ keepAlive: true })
      const agent = this.#agents.getOrInsert(endpoint, created)
      return { ok: true, agent }
    } catch (error) {
      return failure('tls', `Could not load the files in \`pair.tls\`: ${(error as Error).message}.`)
    }
  }
}

async function createHttpsAgent({ caFile, certificateFile, keyFile }: GatewaySettings['tls'] = {}): Promise<Agent> {
  const [https, tls] = await Promise.all([import('node:https'), import('node:tls')])
  const [ca, cert, key] = [caFile, certificateFile, keyFile].map((file) =>
    file === undefined ? undefined : decodeText(readFileSync(file)),
  )
  // Check whether the client certificate has expired, because etcd would only report "bad certificate".
  const expiresAt = cert === undefined ? undefined : new X509Certificate(cert).validToDate
  if (expiresAt !== undefined && expiresAt.getTime() < Date.now())
    throw new Error(`${certificateFile} expired on ${expiresAt.toISOString().slice(0, 10)}`)
  return new https.Agent({ keepAlive: true, secureContext: tls.createSecureContext({ ca, cert, key }) })
}

async function post(
  url: URL,
  agent: Agent,
  body: string,
  timeoutMs: number,
  token: string | undefined,
): Promise<GatewayResult> {
  const headers = {
    'content-type': 'application/json',
    // This header makes an etcd member fail the request immediately if it has no leader, for example in a network
    // partition. Otherwise it would wait for the other members.
    'grpc-metadata-hasleader': 'true',
    ...(token === undefined ? {} : { authorization: token.replace(/[^\x21-\x7e]/g, '') }),
  }
  const open = () => request(url, { method: 'POST', agent, headers, lookup, ...fitAddressAttempts(timeoutMs) })
  const result = await exchange(open, { body, timeoutMs, maxBytes: MAX_RESPONSE_BYTES })
  if (result.ok) return parseResponse(result.incoming.statusCode ?? 0, result.text)
  if (result.cause === 'timeout') return failure('timeout', `No response within ${formatDurationText(timeoutMs)}.`)
  if (result.cause === 'too-large')
    return failure('too-large', `The response from etcd is larger than ${MAX_RESPONSE_BYTES} bytes.`)
  return connectionFailure(result.detail, result.isStaleConnection)
}

/** Parses a response. A stream, such as a lease renewal, has one message per line, wrapped in `result` or `error`. */
function parseResponse(status: number, text: string): GatewayResult {
  const message = parseJsonObject(text.split('\n', 1)[0] as string)
  const body = isRecord(message?.result) ? message.result : message
  if (status === 200 && isRecord(body?.header)) return { ok: true, body }
  const errorMessage = isRecord(message?.error) ? message.error.message : message?.message
  return classifyEtcdError(status, typeof errorMessage === 'string' ? errorMessage : text)
}
