import type { PowerPlan } from '../../api/page.ts'
import {
  describeClusterForecast,
  FORECAST_TRUNCATED_MESSAGE,
  formatForecastTitle,
  ROUTINE_EVENT_CODES,
} from '../../api/text/ups-plan.ts'
import { forecastOutage } from '../../core/plan/ups/forecast.ts'
import { describeRisk, groupRisks } from '../../core/risk-catalog/risk.ts'
import { listPowerRisks } from '../../core/ups/return-risks.ts'
import { serveParentRequest } from '../../io/process/run-in-child.ts'
import type { ForecastInput } from './plan.ts'

// Computes a power failure forecast. plan.ts runs this in a child process, so that the memory is freed afterwards.

function buildPowerPlan({ state, at }: ForecastInput): PowerPlan {
  const { ups } = state.policy
  const forecast = forecastOutage(state, at)
  if (ups === undefined || forecast === undefined) throw new TypeError('a forecast requires a UPS')
  return {
    title: formatForecastTitle(forecast),
    risks: [
      ...groupRisks(listPowerRisks(state)).map((risk) => ({ tone: risk.severity, sentence: describeRisk(risk) })),
      ...(forecast.ends === 'over' ? [] : [{ tone: 'warning', sentence: FORECAST_TRUNCATED_MESSAGE } as const]),
    ],
    timeline: forecast.timeline
      .filter(({ code }) => !ROUTINE_EVENT_CODES.has(code))
      .map(({ afterMs, code, sentence }) => ({ afterMs, sentence, supposed: code === 'supposed' })),
    hosts: forecast.hosts,
    clusters: forecast.clusters.flatMap((clusterForecast) =>
      describeClusterForecast(clusterForecast).map((line) => `Cluster ${clusterForecast.cluster}: ${line}`),
    ),
    order: forecast.order,
    assumptions: forecast.supposed,
  }
}

serveParentRequest(buildPowerPlan)
