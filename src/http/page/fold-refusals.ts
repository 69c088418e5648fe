import type { TimelineRow } from '../../api/page.ts'
import type { EventCode } from '../../core/codes.ts'
import type { StoredEvent } from '../../ports/daemon.ts'
import { toTimelineRow } from './guests.ts'

const MAX_FOLDED_ROWS = 50
/** After one of these events, a refusal belongs to a new decision about the host. */
const TURNING_POINTS: readonly EventCode[] = ['cycle-begun', 'cycle-would-begin', 'host-recovered']

/**
 * Converts events to rows, oldest first. The guards report a refusal each time their reasons change, so a series of
 * refusals for one host becomes a single row, which shows the latest and holds the others.
 */
export function foldRefusals(events: readonly StoredEvent[]): TimelineRow[] {
  const rows = new Set<TimelineRow>()
  const latestRefusals = new Map<string | undefined, TimelineRow>()
  for (const event of events.toSorted((a, b) => a.id - b.id)) {
    let row = toTimelineRow(event)
    if (TURNING_POINTS.includes(event.code)) latestRefusals.delete(event.host)
    if (event.code === 'refused') {
      const previous = latestRefusals.get(event.host)
      if (previous !== undefined) {
        const { folded = [], ...shown } = previous
        row = { ...row, folded: [...folded, shown].slice(-MAX_FOLDED_ROWS) }
        rows.delete(previous)
      }
      latestRefusals.set(event.host, row)
    }
    rows.add(row)
  }
  return [...rows]
}
