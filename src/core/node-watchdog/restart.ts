import type { DisarmRow } from '../state/features/disarm.ts'
import type { At } from '../time.ts'
import { later } from '../time.ts'

/**
 * A row that another boot left. Its deadline is what the wall clock says of it, and never further ahead than it was when
 * it was set: a clock that stands wrong must not leave HA disarmed for years.
 */
export function adopted(row: DisarmRow, now: At): DisarmRow {
  const { rearmAt, forMs = 0 } = row
  const moved = { ...row, since: row.since.bootId === now.bootId ? row.since : now }
  if (rearmAt === undefined || rearmAt.bootId === now.bootId) return moved
  const leftMs = Math.min(forMs, Math.max(0, rearmAt.wallMs - now.wallMs))
  return { ...moved, rearmAt: later(now, leftMs) }
}
