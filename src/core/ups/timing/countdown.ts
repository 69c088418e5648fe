import { isIdle, isShutdownOver } from '../../queries/plan-progress.ts'
import type { PowerOutage, StageProgress } from '../../state/features/ups.ts'
import type { State } from '../../state/types.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { type BatteryStatus, computeHostBattery } from '../battery/runtime.ts'
import { estimateHostShutdown } from './budget.ts'
import { type StageTimingInput, stageTriggerMs, type UpcomingStage, upcomingStages } from './due.ts'

export type NextStage = {
  readonly stage: StageProgress
  /** The time until the stage begins. It is undefined if that is not known. */
  readonly inMs?: number
  /** Whether the time is not known yet because of an earlier stage. */
  readonly dependsOnEarlierStage: boolean
}

/** Returns the stage that is due first, which need not be the first in the plan. */
export function findNextStage(state: State, outage: PowerOutage, now: Instant): NextStage | undefined {
  const [next] = upcomingStages(state, outage, now).toSorted((a, b) => a.dueInMs - b.dueInMs)
  if (next === undefined) return undefined
  const { stage, dueInMs, queries } = next
  if (!Number.isFinite(dueInMs)) return { stage, dependsOnEarlierStage: false }
  // In dry-run mode, a stage stops nothing and never finishes.
  const dependsOnEarlierStage =
    !outage.dryRun && queries.some((input) => mayHaveToWait(input, next) || mayGainTime(input, next))
  return { stage, inMs: dependsOnEarlierStage ? undefined : dueInMs, dependsOnEarlierStage }
}

/** A stage that is due still waits for the hosts of earlier ones, unless those are deferred until it begins. */
function mayHaveToWait({ state, policy, outage }: StageTimingInput, { index, dueInMs }: UpcomingStage): boolean {
  return Object.values(outage.hosts).some((host) => {
    if (host.stage >= index || isIdle(host) || isShutdownOver(host) || outage.stages[host.stage]?.deferred) return false
    const { usualGuestsMs, usualNodeMs } = estimateHostShutdown(state, policy, host.hostPlan)
    return dueInMs < usualGuestsMs + usualNodeMs
  })
}

/** The triggers assume that the load stays the same, but the battery lasts longer once an earlier stage has finished. */
function mayGainTime({ state, policy, outage, host, now }: StageTimingInput, next: UpcomingStage): boolean {
  const battery = computeHostBattery(state, policy, outage, host.hostPlan, now)
  if (battery === undefined || battery.isSilent || isDueByClock(outage, next, battery)) return false
  const readingAgeMs = battery.outlook?.isStuck === false ? battery.outlook.readingAgeMs : 0
  return outage.stages.some(
    ({ begunAt, finishedAt }) =>
      begunAt !== undefined && (finishedAt === undefined || elapsedMs(finishedAt, now) < readingAgeMs),
  )
}

function isDueByClock(outage: PowerOutage, { stage, dueInMs }: UpcomingStage, battery: BatteryStatus): boolean {
  if (battery.outlook?.isStuck === false) return false
  const afterMs = stageTriggerMs(outage, stage, battery)
  return afterMs !== undefined && afterMs - battery.onBatteryMs <= dueInMs
}
