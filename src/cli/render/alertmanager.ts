import { formatDurationText } from '../../api/text/format.ts'
import type { AlertDestination, FindingWithPosition } from '../../clients/alertmanager/check.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Style, sanitizeLine } from '../text/paint.ts'

export type AlertmanagerReport = {
  readonly file: string
  readonly findings: readonly FindingWithPosition[]
  readonly deadMan: readonly AlertDestination[]
  readonly critical: readonly AlertDestination[]
  /** The receiver YAML to paste into the file, if one is needed. */
  readonly receiver?: string | undefined
}

const SEVERITY_STYLES: Readonly<Record<FindingWithPosition['severity'], Style>> = {
  error: 'red',
  warning: 'yellow',
  note: 'cyan',
}

/**
 * Renders each finding with its position, impact and remedy. It then shows where alerts are routed, and any receiver
 * YAML that the user should paste into the file.
 */
export function renderAlertmanagerReport(report: AlertmanagerReport, deadMan: string, canvas: Canvas): string {
  const { findings, file } = report
  const { paint, columns } = canvas
  const lines = findings.flatMap((finding) => findingLines(finding, file, canvas))
  if (lines.length > 0) lines.push('')
  lines.push(paint('bold', `${sanitizeLine(file)}: ${describeFindingCounts(findings)}`))
  lines.push(wrap(`  ${sanitizeLine(deadMan)} goes to ${describeRoutes(report.deadMan)}.`, columns, '  '))
  lines.push(wrap(`  A critical alert goes to ${describeRoutes(report.critical)}.`, columns, '  '))
  if (report.receiver !== undefined) {
    // The YAML is not wrapped, because that would make it invalid.
    lines.push(
      '',
      paint('bold', 'Paste this into the Alertmanager configuration, and add a token for each relay:'),
      '',
      report.receiver.trimEnd(),
    )
  }
  return lines.join('\n')
}

function findingLines(finding: FindingWithPosition, file: string, { paint, columns }: Canvas): string[] {
  const { severity, code, line, column, sentence, impact, remedy } = finding
  const location = line === undefined ? sanitizeLine(file) : `${sanitizeLine(file)}:${line}:${column}`
  return [
    wrap(
      `${location}: ${paint(SEVERITY_STYLES[severity], severity)} ${code}: ${sanitizeLine(sentence)}`,
      columns,
      '  ',
    ),
    wrap(`  Why: ${sanitizeLine(impact)}`, columns, '       '),
    wrap(`  Do:  ${sanitizeLine(remedy)}`, columns, '       '),
  ]
}

function describeFindingCounts(findings: readonly FindingWithPosition[]): string {
  const counts = (['error', 'warning', 'note'] as const).flatMap((severity) => {
    const count = findings.filter((finding) => finding.severity === severity).length
    return count === 0 ? [] : [`${count} ${severity}${count === 1 ? '' : 's'}`]
  })
  return counts.length === 0 ? 'no problems found' : counts.join(', ')
}

function describeRoutes(destinations: readonly AlertDestination[]): string {
  if (destinations.length === 0) return 'nobody'
  return destinations
    .map(({ receiver, notifies, everyMs }) => {
      if (receiver === '') return 'nobody'
      const note = notifies ? `repeated every ${formatDurationText(everyMs)}` : 'sends no notifications'
      return `${sanitizeLine(receiver)} (${note})`
    })
    .join(' and to ')
}

/** Returns the result of the check for `--json`. */
export function alertmanagerReportToJson({ file, findings, deadMan, critical, receiver }: AlertmanagerReport): object {
  return {
    file,
    ok: findings.every(({ severity }) => severity !== 'error'),
    findings: findings.map(({ code, severity, line, column, path, sentence, impact, remedy }) => ({
      code,
      severity,
      line,
      column,
      path: formatPath(path),
      sentence,
      why: impact,
      remedy,
    })),
    routes: { deadMan, critical },
    receiver,
  }
}

/** Formats a path like `route.routes[0].receiver`. */
function formatPath(path: FindingWithPosition['path']): string {
  return path.reduce<string>(
    (text, step) => `${text}${typeof step === 'number' ? `[${step}]` : text === '' ? step : `.${step}`}`,
    '',
  )
}
