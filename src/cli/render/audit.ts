import type { AuditFinding } from '../../api/audit.ts'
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
  return [...lines, canvas.paint('bold', wrap(`Audit: ${counts(findings)}${hint}.`, canvas.columns, '  '))].join('\n')
}

const RANK: Readonly<Record<AuditFinding['severity'], number>> = { critical: 0, warning: 1, info: 2 }

export function findingLines(findings: readonly AuditFinding[], canvas: Canvas, all = true): string[] {
  const ordered = findings.toSorted((a, b) => RANK[a.severity] - RANK[b.severity])
  const groups = Map.groupBy(ordered, ({ severity, code, why }) => [severity, code, why].join('\n'))
  return [...groups.values()].flatMap((those) => groupLines(those, canvas, all))
}

function groupLines(those: readonly AuditFinding[], { paint, columns }: Canvas, all: boolean): string[] {
  const [found] = those
  if (found === undefined) return []
  const { severity, code, why } = found
  const titles = those.map(({ cluster, node, sentence }) => {
    const place = node === undefined ? (cluster ?? '') : `${cluster}/${node}`
    const where = place === '' ? '' : `${tame(place)} `
    return wrap(`${paint(STYLES[severity], severity)} ${where}${code}: ${tame(sentence)}`, columns, '  ')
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

function counts(findings: readonly AuditFinding[]): string {
  const words = (['critical', 'warning', 'info'] as const).flatMap((severity) => {
    const count = findings.filter((found) => found.severity === severity).length
    return count === 0 ? [] : [`${count} ${severity === 'warning' && count > 1 ? 'warnings' : severity}`]
  })
  return words.length === 0 ? 'no findings' : words.join(', ')
}
