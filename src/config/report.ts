import { isHumanFacing } from '../core/alerts/policy.ts'
import type { ConfigFinding } from './checks/finding.ts'
import type { ParsedChannel } from './schema/channels.ts'
import type { ParsedFile } from './schema/configuration.ts'

type Channels = readonly Pick<ParsedChannel, 'name' | 'type' | 'sends'>[]

/**
 * Returns the channel that gets the weekly report. One that feeds a program is chosen only if there is no other channel.
 * Alertmanager takes nothing but alerts.
 */
export function findReportChannel(report: ParsedFile['report'], channels: Channels): string | undefined {
  const candidates = channels.filter(({ name, type }) => type !== 'alertmanager' && (report?.channel ?? name) === name)
  return (candidates.find(({ type, sends }) => isHumanFacing(type, sends)) ?? candidates[0])?.name
}

export function checkReportSection(report: ParsedFile['report'], channels: Channels): ConfigFinding[] {
  if (report?.channel === undefined || findReportChannel(report, channels) !== undefined) return []
  const names = channels.filter(({ type }) => type !== 'alertmanager').map(({ name }) => name)
  const message = `expected a channel other than Alertmanager; configured: ${names.join(', ') || 'none'}`
  return [{ path: ['report', 'channel'], message }]
}
