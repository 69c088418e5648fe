import { list } from '../../phrase.ts'
import { hostOf } from '../../power/arbiter.ts'
import { outletKey } from '../../state/features/power.ts'
import type { MeterSample, ProofProgress } from '../../state/features/proofs.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { allOutlets } from '../../state/policy-index.ts'
import type { State } from '../../state/types.ts'
import { type At, later, reached } from '../../time.ts'
import type { UpdateRunEditor } from '../run-edit.ts'

export const LOAD_ROUNDS = 3
export const LOAD_MS = 60_000
/** The time allowed for a meter's reading to reflect a change in load. */
const METER_SETTLE_MS = 20_000
export const LOAD_TEST_MS = LOAD_ROUNDS * (LOAD_MS + METER_SETTLE_MS + 20_000)
/**
 * The maximum number of times that the load is applied. A round is repeated if the meters were not read while the load
 * was running.
 */
const MAX_PULSES = 2 * LOAD_ROUNDS
const METER_WAIT_MS = 3 * 60_000
/** Even a small machine draws at least this many additional watts when all its CPUs are busy. */
const MIN_RISE_WATTS = 3

type LoadProgress = NonNullable<ProofProgress['load']>
/**
 * The result of a load test. `contradicts` means that another outlet's readings rose and fell with the load. `unclear`
 * means that the readings neither confirmed nor contradicted the mapping.
 */
export type LoadVerdict = { readonly says: 'confirms' | 'contradicts' | 'unclear'; readonly sentence: string }

/** Reports whether all of the host's primary outlets have a power meter. */
export function hasMeters({ devicesNow }: State, { levels: [primary = []] }: HostPolicy): boolean {
  const isMetered = primary.map(({ device, outlet }) => devicesNow[device]?.readings[outlet]?.watts !== undefined)
  return primary.length > 0 && !isMetered.includes(false)
}

/**
 * Advances the load test, which alternately samples all meters while the host is idle and while its CPUs are busy.
 * Returns the verdict, or undefined if the test is still running.
 */
export function stepLoadTest(edit: UpdateRunEditor, load: LoadProgress): LoadVerdict | undefined {
  const { state, now } = edit.draft
  const { host } = edit.host
  if (isComplete(load)) {
    const subject = hostOf(state, host)
    return judgeLoad(host, load.samples, edit.proof.outlets, subject ? allOutlets(subject).map(outletKey) : [])
  }
  const window = samplingWindowOf(edit, load)
  if (window === undefined) return void edit.send(pulseOf(load))
  const isMissed = window.until !== undefined && reached(window.until, now)
  if (isMissed && load.pulses < MAX_PULSES) return void advance(edit, { ...load, pulses: load.pulses + 1 })
  const isOverdue = edit.isDeadlineExceeded(window.from, state.policy.deviceCheckMs + METER_WAIT_MS)
  return isMissed || isOverdue
    ? { says: 'unclear', sentence: 'Timed out waiting for power meter readings.' }
    : undefined
}

/**
 * Takes a meter sample if one is due. This is called on every decision, because observations may be so infrequent that
 * none occurs while the load is running.
 */
export function collectMeterSample(edit: UpdateRunEditor, load: LoadProgress): void {
  const window = isComplete(load) ? undefined : samplingWindowOf(edit, load)
  const sample = window && sampleMeters(edit.draft.state, edit.proof.outlets, window.from, window.until)
  if (sample === undefined) return
  advance(edit, { pulses: load.pulses + (isLoadDue(load) ? 0 : 1), samples: [...load.samples, sample] })
}

const isComplete = ({ samples }: LoadProgress) => samples.length > 2 * LOAD_ROUNDS
const isLoadDue = ({ samples }: LoadProgress) => samples.length % 2 === 1
const pulseOf = ({ pulses }: LoadProgress) => ({ do: 'load', seconds: LOAD_MS / 1_000, pulse: pulses }) as const

/**
 * Returns the time window in which the readings for the next sample must be taken, or undefined if the load for that
 * sample has not been started yet.
 */
function samplingWindowOf(edit: UpdateRunEditor, load: LoadProgress): { from: At; until?: At } | undefined {
  const { since } = edit.host
  if (load.pulses === 0) return { from: later(since, METER_SETTLE_MS) }
  // The load started at some point between sending the request and receiving its result.
  const { askedAt = since, at = since } = edit.run.lastAction ?? {}
  if (!isLoadDue(load)) return { from: later(at, LOAD_MS + METER_SETTLE_MS) }
  if (!edit.wasActionAccepted(pulseOf(load))) return undefined
  return { from: later(at, METER_SETTLE_MS), until: later(askedAt, LOAD_MS) }
}

function advance(edit: UpdateRunEditor, load: LoadProgress): void {
  edit.setProof({ load })
  edit.set({ turn: edit.run.turn + 1, waiting: undefined })
}

/**
 * Returns the watts of all metered outlets, or undefined unless every responding meter was read between `from` and
 * `until`.
 */
function sampleMeters(state: State, needed: readonly string[], from: At, until?: At): MeterSample | undefined {
  const sample: Record<string, number> = {}
  for (const { device, reachable, identityOk, readings } of Object.values(state.devicesNow)) {
    if (reachable !== true || identityOk === false || !state.policy.devices.some(({ name }) => name === device))
      continue
    for (const [outlet, { watts, at }] of Object.entries(readings)) {
      if (watts === undefined || !Number.isFinite(watts)) continue
      if (!reached(from, at) || (until !== undefined && reached(until, at))) return undefined
      sample[outletKey({ device, outlet })] = watts
    }
  }
  return needed.every((key) => key in sample) ? sample : undefined
}

/**
 * Evaluates power samples taken alternately at idle and under load. The readings of the `tested` outlets must rise and
 * fall with the load. No other readings may do so, except those of the host's fallback devices in `own`, which measure
 * the same power.
 */
export function judgeLoad(
  host: string,
  samples: readonly MeterSample[],
  tested: readonly string[],
  own: readonly string[],
): LoadVerdict {
  const followers = Object.keys(samples[0] ?? {}).filter((key) => riseOf(samples, key) !== undefined)
  const describe = (keys: readonly string[]) =>
    list(keys.map((key) => `${key} (+${Math.round(riseOf(samples, key) ?? 0)} W)`))
  const others = followers.filter((key) => !own.includes(key))
  const flat = tested.filter((key) => !followers.includes(key))
  if (others.length > 0) {
    const too = flat.length > 0 ? `, not on ${list(flat)}` : ` as well as on ${list(tested)}`
    const sentence = `The load on ${host} showed up on outlet ${describe(others)}${too}. Check the cabling and the outlet configured for ${host}.`
    return { says: 'contradicts', sentence }
  }
  if (flat.length > 0) {
    const sentence = `The power draw on outlet ${list(flat)} did not clearly follow the load on ${host}. It may be the wrong outlet, its meter may be too slow, or the host's own load may vary too much.`
    return { says: 'unclear', sentence }
  }
  const sentence = `The power draw on outlet ${describe(tested)} followed the load on ${host} ${LOAD_ROUNDS} times. No other metered outlet did.`
  return { says: 'confirms', sentence }
}

/**
 * Returns the gap between an outlet's lowest reading under load and its highest idle reading, or undefined if the
 * readings did not rise and fall with the load. The gap must be at least as large as the variation between idle
 * readings, so that activity on another machine is not mistaken for the test load.
 */
function riseOf(samples: readonly MeterSample[], key: string): number | undefined {
  const watts = (parity: number) => samples.filter((_, at) => at % 2 === parity).map((each) => each[key] ?? Number.NaN)
  const [idle, loaded] = [watts(0), watts(1)]
  const gap = Math.min(...loaded) - Math.max(...idle)
  return gap >= Math.max(MIN_RISE_WATTS, Math.max(...idle) - Math.min(...idle)) ? gap : undefined
}
