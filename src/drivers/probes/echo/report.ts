import { isIPv6 } from 'node:net'
import { formatDuration } from '../../../config/values.ts'
import type { ProbeAnswer } from '../../../ports/probe.ts'

/** The raw result of fping or ping for a set of addresses. */
export type EchoReport = {
  /** The round-trip time in milliseconds of each address that replied. */
  readonly answeredMs: ReadonlyMap<string, number>
  /** The addresses that the program reported as not replying. */
  readonly unanswered: ReadonlySet<string>
  /** The addresses that the program could not send to, with the system's error message. */
  readonly unsent: ReadonlyMap<string, string>
  /** The reason why missing replies or missing output cannot be trusted, or undefined if they can. */
  readonly distrust: string | undefined
  /** The time that the program waited for a reply. */
  readonly waitedMs: number
  /** The addresses that did not fit in the round. */
  readonly leftOut?: ReadonlySet<string>
}

export type EchoResult = Omit<ProbeAnswer, 'id'>

/**
 * The loopback addresses, which always reply unless there is a local problem. Each address family has its own, because
 * each uses a separate socket.
 */
export const LOOPBACK_ADDRESSES = ['127.0.0.1', '::1'] as const

export const isLoopback = (address: string) => (LOOPBACK_ADDRESSES as readonly string[]).includes(address)

/**
 * Converts a report into probe results. A reply always counts, whatever else went wrong. A missing reply only counts if
 * the program exited normally, reported it for this address, and got a reply from the loopback address of the same
 * family in the same round.
 */
export function interpretEchoReport(report: EchoReport): (address: string) => EchoResult {
  const { answeredMs, unanswered, unsent, distrust, waitedMs, leftOut } = report
  const noAnswer = `no answer in ${formatDuration(Math.round(waitedMs))}`
  const broken = (detail: string): EchoResult => ({ says: 'probe-broken', proves: 'none', durationMs: 0, detail })
  return (address) => {
    const ms = answeredMs.get(address)
    if (ms !== undefined) return { says: 'life', proves: 'kernel', durationMs: ms, detail: `${ms} ms` }
    const unsentBecause = unsent.get(address)
    if (unsentBecause !== undefined && !isUnreachable(unsentBecause)) {
      return broken(`the watchdog could not send the ping (${unsentBecause})`)
    }
    if (leftOut?.has(address))
      return broken('too many ICMP targets to ping in one probe interval; increase the interval')
    if (distrust !== undefined) return broken(distrust)
    if (!unanswered.has(address)) return broken('the ping program printed no result for this address')
    const canary = LOOPBACK_ADDRESSES[isIPv6(address) ? 1 : 0]
    if (!answeredMs.has(canary)) return broken(`the watchdog cannot ping its own loopback address ${canary}`)
    const detail = unsentBecause === undefined ? noAnswer : `unreachable (${unsentBecause})`
    return { says: 'silence', proves: 'none', durationMs: waitedMs, detail }
  }
}

/** Returns the report of a round in which no address could be pinged. */
export function inconclusiveReport(distrust: string): EchoReport {
  return { answeredMs: new Map(), unanswered: new Set(), unsent: new Map(), distrust, waitedMs: 0 }
}

/**
 * Reports whether a C library error message describes an unreachable network or host. Any other send error is a local
 * problem.
 */
export function isUnreachable(words: string): boolean {
  return /Network is unreachable|No route to host|Host is (down|unreachable)|Network is down/i.test(words)
}
