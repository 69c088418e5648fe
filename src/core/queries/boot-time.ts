import { getClusterFeeds } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { lastMeasuredMs } from './proofs.ts'

/** A kernel that has panicked waits this long before it reboots. */
const PANIC_DELAY_MS = 30_000
/** A node that has lost its cluster is reset this much later: watchdog-mux waits 60 s, and the timer another 10. */
const SELF_FENCE_DELAY_MS = 70_000

export const bootDurationKey = (host: string): string => `boot:${host}`
export const rebootDurationKey = (host: string): string => `reboot:${host}`

/** Returns the longest recent boot from power-on. Only this may shorten a wait, because a reboot skips much of the self-test. */
export function findColdBootMs(state: State, host: string): number | undefined {
  const samples = state.learnedTimes[bootDurationKey(host)]?.tookMs ?? []
  return samples.length === 0 ? lastMeasuredMs(state, host, 'bootMs') : Math.max(...samples)
}

/** Returns the longest time that a host has recently needed from a power-on or a reset until its services responded. */
export function findMeasuredBootMs(state: State, host: string): number | undefined {
  const coldMs = findColdBootMs(state, host)
  const samples = state.learnedTimes[rebootDurationKey(host)]?.tookMs ?? []
  return samples.length === 0 ? coldMs : Math.max(coldMs ?? 0, ...samples)
}

/** Returns the measured boot, up to the host's boot grace, if it outlasts the checks after which the host is down. */
export function findSlowBootMs(state: State, host: HostPolicy): number | undefined {
  const { failureThreshold, intervalMs } = state.policy
  const bootMs = Math.min(findMeasuredBootMs(state, host.name) ?? 0, host.bootGraceMs)
  // The end of a boot is noticed half a round late on average.
  return bootMs > (failureThreshold + 0.5) * intervalMs ? bootMs : undefined
}

/** Returns how long a host that has just been declared down may still need, if it is restarting by itself. */
export function getRestartWaitMs(state: State, host: HostPolicy): number {
  const bootMs = findSlowBootMs(state, host)
  if (bootMs === undefined) return 0
  const { failureThreshold, intervalMs } = state.policy
  const peers = getClusterFeeds(state).peers[host.cluster]
  const mayFenceItself = peers?.nodes.includes(host.name) === true && !peers.isHaUnused
  // The first check can fail at the moment of the crash.
  return (mayFenceItself ? SELF_FENCE_DELAY_MS : PANIC_DELAY_MS) + bootMs - (failureThreshold - 1) * intervalMs
}
