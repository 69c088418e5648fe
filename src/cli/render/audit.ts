import type { AuditFinding } from '../../api/audit.ts'
import { findingCounts, findingGroups, placeOf } from '../../api/words/audit.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Style, tame } from '../text/paint.ts'

const STYLES: Readonly<Record<AuditFinding['severity'], Style>> = { critical: 'red', warning: 'yellow', info: 'cyan' }

/**
 * Each finding with why it matters and what to do, the worst first, and how many there are. What is the same on several
 * nodes is explained once. Findings of severity info need no action: they are explained only with `all`.
 */
export function renderAudit(findings: readonly AuditFinding[], canvas: Canvas, all = false): string {
  const lines = findingLines(findings, canvas, all)
  const hint = !all && findings.some(({ severity }) => severity === 'info') ? ' (explained with --all)' : ''
  if (lines.length > 0) lines.push('')
  return [...lines, canvas.paint('bold', wrap(`Audit: ${findingCounts(findings)}${hint}.`, canvas.columns, '  '))].join(
    '\n',
  )
}

export function findingLines(findings: readonly AuditFinding[], canvas: Canvas, all = true): string[] {
  return findingGroups(findings).flatMap((those) => groupLines(those, canvas, all))
}

function groupLines(those: readonly AuditFinding[], { paint, columns }: Canvas, all: boolean): string[] {
  const [found] = those
  if (found === undefined) return []
  const { severity, code, why } = found
  const titles = those.map((finding) => {
    const place = placeOf(finding)
    const where = place === '' ? '' : `${tame(place)} `
    return wrap(`${paint(STYLES[severity], severity)} ${where}${code}: ${tame(finding.sentence)}`, columns, '  ')
  })
  if (severity === 'info' && !all) return titles
  // A remedy may name its node.
  const remedies = new Set(those.map(({ remedy }) => remedy))
  return [
    ...titles,
    wrap(`  Why: ${tame(why)}`, columns, '       '),
    ...[...remedies].map((remedy) => wrap(`  Do:  ${tame(remedy)}`, columns, '       ')),
  ]
}
