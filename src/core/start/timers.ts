import { METER_SETTLE_MS } from '../power/presence/presence.ts'
import { DEFAULT_STANDBY_WATTS } from '../state/features/power.ts'
import type { State } from '../state/types.ts'
import { MINUTE_MS } from '../time.ts'

/** The interval between two packets, or two requests for a cycle. A network card needs time to bring its link up. */
export const RETRY_INTERVAL_MS = 30_000
/** A reading shows what the firmware did only if it was taken this long after the host got power. */
export const POWER_UP_MS = 20_000
/** How long one means is given to start a host. */
export const START_WAIT_MS = 90_000
/** The wait for the firmware after a cycle takes at most this share of the time that a host has to boot. */
export const MAX_FIRMWARE_SHARE = 0.15
/** Many hosts cannot be woken, so an address that has never worked may delay the outlet only this long. */
export const MAX_UNPROVED_WAIT_MS = 4 * MINUTE_MS
const MAX_BACKOFF_MS = 30 * MINUTE_MS

/**
 * Returns how long a meter must show standby before a means has failed. A server tests itself for minutes before its
 * first reply, and a slow meter may show standby for as long.
 */
export function getStandbyWaitMs(watts: number, mayBeSlow: boolean): number {
  return mayBeSlow || watts > DEFAULT_STANDBY_WATTS ? METER_SETTLE_MS : START_WAIT_MS
}

/** Returns how long a host that may have been started is safe from a cut. */
export function getBlindWaitMs(state: State, measuredMs: number | undefined): number {
  return measuredMs === undefined ? (state.policy.ups?.bootPatienceMs ?? 0) : 2 * measuredMs
}

/** Returns how long a host may take to boot after a power failure. */
export function getBootTimeoutMs(state: State, measuredMs: number | undefined): number {
  return Math.max(state.policy.ups?.bootPatienceMs ?? 0, getBlindWaitMs(state, measuredMs))
}

/** Returns how long it takes to see from a host's silence that a packet has not started it. */
export function getSilenceWaitMs(state: State, measuredMs: number | undefined): number {
  const timeoutMs = getBootTimeoutMs(state, measuredMs)
  return measuredMs === undefined ? timeoutMs : Math.min(timeoutMs, 2 * measuredMs + RETRY_INTERVAL_MS)
}

/** Returns the pause after all methods have failed. */
export function getBackoffMs(rounds: number): number {
  return Math.min(MAX_BACKOFF_MS, MINUTE_MS * 2 ** rounds)
}
