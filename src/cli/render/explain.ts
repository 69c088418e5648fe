import type { HostReport } from '../../api/status.ts'
import {
  describeFailedProbeRounds,
  describeHostPower,
  isHostHealthy,
  listBlockingGuards,
  PROBE_RESULT_LABELS,
} from '../../api/text/explain.ts'
import { appendDeadline, formatDurationText } from '../../api/text/format.ts'
import { describePowerRequests } from '../../api/text/power.ts'
import { describePresence } from '../../api/text/presence.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { sanitizeLine, VERDICT_STYLE } from '../text/paint.ts'
import { renderTable } from '../text/table.ts'
import { operationLines } from './power.ts'

const RESULT_STYLE = { life: 'green', silence: 'red', 'probe-broken': 'yellow' } as const

/**
 * Renders a host's state and the watchdog's next step. The details follow: blocking safety guards, probe results and
 * power state.
 */
export function renderExplanation(report: HostReport, canvas: Canvas, allGuards = false): string {
  const { paint, columns } = canvas
  const innerCanvas = { paint, columns: columns === 0 ? 0 : columns - 2 }
  const line = (text: string) => `  ${wrap(text, innerCanvas.columns, '    ')}`
  const blockingGuards = listBlockingGuards(report, allGuards)
  const passedGuards = allGuards ? report.guards.filter(({ holds }) => !holds) : []
  const sections: (readonly [string, readonly string[]])[] = [
    [
      'Guards blocking a power cycle',
      blockingGuards.map(({ code, sentence }) => line(`${paint('yellow', code)}: ${sanitizeLine(sentence)}`)),
    ],
    [
      'In progress',
      report.operations.flatMap((operation) => operationLines(operation, innerCanvas).map((text) => `  ${text}`)),
    ],
    ['Evidence', probeResultLines(report, innerCanvas).map((text) => `  ${text}`)],
    ['Power', describeHostPower(report).map(line)],
    ['Requests', describePowerRequests(report.requests).map(line)],
    [
      'Guards that are not blocking',
      passedGuards.map(({ code, sentence }) => line(`${paint('dim', code)}: ${sanitizeLine(sentence)}`)),
    ],
  ]
  return [
    hostHeading(report, canvas),
    ...sections
      .filter(([, lines]) => lines.length > 0)
      .map(([title, lines]) => [paint('bold', title), ...lines].join('\n')),
  ].join('\n\n')
}

function hostHeading({ host, onlyNode }: HostReport, { paint, columns }: Canvas): string {
  const since = host.since === undefined ? '' : ` for ${formatDurationText(host.since.agoMs)}`
  const verdict = paint(VERDICT_STYLE[host.verdict], host.verdict)
  const clusterSuffix = onlyNode === undefined ? `, cluster ${host.cluster}` : ''
  const next = host.next === undefined ? 'No information yet.' : appendDeadline(host.next.sentence, host.next.due)
  return [
    wrap(
      `${paint('bold', host.name)} ${since === '' ? 'is' : 'has been'} ${verdict}${since} (${host.address}${clusterSuffix}).`,
      columns,
      '  ',
    ),
    ...describePresence(host).map((text) => wrap(`State: ${text}.`, columns, '  ')),
    ...(isHostHealthy(host) && host.next?.due === undefined
      ? []
      : [wrap(`Next: ${sanitizeLine(next)}`, columns, '  ')]),
  ].join('\n')
}

function probeResultLines({ host }: HostReport, canvas: Canvas): string[] {
  const columns = [
    { title: 'PROBE' },
    { title: 'RESULT' },
    { title: 'PROVES', dropPriority: 2 },
    { title: 'CHECKED', alignRight: true, dropPriority: 1 },
    { title: 'DETAIL', isFreeText: true },
  ]
  const rows = host.probes.map(({ name, says, detail, proves, asked }) => [
    name,
    says === undefined ? 'not run yet' : { text: PROBE_RESULT_LABELS[says], style: RESULT_STYLE[says] },
    proves,
    asked === undefined ? '' : `${formatDurationText(asked.agoMs)} ago`,
    detail ?? '',
  ])
  return [
    ...renderTable(columns, rows, canvas),
    ...describeFailedProbeRounds(host).map((text) => wrap(text, canvas.columns, '  ')),
  ]
}
