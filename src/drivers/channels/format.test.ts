import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { sampleAlert, sampleMessage } from '../../../test/support/drivers/channels/sample-message.ts'
import {
  alertLines,
  formatAlertTimes,
  formatTime,
  oneLine,
  plainText,
  titleContainsSummary,
  titleLine,
  truncate,
  truncateBytes,
} from './format.ts'

const TEN_PAST_TWO = Date.UTC(2026, 2, 1, 2, 10)

describe('the time of a message', () => {
  it("a time is shown in the message's zone and marked if it is UTC", () => {
    expect(formatTime(TEN_PAST_TWO, undefined)).toBe('2026-03-01 02:10 UTC')
    expect(formatTime(TEN_PAST_TWO, 'Europe/Berlin')).toBe('2026-03-01 03:10')
    expect(formatTime(TEN_PAST_TWO, 'Mars/Olympus')).toBe('2026-03-01 02:10 UTC')
  })

  it.each([Number.NaN, Number.POSITIVE_INFINITY, -1, 8.64e15])('the timestamp %s is shown as unknown', (ms) => {
    expect(formatTime(ms, undefined)).toBe('at an unknown time')
  })

  it('an alert shows when it fired and when it resolved', () => {
    const alert = sampleAlert({ startsMs: TEN_PAST_TWO })
    expect(formatAlertTimes(alert, undefined)).toBe('fired 2026-03-01 02:10 UTC')
    expect(formatAlertTimes({ ...alert, event: 'reminder' }, undefined)).toBe(
      'fired 2026-03-01 02:10 UTC, still firing',
    )
    expect(formatAlertTimes({ ...alert, status: 'notice' }, undefined)).toBe('at 2026-03-01 02:10 UTC')
    const endsMs = TEN_PAST_TWO + 15 * 60_000
    expect(formatAlertTimes({ ...alert, status: 'resolved', endsMs }, undefined)).toBe(
      'fired 2026-03-01 02:10 UTC, resolved 2026-03-01 02:25 UTC (after 15 min)',
    )
  })
})

describe('untrusted text', () => {
  it.each([
    ['a\r\nX-Header: b', 'a X-Header: b'],
    ['\u0000\u0007a\u2028b\u2029', 'a b'],
    ['user\u202egnp.exe', 'user gnp.exe'],
    ['  a  ', 'a'],
    ['half \ud83d', 'half \ufffd'],
    ['whole 🔥', 'whole 🔥'],
  ])('the text %j becomes the line %j', (text, line) => {
    expect(oneLine(text)).toBe(line)
  })

  it('text is truncated at a character boundary', async () => {
    expect(truncate('abcdef', 6)).toBe('abcdef')
    expect(truncate('abcdefg', 6)).toBe('abcde…')
    expect(truncate('abcd🔥🔥', 6)).toBe('abcd…')
    expect(truncateBytes('ääää', 8)).toBe('ääää')
    expect(truncateBytes('äääää', 8)).toBe('ää…')
    await fc.assert(
      fc.property(fc.string({ unit: 'binary' }), fc.integer({ min: 1, max: 20 }), (text, max) => {
        expect(truncate(text, max).length).toBeLessThanOrEqual(max)
        expect(Buffer.byteLength(truncateBytes(text.toWellFormed(), max + 2))).toBeLessThanOrEqual(max + 2)
      }),
    )
  })
})

describe('plain text rendering', () => {
  it.each([
    [{ kind: 'alerts', severity: 'critical' }, '🔥 CRITICAL pve3 is down'],
    [{ kind: 'alerts', status: 'resolved' }, '✅ RESOLVED pve3 is down'],
    [{ kind: 'drill' }, '🧪 DRILL pve3 is down'],
    [{ kind: 'test' }, '🧪 TEST pve3 is down'],
    [{ kind: 'digest' }, '🌅 DIGEST pve3 is down'],
  ] as const)('the title of the message %j begins with its heading', (own, title) => {
    expect(titleLine(sampleMessage(own))).toBe(title)
  })

  it('an alert is rendered with its times, description, timeline and links', () => {
    const alert = sampleAlert({ acknowledgedBy: 'eve\nmallory', folded: 3, link: 'https://example.org/graph' })
    expect(alertLines(alert, sampleMessage())).toEqual([
      'fired 2026-03-01 03:10',
      'No probe of pve3 has answered for 90 s.',
      'Acknowledged by eve mallory.',
      '3 more alerts are inhibited by this one.',
      '2026-03-01 03:10 A power cycle has begun.',
      'Runbook: https://example.org/runbook#host-down',
      'Source: https://example.org/graph',
    ])
  })

  it('an alert has no line about the runbook if there is no link to it', () => {
    const alert = sampleAlert({ runbookUrl: 'docs/runbook.md#proxmoxhostdown' })
    expect(alertLines(alert, sampleMessage()).join('\n')).not.toMatch(/runbook/i)
  })

  it('each summary appears exactly once', () => {
    const alone = sampleMessage({ late: 'delivered 3 h late' })
    expect(titleContainsSummary(alone)).toBe(true)
    expect(plainText(alone).split('\n')[0]).toBe('delivered 3 h late')
    expect(titleContainsSummary(sampleMessage({ title: 'something else' }))).toBe(false)
    const long = 'x'.repeat(200)
    expect(titleContainsSummary(sampleMessage({ title: long, alerts: [sampleAlert({ summary: long })] }))).toBe(false)
    const two = sampleMessage({ alerts: [sampleAlert(), sampleAlert({ summary: 'pve4 is down' })] })
    expect(titleContainsSummary(two)).toBe(false)
    expect(plainText(two)).toContain('🔥 CRITICAL pve4 is down')
    expect(titleContainsSummary(sampleMessage({ alerts: [] }))).toBe(false)
  })
})
