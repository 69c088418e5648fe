import type { NodeWatchdogStatusAnswer } from '../../api/audit.ts'
import { nodeWatchdogFacts } from '../../api/words/node-watchdog.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { tame } from '../text/paint.ts'
import { findingLines } from './audit.ts'

/** Renders a node's watchdog: which process holds and feeds it, any pending request, and the risks. */
export function renderNodeWatchdog(status: NodeWatchdogStatusAnswer, canvas: Canvas): string {
  const { paint, columns } = canvas
  const title = `${tame(status.node)} in cluster ${tame(status.cluster)}`
  const lines = [paint('bold', title) + (status.online === false ? paint('red', ' is offline') : '')]
  for (const [name, words] of nodeWatchdogFacts(status)) {
    lines.push(wrap(`  ${name.padEnd(12)}${tame(words)}`, columns, ' '.repeat(14)))
  }
  if (status.findings.length > 0) lines.push('')
  lines.push(...findingLines(status.findings, canvas))
  return lines.join('\n')
}
