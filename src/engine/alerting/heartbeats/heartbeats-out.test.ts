import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { hasMissedPushDeadline } from '../../../../test/support/emulators/heartbeats/uptime-kuma.ts'
import { FakeSender } from '../../../../test/support/engine/alerting/heartbeats/fake-sender.ts'
import { ManualClock } from '../../../../test/support/engine/manual-clock.ts'
import type { HealthResult } from '../../../core/alerts/heartbeats/health-checks.ts'
import { uptimeKumaDriver } from '../../../drivers/heartbeats/uptime-kuma.ts'
import type { HeartbeatOutcome } from '../../../ports/heartbeat.ts'
import {
  CHECK_INTERVAL_MS,
  DEBOUNCE_MS,
  DEFAULT_HEARTBEATS_PER_MINUTE,
  GRACE_AFTER_STALL_MS,
  HEARTBEAT_RETRY_DELAYS_MS,
  type HeartbeatFailure,
  HeartbeatScheduler,
  SEND_TIMEOUT_MS,
} from './heartbeats-out.ts'

const MINUTE = 60_000
const HEALTHY: HealthResult = { isHealthy: true, isStartingUp: false, reasons: [] }
const ILL: HealthResult = { isHealthy: false, isStartingUp: false, reasons: ['The outbox is stuck.'] }
const EARLY: HealthResult = { isHealthy: false, isStartingUp: true, reasons: ['Too early.'] }
const DOWN: HeartbeatOutcome = { ok: false, code: 'unreachable', sentence: 'the connection failed (ECONNREFUSED)' }

function setUp(proof: HealthResult, intervalMs = MINUTE, maxPerMinute = DEFAULT_HEARTBEATS_PER_MINUTE) {
  const clock = new ManualClock()
  const sender = new FakeSender('outside', clock)
  const failing: [string, HeartbeatFailure | undefined][] = []
  const health = { proof, networkFaults: 0 }
  const out = new HeartbeatScheduler({
    clock,
    senders: [{ sender, intervalMs, maxPerMinute }],
    checkHealth: () => health.proof,
    countNetworkFaults: () => health.networkFaults,
    name: 'pve-watch',
    onFailureChange: (name, failure) => failing.push([name, failure]),
  })
  const startMs = clock.now().monoMs
  out.start()
  const become = (next: HealthResult) => {
    health.proof = next
    out.scheduleHealthCheck()
  }
  /** Returns the heartbeats that were sent, each with its time in seconds. */
  const beats = () =>
    sender.messages
      .filter(({ kind }) => kind === 'beat')
      .map(({ isHealthy, atMs }) => [isHealthy, (atMs - startMs) / 1000])
  return { clock, sender, failing, health, out, become, beats, startMs }
}

describe('while the watchdog is healthy', () => {
  test('the start is signalled once, followed by a heartbeat every minute', async () => {
    const { clock, sender, out, beats } = setUp(HEALTHY)
    await clock.advance(3 * MINUTE)
    expect(sender.messages.map(({ kind }) => kind)).toEqual(['start', 'beat', 'beat', 'beat', 'beat'])
    expect(beats()).toEqual([
      [true, 0],
      [true, 60],
      [true, 120],
      [true, 180],
    ])
    expect(out.status()).toEqual([{ name: 'outside', type: 'fake', lastSentAtMs: clock.now().wallMs, lastOk: true }])
    await out.close()
  })

  test('an Uptime Kuma push monitor with the same period stays up if a call is late, refused or lost', async () => {
    const { heartbeatsPerPeriod, maxPerMinute } = uptimeKumaDriver
    const { clock, sender, out } = setUp(HEALTHY, MINUTE / heartbeatsPerPeriod, maxPerMinute)
    const heardMs: number[] = []
    let calls = 0
    sender.respond = async () => {
      calls += 1
      // Some heartbeats fail, including both of their retries.
      if (calls % 9 < 3) return DOWN
      await clock.sleep(3_000)
      heardMs.push(clock.now().monoMs)
      return { ok: true }
    }
    await clock.advance(30 * MINUTE)
    expect(heardMs.length).toBeGreaterThan(30)
    expect(hasMissedPushDeadline(heardMs, MINUTE, clock.now().monoMs)).toBe(false)
    await out.close()
  })

  test('heartbeats are sent up to the rate limit of the service', async () => {
    const { clock, out, beats } = setUp(HEALTHY, 5_000, 30)
    await clock.advance(MINUTE)
    expect(beats()).toHaveLength(13)
    await out.close()
  })
})

describe('before the first health result', () => {
  test('no heartbeat is sent until the first health result, which is then sent at once', async () => {
    const { clock, out, become, beats } = setUp(EARLY)
    await clock.advance(40_000)
    expect(beats()).toEqual([])
    become(HEALTHY)
    await clock.advance(DEBOUNCE_MS)
    expect(beats()).toEqual([[true, 40.25]])
    await out.close()
  })

  test('a known problem is reported even before the first full health result', async () => {
    const { clock, out, become, beats } = setUp(EARLY)
    await clock.advance(5_000)
    become(ILL)
    await clock.advance(DEBOUNCE_MS)
    expect(beats()).toEqual([[false, 5.25]])
    await out.close()
  })
})

describe('when health changes', () => {
  test('a health problem is reported at once, repeated at the interval, and cleared at once', async () => {
    const { clock, sender, out, become, beats } = setUp(HEALTHY)
    await clock.advance(20_000)
    become(ILL)
    await clock.advance(1_000)
    expect(sender.messages.at(-1)).toMatchObject({ isHealthy: false, reasons: ['The outbox is stuck.'] })
    await clock.advance(79_000)
    become(HEALTHY)
    await clock.advance(MINUTE)
    expect(beats()).toEqual([
      [true, 0],
      [false, 20.25],
      [false, 80.25],
      [true, 100.25],
    ])
    await out.close()
  })

  test('a health change is noticed within seconds even if it is not signalled', async () => {
    const { clock, health, out, beats } = setUp(HEALTHY)
    await clock.advance(1_000)
    health.proof = ILL
    await clock.advance(CHECK_INTERVAL_MS)
    expect(beats().at(-1)).toEqual([false, CHECK_INTERVAL_MS / 1000])
    await out.close()
  })

  test('simultaneous health changes are reported together, and a momentary one is not reported', async () => {
    const { clock, out, become, beats } = setUp(HEALTHY)
    await clock.advance(20_000)
    for (let news = 0; news < 50; news += 1) become({ ...ILL, reasons: [`${news}`] })
    await clock.advance(DEBOUNCE_MS)
    expect(beats()).toHaveLength(2)
    become(HEALTHY)
    become(ILL)
    await clock.advance(DEBOUNCE_MS)
    expect(beats()).toHaveLength(2)
    await out.close()
  })

  test('a health change during a heartbeat is reported after that heartbeat', async () => {
    const { clock, sender, out, become, beats } = setUp(HEALTHY)
    sender.respond = async () => {
      await clock.sleep(5_000)
      return { ok: true }
    }
    await clock.advance(MINUTE + 1_000)
    become(ILL)
    await clock.advance(30_000)
    expect(beats()).toEqual([
      [true, 0],
      [true, 60],
      [false, 65],
    ])
    expect(sender.maxCallsInFlight).toBe(1)
    await out.close()
  })
})

describe('a heartbeat that fails', () => {
  test('a failing heartbeat is retried, reported once, and reported again when it works', async () => {
    const { clock, sender, failing, out, beats } = setUp(HEALTHY)
    await clock.advance(30_000)
    sender.respond = async () => DOWN
    await clock.advance(3 * MINUTE)
    const [first, second] = HEARTBEAT_RETRY_DELAYS_MS.map((ms) => ms / 1000) as [number, number]
    expect(beats().slice(1, 5)).toEqual([
      [true, 60],
      [true, 60 + first],
      [true, 60 + first + second],
      [true, 120],
    ])
    expect(failing).toEqual([['outside', { code: 'unreachable', sentence: DOWN.ok ? '' : DOWN.sentence }]])
    expect(out.status()).toMatchObject([{ lastOk: false, sentence: 'the connection failed (ECONNREFUSED)' }])
    sender.respond = async () => ({ ok: false, code: 'not-found', sentence: 'no such check' })
    await clock.advance(MINUTE)
    sender.respond = async () => ({ ok: true })
    await clock.advance(MINUTE)
    expect(failing.slice(1)).toEqual([
      ['outside', { code: 'not-found', sentence: 'no such check' }],
      ['outside', undefined],
    ])
    await out.close()
  })

  test('a single failed attempt is not reported', async () => {
    const { clock, sender, failing, out } = setUp(HEALTHY)
    let calls = 0
    sender.respond = async () => (++calls % 2 === 0 ? DOWN : { ok: true })
    await clock.advance(10 * MINUTE)
    expect(failing).toEqual([])
    await out.close()
  })

  test('a heartbeat is not retried once the next one is due', async () => {
    const { clock, sender, out, beats } = setUp(HEALTHY, 15_000)
    sender.respond = async () => {
      await clock.sleep(6_000)
      return DOWN
    }
    await clock.advance(29_000)
    expect(sender.maxCallsInFlight).toBe(1)
    expect(beats().map(([, second]) => second)).toEqual([0, 8, 15, 23])
    await out.close()
  })

  test('a backoff that the service requests is honored for up to five minutes', async () => {
    const { clock, sender, out, beats } = setUp(HEALTHY)
    await clock.advance(30_000)
    sender.respond = async () => ({ ok: false, code: 'rate-limited', sentence: 'too often', retryAfterMs: 100_000 })
    await clock.advance(MINUTE)
    sender.respond = async () => ({ ok: false, code: 'rate-limited', sentence: 'too often', retryAfterMs: 86_400_000 })
    await clock.advance(2 * MINUTE)
    sender.respond = async () => ({ ok: true })
    await clock.advance(10 * MINUTE)
    expect(beats().slice(0, 4)).toEqual([
      [true, 0],
      [true, 60],
      [true, 160],
      [true, 460],
    ])
    await out.close()
  })

  test('a hanging heartbeat does not affect other heartbeats', async () => {
    const { clock, sender, failing, out, beats } = setUp(HEALTHY, 2 * MINUTE)
    const other = new FakeSender('other', clock)
    out.reconfigure([
      { sender, intervalMs: 2 * MINUTE },
      { sender: other, intervalMs: MINUTE },
    ])
    await clock.advance(1_000)
    sender.respond = () => new Promise(() => {})
    await clock.advance(10 * MINUTE)
    expect(beats().length).toBeGreaterThan(3)
    expect(other.messages.filter(({ kind }) => kind === 'beat')).toHaveLength(11)
    expect(failing).toEqual([['outside', { code: 'timeout', sentence: 'the heartbeat timed out' }]])
    expect(SEND_TIMEOUT_MS).toBeLessThan(2 * MINUTE)
    await out.close()
  })

  test('an internal error in one sender neither stops the others nor reveals the exception', async () => {
    const { clock, sender, failing, out, beats } = setUp(HEALTHY)
    sender.respond = async () => {
      throw new TypeError('https://hc-ping.com/hunter2')
    }
    await clock.advance(5 * MINUTE)
    expect(beats().length).toBeGreaterThan(5)
    expect(failing).toEqual([
      ['outside', { code: 'sender-failed', sentence: 'the fake heartbeat failed with an internal error' }],
    ])
    await out.close()
  })
})

test('a skipped heartbeat does not count as sent', async () => {
  const { clock, sender, out, become } = setUp(HEALTHY)
  await clock.advance(1_000)
  const before = out.status()
  sender.respond = async ({ isHealthy }) => (isHealthy ? { ok: true } : { ok: true, skipped: true })
  become(ILL)
  await clock.advance(10 * MINUTE)
  expect(out.status()).toEqual(before)
  await out.close()
})

test('after a stall, bad health is not reported until it could be checked again', async () => {
  const { clock, out, health, become, beats } = setUp(HEALTHY)
  await clock.advance(30_000)
  health.proof = ILL
  await clock.simulateStall(60 * MINUTE)
  expect(beats()).toHaveLength(1)
  await clock.advance(30_000)
  become(HEALTHY)
  await clock.advance(DEBOUNCE_MS)
  expect(
    beats()
      .slice(1)
      .map(([well]) => well),
  ).toEqual([true])
  health.proof = ILL
  await clock.simulateStall(60 * MINUTE)
  await clock.advance(GRACE_AFTER_STALL_MS + CHECK_INTERVAL_MS)
  expect(beats().at(-1)?.[0]).toBe(false)
  await out.close()
})

describe('a reload', () => {
  test('a reload replaces the senders without a burst of heartbeats', async () => {
    const { clock, sender, out } = setUp(HEALTHY)
    await clock.advance(1_000)
    const again = new FakeSender('outside', clock)
    for (let reload = 0; reload < 20; reload += 1) {
      out.reconfigure([{ sender: again, intervalMs: MINUTE }])
      await clock.advance(1_000)
    }
    // The first sender used two of the five calls, for the start signal and one heartbeat.
    expect(sender.messages).toHaveLength(2)
    expect(again.messages.map(({ kind }) => kind)).toEqual(['beat', 'beat', 'beat'])
    out.reconfigure([])
    await clock.advance(10 * MINUTE)
    expect(again.messages).toHaveLength(3)
    expect(out.status()).toEqual([])
    await out.close()
  })
})

test('closing aborts the heartbeat in flight and sends no more', async () => {
  const { clock, sender, out, become, beats, failing } = setUp(HEALTHY)
  await clock.advance(1_000)
  let aborted = false
  sender.respond = (_, signal) =>
    new Promise((resolve) => {
      signal.addEventListener('abort', () => {
        aborted = true
        resolve({ ok: false, code: 'aborted', sentence: 'given up' })
      })
    })
  become(ILL)
  await clock.advance(1_000)
  await out.close()
  expect(aborted).toBe(true)
  become(HEALTHY)
  await clock.advance(10 * MINUTE)
  expect(beats()).toHaveLength(2)
  expect(failing).toEqual([])
})

test('heartbeats are always sequential, at most five per minute, and end with the true health', async () => {
  const step = fc.record({
    afterMs: fc.integer({ min: 0, max: 20_000 }),
    well: fc.boolean(),
    outcome: fc.constantFrom<'ok' | 'down' | 'wait'>('ok', 'ok', 'down', 'wait'),
    tookMs: fc.constantFrom(0, 100, 8_000),
  })
  await fc.assert(
    fc.property(
      fc.array(step, { minLength: 1, maxLength: 40 }),
      fc.integer({ min: 12_000, max: 120_000 }),
      async (steps, everyMs) => {
        const { clock, sender, out, become, startMs } = setUp(HEALTHY, everyMs)
        for (const { afterMs, well, outcome, tookMs } of steps) {
          sender.respond = async (_, signal) => {
            await clock.sleep(tookMs, signal)
            if (outcome === 'ok') return { ok: true }
            return outcome === 'down' ? DOWN : { ok: false, code: 'rate-limited', sentence: 'x', retryAfterMs: 30_000 }
          }
          become(well ? HEALTHY : ILL)
          await clock.advance(afterMs)
        }
        const { well: truth = true } = steps.at(-1) ?? {}
        sender.respond = async () => ({ ok: true })
        await clock.advance(everyMs + 2 * MINUTE)
        const times = sender.messages.map(({ atMs }) => atMs - startMs)
        for (const [index, ms] of times.entries()) {
          const sixth = times[index + DEFAULT_HEARTBEATS_PER_MINUTE]
          if (sixth !== undefined) expect(sixth - ms).toBeGreaterThanOrEqual(MINUTE)
        }
        expect(sender.maxCallsInFlight).toBe(1)
        expect(sender.messages.at(-1)?.isHealthy).toBe(truth)
        await out.close()
      },
    ),
    { numRuns: 40 },
  )
})

test.each([
  ['got no response is sent again', DOWN, 1],
  ['was refused is not sent again', { ok: false, code: 'rate-limited', sentence: 'HTTP 429' } as const, 0],
])('a heartbeat that %s as soon as the network is back', async (_, outcome, retries) => {
  const { clock, sender, health, out, beats } = setUp(HEALTHY, 10 * MINUTE)
  await clock.advance(MINUTE)
  sender.respond = async () => outcome
  health.networkFaults = 1
  await clock.advance(11 * MINUTE)
  const before = beats().length
  sender.respond = async () => ({ ok: true })
  health.networkFaults = 0
  await clock.advance(CHECK_INTERVAL_MS)
  expect(beats().length - before).toBe(retries)
  await out.close()
})
