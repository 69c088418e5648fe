import type { z } from 'zod'
import type { Events, Event as EventView, eventsQuery } from '../../api/events.ts'
import type { Event } from '../../core/state/types.ts'
import type { EventQuery, StoredEvent } from '../../ports/daemon.ts'
import { toIsoTimestamp } from './moments.ts'

export function eventOf(event: Event & { readonly id?: number }): EventView {
  const { id, at, code, severity, sentence, host, device, outlet, operation, guards } = event
  return {
    id,
    at: toIsoTimestamp(at.wallMs),
    code,
    severity,
    sentence,
    host,
    device,
    outlet,
    operation,
    guards: guards === undefined ? undefined : [...guards],
  }
}

export function eventsOf(stored: readonly StoredEvent[]): Events {
  return { events: stored.map(eventOf).sort((one, other) => (one.id ?? 0) - (other.id ?? 0)) }
}

export function queryOf(query: z.output<typeof eventsQuery>): EventQuery {
  const { since, after, operation = query.intent, ...rest } = query
  return {
    ...rest,
    operation,
    sinceWallMs: since === undefined ? undefined : Date.parse(since),
    afterId: after,
  }
}
