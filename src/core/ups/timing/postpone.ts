import { durationText } from '../../phrase.ts'
import { hasFreshStatus, upsPolicyOf } from '../../queries/supply.ts'
import { type CodedFailure, failure, type Result } from '../../result.ts'
import type { PowerOutage, StageProgress } from '../../state/features/ups.ts'
import { feedsOf, roundOf } from '../../state/initial.ts'
import type { State } from '../../state/types.ts'
import { type At, elapsedMs } from '../../time.ts'
import { batteryOf, dischargingUpses, urgencyOf } from '../battery/runtime.ts'
import type { OutageEditor } from '../outage-edit.ts'
import { type StageDueInput, spareRuntimeMs, stageTriggerMs, type UpcomingStage, upcomingStages } from './due.ts'

/** After a restart or a change of leader, a postponement ends unless the cluster's guests are read within this time. */
const CLUSTER_STATUS_WAIT_MS = 60_000
const MIN_DELAY_MS = 1_000

export type Postponement = {
  /** The name of the next stage that is triggered by time on battery. */
  readonly stage: string
  readonly beginsInMs: number
  readonly delayMs: number
  /** The additional delay that the battery would allow. */
  readonly furtherMs: number
  /** All stages of the power failure, with their new times. */
  readonly stages: readonly StageProgress[]
}

/**
 * Delays the next time-triggered stage by `forMs`, or by as much as the battery allows. Later stages that would then
 * come first are delayed too, so that the order of the stages is kept.
 */
export function computePostponement(
  state: State,
  outage: PowerOutage,
  now: At,
  forMs: number,
): Result<Postponement, CodedFailure> {
  const ahead = upcomingStages(state, outage, now)
  const obstacle = refusalIfStageInProgress(outage) ?? whyBatteryForbidsDelay(ahead, true)
  if (obstacle !== undefined) return obstacle
  const timed = ahead.flatMap(({ index, stage, questions }) => {
    const onBatteryMs = Math.max(...questions.map(timeOnBatteryMs))
    const afterMs = stageTriggerMs(stage)
    return afterMs === undefined ? [] : [{ index, stage, onBatteryMs, afterMs, inMs: afterMs - onBatteryMs }]
  })
  const [next] = timed.toSorted((one, other) => one.inMs - other.inMs)
  if (next === undefined)
    return failure('nothing-to-postpone', 'None of the remaining stages is triggered by time on battery.')
  const dueInMs = Math.max(0, next.inMs)
  const possibleMs = Math.floor(maxDelayMs(ahead) - dueInMs)
  if (possibleMs < MIN_DELAY_MS) {
    return failure('no-time-left', `There is not enough battery left to postpone stage ${next.stage.name}.`)
  }
  const delayMs = Math.min(forMs, possibleMs)
  const beginsInMs = dueInMs + delayMs
  const stages = outage.stages.map((stage, index) => {
    const own = timed.find((each) => each.index === index)
    if (own === undefined || own.inMs >= beginsInMs) return stage
    return { ...stage, postponedToMs: Math.round(own.onBatteryMs + beginsInMs) }
  })
  return { ok: true, stage: next.stage.name, beginsInMs, delayMs, furtherMs: possibleMs - delayMs, stages }
}

/** Ends a postponement as soon as it is no longer known to be safe. The configured times then apply again. */
export function reviewPostponement(edit: OutageEditor): void {
  const { state, outage, now } = edit
  const postponed = outage.stages.filter(({ postponedToMs }) => postponedToMs !== undefined)
  const [first] = postponed
  if (first === undefined) return
  const ahead = upcomingStages(state, outage, now)
  const begun = postponed.find(({ begunAt }) => begunAt !== undefined)
  const obstacle =
    begun === undefined
      ? (refusalIfStageInProgress(outage) ?? whyBatteryForbidsDelay(ahead, false))
      : stageBegunFailure(begun)
  if (obstacle === undefined && maxDelayMs(ahead) > 0) return
  edit.set({ stages: outage.stages.map(({ postponedToMs: _ended, ...stage }) => stage) })
  const why = obstacle?.sentence ?? 'There is not enough battery left to wait any longer.'
  edit.report('power-postponement-ended', `The postponement of stage ${first.name} has ended. ${why}`)
}

function stageBegunFailure({ name }: StageProgress): CodedFailure {
  return failure('stage-begun', `Stage ${name} has begun.`)
}

/**
 * Returns a failure if a stage is in progress. In dry-run mode, a stage is only reported and never finishes, so it does
 * not count as in progress.
 */
function refusalIfStageInProgress({ stages, dryRun }: PowerOutage): CodedFailure | undefined {
  const stage = stages.find(({ begunAt, finishedAt }) => begunAt !== undefined && finishedAt === undefined)
  return stage === undefined || dryRun ? undefined : stageBegunFailure(stage)
}

/**
 * Returns why the battery cannot be relied on for a delay. A new postponement needs fresh data. An existing one stays
 * in effect while a restarted process or a new leader is still reading the UPS and the cluster.
 */
function whyBatteryForbidsDelay(ahead: readonly UpcomingStage[], isNew: boolean): CodedFailure | undefined {
  for (const { state, policy, outage, host, now } of ahead.flatMap(({ questions }) => questions)) {
    const hurry = urgencyOf(state, policy, outage, host.hostPlan, now)
    if (hurry !== undefined) return failure(hurry.because, `There is no time to wait: ${hurry.sentence}.`)
    for (const row of dischargingUpses(state, policy, host.hostPlan, now)) {
      const unit = upsPolicyOf(policy, row.unit)
      const known = state.upsNow[row.unit]
      const isLost = isNew || known?.told.some((trouble) => trouble === 'silent' || trouble === 'off') === true
      if (unit === undefined || (isLost && !hasFreshStatus(state, unit, now))) {
        return failure('ups-silent', `UPS ${row.unit} is not responding, so its runtime is unknown.`)
      }
      if ((known?.heard ?? row).runtimeMs === undefined) {
        return failure('runtime-unknown', `UPS ${row.unit} does not report how long its battery will last.`)
      }
    }
    const isUnread = feedsOf(state).peersConfigured.includes(host.cluster) && !state.powerSites[host.cluster]
    if (isUnread && (isNew || elapsedMs(roundOf(state).graceFrom, now) > CLUSTER_STATUS_WAIT_MS)) {
      const sentence = `Could not list the guests in cluster ${host.cluster}, so the time needed to shut them down is unknown.`
      return failure('peers-unknown', sentence)
    }
  }
  return undefined
}

/**
 * Returns the longest possible delay. Every remaining stage limits it, because otherwise a later stage could be
 * triggered by low charge and run before the postponed one.
 */
function maxDelayMs(ahead: readonly UpcomingStage[]): number {
  return Math.min(
    ...ahead.flatMap(({ index, questions }) => questions.map((question) => spareRuntimeMs(question, index))),
  )
}

function timeOnBatteryMs({ state, policy, outage, host, now }: StageDueInput): number {
  return batteryOf(state, policy, outage, host.hostPlan, now)?.onBatteryMs ?? 0
}

/** Describes a postponement. The text serves as both the preview of a request and its response. */
export function postponementSentence({ stage, beginsInMs, delayMs, furtherMs }: Postponement, forMs: number): string {
  const begins = `Stage ${stage} will begin in ${durationText(beginsInMs)}, ${durationText(delayMs)} later than planned.`
  const limit =
    delayMs < forMs
      ? `There is not enough battery left to postpone it by the full ${durationText(forMs)}.`
      : `There is enough battery left to postpone it by another ${durationText(furtherMs)}.`
  return `${begins} ${limit} The stage will begin earlier if the battery drains faster or the UPS stops responding.`
}
