import { MINUTE_MS } from '../time.ts'
import type { AlertFacts, Extent } from './built-in-types.ts'

// A firing alert keeps the facts with which it fired, except for those that say how bad it is. This file follows those.

/** Nothing is reported any more once so little space is left. */
const MIN_FREE_RATIO = 0.01
/** Free space that grows by this factor, and to this ratio, has been tidied up. Less may be the daily pruning of backups. */
const TIDIED_FACTOR = 4
const MIN_TIDIED_RATIO = 0.05
/** A further fault counts once it has lasted this long. */
const FURTHER_FAULT_MS = 5 * MINUTE_MS

/** Returns the facts of a finding about space. The ratio is rounded, so that a disk at 99 % has exactly 1 % left. */
export function describeFreeSpace(usedRatio: number): AlertFacts {
  return { freeRatio: Math.max(0, Math.round((1 - usedRatio) * 10_000) / 10_000) }
}

/** Reports whether the free space has halved, the extent has risen, a further disk or an ordered restart has failed, or a relapse has lasted. */
export function isWorse(before: AlertFacts = {}, now: AlertFacts = {}): boolean {
  const hasGrown = (fact: 'failedMembers' | 'orderFailedMs' | 'relapsedMs') =>
    (now[fact] ?? 0) > (before[fact] ?? Number.POSITIVE_INFINITY)
  return (
    hasHalved(before, now) ||
    hasRisen(before.extent, now.extent) ||
    hasGrown('failedMembers') ||
    hasGrown('orderFailedMs') ||
    hasGrown('relapsedMs')
  )
}

function hasHalved({ freeRatio: before = 0 }: AlertFacts, { freeRatio: now = 1 }: AlertFacts): boolean {
  return before > MIN_FREE_RATIO && now <= before / 2
}

function hasRisen(before: Extent | undefined, now: Extent | undefined): boolean {
  if (typeof before === 'number') return typeof now === 'number' && now >= Math.max(1, 2 * before)
  return before !== undefined && typeof now === 'object' && now.some((fault) => !before.includes(fault))
}

function followExtent(stored: Extent | undefined, found: Extent | undefined): Extent | undefined {
  if (!hasRisen(stored, found)) return stored ?? found
  return typeof stored === 'object' && typeof found === 'object' ? [...new Set([...stored, ...found])] : found
}

/** Says for how long each fault of a firing alert has been found without a break. */
export type FaultAges = ReadonlyMap<string, number>

/** Leaves out the faults that have joined a firing alert only a moment ago, since many pass by themselves. */
export function withoutBriefFaults(stored: AlertFacts = {}, found: AlertFacts, agesMs: FaultAges): AlertFacts {
  if (stored.extent === undefined || typeof found.extent !== 'object') return found
  return { ...found, extent: found.extent.filter((fault) => (agesMs.get(fault) ?? 0) >= FURTHER_FAULT_MS) }
}

/** Returns the facts of a firing alert that a finding changes, or undefined if there are none. */
export function findGravityChange(stored: AlertFacts = {}, found: AlertFacts = {}): AlertFacts | undefined {
  const {
    isDisruptive = stored.isDisruptive,
    failedMembers = stored.failedMembers,
    isIntended,
    orderFailedMs,
    relapsedMs,
  } = found
  const isTidied = (found.freeRatio ?? 0) >= Math.max(MIN_TIDIED_RATIO, TIDIED_FACTOR * (stored.freeRatio ?? 0))
  const freeRatio =
    stored.freeRatio === undefined || isTidied || hasHalved(stored, found) ? found.freeRatio : stored.freeRatio
  const extent = followExtent(stored.extent, found.extent)
  const next = { isDisruptive, isIntended, failedMembers, freeRatio, extent, orderFailedMs, relapsedMs }
  const isSame = Object.entries(next).every(([fact, value]) => value === stored[fact as keyof typeof next])
  return isSame ? undefined : next
}
