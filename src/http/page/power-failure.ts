import type { OverviewSections, TimedSentence } from '../../api/page.ts'
import { describeStageShutdowns, stageSentence } from '../../api/words/ups-plan.ts'
import { activePowerOutage } from '../../core/queries/supply.ts'
import type { PowerOutage } from '../../core/state/features/ups.ts'
import type { State } from '../../core/state/types.ts'
import type { At } from '../../core/time.ts'
import { upcomingStages } from '../../core/ups/timing/due.ts'
import { mapDefined } from '../views/moments.ts'
import { upsOf } from '../views/ups.ts'
import { toStableTimestamp } from './rows.ts'

const SUPPLY_TONES = { mains: 'ok', battery: 'critical', unknown: 'warning' } as const

export function upsSection(state: State, now: At): OverviewSections['ups'] {
  const { ups } = state.policy
  if (ups === undefined) return null
  const units = upsOf(state, now).units.map((unit) => ({
    ...unit,
    tone: SUPPLY_TONES[unit.supply === 'mains' && !unit.heard ? 'unknown' : unit.supply],
    since: mapDefined(unit.since, (since) => toStableTimestamp(since, now)),
  }))
  return { units, plan: ups.stages.map(stageSentence) }
}

export function powerFailureOf(state: State, now: At): OverviewSections['powerFailure'] {
  const outage = activePowerOutage(state)
  return outage === undefined ? null : { next: nextStage(state, outage, now) }
}

/** Describes the stage that is due first, which need not be the first one in the plan. */
function nextStage(state: State, outage: PowerOutage, now: At): TimedSentence | undefined {
  const [next] = upcomingStages(state, outage, now).toSorted((one, other) => one.inMs - other.inMs)
  if (next === undefined) return undefined
  const { stage, inMs } = next
  const postponed = stage.postponedToMs === undefined ? '' : ' (postponed)'
  const sentence = `The next stage ${outage.dryRun ? 'would be' : 'is'} “${stage.name}”${postponed}: ${describeStageShutdowns(stage.plan)}.`
  // An overdue stage has no countdown, because it waits for the previous stage to finish.
  return { sentence, due: inMs > 0 && Number.isFinite(inMs) ? Math.round(now.wallMs + inMs) : undefined }
}
