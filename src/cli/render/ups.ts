import type { UpsOutage, UpsStatusResponse, UpsUnit } from '../../api/ups.ts'
import { clockTime, localTime } from '../../api/words/format.ts'
import {
  describeStageProgress,
  formatUpsCharge,
  formatUpsFlags,
  formatUpsLoad,
  NO_UPS,
  outageSentence,
} from '../../api/words/ups.ts'
import { wrap } from '../../core/layout.ts'
import { durationText } from '../../core/phrase.ts'
import type { Canvas } from '../text/canvas.ts'
import { sanitizeLine } from '../text/paint.ts'
import { table } from '../text/table.ts'

const MAX_SHOWN_EVENTS = 8

/** Renders one line per UPS. During a power failure it also shows the progress of every host. */
export function renderUps({ configured, units, outage }: UpsStatusResponse, canvas: Canvas): string {
  if (!configured) return NO_UPS
  const lines = upsTableLines(units, canvas)
  if (outage === undefined) return lines.join('\n')
  const [head = '', ...rest] = outageLines(outage, canvas)
  return [head, '', ...lines, '', ...rest].join('\n')
}

function upsTableLines(units: readonly UpsUnit[], canvas: Canvas): string[] {
  const titles = [
    ...['UPS', 'ON', 'FOR', 'CHARGE', 'LEFT'].map((title) => ({ title })),
    ...[
      { title: 'LOAD', spare: 1 },
      { title: 'STATUS', spare: 2 },
    ],
  ]
  const rows = units.map((unit) => [
    unit.name,
    { text: unit.supply, style: unit.supply === 'mains' ? ('green' as const) : ('red' as const) },
    unit.since === undefined ? '' : durationText(unit.since.agoMs),
    formatUpsCharge(unit),
    unit.runtimeMs === undefined ? '' : durationText(unit.runtimeMs),
    formatUpsLoad(unit),
    formatUpsFlags(unit),
  ])
  const unresponsive = units.filter(({ heard }) => !heard)
  return [
    ...table(titles, rows, canvas),
    ...unresponsive.map(({ name, why }) => wrap(`${name}: ${sanitizeLine(why ?? 'No reply.')}`, canvas.columns, '  ')),
  ]
}

function outageLines(outage: UpsOutage, canvas: Canvas): string[] {
  const { paint, columns } = canvas
  const head = outageSentence(outage)
  const stages = outage.stages.map((stage) => wrap(`  ${sanitizeLine(describeStageProgress(stage))}`, columns, '    '))
  const rows = outage.hosts.map(({ host, step, since, error }) => [host, step, durationText(since.agoMs), error ?? ''])
  const titles = [...['HOST', 'STEP', 'FOR'].map((title) => ({ title })), { title: 'LAST ERROR', prose: true }]
  const story = outage.story
    .slice(-MAX_SHOWN_EVENTS)
    .map(({ at, sentence }) => wrap(`${clockTime(at)}  ${sanitizeLine(sentence)}`, columns, ' '.repeat(10)))
  return [paint('bold', wrap(head, columns, '  ')), ...stages, '', ...table(titles, rows, canvas), '', ...story]
}

/** Renders the reports of past power failures, newest first. */
export function renderUpsHistory({ ended }: UpsStatusResponse, { paint, columns }: Canvas): string {
  if (ended.length === 0) return 'No power failures have been recorded.'
  return ended
    .map(
      ({ started, report }) =>
        `${paint('bold', localTime(started))}\n${wrap(`  ${sanitizeLine(report ?? '')}`, columns, '  ')}`,
    )
    .join('\n\n')
}
