import { durationText, list } from '../phrase.ts'
import { elapsedMs } from '../time.ts'
import { finding } from './finding.ts'
import type { AuditedCluster, AuditFinding } from './types.ts'

const REARM_OVERDUE_MS = 900_000

/** Reports HA that is disarmed, whether by the watchdog or not, and nodes that are overdue to be armed again. */
export function disarmFindings({ cluster, model, disarmed }: AuditedCluster): readonly AuditFinding[] {
  const about = { cluster }
  const late = disarmed.filter(
    (row) => row.goal === 'armed' && model !== undefined && elapsedMs(row.since, model.at) > REARM_OVERDUE_MS,
  )
  const found = late.map((row) =>
    finding(
      'rearm-overdue',
      `${row.node} should have been re-armed ${durationText(elapsedMs(row.since, model?.at ?? row.since))} ago: ${row.note}`,
      'The watchdog keeps retrying. See proxmox-watchdog proxmox check, or run ha-manager crm-command arm-ha on a node.',
      { cluster, node: row.node },
    ),
  )
  const ha = model?.ha?.value
  if (ha?.armed !== 'disarmed' && ha?.armed !== 'disarming') return found
  const ours = disarmed.filter(({ goal }) => goal === 'disarmed')
  const timed = ours.filter(({ rearmAt }) => rearmAt !== undefined)
  if (late.length > 0 && ours.length === 0) return found
  if (ours.length === 0) {
    const sentence = `HA is ${ha.armed} in cluster ${cluster}. The watchdog did not disarm it and will not arm it again.`
    return [
      ...found,
      finding('ha-disarmed', sentence, 'When the work is done, run proxmox-watchdog node-watchdog arm NODE.', about),
    ]
  }
  const who = list([...new Set(ours.map(({ by, node }) => `${by} (${node})`))])
  const left = timed.map(({ rearmAt }) => (rearmAt && model ? elapsedMs(model.at, rearmAt) : 0))
  const until = ours.length > timed.length ? 'permanently' : `for another ${durationText(Math.max(...left, 0))}`
  const sentence = `HA in cluster ${cluster} is ${ha.armed} ${until}, as requested by ${who}.`
  const severity = ours.length > timed.length ? ('warning' as const) : ('info' as const)
  return [
    ...found,
    finding('ha-disarmed', sentence, 'To arm it now, run proxmox-watchdog node-watchdog arm NODE.', {
      ...about,
      severity,
    }),
  ]
}
