import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { getRescueWaitMs } from './network-rescue.ts'
import { lastMeasuredMs } from './proofs.ts'

/** A kernel that has panicked waits this long before it reboots. */
const PANIC_DELAY_MS = 30_000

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

/** Returns the measured boot if it outlasts the silence after which the host is power-cycled. */
export function findSlowBootMs(state: State, host: HostPolicy): number | undefined {
  const { failureThreshold, intervalMs } = state.policy
  const bootMs = findMeasuredBootMs(state, host.name)
  // The end of a boot is noticed half a round late on average.
  const coveredMs = (failureThreshold + 0.5) * intervalMs + getRescueWaitMs(state, host)
  return bootMs !== undefined && bootMs > coveredMs ? bootMs : undefined
}

/** Returns the failure threshold that outlasts a crash and its boot. The first round can fail at the moment of the crash. */
export function countRoundsToCover({ policy }: State, bootMs: number): number {
  return Math.round((PANIC_DELAY_MS + bootMs) / policy.intervalMs) + 1
}
