import type { DeviceErrorCode } from '../../../ports/power-device.ts'
import { BACKOFF_AFTER_TIMEOUT_MS, MAX_TRIES } from './budget.ts'
import { failed, type JsonObject, type KasaRequest, type ParsedReply, type QueryFailure } from './dialects/dialect.ts'
import type { KasaRuntime } from './runtime.ts'
import type { TransportDetector } from './transports/detect.ts'
import {
  alwaysSend,
  type ExchangeFailure,
  type FailureCause,
  type SendGuard,
  type TransportKind,
  type TransportLabel,
} from './transports/exchange.ts'
import { FifoLock } from './transports/fifo-lock.ts'
import { requestFailure } from './transports/session.ts'

const BACKOFF_AFTER_DISCONNECT_MS = 250

/**
 * The delays before retrying a failed authentication. Retrying can help, because a device that throttles handshakes
 * responds as if the password were wrong.
 */
const AUTH_RETRY_DELAYS_MS = [1000, 2000, 4000]
const MAX_AUTH_FAILURES = AUTH_RETRY_DELAYS_MS.length + 1

/**
 * A message to send. For a read-only request, this may be a function that builds the message for the transport in use.
 */
type RequestOrBuilder = KasaRequest | ((kind: TransportKind) => KasaRequest)

export type QueryResult =
  { readonly ok: true; readonly value: JsonObject; readonly transport: TransportLabel } | QueryFailure

const NO_RESPONSE_CAUSES: readonly FailureCause[] = ['refused', 'timeout', 'disconnected']
const NON_RETRYABLE_CAUSES: readonly FailureCause[] = ['aborted', 'late', 'denied']

const ERROR_CODE_BY_CAUSE: Record<FailureCause, DeviceErrorCode> = {
  refused: 'unreachable',
  unreachable: 'unreachable',
  disconnected: 'unreachable',
  timeout: 'timeout',
  garbage: 'malformed-answer',
  'session-lost': 'refused',
  mismatch: 'credentials-refused',
  denied: 'credentials-refused',
  foreign: 'protocol-unsupported',
  unsupported: 'protocol-unsupported',
  aborted: 'aborted',
  late: 'timeout',
}

type DeviceReply = {
  readonly ok: true
  readonly reply: Exclude<ParsedReply, { kind: 'busy' }>
  readonly transport: TransportLabel
}

/**
 * Converts a device's reply to a `QueryResult`. `mayHaveLanded` is true if an earlier attempt may have taken effect.
 */
function toQueryResult({ reply, transport }: DeviceReply, changes: boolean, mayHaveLanded: boolean): QueryResult {
  if (reply.kind === 'answer') return { ok: true, value: reply.value, transport }
  if (reply.kind === 'malformed') {
    return { ...failed('malformed-answer', reply.reason, changes), isProtocolMismatch: reply.isProtocolMismatch }
  }
  const { code, errorCode, message: words } = reply
  const message = `the device rejected the request with error ${errorCode}${words === '' ? '' : ` (${words})`}`
  return { ...failed(code, message, mayHaveLanded), errorCode }
}

/**
 * Sends messages to one device, one at a time and with retries. Retrying is safe because every command sets a state
 * rather than toggling it. On failure, `mayHaveTakenEffect` reports whether any attempt may have changed the device.
 */
export class RequestQueue {
  readonly #detector: TransportDetector
  readonly #runtime: KasaRuntime
  readonly #lock = new FifoLock()
  readonly #wakeDevice: () => void

  /** `wake` is called whenever the device does not respond. */
  constructor(detector: TransportDetector, runtime: KasaRuntime, wake: () => void) {
    this.#wakeDevice = wake
    this.#detector = detector
    this.#runtime = runtime
  }

  discardSessions(): void {
    this.#detector.discardSessions()
  }

  /** Prepares a session so that the next message can be sent immediately. This is best effort. */
  async prepareSession(signal: AbortSignal): Promise<void> {
    const release = await this.#lock.acquire(signal)
    if (typeof release === 'string') return
    await this.#detector.prepareSession(signal).finally(release)
  }

  /** Sends `message` with at most `maxTries` attempts, and stops as soon as `canSend` returns false. */
  send(
    message: RequestOrBuilder,
    signal: AbortSignal,
    maxTries = MAX_TRIES,
    canSend = alwaysSend,
  ): Promise<QueryResult> {
    return this.#withLock(signal, () => this.#sendWithRetries(message, signal, maxTries, canSend))
  }

  /** Sends `message` without retries, for callers that must identify the device again before each attempt. */
  sendOnce(message: KasaRequest, signal: AbortSignal, canSend = alwaysSend): Promise<QueryResult> {
    return this.#withLock(signal, async () => {
      const result = await this.#exchange(message, signal, canSend)
      if (result.ok) return toQueryResult(result, message.isWrite, false)
      // A single failed authentication does not prove that the credentials are wrong, because the device may be
      // throttling handshakes.
      const code = result.cause === 'mismatch' ? 'refused' : ERROR_CODE_BY_CAUSE[result.cause]
      return { ok: false, code, description: result.description, mayHaveTakenEffect: message.isWrite && result.wasSent }
    })
  }

  async #exchange(
    source: RequestOrBuilder,
    signal: AbortSignal,
    canSend: SendGuard,
  ): Promise<DeviceReply | ExchangeFailure> {
    const buildMessage = typeof source === 'function' ? source : () => source
    const result = await this.#detector.exchange((kind) => buildMessage(kind).text, signal, canSend)
    if (!result.ok) {
      if (NO_RESPONSE_CAUSES.includes(result.cause)) this.#wakeDevice()
      return result
    }
    const reply = buildMessage(result.kind).read(result.reply)
    if (reply.kind !== 'busy') return { ok: true, reply, transport: result.transport }
    this.discardSessions()
    return requestFailure('session-lost', `the device is busy or has closed the session (error ${reply.errorCode})`)
  }

  async #withLock(signal: AbortSignal, action: () => Promise<QueryResult>): Promise<QueryResult> {
    const release = await this.#lock.acquire(signal)
    if (release === 'aborted')
      return { ok: false, code: 'aborted', description: 'the operation was cancelled', mayHaveTakenEffect: false }
    if (release === 'crowded') {
      return {
        ok: false,
        code: 'refused',
        description: 'too many requests are already queued for this device',
        mayHaveTakenEffect: false,
      }
    }
    try {
      return await action()
    } finally {
      release()
    }
  }

  async #sendWithRetries(
    message: RequestOrBuilder,
    signal: AbortSignal,
    maxTries: number,
    canSend: SendGuard,
  ): Promise<QueryResult> {
    const changes = typeof message !== 'function' && message.isWrite
    const counts = { failures: 0, mismatches: 0 }
    let mayHaveTakenEffect = false
    let sessionRenewed = false
    for (;;) {
      const result = await this.#exchange(message, signal, canSend)
      if (result.ok) return toQueryResult(result, changes, mayHaveTakenEffect)
      mayHaveTakenEffect ||= changes && result.wasSent
      const fail = (cause: FailureCause, description: string): QueryFailure => ({
        ok: false,
        code: ERROR_CODE_BY_CAUSE[cause],
        description,
        mayHaveTakenEffect,
      })
      if (NON_RETRYABLE_CAUSES.includes(result.cause)) return fail(result.cause, result.description)
      // The cached session may have expired since the last request, so retry once with a new session. This retry does
      // not count towards the attempt limit.
      if (result.wasSessionReused === true && result.cause !== 'timeout' && !sessionRenewed) {
        sessionRenewed = true
        continue
      }
      if (result.cause === 'mismatch') counts.mismatches += 1
      else counts.failures += 1
      if (counts.mismatches >= MAX_AUTH_FAILURES)
        return fail('mismatch', `${counts.mismatches} handshakes failed: ${result.description}`)
      if (counts.failures >= maxTries) return fail(result.cause, result.description)
      await this.#runtime.sleep(retryDelayMs(result, counts.mismatches), signal)
      if (signal.aborted) return fail('aborted', 'the operation was cancelled')
    }
  }
}

function retryDelayMs(failure: ExchangeFailure, mismatches: number): number {
  if (failure.cause === 'mismatch') return AUTH_RETRY_DELAYS_MS[mismatches - 1] ?? 0
  return failure.cause === 'timeout' ? BACKOFF_AFTER_TIMEOUT_MS : BACKOFF_AFTER_DISCONNECT_MS
}
