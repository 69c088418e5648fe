import type { DeviceErrorCode } from '../../ports/power-device.ts'
import { BACKOFF_AFTER_TIMEOUT_MS, MAX_TRIES } from './budget.ts'
import { type Answer, failed, type JsonObject, type Message, type QueryFailure } from './dialects/dialect.ts'
import type { KasaRuntime } from './runtime.ts'
import type { TransportDetector } from './transports/detect.ts'
import {
  always,
  type Cause,
  type ExchangeFailure,
  type MayLeave,
  type TransportKind,
  type TransportLabel,
} from './transports/exchange.ts'
import { requestFailure } from './transports/session.ts'
import { Turn } from './transports/turn.ts'

const GAP_AFTER_DISCONNECT_MS = 250

/**
 * Devices throttle rapid handshakes in a way that looks like a wrong password, so a mismatch is retried after these
 * delays.
 */
const GAPS_AFTER_MISMATCH_MS = [1000, 2000, 4000]
const MAX_MISMATCHES = GAPS_AFTER_MISMATCH_MS.length + 1

/** A message to send. A read-only message may be a function of the transport that carries it. */
type Question = Message | ((kind: TransportKind) => Message)

export type Queried = { readonly ok: true; readonly value: JsonObject; readonly via: TransportLabel } | QueryFailure

const UNANSWERED: readonly Cause[] = ['refused', 'timeout', 'disconnected']
const FINAL: readonly Cause[] = ['aborted', 'late', 'denied']

const CODE_OF: Record<Cause, DeviceErrorCode> = {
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

type Replied = { readonly ok: true; readonly answer: Exclude<Answer, { kind: 'busy' }>; readonly via: TransportLabel }

/** Converts a device's reply to a result. `mayHaveLanded` says whether an earlier attempt may have taken effect. */
function judge({ answer, via }: Replied, changes: boolean, mayHaveLanded: boolean): Queried {
  if (answer.kind === 'answer') return { ok: true, value: answer.value, via }
  if (answer.kind === 'malformed') {
    return { ...failed('malformed-answer', answer.odd, changes), otherDialect: answer.otherDialect }
  }
  const { code, errorCode, words } = answer
  const what = `it refused with error ${errorCode}${words === '' ? '' : ` (${words})`}`
  return { ...failed(code, what, mayHaveLanded), errorCode }
}

/**
 * Sends messages to one device, one at a time and with retries. Retrying is safe because every message sets a state
 * rather than toggling it. `mayHaveLanded` records whether any attempt may have changed the device.
 */
export class QueryLine {
  readonly #detector: TransportDetector
  readonly #runtime: KasaRuntime
  readonly #turn = new Turn()
  readonly #wake: () => void

  /** `wake` is called whenever the device does not respond. */
  constructor(detector: TransportDetector, runtime: KasaRuntime, wake: () => void) {
    this.#wake = wake
    this.#detector = detector
    this.#runtime = runtime
  }

  forget(): void {
    this.#detector.forget()
  }

  /** Prepares a session so that the next message can be sent immediately. This is best effort. */
  async makeReady(signal: AbortSignal): Promise<void> {
    const release = await this.#turn.take(signal)
    if (typeof release === 'string') return
    await this.#detector.makeReady(signal).finally(release)
  }

  /** Sends `message` with at most `maxTries` attempts, and stops as soon as `mayLeave` returns false. */
  ask(message: Question, signal: AbortSignal, maxTries = MAX_TRIES, mayLeave = always): Promise<Queried> {
    return this.#inTurn(signal, () => this.#tries(message, signal, maxTries, mayLeave))
  }

  /** Sends `message` without retries, for callers that must identify the device again before each attempt. */
  askOnce(message: Message, signal: AbortSignal, mayLeave = always): Promise<Queried> {
    return this.#inTurn(signal, async () => {
      const result = await this.#exchange(message, signal, mayLeave)
      if (result.ok) return judge(result, message.changes, false)
      // A single mismatch does not prove that the credentials are wrong.
      const code = result.cause === 'mismatch' ? 'refused' : CODE_OF[result.cause]
      return { ok: false, code, what: result.what, mayHaveLanded: message.changes && result.sent }
    })
  }

  async #exchange(question: Question, signal: AbortSignal, mayLeave: MayLeave): Promise<Replied | ExchangeFailure> {
    const messageFor = typeof question === 'function' ? question : () => question
    const result = await this.#detector.exchange((kind) => messageFor(kind).text, signal, mayLeave)
    if (!result.ok) {
      if (UNANSWERED.includes(result.cause)) this.#wake()
      return result
    }
    const answer = messageFor(result.kind).read(result.reply)
    if (answer.kind !== 'busy') return { ok: true, answer, via: result.via }
    this.forget()
    return requestFailure('session-lost', `it is busy or has ended the session (error ${answer.errorCode})`)
  }

  async #inTurn(signal: AbortSignal, ask: () => Promise<Queried>): Promise<Queried> {
    const release = await this.#turn.take(signal)
    if (release === 'aborted')
      return { ok: false, code: 'aborted', what: 'the call was cancelled', mayHaveLanded: false }
    if (release === 'crowded') {
      return { ok: false, code: 'refused', what: 'too many requests are already waiting for it', mayHaveLanded: false }
    }
    try {
      return await ask()
    } finally {
      release()
    }
  }

  async #tries(message: Question, signal: AbortSignal, maxTries: number, mayLeave: MayLeave): Promise<Queried> {
    const changes = typeof message !== 'function' && message.changes
    const count = { failures: 0, mismatches: 0 }
    let mayHaveLanded = false
    let renewed = false
    for (;;) {
      const result = await this.#exchange(message, signal, mayLeave)
      if (result.ok) return judge(result, changes, mayHaveLanded)
      mayHaveLanded ||= changes && result.sent
      const stop = (cause: Cause, what: string): QueryFailure => ({
        ok: false,
        code: CODE_OF[cause],
        what,
        mayHaveLanded,
      })
      if (FINAL.includes(result.cause)) return stop(result.cause, result.what)
      // If the session expired since the last request, the first retry does not count as an attempt.
      if (result.reusedSession === true && result.cause !== 'timeout' && !renewed) {
        renewed = true
        continue
      }
      if (result.cause === 'mismatch') count.mismatches += 1
      else count.failures += 1
      if (count.mismatches >= MAX_MISMATCHES)
        return stop('mismatch', `in ${count.mismatches} handshakes, ${result.what}`)
      if (count.failures >= maxTries) return stop(result.cause, result.what)
      await this.#runtime.sleep(pauseAfter(result, count.mismatches), signal)
      if (signal.aborted) return stop('aborted', 'the call was cancelled')
    }
  }
}

function pauseAfter(failure: ExchangeFailure, mismatches: number): number {
  if (failure.cause === 'mismatch') return GAPS_AFTER_MISMATCH_MS[mismatches - 1] ?? 0
  return failure.cause === 'timeout' ? BACKOFF_AFTER_TIMEOUT_MS : GAP_AFTER_DISCONNECT_MS
}
