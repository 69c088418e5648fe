import { expect, test } from 'vitest'
import type { EventCode } from '../codes.ts'
import type { Event } from '../state/types.ts'
import { MINUTE_MS } from '../time.ts'
import { buildDryRunRecord, formatUtcTime } from './dry-run.ts'
import { readDryRunHistory } from './dry-run-history.ts'

const DAY = 24 * 60
type Entry = readonly [minute: number, code: EventCode, fields?: Partial<Event>]
const pve2 = { host: 'pve2' }

function record(nowMinute: number, ...entries: Entry[]) {
  const events = [[0, 'watchdog-started'] as Entry, ...entries].map(([minute, code, fields]): Event => {
    const at = { wallMs: minute * MINUTE_MS, monoMs: minute * MINUTE_MS, bootId: 'boot' }
    return { code, at, severity: 'info', sentence: '', ...fields }
  })
  return buildDryRunRecord({ ...readDryRunHistory(events, nowMinute * MINUTE_MS), isPartial: false }, formatUtcTime)
}

test('a quiet record gives the days watched, without the time in which the watchdog was stopped', () => {
  expect(record(30 * DAY, [DAY, 'watchdog-stopping'], [11 * DAY, 'watchdog-started'])).toMatchObject({
    summary:
      'The watchdog has watched for 20 days in dry-run. In that time, no power cycle, shutdown or reset was due.',
    decisions: [],
  })
})

test('a failure counts as one power cycle at the time of the first decision, however long it lasts', () => {
  const { summary, decisions } = record(
    DAY,
    [192, 'cycle-would-begin', pve2],
    [212, 'cycle-would-begin', pve2],
    [215, 'host-recovered', { host: 'pve3' }],
    [460, 'host-recovered', pve2],
  )
  expect(summary).toMatch(/it would have power-cycled pve2 once\.$/)
  expect(decisions).toEqual(['In act mode, pve2 would have been power-cycled at 03:12 UTC. It came back at 07:40 UTC.'])
})

test('a cut is called needless if the host was back soon, unless a person is known to have switched it', () => {
  const soon = (...between: Entry[]) =>
    record(DAY, [192, 'cycle-would-begin', pve2], ...between, [195, 'host-recovered', pve2])
  expect(soon().summary).toContain('1 cut may have been needless.')
  expect(soon().decisions[0]).toContain(
    'only 3 min later. Unless someone restarted it, the cut would have been needless.',
  )
  expect(JSON.stringify(soon([193, 'cycle-done', pve2]))).not.toContain('needless')
})

test('the stages of one power failure are one decision, and only a VM that dry-run alone spared is counted', () => {
  const { summary, decisions } = record(
    DAY,
    [60, 'power-stage-would-begin', { facts: { spared: ['pve3'] } }],
    [65, 'power-stage-would-begin', { facts: { spared: ['pve1', 'pve2'] } }],
    [80, 'power-outage-over'],
    [90, 'guest-hung'],
    [95, 'guest-hung', { facts: { spared: ['web1 (100)'] } }],
  )
  expect(summary).toContain('begun a shutdown in 1 power failure and reset a hung VM once.')
  expect(decisions).toEqual([
    'In act mode, the watchdog would have shut down pve3, pve1 and pve2, beginning at 01:00 UTC. The power failure was over at 01:20 UTC.',
    'In act mode, the hung VM web1 (100) would have been reset at 01:35 UTC.',
  ])
})

test('the record begins again after a period in act mode', () => {
  const { watchedMs, decisions } = record(
    30 * DAY,
    [10, 'cycle-would-begin', pve2],
    [DAY, 'configuration-loaded', { facts: { mode: 'act' } }],
    [28 * DAY, 'configuration-loaded', { facts: { mode: 'dry-run' } }],
  )
  expect({ watchedMs, decisions }).toEqual({ watchedMs: 2 * DAY * MINUTE_MS, decisions: [] })
})
