import type { Draft } from '../state/draft.ts'
import { getRoundState } from '../state/initial.ts'
import { advanceAttempt } from './attempt.ts'
import { followBlackouts } from './blackout.ts'

// This folder decides how a host is started. Other code uses it only through this file.

export { getMacAddresses, listDestinations, recordMacAddresses, withoutRouters } from './addresses.ts'
export { startAfterPowerOn, wakeOnRequest } from './attempt.ts'
export { isStartedAfterBlackout } from './blackout.ts'
export {
  canTryWaking,
  canWakeDirectly,
  dependsOnWaking,
  isKnownToBeWakeable,
  isWakeableByProxmox,
  needsPeerToWake,
  withLearnedMethods,
} from './means.ts'
export { advanceStart, cancelStart } from './methods.ts'
export { findCycleHold, wasCycled } from './outlet.ts'
export {
  computeRestartMethods,
  mayDependOnWaking,
  predictFirmware,
  predictStartAfterCut,
  type RestartMethod,
  withExperience,
} from './outlook.ts'
export { getBootTimeoutMs } from './timers.ts'

/** Advances the start of every host that has power and should be running. */
export function startHosts(draft: Draft): void {
  const { stopping } = getRoundState(draft.state)
  for (const host of draft.state.policy.hosts) {
    followBlackouts(draft, host)
    const attempt = draft.state.hosts[host.name]?.waking
    if (attempt !== undefined && !stopping) advanceAttempt(draft, host, attempt)
  }
}
