import { AVAILABILITY_DAYS, AVAILABILITY_SYMBOLS, type HostRow } from '../../api/page.ts'
import { DAY_MS, HOUR_MS, type Instant } from '../../core/time.ts'
import type { HostDay } from '../../ports/host-archive.ts'

type DayTotals = Pick<HostDay, 'day' | 'upMs' | 'downMs'> & { readonly plannedMs?: number }

/**
 * Computes the availability of a host or an application from its daily totals. Planned downtime and periods without data
 * are excluded from the ratio.
 */
export function computeAvailability(days: readonly DayTotals[], now: Instant): HostRow['availability'] {
  const total = (field: 'upMs' | 'downMs') => days.reduce((sum, day) => sum + day[field], 0)
  const [upMs, downMs] = [total('upMs'), total('downMs')]
  const symbols = new Map(days.map((day) => [day.day, toDaySymbol(day)]))
  const firstDay = Math.floor(now.wallMs / DAY_MS) - AVAILABILITY_DAYS + 1
  return {
    // The ratio is rounded down, so that any downtime keeps it below 100 %.
    ratio: upMs + downMs === 0 ? undefined : Math.floor((10_000 * upMs) / (upMs + downMs)) / 10_000,
    downMs: Math.round(downMs / 1000) * 1000,
    days: Array.from(
      { length: AVAILABILITY_DAYS },
      (_, index) => symbols.get(firstDay + index) ?? AVAILABILITY_SYMBOLS.unknown,
    ).join(''),
  }
}

function toDaySymbol({ upMs, downMs, plannedMs = 0 }: DayTotals): string {
  if (downMs > 0) return downMs < HOUR_MS ? AVAILABILITY_SYMBOLS.brief : AVAILABILITY_SYMBOLS.down
  if (plannedMs > 0) return AVAILABILITY_SYMBOLS.planned
  return upMs > 0 ? AVAILABILITY_SYMBOLS.up : AVAILABILITY_SYMBOLS.unknown
}
