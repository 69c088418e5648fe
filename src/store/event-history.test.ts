import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import {
  createStoreTempDirectory,
  openOrFail,
  removeDirectory,
  sampleEvent,
  timestampAt,
} from '../../test/support/store/samples.ts'
import type { Event } from '../core/state/types.ts'
import type { Instant } from '../core/time.ts'
import type { EventQuery } from './event-history.ts'
import type { Store } from './store.ts'

const DAY = 86_400_000
let directory: string
let store: Store
let now: Instant
beforeEach(() => {
  directory = createStoreTempDirectory()
  now = timestampAt(0)
  store = openOrFail(directory, { now: () => now, retentionMs: 90 * DAY, maxEvents: 2_000 })
})
afterEach(() => {
  store.close()
  removeDirectory(directory)
})

function sentences(query: Partial<EventQuery> = {}): string[] {
  const answer = store.events({ limit: 10_000, ...query })
  if (!answer.ok) throw new Error(answer.sentence)
  return answer.events.map((event) => event.sentence)
}

describe('querying events', () => {
  test('events are returned with all their fields, newest first', () => {
    const full: Event = {
      code: 'refused',
      severity: 'debug',
      at: { wallMs: 12.5, bootId: 'b', monoMs: 0.125 },
      host: 'pve1',
      device: 'strip',
      outlet: '0',
      operation: 'i1',
      guards: ['storm', 'host-alive'],
      facts: { action: 'reboot' },
      sentence: 'Held: “storm” — ünïcode 🦫 \u0000 \n and "quotes".',
    }
    const bare: Event = { code: 'host-up', severity: 'info', at: timestampAt(1), sentence: 'up' }
    store.commit([], [full, bare])
    expect(store.events({ limit: 10 })).toEqual({
      ok: true,
      events: [
        { id: 2, ...bare },
        { id: 1, ...full },
      ],
    })
  })

  test('the guest of an event is kept among its facts', () => {
    store.commit(
      [],
      [{ code: 'guest-hung', severity: 'warning', at: timestampAt(1), sentence: 'x', guest: 'main/qemu/100' }],
    )
    expect(store.events({ limit: 1 })).toMatchObject({ events: [{ facts: { guest: 'main/qemu/100' } }] })
  })

  test('events can be filtered by each field and by all together', () => {
    store.commit(
      [],
      [
        sampleEvent('a', { host: 'pve1', at: timestampAt(10), operation: 'i1' }),
        sampleEvent('b', { host: 'pve2', at: timestampAt(20), severity: 'info', code: 'host-up' }),
        sampleEvent('c', { host: 'pve1', at: timestampAt(30), severity: 'info', code: 'host-up' }),
        sampleEvent('d', { host: undefined, at: timestampAt(40), code: 'storm', facts: { guestHost: 'pve1' } }),
      ],
    )
    expect(sentences()).toEqual(['d', 'c', 'b', 'a'])
    expect(sentences({ host: 'pve1' })).toEqual(['c', 'a'])
    expect(sentences({ host: 'pve1', includesGuests: true })).toEqual(['d', 'c', 'a'])
    expect(sentences({ host: 'pve1', includesGuests: true, code: 'host-up' })).toEqual(['c'])
    expect(sentences({ host: 'pve2', includesGuests: true })).toEqual(['b'])
    expect(sentences({ code: 'host-up' })).toEqual(['c', 'b'])
    expect(sentences({ severity: 'critical' })).toEqual(['d', 'a'])
    expect(sentences({ sinceWallMs: timestampAt(20).wallMs })).toEqual(['d', 'c', 'b'])
    expect(sentences({ untilWallMs: timestampAt(20).wallMs })).toEqual(['a'])
    expect(sentences({ beforeId: 3 })).toEqual(['b', 'a'])
    expect(sentences({ afterId: 1 })).toEqual(['d', 'c', 'b'])
    expect(sentences({ afterId: 1, limit: 2 })).toEqual(['c', 'b'])
    expect(sentences({ afterId: 1, beforeId: 4, host: 'pve1' })).toEqual(['c'])
    expect(sentences({ operation: 'i1' })).toEqual(['a'])
    expect(sentences({ code: 'no-such-code' })).toEqual([])
    expect(sentences({ limit: 1 })).toEqual(['d'])
    expect(sentences({ limit: 0 })).toEqual([])
    expect(sentences({ limit: -5 })).toEqual([])
    expect(sentences({ host: 'pve1', code: 'host-up', sinceWallMs: timestampAt(30).wallMs, beforeId: 4 })).toEqual([
      'c',
    ])
    expect(sentences({ host: "'; drop table event; --" })).toEqual([])
  })
})

describe('retention', () => {
  const many = (count: number, at: Instant) =>
    store.commit(
      [],
      Array.from({ length: count }, (_, index) => sampleEvent(`${index}`, { at })),
    )
  const prune = () => {
    const answer = store.prune()
    if (!answer.ok) throw new Error(answer.sentence)
    return answer
  }
  /** Advances both clocks by `ms`. */
  const pass = (ms: number) => {
    now = { wallMs: now.wallMs + ms, bootId: now.bootId, monoMs: now.monoMs + ms }
  }
  const settle = () => {
    prune()
    pass(11 * 60_000)
  }

  test('retention removes old events in batches and keeps the rest', () => {
    many(1_900, timestampAt(-91 * DAY))
    many(50, timestampAt(-89 * DAY))
    settle()
    expect(prune()).toEqual({ ok: true, removed: 1_900, hasMore: false })
    expect(sentences()).toHaveLength(50)
    expect(prune()).toEqual({ ok: true, removed: 0, hasMore: false })
  })

  test('retention removes the oldest events above the count limit, regardless of the clock', () => {
    many(9_000, timestampAt(0))
    expect(prune()).toEqual({ ok: true, removed: 5_000, hasMore: true })
    expect(prune()).toEqual({ ok: true, removed: 2_000, hasMore: false })
    expect(sentences()).toHaveLength(2_000)
    expect(sentences({ limit: 1 })).toEqual(['8999'])
  })

  test('a wall clock that has just jumped ahead removes nothing', () => {
    many(10, timestampAt(0))
    settle()
    now = { ...now, wallMs: now.wallMs + 20 * 365 * DAY }
    expect(prune()).toMatchObject({ removed: 0 })
    many(1, now)
    expect(prune()).toMatchObject({ removed: 0 })
    now = { ...now, wallMs: now.wallMs - 20 * 365 * DAY }
    expect(prune()).toMatchObject({ removed: 0 })
    pass(60 * 60_000)
    expect(prune()).toMatchObject({ removed: 0 })
    expect(sentences()).toHaveLength(11)
  })

  test('events from a time when the clock showed 1970 are removed with their neighbors', () => {
    many(3, timestampAt(-100 * DAY))
    many(2, timestampAt(-1 * DAY))
    many(4, { wallMs: 5_000, bootId: 'b', monoMs: 5 })
    many(1, timestampAt(0))
    settle()
    expect(prune()).toMatchObject({ removed: 3 })
    expect(sentences()).toHaveLength(7)
  })

  test('event IDs keep increasing after all events were removed', () => {
    many(3, timestampAt(-200 * DAY))
    store.close()
    store = openOrFail(directory, { now: () => now, maxEvents: 1 })
    prune()
    many(1, timestampAt(0))
    expect(store.events({ limit: 1 })).toMatchObject({ events: [{ id: 4 }] })
  })
})
