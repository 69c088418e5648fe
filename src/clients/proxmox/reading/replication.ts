import type { Replication } from '../../../core/cluster/types.ts'
import { flag, maybeText, number, optional, type Row, rows, text } from '../../../core/loose.ts'

/**
 * Parses `GET /nodes/{node}/replication`, which lists the jobs whose source is that node. Times are 0 before the first
 * run. Disabled jobs are included with their last results (PVE/API2/Replication.pm, pve-manager 7.4 to 9.2).
 */
export function readReplication(data: unknown): readonly Replication[] | undefined {
  return rows(data)?.flatMap((row) => {
    const id = maybeText(row.id)
    if (id === undefined) return []
    const job: Replication = {
      id,
      guest: number(row.guest ?? id.split('-')[0]),
      source: text(row.source),
      target: text(row.target),
      type: maybeText(row.type) ?? 'local',
      lastSyncS: number(row.last_sync),
      lastTryS: number(row.last_try),
      nextSyncS: number(row.next_sync),
      failures: number(row.fail_count),
      durationS: number(row.duration),
      ...optional('error', maybeText(row.error)),
      ...optional('schedule', maybeText(row.schedule)),
      ...optional('idle', idleReason(row)),
    }
    return [job]
  })
}

/**
 * Returns why a job does not run. If `remove_job` is set (`local` or `full`), the job is deleted once its copies are
 * removed.
 */
function idleReason(row: Row): Replication['idle'] {
  if (maybeText(row.remove_job) !== undefined) return 'being removed'
  return flag(row.disable) ? 'disabled' : undefined
}
