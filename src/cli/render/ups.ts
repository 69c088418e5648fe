import { formatClockTime, formatLocalTime } from '../../api/text/format.ts'
import {
  describePowerOutage,
  describeStageProgress,
  formatUpsCharge,
  formatUpsFlags,
  formatUpsLoad,
  NO_UPS_MESSAGE,
} from '../../api/text/ups.ts'
import type { UpsOutage, UpsStatusResponse, UpsUnit } from '../../api/ups.ts'
import { formatDurationText } from '../../core/format.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { sanitizeLine } from '../text/paint.ts'
import { renderTable } from '../text/table.ts'

const MAX_SHOWN_EVENTS = 8

/** Renders one line per UPS. During a power failure it also shows the progress of every host. */
export function renderUps({ configured, units, outage }: UpsStatusResponse, canvas: Canvas): string {
  if (!configured) return NO_UPS_MESSAGE
  const lines = upsTableLines(units, canvas)
  if (outage === undefined) return lines.join('\n')
  const [headline = '', ...rest] = outageLines(outage, canvas)
  return [headline, '', ...lines, '', ...rest].join('\n')
}

function upsTableLines(units: readonly UpsUnit[], canvas: Canvas): string[] {
  const titles = [
    ...['UPS', 'ON', 'FOR', 'CHARGE', 'LEFT'].map((title) => ({ title })),
    ...[
      { title: 'LOAD', dropPriority: 1 },
      { title: 'STATUS', dropPriority: 2 },
    ],
  ]
  const rows = units.map((unit) => [
    unit.name,
    { text: unit.supply, style: unit.supply === 'mains' ? ('green' as const) : ('red' as const) },
    unit.since === undefined ? '' : formatDurationText(unit.since.agoMs),
    formatUpsCharge(unit),
    unit.runtimeMs === undefined ? '' : formatDurationText(unit.runtimeMs),
    formatUpsLoad(unit),
    formatUpsFlags(unit),
  ])
  const unresponsiveUnits = units.filter(({ heard }) => !heard)
  return [
    ...renderTable(titles, rows, canvas),
    ...unresponsiveUnits.map(({ name, why }) =>
      wrap(`${name}: ${sanitizeLine(why ?? 'No reply.')}`, canvas.columns, '  '),
    ),
  ]
}

function outageLines(outage: UpsOutage, canvas: Canvas): string[] {
  const { paint, columns } = canvas
  const headline = describePowerOutage(outage)
  const stages = outage.stages.map((stage) => wrap(`  ${sanitizeLine(describeStageProgress(stage))}`, columns, '    '))
  const rows = outage.hosts.map(({ host, step, since, error }) => [
    host,
    step,
    formatDurationText(since.agoMs),
    error ?? '',
  ])
  const titles = [...['HOST', 'STEP', 'FOR'].map((title) => ({ title })), { title: 'LAST ERROR', isFreeText: true }]
  const timelineLines = outage.story
    .slice(-MAX_SHOWN_EVENTS)
    .map(({ at, sentence }) => wrap(`${formatClockTime(at)}  ${sanitizeLine(sentence)}`, columns, ' '.repeat(10)))
  return [
    paint('bold', wrap(headline, columns, '  ')),
    ...stages,
    '',
    ...renderTable(titles, rows, canvas),
    '',
    ...timelineLines,
  ]
}

/** Renders the reports of past power failures, newest first. */
export function renderUpsHistory({ ended }: UpsStatusResponse, { paint, columns }: Canvas): string {
  if (ended.length === 0) return 'No power failures have been recorded.'
  return ended
    .map(
      ({ started, report }) =>
        `${paint('bold', formatLocalTime(started))}\n${wrap(`  ${sanitizeLine(report ?? '')}`, columns, '  ')}`,
    )
    .join('\n\n')
}
