import { withBothNames } from '../../api/former-names.ts'
import { durationText } from '../../api/words/format.ts'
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
 * Renders each finding with its position, impact and remedy, followed by the alert routes and the receiver to paste.
 */
export function renderCheck(checked: AlertmanagerReport, deadMan: string, canvas: Canvas): string {
  const { findings, file } = checked
  const { paint, columns } = canvas
  const lines = findings.flatMap((found) => findingLines(found, file, canvas))
  if (lines.length > 0) lines.push('')
  lines.push(paint('bold', `${sanitizeLine(file)}: ${describeFindingCounts(findings)}`))
  lines.push(wrap(`  ${sanitizeLine(deadMan)} goes to ${describeRoutes(checked.deadMan)}.`, columns, '  '))
  lines.push(wrap(`  A critical alert goes to ${describeRoutes(checked.critical)}.`, columns, '  '))
  if (checked.receiver !== undefined) {
    // The YAML is not wrapped, because that would make it invalid.
    lines.push(
      '',
      paint('bold', 'Paste this into the file, with a token for each relay:'),
      '',
      checked.receiver.trimEnd(),
    )
  }
  return lines.join('\n')
}

function findingLines(found: FindingWithPosition, file: string, { paint, columns }: Canvas): string[] {
  const { severity, code, line, column, sentence, why, remedy } = found
  const place = line === undefined ? sanitizeLine(file) : `${sanitizeLine(file)}:${line}:${column}`
  return [
    wrap(`${place}: ${paint(SEVERITY_STYLES[severity], severity)} ${code}: ${sanitizeLine(sentence)}`, columns, '  '),
    wrap(`  Why: ${sanitizeLine(why)}`, columns, '       '),
    wrap(`  Do:  ${sanitizeLine(remedy)}`, columns, '       '),
  ]
}

function describeFindingCounts(findings: readonly FindingWithPosition[]): string {
  const words = (['error', 'warning', 'note'] as const).flatMap((severity) => {
    const count = findings.filter((found) => found.severity === severity).length
    return count === 0 ? [] : [`${count} ${severity}${count === 1 ? '' : 's'}`]
  })
  return words.length === 0 ? 'no problems found' : words.join(', ')
}

function describeRoutes(ways: readonly AlertDestination[]): string {
  if (ways.length === 0) return 'nobody'
  return ways
    .map(({ receiver, tellsSomebody, everyMs }) => {
      if (receiver === '') return 'nobody'
      const remark = tellsSomebody ? `repeated every ${durationText(everyMs)}` : 'sends no notifications'
      return `${sanitizeLine(receiver)} (${remark})`
    })
    .join(' and to ')
}

/** Returns the result of the check for `--json`. */
export function checkAsJson({ file, findings, deadMan, critical, receiver }: AlertmanagerReport): object {
  return withBothNames('alertmanager check --json', {
    file,
    ok: findings.every(({ severity }) => severity !== 'error'),
    findings: findings.map(({ code, severity, line, column, path, sentence, why, remedy }) => ({
      code,
      severity,
      line,
      column,
      path: formatPath(path),
      sentence,
      why,
      remedy,
    })),
    routes: { deadMan, critical },
    receiver,
  })
}

/** Formats a path like `route.routes[0].receiver`. */
function formatPath(path: FindingWithPosition['path']): string {
  return path.reduce<string>(
    (text, step) => `${text}${typeof step === 'number' ? `[${step}]` : text === '' ? step : `.${step}`}`,
    '',
  )
}
