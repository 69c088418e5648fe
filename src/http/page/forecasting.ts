import type { PowerPlan } from '../../api/page.ts'
import { clusterSentences, FORECAST_UNFINISHED, planTitle, ROUTINE_EVENT_CODES } from '../../api/words/ups-plan.ts'
import { forecastOutage } from '../../core/plan/ups/forecast.ts'
import { planRisks } from '../../core/ups/risks.ts'
import { serveParentRequest } from '../../io/process/run-in-child.ts'
import type { ForecastInput } from './plan.ts'

// Computes one forecast. This runs in a child process that plan.ts starts, so its memory is freed when it exits.

function planOf({ state, at }: ForecastInput): PowerPlan {
  const { ups } = state.policy
  const forecast = forecastOutage(state, at)
  if (ups === undefined || forecast === undefined) throw new TypeError('a forecast needs a UPS')
  return {
    title: planTitle(forecast),
    risks: [
      ...planRisks(state, ups).map(
        ({ grave, sentence }) => ({ tone: grave ? 'critical' : 'warning', sentence }) as const,
      ),
      ...(forecast.ends === 'over' ? [] : [{ tone: 'warning', sentence: FORECAST_UNFINISHED } as const]),
    ],
    timeline: forecast.timeline
      .filter(({ code }) => !ROUTINE_EVENT_CODES.has(code))
      .map(({ afterMs, code, sentence }) => ({ afterMs, sentence, supposed: code === 'supposed' })),
    hosts: forecast.hosts,
    clusters: forecast.clusters.flatMap((each) =>
      clusterSentences(each).map((line) => `Cluster ${each.cluster}: ${line}`),
    ),
    assumptions: forecast.supposed,
  }
}

serveParentRequest(planOf)
