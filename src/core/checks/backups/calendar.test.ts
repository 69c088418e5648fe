import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import {
  type Calendar,
  computeLongestGapSeconds,
  findLastDueS,
  findNextDueS,
  formatTimestamp,
  parseCalendar,
} from './calendar.ts'

/** Wednesday, 4 March 2026, 12:10 UTC. */
const NOW_S = 1_772_626_200
const HOUR_S = 3_600
const calendar = (schedule: string) => parseCalendar(schedule) as Calendar

test.each([
  ['21:00', '2026-03-03 21:00', 24],
  ['12:10', '2026-03-04 12:10', 24],
  ['2,22:30', '2026-03-04 02:30', 20],
  ['*/30', '2026-03-04 12:00', 0.5],
  ['15', '2026-03-04 11:15', 1],
  ['*/5:00', '2026-03-04 10:00', 9],
  ['1/12:00:30', '2026-03-04 01:00', 12],
  ['mon..fri 7..18:00/15', '2026-03-04 12:00', 60.25],
  ['sat..mon 01:00', '2026-03-02 01:00', 120],
  ['Tue,thursday', '2026-03-03 00:00', 120],
  ['sat *-1..7 15:00', '2026-02-07 15:00', 35 * 24],
  ['*-*-29 03:00', '2026-01-29 03:00', 59 * 24],
  ['weekly', '2026-03-02 00:00', 168],
  ['monthly', '2026-03-01 00:00', 31 * 24],
  ['yearly', '2026-01-01 00:00', 365 * 24],
  ['2025-12-24 18:00', '2025-12-24 18:00', undefined],
])('the schedule %s was last due at %s, and pauses for at most %s hours', (schedule, due, gap) => {
  expect(formatTimestamp(findLastDueS(calendar(schedule), NOW_S, 0) ?? 0, 0)).toBe(due)
  expect(computeLongestGapSeconds(schedule, NOW_S)).toBe(gap && gap * HOUR_S)
})

test('a schedule follows the zone of the node unless it says UTC', () => {
  expect(formatTimestamp(findLastDueS(calendar('thu 01:00'), NOW_S, 13 * HOUR_S) ?? 0)).toBe('2026-03-04 12:00 UTC')
  expect(formatTimestamp(findLastDueS(calendar('daily UTC'), NOW_S, 13 * HOUR_S) ?? 0)).toBe('2026-03-04 00:00 UTC')
})

test('a date in the future has never been due', () => {
  expect(findLastDueS(calendar('2030-01-01'), NOW_S, 0)).toBeUndefined()
})

test.each(['', 'UTC', 'someday', '25:00', 'mon..', '1:2:3:4', 'constructor', '*-*~1'])(
  '%j is not a schedule',
  (text) => {
    expect(parseCalendar(text)).toBeUndefined()
  },
)

const vectors = (name: string) =>
  JSON.parse(readFileSync(new URL(`../../../../test/fixtures/calendar/${name}.json`, import.meta.url), 'utf8'))

/** Checks that the schedule is due at each of the local times, and at no time between them or since `fromS`. */
function expectRuns(schedule: string, fromS: number, localTimesS: number[]) {
  const minutesS = [...new Set(localTimesS.map((timeS) => timeS - (timeS % 60)))]
  for (const [index, timeS] of minutesS.entries()) {
    expect(findLastDueS(calendar(schedule), timeS, 0)).toBe(timeS)
    // The clocks in Vienna skipped this hour, and with it the runs of Proxmox.
    const before = findLastDueS(calendar(schedule), timeS - 1, 0) ?? 0
    if (formatTimestamp(before).startsWith('2026-03-29 02:')) continue
    expect(before).toBeLessThanOrEqual(minutesS[index - 1] ?? fromS)
  }
}

const VIENNA = new Intl.DateTimeFormat('sv', { timeZone: 'Europe/Vienna', dateStyle: 'short', timeStyle: 'medium' })
const toViennaS = (atS: number) => Date.parse(`${VIENNA.format(atS * 1000)}Z`) / 1000

test.each<{ schedule: string; valid: boolean; next?: number[]; longestGapS?: number }>(vectors('events'))(
  'the schedule $schedule is read as Proxmox reads it',
  ({ schedule, valid, next = [], longestGapS }) => {
    expect(parseCalendar(schedule) !== undefined).toBe(valid)
    if (!valid) return
    const toLocalS = schedule.endsWith('UTC') ? Number : toViennaS
    const fromS = toLocalS(Date.parse('2026-03-28T12:00Z') / 1000)
    expectRuns(schedule, fromS, next.map(toLocalS))
    if (next.length === 0) expect(findLastDueS(calendar(schedule), fromS + 300 * 86_400, 0)).toBeUndefined()
    if (longestGapS !== undefined)
      expect(computeLongestGapSeconds(schedule, Date.parse('2027-10-01') / 1000)).toBe(longestGapS)
  },
)

test.each<{ schedule: string; runs: string[] }>(vectors('steps'))(
  'the steps of the schedule $schedule overflow as they do in Proxmox',
  ({ schedule, runs }) => {
    const [fromS = 0, ...timesS] = ['2026-01-28T12:00', ...runs].map((time) => Date.parse(`${time}Z`) / 1000)
    expectRuns(schedule, fromS, timesS)
  },
)

test('a step that overflows into a day without runs does not skip the first run of the next day that has some', () => {
  const lastDue = (at: string) => findLastDueS(calendar('mon..fri */5:00'), Date.parse(at) / 1000, 0) ?? 0
  expect(['2026-03-02T03:00Z', '2026-03-03T03:00Z'].map((at) => formatTimestamp(lastDue(at), 0))).toEqual([
    '2026-03-02 00:00',
    '2026-03-02 20:00',
  ])
})

test.each([
  ['02:00', 0, '2027-01-16T02:00'],
  ['02:00', -3_600, '2027-01-15T03:00'],
  ['02:00 UTC', -3_600, '2027-01-16T02:00'],
  ['*/5', 0, '2027-01-15T02:05'],
  ['*-15 02:00', 0, '2027-02-15T02:00'],
])('after 02:00 UTC, the schedule %s with an offset of %i s is next due at %s', (schedule, offsetS, expected) => {
  const calendar = parseCalendar(schedule)
  const atS = Date.parse('2027-01-15T02:00Z') / 1000
  expect(calendar && findNextDueS(calendar, atS, offsetS)).toBe(Date.parse(`${expected}Z`) / 1000)
})
