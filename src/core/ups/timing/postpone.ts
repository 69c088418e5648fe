import { formatDurationText } from '../../format.ts'
import { findUpsUnitPolicy, hasFreshStatus } from '../../queries/supply.ts'
import { type CodedFailure, failure, type Result } from '../../result.ts'
import type { PowerOutage, StageProgress } from '../../state/features/ups.ts'
import { getClusterFeeds, getRoundState } from '../../state/initial.ts'
import type { State } from '../../state/types.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { computeHostBattery, dischargingUpses, findUrgentShutdownReason } from '../battery/runtime.ts'
import type { OutageEditor } from '../outage-editor.ts'
import { spareRuntimeMs, stageTriggerMs, type UpcomingStage, upcomingStages } from './due.ts'

/**
 * How long to wait for the cluster's guest list after a watchdog restart or a change of leader. If the list is still
 * unavailable after that, a postponement is cancelled.
 */
const CLUSTER_STATUS_WAIT_MS = 60_000
const MIN_DELAY_MS = 1_000

export type Postponement = {
  /** The name of the next stage that is triggered by time on battery. */
  readonly stage: string
  readonly beginsInMs: number
  readonly delayMs: number
  /** The additional delay that the battery would allow. */
  readonly maxExtraDelayMs: number
  /** All shutdown stages, with their updated trigger times. */
  readonly stages: readonly StageProgress[]
}

/**
 * Delays the next time-triggered stage by `requestedMs`, or by less if the battery would not last. If a later stage
 * would now be due before the delayed stage, it is delayed too. This keeps the stages in order.
 */
export function computePostponement(
  state: State,
  outage: PowerOutage,
  now: Instant,
  requestedMs: number,
): Result<Postponement, CodedFailure> {
  const upcoming = upcomingStages(state, outage, now)
  const refusal = checkNoStageInProgress(outage) ?? checkSafeToPostpone(upcoming, true)
  if (refusal !== undefined) return refusal
  const timedStages = upcoming.flatMap((stage) => findTimeTrigger(stage) ?? [])
  const [next] = timedStages.toSorted((a, b) => a.inMs - b.inMs)
  const untimed = upcoming.find(({ stage }) => stage.plan.afterMs !== undefined)
  if (next === undefined && untimed !== undefined)
    return failure('no-time-left', `Stage ${untimed.stage.name} already waits for as long as the battery allows.`)
  if (next === undefined)
    return failure('nothing-to-postpone', 'None of the remaining shutdown stages has a time-based trigger.')
  const dueInMs = Math.max(0, next.inMs)
  const possibleMs = Math.floor(maxDelayMs(upcoming) - dueInMs)
  if (possibleMs < MIN_DELAY_MS) {
    return failure('no-time-left', `There is not enough battery left to postpone stage ${next.stage.name}.`)
  }
  const delayMs = Math.min(requestedMs, possibleMs)
  const beginsInMs = dueInMs + delayMs
  const stages = outage.stages.map((stage, index) => {
    const timing = timedStages.find((entry) => entry.index === index)
    if (timing === undefined || timing.inMs >= beginsInMs) return stage
    return { ...stage, postponedToMs: Math.round(timing.onBatteryMs + beginsInMs) }
  })
  return { ok: true, stage: next.stage.name, beginsInMs, delayMs, maxExtraDelayMs: possibleMs - delayMs, stages }
}

/**
 * Cancels a postponement if it has become unsafe or its safety can no longer be checked. The stages then revert to
 * their configured trigger times.
 */
export function reviewPostponement(edit: OutageEditor): void {
  const { state, outage, now } = edit
  const postponed = outage.stages.filter(({ postponedToMs }) => postponedToMs !== undefined)
  const [first] = postponed
  if (first === undefined) return
  const upcoming = upcomingStages(state, outage, now)
  const begunStage = postponed.find(({ begunAt }) => begunAt !== undefined)
  const refusal =
    begunStage === undefined
      ? (checkNoStageInProgress(outage) ?? checkSafeToPostpone(upcoming, false))
      : stageAlreadyStartedFailure(begunStage)
  if (refusal === undefined && maxDelayMs(upcoming) > 0) return
  edit.set({ stages: outage.stages.map(({ postponedToMs: _ended, ...stage }) => stage) })
  const reason = refusal?.sentence ?? 'There is not enough battery left to wait any longer.'
  edit.report('power-postponement-ended', `The postponement of stage ${first.name} has ended. ${reason}`)
}

function stageAlreadyStartedFailure({ name }: StageProgress): CodedFailure {
  return failure('stage-begun', `Stage ${name} has begun.`)
}

/**
 * Returns a failure if a stage is in progress. In dry-run mode, a stage is only reported and never finishes, so it is
 * not considered to be in progress.
 */
function checkNoStageInProgress({ stages, dryRun }: PowerOutage): CodedFailure | undefined {
  const stage = stages.find(({ begunAt, finishedAt }) => begunAt !== undefined && finishedAt === undefined)
  return stage === undefined || dryRun ? undefined : stageAlreadyStartedFailure(stage)
}

/**
 * Returns a failure if the shutdown cannot safely be postponed. That is the case if the shutdown is urgent, or if the
 * UPS or cluster status is unknown.
 *
 * A new postponement requires fresh data. An existing one is kept while the watchdog refetches the data after a restart
 * or a change of leader.
 */
function checkSafeToPostpone(upcoming: readonly UpcomingStage[], isNew: boolean): CodedFailure | undefined {
  for (const { state, policy, outage, host, now } of upcoming.flatMap(({ queries }) => queries)) {
    const urgency = findUrgentShutdownReason(state, policy, outage, host.hostPlan, now)
    if (urgency !== undefined)
      return failure(urgency.triggerCode, `The shutdown cannot be postponed: ${urgency.sentence}.`)
    for (const row of dischargingUpses(state, policy, host.hostPlan, now)) {
      const unit = findUpsUnitPolicy(policy, row.unit)
      const upsStatus = state.liveUps[row.unit]
      const needsFreshStatus =
        isNew || upsStatus?.reportedProblems.some((problem) => problem === 'silent' || problem === 'off') === true
      if (unit === undefined || (needsFreshStatus && !hasFreshStatus(state, unit, now))) {
        return failure('ups-silent', `UPS ${row.unit} is not responding, so its runtime is unknown.`)
      }
      if ((upsStatus?.heard ?? row).runtimeMs === undefined) {
        return failure('runtime-unknown', `UPS ${row.unit} does not report how long its battery will last.`)
      }
    }
    const isClusterUnknown =
      getClusterFeeds(state).peersConfigured.includes(host.cluster) && !state.powerSites[host.cluster]
    if (isClusterUnknown && (isNew || elapsedMs(getRoundState(state).graceFrom, now) > CLUSTER_STATUS_WAIT_MS)) {
      const sentence = `Could not list the guests in cluster ${host.cluster}, so the time needed to shut them down is unknown.`
      return failure('peers-unknown', sentence)
    }
  }
  return undefined
}

/**
 * Returns the longest possible postponement. Every remaining stage limits the result. Otherwise a later stage could
 * reach its battery charge threshold and begin before the postponed stage.
 */
function maxDelayMs(upcoming: readonly UpcomingStage[]): number {
  return Math.min(...upcoming.flatMap(({ index, queries }) => queries.map((input) => spareRuntimeMs(input, index))))
}

/** Returns the time trigger of a stage for the host that reaches it first. */
function findTimeTrigger({ index, stage, queries }: UpcomingStage) {
  const triggers = queries.flatMap(({ state, policy, outage, host, now }) => {
    const battery = computeHostBattery(state, policy, outage, host.hostPlan, now)
    const afterMs = battery && stageTriggerMs(outage, stage, battery)
    if (battery === undefined || afterMs === undefined) return []
    return { index, stage, onBatteryMs: battery.onBatteryMs, inMs: afterMs - battery.onBatteryMs }
  })
  return triggers.toSorted((a, b) => a.inMs - b.inMs)[0]
}

/** Describes a postponement to the operator. The same text is used to preview the postponement and to confirm it. */
export function describePostponement(
  { stage, beginsInMs, delayMs, maxExtraDelayMs }: Postponement,
  requestedMs: number,
): string {
  const startText = `Stage ${stage} will begin in ${formatDurationText(beginsInMs)}, ${formatDurationText(delayMs)} later than planned.`
  const limitText =
    delayMs < requestedMs
      ? `There is not enough battery left to postpone it by the full ${formatDurationText(requestedMs)}.`
      : `There is enough battery left to postpone it by another ${formatDurationText(maxExtraDelayMs)}.`
  return `${startText} ${limitText} The stage will begin earlier if the battery drains faster or the UPS stops responding.`
}
