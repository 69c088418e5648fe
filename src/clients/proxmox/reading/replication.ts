import type { ReplicationStatus } from '../../../core/cluster/types.ts'
import {
  asBoolean,
  asRows,
  asText,
  maybeLine,
  maybeText,
  numberOrZero,
  optional,
  type Row,
} from '../../../core/lenient-parse.ts'

/**
 * Parses `GET /nodes/{node}/replication`, which lists the jobs that replicate from that node. A job's timestamps are 0
 * until its first run. Disabled jobs are included with their last results (PVE/API2/Replication.pm, pve-manager 7.4 to
 * 9.2).
 */
export function readReplication(data: unknown): readonly ReplicationStatus[] | undefined {
  return asRows(data)?.flatMap((row) => {
    const id = maybeText(row.id)
    if (id === undefined) return []
    const job: ReplicationStatus = {
      id,
      guest: numberOrZero(row.guest ?? id.split('-')[0]),
      source: asText(row.source),
      target: asText(row.target),
      type: maybeText(row.type) ?? 'local',
      lastSyncS: numberOrZero(row.last_sync),
      lastTryS: numberOrZero(row.last_try),
      nextSyncS: numberOrZero(row.next_sync),
      failures: numberOrZero(row.fail_count),
      durationS: numberOrZero(row.duration),
      ...optional('error', maybeLine(row.error)),
      ...optional('schedule', maybeText(row.schedule)),
      ...(numberOrZero(row.pid) > 0 && { isRunning: true }),
      ...optional('idle', idleReason(row)),
    }
    return [job]
  })
}

/**
 * Returns why a replication job is not running, or undefined if it is active. If `remove_job` is set (to `local` or
 * `full`), Proxmox removes the job's copies and then deletes the job.
 */
function idleReason(row: Row): ReplicationStatus['idle'] {
  if (maybeText(row.remove_job) !== undefined) return 'being removed'
  return asBoolean(row.disable) ? 'disabled' : undefined
}
