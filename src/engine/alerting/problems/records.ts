import type { AlertEvent, Incident } from '../../../core/alert-catalog/types.ts'
import { selectReceivers } from '../../../core/alerts/routing/routing.ts'
import { listCurrentAlerts, toProblemAlert } from '../../../core/problems/alerts.ts'
import { assignAlertToCause, listCauses } from '../../../core/problems/causes.ts'
import { canCauseOtherAlerts, findCorrelationRule } from '../../../core/problems/correlation-rules.ts'
import { listExpectedGuests } from '../../../core/problems/hosts.ts'
import { isPrimaryAlert, isUrgentRole } from '../../../core/problems/list.ts'
import { type ChannelRecord, isProblemRecord, type ProblemRecord } from '../../../core/problems/record.ts'
import type { Cause, ProblemContext } from '../../../core/problems/types.ts'
import type { AlertRows } from '../../../ports/alert-store.ts'
import type { AlertTransaction } from '../transaction-runner.ts'

// This file stores which incidents belong to which problem. Only the watchdog's built-in alerts can belong to a
// problem.

/** Alerts beyond these limits are sent as ordinary messages, which hold fifty alerts each. */
export const MAX_PROBLEM_RECORDS = 100
export const MAX_PROBLEM_MEMBERS = 200

const GROUP_PREFIX = 'problem/'

type SiteSnapshot = { readonly context: ProblemContext; readonly causes: readonly Cause[] }

/** The records are cached for one transaction, so a rollback cannot leave them stale. */
const recordCaches = new WeakMap<AlertTransaction, Map<number, ProblemRecord>>()

/** Processing the alerts from one decision takes many transactions, so the causes are cached for this long. */
const SNAPSHOT_CACHE_MS = 1_000
const snapshotCache = new WeakMap<ProblemContext['state'], SiteSnapshot>()

function getRecordCache(tx: AlertTransaction): Map<number, ProblemRecord> {
  const cache = recordCaches.get(tx) ?? new Map(readRecords(tx.rows).map((record) => [record.key, record]))
  recordCaches.set(tx, cache)
  return cache
}

export function readRecords(rows: AlertRows): readonly ProblemRecord[] {
  return rows.listRecords('problem').flatMap(([, value]) => (isProblemRecord(value) ? [value] : []))
}

export function hasCachedRecords(tx: AlertTransaction): boolean {
  return recordCaches.has(tx)
}

export function listProblemRecords(tx: AlertTransaction): readonly ProblemRecord[] {
  return [...getRecordCache(tx).values()]
}

export function getProblemRecord(tx: AlertTransaction, key: number): ProblemRecord | undefined {
  return getRecordCache(tx).get(key)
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

export function deleteProblemRecord(tx: AlertTransaction, { key }: ProblemRecord): void {
  getRecordCache(tx).delete(key)
  tx.rows.deleteRecord('problem', String(key))
}

export function collectFormerGuests(records: readonly ProblemRecord[]): NonNullable<ProblemContext['formerGuests']> {
  return Object.fromEntries(
    records
      .filter((record) => isProblemOpen(record) && record.guests.length > 0)
      .map(({ cause, guests }) => [cause.id, guests]),
  )
}

export function isProblemOpen({ ending }: ProblemRecord): boolean {
  return ending === undefined
}

/** Returns the site and its current causes, or undefined if the alert path was created without a site. */
export function getSiteSnapshot(tx: AlertTransaction): SiteSnapshot | undefined {
  if (tx.setup.site === undefined) return undefined
  const site = tx.setup.site()
  const cached = snapshotCache.get(site.state)
  if (cached !== undefined && Math.abs(site.now.wallMs - cached.context.now.wallMs) < SNAPSHOT_CACHE_MS) return cached
  const siteWithGuests = { ...site, formerGuests: collectFormerGuests(listProblemRecords(tx)) }
  const snapshot = {
    context: siteWithGuests,
    causes: listCauses(siteWithGuests, listCurrentAlerts(siteWithGuests, [])),
  }
  snapshotCache.set(site.state, snapshot)
  return snapshot
}

function findIncidentProblem(tx: AlertTransaction, { id, source }: Incident): ProblemRecord | undefined {
  if (source !== 'own' || tx.setup.site === undefined) return undefined
  return listProblemRecords(tx).find(({ members }) =>
    members.some((member) => member.id === id && member.left !== true),
  )
}

/** Adds an incident to the problem that explains it, and starts that problem if necessary. */
export function joinProblem(tx: AlertTransaction, incident: Incident): ProblemRecord | undefined {
  if (findCorrelationRule(incident.labels.alertname) === undefined && !canCauseOtherAlerts(incident.labels))
    return undefined
  const existingRecord = findIncidentProblem(tx, incident)
  const snapshot = existingRecord === undefined && incident.source === 'own' ? getSiteSnapshot(tx) : undefined
  if (snapshot === undefined) return existingRecord
  const { context, causes } = snapshot
  const alert = toProblemAlert(incident, context)
  const openRecords = listProblemRecords(tx).filter(isProblemOpen)
  // A final step or an explanation can arrive after the cause is gone, and still belongs to the problem. A consequence
  // that arrives that late is reported separately.
  const mayBeLate = ['step', 'why'].includes(findCorrelationRule(alert.name)?.role ?? '')
  const placement = assignAlertToCause(
    context,
    alert,
    mayBeLate ? [...causes, ...openRecords.map(({ cause }) => cause)] : causes,
  )
  if (placement === undefined) return undefined
  const { cause, role } = placement
  const record = openRecords.find((candidate) => candidate.cause.id === cause.id)
  const member = { id: incident.id, role }
  if (record !== undefined) {
    const isFull = record.members.length >= MAX_PROBLEM_MEMBERS
    return isFull ? undefined : saveRecord(tx, { ...record, members: [...record.members, member] })
  }
  if (listProblemRecords(tx).length >= MAX_PROBLEM_RECORDS) return undefined
  const { host, cluster } = cause
  const isHostCause = cause.kind === 'host' && host !== undefined && cluster !== undefined
  const guests = isHostCause ? listExpectedGuests(context, host, cluster).map(({ id }) => `${cluster}/${id}`) : []
  // An incident that has outlasted its first problem may start another.
  const key = listProblemRecords(tx).reduce((nextKey, candidate) => Math.max(nextKey, candidate.key + 1), incident.id)
  return saveRecord(tx, { key, cause, members: [member], guests, channels: {} })
}

/**
 * Splits the events of a group by problem, and returns them keyed by the name of each problem's group. Events that do
 * not belong to a problem are keyed by `group`.
 */
export function splitByProblem(
  tx: AlertTransaction,
  group: string,
  events: readonly AlertEvent[],
  incidents: ReadonlyMap<number, Incident>,
): ReadonlyMap<string, readonly AlertEvent[]> {
  return Map.groupBy(events, ({ incident: id }) => {
    const incident = incidents.get(id)
    // The cause may have been detected during the event's group wait.
    const record = incident && (incident.told ? findIncidentProblem(tx, incident) : joinProblem(tx, incident))
    return record === undefined ? group : problemGroupName(record)
  })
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
 * Returns the other unacknowledged firing incidents in the same problem, if that problem merely groups alerts of the
 * same kind.
 */
export function listSiblingIncidents(tx: AlertTransaction, incident: Incident): readonly Incident[] {
  if (findIncidentProblem(tx, incident)?.cause.isGroup !== true) return []
  const relatedIncidents = tx.rows.incidents(listRelatedIncidentIds(tx, incident))
  return relatedIncidents.filter(
    ({ id, status, acknowledged }) => id !== incident.id && status === 'firing' && !acknowledged,
  )
}

/**
 * Treats incidents as acknowledged if their problem was acknowledged through an alert that is routed to the same
 * receiver. An alert that escalates the problem must be acknowledged separately.
 */
export function withProblemAcknowledged(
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
