import { parseJsonObject } from '../../../../core/json.ts'
import {
  alwaysSend,
  COMPATIBILITY_HINT,
  DEADLINE_PASSED,
  type ExchangeFailure,
  type FailureCause,
  type SendGuard,
  type Transport,
  type TransportKind,
  type TransportLabel,
} from './exchange.ts'
import { handshakeFailure, requestFailure } from './session.ts'

export type DetectedReply = {
  readonly ok: true
  readonly reply: Readonly<Record<string, unknown>>
  readonly via: TransportLabel
  readonly kind: TransportKind
}

/**
 * Failure causes from most to least informative, so that a closed second port does not hide why the first one failed.
 */
const CAUSES_BY_RELEVANCE: readonly FailureCause[] = [
  'aborted',
  'late',
  'mismatch',
  'denied',
  'unsupported',
  'session-lost',
  'garbage',
  'timeout',
  'disconnected',
  'refused',
  'unreachable',
]

/**
 * Detects and remembers the transport that a device supports. That can change at any time: the account's "Third-Party
 * Compatibility" switch opens the legacy port, a power cut closes it, and a firmware update replaces AES with KLAP or
 * KLAP with TPAP. If a failure suggests such a change, the other transports are tried immediately, or on the next
 * attempt after a timeout.
 */
export class TransportDetector {
  readonly #transports: readonly Transport[]
  #preferredIndex = 0

  /** `transports` is in order of preference, and has a single entry if the configuration selects one. */
  constructor(transports: readonly Transport[]) {
    this.#transports = transports
  }

  forget(): void {
    for (const transport of this.#transports) transport.forget()
  }

  prepareSession(signal: AbortSignal): Promise<void> {
    return (this.#transports[this.#preferredIndex] as Transport).prepareSession(signal)
  }

  /** Sends one request. `questionFor` builds it for the transport that is about to carry it. */
  async exchange(
    questionFor: (kind: TransportKind) => string,
    signal: AbortSignal,
    mayLeave = alwaysSend,
  ): Promise<DetectedReply | ExchangeFailure> {
    if (!mayLeave()) return DEADLINE_PASSED
    const failures: ExchangeFailure[] = []
    const all = this.#transports
    let untried = [
      ...all.slice(this.#preferredIndex, this.#preferredIndex + 1),
      ...all.toSpliced(this.#preferredIndex, 1),
    ]
    for (let next = untried.shift(); next !== undefined; next = untried.shift()) {
      const result = await exchangeJson(next, questionFor(next.kind), signal, mayLeave)
      if (result.ok) {
        this.#preferredIndex = all.indexOf(next)
        return result
      }
      failures.push(result)
      if (!suggestsOtherTransport(next, result)) break
      const otherPort = all.filter((other) => usesHttp(other) !== usesHttp(next))
      if (result.cause === 'timeout') {
        this.#preferredIndex = all.indexOf(otherPort[0] ?? next)
        break
      }
      if (result.cause === 'refused') untried = untried.filter((other) => otherPort.includes(other))
      // The device supports a newer protocol, so trying AES would only expose a hash of the password.
      if (result.cause === 'mismatch') untried = untried.filter(({ kind }) => kind !== 'aes')
    }
    return this.#combineFailures(failures)
  }

  /** Combines the failures. Unsupported protocols are mentioned only if the device supports none of them. */
  #combineFailures(failures: readonly ExchangeFailure[]): ExchangeFailure {
    const others = failures.filter(({ cause }) => cause !== 'foreign')
    const foreign = failures.length - others.length
    const legacyIsClosed = others.every(({ cause, sent }) => !sent && (cause === 'refused' || cause === 'timeout'))
    const speaksNone = foreign > 0 && foreign === this.#transports.filter(usesHttp).length && legacyIsClosed
    if (!speaksNone) return others.reduce(mergeFailures)
    const details = failures.map(({ what }) => what).join('; ')
    return handshakeFailure(
      'unsupported',
      this.#transports.length === 1
        ? `the device does not support the configured protocol (${details}). Set transport to auto, or ${COMPATIBILITY_HINT}`
        : `the device accepts none of the supported protocols (${details}). After a firmware update, ${COMPATIBILITY_HINT}`,
    )
  }
}

const usesHttp = ({ kind }: Transport): boolean => kind !== 'legacy'

/**
 * Sends a request and parses the reply. A reply that is not JSON indicates a wrong key or protocol and is a failure.
 */
async function exchangeJson(
  transport: Transport,
  question: string,
  signal: AbortSignal,
  mayLeave: SendGuard,
): Promise<DetectedReply | ExchangeFailure> {
  const result = await transport.exchange(question, signal, mayLeave)
  if (!result.ok) return result
  const reply = parseJsonObject(result.text)
  if (reply !== undefined) return { ok: true, reply, via: result.via, kind: transport.kind }
  transport.forget()
  return requestFailure('garbage', 'the response is not a JSON object')
}

/**
 * Reports whether the failure may mean that the device does not support this transport. After a successful handshake, a
 * failure concerns only the session.
 */
function suggestsOtherTransport(transport: Transport, failure: ExchangeFailure): boolean {
  if (failure.cause === 'aborted' || failure.cause === 'late' || failure.cause === 'unreachable') return false
  return failure.stage !== 'request' || transport.kind === 'legacy'
}

/** Merges two failures and puts the more informative one first. */
function mergeFailures(before: ExchangeFailure, now: ExchangeFailure): ExchangeFailure {
  const nowSaysMore = CAUSES_BY_RELEVANCE.indexOf(now.cause) < CAUSES_BY_RELEVANCE.indexOf(before.cause)
  const [first, second] = nowSaysMore ? [now, before] : [before, now]
  // If the device has reported the actual problem, mentioning its closed legacy port would be misleading.
  const isNoise = second.cause === 'refused' && ['mismatch', 'denied', 'unsupported'].includes(first.cause)
  return { ...first, what: isNoise ? first.what : `${first.what}; ${second.what}`, sent: before.sent || now.sent }
}
