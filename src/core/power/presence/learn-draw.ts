import type { Draft } from '../../state/draft.ts'
import { elapsedSinceMs } from '../../state/elapsed.ts'
import { NO_LOAD_WATTS } from '../../state/features/power.ts'
import { getHostRecord } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { DAY_MS, elapsedMs, type Instant, isReached } from '../../time.ts'
import { findTargetOperation } from '../arbiter.ts'
import { isMeterPossiblyStale } from '../outlets.ts'
import {
  type Draw,
  findCertainShutdown,
  getLearnedDraw,
  isClearlyAbove,
  isUsualDraw,
  MAX_STANDBY_WATTS,
} from './meter.ts'
import { isAlive } from './replies.ts'
import { METER_SETTLE_MS } from './signs.ts'

/** A learned draw is lowered only by a reading under this share of it, so that noise causes no writes. */
const LOWER_DRAW_RATIO = 0.8
/** A host still draws power for a moment after its last reply, while it unmounts its disks. */
const POWER_DOWN_MS = 30_000
/** A host that draws less than this may have been unplugged. */
const UNPLUGGED_WATTS = 0.3

/** Records what a metered host draws while it runs, and while it is verifiably off. */
export function learnPowerDraw(draft: Draft, host: HostPolicy, { watts, at, isPowered }: Draw): void {
  if (watts === undefined || at === undefined || !isPowered) return
  // In most rounds, a host runs at its usual draw, and there is nothing to learn.
  if (isAlive(draft.state.liveHosts[host.name]) && !isNewRunningDraw(draft, host, watts)) return
  const { mappingSuspect } = getHostRecord(draft.state, host.name)
  if (mappingSuspect !== undefined || findTargetOperation(draft.state, host.name) !== undefined) return
  if (wasRunningAt(draft, host, at)) learnRunningDraw(draft, host, watts)
  else learnOffDraw(draft, host, watts, at)
}

function wasRunningAt(draft: Draft, host: HostPolicy, at: Instant): boolean {
  const { healthySince, lastLifeAt } = draft.state.liveHosts[host.name] ?? {}
  if (healthySince === undefined || lastLifeAt === undefined || !isReached(at, lastLifeAt)) return false
  return draft.state.hosts[host.name]?.stop === undefined && !isMeterPossiblyStale(draft, host)
}

/** Keeps the lowest draw, and starts afresh every day, because hardware and load change. */
function isNewRunningDraw({ state, now }: Draft, host: HostPolicy, watts: number): boolean {
  if (watts < NO_LOAD_WATTS) return false
  const draw = getLearnedDraw(state, host)
  const isOutdated = draw === undefined || elapsedSinceMs(state, draw.running.at, now) >= DAY_MS
  return isOutdated || watts < draw.running.watts * LOWER_DRAW_RATIO
}

function learnRunningDraw(draft: Draft, host: HostPolicy, watts: number): void {
  if (!isNewRunningDraw(draft, host, watts)) return
  const draw = getLearnedDraw(draft.state, host)
  const running = { watts, at: draft.now }
  draft.updateHostRecord(host.name, { draw: { ...draw, mappingHash: host.mappingHash, running } })
}

/**
 * Learns the draw anew at each shutdown. The host must be silent, and its draw must have fallen to what a machine can
 * draw in standby, because a shutdown can hang and a meter can lag.
 */
function learnOffDraw(draft: Draft, host: HostPolicy, watts: number, at: Instant): void {
  const { state, now } = draft
  const draw = getLearnedDraw(state, host)
  const shutDownAt = findCertainShutdown(state, host)
  if (draw === undefined || shutDownAt === undefined || watts > MAX_STANDBY_WATTS || isUsualDraw(watts, draw)) return
  const { failures = 0, verdict, lastLifeAt } = state.liveHosts[host.name] ?? {}
  if (failures === 0 || verdict === 'wedged' || (lastLifeAt && elapsedMs(lastLifeAt, at) < POWER_DOWN_MS)) return
  if (getHostRecord(state, host.name).startingSince !== undefined) return
  const { off } = draw
  if (off === undefined || !isReached(shutDownAt, off.at))
    return draft.updateHostRecord(host.name, { draw: { ...draw, off: { watts, at: now, earlierWatts: off?.watts } } })
  // During one shutdown, a higher reading is a start.
  if (watts >= off.watts * LOWER_DRAW_RATIO) return
  const wasInStandby =
    off.earlierWatts === undefined
      ? elapsedSinceMs(state, off.at, now) >= METER_SETTLE_MS
      : !isClearlyAbove(off.watts, off.earlierWatts)
  const isUnplugged = watts < UNPLUGGED_WATTS && wasInStandby
  if (!isUnplugged) draft.updateHostRecord(host.name, { draw: { ...draw, off: { ...off, watts, at: now } } })
}
