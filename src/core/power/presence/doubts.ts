import { outletKey } from '../../state/features/power.ts'
import { addMs, isReached } from '../../time.ts'
import { getLearnedDraw, MAX_STANDBY_WATTS, readMeter } from './meter.ts'
import { hasRepliedSince, isAlive } from './replies.ts'
import {
  hasCrashed,
  isFailureConfirmed,
  isSilenceUnwatched,
  METER_SETTLE_MS,
  type Observation,
  type SignName,
} from './signs.ts'

/**
 * The reasons to doubt that a host which does not work has hung:
 * - `shut-down`: it has announced a shutdown.
 * - `left-cluster`: only its peers saw it leave, which looks the same for a shutdown and a reboot.
 * - `spare`: it has `mayBeOff`, and nothing shows a failure.
 * - `other-outlet`: it has `mayBeOff`, and only a meter shows a failure, which may be measuring another host.
 * - `stayed-off`: it has drawn only standby power ever since its outlet was turned on, other than after a short cut.
 * - `standby`: it draws only standby power, or did so when it was last metered.
 * - `unwatched`: it fell silent while neither the watchdog nor another node could see why.
 */
export type Doubt = 'shut-down' | 'left-cluster' | 'spare' | 'other-outlet' | 'stayed-off' | 'standby' | 'unwatched'

/** Returns the strongest doubt. Unlike a state, a doubt needs no time to settle and has no deadline. */
export function findDoubt(observation: Observation, evidence: SignName | undefined): Doubt | undefined {
  const { host, record, stop, meter } = observation
  const { standbySince, bootGraceUntil, startingSince } = record
  if (stop?.kind === 'shut-down' && evidence !== 'reboot-overdue') return stop.isGuess ? 'left-cluster' : 'shut-down'
  if (host.mayBeOff && evidence !== 'spare-failed' && !isFailureConfirmed(record)) return 'spare'
  if (host.mayBeOff && maySleepOnOtherOutlet(observation)) return 'other-outlet'
  // Without a reading, the last one still counts. After a restart, only a fallback device may be reachable.
  const wasInStandby = standbySince !== undefined && (meter.watts === undefined || !meter.isPowered)
  const isInStandby = wasInStandby || (meter.isPowered && meter.suggests === 'off')
  if (isInStandby && !hasShortCutFailed(observation)) {
    const hasStayedOff = bootGraceUntil !== undefined && standbySince !== undefined && startingSince === undefined
    return hasStayedOff && stop === undefined ? 'stayed-off' : 'standby'
  }
  return isSilenceUnwatched(record) ? 'unwatched' : undefined
}

/**
 * Reports whether a short cut has left the host in standby, so that a long one may still start it. If the host has
 * shown life, or drew power for longer than a meter lags, it did start and somebody has turned it off.
 */
function hasShortCutFailed({ state, host, record: { outage, standbySince, startingSince } }: Observation): boolean {
  const { shortCutAt, onAt, recoveredAt } = outage ?? {}
  if (shortCutAt === undefined || onAt === undefined || standbySince === undefined) return false
  if (recoveredAt !== undefined || hasRepliedSince(state, host.name, onAt)) return false
  if (startingSince !== undefined && isReached(shortCutAt, startingSince)) return false
  return isReached(standbySince, addMs(onAt, METER_SETTLE_MS + state.policy.deviceCheckMs))
}

/** If two cables are swapped, a spare's sleep shows on the outlet of a host that keeps responding. */
function maySleepOnOtherOutlet(observation: Observation): boolean {
  const { state, host, live, record, stop } = observation
  const { outage, provenOutlets = [] } = record
  if (outage === undefined || outage.cycles > 0 || live.verdict !== 'down') return false
  if (stop !== undefined || hasCrashed(observation)) return false
  if (host.levels[0]?.every((ref) => provenOutlets.includes(outletKey(ref)))) return false
  const silentAt = addMs(outage.relapsedAt ?? outage.startedAt, -(outage.noticeMs ?? 0))
  return state.policy.hosts.some((other) => {
    if (!isAlive(state.liveHosts[other.name])) return false
    const { shows, watts } = readMeter(state, other)
    if (watts === undefined || watts > MAX_STANDBY_WATTS) return false
    // The lower draw of a host that responds is learned as its usual one at once.
    const learnedAt = getLearnedDraw(state, other)?.running.at
    return shows === 'off' || (learnedAt !== undefined && isReached(silentAt, learnedAt))
  })
}
