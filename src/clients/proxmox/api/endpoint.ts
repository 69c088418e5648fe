import type { ApiFailure } from '../../../core/cluster/types.ts'
import { formatDurationText } from '../../../core/format.ts'
import { isRecord, parseJson } from '../../../core/json.ts'
import type { Failure, Result } from '../../../core/result.ts'
import type { Instant } from '../../../core/time.ts'
import type { TlsSettings } from '../../../io/tls/pinning.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { ApiCallStats } from '../../../ports/cluster.ts'
import type { ProxmoxAuth, ProxmoxEndpoint } from '../settings.ts'
import { type Authenticator, type AuthFailure, TicketSession, TokenAuthenticator } from './auth.ts'
import { Connection, type RawResponse } from './connection.ts'
import { classifyErrorResponse, type FailureSigns, sanitizeText } from './errors.ts'
import { type ApiRequest, encodeRequest, formatApiRequest, isRepeatable } from './request.ts'
import { Semaphore } from './semaphore.ts'
import { Turns } from './turns.ts'

export type CallOptions = {
  /** The key that groups calls in the endpoint's statistics, such as `journal` or `storage`. */
  readonly section: string
  readonly signal?: AbortSignal
  readonly maxBytes?: number
  /** Multiplies the timeout. Set this for calls that are known to be slow. */
  readonly timeoutFactor?: number
}

export type ApiResponse = {
  readonly data: unknown
  /** The time at which the response arrived. */
  readonly at: Instant
  /**
   * The node's time in seconds, from the `Date` header. For comparison, `clockOursS` is the watchdog's time at the
   * midpoint of the call, also in seconds.
   */
  readonly clockS?: number
  readonly clockOursS: number
}
export type TextResponse = Omit<ApiResponse, 'data'> & { readonly text: string; readonly droppedBytes: number }

export type CallFailure = Failure<
  {
    code: ApiFailure
    at: Instant
    /** Whether a write may have taken effect despite the failure. */
    mayHaveArrived: boolean
  } & FailureSigns
>
export type CallOutcome<T> = Result<{ value: T }, CallFailure>

export type EndpointDeps = {
  readonly clock: Clock
  readonly auth: ProxmoxAuth
  readonly tls?: TlsSettings
  readonly timeoutMs: number
  /** The concurrency limit that all endpoints of a cluster share. */
  readonly clusterSemaphore: Semaphore
  /**
   * Returns the concurrency limit of a node that has no endpoint. A call for that node counts only against this limit, so
   * that it cannot hold up the calls of the node that forwards it.
   */
  readonly findRelaySemaphore?: (node: string) => Semaphore | undefined
}

const MAX_RESPONSE_BYTES = 8 * 1024 * 1024
/**
 * The concurrency limit of an endpoint. It allows one call for each of the three polling loops, one for health checks,
 * and one for on-demand queries and actions.
 */
const MAX_CONCURRENT_CALLS = 5

/** A client for the API of one node. Network and server errors are returned as values and never thrown. */
export class Endpoint {
  /** The address as it is displayed, such as `https://10.0.0.1:8006`. It never includes a user or a path. */
  readonly name: string
  readonly #deps: EndpointDeps
  readonly #connection: Connection | undefined
  readonly #authenticator: Authenticator
  readonly #stats: CallStats
  readonly #redact = (text: string) => this.#authenticator.redact(text)
  readonly #callSemaphore = new Semaphore(MAX_CONCURRENT_CALLS)
  readonly #turns: Turns
  readonly #closeController = new AbortController()
  #node: string | undefined

  constructor(settings: ProxmoxEndpoint, deps: EndpointDeps) {
    const url = URL.parse(settings.url)
    const tls = settings.tls ?? deps.tls
    this.name = url === null || url.origin === 'null' ? settings.url : url.origin
    this.#deps = deps
    this.#connection = url?.protocol === 'https:' ? new Connection(new URL(url.origin), tls, deps.timeoutMs) : undefined
    this.#authenticator = deps.auth.kind === 'token' ? new TokenAuthenticator(deps.auth) : new TicketSession(deps.auth)
    this.#stats = new CallStats(this.name)
    this.#turns = new Turns(deps.clock)
  }

  stats(): readonly ApiCallStats[] {
    return this.#stats.list()
  }

  /** Sets the node name that is used in error messages. */
  setNodeName(node: string): void {
    this.#node = node
  }

  close(): void {
    this.#closeController.abort()
    this.#connection?.close()
  }

  async call(request: ApiRequest, options: CallOptions): Promise<CallOutcome<ApiResponse>> {
    const response = await this.callText(request, options, 'fail')
    if (!response.ok) return response
    const { text, droppedBytes: _, ...timestamps } = response.value
    const body = parseJson(text)
    if (body === undefined) return this.#callFailure(request, 'malformed-answer', describeInvalidJson(text), true)
    if (!isRecord(body) || !('data' in body)) {
      return this.#callFailure(
        request,
        'malformed-answer',
        'returned JSON that does not look like a Proxmox API response',
        true,
      )
    }
    return { ok: true, value: { ...timestamps, data: body.data } }
  }

  /**
   * Sends a request and returns the raw body of a 200 response. If `onOverflow` is `keep-end`, only the end of an
   * oversized body is returned.
   */
  async callText(
    request: ApiRequest,
    options: CallOptions,
    onOverflow: 'fail' | 'keep-end',
  ): Promise<CallOutcome<TextResponse>> {
    const { clock, timeoutMs, clusterSemaphore } = this.#deps
    const deadline = new Deadline(clock, timeoutMs * (options.timeoutFactor ?? 1), [
      this.#closeController.signal,
      options.signal,
    ])
    const acquired: Semaphore[] = []
    const relaySemaphore = this.#findRelaySemaphore(request)
    try {
      for (const semaphore of relaySemaphore ? [relaySemaphore] : [this.#callSemaphore, clusterSemaphore]) {
        if (!(await semaphore.acquire(deadline.signal))) return this.#ended(request, deadline, false)
        acquired.push(semaphore)
      }
      const send = () => this.#sendAuthenticated(request, options, onOverflow, deadline)
      return await (isRepeatable(request) && !relaySemaphore ? this.#turns.run(send) : send())
    } finally {
      for (const semaphore of acquired.reverse()) semaphore.release()
      deadline.end()
    }
  }

  #findRelaySemaphore({ path, params }: ApiRequest): Semaphore | undefined {
    return path.startsWith('/nodes/{node}') ? this.#deps.findRelaySemaphore?.(String(params?.node)) : undefined
  }

  async #sendAuthenticated(
    request: ApiRequest,
    options: CallOptions,
    onOverflow: 'fail' | 'keep-end',
    deadline: Deadline,
  ): Promise<CallOutcome<TextResponse>> {
    const login = {
      clock: this.#deps.clock,
      post: (params: Readonly<Record<string, string>>) => this.#logIn(params, deadline),
    }
    for (let attempt = 1; ; attempt += 1) {
      const authResult = await this.#authenticator.headers(request.method, login)
      if (deadline.signal.aborted) return this.#ended(request, deadline, false)
      if (!authResult.ok) return this.#callFailure(request, authResult.code, authResult.sentence, false, authResult)
      const limit = { maxBytes: options.maxBytes ?? MAX_RESPONSE_BYTES, onOverflow }
      const sentAt = this.#deps.clock.now()
      const response = await this.#exchange(request, authResult.headers, limit, deadline)
      const at = this.#deps.clock.now()
      const apiError =
        response.ok && response.status !== 200
          ? classifyErrorResponse(response, request.method, this.#redact)
          : undefined
      const code = response.ok ? apiError?.code : deadline.hasExpired ? 'timeout' : response.code
      this.#stats.recordCall(options.section, at.monoMs - sentAt.monoMs, response.ok ? response.wireBytes : 0, code)
      if (!response.ok) {
        if (deadline.signal.aborted) return this.#ended(request, deadline, response.mayHaveArrived)
        return this.#callFailure(request, response.code, response.sentence, response.mayHaveArrived, response)
      }
      if (apiError === undefined) return { ok: true, value: withTimestamps(response, sentAt, at) }
      // After a 401 response, log in again and retry once. The ticket may have expired, or the cluster may have rotated
      // the key that signs tickets.
      if (
        apiError.code === 'unauthorized' &&
        attempt === 1 &&
        this.#authenticator.handleUnauthorized(authResult.headers)
      )
        continue
      return this.#callFailure(
        request,
        apiError.code,
        apiError.sentence,
        mayHaveTakenEffect(response.status, apiError.code),
        apiError,
      )
    }
  }

  async #logIn(
    params: Readonly<Record<string, string>>,
    deadline: Deadline,
  ): Promise<Result<{ data: unknown }, AuthFailure>> {
    const request = { method: 'POST', path: '/access/ticket', params } as const
    const response = await this.#exchange(request, {}, { maxBytes: 65_536, onOverflow: 'fail' }, deadline)
    const apiError =
      response.ok && response.status !== 200 ? classifyErrorResponse(response, 'POST', this.#redact) : undefined
    this.#stats.recordCall(
      'login',
      0,
      response.ok ? response.wireBytes : 0,
      response.ok ? apiError?.code : response.code,
    )
    if (!response.ok) return response
    if (apiError !== undefined) return { ok: false, ...apiError }
    try {
      return { ok: true, data: (JSON.parse(response.text) as { readonly data?: unknown }).data }
    } catch {
      return { ok: false, code: 'malformed-answer', sentence: describeInvalidJson(response.text) }
    }
  }

  async #exchange(
    request: ApiRequest,
    headers: Readonly<Record<string, string>>,
    limit: { readonly maxBytes: number; readonly onOverflow: 'fail' | 'keep-end' },
    deadline: Deadline,
  ): ReturnType<Connection['exchange']> {
    if (this.#connection === undefined) {
      const sentence = 'was not contacted: its address does not begin with https://'
      return { ok: false, code: 'tls', sentence, mayHaveArrived: false } as const
    }
    const { target, body } = encodeRequest(request)
    return this.#connection.exchange({
      method: request.method,
      target,
      headers,
      body,
      limit,
      isRepeatable: isRepeatable(request),
      signal: deadline.signal,
    })
  }

  #ended(request: ApiRequest, deadline: Deadline, mayHaveArrived: boolean): CallFailure {
    if (!deadline.hasExpired)
      return this.#callFailure(request, 'aborted', 'did not respond before the request was cancelled', mayHaveArrived)
    const sentence = `did not send a complete response within ${formatDurationText(deadline.ms)}`
    return this.#callFailure(request, 'timeout', sentence, mayHaveArrived)
  }

  #callFailure(
    request: ApiRequest,
    code: ApiFailure,
    sentence: string,
    mayHaveArrived: boolean,
    { deadService, isGuestSilent }: FailureSigns = {},
  ): CallFailure {
    const endpointLabel = this.#node === undefined ? this.name : `${this.#node} (${this.name})`
    return {
      ok: false,
      code,
      sentence: `${endpointLabel} ${sentence} (${formatApiRequest(request)}).`,
      at: this.#deps.clock.now(),
      mayHaveArrived,
      ...(deadService && { deadService }),
      ...(isGuestSilent && { isGuestSilent }),
    }
  }
}

const MAX_CLOCK_SAMPLE_RTT_MS = 2000

function withTimestamps(response: RawResponse, sentAt: Instant, at: Instant): TextResponse {
  const date = Date.parse(response.date ?? '')
  return {
    text: response.text,
    droppedBytes: response.droppedBytes,
    at,
    // Add half a second, because the `Date` header is truncated to whole seconds. Ignore the header if the response was
    // slow, because the node could have read its clock at any point during the call.
    ...(Number.isNaN(date) || at.monoMs - sentAt.monoMs > MAX_CLOCK_SAMPLE_RTT_MS ? {} : { clockS: date / 1000 + 0.5 }),
    clockOursS: (sentAt.wallMs + at.wallMs) / 2000,
  }
}

/**
 * Reports whether a failed write may have taken effect. Status 595 means that pveproxy could not connect to the target
 * node, so the write was not delivered. Most other server errors occur after the call was forwarded.
 */
function mayHaveTakenEffect(status: number, code: ApiFailure): boolean {
  return status >= 500 && status !== 501 && status !== 595 && code !== 'no-quorum'
}

function describeInvalidJson(text: string): string {
  if (/^\s*<(?:!doctype|html|\?xml)/i.test(text)) {
    return 'returned HTML instead of JSON: is this the address of the Proxmox API (port 8006)?'
  }
  const beginning = sanitizeText(text.slice(0, 60))
  return beginning === '' ? 'returned an empty body instead of JSON' : 'returned invalid or incomplete JSON'
}

/**
 * The minimum timeout in real time. A simulated cluster can run on an accelerated clock, but network I/O still takes
 * real time.
 */
const MIN_REAL_TIME_TIMEOUT_MS = 1_000

/** Provides a signal that aborts when the timeout expires, a parent signal aborts, or `end` is called. */
class Deadline {
  readonly ms: number
  readonly #abortController = new AbortController()
  readonly #parentSignals: readonly AbortSignal[]
  readonly #abort = () => this.#abortController.abort()
  #timedOut = false

  constructor(clock: Clock, ms: number, parentSignals: readonly (AbortSignal | undefined)[]) {
    this.ms = ms
    this.#parentSignals = parentSignals.filter((signal) => signal !== undefined)
    for (const parentSignal of this.#parentSignals) {
      if (parentSignal.aborted) this.#abortController.abort()
      parentSignal.addEventListener('abort', this.#abort, { once: true })
    }
    const limitMs = Math.max(ms, Math.min(ms, MIN_REAL_TIME_TIMEOUT_MS) * clock.pace)
    void clock.sleep(limitMs, this.signal).then(() => {
      if (this.signal.aborted) return
      this.#timedOut = true
      this.#abortController.abort()
    })
  }

  get signal(): AbortSignal {
    return this.#abortController.signal
  }

  /** Reports whether the signal aborted because of the timeout. */
  get hasExpired(): boolean {
    return this.#timedOut
  }

  end(): void {
    for (const parentSignal of this.#parentSignals) parentSignal.removeEventListener('abort', this.#abort)
    // Pass an abort reason, because Node.js would otherwise create an exception with a stack trace on every API call.
    this.#abortController.abort('ended')
  }
}

type SectionCounters = {
  calls: number
  bytes: number
  errors: Partial<Record<ApiFailure, number>>
  lastDurationMs: number
}

/** Counts the calls, bytes and errors of one endpoint, grouped by the kind of data requested. */
class CallStats {
  readonly #endpoint: string
  readonly #bySection = new Map<string, SectionCounters>()

  constructor(endpoint: string) {
    this.#endpoint = endpoint
  }

  recordCall(section: string, durationMs: number, bytes: number, error: ApiFailure | undefined): void {
    let counters = this.#bySection.get(section)
    if (counters === undefined) {
      counters = { calls: 0, bytes: 0, errors: {}, lastDurationMs: 0 }
      this.#bySection.set(section, counters)
    }
    counters.calls += 1
    counters.bytes += bytes
    counters.lastDurationMs = durationMs
    if (error !== undefined) counters.errors[error] = (counters.errors[error] ?? 0) + 1
  }

  list(): ApiCallStats[] {
    return [...this.#bySection].map(([section, counters]) => ({
      endpoint: this.#endpoint,
      section,
      ...counters,
      errors: { ...counters.errors },
    }))
  }
}
