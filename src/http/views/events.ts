import type { z } from 'zod'
import type { EventsResponse, Event as EventView, eventsQuery } from '../../api/events.ts'
import type { Event } from '../../core/state/types.ts'
import type { EventQuery, StoredEvent } from '../../ports/daemon.ts'
import { toIsoTimestamp } from './timestamps.ts'

export function toEventView(event: Event & { readonly id?: number }): EventView {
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

export function toEventsView(storedEvents: readonly StoredEvent[]): EventsResponse {
  return { events: storedEvents.map(toEventView).sort((a, b) => (a.id ?? 0) - (b.id ?? 0)) }
}

export function toEventQuery(query: z.output<typeof eventsQuery>): EventQuery {
  const { since, after, ...rest } = query
  return {
    ...rest,
    includesGuests: true,
    sinceWallMs: since === undefined ? undefined : Date.parse(since),
    afterId: after,
  }
}
