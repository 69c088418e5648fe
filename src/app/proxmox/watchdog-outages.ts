import { explainDowntimeCausedByWatchdog } from '../../core/cluster/watchdog-outages.ts'
import type { Event } from '../../core/state/types.ts'
import { DAY_MS } from '../../core/time.ts'

/**
 * How far back to search the event history. Older shutdowns are ignored: if a host stays off this long, an operator has
 * probably left it off on purpose.
 */
const LOOKBACK_MS = 14 * DAY_MS
const MAX_CACHE_ENTRIES = 1_000

/**
 * Returns a memoized `explainDowntimeCausedByWatchdog`, which reports whether the watchdog caused a host's downtime.
 * Caching helps because health checks repeat the same lookup every few seconds. It is safe because past events do not
 * change.
 */
export function createWatchdogOutageLookup(eventsSince: (wallMs: number) => readonly Event[]) {
  const cache = new Map<string, string | undefined>()
  return (host: string, wallMs: number): string | undefined => {
    const key = `${host} ${wallMs}`
    if (cache.has(key)) return cache.get(key)
    if (cache.size >= MAX_CACHE_ENTRIES) cache.clear()
    cache.set(key, explainDowntimeCausedByWatchdog(eventsSince(wallMs - LOOKBACK_MS), host, wallMs))
    return cache.get(key)
  }
}
