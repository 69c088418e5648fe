import type { CountdownMessage, OverviewSections } from '../../api/page.ts'
import { describeShutdownStage, describeShutdownTargets } from '../../api/text/ups-plan.ts'
import { activePowerOutage } from '../../core/queries/supply.ts'
import type { PowerOutage } from '../../core/state/features/ups.ts'
import type { State } from '../../core/state/types.ts'
import type { Instant } from '../../core/time.ts'
import { withOrderedStages } from '../../core/ups/order.ts'
import { findRemaining } from '../../core/ups/remaining.ts'
import { findNextStage } from '../../core/ups/timing/countdown.ts'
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

function describeNextStage(state: State, outage: PowerOutage, now: Instant): CountdownMessage | undefined {
  const next = findNextStage(state, outage, now)
  if (next === undefined) return undefined
  const { stage, inMs = 0, dependsOnEarlierStage } = next
  const postponed = stage.postponedToMs === undefined ? '' : ' (postponed)'
  const sentence = `The next stage ${outage.dryRun ? 'would be' : 'is'} “${stage.name}”${postponed}: ${describeShutdownTargets(stage.plan, findRemaining(state)?.hosts)}.`
  if (dependsOnEarlierStage) return { sentence: `${sentence} Its time depends on the shutdown before it.` }
  return { sentence, due: inMs > 0 ? Math.round(now.wallMs + inMs) : undefined }
}
