import { formatLocalTime } from '../../api/text/format.ts'
import { wrap } from '../../core/layout.ts'
import type { HostPlan, Plan } from '../../core/plan/plan.ts'
import { HEALTHY_HOST_NEXT_STEP } from '../../core/recovery/explain.ts'
import type { Canvas } from '../text/canvas.ts'
import { sanitizeLine, VERDICT_STYLE } from '../text/paint.ts'

/** Reports whether a host is up and has no action pending. */
const isHealthy = ({ verdict, next }: HostPlan) => verdict === 'up' && next.sentence === HEALTHY_HOST_NEXT_STEP

/** Renders the planned actions and their reasons for each host, followed by the watchdog's next step. */
export function renderPlan(plan: Plan, canvas: Canvas): string {
  const { paint } = canvas
  const time = formatLocalTime(new Date(plan.at.wallMs).toISOString())
  const healthyHosts = plan.hosts.filter(isHealthy).map(({ host }) => host)
  const lines = [paint('bold', `State at ${time}, mode ${plan.mode}`), '']
  for (const host of plan.hosts) if (!isHealthy(host)) lines.push(...hostLines(host, canvas))
  if (healthyHosts.length > 0)
    lines.push(labelledLine(paint('green', 'healthy'), 'healthy  ', healthyHosts.join(', '), canvas))
  lines.push('', paint('bold', 'Next step'))
  if (plan.events.length === 0 && plan.does.length === 0) lines.push('  No events or actions.')
  for (const { severity, sentence } of plan.events)
    lines.push(indentedLine('event', `${severity}: ${sentence}`, canvas))
  for (const sentence of plan.does) lines.push(indentedLine('action', `${sentence}.`, canvas))
  if (plan.againInMs !== undefined && plan.againInMs < 1000)
    lines.push('  The watchdog would re-evaluate its state immediately.')
  return lines.join('\n')
}

function hostLines({ verdict, sentence, refusals, next }: HostPlan, canvas: Canvas): string[] {
  const name = canvas.paint(VERDICT_STYLE[verdict], verdict)
  return [
    labelledLine(name, verdict.padEnd(9), sentence, canvas),
    ...refusals.map((refusal) => indentedLine('held', `${refusal.code}: ${refusal.sentence}`, canvas)),
    indentedLine('next', next.sentence, canvas),
  ]
}

function indentedLine(label: string, text: string, canvas: Canvas): string {
  return labelledLine(`  ${label}`, `  ${label.padEnd(7)}`, text, canvas)
}

/**
 * Renders a label followed by wrapped text. `styledLabel` is the label to print, and may contain colour codes.
 * `paddedLabel` is the same label without colours, padded with spaces to the column where the text starts.
 */
function labelledLine(styledLabel: string, paddedLabel: string, text: string, { columns }: Canvas): string {
  const padding = ' '.repeat(paddedLabel.length - paddedLabel.trimEnd().length)
  return wrap(styledLabel + padding + sanitizeLine(text), columns, ' '.repeat(paddedLabel.length))
}
