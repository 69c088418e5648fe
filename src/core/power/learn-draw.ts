import { activePowerOutage } from '../queries/supply.ts'
import type { Draft } from '../state/draft.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import { getHostRecord } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { DAY_MS, elapsedMs, type Instant, isReached } from '../time.ts'
import { findTargetOperation } from './arbiter.ts'
import { getLearnedDraw, isUsualDraw, MAX_STANDBY_WATTS, NO_LOAD_WATTS, readMeter } from './meter.ts'
import { isMeterPossiblyStale } from './outlets.ts'

/** A learned draw is lowered only by a reading under this share of it, so that noise causes no writes. */
const LOWER_DRAW_RATIO = 0.8
/** A host still draws power for a moment after its last reply, while it unmounts its disks. */
const POWER_DOWN_MS = 30_000

/** Records what each metered host draws while it runs, and while it is verifiably off. */
export function learnPowerDraws(draft: Draft): void {
  for (const host of draft.state.policy.hosts) {
    const { watts, at, isPowered } = readMeter(draft.state, host)
    if (watts === undefined || at === undefined || !isPowered) continue
    const { mappingSuspect } = getHostRecord(draft.state, host.name)
    if (mappingSuspect !== undefined || findTargetOperation(draft.state, host.name) !== undefined) continue
    if (wasRunningAt(draft, host, at)) learnRunningDraw(draft, host, watts)
    else learnOffDraw(draft, host, watts, at)
  }
}

function wasRunningAt(draft: Draft, host: HostPolicy, at: Instant): boolean {
  const { healthySince, lastLifeAt } = draft.state.liveHosts[host.name] ?? {}
  if (healthySince === undefined || lastLifeAt === undefined || !isReached(at, lastLifeAt)) return false
  return draft.state.hosts[host.name]?.stop === undefined && !isMeterPossiblyStale(draft, host)
}

/** Keeps the lowest draw, and starts afresh every day, because hardware and load change. */
function learnRunningDraw(draft: Draft, host: HostPolicy, watts: number): void {
  if (watts < NO_LOAD_WATTS) return
  const draw = getLearnedDraw(draft.state, host)
  const isOutdated = draw === undefined || elapsedSinceMs(draft.state, draw.running.at, draft.now) >= DAY_MS
  if (!isOutdated && watts >= draw.running.watts * LOWER_DRAW_RATIO) return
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
  // During one shutdown, a higher reading is a start, and no reading at all is a power supply that was unplugged.
  const earlier = draw.off && isReached(shutDownAt, draw.off.at) ? draw.off : undefined
  if (earlier && (watts < NO_LOAD_WATTS || watts >= earlier.watts * LOWER_DRAW_RATIO)) return
  draft.updateHostRecord(host.name, { draw: { ...draw, off: { watts, at: now } } })
}

/** Returns the time of a shutdown that the host announced or the plan verified, unless the host may be starting. */
function findCertainShutdown(state: State, { name }: HostPolicy): Instant | undefined {
  const { stop, startingSince } = getHostRecord(state, name)
  if (startingSince !== undefined) return undefined
  const progress = activePowerOutage(state)?.hosts[name]
  if (progress?.step === 'off' && progress.offAt !== undefined && progress.shutdownAt) return progress.shutdownAt
  return stop?.kind === 'shut-down' && !stop.isGuess ? stop.at : undefined
}
