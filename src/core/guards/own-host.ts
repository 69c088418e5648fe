import { adviseOnRunsIn, runsWatchdog } from '../dependencies/queries.ts'
import { firstUsableDeviceLevel, isSelfCutAccepted, turnsOnByItself } from '../power/level.ts'
import { OFF_COMMAND_SEND_DEADLINE_MS, type OutletProgress } from '../state/features/power.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { addMs, type Instant, isReached } from '../time.ts'
import type { GuardContext } from './guard.ts'

/** A timer must still be running when the OFF takes effect. This is the time to send the OFF, and as long again. */
const MIN_TIMER_LEFT_MS = 2 * OFF_COMMAND_SEND_DEADLINE_MS

/** A condition that is not met. `reason` completes the sentence "The watchdog may be running on the host, and ...". */
export type SelfCutObstacle = { readonly reason: string; readonly remedy: string }

const TEST_TIMER_REMEDY =
  'test its timer with `proxmox-watchdog outlets verify HOST` while the watchdog runs on another host. Otherwise, use a Shelly or Tasmota outlet, or let the watchdog find its guest (`proxmox` and `runsIn`).'
const TIMER_UNKNOWN: SelfCutObstacle = {
  reason: 'its outlet is not known to turn on again by itself',
  remedy: `If it is a Kasa or Tapo outlet, ${TEST_TIMER_REMEDY}`,
}
const TIMER_FAILED: SelfCutObstacle = {
  reason: 'the timer of its outlet failed in the last power cycle',
  remedy: `If a firmware update has fixed that, ${TEST_TIMER_REMEDY}`,
}
const TIMER_NOT_ARMED: SelfCutObstacle = {
  reason: 'the timer that would turn its outlet on again is not armed',
  remedy: 'Check the power device and its network.',
}
const NOT_SEEN_UP: SelfCutObstacle = {
  reason: 'has not seen it up since the watchdog started',
  remedy: 'It can be power-cycled again once it has been up.',
}

/** The guard `may-run-here`. Just before an OFF, it also requires that the outlet's timer is running. */
export function checkHostMayRunWatchdog({ state, host, purpose, ownOperation, now }: GuardContext): string | undefined {
  if (runsWatchdog(state, host.name) !== 'unknown') return undefined
  if (state.policy.acceptSelfCut !== true)
    return `The watchdog runs in a guest, and has never been able to rule out that it is on ${host.name}. ${adviseOnRunsIn(state)}`
  const isUnarmed = ownOperation?.outlets.some(
    (outlet) => outlet.step === 'turning-off' && !isTimerRunning(outlet, now),
  )
  const level = ownOperation?.level ?? firstUsableDeviceLevel(state, host, 0, purpose)
  const obstacle = findSelfCutObstacle(state, host, level) ?? (isUnarmed ? TIMER_NOT_ARMED : undefined)
  return obstacle && describeSelfCutObstacle(host.name, obstacle)
}

export function describeSelfCutObstacle(host: string, { reason, remedy }: SelfCutObstacle): string {
  return `The watchdog may be running on ${host}, and ${reason}. ${remedy}`
}

/**
 * Returns what still prevents the power cycle of a host that may carry the watchdog, if the owner has accepted that
 * risk. `level` selects the outlets, and defaults to those that a recovery would switch.
 */
export function findSelfCutObstacle(state: State, host: HostPolicy, level?: number): SelfCutObstacle | undefined {
  if (!isSelfCutAccepted(state, host)) return undefined
  const outlets = host.levels[level ?? firstUsableDeviceLevel(state, host, 0, 'recovery') ?? 0]
  const ref = outlets?.find((each) => !turnsOnByItself(state, each))
  if (ref !== undefined)
    return state.pins[ref.device]?.timerSurvivedOff?.[ref.outlet] === false ? TIMER_FAILED : TIMER_UNKNOWN
  // A host that only looks dead and carries the watchdog would otherwise be cut again after every start.
  return state.liveHosts[host.name]?.wasSeenUp === true ? undefined : NOT_SEEN_UP
}

function isTimerRunning({ deviceTimerAt }: OutletProgress, now: Instant): boolean {
  return deviceTimerAt !== undefined && !isReached(deviceTimerAt, addMs(now, MIN_TIMER_LEFT_MS))
}
