import { countCyclesInLastDay } from '../guards/power.ts'
import { findHostPolicy } from '../power/arbiter.ts'
import type { PowerOperation } from '../state/features/power.ts'
import { getHostRecord } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import type { Instant } from '../time.ts'

/**
 * Returns how long recovery keeps the host off after `earlierCycles` power cycles in its outage. The first cut is short
 * only if the limits allow a long one after it, because some power supplies need minutes to drain.
 */
export function getRecoveryOffTimeMs(
  state: State,
  { name, offHoldMs }: HostPolicy,
  now: Instant,
  earlierCycles = state.hosts[name]?.outage?.cycles ?? 0,
): number {
  const { firstOffHoldMs, maxCyclesPerOutage, maxCyclesPerDay } = state.policy
  if (firstOffHoldMs === undefined || earlierCycles > 0) return offHoldMs
  const cyclesLeftToday = maxCyclesPerDay - countCyclesInLastDay(state, getHostRecord(state, name), now)
  return maxCyclesPerOutage > 1 && cyclesLeftToday > 1 ? Math.min(firstOffHoldMs, offHoldMs) : offHoldMs
}

/** Reports whether the operation is a recovery that keeps its host off for less than `offHold`. */
export function isShortCut(state: State, { target, purpose, holdMs }: PowerOperation): boolean {
  return purpose === 'recovery' && holdMs < (findHostPolicy(state, target)?.offHoldMs ?? 0)
}
