import { isIPv6 } from 'node:net'
import { formatDuration } from '../../../config/values.ts'
import type { ProbeResult } from '../../../ports/probe.ts'

/** The raw result of fping or ping for a set of addresses. */
export type EchoReport = {
  /** The round-trip time in milliseconds of each address that replied. */
  readonly rttMsByAddress: ReadonlyMap<string, number>
  /** The addresses that the program reported as not replying. */
  readonly unansweredAddresses: ReadonlySet<string>
  /** The addresses that the program could not send to, with the system's error message. */
  readonly sendErrorsByAddress: ReadonlyMap<string, string>
  /**
   * The reason why this run is unreliable, if it is. In an unreliable run, a missing reply does not mean that the host
   * is down.
   */
  readonly unreliableReason: string | undefined
  /** The time that the program waited for a reply. */
  readonly waitedMs: number
  /** The addresses that were not pinged because the probe round was too short. */
  readonly skippedAddresses?: ReadonlySet<string>
}

export type EchoResult = Omit<ProbeResult, 'id'>

/**
 * The loopback addresses, which always reply unless there is a local problem. IPv4 and IPv6 are tested separately,
 * because they use separate sockets.
 */
export const LOOPBACK_ADDRESSES = ['127.0.0.1', '::1'] as const

export const isLoopback = (address: string) => (LOOPBACK_ADDRESSES as readonly string[]).includes(address)

/**
 * Returns a function that looks up the probe result for an address in `report`. An address that replied is always
 * reported as alive, even if other errors occurred.
 *
 * An address is reported as not responding only if the ping program exited normally and listed it as unanswered. The
 * loopback address of the same IP version must also have replied in that probe round. In all other cases, the result is
 * `probe-broken`.
 */
export function interpretEchoReport(report: EchoReport): (address: string) => EchoResult {
  const { rttMsByAddress, unansweredAddresses, sendErrorsByAddress, unreliableReason, waitedMs, skippedAddresses } =
    report
  const noReplyMessage = `no reply within ${formatDuration(Math.round(waitedMs))}`
  const probeFailure = (detail: string): EchoResult => ({
    outcome: 'probe-broken',
    proves: 'none',
    durationMs: 0,
    detail,
  })
  return (address) => {
    const ms = rttMsByAddress.get(address)
    if (ms !== undefined) return { outcome: 'life', proves: 'kernel', durationMs: ms, detail: `${ms} ms` }
    const sendError = sendErrorsByAddress.get(address)
    if (sendError !== undefined && !isUnreachableError(sendError)) {
      return probeFailure(`the watchdog could not send the ping (${sendError})`)
    }
    if (skippedAddresses?.has(address))
      return probeFailure('too many ICMP targets to ping in one probe interval; increase the interval')
    if (unreliableReason !== undefined) return probeFailure(unreliableReason)
    if (!unansweredAddresses.has(address)) return probeFailure('the ping program printed no result for this address')
    const loopback = LOOPBACK_ADDRESSES[isIPv6(address) ? 1 : 0]
    if (!rttMsByAddress.has(loopback))
      return probeFailure(`the watchdog cannot ping its own loopback address ${loopback}`)
    const detail = sendError === undefined ? noReplyMessage : `unreachable (${sendError})`
    return { outcome: 'silence', proves: 'none', durationMs: waitedMs, detail }
  }
}

/** Returns the report of a round in which no address could be pinged. */
export function inconclusiveReport(reason: string): EchoReport {
  return {
    rttMsByAddress: new Map(),
    unansweredAddresses: new Set(),
    sendErrorsByAddress: new Map(),
    unreliableReason: reason,
    waitedMs: 0,
  }
}

/**
 * Reports whether a C library error message describes an unreachable network or host. Any other send error is a local
 * problem.
 */
export function isUnreachableError(message: string): boolean {
  return /Network is unreachable|No route to host|Host is (down|unreachable)|Network is down/i.test(message)
}
