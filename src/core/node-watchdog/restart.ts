import type { DisarmRow } from '../state/features/disarm.ts'
import type { Instant } from '../time.ts'
import { addMs } from '../time.ts'

/**
 * Adjusts the timestamps of a stored disarm request after the machine that runs proxmox-watchdog has rebooted. The time
 * until re-arming is recomputed from the wall clock. It is capped at the requested duration, so that a wrong clock
 * cannot leave HA disarmed for years.
 */
export function adjustDisarmAfterReboot(row: DisarmRow, now: Instant): DisarmRow {
  const { rearmAt, forMs = 0 } = row
  const adjusted = { ...row, since: row.since.bootId === now.bootId ? row.since : now }
  if (rearmAt === undefined || rearmAt.bootId === now.bootId) return adjusted
  const remainingMs = Math.min(forMs, Math.max(0, rearmAt.wallMs - now.wallMs))
  return { ...adjusted, rearmAt: addMs(now, remainingMs) }
}
