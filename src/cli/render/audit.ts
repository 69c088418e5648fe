import type { AuditFinding } from '../../api/audit.ts'
import { formatFindingCounts, formatFindingLocation, groupFindings } from '../../api/text/audit.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { SEVERITY_STYLE, sanitizeLine } from '../text/paint.ts'

/**
 * Renders the findings with their impact and remedy, most severe first, followed by a count. A finding shared by
 * several nodes is explained once. Informational findings need no action, so they are explained only if `all` is true.
 */
export function renderAudit(findings: readonly AuditFinding[], canvas: Canvas, all = false): string {
  const lines = findingLines(findings, canvas, all)
  const hint = !all && findings.some(({ severity }) => severity === 'info') ? ' (explained with --all)' : ''
  if (lines.length > 0) lines.push('')
  return [
    ...lines,
    canvas.paint('bold', wrap(`Audit: ${formatFindingCounts(findings)}${hint}.`, canvas.columns, '  ')),
  ].join('\n')
}

export function findingLines(findings: readonly AuditFinding[], canvas: Canvas, all = true): string[] {
  return groupFindings(findings).flatMap((group) => findingGroupLines(group, canvas, all))
}

function findingGroupLines(group: readonly AuditFinding[], { paint, columns }: Canvas, all: boolean): string[] {
  const [first] = group
  if (first === undefined) return []
  const { severity, code, why, accepted } = first
  const titles = group.map((finding) => {
    const location = formatFindingLocation(finding)
    const locationPrefix = location === '' ? '' : `${sanitizeLine(location)} `
    return wrap(
      `${paint(SEVERITY_STYLE[severity] ?? 'cyan', severity)} ${locationPrefix}${code}${accepted ? ' (accepted)' : ''}: ${sanitizeLine(finding.sentence)}`,
      columns,
      '  ',
    )
  })
  if ((severity === 'info' || accepted) && !all) return titles
  // Findings with the same explanation can have different remedies, because a remedy may include the node name.
  const remedies = new Set(group.map(({ remedy }) => remedy))
  return [
    ...titles,
    wrap(`  Why: ${sanitizeLine(why)}`, columns, '       '),
    ...[...remedies].map((remedy) => wrap(`  Do:  ${sanitizeLine(remedy)}`, columns, '       ')),
  ]
}
