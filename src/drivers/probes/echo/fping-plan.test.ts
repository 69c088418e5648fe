import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { planFping } from './fping-plan.ts'

describe('the pace of a round', () => {
  test('a few hosts are pinged at the slowest rate', () => {
    expect(planFping(5, 3000, [2, 2], 30_000)).toEqual({
      intervalMs: 10,
      attemptTimeoutMs: 1500,
      tries: 2,
      capacity: 5,
    })
  })

  test('ten thousand hosts in thirty seconds get one packet per millisecond and two attempts each', () => {
    expect(planFping(10_001, 3000, [2, 2], 29_900)).toEqual({
      intervalMs: 1,
      attemptTimeoutMs: 1500,
      tries: 2,
      capacity: 10_001,
    })
  })

  test('a tight plan first raises the rate and then drops attempts', () => {
    expect(planFping(20_000, 3000, [2, 3], 29_900)).toMatchObject({ tries: 3, capacity: 20_000 })
    expect(planFping(30_000, 3000, [2, 3], 29_900)).toMatchObject({
      tries: 2,
      attemptTimeoutMs: 1500,
      capacity: 30_000,
    })
  })

  test('a plan for too many hosts covers as many as fit', () => {
    expect(planFping(200_000, 3000, [2, 2], 29_900)?.capacity).toBeLessThan(40_000)
  })

  test('a deadline just above the timeout shortens the wait and keeps both attempts', () => {
    const plan = planFping(3, 3000, [2, 2], 3000)
    expect(plan).toMatchObject({ tries: 2, capacity: 3 })
    expect(plan?.attemptTimeoutMs).toBeGreaterThan(1100)
  })

  test('there is no plan for a deadline below half the timeout', () => {
    expect(planFping(3, 3000, [2, 2], 1500)).toBeUndefined()
  })

  test('a plan always fits its budget without replies, and waits at least half the timeout', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 100_000 }),
        fc.integer({ min: 200, max: 20_000 }),
        fc.integer({ min: 2, max: 6 }),
        fc.integer({ min: 0, max: 120_000 }),
        (count, timeoutMs, most, budgetMs) => {
          const plan = planFping(count, timeoutMs, [2, most], budgetMs)
          if (!plan) return
          const tries = plan.tries
          expect(tries).toBeGreaterThanOrEqual(2)
          expect(plan.capacity * tries * (plan.intervalMs + 0.1) + plan.attemptTimeoutMs * tries).toBeLessThanOrEqual(
            budgetMs,
          )
          expect(plan.attemptTimeoutMs * tries).toBeGreaterThanOrEqual(timeoutMs / 2 - 1)
          expect(plan.attemptTimeoutMs * tries).toBeLessThanOrEqual(timeoutMs + 1)
          expect(plan.intervalMs).toBeGreaterThanOrEqual(0.3)
        },
      ),
    )
  })
})
