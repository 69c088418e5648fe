import { activePowerOutage } from '../../queries/supply.ts'
import { DEFAULT_STANDBY_WATTS, type DeviceRef, type LearnedDraw, NO_LOAD_WATTS } from '../../state/features/power.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { State } from '../../state/types.ts'
import { elapsedMs, type Instant, isReached } from '../../time.ts'

// This file decides what a host's power draw says about it. No fixed limit suits every machine: a server with a BMC
// can draw over 30 W while it is off, and a mini PC runs at 7 W. learn-draw.ts therefore records both draws for each host.

/** No machine is expected to draw more than this while it is off. */
export const MAX_STANDBY_WATTS = 40
/** A reading fits a learned draw within this factor. */
const TOLERANCE = 1.5
/** A host that is off rarely draws more than this share of its usual power, but one that is still shutting down does. */
const MAX_STANDBY_SHARE = 0.5
/** A host that sleeps may draw this many times the standby limit. */
const SLEEP_FACTOR = 2
/** Two readings of the same load differ by up to this share. */
const NOISE = 0.1

export type Meter = {
  /**
   * What the current readings show. It is `unknown` if an outlet has no meter or no current reading, and if the draw
   * fits neither state or both.
   */
  readonly shows: 'off' | 'running' | 'unknown'
  /** The total draw, if every outlet has a current reading. An outlet that is off draws nothing. */
  readonly watts?: number
  /** The time of the oldest current reading of a meter. */
  readonly at?: Instant
  /** Whether all outlets were on when they were last read. */
  readonly isPowered: boolean
  /**
   * The better guess, which also exists for an unclear or outdated reading. That is compared with the fixed standby
   * limit. It can be a reason to refuse a power cut, and is never evidence for one.
   */
  readonly suggests?: 'off' | 'running'
}

export type Draw = Pick<Meter, 'watts' | 'at' | 'isPowered'>

/** Reads the meters of one set of a host's outlets, by default the primary one. */
export function readMeter(state: State, host: HostPolicy, outlets: readonly DeviceRef[] = host.levels[0] ?? []): Meter {
  const { watts, at, isComplete, isCurrent, isPowered, isCut } = sumReadings(state, outlets)
  const { standbyWatts } = state.policy
  if (isCut && isCurrent) return { shows: 'off', suggests: 'off', watts: 0, at, isPowered }
  if (standbyWatts === 0) return { shows: 'unknown', isPowered }

  const draw = getLearnedDraw(state, host)
  const limitWatts = standbyWatts ?? DEFAULT_STANDBY_WATTS
  const mayBeAsleep = host.mayBeOff === true || state.hosts[host.name]?.stop?.kind === 'shut-down'
  const sleepWatts = mayBeAsleep ? SLEEP_FACTOR * limitWatts : limitWatts
  const comparison =
    standbyWatts === undefined
      ? compareWithLearned(watts, draw, findOffWatts(state, host))
      : compareWithLimit(watts, draw, limitWatts, sleepWatts)
  const fit = comparison === 'running' && mayBeHighStandby(state, host, watts) ? 'unknown' : comparison
  const isLow = isComplete && (fit === 'off' || (fit === 'unknown' && watts <= sleepWatts))
  const isHigh = fit === 'running' || (fit === 'unknown' && watts > limitWatts)
  const isKnown = isComplete && isCurrent
  return {
    shows: isKnown ? fit : 'unknown',
    watts: isKnown ? watts : undefined,
    at: isCurrent ? at : undefined,
    isPowered,
    suggests: isLow ? 'off' : isHigh ? 'running' : undefined,
  }
}

/** Returns the total draw and its time, if it is known. This costs less than `readMeter`, which also judges it. */
export function readDraw(state: State, host: HostPolicy): Draw {
  const { watts, at, isComplete, isCurrent, isPowered, isCut } = sumReadings(state, host.levels[0] ?? [])
  const isKnown = isComplete && isCurrent && (isCut || state.policy.standbyWatts !== 0)
  return { watts: isKnown ? watts : undefined, at: isKnown ? at : undefined, isPowered }
}

/** Returns what was learned about the host's draw, unless its outlets have changed since. */
export function getLearnedDraw(state: State, { name, mappingHash }: HostPolicy): LearnedDraw | undefined {
  const draw = state.hosts[name]?.draw
  return draw?.mappingHash === mappingHash ? draw : undefined
}

/** Reports whether `watts` is about as much as the host was seen to draw while it ran, or more. */
export function isUsualDraw(watts: number, draw: LearnedDraw | undefined): boolean {
  return draw !== undefined && watts * TOLERANCE >= draw.running.watts
}

/** Reports whether `watts` is too much to be the same state of a host as `lowerWatts`. */
export function isClearlyAbove(watts: number, lowerWatts: number): boolean {
  return watts > lowerWatts * TOLERANCE + NO_LOAD_WATTS
}

/** Reports whether two readings may be of the same load. */
export function isSameDraw(watts: number, otherWatts: number): boolean {
  return Math.abs(watts - otherWatts) <= otherWatts * NOISE
}

/** Reports whether a host could be asleep at this draw. A small machine draws almost as much asleep as idle. */
export function fitsSleep(state: State, host: HostPolicy, watts: number): boolean {
  const usualWatts = getLearnedDraw(state, host)?.running.watts
  if (usualWatts === undefined || watts > usualWatts * (1 + NOISE)) return false
  return watts <= SLEEP_FACTOR * (state.policy.standbyWatts ?? DEFAULT_STANDBY_WATTS)
}

/**
 * A small machine can draw so much in standby that this is never learned. If its journal shows that its owner has
 * powered it off, a draw below the usual one is therefore no sign that it runs.
 */
function mayBeHighStandby(state: State, host: HostPolicy, watts: number): boolean {
  const stop = state.hosts[host.name]?.stop
  if (stop?.kind !== 'shut-down' || stop.by !== 'owner' || stop.isGuess || !stop.isFromJournal) return false
  const draw = getLearnedDraw(state, host)
  if (draw === undefined || draw.off !== undefined || state.liveHosts[host.name]?.verdict !== 'down') return false
  return watts < draw.running.watts * (1 - NOISE) && fitsSleep(state, host, watts)
}

/** Returns the time of the shutdown that the host is in, if it announced one or the plan has verified it. */
export function findCertainShutdown(state: State, { name }: HostPolicy): Instant | undefined {
  const stop = state.hosts[name]?.stop
  const shutdown = stop?.kind === 'shut-down' ? stop : undefined
  const { step, offAt, shutdownAt = shutdown?.at } = activePowerOutage(state)?.hosts[name] ?? {}
  if ((step === 'off' || step === 'starting') && offAt !== undefined) return shutdownAt
  return shutdown?.isGuess ? undefined : shutdown?.at
}

/** Returns what the host draws while it is off. What it has shown in the current shutdown counts as long as that lasts. */
function findOffWatts(state: State, host: HostPolicy): number | undefined {
  const draw = getLearnedDraw(state, host)
  if (draw?.off === undefined) return undefined
  const shutDownAt = findCertainShutdown(state, host)
  return shutDownAt !== undefined && isReached(shutDownAt, draw.off.at) ? draw.off.watts : findTrustedOffWatts(draw)
}

/**
 * Returns the standby power that outlasts a shutdown. A single shutdown may have stalled before the power went off, so
 * it never raises the value, and sets the first one only if that is far below the usual draw.
 */
function findTrustedOffWatts({ off, running }: LearnedDraw): number | undefined {
  if (off === undefined) return undefined
  if (off.earlierWatts !== undefined) return Math.min(off.watts, off.earlierWatts)
  return off.watts < running.watts * MAX_STANDBY_SHARE ? off.watts : undefined
}

function compareWithLearned(
  watts: number,
  draw: LearnedDraw | undefined,
  offWatts: number | undefined,
): Meter['shows'] {
  const fitsRunning = draw === undefined ? watts > MAX_STANDBY_WATTS : isUsualDraw(watts, draw)
  // Once the draw of a host that is off is known, the default limit no longer competes with its usual draw.
  const fitsDefault = watts <= DEFAULT_STANDBY_WATTS && (offWatts === undefined || !fitsRunning)
  const fitsOff = fitsDefault || (offWatts !== undefined && !isClearlyAbove(watts, offWatts))
  if (fitsOff === fitsRunning) return 'unknown'
  return fitsOff ? 'off' : 'running'
}

function compareWithLimit(
  watts: number,
  draw: LearnedDraw | undefined,
  limitWatts: number,
  sleepWatts: number,
): Meter['shows'] {
  if (watts <= limitWatts) return 'off'
  return watts > sleepWatts || isUsualDraw(watts, draw) ? 'running' : 'unknown'
}

/** Adds up the last readings of the outlets. The sum is only a lower bound unless `isComplete`. */
function sumReadings({ liveDevices }: State, outlets: readonly DeviceRef[]) {
  const hasOutlets = outlets.length > 0
  let watts = 0
  let at: Instant | undefined
  let isComplete = hasOutlets
  let isCurrent = hasOutlets
  let isPowered = hasOutlets
  let isCut = hasOutlets
  for (const { device, outlet } of outlets) {
    const { reachable, identityOk, readings } = liveDevices[device] ?? {}
    const reading = readings?.[outlet]
    isCurrent &&= reachable === true && identityOk !== false
    isPowered &&= reading?.state === 'on'
    isCut &&= reading?.state === 'off'
    isComplete &&= reading?.state === 'off' || (reading?.state === 'on' && reading.watts !== undefined)
    if (reading?.watts === undefined) continue
    if (reading.state !== 'off') watts += reading.watts
    if (at === undefined || elapsedMs(reading.at, at) > 0) at = reading.at
  }
  return { watts, at, isComplete, isCurrent, isPowered, isCut }
}
