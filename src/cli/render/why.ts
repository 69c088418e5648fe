import type { Reboot, Reboots, RebootVerdictReport } from '../../api/reboots.ts'
import { localTime, spell } from '../../api/words/format.ts'
import { couldBe, downFor, howSure, SOURCES } from '../../api/words/why.ts'
import { wrap, wrapLines } from '../../core/layout.ts'
import { ADVICE } from '../../core/reboots/advice.ts'
import type { RebootCause } from '../../core/reboots/types.ts'
import { isExpected, severityOf } from '../../core/reboots/weight.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Style, tame } from '../text/paint.ts'
import { table } from '../text/table.ts'

/** At most this many earlier reboots are listed. */
const MAX_EARLIER = 5

/** Renders the cause of a reboot with its confidence, the evidence, the alternative causes and the missing evidence. */
export function renderWhy({ cluster, node, host, reboots }: Reboots, boot: number, canvas: Canvas): string {
  const reboot = reboots.find((each) => each.boot === boot)
  const { paint } = canvas
  if (reboot === undefined) return ''
  const name = host === undefined || host === node ? '' : `, host ${host}`
  const began = `rebooted ${spell(reboot.began.agoMs)} ago, at ${localTime(reboot.began.at)}`
  const heading = `${paint('bold', tame(node))} (cluster ${tame(cluster)}${tame(name)}) ${began}`
  const earlier = reboots.filter((each) => each.boot < boot).slice(0, MAX_EARLIER)
  const parts = [heading, ...verdictSections(reboot, canvas), ...earlierSection(earlier, canvas)]
  return wrapLines(parts.join('\n\n'), canvas.columns)
}

/** Renders a verdict that was derived from log files, for which the time of the reboot is unknown. */
export function renderVerdict(node: string, verdict: RebootVerdictReport, canvas: Canvas): string {
  const parts = [`${canvas.paint('bold', tame(node))}, from the given files`, ...verdictSections(verdict, canvas)]
  return wrapLines(parts.join('\n\n'), canvas.columns)
}

function verdictSections(verdict: RebootVerdictReport, { paint, columns }: Canvas): string[] {
  const line = (text: string) => `  ${wrap(tame(text), columns === 0 ? 0 : columns - 2, '    ')}`
  const { cause, sentence, missing } = verdict
  const sections: (readonly [string, readonly string[]])[] = [
    ['Cause', [`  ${paint(styleOf(cause), cause)}${howSure(verdict)}${downFor(verdict)}`, line(sentence)]],
    ['Evidence', shownBy(verdict).map((text) => wrap(`  ${text}`, columns, '      '))],
    ['Could be', couldBe(verdict).map(line)],
    ['Missing', missing.map((each) => line(each))],
    ['To do', [line(ADVICE[cause]), line(`docs/reboots.md#${cause}`)]],
  ]
  return sections
    .filter(([, lines]) => lines.length > 0)
    .map(([title, lines]) => [paint('bold', title), ...lines].join('\n'))
}

function styleOf(cause: RebootCause): Style {
  if (isExpected({ cause })) return 'green'
  return severityOf({ cause }) === 'critical' ? 'red' : 'yellow'
}

function shownBy({ lines }: RebootVerdictReport): string[] {
  const width = Math.max(0, ...lines.map(({ source }) => SOURCES[source].length))
  return lines.map(({ source, text }) => `${SOURCES[source].padEnd(width)}  ${tame(text)}`)
}

function earlierSection(reboots: readonly Reboot[], canvas: Canvas): string[] {
  if (reboots.length === 0) return []
  const columns = [
    { title: 'BOOT', right: true },
    { title: 'STARTED' },
    { title: 'CAUSE' },
    { title: 'CONFIDENCE', spare: 1 },
  ]
  const rows = reboots.map(({ boot, began, cause, confidence }) => [
    String(boot),
    localTime(began.at),
    { text: cause, style: styleOf(cause) },
    confidence,
  ])
  const lines = table(columns, rows, { ...canvas, columns: canvas.columns === 0 ? 0 : canvas.columns - 2 }).map(
    (text) => `  ${text}`,
  )
  return [[canvas.paint('bold', 'Earlier'), ...lines].join('\n')]
}
