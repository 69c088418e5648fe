import { ownOutageAt } from '../../core/cluster/own-outages.ts'
import type { Event } from '../../core/state/types.ts'

/**
 * If the watchdog shut a host down longer ago than this, an operator is assumed to have left the host off on purpose.
 */
const LOOKBACK_MS = 14 * 86_400_000
const MAX_CACHED = 1_000

/**
 * Returns a function that applies `ownOutageAt` to the stored events. Results are cached, because the checks call the
 * function every few seconds and past events do not change.
 */
export function ownOutageLookup(eventsSince: (wallMs: number) => readonly Event[]) {
  const cache = new Map<string, string | undefined>()
  return (host: string, wallMs: number): string | undefined => {
    const key = `${host} ${wallMs}`
    if (cache.has(key)) return cache.get(key)
    if (cache.size >= MAX_CACHED) cache.clear()
    cache.set(key, ownOutageAt(eventsSince(wallMs - LOOKBACK_MS), host, wallMs))
    return cache.get(key)
  }
}
