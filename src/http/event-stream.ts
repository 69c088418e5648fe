import { finished, type Writable } from 'node:stream'
import type { Hono } from 'hono'
import type { z } from 'zod'
import { streamQuery } from '../api/events.ts'
import { ROUTES } from '../api/routes.ts'
import type { Event } from '../core/state/types.ts'
import type { Daemon, StoredEvent } from '../ports/daemon.ts'
import { createBaseApp } from './base-app.ts'
import { errorResponse, validateInput } from './responses.ts'
import { formatEventFrame, streamEvents } from './server-sent-events.ts'
import { toEventView } from './views/events.ts'

type Query = z.output<typeof streamQuery>

/** How often to send a keep-alive comment on an idle stream. Keep-alives let both sides detect a dead connection. */
const KEEP_ALIVE_INTERVAL_MS = 15_000
const MAX_STREAMS = 64

/** Serves the stream of events. The open streams end when `closing` aborts. */
export function createEventStreamApp(daemon: Daemon, closing: AbortSignal, onFault?: (error: unknown) => void): Hono {
  const openStreams = new Set<EventTail>()
  closing.addEventListener('abort', () => {
    for (const tail of openStreams) tail.close()
  })
  return createBaseApp(onFault).get(ROUTES.stream.path, (context) => {
    const query = validateInput(streamQuery, context.req.query())
    if (!query.ok) return errorResponse(context, 'bad-request', query.sentence)
    if (closing.aborted) return errorResponse(context, 'unavailable', 'The watchdog is stopping.')
    if (openStreams.size >= MAX_STREAMS) {
      const sentence = `${MAX_STREAMS} event streams are open, which is the limit. Close one and try again.`
      return errorResponse(context, 'too-many-streams', sentence)
    }
    return streamEvents(context, (out) => {
      const tail = new EventTail(daemon, query.value.after)
      const keepAliveTimer = setInterval(() => out.writableEnded || out.write(': alive\n\n'), KEEP_ALIVE_INTERVAL_MS)
      openStreams.add(tail)
      finished(out, () => {
        clearInterval(keepAliveTimer)
        tail.close()
        openStreams.delete(tail)
      })
      void writeEvents(tail, query.value, out)
        .catch(onFault ?? (() => {}))
        .then(() => out.end())
    })
  })
}

async function writeEvents(tail: EventTail, query: Query, out: Writable): Promise<void> {
  // This comment line is sent immediately, so that the client knows that its subscription is active.
  out.write(': following\n\n')
  for await (const streamedEvent of tail) {
    if (!matchesQuery(streamedEvent, query)) continue
    const event = toEventView(streamedEvent)
    await new Promise((resolve) => out.write(formatEventFrame(event, event.id), resolve))
  }
}

function matchesQuery(event: Event, query: Query): boolean {
  return (
    (query.host === undefined || event.host === query.host || event.facts?.guestHost === query.host) &&
    (query.code === undefined || event.code === query.code) &&
    (query.operation === undefined || event.operation === query.operation)
  )
}

type StreamedEvent = Event & { readonly id?: number }

const PAGE_SIZE = 500
/**
 * The maximum number of events buffered for a slow client. Events that do not fit are read from the event history
 * later.
 */
const MAX_BUFFERED_EVENTS = 1000
const MAX_SEEN_KEYS = 2000

/**
 * Yields events in order and without duplicates. Iteration starts after `afterId`, or with the next new event if no ID
 * is given.
 *
 * An event gets its ID when it is stored. The iterator therefore reads each new event back from the event history. If
 * an event could not be stored, it is yielded without an ID.
 */
class EventTail implements AsyncIterable<StreamedEvent> {
  readonly #daemon: Daemon
  readonly #unsubscribe: () => void
  readonly #seenKeys = new Set<string>()
  #afterId: number | undefined
  #bufferedEvents: Event[] = []
  #wakeIterator: (() => void) | undefined
  #closed = false

  constructor(daemon: Daemon, afterId: number | undefined) {
    this.#daemon = daemon
    this.#afterId = afterId
    this.#unsubscribe = daemon.subscribe((event) => {
      if (this.#bufferedEvents.length < MAX_BUFFERED_EVENTS) this.#bufferedEvents.push(event)
      this.#wakeIterator?.()
    })
  }

  close(): void {
    this.#closed = true
    this.#unsubscribe()
    this.#wakeIterator?.()
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<StreamedEvent> {
    if (this.#afterId === undefined) this.#afterId = await this.#newestId()
    else yield* this.#readStoredEvents()
    while (!this.#closed) {
      if (this.#bufferedEvents.length === 0) {
        await new Promise<void>((resolve) => {
          this.#wakeIterator = resolve
        })
        continue
      }
      const events = this.#bufferedEvents
      this.#bufferedEvents = []
      yield* this.#readStoredEvents()
      for (const one of events) {
        if (!this.#closed && this.#markIfUnseen(one)) yield one
      }
    }
  }

  async *#readStoredEvents(): AsyncGenerator<StoredEvent> {
    while (!this.#closed) {
      const page = await this.#read({ afterId: this.#afterId, limit: PAGE_SIZE })
      for (const event of page) {
        this.#afterId = Math.max(this.#afterId ?? 0, event.id)
        if (this.#markIfUnseen(event)) yield event
      }
      if (page.length < PAGE_SIZE) return
    }
  }

  async #newestId(): Promise<number> {
    const [newest] = await this.#read({ limit: 1 })
    return newest?.id ?? 0
  }

  async #read(query: { readonly afterId?: number; readonly limit: number }): Promise<readonly StoredEvent[]> {
    try {
      const events = await this.#daemon.events(query)
      return [...events].sort((one, other) => one.id - other.id)
    } catch {
      return []
    }
  }

  #markIfUnseen(event: Event): boolean {
    const key = eventKey(event)
    if (this.#seenKeys.has(key)) return false
    this.#seenKeys.add(key)
    if (this.#seenKeys.size > MAX_SEEN_KEYS) this.#seenKeys.delete(this.#seenKeys.values().next().value as string)
    return true
  }
}

function eventKey({ at, code, host, outlet, sentence }: Event): string {
  return [at.bootId, at.monoMs, code, host, outlet, sentence].join('\n')
}
