import type { DeviceRef, LearnedDraw } from '../state/features/power.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { elapsedMs, type Instant } from '../time.ts'

// This file decides what a host's power draw says about it. No fixed limit suits every machine: a server with a BMC
// draws up to 25 W while it is off, and a mini PC runs at 7 W. learn-draw.ts therefore records both draws for each host.

export const DEFAULT_STANDBY_WATTS = 5
/** No machine is expected to draw more than this while it is off. */
export const MAX_STANDBY_WATTS = 30
/** A reading fits a learned draw within this factor. */
const TOLERANCE = 1.5
/** Meters show a few tenths of a watt without a load. */
export const NO_LOAD_WATTS = 1
/** A host that sleeps may draw this many times the standby limit. */
const SLEEP_FACTOR = 2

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
   * These two also hold for an unclear or outdated reading, which is then compared with the fixed standby limit. They
   * are reasons to refuse a power cut, and never evidence for one.
   */
  readonly couldBeOff: boolean
  readonly couldBeRunning: boolean
}

/** Reads the meters of one set of a host's outlets, by default the primary one. */
export function readMeter(state: State, host: HostPolicy, outlets: readonly DeviceRef[] = host.levels[0] ?? []): Meter {
  const { watts, at, isComplete, isCurrent, isPowered, isCut } = sumReadings(state, outlets)
  const { standbyWatts } = state.policy
  const none = { shows: 'unknown', isPowered, couldBeOff: false, couldBeRunning: false } as const
  if (isCut && isCurrent) return { ...none, shows: 'off', watts: 0, at, couldBeOff: true }
  if (standbyWatts === 0) return none

  const draw = getLearnedDraw(state, host)
  const limitWatts = standbyWatts ?? DEFAULT_STANDBY_WATTS
  const mayBeAsleep = host.mayBeOff === true || state.hosts[host.name]?.stop?.kind === 'shut-down'
  const sleepWatts = mayBeAsleep ? SLEEP_FACTOR * limitWatts : limitWatts
  const fit =
    standbyWatts === undefined ? compareWithLearned(watts, draw) : compareWithLimit(watts, draw, limitWatts, sleepWatts)
  const isKnown = isComplete && isCurrent
  return {
    shows: isKnown ? fit : 'unknown',
    watts: isKnown ? watts : undefined,
    at: isCurrent ? at : undefined,
    isPowered,
    couldBeOff: isComplete && (fit === 'off' || (fit === 'unknown' && watts <= sleepWatts)),
    couldBeRunning: fit === 'running' || (fit === 'unknown' && watts > limitWatts),
  }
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

function compareWithLearned(watts: number, draw: LearnedDraw | undefined): Meter['shows'] {
  const fitsRunning = draw === undefined ? watts > MAX_STANDBY_WATTS : isUsualDraw(watts, draw)
  // Once the draw of a host that is off is known, the default limit no longer competes with its usual draw.
  const fitsDefault = watts <= DEFAULT_STANDBY_WATTS && (draw?.off === undefined || !fitsRunning)
  const fitsOff = fitsDefault || (draw?.off !== undefined && watts <= draw.off.watts * TOLERANCE + NO_LOAD_WATTS)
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
