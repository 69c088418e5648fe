import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { Delivery } from '../../alert-catalog/types.ts'
import { type AttemptResult, applyAttempt, MAX_DELIVERY_WAIT_MS, retryBackoffMs } from './outcome.ts'

const NOW = 1_000_000
const delivery = (more: Partial<Delivery> = {}): Delivery => ({
  id: 1,
  notification: 1,
  channel: 'chat',
  receiver: 'ops',
  step: 0,
  severity: 'critical',
  priority: 10,
  state: 'sending',
  createdMs: 0,
  dueMs: 0,
  expiresMs: 9e9,
  attempts: 1,
  plain: false,
  digest: false,
  ...more,
})
const failed = (more: Partial<Extract<AttemptResult, { ok: false }>> = {}): AttemptResult => ({
  ok: false,
  code: 'server-error',
  sentence: 'it answered 500',
  retryAdvice: 'later',
  ...more,
})
const afterOne = (tried: AttemptResult, of = delivery(), failures = 0) =>
  applyAttempt(of, tried, { nowMs: NOW, failures, random: 0.5, messageText: 'as it was' })

describe('delivery attempts', () => {
  test("a successful attempt marks the delivery as delivered and resets the channel's failures", () => {
    expect(afterOne({ ok: true }, delivery(), 4)).toMatchObject({
      delivery: { state: 'delivered', deliveredMs: NOW },
      failures: 0,
      pauseMs: 0,
    })
  })

  test('a failed delivery waits as long as its channel backs off', () => {
    const { delivery: next, failures, pauseMs, isPauseRequested } = afterOne(failed())
    expect(next).toMatchObject({ state: 'queued', dueMs: NOW + 5_000 })
    expect(next.lastError).toEqual({ code: 'server-error', sentence: 'it answered 500' })
    expect({ failures, pauseMs, asked: isPauseRequested }).toEqual({ failures: 1, pauseMs: 5_000, asked: false })
    expect(afterOne(failed(), delivery(), 3)).toMatchObject({ failures: 4, pauseMs: 40_000 })
  })

  test('a failed delivery waits as long as the service requests', () => {
    expect(afterOne(failed({ code: 'rate-limited', retryAfterMs: 1_500 }))).toMatchObject({
      pauseMs: 1_625,
      isPauseRequested: true,
    })
  })

  test('after every third failure, a delivery lets another message go first', () => {
    expect(afterOne(failed(), delivery({ attempts: 3 })).delivery.dueMs).toBe(NOW + 20_000)
    expect(afterOne(failed(), delivery({ attempts: 4 })).delivery.dueMs).toBe(NOW + 5_000)
  })

  test('a message whose formatting is rejected is retried once as plain text', () => {
    const once = afterOne(failed({ code: 'rejected', retryAdvice: 'plain' }))
    expect(once).toMatchObject({ delivery: { state: 'queued', plain: true, dueMs: NOW }, pauseMs: 0 })
    expect(afterOne(failed({ retryAdvice: 'plain' }), once.delivery).delivery.state).toBe('dead')
  })

  test('a permanently rejected delivery becomes a dead letter', () => {
    expect(afterOne(failed({ code: 'not-found', retryAdvice: 'never' }))).toMatchObject({
      delivery: { state: 'dead', lastError: { code: 'not-found' } },
      pauseMs: 0,
    })
  })

  test('an edit of a deleted message is sent as a new message at once, and backs off if that repeats', () => {
    const anew = failed({ retryAdvice: 'anew' })
    expect(afterOne(anew, delivery({ progress: '1', frozen: 'x' }))).toEqual({
      delivery: expect.not.objectContaining({ progress: '1' }),
      failures: 1,
      pauseMs: 0,
      isPauseRequested: false,
    })
    expect(afterOne(anew, delivery(), 1).pauseMs).toBe(5_000 * 1)
  })

  test('a partly sent message continues with its original text', () => {
    const half = afterOne(failed({ progress: '1' }), delivery(), 5)
    expect(half.delivery).toMatchObject({ progress: '1', frozen: 'as it was' })
    // Progress does not count as a further failure of the channel.
    expect(half.failures).toBe(1)
    const more = applyAttempt(half.delivery, failed({ progress: '2' }), {
      nowMs: NOW,
      failures: 1,
      random: 0,
      messageText: 'other',
    })
    expect(more.delivery).toMatchObject({ progress: '2', frozen: 'as it was' })
    const stuck = applyAttempt(more.delivery, failed({ progress: '2' }), {
      nowMs: NOW,
      failures: 1,
      random: 0,
      messageText: '',
    })
    expect(stuck.failures).toBe(2)
  })

  test('a delivery is never lost: it is delivered, queued for a retry, or dead with a reason', async () => {
    const tried = fc.oneof(
      fc.constant<AttemptResult>({ ok: true }),
      fc.record({
        ok: fc.constant(false as const),
        code: fc.string(),
        sentence: fc.string(),
        retryAdvice: fc.constantFrom('later', 'plain', 'anew', 'never'),
        retryAfterMs: fc.option(fc.double({ min: 0, max: 1e15, noNaN: true }), { nil: undefined }),
        progress: fc.option(fc.string(), { nil: undefined }),
      }),
    )
    await fc.assert(
      fc.property(tried, fc.boolean(), fc.nat(50), fc.nat(50), (outcome, plain, attempts, failures) => {
        const { delivery: next, pauseMs } = afterOne(outcome as AttemptResult, delivery({ plain, attempts }), failures)
        expect(['delivered', 'queued', 'dead']).toContain(next.state)
        if (next.state === 'dead') expect(next.lastError).toBeDefined()
        expect(pauseMs).toBeLessThanOrEqual(MAX_DELIVERY_WAIT_MS)
        expect(next.dueMs).toBeLessThanOrEqual(NOW + MAX_DELIVERY_WAIT_MS + 15_000)
      }),
    )
  })
})

describe('retry backoff', () => {
  test('the backoff doubles from 5 s to 10 min', () => {
    expect([1, 2, 3, 7, 8, 50].map((failures) => retryBackoffMs(failures, 0.5))).toEqual([
      5_000, 10_000, 20_000, 320_000, 600_000, 600_000,
    ])
  })

  test('the backoff has 25 percent of jitter, so that retries are spread out', () => {
    expect(retryBackoffMs(1, 0)).toBe(3_750)
    expect(retryBackoffMs(1, 1)).toBe(6_250)
  })

  test('the backoff follows the delay that the service requests, within limits', () => {
    expect(retryBackoffMs(1, 0, 30_000)).toBe(30_000)
    expect(retryBackoffMs(1, 0, 86_400_000)).toBe(3_600_000)
    // A service that requests a delay of zero is still retried less and less often.
    expect([1, 2, 3, 4].map((failures) => retryBackoffMs(failures, 0, 0))).toEqual([250, 500, 1_000, 2_000])
    expect(retryBackoffMs(50, 0, 0)).toBe(600_000)
  })
})
