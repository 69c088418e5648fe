import type { CountdownMessage, OverviewSections } from '../../api/page.ts'
import { describeShutdownStage, describeShutdownTargets } from '../../api/text/ups-plan.ts'
import { activePowerOutage } from '../../core/queries/supply.ts'
import type { PowerOutage } from '../../core/state/features/ups.ts'
import type { State } from '../../core/state/types.ts'
import type { Instant } from '../../core/time.ts'
import { withOrderedStages } from '../../core/ups/order.ts'
import { findRemaining } from '../../core/ups/remaining.ts'
import { upcomingStages } from '../../core/ups/timing/due.ts'
import { toStableTimestamp } from '../views/row-values.ts'
import { mapDefined } from '../views/timestamps.ts'
import { buildUpsStatus } from '../views/ups.ts'

const TONE_BY_POWER_SOURCE = { mains: 'ok', battery: 'critical', unknown: 'warning' } as const

export function buildUpsSection(state: State, now: Instant): OverviewSections['ups'] {
  const { ups } = state.policy
  if (ups === undefined) return null
  const units = buildUpsStatus(state, now).units.map((unit) => ({
    ...unit,
    tone: TONE_BY_POWER_SOURCE[unit.supply === 'mains' && !unit.heard ? 'unknown' : unit.supply],
    since: mapDefined(unit.since, (since) => toStableTimestamp(since, now)),
  }))
  return {
    units,
    plan: withOrderedStages(state, ups).stages.map((stage) =>
      describeShutdownStage(stage, ups, findRemaining(state)?.hosts),
    ),
  }
}

export function buildPowerFailureSection(state: State, now: Instant): OverviewSections['powerFailure'] {
  const outage = activePowerOutage(state)
  return outage === undefined ? null : { next: describeNextStage(state, outage, now) }
}

/**
 * Describes the shutdown stage with the earliest due time. Stages may become due in a different order than they are
 * listed in the power failure plan.
 */
function describeNextStage(state: State, outage: PowerOutage, now: Instant): CountdownMessage | undefined {
  const [next] = upcomingStages(state, outage, now).toSorted((a, b) => a.dueInMs - b.dueInMs)
  if (next === undefined) return undefined
  const { stage, dueInMs } = next
  const postponed = stage.postponedToMs === undefined ? '' : ' (postponed)'
  const sentence = `The next stage ${outage.dryRun ? 'would be' : 'is'} “${stage.name}”${postponed}: ${describeShutdownTargets(stage.plan, findRemaining(state)?.hosts)}.`
  // An overdue stage has no countdown, because it waits for the previous stage to finish.
  return { sentence, due: dueInMs > 0 && Number.isFinite(dueInMs) ? Math.round(now.wallMs + dueInMs) : undefined }
}
