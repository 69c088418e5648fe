import type { NodeWatchdogStatusResponse } from '../../api/audit.ts'
import { describeNodeWatchdog } from '../../api/text/node-watchdog.ts'
import { formatClusterSuffix } from '../../core/format.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { sanitizeLine } from '../text/paint.ts'
import { findingLines } from './audit.ts'

/**
 * Renders the status of a node's watchdog device, including its clients, any request to arm or disarm it, and the audit
 * findings.
 */
export function renderNodeWatchdog(status: NodeWatchdogStatusResponse, canvas: Canvas): string {
  const { paint, columns } = canvas
  const title = sanitizeLine(`${status.node}${formatClusterSuffix(status.cluster, status.onlyNode)}`)
  const lines = [paint('bold', title) + (status.online === false ? paint('red', ' is offline') : '')]
  for (const [name, text] of describeNodeWatchdog(status)) {
    lines.push(wrap(`  ${name.padEnd(12)}${sanitizeLine(text)}`, columns, ' '.repeat(14)))
  }
  if (status.findings.length > 0) lines.push('')
  lines.push(...findingLines(status.findings, canvas))
  return lines.join('\n')
}
