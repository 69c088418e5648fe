import { runsWatchdog } from '../dependencies/queries.ts'
import { activePowerOutage, isAnyUpsOnBattery } from '../queries/supply.ts'
import type { State } from '../state/types.ts'
import type { Instant } from '../time.ts'

/**
 * Reports whether it may matter that a host's shutdown is noticed within seconds. A host that carries the watchdog is
 * not cut, so its shutdown matters only in a power failure, or if the owner has accepted such a cut.
 */
export function isShutdownUrgent(state: State, host: string, now: Instant): boolean {
  if (runsWatchdog(state, host) !== 'yes' || state.policy.acceptSelfCut === true) return true
  return isAnyUpsOnBattery(state, now) || activePowerOutage(state) !== undefined
}
