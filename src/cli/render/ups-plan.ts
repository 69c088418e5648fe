import {
  describeClusterForecast,
  FORECAST_TRUNCATED_MESSAGE,
  formatElapsed,
  formatForecastTitle,
  ROUTINE_EVENT_CODES,
} from '../../api/text/ups-plan.ts'
import { formatDurationText } from '../../core/format.ts'
import type { Forecast, ForecastCluster, ForecastHost, UpsForecast } from '../../core/plan/ups/types.ts'
import { describeRisk, groupRisks, type Risk } from '../../core/risk-catalog/risk.ts'
import { sanitizeLine } from '../text/paint.ts'
import { renderTable, wrap } from '../text/table.ts'
import type { Canvas } from './status.ts'

/** Renders the power failure plan with its risks. If `isSummary` is true, the timeline and assumptions are omitted. */
export function renderUpsPlan(forecast: Forecast, risks: readonly Risk[], canvas: Canvas, isSummary = false): string {
  const { paint, columns } = canvas
  const seriousRisks = risks.filter(({ severity }) => severity === 'critical')
  // The reasons why the site may stay off are among the risks.
  const verdict = forecast.comesBack?.sentences.slice(0, forecast.comesBack.byItself ? undefined : 1)
  const reasons = forecast.order.map((sentence) => wrap(`  - ${sanitizeLine(sentence)}`, columns, '    '))
  const summary = [
    paint('bold', formatForecastTitle(forecast)),
    ...(verdict === undefined ? [] : ['', wrap(sanitizeLine(verdict.join(' ')), columns, '')]),
    ...(risks.length === 0 ? [] : ['', paint(seriousRisks.length > 0 ? 'red' : 'bold', 'Risks')]),
    ...groupRisks(risks).map((risk) =>
      wrap(`  ${risk.severity === 'critical' ? '!' : '-'} ${sanitizeLine(describeRisk(risk))}`, columns, '    '),
    ),
    '',
    ...upsTableLines(forecast.units, canvas),
    '',
    ...hostLines(forecast, canvas),
    '',
    ...(reasons.length === 0 ? [] : [paint('bold', 'Order'), ...reasons, '']),
    ...forecast.clusters.flatMap((cluster) => clusterLines(cluster, canvas)),
  ]
  if (isSummary) return [...summary, '`proxmox-watchdog ups plan` shows the timeline.'].join('\n')
  return [
    ...summary,
    paint('bold', 'Timeline'),
    ...timelineLines(forecast, canvas),
    '',
    paint('bold', 'Assumptions'),
    ...forecast.supposed.map((sentence) => wrap(`  - ${sanitizeLine(sentence)}`, columns, '    ')),
  ].join('\n')
}

function upsTableLines(units: readonly UpsForecast[], canvas: Canvas): string[] {
  const titles = [
    ...['UPS', 'CHARGE', 'LEFT', 'FINAL CHARGE'].map((title) => ({ title })),
    { title: 'LOAD', isFreeText: true },
  ]
  return renderTable(
    titles,
    units.map((unit) => [
      unit.unit,
      unit.chargePercent === undefined ? '?' : `${Math.round(unit.chargePercent)} %`,
      unit.runtimeMs === undefined ? '?' : formatDurationText(unit.runtimeMs),
      finalChargeCell(unit),
      describeLoad(unit),
    ]),
    canvas,
  )
}

function describeLoad({ watts, loads, restRatio }: UpsForecast): string {
  const formatPercent = (ratio: number) => `${Math.round(ratio * 100)} %`
  const parts = loads.map(
    ({ host, watts: hostWatts, ratio }) =>
      `${host} ${hostWatts === undefined ? formatPercent(ratio) : `${Math.round(hostWatts)} W`}`,
  )
  const rest = restRatio < 0.005 ? [] : [`rest ${formatPercent(restRatio)}`]
  return `${watts === undefined ? '' : `${Math.round(watts)} W: `}${[...parts, ...rest].join(', ')}`
}

function finalChargeCell({ leftPercent, emptyAfterMs }: UpsForecast) {
  if (emptyAfterMs !== undefined)
    return { text: `empty after ${formatDurationText(emptyAfterMs)}`, style: 'red' as const }
  return leftPercent === undefined ? '' : `${Math.round(leftPercent)} %`
}

function hostLines({ hosts, mainsBackAfterMs: mainsMs }: Forecast, canvas: Canvas): string[] {
  const titles = [
    ...[
      { title: 'HOST' },
      { title: 'STAGE' },
      { title: 'GUESTS', dropPriority: 1 },
      { title: 'NODE', dropPriority: 2 },
    ],
    ...[{ title: 'OFF AFTER' }, { title: 'RECOVERY TIME' }],
  ]
  const rows = hosts.map((host) => [
    host.host,
    host.stage ?? 'stays up',
    host.guests === 0 ? '' : `${host.guests} in ${formatDurationText(host.usualGuestsMs)}`,
    formatDurationText(host.nodeMs),
    powerOffTimeCell(host),
    host.backAfterMs === undefined || mainsMs === undefined
      ? ''
      : formatDurationText(Math.max(0, host.backAfterMs - mainsMs)),
  ])
  return renderTable(titles, rows, canvas)
}

function powerOffTimeCell({ offAfterMs, lostPowerAfterMs, staysUp }: ForecastHost) {
  if (lostPowerAfterMs !== undefined) {
    return { text: `${formatDurationText(lostPowerAfterMs)}, power lost`, style: 'red' as const }
  }
  if (offAfterMs === undefined) return staysUp ? 'low battery' : ''
  return formatDurationText(offAfterMs)
}

function clusterLines(forecast: ForecastCluster, { paint, columns }: Canvas): string[] {
  const lines = describeClusterForecast(forecast)
  if (lines.length === 0) return []
  return [paint('bold', `Cluster ${forecast.cluster}`), ...lines.map((line) => wrap(`  ${line}`, columns, '    ')), '']
}

function timelineLines({ timeline, ends }: Forecast, { paint, columns }: Canvas): string[] {
  const width = Math.max(7, ...timeline.map(({ afterMs }) => formatElapsed(afterMs).length))
  const indent = ' '.repeat(width + 2)
  const visibleEvents = timeline.filter(({ code }) => !ROUTINE_EVENT_CODES.has(code))
  const lines = visibleEvents.map(({ afterMs, code, sentence }) => {
    const text = code === 'supposed' ? paint('dim', sanitizeLine(sentence)) : sanitizeLine(sentence)
    return wrap(`${formatElapsed(afterMs).padStart(width)}  ${text}`, columns, indent)
  })
  return ends === 'over' ? lines : [...lines, `${indent}${FORECAST_TRUNCATED_MESSAGE}`]
}
