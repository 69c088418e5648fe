import { ownOutageAt } from '../../core/cluster/own-outages.ts'
import type { Event } from '../../core/state/types.ts'

/** A host that the watchdog shut down longer ago than this has been left off by a person. */
const LOOKBACK_MS = 14 * 86_400_000
const MAX_CACHED = 1_000

/** Returns `ownOutageAt` on the stored events. The checks ask every few seconds, and the past does not change. */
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
