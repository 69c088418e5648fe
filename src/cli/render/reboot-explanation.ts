import type { Reboot, RebootDiagnosisReport, RebootsResponse } from '../../api/reboots.ts'
import { formatDurationText, formatLocalTime } from '../../api/text/format.ts'
import {
  describeAlternativeCauses,
  formatConfidenceSuffix,
  formatDowntimeSuffix,
  LOG_SOURCE_LABELS,
} from '../../api/text/reboots.ts'
import { wrap, wrapLines } from '../../core/layout.ts'
import { getRebootAdvice } from '../../core/reboots/advice.ts'
import { getRebootSeverity, isExpectedReboot } from '../../core/reboots/severity.ts'
import type { RebootCause } from '../../core/reboots/types.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Style, sanitizeLine } from '../text/paint.ts'
import { renderTable } from '../text/table.ts'

/** At most this many earlier reboots are listed. */
const MAX_EARLIER_REBOOTS = 5

/**
 * Renders the cause of a reboot with its confidence level and supporting log lines. It also lists other possible causes
 * and any missing evidence.
 */
export function renderRebootExplanation(
  { cluster, onlyNode, node, host, reboots }: RebootsResponse,
  boot: number,
  canvas: Canvas,
): string {
  const reboot = reboots.find((candidate) => candidate.boot === boot)
  const { paint } = canvas
  if (reboot === undefined) return ''
  const names = [
    ...(onlyNode === undefined ? [`cluster ${cluster}`] : []),
    ...(host === undefined || host === node ? [] : [`host ${host}`]),
  ]
  const suffix = names.length === 0 ? '' : ` (${sanitizeLine(names.join(', '))})`
  const began = `rebooted ${formatDurationText(reboot.began.agoMs)} ago, at ${formatLocalTime(reboot.began.at)}`
  const heading = `${paint('bold', sanitizeLine(node))}${suffix} ${began}`
  const earlierReboots = reboots.filter((candidate) => candidate.boot < boot).slice(0, MAX_EARLIER_REBOOTS)
  const parts = [heading, ...verdictSections(reboot, canvas), ...earlierRebootsSection(earlierReboots, canvas)]
  return wrapLines(parts.join('\n\n'), canvas.columns)
}

/** Renders the cause of a reboot that was determined from log files. The time of the reboot is unknown in this case. */
export function renderRebootVerdict(node: string, verdict: RebootDiagnosisReport, canvas: Canvas): string {
  const parts = [
    `${canvas.paint('bold', sanitizeLine(node))}, from the supplied logs`,
    ...verdictSections(verdict, canvas),
  ]
  return wrapLines(parts.join('\n\n'), canvas.columns)
}

function verdictSections(verdict: RebootDiagnosisReport, { paint, columns }: Canvas): string[] {
  const line = (text: string) => `  ${wrap(sanitizeLine(text), columns === 0 ? 0 : columns - 2, '    ')}`
  const { cause, sentence, missing } = verdict
  const advice = getRebootAdvice(verdict)
  const sections: (readonly [string, readonly string[]])[] = [
    [
      'Cause',
      [
        `  ${paint(styleForCause(cause), cause)}${formatConfidenceSuffix(verdict)}${formatDowntimeSuffix(verdict)}`,
        line(sentence),
      ],
    ],
    ['Evidence', evidenceLines(verdict).map((text) => wrap(`  ${text}`, columns, '      '))],
    ['Possible causes', describeAlternativeCauses(verdict).map(line)],
    ['Missing', missing.map((item) => line(item))],
    ['To do', [line(advice.text), line(`docs/reboots.md#${advice.about}`)]],
  ]
  return sections
    .filter(([, lines]) => lines.length > 0)
    .map(([title, lines]) => [paint('bold', title), ...lines].join('\n'))
}

function styleForCause(cause: RebootCause): Style {
  if (isExpectedReboot({ cause })) return 'green'
  return getRebootSeverity({ cause }) === 'critical' ? 'red' : 'yellow'
}

function evidenceLines({ lines }: RebootDiagnosisReport): string[] {
  const width = Math.max(0, ...lines.map(({ source }) => LOG_SOURCE_LABELS[source].length))
  return lines.map(({ source, text }) => `${LOG_SOURCE_LABELS[source].padEnd(width)}  ${sanitizeLine(text)}`)
}

function earlierRebootsSection(reboots: readonly Reboot[], canvas: Canvas): string[] {
  if (reboots.length === 0) return []
  const columns = [
    { title: 'BOOT', alignRight: true },
    { title: 'STARTED' },
    { title: 'CAUSE' },
    { title: 'CONFIDENCE', dropPriority: 1 },
  ]
  const rows = reboots.map(({ boot, began, cause, confidence }) => [
    String(boot),
    formatLocalTime(began.at),
    { text: cause, style: styleForCause(cause) },
    confidence,
  ])
  const lines = renderTable(columns, rows, { ...canvas, columns: canvas.columns === 0 ? 0 : canvas.columns - 2 }).map(
    (text) => `  ${text}`,
  )
  return [[canvas.paint('bold', 'Earlier reboots'), ...lines].join('\n')]
}
