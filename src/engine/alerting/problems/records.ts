import type { AlertEvent, Incident } from '../../../core/alert-catalog/types.ts'
import { receiversFor } from '../../../core/alerts/routing/routing.ts'
import { currentAlerts, toProblemAlert } from '../../../core/problems/alerts.ts'
import { causesOf, place } from '../../../core/problems/causes.ts'
import { guestsOn } from '../../../core/problems/hosts.ts'
import { isAnchor, isLoud } from '../../../core/problems/list.ts'
import { type ChannelRecord, isProblemRecord, type ProblemRecord } from '../../../core/problems/record.ts'
import { explainsOthers, rowOf } from '../../../core/problems/table.ts'
import type { Cause, Site } from '../../../core/problems/types.ts'
import type { AlertRows } from '../../../ports/alert-store.ts'
import type { AlertTransaction } from '../ledger.ts'

// This file stores which incidents belong to which problem. Only the watchdog's built-in alerts can belong to a
// problem.

/** Alerts beyond these limits are sent as ordinary messages, which hold fifty alerts each. */
export const MAX_PROBLEM_RECORDS = 100
export const MAX_PROBLEM_MEMBERS = 200

const GROUP_PREFIX = 'problem/'

type Situation = { readonly site: Site; readonly causes: readonly Cause[] }

/** The records are cached for one transaction, so a rollback cannot leave them stale. */
const caches = new WeakMap<AlertTransaction, Map<number, ProblemRecord>>()

/** Processing the alerts from one decision takes many transactions, so the causes are cached for this long. */
const SITUATION_CACHE_MS = 1_000
const situations = new WeakMap<Site['state'], Situation>()

function cacheOf(work: AlertTransaction): Map<number, ProblemRecord> {
  const cache = caches.get(work) ?? new Map(readRecords(work.rows).map((record) => [record.key, record]))
  caches.set(work, cache)
  return cache
}

export function readRecords(rows: AlertRows): readonly ProblemRecord[] {
  return rows.kept('problem').flatMap(([, value]) => (isProblemRecord(value) ? [value] : []))
}

export function hasReadRecords(work: AlertTransaction): boolean {
  return caches.has(work)
}

export function recordsOf(work: AlertTransaction): readonly ProblemRecord[] {
  return [...cacheOf(work).values()]
}

export function recordWithKey(work: AlertTransaction, key: number): ProblemRecord | undefined {
  return cacheOf(work).get(key)
}

export function saveRecord(work: AlertTransaction, record: ProblemRecord): ProblemRecord {
  cacheOf(work).set(record.key, record)
  work.rows.keep('problem', String(record.key), record)
  return record
}

export function saveChannel(work: AlertTransaction, key: number, channel: string, sent: ChannelRecord): void {
  const record = recordWithKey(work, key)
  if (record !== undefined) saveRecord(work, { ...record, channels: { ...record.channels, [channel]: sent } })
}

export function forgetRecord(work: AlertTransaction, { key }: ProblemRecord): void {
  cacheOf(work).delete(key)
  work.rows.forget('problem', String(key))
}

export function formerGuestsOf(records: readonly ProblemRecord[]): NonNullable<Site['formerGuests']> {
  return Object.fromEntries(
    records
      .filter((record) => isOpen(record) && record.guests.length > 0)
      .map(({ cause, guests }) => [cause.id, guests]),
  )
}

export function isOpen({ ending }: ProblemRecord): boolean {
  return ending === undefined
}

/** Returns the site and its current causes, or undefined if the alert path was created without a site. */
export function situationOf(work: AlertTransaction): Situation | undefined {
  if (work.setup.site === undefined) return undefined
  const site = work.setup.site()
  const known = situations.get(site.state)
  if (known !== undefined && Math.abs(site.now.wallMs - known.site.now.wallMs) < SITUATION_CACHE_MS) return known
  const whole = { ...site, formerGuests: formerGuestsOf(recordsOf(work)) }
  const situation = { site: whole, causes: causesOf(whole, currentAlerts(whole, [])) }
  situations.set(site.state, situation)
  return situation
}

function recordOf(work: AlertTransaction, { id, source }: Incident): ProblemRecord | undefined {
  if (source !== 'own' || work.setup.site === undefined) return undefined
  return recordsOf(work).find(({ members }) => members.some((member) => member.id === id && member.left !== true))
}

/** Adds an incident to the problem that explains it, and starts that problem if necessary. */
export function joinProblem(work: AlertTransaction, incident: Incident): ProblemRecord | undefined {
  if (rowOf(incident.labels.alertname) === undefined && !explainsOthers(incident.labels)) return undefined
  const known = recordOf(work, incident)
  const situation = known === undefined && incident.source === 'own' ? situationOf(work) : undefined
  if (situation === undefined) return known
  const { site, causes } = situation
  const alert = toProblemAlert(incident, site)
  const open = recordsOf(work).filter(isOpen)
  // A final step or an explanation can arrive after the cause is gone, and still belongs to the problem. A consequence
  // that arrives that late is reported separately.
  const mayBeLate = ['step', 'why'].includes(rowOf(alert.name)?.role ?? '')
  const placed = place(site, alert, mayBeLate ? [...causes, ...open.map(({ cause }) => cause)] : causes)
  if (placed === undefined) return undefined
  const { cause, role } = placed
  const record = open.find((each) => each.cause.id === cause.id)
  const member = { id: incident.id, role }
  if (record !== undefined) {
    const isFull = record.members.length >= MAX_PROBLEM_MEMBERS
    return isFull ? undefined : saveRecord(work, { ...record, members: [...record.members, member] })
  }
  if (recordsOf(work).length >= MAX_PROBLEM_RECORDS) return undefined
  const { host, cluster } = cause
  const isOfHost = cause.kind === 'host' && host !== undefined && cluster !== undefined
  const guests = isOfHost ? guestsOn(site, host, cluster).map(({ id }) => `${cluster}/${id}`) : []
  // An incident that has outlasted its first problem may start another.
  const key = recordsOf(work).reduce((free, each) => Math.max(free, each.key + 1), incident.id)
  return saveRecord(work, { key, cause, members: [member], guests, channels: {} })
}

/**
 * Splits the events of a group by problem, and returns them keyed by the name of each problem's group. Events that do
 * not belong to a problem are keyed by `group`.
 */
export function splitByProblem(
  work: AlertTransaction,
  group: string,
  events: readonly AlertEvent[],
  incidents: ReadonlyMap<number, Incident>,
): ReadonlyMap<string, readonly AlertEvent[]> {
  return Map.groupBy(events, ({ incident: id }) => {
    const incident = incidents.get(id)
    // The cause may have been detected during the event's group wait.
    const record = incident && (incident.told ? recordOf(work, incident) : joinProblem(work, incident))
    return record === undefined ? group : groupOfRecord(record)
  })
}

export function groupOfRecord({ key }: ProblemRecord): string {
  return `${GROUP_PREFIX}${key}`
}

export function recordOfGroup(work: AlertTransaction, group: string | undefined): ProblemRecord | undefined {
  if (group?.startsWith(GROUP_PREFIX) !== true) return undefined
  return recordWithKey(work, Number(group.slice(GROUP_PREFIX.length)))
}

/** Returns the IDs of all incidents in the same problem as `incident`, including the ID of `incident` itself. */
export function relativesOf(work: AlertTransaction, incident: Incident): readonly number[] {
  return recordOf(work, incident)?.members.map(({ id }) => id) ?? [incident.id]
}

/**
 * Returns the other unacknowledged firing incidents in the same problem, if that problem merely groups alerts of the
 * same kind.
 */
export function siblingsOf(work: AlertTransaction, incident: Incident): readonly Incident[] {
  if (recordOf(work, incident)?.cause.isGroup !== true) return []
  const all = work.rows.incidents(relativesOf(work, incident))
  return all.filter(({ id, status, acknowledged }) => id !== incident.id && status === 'firing' && !acknowledged)
}

/**
 * Treats incidents as acknowledged if their problem was acknowledged through an alert that is routed to the same
 * receiver. An alert that escalates the problem must be acknowledged separately.
 */
export function withProblemAcknowledged(
  work: AlertTransaction,
  { group, receiver }: { readonly group: string; readonly receiver: string },
  incidents: readonly Incident[],
): readonly Incident[] {
  const members = recordOfGroup(work, group)?.members.filter(({ left }) => left !== true) ?? []
  if (members.length === 0) return incidents
  const leading = members.filter((member) => isAnchor(member) || isLoud(member)).map(({ id }) => id)
  const acknowledged = work.rows
    .incidents(leading)
    .find(
      (each) =>
        each.status === 'firing' &&
        each.acknowledged !== undefined &&
        receiversFor(work.setup.routing, each).includes(receiver),
    )?.acknowledged
  const isCovered = ({ id }: Incident) => members.some((member) => member.id === id && !isLoud(member))
  return incidents.map((each) =>
    isCovered(each) ? { ...each, acknowledged: each.acknowledged ?? acknowledged } : each,
  )
}
