import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { Agent, request } from 'node:http'
import type { Revealable } from '../../config/secret.ts'
import { isRecord, parseJsonObject } from '../../core/json.ts'
import { durationText } from '../../core/phrase.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'
import { exchange } from '../../io/http-client/exchange.ts'
import { classifyEtcdError, connectionFailure, type EtcdCode } from './failures.ts'

export type GatewaySettings = {
  readonly endpoints: readonly string[]
  /** The timeout for one request to one endpoint. */
  readonly timeoutMs: number
  readonly tls?: { readonly caFile?: string; readonly certificateFile?: string; readonly keyFile?: string }
  readonly login?: { readonly username: string; readonly password: Revealable }
}

export type GatewayResult = Result<{ body: Readonly<Record<string, unknown>> }, CodedFailure<EtcdCode>>

export const MAX_RESPONSE_BYTES = 64 * 1024 * 1024
/** These errors are not retried on another endpoint, because every member would return the same one. */
const NON_RETRYABLE_CODES: readonly EtcdCode[] = ['full', 'forbidden', 'login-refused', 'too-large', 'no-lease']

/** A client for etcd's JSON gateway. It prefers the endpoint that responded last and keeps connections alive. */
export class EtcdGateway {
  readonly #settings: GatewaySettings
  readonly #agents = new Map<string, Agent>()
  #preferredEndpointIndex = 0
  #token: string | undefined
  #isClosed = false

  constructor(settings: GatewaySettings) {
    this.#settings = settings
  }

  /** Tries each endpoint once, so the request must be idempotent. It never rejects. */
  async call(path: string, body: object): Promise<GatewayResult> {
    const { endpoints } = this.#settings
    const first = this.#preferredEndpointIndex
    const failures = new Map<number, CodedFailure<EtcdCode>>()
    for (let step = 0; step < endpoints.length && !this.#isClosed; step += 1) {
      const index = (first + step) % endpoints.length
      const endpoint = endpoints[index] as string
      const answer = await this.#callAuthenticated(endpoint, path, body)
      if (answer.ok || NON_RETRYABLE_CODES.includes(answer.code)) {
        this.#preferredEndpointIndex = index
        return answer
      }
      failures.set(index, answer)
    }
    const hosts = Map.groupBy(endpoints, (_, index) => failures.get(index)?.sentence ?? 'The watchdog is stopping.')
    const sentences = [...hosts].map(
      ([sentence, urls]) => `${urls.map((url) => new URL(url).host).join(', ')}: ${sentence}`,
    )
    return failure(failures.get(first)?.code ?? 'unreachable', sentences.join(' '))
  }

  close(): void {
    this.#isClosed = true
    for (const agent of this.#agents.values()) agent.destroy()
  }

  async #callAuthenticated(endpoint: string, path: string, body: object): Promise<GatewayResult> {
    const { login } = this.#settings
    if (login === undefined || this.#token !== undefined) {
      const answer = await this.#post(endpoint, path, body, this.#token)
      if (answer.ok || answer.code !== 'login-needed' || login === undefined) return answer
    }
    let password: string
    try {
      password = login.password.reveal()
    } catch (error) {
      return failure('login-refused', `The password for etcd is missing: ${(error as Error).message}.`)
    }
    const granted = await this.#post(endpoint, 'auth/authenticate', { name: login.username, password })
    if (!granted.ok) return granted
    this.#token = String(granted.body.token)
    return this.#post(endpoint, path, body, this.#token)
  }

  async #post(endpoint: string, path: string, body: object, token?: string): Promise<GatewayResult> {
    const made = await this.#agentFor(endpoint)
    if (!made.ok) return made
    const send = () =>
      post(new URL(`/v3/${path}`, endpoint), made.agent, JSON.stringify(body), this.#settings.timeoutMs, token)
    const first = await send()
    const answer = !first.ok && first.code === 'stale-connection' && !this.#isClosed ? await send() : first
    // Discarding the HTTP agent makes the next request read the TLS files again, so that a renewed certificate takes
    // effect without a restart.
    if (
      !answer.ok &&
      (answer.code === 'tls' || answer.code === 'unreachable') &&
      this.#agents.get(endpoint) === made.agent
    ) {
      made.agent.destroy()
      this.#agents.delete(endpoint)
    }
    return answer
  }

  async #agentFor(endpoint: string): Promise<Result<{ agent: Agent }, CodedFailure<'tls'>>> {
    const known = this.#agents.get(endpoint)
    if (known !== undefined) return { ok: true, agent: known }
    try {
      const made = endpoint.startsWith('https:')
        ? await secureAgent(this.#settings.tls)
        : new Agent({ keepAlive: true })
      const agent = this.#agents.get(endpoint) ?? made
      this.#agents.set(endpoint, agent)
      return { ok: true, agent }
    } catch (error) {
      return failure('tls', `Could not load the files in \`pair.tls\`: ${(error as Error).message}.`)
    }
  }
}

async function secureAgent({ caFile, certificateFile, keyFile }: GatewaySettings['tls'] = {}): Promise<Agent> {
  const [https, tls] = await Promise.all([import('node:https'), import('node:tls')])
  const [ca, cert, key] = [caFile, certificateFile, keyFile].map((file) =>
    file === undefined ? undefined : readFileSync(file),
  )
  // The expiry is checked here because etcd would only report "bad certificate".
  const end = cert && new X509Certificate(cert).validToDate
  if (end !== undefined && end.getTime() < Date.now())
    throw new Error(`${certificateFile} expired on ${end.toISOString().slice(0, 10)}`)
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
    // With this header, a member that is cut off from the others fails immediately instead of waiting for them.
    'grpc-metadata-hasleader': 'true',
    ...(token === undefined ? {} : { authorization: token.replace(/[^\x21-\x7e]/g, '') }),
  }
  const open = () => request(url, { method: 'POST', agent, headers })
  const end = await exchange(open, { body, timeoutMs, maxBytes: MAX_RESPONSE_BYTES })
  if (end.ok) return parseResponse(end.incoming.statusCode ?? 0, end.text)
  if (end.cause === 'timeout') return failure('timeout', `No response within ${durationText(timeoutMs)}.`)
  if (end.cause === 'too-large')
    return failure('too-large', `The response from etcd is larger than ${MAX_RESPONSE_BYTES} bytes.`)
  return connectionFailure(end.detail, end.stale)
}

/** Parses a response. A stream, such as a lease renewal, has one message per line, wrapped in `result` or `error`. */
function parseResponse(status: number, text: string): GatewayResult {
  const message = parseJsonObject(text.split('\n', 1)[0] as string)
  const body = isRecord(message?.result) ? message.result : message
  if (status === 200 && isRecord(body?.header)) return { ok: true, body }
  const said = isRecord(message?.error) ? message.error.message : message?.message
  return classifyEtcdError(status, typeof said === 'string' ? said : text)
}
