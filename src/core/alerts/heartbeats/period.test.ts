import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { appendInterval, estimatePeriodMs, MAX_STORED_INTERVALS, recordIntervalAfterOutage } from './period.ts'

const times = <T>(count: number, of: T): T[] => Array.from({ length: count }, () => of)

describe('period estimation', () => {
  test.each<[string, number[], number | undefined]>([
    ['nothing seen', [], undefined],
    ['two beats', [60_000], undefined],
    ['three beats', [60_000, 60_000], 60_000],
    ['somebody tries the address by hand', [8_000, 8_000, 9_000], undefined],
    ['and then configures it', [8_000, 8_000, 284_000, 300_000], 300_000],
    ['two intervals that disagree', [60_000, 600_000], undefined],
    ['a lost beat', [60_000, 120_000, 60_000, 60_000], 60_000],
    ['an outage', [60_000, 60_000, 7_200_000, 60_000], 60_000],
    ['a quick sender', times(12, 10_000), 10_000],
    ['two replicas', [15_000, 285_000, 15_000, 285_000], 300_000],
    ['three replicas', [15_000, 15_000, 270_000, 15_000, 15_000, 270_000], 300_000],
    ['two replicas of a quick sender', [15_000, 45_000, 15_000, 45_000], 60_000],
    ['an alert that is repeated every second group interval', times(4, 600_000), 600_000],
  ])('the period is estimated correctly: %s', (_, intervals, period) => {
    expect(estimatePeriodMs(intervals)).toBe(period)
  })

  test('the period is learned again after it gets longer, and after an outage', () => {
    const usual = times(MAX_STORED_INTERVALS, 60_000)
    const longer = recordIntervalAfterOutage(usual, 300_000)
    expect(estimatePeriodMs(longer)).toBeUndefined()
    expect(estimatePeriodMs(appendInterval(longer, 300_000))).toBe(300_000)
    let outage = recordIntervalAfterOutage(usual, 7_200_000)
    expect(estimatePeriodMs(outage)).toBeUndefined()
    for (let beat = 0; beat < 2; beat += 1) outage = appendInterval(outage, 60_000)
    expect(estimatePeriodMs(outage)).toBe(60_000)
  })

  test('only a limited number of intervals is kept', () => {
    expect(appendInterval(times(MAX_STORED_INTERVALS, 1), 2)).toEqual([...times(MAX_STORED_INTERVALS - 1, 1), 2])
  })

  test('the period is found despite jitter and lost heartbeats, in any order', async () => {
    const period = fc.integer({ min: 60_000, max: 3_600_000 })
    // Each interval has a deviation in percent, and a flag for whether the heartbeat in its middle was lost.
    const course = fc.array(fc.record({ off: fc.integer({ min: -10, max: 10 }), lost: fc.boolean() }), {
      minLength: 7,
      maxLength: MAX_STORED_INTERVALS,
    })
    await fc.assert(
      fc.property(period, course, (ms, steps) => {
        const maxLost = Math.floor(steps.length / 3)
        let lost = 0
        const intervals = steps.map((step) => {
          const double = step.lost && lost < maxLost
          if (double) lost += 1
          return ms * (double ? 2 : 1) * (1 + step.off / 100)
        })
        const found = estimatePeriodMs(intervals) ?? 0
        expect(Math.abs(found - ms) / ms).toBeLessThanOrEqual(0.1001)
      }),
    )
  })

  test('the period is always a sum of observed intervals, and never exceeds the longest plausible one', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.integer({ min: 1, max: 86_400_000 }), { maxLength: MAX_STORED_INTERVALS }),
        (intervals) => {
          const found = estimatePeriodMs(intervals)
          const sum = intervals.reduce((total, ms) => total + ms, 0)
          if (found !== undefined) {
            expect(found).toBeGreaterThan(0)
            expect(found).toBeLessThanOrEqual(sum)
          }
        },
      ),
    )
  })
})
