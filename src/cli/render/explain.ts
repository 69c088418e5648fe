import type { HostReport } from '../../api/status.ts'
import {
  blockingGuardsOf,
  describeFailedRounds,
  isHealthy,
  PROBE_RESULTS,
  powerSentences,
} from '../../api/words/explain.ts'
import { appendDeadline, durationText } from '../../api/words/format.ts'
import { requestLines } from '../../api/words/power.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { VERDICT_STYLE } from '../text/paint.ts'
import { table } from '../text/table.ts'
import { operationLines } from './power.ts'

const RESULT_STYLE = { life: 'green', silence: 'red', 'probe-broken': 'yellow' } as const

/**
 * Renders a host's state and the next step, followed by the blocking guards, probe results and power state that explain
 * them.
 */
export function renderExplanation(report: HostReport, canvas: Canvas, allGuards = false): string {
  const { paint, columns } = canvas
  const inside = { paint, columns: columns === 0 ? 0 : columns - 2 }
  const line = (text: string) => `  ${wrap(text, inside.columns, '    ')}`
  const holding = blockingGuardsOf(report, allGuards)
  const passed = allGuards ? report.guards.filter(({ holds }) => !holds) : []
  const sections: (readonly [string, readonly string[]])[] = [
    [
      'Guards blocking a power cycle',
      holding.map(({ code, sentence }) => line(`${paint('yellow', code)}: ${sentence}`)),
    ],
    [
      'In progress',
      report.operations.flatMap((operation) => operationLines(operation, inside).map((text) => `  ${text}`)),
    ],
    ['Evidence', probeResultLines(report, inside).map((text) => `  ${text}`)],
    ['Power', powerSentences(report).map(line)],
    ['Requests', requestLines(report.requests).map(line)],
    ['Guards that are not blocking', passed.map(({ code, sentence }) => line(`${paint('dim', code)}: ${sentence}`))],
  ]
  return [
    hostHeading(report, canvas),
    ...sections
      .filter(([, lines]) => lines.length > 0)
      .map(([title, lines]) => [paint('bold', title), ...lines].join('\n')),
  ].join('\n\n')
}

function hostHeading({ host }: HostReport, { paint, columns }: Canvas): string {
  const since = host.since === undefined ? '' : ` for ${durationText(host.since.agoMs)}`
  const verdict = paint(VERDICT_STYLE[host.verdict], host.verdict)
  const next = host.next === undefined ? 'No information yet.' : appendDeadline(host.next.sentence, host.next.due)
  return [
    wrap(
      `${paint('bold', host.name)} ${since === '' ? 'is' : 'has been'} ${verdict}${since} (${host.address}, cluster ${host.cluster}).`,
      columns,
      '  ',
    ),
    ...(isHealthy(host) && host.next?.due === undefined ? [] : [wrap(`Next: ${next}`, columns, '  ')]),
  ].join('\n')
}

function probeResultLines({ host }: HostReport, canvas: Canvas): string[] {
  const columns = [
    { title: 'PROBE' },
    { title: 'RESULT' },
    { title: 'PROVES', spare: 2 },
    { title: 'CHECKED', right: true, spare: 1 },
    { title: 'DETAIL', prose: true },
  ]
  const rows = host.probes.map(({ name, says, detail, proves, asked }) => [
    name,
    says === undefined ? 'not run yet' : { text: PROBE_RESULTS[says], style: RESULT_STYLE[says] },
    proves,
    asked === undefined ? '' : `${durationText(asked.agoMs)} ago`,
    detail ?? '',
  ])
  return [
    ...table(columns, rows, canvas),
    ...describeFailedRounds(host).map((text) => wrap(text, canvas.columns, '  ')),
  ]
}
