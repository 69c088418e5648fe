import {
  type Application,
  type ApplicationObservations,
  type ApplicationRecord,
  type ApplicationStatus,
  DOWN_AFTER_MS,
  type GuestApplications,
  type OutsideReply,
} from '../../state/features/applications.ts'
import { elapsedMs, HOUR_MS, MINUTE_MS } from '../../time.ts'
import { listWatched } from './health.ts'

// A DNS can respond although it resolves no outside name. This file follows that, which can lead to a warning and to nothing else.

const RESOLVING_INTERVAL_MS = 5 * MINUTE_MS
const FAILING_INTERVAL_MS = MINUTE_MS
/** A server for local zones will never resolve an outside name. */
const OTHER_INTERVAL_MS = HOUR_MS
/** After a longer time without a query, the earlier failures prove nothing. */
const MAX_GAP_MS = 4 * MINUTE_MS

const hasResolved = ({ record }: GuestApplications, id: string) => record.resolvingIds?.includes(id) === true

/** Lists the name servers that have just responded, and whose turn it is to be asked for an outside name. */
export function listOutsideQueries(guest: GuestApplications): Application[] {
  const { observations, now } = guest
  if (observations.excuse !== undefined) return []
  return listWatched(guest).filter(({ id, protocol }) => {
    if (protocol !== 'dns' || observations.health[id]?.reply.outcome !== 'answered') return false
    const last = observations.outsideQueries?.[id]
    if (last === undefined) return true
    const intervalMs = last.reply === 'failed' ? FAILING_INTERVAL_MS : RESOLVING_INTERVAL_MS
    return elapsedMs(last.at, now) >= (hasResolved(guest, id) ? intervalMs : OTHER_INTERVAL_MS)
  })
}

/** Returns the changes that follow from a reply. Without one, the internet was not known to work, and the count begins again. */
export function recordOutsideReply(
  guest: GuestApplications,
  id: string,
  reply: OutsideReply | undefined,
): { readonly observations: Partial<ApplicationObservations>; readonly record: Partial<ApplicationRecord> } {
  const { observations, record, now } = guest
  const { [id]: last, ...others } = observations.outsideQueries ?? {}
  if (reply === undefined) return { observations: { outsideQueries: others }, record: {} }
  const isUnbroken = last?.reply === reply && elapsedMs(last.at, now) <= MAX_GAP_MS
  const query = { reply, at: now, since: isUnbroken ? last.since : now }
  const isFirstSuccess = reply === 'resolved' && !hasResolved(guest, id)
  return {
    observations: { outsideQueries: { ...others, [id]: query } },
    record: isFirstSuccess ? { resolvingIds: [...(record.resolvingIds ?? []), id] } : {},
  }
}

/** Returns the latest reply. A failure counts only after six minutes, and is a refusal if the DNS has never resolved a name. */
export function judgeOutsideNames(guest: GuestApplications, id: string): ApplicationStatus['outsideNames'] {
  const last = guest.observations.outsideQueries?.[id]
  if (last?.reply !== 'failed') return last?.reply
  if (!hasResolved(guest, id)) return 'refused'
  const isCurrent = elapsedMs(last.at, guest.now) <= MAX_GAP_MS
  return isCurrent && elapsedMs(last.since, last.at) >= DOWN_AFTER_MS ? 'failed' : undefined
}
