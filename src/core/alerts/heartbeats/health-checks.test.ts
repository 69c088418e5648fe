import { describe, expect, test } from 'vitest'
import { evaluateHealth, HEALTH_CHECK_NAMES, type HealthCheckName, type HealthFacts } from './health-checks.ts'

const NOW = 1.7e12
const MINUTE = 60_000
const DAY = 86_400_000

const HEALTHY: HealthFacts = {
  startedMs: NOW - DAY,
  rounds: { intervalMs: 30_000, lastFinishedAtMs: NOW - 20_000, skippedRounds: 0 },
  storeWritable: true,
  outbox: {},
  devices: [{ name: 'strip' }],
  drill: { intervalMs: DAY, expectedSinceMs: NOW - 30 * DAY, last: { atMs: NOW - DAY, ok: true, failed: [] } },
  hasChannels: true,
}
const prove = (facts: Partial<HealthFacts>, counts?: readonly HealthCheckName[]) =>
  evaluateHealth({ ...HEALTHY, ...facts }, NOW, counts)

test('the watchdog is healthy if all checks pass', () => {
  expect(prove({})).toEqual({ isHealthy: true, isStartingUp: false, reasons: [] })
})

test('a pure dead man’s switch is healthy, because features that are not configured are not checked', () => {
  const { rounds: _, drill: __, ...rest } = HEALTHY
  expect(evaluateHealth({ ...rest, devices: [] }, NOW)).toEqual({ isHealthy: true, isStartingUp: false, reasons: [] })
})

describe('failing health checks', () => {
  test.each<[HealthCheckName, string, Partial<HealthFacts>]>([
    [
      'rounds',
      'No host check has finished for 1 min 31 s; checks should run every 30 s.',
      { rounds: { intervalMs: 30_000, lastFinishedAtMs: NOW - 91_000, skippedRounds: 0 } },
    ],
    [
      'rounds',
      'No host check has finished since startup; checks should run every 30 s.',
      { startedMs: NOW - 91_000, rounds: { intervalMs: 30_000, skippedRounds: 0 } },
    ],
    [
      'rounds',
      '2 consecutive host checks were skipped because a probe is stuck.',
      { rounds: { intervalMs: 30_000, lastFinishedAtMs: NOW - 80_000, skippedRounds: 2 } },
    ],
    [
      'store',
      'The state database is not writable: alerts cannot be stored, and no power cycles will be started.',
      { storeWritable: false },
    ],
    [
      'outbox',
      'A critical alert has remained undelivered for 11 min.',
      { outbox: { oldestCriticalCreatedAtMs: NOW - 11 * MINUTE, oldestInboxReceivedAtMs: NOW - 1000 } },
    ],
    [
      'outbox',
      'Incoming alerts have waited 3 min to be processed.',
      { outbox: { oldestCriticalCreatedAtMs: NOW - MINUTE, oldestInboxReceivedAtMs: NOW - 3 * MINUTE } },
    ],
    [
      'power-devices',
      'The power device strip has not responded for 11 min.',
      { devices: [{ name: 'strip', unreachableSinceMs: NOW - 11 * MINUTE }, { name: 'bmc' }] },
    ],
    [
      'power-devices',
      'The power devices a and b have not responded for 2 h.',
      {
        devices: [
          { name: 'a', unreachableSinceMs: NOW - 11 * MINUTE },
          { name: 'b', unreachableSinceMs: NOW - 120 * MINUTE },
          { name: 'c', unreachableSinceMs: NOW - MINUTE },
        ],
      },
    ],
    [
      'drill',
      'The last alert delivery drill, 1 h ago, failed on mail and ntfy.',
      {
        drill: {
          intervalMs: DAY,
          expectedSinceMs: NOW - DAY,
          last: { atMs: NOW - 60 * MINUTE, ok: false, failed: ['mail', 'ntfy'] },
        },
      },
    ],
    [
      'drill',
      'No alert delivery drill has succeeded for 2 d 1 h; drills should run every 24 h.',
      { drill: { intervalMs: DAY, expectedSinceMs: 0, last: { atMs: NOW - 49 * 60 * MINUTE, ok: true, failed: [] } } },
    ],
    [
      'drill',
      'No alert delivery drill has succeeded for 3 d 0 h; drills should run every 24 h.',
      { drill: { intervalMs: DAY, expectedSinceMs: NOW - 3 * DAY } },
    ],
    ['receivers', 'Alerts cannot be sent: no notification channel is configured.', { hasChannels: false }],
  ])('the %s check makes the watchdog unhealthy: %s', (part, sentence, facts) => {
    expect(prove(facts)).toEqual({ isHealthy: false, isStartingUp: false, reasons: [sentence] })
    const others = HEALTH_CHECK_NAMES.filter((each) => each !== part)
    expect(prove(facts, [part]).reasons).toEqual([sentence])
    expect(prove(facts, others)).toMatchObject({ isHealthy: true, reasons: [] })
  })

  test('all reasons are reported if several health checks fail', () => {
    expect(prove({ storeWritable: false, hasChannels: false }).reasons).toHaveLength(2)
  })
})

describe('passing health checks', () => {
  test.each<[string, Partial<HealthFacts>]>([
    ['a round is late by one', { rounds: { intervalMs: 30_000, lastFinishedAtMs: NOW - 90_000, skippedRounds: 1 } }],
    ['a critical alert is on its way', { outbox: { oldestCriticalCreatedAtMs: NOW - 10 * MINUTE } }],
    ['the inbox is being worked at', { outbox: { oldestInboxReceivedAtMs: NOW - 2 * MINUTE } }],
    ['a device is away for a moment', { devices: [{ name: 'strip', unreachableSinceMs: NOW - 10 * MINUTE }] }],
    ['no drill is due yet', { drill: { intervalMs: DAY, expectedSinceMs: NOW - DAY } }],
    [
      'the clock was set back',
      {
        rounds: { intervalMs: 30_000, lastFinishedAtMs: NOW + DAY, skippedRounds: 0 },
        outbox: { oldestCriticalCreatedAtMs: NOW + DAY, oldestInboxReceivedAtMs: NOW + DAY },
        devices: [{ name: 'strip', unreachableSinceMs: NOW + DAY }],
      },
    ],
  ])('the watchdog is still healthy if %s', (_, facts) => {
    expect(prove(facts).isHealthy).toBe(true)
  })
})

describe('right after the start', () => {
  const fresh = { startedMs: NOW - 20_000, rounds: { intervalMs: 30_000, skippedRounds: 0 } }

  test('right after startup the watchdog is neither healthy nor unhealthy', () => {
    expect(prove(fresh)).toEqual({
      isHealthy: false,
      isStartingUp: true,
      reasons: ['The first host check since startup has not finished yet.'],
    })
    expect(prove(fresh, ['store'])).toMatchObject({ isHealthy: true, isStartingUp: false })
  })

  test('after a suspension, an earlier probe round does not count as proof of health', () => {
    const resumed = {
      startedMs: NOW - 5_000,
      rounds: { intervalMs: 30_000, lastFinishedAtMs: NOW - 3_600_000, skippedRounds: 0 },
    }
    expect(prove(resumed)).toMatchObject({ isHealthy: false, isStartingUp: true })
  })

  test('a failing check is reported even right after startup', () => {
    expect(prove({ ...fresh, storeWritable: false })).toMatchObject({ isHealthy: false, isStartingUp: false })
  })
})
