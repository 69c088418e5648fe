import { formatDurationText, formatList } from '../format.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import { elapsedMs } from '../time.ts'
import type { AuditedCluster } from './types.ts'

const REARM_OVERDUE_MS = 900_000

/**
 * Returns a finding if HA is disarmed in the cluster, regardless of who disarmed it. Also returns a finding for each
 * node that should have been re-armed by now.
 */
export function disarmedHaFindings({ cluster, model, disarmed }: AuditedCluster): readonly Risk[] {
  const scope = { cluster }
  const overdueRows = disarmed.filter(
    (row) => row.goal === 'armed' && model !== undefined && elapsedMs(row.since, model.at) > REARM_OVERDUE_MS,
  )
  const found = overdueRows.map((row) =>
    createRisk(
      'rearm-overdue',
      `${row.node} should have been re-armed ${formatDurationText(elapsedMs(row.since, model?.at ?? row.since))} ago: ${row.note}`,
      { cluster, node: row.node },
    ),
  )
  const ha = model?.ha?.value
  if (ha?.armed !== 'disarmed' && ha?.armed !== 'disarming') return found
  const disarmedRows = disarmed.filter(({ goal }) => goal === 'disarmed')
  const timedRows = disarmedRows.filter(({ rearmAt }) => rearmAt !== undefined)
  if (overdueRows.length > 0 && disarmedRows.length === 0) return found
  if (disarmedRows.length === 0) {
    const sentence = `HA is ${ha.armed} in cluster ${cluster}. The watchdog did not disarm it and will not re-arm it.`
    return [...found, createRisk('ha-disarmed', sentence, scope)]
  }
  const requesters = formatList([...new Set(disarmedRows.map(({ by, node }) => `${by} (${node})`))])
  const remainingTimesMs = timedRows.map(({ rearmAt }) => (rearmAt && model ? elapsedMs(model.at, rearmAt) : 0))
  const durationPhrase =
    disarmedRows.length > timedRows.length
      ? 'permanently'
      : `for another ${formatDurationText(Math.max(...remainingTimesMs, 0))}`
  const sentence = `HA in cluster ${cluster} is ${ha.armed} ${durationPhrase}, as requested by ${requesters}.`
  const severity = disarmedRows.length > timedRows.length ? ('warning' as const) : ('info' as const)
  return [
    ...found,
    createRisk('ha-disarmed', sentence, {
      ...scope,
      severity,
      remedy: 'To arm it now, run `proxmox-watchdog node-watchdog arm NODE`.',
    }),
  ]
}
