import { GUEST_STOPPED_ALERTS, reportsGuestDown } from '../../../core/alert-catalog/guest-conditions.ts'
import { isAlert, toRecordKey } from '../../../core/alert-catalog/names.ts'
import { isCriticalOrWorse } from '../../../core/alert-catalog/severity.ts'
import type { AlertEvent, Incident } from '../../../core/alert-catalog/types.ts'
import { selectReceivers } from '../../../core/alerts/routing/routing.ts'
import { listCurrentAlerts, toProblemAlert } from '../../../core/problems/grouping/alerts.ts'
import { assignAlertToCause, type CauseAssignment, listCauses } from '../../../core/problems/grouping/causes.ts'
import { canCauseOtherAlerts, findCorrelationRule } from '../../../core/problems/grouping/correlation-rules.ts'
import { followDowntime } from '../../../core/problems/grouping/downtime.ts'
import { listGuestFates } from '../../../core/problems/grouping/guests.ts'
import { isPrimaryAlert, isUrgentRole } from '../../../core/problems/grouping/members.ts'
import { isSameProblem, widenOutage } from '../../../core/problems/grouping/outages.ts'
import { findEarlierDowntime, placeAlert } from '../../../core/problems/grouping/progress.ts'
import {
  type ChannelRecord,
  mergeRecords,
  type ProblemRecord,
  parseProblemRecord,
} from '../../../core/problems/grouping/record.ts'
import {
  asOutage,
  type Cause,
  listParts,
  type ProblemContext,
  type ProblemMemory,
} from '../../../core/problems/grouping/types.ts'
import { getRingMode } from '../../../core/problems/posting/ring-modes.ts'
import type { ProblemAlert } from '../../../core/problems/types.ts'
import type { AlertRows, AlertStore } from '../../../ports/alert-store.ts'
import type { AlertTransaction } from '../transaction-runner.ts'
import { refreshDownList } from './down-list.ts'

// This file stores which incidents belong to which problem. Only the watchdog's built-in alerts can belong to a
// problem.

/**
 * Limits on the number of stored problems and on the number of alerts per problem. An alert that would exceed either
 * limit is sent in an ordinary notification instead, which holds up to 50 alerts. The warning about a lost guest can
 * ring only in a problem, so it is exempt.
 */
export const MAX_PROBLEM_RECORDS = 100
export const MAX_PROBLEM_MEMBERS = 200
/** How many ended problems are kept for the page, after their messages need no more updates. */
export const MAX_PAST_PROBLEMS = 300
/** How many of the latest incidents are searched for those that belong to no problem. */
const MAX_LATEST_INCIDENTS = 1_000

const GROUP_PREFIX = 'problem/'

type SiteSnapshot = { readonly context: ProblemContext; readonly causes: readonly Cause[] }

/** Caches the problem records per transaction, so that changes that were rolled back cannot remain in the cache. */
const recordCaches = new WeakMap<AlertTransaction, Map<number, ProblemRecord>>()

/**
 * How long to cache the list of current root causes. A burst of alerts is processed in many transactions, and the cache
 * avoids recomputing the list in each of them.
 */
const SNAPSHOT_CACHE_MS = 1_000
const snapshotCache = new WeakMap<ProblemContext['state'], SiteSnapshot>()

function getRecordCache(tx: AlertTransaction): Map<number, ProblemRecord> {
  return recordCaches.getOrInsertComputed(tx, () => new Map(readRecords(tx.rows).map((record) => [record.key, record])))
}

export function readRecords(rows: AlertRows, kind: 'problem' | 'past-problem' = 'problem'): readonly ProblemRecord[] {
  return rows.listRecords(kind).flatMap(([, value]) => parseProblemRecord(value) ?? [])
}

export function readIncidentProblems(rows: AlertRows, id: number) {
  const records = [...readRecords(rows, 'past-problem'), ...readRecords(rows).toSorted((a, b) => a.key - b.key)].filter(
    ({ members }) => members.some((member) => member.id === id),
  )
  const ids = new Set([id, ...records.flatMap(({ members }) => members.map((member) => member.id))])
  const incidents = rows.incidents([...ids]).toSorted((a, b) => a.id - b.id)
  return { records, incidents, newestPost: findNewestPost(rows, records, id) }
}

/** An alert that has outlasted a problem may carry that problem's last post, but its later posts are its own. */
function findNewestPost(rows: AlertRows, records: readonly ProblemRecord[], id: number) {
  const record = records.findLast(({ members }) => members.some((member) => member.id === id && !member.left))
  if (record === undefined) return rows.findNewestPost([id])
  const postedMs = Object.values(record.channels).map((sent) => sent.postedMs)
  // An open problem has no such alerts, and a past one no longer knows when it has posted.
  const untilMs = record.ending !== undefined && postedMs.length > 0 ? Math.max(...postedMs) : undefined
  const ids = record.members.flatMap((member) => (member.left && untilMs === undefined ? [] : member.id))
  return rows.findNewestPost(ids, untilMs)
}

export function readProblemsSince(store: AlertStore, sinceMs: number) {
  const isRecent = (endMs = sinceMs) => endMs >= sinceMs
  const latest = store.listIncidents({ limit: MAX_LATEST_INCIDENTS })
  const result = store.transact((rows) => {
    const stored = [...readRecords(rows, 'past-problem'), ...readRecords(rows)]
    const records = stored.filter(({ ending }) => isRecent(ending?.atMs))
    // The alert about a reboot outlasts its problem, and must not return as a problem of its own.
    const assigned = new Set(stored.flatMap(({ members }) => members.flatMap(({ id, left }) => (left ? [] : id))))
    const ids = new Set(records.flatMap(({ members }) => members.map(({ id }) => id)))
    const others = latest.filter(({ id, endsMs }) => isRecent(endsMs) && !assigned.has(id) && !ids.has(id))
    return { records, incidents: [...rows.incidents([...ids]), ...others].sort((a, b) => a.id - b.id) }
  })
  return result.ok ? result.value : undefined
}

export function hasCachedRecords(tx: AlertTransaction): boolean {
  return recordCaches.has(tx)
}

export function listProblemRecords(tx: AlertTransaction): readonly ProblemRecord[] {
  return [...getRecordCache(tx).values()]
}

export function getProblemRecord(tx: AlertTransaction, key: number): ProblemRecord | undefined {
  return getRecordCache(tx).get(key) ?? listProblemRecords(tx).find(({ formerKeys }) => formerKeys?.includes(key))
}

export function saveRecord(tx: AlertTransaction, record: ProblemRecord): ProblemRecord {
  getRecordCache(tx).set(record.key, record)
  tx.rows.putRecord('problem', String(record.key), record)
  return record
}

export function saveChannelRecord(
  tx: AlertTransaction,
  key: number,
  channel: string,
  channelRecord: ChannelRecord,
): void {
  const record = getProblemRecord(tx, key)
  if (record !== undefined) saveRecord(tx, { ...record, channels: { ...record.channels, [channel]: channelRecord } })
}

/** Makes the problem `other` a part of `kept`. */
export function absorbRecord(tx: AlertTransaction, kept: ProblemRecord, other: ProblemRecord): ProblemRecord {
  getRecordCache(tx).delete(other.key)
  tx.rows.deleteRecord('problem', String(other.key))
  return saveRecord(tx, { ...mergeRecords(kept, other), cause: widenOutage(kept.cause, other.cause) })
}

/** Moves an ended problem out of the records that every transaction reads. */
export function deleteProblemRecord(tx: AlertTransaction, record: ProblemRecord): void {
  const { rows } = tx
  getRecordCache(tx).delete(record.key)
  rows.deleteRecord('problem', String(record.key))
  savePastRecord(rows, record)
}

export function savePastRecord(rows: AlertRows, record: ProblemRecord): void {
  rows.putRecord('past-problem', String(record.key).padStart(12, '0'), { ...record, channels: {} })
  const keys = rows.listRecords('past-problem').map(([key]) => key)
  for (const key of keys.sort().slice(0, -MAX_PAST_PROBLEMS)) rows.deleteRecord('past-problem', key)
}

export function recallOpenProblems(records: readonly ProblemRecord[]): ProblemMemory {
  const open = records.filter(isProblemOpen)
  return {
    previousGuestsByCause: Object.fromEntries(
      open.filter(({ guests }) => guests.length > 0).map(({ cause, guests }) => [cause.id, guests]),
    ),
    sinceMsByCause: Object.fromEntries(open.map(({ cause }) => [cause.id, cause.sinceMs])),
    sinceMsByIncident: Object.fromEntries(
      open.flatMap(({ cause, members }) => members.flatMap(({ id, left }) => (left ? [] : [[id, cause.sinceMs]]))),
    ),
    downtimesByCause: Object.fromEntries(
      open.flatMap(({ cause, downtime }) => listParts(cause).map(({ id }) => [id, downtime])),
    ),
  }
}

export function isProblemOpen({ ending }: ProblemRecord): boolean {
  return ending === undefined
}

/**
 * Brings the list of what is down up to date, and returns the site with the root causes found in it. Returns undefined
 * if the alert pipeline was created without a `site` function.
 */
export function getSiteSnapshot(tx: AlertTransaction): SiteSnapshot | undefined {
  if (tx.setup.site === undefined) return undefined
  const site = tx.setup.site()
  const cached = snapshotCache.get(site.state)
  if (cached !== undefined && Math.abs(site.now.wallMs - cached.context.now.wallMs) < SNAPSHOT_CACHE_MS) return cached
  const remembered = { ...site, ...recallOpenProblems(listProblemRecords(tx)) }
  const alerts = listCurrentAlerts(remembered, [])
  const context = { ...remembered, down: refreshDownList(tx, site, alerts) }
  const snapshot = { context, causes: listCauses(context, alerts) }
  snapshotCache.set(site.state, snapshot)
  return snapshot
}

export function findIncidentProblem(tx: AlertTransaction, { id, source }: Incident): ProblemRecord | undefined {
  if (source !== 'own' || tx.setup.site === undefined) return undefined
  return listProblemRecords(tx).find(({ members }) =>
    members.some((member) => member.id === id && member.left !== true),
  )
}

/**
 * Adds an incident to the problem whose root cause explains it, creating the problem's record if necessary. Returns the
 * record, or undefined if the incident was not assigned to a problem.
 */
export function assignIncidentToProblem(tx: AlertTransaction, incident: Incident): ProblemRecord | undefined {
  if (findCorrelationRule(incident.labels.alertname) === undefined && !canCauseOtherAlerts(incident.labels))
    return undefined
  const existingRecord = findIncidentProblem(tx, incident)
  const snapshot = existingRecord === undefined && incident.source === 'own' ? getSiteSnapshot(tx) : undefined
  if (snapshot === undefined) return existingRecord
  const { context, causes } = snapshot
  const alert = toProblemAlert(incident, context)
  const openRecords = listProblemRecords(tx).filter(isProblemOpen)
  const findRecord = (cause: Cause) =>
    openRecords.find((each) => each.cause.id === cause.id) ??
    openRecords.find((each) => isSameProblem(each.cause, cause))
  const hasRoom = ({ cause }: CauseAssignment) => {
    const known = findRecord(cause)
    if (known !== undefined) return known.members.length < MAX_PROBLEM_MEMBERS
    return listProblemRecords(tx).length < MAX_PROBLEM_RECORDS
  }
  const preferred = placeStuckBoot(tx, incident) ?? placeAlert(context, alert, causes, openRecords)
  const placement = preferred === undefined || hasRoom(preferred) ? preferred : placeLostGuest(context, alert)
  if (placement === undefined) return undefined
  const { cause, role } = placement
  const isOnlyForStake = findCorrelationRule(alert.name)?.opens === 'stake' && cause.labels?.alertname === alert.name
  if (isOnlyForStake && !getRingMode(tx.setup.policy).weighsStakes) return undefined
  const record = findRecord(cause)
  const member = { id: incident.id, role }
  const downMs = asOutage(cause)?.bootedMs ?? cause.downMs ?? alert.downMs
  if (record !== undefined) {
    return saveRecord(tx, {
      ...record,
      cause: widenOutage(record.cause, cause),
      members: [...record.members, member],
      ...(role === 'why' && { goneMs: undefined, downtime: followDowntime(context, record.downtime, downMs) }),
    })
  }
  const guests = listGuestFates(context, cause).map(({ key }) => key)
  // Use the incident's ID as the key, but raise it above all existing keys if necessary. The ID alone is not unique,
  // because an incident can outlast its first problem and start a second one.
  const key = listProblemRecords(tx).reduce(
    (nextKey, candidate) => Math.max(nextKey, Math.max(candidate.key, ...(candidate.formerKeys ?? [])) + 1),
    incident.id,
  )
  const downtime = followDowntime(context, findEarlierDowntime(listProblemRecords(tx), cause), downMs)
  return saveRecord(tx, { key, cause, members: [member], guests, downtime, channels: {} })
}

/** A boot that sticks prolongs the guest's stop, even if other guests share the problem of that stop. */
function placeStuckBoot(tx: AlertTransaction, { labels }: Incident): CauseAssignment | undefined {
  if (!isAlert(labels.alertname, 'PveGuestStuck')) return undefined
  const { alerts = {} } = tx.setup.site?.().state ?? {}
  const [cause] = GUEST_STOPPED_ALERTS.flatMap((name) => {
    const { fired } = alerts[toRecordKey(name, `${labels.cluster}/${labels.guest}`)] ?? {}
    const stop = fired && tx.rows.findFiringIncident(fired.fingerprint)
    const record = stop && findIncidentProblem(tx, stop)
    return record?.cause.kind === 'group' && isProblemOpen(record) ? record.cause : []
  })
  return cause && { cause, role: 'worse' }
}

function placeLostGuest(site: ProblemContext, alert: ProblemAlert): CauseAssignment | undefined {
  return reportsGuestDown(alert.name) && !isCriticalOrWorse(alert.severity)
    ? assignAlertToCause(site, alert, [])
    : undefined
}

/**
 * Splits the events of a notification group by problem. The returned map is keyed by `problemGroupName`, except that
 * events without a problem stay under the original name, `group`.
 */
export function splitByProblem(
  tx: AlertTransaction,
  group: string,
  events: readonly AlertEvent[],
  incidents: ReadonlyMap<number, Incident>,
): ReadonlyMap<string, readonly AlertEvent[]> {
  return Map.groupBy(events, ({ incident: id }) => {
    const incident = incidents.get(id)
    // If no notification has been queued for the incident yet, try again to assign it to a problem. Its root cause may
    // have been detected while the event was waiting to be grouped.
    const isPlaced = incident?.told === true && !needsProblemForStake(incident)
    const record = incident && (isPlaced ? findIncidentProblem(tx, incident) : assignIncidentToProblem(tx, incident))
    return record === undefined ? group : problemGroupName(record)
  })
}

/** Such an alert has no problem yet if it began with `ring: critical`. */
function needsProblemForStake({ status, labels }: Incident): boolean {
  return status === 'firing' && findCorrelationRule(labels.alertname)?.opens === 'stake'
}

export function problemGroupName({ key }: ProblemRecord): string {
  return `${GROUP_PREFIX}${key}`
}

export function findProblemByGroup(tx: AlertTransaction, group: string | undefined): ProblemRecord | undefined {
  if (group?.startsWith(GROUP_PREFIX) !== true) return undefined
  return getProblemRecord(tx, Number(group.slice(GROUP_PREFIX.length)))
}

/** Returns the IDs of all incidents in the same problem as `incident`, including the ID of `incident` itself. */
export function listRelatedIncidentIds(tx: AlertTransaction, incident: Incident): readonly number[] {
  return findIncidentProblem(tx, incident)?.members.map(({ id }) => id) ?? [incident.id]
}

/**
 * Returns `incidents` with the problem's acknowledgement copied to the problem's members. Urgent alerts are left
 * unchanged, because they must be acknowledged separately.
 *
 * A problem is acknowledged if one of its primary or urgent alerts is acknowledged. That alert must still be firing and
 * be routed to `receiver`.
 */
export function applyProblemAcknowledgement(
  tx: AlertTransaction,
  { group, receiver }: { readonly group: string; readonly receiver: string },
  incidents: readonly Incident[],
): readonly Incident[] {
  const members = findProblemByGroup(tx, group)?.members.filter(({ left }) => left !== true) ?? []
  if (members.length === 0) return incidents
  const leadIds = members.filter((member) => isPrimaryAlert(member) || isUrgentRole(member)).map(({ id }) => id)
  const acknowledged = tx.rows
    .incidents(leadIds)
    .find(
      (incident) =>
        incident.status === 'firing' &&
        incident.acknowledged !== undefined &&
        selectReceivers(tx.setup.routing, incident).includes(receiver),
    )?.acknowledged
  const isCovered = ({ id }: Incident) => members.some((member) => member.id === id && !isUrgentRole(member))
  return incidents.map((incident) =>
    isCovered(incident) ? { ...incident, acknowledged: incident.acknowledged ?? acknowledged } : incident,
  )
}
