import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { DEFAULT_ALERT_POLICY, DEFAULT_RECEIVER } from '../../../../test/support/config/defaults.ts'
import type { AlertPolicy, RoutePolicy } from '../policy.ts'
import { buildGroupKey, compileRouting, isDeferredByQuietHours, nextTimeOfDayMs, selectReceivers } from './routing.ts'

const receiver = (name: string) => ({
  ...DEFAULT_RECEIVER,
  name,
  chain: [['chat']],
  escalateAfterMs: 1,
  until: 'delivered' as const,
})

const policy = (...routes: Partial<RoutePolicy>[]): AlertPolicy => ({
  ...DEFAULT_ALERT_POLICY,
  channels: [],
  receivers: ['ops', 'night', 'boss'].map(receiver),
  routes: routes.map((route) => ({ matchers: [], severities: [], receivers: ['ops'], goOn: false, ...route })),
  inhibitions: [],
  groupWaitMs: 0,
  groupBy: [],
  remindEveryMs: 0,
  expireAfterMs: 1,
})

const host = { labels: { alertname: 'HostDown', host: 'pve1' }, severity: 'critical' as const }

describe('routing', () => {
  test('an alert goes to the receivers of the first matching route', () => {
    const routing = compileRouting(
      policy({ matchers: ['host=pve2'], receivers: ['boss'] }, { receivers: ['night'] }, {}),
    )
    expect(selectReceivers(routing, host)).toEqual(['night'])
  })

  test('with goOn the next matching route applies too, and each receiver is notified once', () => {
    const routing = compileRouting(
      policy(
        { receivers: ['boss', 'ops'], goOn: true },
        { matchers: ['host=pve2'], receivers: ['night'] },
        { receivers: ['ops', 'night'] },
      ),
    )
    expect(selectReceivers(routing, host)).toEqual(['boss', 'ops', 'night'])
  })

  test('goOn on the last route has no effect', () => {
    expect(selectReceivers(compileRouting(policy({ goOn: true })), host)).toEqual(['ops'])
  })

  test('a route applies only to its severities, or to all if it lists none', () => {
    const routing = compileRouting(policy({ severities: ['warning', 'info'], receivers: ['night'] }, {}))
    expect(selectReceivers(routing, host)).toEqual(['ops'])
    expect(selectReceivers(routing, { ...host, severity: 'info' })).toEqual(['night'])
  })

  test('an emergency goes to all receivers regardless of the routes', () => {
    const routing = compileRouting(policy({ severities: ['warning'], receivers: ['night'] }, {}))
    expect(selectReceivers(routing, { ...host, severity: 'emergency' })).toEqual(['ops', 'night', 'boss'])
  })

  test('an alert that matches no route goes to all receivers', () => {
    const routing = compileRouting(policy({ matchers: ['host=pve2'] }))
    expect(selectReceivers(routing, host)).toEqual(['ops', 'night', 'boss'])
  })

  test('a route with an invalid matcher matches everything', () => {
    const routing = compileRouting(policy({ matchers: ['host=~('], receivers: ['boss'] }))
    expect(selectReceivers(routing, host)).toEqual(['boss'])
  })
})

const alert = { labels: { alertname: 'HostDown', host: 'pve1' }, severity: 'critical' as const }

test('alerts are grouped by their labels, their severity and the reason why they wait', () => {
  const group = buildGroupKey('group', alert, ['alertname'])
  expect(buildGroupKey('group', { ...alert, labels: { alertname: 'HostDown', host: 'pve2' } }, ['alertname'])).toBe(
    group,
  )
  expect(buildGroupKey('group', { ...alert, labels: { alertname: 'HostWedged' } }, ['alertname'])).not.toBe(group)
  expect(buildGroupKey('group', { ...alert, severity: 'warning' }, ['alertname'])).not.toBe(group)
  expect(buildGroupKey('quiet-hours', alert, ['alertname'])).not.toBe(group)
  expect(buildGroupKey('group', alert, ['host', 'constructor'])).toBe(JSON.stringify(['group', 'critical', 'pve1', '']))
})

test('no label value can make two different groups collide', () => {
  const of = (a: string, b: string) => buildGroupKey('group', { ...alert, labels: { a, b } }, ['a', 'b'])
  expect(of('x","y', '')).not.toBe(of('x', 'y'))
})

const night = { fromMinute: 22 * 60, toMinute: 7 * 60 }
const noon = { fromMinute: 12 * 60, toMinute: 13 * 60 }

describe('quiet hours', () => {
  test.each([
    [night, 21 * 60 + 59, false],
    [night, 22 * 60, true],
    [night, 23 * 60 + 59, true],
    [night, 0, true],
    [night, 6 * 60 + 59, true],
    [night, 7 * 60, false],
    [noon, 11 * 60 + 59, false],
    [noon, 12 * 60, true],
    [noon, 13 * 60, false],
    [{ fromMinute: 60, toMinute: 60 }, 60, false],
  ])('whether the quiet hours %j include minute %i is %s', (hours, minute, expected) => {
    expect(isDeferredByQuietHours(hours, 'warning', minute)).toBe(expected)
    expect(isDeferredByQuietHours(hours, 'info', minute)).toBe(expected)
  })

  test('quiet hours do not apply to critical alerts, or if none are configured', () => {
    expect(isDeferredByQuietHours(night, 'critical', 0)).toBe(false)
    expect(isDeferredByQuietHours(night, 'emergency', 0)).toBe(false)
    expect(isDeferredByQuietHours(undefined, 'info', 0)).toBe(false)
  })

  test('quiet hours end at the start of the next matching minute, within a day', async () => {
    const minute = fc.integer({ min: 0, max: 1_439 })
    await fc.assert(
      fc.property(minute, minute, fc.integer({ min: 0, max: 59_999 }), (now, to, ms) => {
        const nowMs = now * 60_000 + ms
        const endMs = nextTimeOfDayMs(to, now, nowMs)
        expect(endMs).toBeGreaterThan(nowMs)
        expect(endMs - nowMs).toBeLessThanOrEqual(86_400_000)
        expect((endMs / 60_000) % 1_440).toBe(to)
      }),
    )
  })
})
