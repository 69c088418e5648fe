import type { DatabaseSync, SQLInputValue, SQLOutputValue, StatementSync } from 'node:sqlite'
import type { EventCode, Severity } from '../core/codes.ts'
import { parseJson } from '../core/json.ts'
import type { Event } from '../core/state/types.ts'

/** An event with its position in the history. A higher ID means a later event, even if the clock was wrong. */
export type StoredEvent = Event & { readonly id: number }

/**
 * A filter for events. An event must match all fields that are set. `sinceWallMs` (inclusive) and `untilWallMs`
 * (exclusive) are compared with the wall clock time of the event.
 */
export type EventQuery = {
  readonly host?: string
  /** Whether the events of a guest count as those of `host` if the guest was on it at the time. */
  readonly includesGuests?: boolean
  readonly code?: string
  readonly severity?: Severity
  readonly operation?: string
  readonly sinceWallMs?: number
  readonly untilWallMs?: number
  /** Selects events with a lower ID. Use it to page backwards. */
  readonly beforeId?: number
  /** Selects the next events after this ID. Use it to poll for new events. */
  readonly afterId?: number
  /** The maximum number of events, which is capped at `MAX_PAGE_SIZE`. */
  readonly limit: number
}

export const MAX_PAGE_SIZE = 10_000

/** One row with corrupt facts must not fail the whole query. */
const HOST_OR_GUEST_CONDITION = "(host = ? or iif(json_valid(facts), facts ->> 'guestHost', null) = ?)"

const FILTER_CONDITIONS = {
  code: 'code = ?',
  severity: 'severity = ?',
  operation: 'operation = ?',
  sinceWallMs: 'wall_ms >= ?',
  untilWallMs: 'wall_ms < ?',
  beforeId: 'id < ?',
  afterId: 'id > ?',
} as const

/** Returns the matching events. The result is sorted newest first, even if `afterId` is set. Throws SQLite errors. */
export function readEvents(database: DatabaseSync, query: EventQuery): StoredEvent[] {
  const conditions: string[] = []
  const values: SQLInputValue[] = []
  const { host, includesGuests } = query
  if (host !== undefined && !includesGuests) {
    conditions.push('host = ?')
    values.push(host)
  } else if (host !== undefined) {
    conditions.push(HOST_OR_GUEST_CONDITION)
    values.push(host, host)
  }
  for (const [field, condition] of Object.entries(FILTER_CONDITIONS)) {
    const value = query[field as keyof typeof FILTER_CONDITIONS]
    if (value === undefined) continue
    conditions.push(condition)
    values.push(value)
  }
  const where = conditions.length === 0 ? '' : `where ${conditions.join(' and ')}`
  const limit = Math.max(0, Math.min(Math.trunc(query.limit), MAX_PAGE_SIZE))
  const isFollowing = query.afterId !== undefined
  const events = database
    .prepare(`select * from event ${where} order by id ${isFollowing ? 'asc' : 'desc'} limit ?`)
    .all(...values, limit)
    .map(rowToEvent)
  return isFollowing ? events.toReversed() : events
}

export function readEventHosts(database: DatabaseSync): string[] {
  const rows = database.prepare('select distinct host from event where host is not null').all()
  return rows.map(({ host }) => host as string)
}

function rowToEvent(row: Record<string, SQLOutputValue>): StoredEvent {
  const event = {
    id: row.id as number,
    code: row.code as EventCode,
    severity: row.severity as Severity,
    at: { wallMs: row.wall_ms as number, bootId: row.boot_id as string, monoMs: row.mono_ms as number },
    sentence: row.sentence as string,
    ...(row.guards === null ? {} : { guards: parseGuards(row.guards as string) }),
    ...(typeof row.facts === 'string' && { facts: parseJson(row.facts) as Event['facts'] }),
  }
  const subjectFields = { host: row.host, device: row.device, outlet: row.outlet, operation: row.operation }
  return { ...event, ...Object.fromEntries(Object.entries(subjectFields).filter(([, value]) => value !== null)) }
}

function parseGuards(json: string): string[] {
  const guards = parseJson(json)
  // If the column is corrupt, return its raw text, so that one bad row does not fail the whole query.
  return Array.isArray(guards) ? guards.map(String) : [json]
}

/** Appends events inside the caller's transaction. Throws SQLite errors. */
export class EventWriter {
  readonly #insert: StatementSync

  constructor(database: DatabaseSync) {
    this.#insert = database.prepare(
      'insert into event (wall_ms, boot_id, mono_ms, code, severity, host, device, outlet, operation, guards, sentence, facts) values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)',
    )
  }

  append(events: readonly Event[]): void {
    for (const event of events) {
      const facts = event.guest === undefined ? event.facts : { ...event.facts, guest: event.guest }
      this.#insert.run(
        event.at.wallMs,
        event.at.bootId,
        event.at.monoMs,
        event.code,
        event.severity,
        event.host ?? null,
        event.device ?? null,
        event.outlet ?? null,
        event.operation ?? null,
        event.guards === undefined ? null : JSON.stringify(event.guards),
        event.sentence,
        facts === undefined ? null : JSON.stringify(facts),
      )
    }
  }
}
