import { expect, test } from 'vitest'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../time.ts'
import { beginPeriod, MAX_PERIODS, type Periods, sumByDay } from './periods.ts'

test('an application that flaps for 40 days has a bounded history, in which each day keeps its totals', () => {
  const all = Array.from({ length: 3_000 }, (_, index) => ({
    state: (['up', 'down', 'up', 'unwatched'] as const)[index % 4],
    sinceMs: index * 19 * MINUTE_MS,
  }))
  let periods: Periods = []
  for (const period of all) {
    periods = beginPeriod(periods, period)
    expect(periods.length).toBeLessThanOrEqual(MAX_PERIODS)
  }
  expect(sumByDay(periods, 40 * DAY_MS)).toEqual(sumByDay(all, 40 * DAY_MS))
})

test('an outage across midnight counts on both days', () => {
  const periods = beginPeriod([{ state: 'down', sinceMs: 23 * HOUR_MS }], { state: 'up', sinceMs: 26 * HOUR_MS })
  expect(sumByDay(periods, 27 * HOUR_MS)).toEqual([
    { day: 0, upMs: 0, downMs: HOUR_MS },
    { day: 1, upMs: HOUR_MS, downMs: 2 * HOUR_MS },
  ])
})
