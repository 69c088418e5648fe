import { formatList } from '../../format.ts'
import { findHostPolicy } from '../../power/arbiter.ts'
import { outletKey } from '../../state/features/power.ts'
import type { MeterSample, OutletTestProgress } from '../../state/features/proofs.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { listHostOutlets } from '../../state/policy-index.ts'
import type { State } from '../../state/types.ts'
import { addMs, type Instant, isReached } from '../../time.ts'
import type { UpdateRunEditor } from '../run-editor.ts'

export const LOAD_TEST_ROUNDS = 3
export const LOAD_PULSE_MS = 60_000
/** The time allowed for a meter's reading to reflect a change in load. */
const METER_SETTLE_MS = 20_000
export const LOAD_TEST_MS = LOAD_TEST_ROUNDS * (LOAD_PULSE_MS + METER_SETTLE_MS + 20_000)
/**
 * The maximum number of times that CPU load is applied in one load test. It exceeds `LOAD_TEST_ROUNDS` because a round
 * is repeated if the power meters were not read while the load was running.
 */
const MAX_LOAD_PULSES = 2 * LOAD_TEST_ROUNDS
const METER_WAIT_MS = 3 * 60_000
/** Even a small machine draws at least this many additional watts when all its CPUs are busy. */
const MIN_POWER_INCREASE_WATTS = 3

type LoadTestProgress = NonNullable<OutletTestProgress['load']>
/**
 * The result of a load test, which checks a host's outlet mapping by applying CPU load and watching the power meters.
 * The outcome is `contradicts` if the power draw of an unrelated outlet rose and fell with the load. It is `unclear` if
 * the readings were inconclusive.
 */
export type LoadTestVerdict = { readonly outcome: 'confirms' | 'contradicts' | 'unclear'; readonly sentence: string }

/** Reports whether all of the host's primary outlets have a power meter. */
export function hasMeters({ liveDevices }: State, { levels: [primary = []] }: HostPolicy): boolean {
  const isMetered = primary.map(({ device, outlet }) => liveDevices[device]?.readings[outlet]?.watts !== undefined)
  return primary.length > 0 && !isMetered.includes(false)
}

/**
 * Advances the load test, which alternately samples all meters while the host is idle and while its CPUs are busy.
 * Returns the verdict, or undefined if the test is still running.
 */
export function stepLoadTest(editor: UpdateRunEditor, load: LoadTestProgress): LoadTestVerdict | undefined {
  const { state, now } = editor.draft
  const { host } = editor.host
  if (hasAllSamples(load)) {
    const hostPolicy = findHostPolicy(state, host)
    return evaluateLoadSamples(
      host,
      load.samples,
      editor.proof.outlets,
      hostPolicy ? listHostOutlets(hostPolicy).map(outletKey) : [],
    )
  }
  const window = getSamplingWindow(editor, load)
  if (window === undefined) return void editor.send(buildLoadAction(load))
  const isMissed = window.until !== undefined && isReached(window.until, now)
  if (isMissed && load.pulses < MAX_LOAD_PULSES)
    return void saveLoadProgress(editor, { ...load, pulses: load.pulses + 1 })
  const isOverdue = editor.isDeadlineExceeded(window.from, state.policy.deviceCheckMs + METER_WAIT_MS)
  return isMissed || isOverdue
    ? { outcome: 'unclear', sentence: 'Timed out waiting for power meter readings.' }
    : undefined
}

/**
 * Samples the power meters if a sample is due. This is called every time the core runs, not just when new cluster data
 * arrives. Cluster data can arrive so rarely that a whole period of CPU load would be missed.
 */
export function collectMeterSample(editor: UpdateRunEditor, load: LoadTestProgress): void {
  const window = hasAllSamples(load) ? undefined : getSamplingWindow(editor, load)
  const sample = window && sampleMeters(editor.draft.state, editor.proof.outlets, window.from, window.until)
  if (sample === undefined) return
  saveLoadProgress(editor, {
    pulses: load.pulses + (needsSampleUnderLoad(load) ? 0 : 1),
    samples: [...load.samples, sample],
  })
}

const hasAllSamples = ({ samples }: LoadTestProgress) => samples.length > 2 * LOAD_TEST_ROUNDS
const needsSampleUnderLoad = ({ samples }: LoadTestProgress) => samples.length % 2 === 1
const buildLoadAction = ({ pulses }: LoadTestProgress) =>
  ({ do: 'load', seconds: LOAD_PULSE_MS / 1_000, pulse: pulses }) as const

/**
 * Returns the time window in which the meters must be read for the next sample. Returns undefined if the sample
 * requires CPU load and the load has not started yet.
 */
function getSamplingWindow(
  editor: UpdateRunEditor,
  load: LoadTestProgress,
): { from: Instant; until?: Instant } | undefined {
  const { since } = editor.host
  if (load.pulses === 0) return { from: addMs(since, METER_SETTLE_MS) }
  // The exact start time of the CPU load is unknown. It is between `askedAt` (request sent) and `at` (result received).
  const { askedAt = since, at = since } = editor.run.lastAction ?? {}
  if (!needsSampleUnderLoad(load)) return { from: addMs(at, LOAD_PULSE_MS + METER_SETTLE_MS) }
  if (!editor.wasActionAccepted(buildLoadAction(load))) return undefined
  return { from: addMs(at, METER_SETTLE_MS), until: addMs(askedAt, LOAD_PULSE_MS) }
}

function saveLoadProgress(editor: UpdateRunEditor, load: LoadTestProgress): void {
  editor.setTestProgress({ load })
  editor.set({ turn: editor.run.turn + 1, waiting: undefined })
}

/**
 * Returns the power draw of every metered outlet, in watts. Returns undefined unless every responding meter was read
 * between `from` and `until`, and every outlet in `requiredOutlets` has a reading.
 */
function sampleMeters(
  state: State,
  requiredOutlets: readonly string[],
  from: Instant,
  until?: Instant,
): MeterSample | undefined {
  const sample: Record<string, number> = {}
  for (const { device, reachable, identityOk, readings } of Object.values(state.liveDevices)) {
    if (reachable !== true || identityOk === false || !state.policy.devices.some(({ name }) => name === device))
      continue
    for (const [outlet, { watts, at }] of Object.entries(readings)) {
      if (watts === undefined || !Number.isFinite(watts)) continue
      if (!isReached(from, at) || (until !== undefined && isReached(until, at))) return undefined
      sample[outletKey({ device, outlet })] = watts
    }
  }
  return requiredOutlets.every((key) => key in sample) ? sample : undefined
}

/**
 * Evaluates power samples that were taken alternately at idle and under CPU load. The power draw of `testedOutlets`
 * must rise and fall with the load, and that of unrelated outlets must not. Other outlets in `hostOutlets` are ignored,
 * because they are fallback outlets that power the same host.
 */
export function evaluateLoadSamples(
  host: string,
  samples: readonly MeterSample[],
  testedOutlets: readonly string[],
  hostOutlets: readonly string[],
): LoadTestVerdict {
  const correlatedOutlets = Object.keys(samples[0] ?? {}).filter(
    (key) => computePowerIncreaseWatts(samples, key) !== undefined,
  )
  const describe = (keys: readonly string[]) =>
    formatList(keys.map((key) => `${key} (+${Math.round(computePowerIncreaseWatts(samples, key) ?? 0)} W)`))
  const unexpectedOutlets = correlatedOutlets.filter((key) => !hostOutlets.includes(key))
  const unchangedOutlets = testedOutlets.filter((key) => !correlatedOutlets.includes(key))
  if (unexpectedOutlets.length > 0) {
    const comparison =
      unchangedOutlets.length > 0
        ? `, not on ${formatList(unchangedOutlets)}`
        : ` as well as on ${formatList(testedOutlets)}`
    const sentence = `The load on ${host} showed up on outlet ${describe(unexpectedOutlets)}${comparison}. Check the cabling and the outlet configured for ${host}.`
    return { outcome: 'contradicts', sentence }
  }
  if (unchangedOutlets.length > 0) {
    const sentence = `The power draw on outlet ${formatList(unchangedOutlets)} did not clearly follow the load on ${host}. It may be the wrong outlet, its meter may be too slow, or the host's own load may vary too much.`
    return { outcome: 'unclear', sentence }
  }
  const sentence = `The power draw on outlet ${describe(testedOutlets)} rose with the CPU load on ${host} all ${LOAD_TEST_ROUNDS} times. No other metered outlet showed this pattern.`
  return { outcome: 'confirms', sentence }
}

/**
 * Returns how much an outlet's power draw rose under load: the lowest reading under load minus the highest idle
 * reading.
 *
 * Returns undefined if the increase is less than `MIN_POWER_INCREASE_WATTS`, or less than the range of the idle
 * readings. Such a small increase could be caused by activity on another machine.
 */
function computePowerIncreaseWatts(samples: readonly MeterSample[], key: string): number | undefined {
  const selectWatts = (parity: number) =>
    samples.filter((_, index) => index % 2 === parity).map((sample) => sample[key] ?? Number.NaN)
  const [idleWatts, loadedWatts] = [selectWatts(0), selectWatts(1)]
  const gap = Math.min(...loadedWatts) - Math.max(...idleWatts)
  return gap >= Math.max(MIN_POWER_INCREASE_WATTS, Math.max(...idleWatts) - Math.min(...idleWatts)) ? gap : undefined
}
