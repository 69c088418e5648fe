import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { sampleAlert, sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'
import { computeFingerprint } from '../../../core/alerts/fingerprint.ts'
import { sanitizeLabels, toPostableAlerts } from './postable.ts'

const NOW = Date.UTC(2026, 2, 1, 3, 0)
const HOUR = 3_600_000
const OPTIONS = { nowMs: NOW, firingTtlMs: 6 * HOUR, useMinimalPayload: false }
const only = (message: Parameters<typeof sampleMessage>[0], options = OPTIONS) => {
  const all = toPostableAlerts(sampleMessage(message), options)
  expect(all).toHaveLength(1)
  return all[0] as (typeof all)[number]
}

describe('labels', () => {
  it('valid labels and their fingerprint pass through unchanged', async () => {
    const name = fc.stringMatching(/^[A-Za-z_][A-Za-z0-9_]{0,20}$/)
    await fc.assert(
      fc.property(
        fc.dictionary(name, fc.string({ unit: fc.constantFrom(...'aB1_"\\\n=, ä🔥'), minLength: 1, maxLength: 20 }), {
          maxKeys: 8,
        }),
        (labels) => {
          expect(sanitizeLabels(labels)).toEqual(labels)
          expect(computeFingerprint(sanitizeLabels(labels))).toBe(computeFingerprint(labels))
        },
      ),
    )
  })

  it('invalid label names are sanitized without losing a value', async () => {
    expect(sanitizeLabels({ 'a.b': '1', a_b: '2', 'a-b': '3', '1': '4', '': '5', ü: '6', empty: '' })).toEqual({
      a_b: '2',
      a_b_2: '1',
      a_b_3: '3',
      _1: '4',
      _: '5',
      __2: '6',
    })
    await fc.assert(
      fc.property(
        fc.dictionary(fc.string({ unit: fc.constantFrom(...'aB1_.-"ä🔥') }), fc.string({ minLength: 1 })),
        (labels) => {
          const found = sanitizeLabels(labels)
          expect(Object.values(found).sort()).toEqual(Object.values(labels).sort())
          for (const key of Object.keys(found)) expect(key).toMatch(/^[A-Za-z_][A-Za-z0-9_]*$/)
        },
      ),
    )
  })

  it('a label may have the name of an Object property', () => {
    const labels = JSON.parse('{"__proto__":"x","constructor":"y"}')
    expect(Object.entries(sanitizeLabels(labels))).toEqual(Object.entries(labels))
  })
})

describe('posted alerts', () => {
  it('a firing alert has an end in the future, so that Alertmanager does not resolve it early', () => {
    const alert = sampleAlert({ link: 'https://example.org/a?b=c d' })
    expect(only({ alerts: [alert] })).toEqual({
      labels: alert.labels,
      annotations: {
        summary: 'pve3 is down',
        description: 'No probe of pve3 has answered for 90 s.',
        runbook_url: 'https://example.org/runbook#host-down',
      },
      startsAt: '2026-03-01T02:10:00.000Z',
      endsAt: '2026-03-01T09:00:00.000Z',
      generatorURL: 'https://example.org/a?b=c%20d',
    })
  })

  it('a resolved alert ends neither before its start nor in the future', () => {
    const resolved = (own: object) => only({ alerts: [sampleAlert({ status: 'resolved', event: 'resolved', ...own })] })
    expect(resolved({ endsMs: NOW - HOUR / 2 }).endsAt).toBe('2026-03-01T02:30:00.000Z')
    expect(resolved({}).endsAt).toBe('2026-03-01T03:00:00.000Z')
    expect(resolved({ endsMs: NOW + HOUR }).endsAt).toBe('2026-03-01T03:00:00.000Z')
    expect(resolved({ endsMs: NOW - 9 * HOUR }).endsAt).toBe('2026-03-01T02:10:00.000Z')
  })

  it('a notice expires by itself even if sent late, and does not replace another notice', () => {
    const notice = sampleAlert({ status: 'notice', event: 'notice', startsMs: NOW - 9 * HOUR })
    expect(only({ alerts: [notice] })).toMatchObject({
      labels: { ...notice.labels, watchdog_occurrence: '2026-02-28T18:00:00.000Z' },
      startsAt: '2026-02-28T18:00:00.000Z',
      endsAt: '2026-03-01T03:15:00.000Z',
    })
    const again = { ...notice, state: { isMoment: true, forMs: -60_000 } }
    expect(only({ alerts: [again] }).endsAt).toBe('2026-03-01T02:59:00.000Z')
  })

  it('an alert that resolved before it was sent fires briefly and mentions its times', () => {
    const state = { isMoment: true, forMs: 900_000 }
    const late = sampleAlert({ status: 'resolved', event: 'resolved', endsMs: NOW - HOUR / 2, state })
    expect(only({ alerts: [late] })).toMatchObject({
      labels: { watchdog_occurrence: '2026-03-01T02:10:00.000Z' },
      annotations: { summary: 'pve3 is down (fired 2026-03-01 03:10, resolved 2026-03-01 03:30 (after 20 min))' },
      endsAt: '2026-03-01T03:15:00.000Z',
    })
  })

  it('the start of an alert is never so far ahead that it breaks the end time', () => {
    const ahead = sampleAlert({ startsMs: NOW + HOUR })
    expect(only({ alerts: [ahead] })).toMatchObject({ startsAt: '2026-03-01T03:00:00.000Z' })
    const over = { ...ahead, status: 'resolved', event: 'resolved', endsMs: NOW + HOUR } as const
    expect(only({ alerts: [over] })).toMatchObject({ endsAt: '2026-03-01T03:00:00.000Z' })
  })

  it('a drill or test is posted as one alert that carries the message key', () => {
    expect(only({ kind: 'drill', key: 'd7', title: 'Daily drill', alerts: [] })).toEqual({
      labels: { alertname: 'WatchdogDrill', drill_id: 'd7', severity: 'drill' },
      annotations: { summary: 'Daily drill (from watchdog)' },
      startsAt: '2026-03-01T03:00:00.000Z',
      endsAt: '2026-03-01T03:15:00.000Z',
    })
    expect(only({ kind: 'test', key: 't1', severity: 'info' }).labels).toEqual({
      alertname: 'WatchdogTest',
      test_id: 't1',
      severity: 'info',
    })
  })

  it('a digest is posted as all of its alerts', () => {
    const alerts = [sampleAlert(), sampleAlert({ labels: { alertname: 'Other' } })]
    expect(toPostableAlerts(sampleMessage({ kind: 'digest', alerts }), OPTIONS)).toHaveLength(2)
  })

  it('invalid timestamps are replaced by ones that can be serialized', () => {
    for (const startsMs of [Number.NaN, -1, 8.7e15, Number.POSITIVE_INFINITY]) {
      for (const status of ['firing', 'resolved', 'notice'] as const) {
        const { startsAt, endsAt } = only({ alerts: [sampleAlert({ status, startsMs, endsMs: startsMs })] })
        expect(Date.parse(endsAt)).toBeGreaterThanOrEqual(Date.parse(startsAt))
      }
    }
  })

  it('the generator URL is set only for a web URL', () => {
    for (const link of ['javascript:alert(1)', 'not a url', 'https://bank@elsewhere/']) {
      expect(only({ alerts: [sampleAlert({ link })] }).generatorURL).toBeUndefined()
    }
  })

  it('the plain form contains only the minimum', () => {
    const alert = sampleAlert({ summary: `long\n${'x'.repeat(500)}`, link: 'https://example.org/' })
    const plain = only({ alerts: [alert] }, { ...OPTIONS, useMinimalPayload: true })
    expect(Object.keys(JSON.parse(JSON.stringify(plain)))).toEqual(['labels', 'annotations', 'startsAt', 'endsAt'])
    expect(plain.labels).toEqual(alert.labels)
    expect(Object.keys(plain.annotations)).toEqual(['summary'])
    expect(plain.annotations.summary).toHaveLength(200)
  })
})
