import { expect, test } from 'vitest'
import { type Calendar, computeLongestGapSeconds, findLastDueS, formatTimestamp, parseCalendar } from './calendar.ts'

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
  ['*/5:00', '2026-03-04 10:00', 5],
  ['1/12:00:30', '2026-03-04 01:00', 12],
  ['mon..fri 7..18:00/15', '2026-03-04 12:00', 60.25],
  ['sat..mon 01:00', '2026-03-02 01:00', 120],
  ['Tue,thursday', '2026-03-03 00:00', 120],
  ['sat *-1..7 15:00', '2026-02-07 15:00', 35 * 24],
  ['*-*-29 03:00', '2026-01-29 03:00', 59 * 24],
  ['weekly', '2026-03-02 00:00', 168],
  ['monthly', '2026-03-01 00:00', 31 * 24],
  ['yearly', '2026-01-01 00:00', 366 * 24],
  ['2025-12-24 18:00', '2025-12-24 18:00', undefined],
])('the schedule %s was last due at %s, and pauses for at most %s hours', (schedule, due, gap) => {
  expect(formatTimestamp(findLastDueS(calendar(schedule), NOW_S, 0) ?? 0, 0)).toBe(due)
  expect(computeLongestGapSeconds(calendar(schedule), NOW_S)).toBe(gap && gap * HOUR_S)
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
