import type { ClusterModel } from '../../cluster/model-types.ts'
import { getDependencies, listServices } from '../../dependencies/queries.ts'
import type { FirstScanRecord, GuestApplications } from '../../state/features/applications.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import type { Surroundings } from './excuses.ts'
import { LEARNING_MS } from './health.ts'
import type { WatchedGuest } from './restart-evidence.ts'

// Once for each cluster, the applications of guests that have long been running are watched without an hour of learning.

export const DUE_FIRST_SCAN: FirstScanRecord = { totalGuests: 0, waitingIds: [] }

/** A guest that cannot be scanned at once keeps its turn for as long as learning would have taken. */
export function isFirstScanOpen({ startedAt }: FirstScanRecord, now: Instant): boolean {
  return startedAt === undefined || Math.abs(elapsedMs(startedAt, now)) < LEARNING_MS
}

const maySkipLearning = ({ policy, uptimeMs }: GuestApplications) => policy.discovers && uptimeMs >= LEARNING_MS

export function startFirstScan(guests: readonly WatchedGuest[], now: Instant): FirstScanRecord {
  const waitingIds = guests.filter(maySkipLearning).map(({ guest }) => guest.id)
  return { startedAt: now, totalGuests: waitingIds.length, waitingIds }
}

/** Lists the guests that still have their turn. One that has booted since the start has lost it. */
export function listWaitingGuests({ waitingIds }: FirstScanRecord, guests: readonly WatchedGuest[]): WatchedGuest[] {
  const ids = new Set(waitingIds)
  return guests.filter((watched) => ids.has(watched.guest.id) && maySkipLearning(watched))
}

/** A scan does not count if Proxmox has withheld the address, as it does until the installer has granted privileges. */
export function hasBeenScanned({ observations: { scan, address, network } }: GuestApplications): boolean {
  return scan !== undefined && (address !== undefined || !network?.isWithheld)
}

export const areGuestsListed = ({ trusted, sections }: ClusterModel) => trusted && sections.resources?.fresh === true

/** Reports whether enough has been read to tell whose addresses may be probed, and which guests could be restarted. */
export function isClusterRead({ state, model, facts }: Surroundings): boolean {
  const isOwnGuestInDoubt = listServices(getDependencies(state), 'watchdog').some(
    ({ uncheckedGuests }) => uncheckedGuests?.[model.cluster]?.length,
  )
  const areGuestsRead = model.guests.every(({ running, configAgeMs }) => !running || configAgeMs !== undefined)
  return areGuestsListed(model) && areGuestsRead && facts.privileges !== undefined && !isOwnGuestInDoubt
}
