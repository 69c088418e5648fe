import type { DisarmRow } from '../state/features/disarm.ts'
import type { At } from '../time.ts'
import { later } from '../time.ts'

/**
 * Adapts a stored disarm request after a reboot. The deadline follows the wall clock but is capped at the original
 * duration, so that a wrong clock cannot leave HA disarmed for years.
 */
export function adoptDisarmRow(row: DisarmRow, now: At): DisarmRow {
  const { rearmAt, forMs = 0 } = row
  const moved = { ...row, since: row.since.bootId === now.bootId ? row.since : now }
  if (rearmAt === undefined || rearmAt.bootId === now.bootId) return moved
  const leftMs = Math.min(forMs, Math.max(0, rearmAt.wallMs - now.wallMs))
  return { ...moved, rearmAt: later(now, leftMs) }
}
