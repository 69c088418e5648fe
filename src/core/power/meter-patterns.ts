import { type DeviceRef, NO_LOAD_WATTS } from '../state/features/power.ts'
import type { State } from '../state/types.ts'
import { addMs, elapsedMs, type Instant, MINUTE_MS } from '../time.ts'
import { listSamples, type Sample } from './meter-log.ts'
import { isMeterProvedPrompt } from './prompt-meter.ts'

// This file says whether an outlet's draw has followed the silence of a host, or has ignored it.

/** The draw is compared with that of this time before the silence, and has as long to fall after it. */
export const MARGIN_MS = 5 * MINUTE_MS
const MIN_SAMPLES_BEFORE = 3
/** A host works harder than usual while it stops its guests, and for a moment after its last reply. */
const STOPPING_MS = MINUTE_MS
/** A single reading can be a coincidence. */
const MIN_SAMPLES_IN_SILENCE = 2
/** A draw has risen if it exceeds all earlier ones by this factor, and by `MIN_CHANGE_WATTS`. */
const MIN_RISE_RATIO = 1.4
const MIN_CHANGE_WATTS = 3
/** A machine that merely stops its guests keeps more than this share of its draw. */
const MAX_STANDBY_SHARE = 1 / 3
/** A shutdown may be slow, and a meter may measure only every five minutes. */
const MIN_OFF_MS = 6 * MINUTE_MS
/** A flat draw varies by at most this share of itself, and by at most `MAX_SHARE_OF_CHANGE` of the other outlet's change. */
const MAX_FLAT_SHARE = 0.1
const MAX_SHARE_OF_CHANGE = 0.2

/** It lasts from the last reply before it to the first one of the host's services. That of a shutdown has not ended. */
export type Silence = { readonly from: Instant; readonly until?: Instant }

/** An outlet whose draw has followed a silence. `hasKeptPace` says that it was never a poll behind. */
export type Follower = { readonly ref: DeviceRef; readonly changeWatts: number; readonly hasKeptPace: boolean }

/** Returns the outlet if its draw rose and fell with a reboot, or fell to standby with a shutdown. */
export function findFollower(state: State, ref: DeviceRef, silence: Silence): Follower | undefined {
  const samples = splitSamples(state, ref, silence)
  // A screen that wakes up for a reboot draws nothing before it.
  if (samples.usual.length < MIN_SAMPLES_BEFORE || Math.min(...listWatts(samples.usual)) < NO_LOAD_WATTS)
    return undefined
  const change = silence.until === undefined ? findFall(samples, silence) : findRiseAndFall(samples)
  return change && { ref, ...change }
}

type Change = Omit<Follower, 'ref'>

function findRiseAndFall({ usual, certain, after }: Samples): Change | undefined {
  const usualWatts = Math.max(...listWatts(usual))
  const hasRisen = ({ watts }: Sample) => watts >= Math.max(usualWatts * MIN_RISE_RATIO, usualWatts + MIN_CHANGE_WATTS)
  if (certain.length < MIN_SAMPLES_IN_SILENCE || !certain.every(hasRisen)) return undefined
  const changeWatts = Math.min(...listWatts(certain)) - usualWatts
  const fallIndex = after.findIndex(({ watts }) => watts <= usualWatts + changeWatts * MAX_SHARE_OF_CHANGE)
  return fallIndex === -1 ? undefined : { changeWatts, hasKeptPace: fallIndex === 0 }
}

function findFall({ usual, certain }: Samples, { from }: Silence): Change | undefined {
  const off = certain.filter(({ at }) => elapsedMs(from, at) > STOPPING_MS)
  const last = off.at(-1)
  if (last === undefined || elapsedMs(from, last.at) < MIN_OFF_MS) return undefined
  const [usualWatts, offWatts] = [Math.min(...listWatts(usual)), Math.max(...listWatts(off))]
  const changeWatts = usualWatts - offWatts
  const hasFallen = offWatts <= usualWatts * MAX_STANDBY_SHARE && changeWatts >= MIN_CHANGE_WATTS
  return hasFallen ? { changeWatts, hasKeptPace: true } : undefined
}

/** Reports whether an outlet's meter is known to have measured during the silence, and to have found no change. */
export function hasStayedFlat(state: State, ref: DeviceRef, silence: Silence, follower: Follower): boolean {
  const { all, certain, after } = splitSamples(state, ref, silence)
  if (certain.length < MIN_SAMPLES_IN_SILENCE || (silence.until !== undefined && after.length === 0)) return false
  const [lowest, highest] = [Math.min(...listWatts(all)), Math.max(...listWatts(all))]
  const isFlat = highest - lowest <= Math.min(lowest * MAX_FLAT_SHARE, follower.changeWatts * MAX_SHARE_OF_CHANGE)
  return isFlat && hasMeasured(state, ref, certain, follower)
}

/**
 * A slow or cached meter is flat too. Usually the last digit of its readings shows that it measures. On a strip that
 * rounds its readings, the outlet that has kept pace with the silence shows it.
 */
function hasMeasured(state: State, ref: DeviceRef, samples: readonly Sample[], follower: Follower): boolean {
  if (isMeterProvedPrompt(state, ref)) return new Set(listWatts(samples)).size > 1
  return ref.device === follower.ref.device && follower.hasKeptPace && !isMeterProvedPrompt(state, follower.ref)
}

type Samples = ReturnType<typeof splitSamples>

function splitSamples(state: State, ref: DeviceRef, { from, until }: Silence) {
  const all = listSamples(state, ref, addMs(from, -MARGIN_MS)) ?? []
  // The probes show each end of the silence only to within a round.
  const { intervalMs } = state.policy
  const isCertain = ({ at }: Sample) =>
    elapsedMs(from, at) > intervalMs && (until === undefined || elapsedMs(at, until) > intervalMs)
  return {
    all,
    usual: all.filter(({ at }) => elapsedMs(at, from) >= STOPPING_MS),
    certain: all.filter(isCertain),
    after: all.filter(({ at }) => until !== undefined && elapsedMs(until, at) >= 0),
  }
}

function listWatts(samples: readonly Sample[]): number[] {
  return samples.map(({ watts }) => watts)
}
