import type { GuestApplications } from '../../state/features/applications.ts'
import { elapsedMs, HOUR_MS, type Instant, MINUTE_MS } from '../../time.ts'
import { FRESH_ADDRESS_MS, findDown, isProvenDown, listWatched, measureOutcomeMs } from './health.ts'
import { isIntermittent } from './restart-loops.ts'

// This file decides whose turn it is. The routine work of a round is bounded, so a large site is only checked less often.

export const ROUND_INTERVAL_MS = 30_000
const ROUTINE_INTERVAL_MS = MINUTE_MS
/** `npm run bench -- applications` measures what this costs. Each of 1,000 applications gets its turn within five rounds. */
const MAX_ROUTINE_PROBES = 200
/** A failure is followed in every round for this long. An application that was removed then costs no more than others. */
const URGENT_MS = HOUR_MS

const MAX_FIRST_SCANS = 5
const RESCAN_INTERVAL_MS = HOUR_MS
const MIN_RESCAN_GAP_MS = 2 * MINUTE_MS
/** A guest that has just booted has opened few of its ports. */
const MIN_SCAN_UPTIME_MS = 3 * MINUTE_MS

const MAX_NETWORK_READS = 200
const ROUTINE_READ_MS = 6 * HOUR_MS
const RETRY_READ_MS = 10 * MINUTE_MS
const LOST_ADDRESS_READ_MS = 2 * MINUTE_MS

const getAgeMs = (at: Instant | undefined, now: Instant) => (at === undefined ? Number.MAX_VALUE : elapsedMs(at, now))

function sortOldestFirst<T extends GuestApplications>(
  guests: readonly T[],
  getTime: (guest: T) => Instant | undefined,
) {
  return guests.toSorted((a, b) => getAgeMs(getTime(b), b.now) - getAgeMs(getTime(a), a.now))
}

/** Selects all guests with a recent failure, and those of the others that have waited longest. */
export function selectGuestsToCheck<T extends GuestApplications>(guests: readonly T[]): T[] {
  const { urgent = [], routine = [] } = Object.groupBy(guests, (guest) => {
    if (isUrgent(guest)) return 'urgent'
    return getAgeMs(guest.observations.checkedAt, guest.now) >= ROUTINE_INTERVAL_MS ? 'routine' : 'none'
  })
  let probes = 0
  for (const guest of sortOldestFirst(routine, ({ observations }) => observations.checkedAt)) {
    if (probes >= MAX_ROUTINE_PROBES) break
    const count = Math.max(
      listWatched(guest).length,
      Object.keys(guest.observations.health).length,
      guest.record.down.length,
    )
    if (count > 0) urgent.push(guest)
    probes += count
  }
  return urgent
}

function isUrgent(guest: GuestApplications): boolean {
  const { record, observations } = guest
  if (record.restart !== undefined || record.rebootRequestedS !== undefined) return true
  // Answers and failures can be compared only if both are probed at the same rate.
  if (Object.values(observations.health).some(isIntermittent)) return true
  return Object.keys(observations.health).some((id) => (measureOutcomeMs(guest, id, 'failed') ?? URGENT_MS) < URGENT_MS)
}

/**
 * Selects the guests on which the common ports are tried: a few new ones, or else the one that has waited longest. A
 * guest that still awaits the cluster's first scan is tried again like a new one.
 */
export function selectGuestsToScan<T extends GuestApplications>(
  guests: readonly T[],
  isExcused: (guest: T) => boolean,
  awaitsFirstScan: (guest: T) => boolean,
): T[] {
  const getScanAgeMs = ({ observations, now }: T) => getAgeMs(observations.scan?.at, now)
  const isNew = (guest: T) =>
    guest.observations.scan === undefined || (awaitsFirstScan(guest) && getScanAgeMs(guest) >= ROUND_INTERVAL_MS)
  const mayRescan = guests.every((guest) => getScanAgeMs(guest) >= MIN_RESCAN_GAP_MS)
  const due = guests
    .filter(({ policy, uptimeMs }) => policy.discovers && uptimeMs >= MIN_SCAN_UPTIME_MS)
    .filter((guest) => isNew(guest) || (mayRescan && getScanAgeMs(guest) >= RESCAN_INTERVAL_MS))
  const selected: T[] = []
  for (const guest of sortOldestFirst(due, ({ observations }) => observations.scan?.at)) {
    if (selected.length >= (isNew(guest) ? MAX_FIRST_SCANS : 1)) break
    if (!isExcused(guest)) selected.push(guest)
  }
  return selected
}

/** Selects the guests whose address is read before they are probed. A report that waits for it goes first. */
export function selectNetworksToRead<T extends GuestApplications>(guests: readonly T[]): T[] {
  const due = guests.filter((guest) => getAgeMs(guest.observations.network?.at, guest.now) > getMaxNetworkAgeMs(guest))
  return sortOldestFirst(due, ({ observations }) => observations.network?.at)
    .sort((a, b) => Number(isReportDue(b)) - Number(isReportDue(a)))
    .slice(0, MAX_NETWORK_READS)
}

function isReportDue(guest: GuestApplications): boolean {
  return listWatched(guest).some(({ id }) => isProvenDown(guest, id) && findDown(guest, id) === undefined)
}

/** A reading is outdated by a boot, and by a failure that began after it. */
function getMaxNetworkAgeMs(guest: GuestApplications): number {
  if (isReportDue(guest) || guest.observations.network?.isLastAnswer) return 0
  const { observations, uptimeMs } = guest
  // A backup needs the guest agent itself, to freeze the file systems.
  if (observations.backup !== undefined && observations.address !== undefined)
    return guest.record.stalls === undefined ? Infinity : RETRY_READ_MS
  if (guest.record.lostAddress !== undefined) return LOST_ADDRESS_READ_MS
  const failuresMs = listWatched(guest).flatMap(({ id }) => measureOutcomeMs(guest, id, 'failed') ?? [])
  if (failuresMs.length === 0 && observations.address !== undefined) return Math.min(uptimeMs, ROUTINE_READ_MS)
  return Math.min(uptimeMs < RETRY_READ_MS ? FRESH_ADDRESS_MS / 2 : RETRY_READ_MS, ...failuresMs.map((ms) => ms - 1))
}
