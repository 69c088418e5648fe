import type { AlertFacts } from './built-in-types.ts'

// A firing alert keeps the facts with which it fired, except for those that say how bad it is. This file follows those.

/** Nothing is reported any more once so little space is left. */
const MIN_FREE_RATIO = 0.01
/** Free space that grows by this factor, and to this ratio, has been tidied up. Less may be the daily pruning of backups. */
const TIDIED_FACTOR = 4
const MIN_TIDIED_RATIO = 0.05

/** Returns the facts of a finding about space. The ratio is rounded, so that a disk at 99 % has exactly 1 % left. */
export function describeFreeSpace(usedRatio: number): AlertFacts {
  return { freeRatio: Math.max(0, Math.round((1 - usedRatio) * 10_000) / 10_000) }
}

/** Reports whether the free space has halved, or a further disk or an ordered restart has failed. */
export function isWorse(before: AlertFacts = {}, now: AlertFacts = {}): boolean {
  const hasGrown = (fact: 'failedMembers' | 'orderFailedMs') =>
    (now[fact] ?? 0) > (before[fact] ?? Number.POSITIVE_INFINITY)
  return hasHalved(before, now) || hasGrown('failedMembers') || hasGrown('orderFailedMs')
}

function hasHalved({ freeRatio: before = 0 }: AlertFacts, { freeRatio: now = 1 }: AlertFacts): boolean {
  return before > MIN_FREE_RATIO && now <= before / 2
}

/** Returns the facts of a firing alert that a finding changes, or undefined if there are none. */
export function findGravityChange(stored: AlertFacts = {}, found: AlertFacts = {}): AlertFacts | undefined {
  const { isDisruptive = stored.isDisruptive, failedMembers = stored.failedMembers, orderFailedMs } = found
  const isTidied = (found.freeRatio ?? 0) >= Math.max(MIN_TIDIED_RATIO, TIDIED_FACTOR * (stored.freeRatio ?? 0))
  const freeRatio =
    stored.freeRatio === undefined || isTidied || hasHalved(stored, found) ? found.freeRatio : stored.freeRatio
  const isSame =
    isDisruptive === stored.isDisruptive &&
    failedMembers === stored.failedMembers &&
    freeRatio === stored.freeRatio &&
    orderFailedMs === stored.orderFailedMs
  return isSame ? undefined : { isDisruptive, failedMembers, freeRatio, orderFailedMs }
}
