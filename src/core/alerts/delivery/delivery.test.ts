import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { AlertEvent, AlertEventKind, Incident } from '../../alert-catalog/types.ts'
import { describeDeliveryDelay } from './compose.ts'
import {
  canDeliverAsEdit,
  chunkEventsByIncident,
  computeDeliveryPriority,
  findMessageToEdit,
  hasOnlyUpdateEvents,
  isEventRelevant,
  listIncidentIds,
  mostImportantEvents,
} from './events.ts'
import { createFullBucket, msUntilNextToken, takeToken } from './rate-limit.ts'

const event = (incident: number, kind: AlertEventKind): AlertEvent => ({
  incident,
  kind,
  atMs: 0,
  key: `${incident}:${kind}`,
})

test('firing alerts are sent first by severity, then resolutions, then digests, then updates', () => {
  const of = (kind: AlertEventKind, severity: 'info' | 'warning' | 'critical' | 'emergency', digest = false) =>
    computeDeliveryPriority([{ kind, severity }], digest)
  const order = [
    of('firing', 'emergency'),
    of('escalated', 'critical'),
    of('reminder', 'critical'),
    of('notice', 'warning'),
    of('firing', 'info'),
    of('resolved', 'emergency'),
    of('firing', 'critical', true),
    of('update', 'emergency'),
  ]
  expect(order).toEqual([...order].sort((a, b) => a - b))
  expect(new Set(order).size).toBe(order.length)
  expect(
    computeDeliveryPriority(
      [
        { kind: 'resolved', severity: 'critical' },
        { kind: 'firing', severity: 'warning' },
      ],
      false,
    ),
  ).toBe(of('firing', 'warning'))
})

describe('chunks', () => {
  test('chunks respect the size limit, lose no event, and keep the events of an incident together', async () => {
    const events = fc.array(fc.tuple(fc.nat(30), fc.constantFrom<AlertEventKind>('firing', 'resolved', 'escalated')), {
      maxLength: 120,
    })
    await fc.assert(
      fc.property(events, fc.integer({ min: 1, max: 10 }), (pairs, max) => {
        const given = pairs.map(([incident, kind]) => event(incident, kind))
        const chunks = chunkEventsByIncident(given, max)
        expect(chunks.flat().sort(byKey)).toEqual([...given].sort(byKey))
        const incidents = chunks.map((chunk) => listIncidentIds(chunk))
        for (const ids of incidents) expect(ids.length).toBeLessThanOrEqual(max)
        expect(new Set(incidents.flat()).size).toBe(incidents.flat().length)
      }),
    )
  })
})

const byKey = (a: AlertEvent, b: AlertEvent) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0)

describe('event selection', () => {
  test('a message reports the most important event of each incident', () => {
    const events = [event(1, 'firing'), event(2, 'update'), event(1, 'resolved'), event(2, 'reminder')]
    expect(mostImportantEvents(events)).toEqual([event(1, 'resolved'), event(2, 'reminder')])
    expect(mostImportantEvents([event(1, 'escalated'), event(1, 'firing')])).toEqual([event(1, 'escalated')])
  })

  test.each<[AlertEventKind, Incident['status'], boolean, boolean]>([
    ['firing', 'firing', false, true],
    ['firing', 'resolved', false, true],
    ['firing', 'resolved', true, false],
    ['escalated', 'resolved', true, false],
    ['resolved', 'resolved', true, true],
    ['reminder', 'firing', false, true],
    ['reminder', 'resolved', false, false],
    ['update', 'resolved', true, true],
    ['notice', 'notice', false, true],
  ])(
    'whether a %s event is sent for a %s incident (resolution sent: %s) is %s',
    (kind, status, endIsSent, expected) => {
      expect(isEventRelevant(event(1, kind), { status } as Incident, endIsSent)).toBe(expected)
    },
  )
})

describe('message edits', () => {
  const shown = (...incidents: number[]) => ({ ref: 'm1', incidents })

  test('a message is edited for a resolution or update, but never for a new or escalated alert', () => {
    expect(canDeliverAsEdit([event(1, 'resolved'), event(2, 'update')])).toBe(true)
    for (const kind of ['firing', 'escalated', 'reminder', 'notice'] as const) {
      expect(canDeliverAsEdit([event(1, 'resolved'), event(1, kind)])).toBe(false)
    }
    expect(hasOnlyUpdateEvents([event(1, 'update')])).toBe(true)
    expect(hasOnlyUpdateEvents([event(1, 'update'), event(1, 'resolved')])).toBe(false)
  })

  test('a message is edited only if it shows exactly the same incidents', () => {
    const ends = [event(1, 'resolved'), event(2, 'resolved')]
    expect(findMessageToEdit(ends, () => shown(2, 1))).toBe('m1')
    expect(findMessageToEdit(ends, () => shown(1, 2, 3))).toBeUndefined()
    expect(findMessageToEdit(ends, () => shown(1))).toBeUndefined()
    expect(findMessageToEdit(ends, () => shown(1, 3))).toBeUndefined()
    expect(findMessageToEdit(ends, () => undefined)).toBeUndefined()
    expect(findMessageToEdit([], () => shown())).toBeUndefined()
  })
})

describe('late messages', () => {
  const lastError = { code: 'unreachable', sentence: 'the connection failed' }

  test('a late message states its delay and the reason', () => {
    expect(describeDeliveryDelay({ createdMs: 0, lastError }, 299_999)).toBeUndefined()
    expect(describeDeliveryDelay({ createdMs: 0, lastError }, 10_800_000)).toBe(
      'Delivered 3 h late: the connection failed.',
    )
    expect(describeDeliveryDelay({ createdMs: 0, lastError: { code: 'x', sentence: 'It is full.' } }, 360_000)).toBe(
      'Delivered 6 min late: It is full.',
    )
    expect(describeDeliveryDelay({ createdMs: 0 }, 360_000)).toBe('Delivered 6 min late: it was waiting in the queue.')
  })
})

describe('channel rate limits', () => {
  const rate = { burst: 3, refillMs: 1_000 }

  test('the rate limit allows a burst and then one message at a time', () => {
    let bucket = createFullBucket(rate, 0)
    for (let count = 0; count < 3; count += 1) {
      expect(msUntilNextToken(bucket, rate, 0)).toBe(0)
      bucket = takeToken(bucket, rate, 0)
    }
    expect(msUntilNextToken(bucket, rate, 0)).toBe(1_000)
    expect(msUntilNextToken(bucket, rate, 400)).toBe(600)
    expect(msUntilNextToken(bucket, rate, 1_000)).toBe(0)
    expect(msUntilNextToken(bucket, rate, 60_000)).toBe(0)
  })

  test('the rate limit is never exceeded, whatever the timing of the requests', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(3_000), { maxLength: 100 }), (steps) => {
        let bucket = createFullBucket(rate, 0)
        let nowMs = 0
        let sent = 0
        for (const step of steps) {
          nowMs += step
          if (msUntilNextToken(bucket, rate, nowMs) > 0) continue
          bucket = takeToken(bucket, rate, nowMs)
          sent += 1
        }
        expect(sent).toBeLessThanOrEqual(rate.burst + Math.floor(nowMs / rate.refillMs) + 1)
      }),
    )
  })

  test('an invalid rate limit allows one message at a time', () => {
    expect(msUntilNextToken(createFullBucket({ burst: 0, refillMs: 0 }, 0), { burst: 0, refillMs: 0 }, 0)).toBe(0)
  })
})
