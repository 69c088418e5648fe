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

/** Handshakes in quick succession are throttled in a way that looks like a wrong password: one proves nothing. */
const GAPS_AFTER_MISMATCH_MS = [1000, 2000, 4000]
const MAX_MISMATCHES = GAPS_AFTER_MISMATCH_MS.length + 1

/** A message. One that changes nothing may depend on the transport that comes to carry it. */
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

/** `mayHaveLanded` is the doubt that earlier tries left: this try was answered by the device itself. */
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
 * Puts messages to one device, one at a time, each with its tries. Safe to try again since every message sets a state
 * rather than toggles one; `mayHaveLanded` remembers over all tries whether a change may have reached the device.
 */
export class QueryLine {
  readonly #detector: TransportDetector
  readonly #runtime: KasaRuntime
  readonly #turn = new Turn()
  readonly #wake: () => void

  /** `wake` is called whenever the device does not answer. */
  constructor(detector: TransportDetector, runtime: KasaRuntime, wake: () => void) {
    this.#wake = wake
    this.#detector = detector
    this.#runtime = runtime
  }

  forget(): void {
    this.#detector.forget()
  }

  /** Leaves the device ready to take the next message at once. Best effort. */
  async makeReady(signal: AbortSignal): Promise<void> {
    const release = await this.#turn.take(signal)
    if (typeof release === 'string') return
    await this.#detector.makeReady(signal).finally(release)
  }

  /** Asks `message`, at most `maxTries` times, and not once `mayLeave` says no. */
  ask(message: Question, signal: AbortSignal, maxTries = MAX_TRIES, mayLeave = always): Promise<Queried> {
    return this.#inTurn(signal, () => this.#tries(message, signal, maxTries, mayLeave))
  }

  /** Asks `message` once and no more, for a caller that must look at the device again before the next try. */
  askOnce(message: Message, signal: AbortSignal, mayLeave = always): Promise<Queried> {
    return this.#inTurn(signal, async () => {
      const result = await this.#exchange(message, signal, mayLeave)
      if (result.ok) return judge(result, message.changes, false)
      // One mismatch is no proof of wrong credentials.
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
    if (release === 'aborted') return { ok: false, code: 'aborted', what: 'given up', mayHaveLanded: false }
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
      // A session that died since the last question is no fault of this one.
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
      if (signal.aborted) return stop('aborted', 'given up')
    }
  }
}

function pauseAfter(failure: ExchangeFailure, mismatches: number): number {
  if (failure.cause === 'mismatch') return GAPS_AFTER_MISMATCH_MS[mismatches - 1] ?? 0
  return failure.cause === 'timeout' ? BACKOFF_AFTER_TIMEOUT_MS : GAP_AFTER_DISCONNECT_MS
}
