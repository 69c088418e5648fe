import { parseJsonObject } from '../../../../core/json.ts'
import { reportExchange } from '../../../../io/device-exchanges.ts'
import {
  alwaysSend,
  COMPATIBILITY_HINT,
  DEADLINE_PASSED_FAILURE,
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
  readonly transport: TransportLabel
  readonly kind: TransportKind
}

/**
 * Failure causes, from most to least informative. If several transports fail, the most informative cause is reported,
 * so that a closed fallback port does not hide the real error.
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
 * Detects and remembers which transport a device supports. The supported transport can change at any time:
 * - The account's "Third-Party Compatibility" setting opens the legacy port.
 * - A power cut closes the legacy port.
 * - A firmware update replaces AES with KLAP, or KLAP with TPAP.
 *
 * If a failure suggests such a change, the other transports are tried immediately. After a timeout, they are not tried
 * until the next attempt.
 */
export class TransportDetector {
  readonly #transports: readonly Transport[]
  #preferredIndex = 0

  /** `transports` lists the transports to try, preferred first. It has one entry if the user configured a transport. */
  constructor(transports: readonly Transport[]) {
    this.#transports = transports
  }

  discardSessions(): void {
    for (const transport of this.#transports) transport.discardSession()
  }

  prepareSession(signal: AbortSignal): Promise<void> {
    return (this.#transports[this.#preferredIndex] as Transport).prepareSession(signal)
  }

  /**
   * Sends one request. `buildPayload` is called for each transport that is tried, because the payload can depend on the
   * transport.
   */
  async exchange(
    buildPayload: (kind: TransportKind) => string,
    signal: AbortSignal,
    canSend = alwaysSend,
  ): Promise<DetectedReply | ExchangeFailure> {
    if (!canSend()) return DEADLINE_PASSED_FAILURE
    const failures: ExchangeFailure[] = []
    const transports = this.#transports
    let untried = [
      ...transports.slice(this.#preferredIndex, this.#preferredIndex + 1),
      ...transports.toSpliced(this.#preferredIndex, 1),
    ]
    for (let next = untried.shift(); next !== undefined; next = untried.shift()) {
      const result = await exchangeJson(next, buildPayload(next.kind), signal, canSend)
      if (result.ok) {
        this.#preferredIndex = transports.indexOf(next)
        return result
      }
      failures.push(result)
      if (!suggestsOtherTransport(next, result)) break
      const otherPortTransports = transports.filter((other) => usesHttp(other) !== usesHttp(next))
      if (result.cause === 'timeout') {
        this.#preferredIndex = transports.indexOf(otherPortTransports[0] ?? next)
        break
      }
      if (result.cause === 'refused') untried = untried.filter((other) => otherPortTransports.includes(other))
      // The device supports a newer protocol, so trying AES would only expose a hash of the password.
      if (result.cause === 'mismatch') untried = untried.filter(({ kind }) => kind !== 'aes')
    }
    return this.#combineFailures(failures)
  }

  /**
   * Combines the failures of all attempted transports into one. "Protocol not supported" failures are included only if
   * the device supports none of the protocols.
   */
  #combineFailures(failures: readonly ExchangeFailure[]): ExchangeFailure {
    const others = failures.filter(({ cause }) => cause !== 'foreign')
    const foreignCount = failures.length - others.length
    const legacyIsClosed = others.every(
      ({ cause, wasSent }) => !wasSent && (cause === 'refused' || cause === 'timeout'),
    )
    const supportsNone = foreignCount > 0 && foreignCount === this.#transports.filter(usesHttp).length && legacyIsClosed
    if (!supportsNone) return others.reduce(mergeFailures)
    const details = failures.map(({ description }) => description).join('; ')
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
  payload: string,
  signal: AbortSignal,
  canSend: SendGuard,
): Promise<DetectedReply | ExchangeFailure> {
  const result = await transport.exchange(payload, signal, canSend)
  if (!result.ok) return result
  reportExchange(() => ({ kind: 'kasa', payload, text: result.text }))
  const reply = parseJsonObject(result.text)
  if (reply !== undefined) return { ok: true, reply, transport: result.transport, kind: transport.kind }
  transport.discardSession()
  return requestFailure('garbage', 'the response is not a JSON object')
}

/**
 * Reports whether another transport should be tried after this failure. Returns false if the handshake succeeded,
 * because that proves that the device supports the current transport.
 */
function suggestsOtherTransport(transport: Transport, failure: ExchangeFailure): boolean {
  if (failure.cause === 'aborted' || failure.cause === 'late' || failure.cause === 'unreachable') return false
  return failure.stage !== 'request' || transport.kind === 'legacy'
}

/** Merges two failures and puts the more informative one first. */
function mergeFailures(previous: ExchangeFailure, latest: ExchangeFailure): ExchangeFailure {
  const isLatestMoreRelevant = CAUSES_BY_RELEVANCE.indexOf(latest.cause) < CAUSES_BY_RELEVANCE.indexOf(previous.cause)
  const [first, second] = isLatestMoreRelevant ? [latest, previous] : [previous, latest]
  // If one transport failed with a login or protocol error, omit "connection refused" errors from other transports. A
  // closed port is not the real problem here, so mentioning it would mislead the user.
  const isNoise = second.cause === 'refused' && ['mismatch', 'denied', 'unsupported'].includes(first.cause)
  return {
    ...first,
    description: isNoise ? first.description : `${first.description}; ${second.description}`,
    wasSent: previous.wasSent || latest.wasSent,
  }
}
