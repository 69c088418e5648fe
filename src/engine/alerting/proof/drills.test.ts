import { describe, expect, test } from 'vitest'
import { fakeSendFailure } from '../../../../test/support/engine/alert-channel.ts'
import { AlertHarness } from '../../../../test/support/engine/alert-harness.ts'
import { alertUpdate, channelPolicy, HOUR, MINUTE } from '../../../../test/support/engine/alert-samples.ts'

const CHANNELS = [
  channelPolicy('alertmanager', { forwardsToWatchdog: true }),
  channelPolicy('chat'),
  channelPolicy('mail'),
]
const DAILY = { everyMs: 24 * HOUR }

/** Advances the clock by `ms` and returns the result of the promise. */
async function over<T>(bench: AlertHarness, promise: Promise<T>, ms: number): Promise<T> {
  await bench.advance(ms)
  return promise
}

describe('a drill', () => {
  test('a drill tests every channel and reports how each was verified', async () => {
    const bench = await new AlertHarness({ policy: { channels: CHANNELS } }).start()
    bench.channel('chat').readBack = async () => ({ ok: true, found: true })
    bench.channel('alertmanager').respond = ({ message }) => {
      const canary = alertUpdate('WatchdogDrill', { source: 'drill', labels: { drill_id: message.key } })
      void bench.clock.sleep(20_000).then(() => bench.path.accept([canary]))
      return undefined
    }
    const report = await over(bench, bench.path.drill(undefined), MINUTE)
    expect(report).toMatchObject({
      ok: true,
      legs: [
        { channel: 'alertmanager', ok: true, proof: 'returned', latencyMs: 20_000 },
        { channel: 'chat', ok: true, proof: 'read-back' },
        { channel: 'mail', ok: true, proof: 'accepted' },
      ],
    })
    expect(bench.channel('mail').acceptedMessages).toMatchObject([
      { kind: 'drill', alerts: [], status: 'notice', isSilent: true },
    ])
    // The drill message does not create an alert.
    expect(bench.path.list({ limit: 9 })).toEqual([])
    expect(bench.path.status()).toMatchObject({ drill: { ok: true }, lastSuccessfulDrillAtMs: report.startedMs })
    expect(bench.observations.at(-1)).toMatchObject({ code: 'drill-passed' })
    await bench.stop()
  })

  test('a drill fails if one channel fails, and reports which and why', async () => {
    const bench = await new AlertHarness({ policy: { channels: CHANNELS } }).start()
    bench.channel('chat').readBack = async () => ({ ok: true, found: false })
    bench.channel('mail').respond = () =>
      fakeSendFailure('credentials-refused', { retryAdvice: 'never', sentence: 'it answered 401' })
    const report = await over(bench, bench.path.drill(undefined), 3 * MINUTE)
    expect(report.legs).toMatchObject([
      {
        channel: 'alertmanager',
        ok: false,
        sentence: 'The test alert was accepted but did not come back through the webhook within 2 min.',
      },
      { channel: 'chat', ok: false, sentence: 'The test message was accepted but could not be found in the channel.' },
      { channel: 'mail', ok: false, sentence: 'it answered 401' },
    ])
    expect(bench.observations.at(-1)).toMatchObject({
      code: 'drill-failed',
      sentence: expect.stringContaining('mail: it answered 401'),
    })
    expect(bench.path.status().lastSuccessfulDrillAtMs).toBeUndefined()
    await bench.stop()
  })

  test('a drill retries a temporary failure a few times', async () => {
    const bench = await new AlertHarness().start()
    let refusals = 2
    bench.channel('chat').respond = () => {
      refusals -= 1
      return refusals >= 0 ? fakeSendFailure('rate-limited', { retryAfterMs: 3_000 }) : undefined
    }
    expect(await over(bench, bench.path.drill('chat'), MINUTE)).toMatchObject({ ok: true })
    expect(bench.channel('chat').requests).toHaveLength(3)
    bench.channel('chat').respond = () => fakeSendFailure('unreachable')
    expect(await over(bench, bench.path.drill('chat'), MINUTE)).toMatchObject({ ok: false })
    expect(bench.channel('chat').requests).toHaveLength(6)
    await bench.stop()
  })

  test('a drill of one channel does not count as a full drill', async () => {
    const bench = await new AlertHarness({ policy: { channels: CHANNELS } }).start()
    expect(await over(bench, bench.path.drill('mail'), MINUTE)).toMatchObject({
      legs: [{ channel: 'mail', ok: true }],
    })
    expect(bench.path.status().drill).toBeUndefined()
    expect(await bench.path.drill('nowhere')).toMatchObject({
      ok: false,
      legs: [{ sentence: 'There is no channel named nowhere.' }],
    })
    await bench.stop()
  })

  test('a drill request joins a drill that is already running', async () => {
    const bench = await new AlertHarness().start()
    const both = [bench.path.drill(undefined), bench.path.drill(undefined)]
    await bench.advance(MINUTE)
    expect(await both[0]).toBe(await both[1])
    expect(bench.channel('chat').acceptedMessages).toHaveLength(1)
    await bench.stop()
  })

  test('a drill bypasses the queue and the retry backoff of a channel', async () => {
    const bench = await new AlertHarness().start()
    bench.channel('chat').respond = () => fakeSendFailure('unreachable')
    await bench.submitAlerts(alertUpdate('HostDown'))
    await bench.advance(HOUR)
    bench.channel('chat').respond = () => undefined
    expect(await over(bench, bench.path.drill(undefined), 1_000)).toMatchObject({ ok: true })
    await bench.stop()
  })

  test('a running drill is abandoned when the process stops', async () => {
    const bench = await new AlertHarness({ policy: { channels: CHANNELS } }).start()
    const report = bench.path.drill(undefined)
    await bench.advance(1_000)
    await bench.stop()
    expect(await report).toMatchObject({ ok: false })
    expect(bench.path.status().drill).toBeUndefined()
  })
})

describe('scheduled drills', () => {
  test('drills run once per period, and a restart does not reset the schedule', async () => {
    const bench = await new AlertHarness({ drill: DAILY }).start()
    await bench.advance(23 * HOUR)
    expect(bench.channel('chat').acceptedMessages).toHaveLength(0)
    await bench.stop()
    const next = await new AlertHarness({ drill: DAILY, store: bench.store, clock: bench.clock }).start()
    await next.advance(HOUR + 2 * MINUTE)
    expect(next.channel('chat').acceptedMessages).toHaveLength(1)
    expect(next.path.status().drillDueAtMs).toBeGreaterThan(next.wallMs + 23 * HOUR)
    await next.advance(24 * HOUR)
    expect(next.channel('chat').acceptedMessages).toHaveLength(2)
    await next.stop()
  })

  test('a drill only runs after startup if it is overdue', async () => {
    const bench = await new AlertHarness({ drill: DAILY }).start()
    await bench.advance(HOUR)
    await bench.stop()
    await bench.advance(30 * HOUR)
    const next = await new AlertHarness({ drill: DAILY, store: bench.store, clock: bench.clock }).start()
    await next.advance(MINUTE)
    expect(next.channel('chat').acceptedMessages).toHaveLength(1)
    await next.stop()
  })

  test('drills run at the configured time of day', async () => {
    // The test clock starts at 22:30.
    const bench = await new AlertHarness({ drill: { ...DAILY, atMinute: 8 * 60 } }).start()
    const times: number[] = []
    bench.channel('chat').respond = () => {
      times.push(Math.floor(bench.wallMs / MINUTE) % 1_440)
      return undefined
    }
    await bench.advance(4 * 24 * HOUR)
    expect(times).toEqual([480, 480, 480])
    await bench.stop()
  })

  const quietHours = { fromMinute: 22 * 60, toMinute: 7 * 60 }

  test.each([
    ['a daily drill waits for the end of quiet hours', DAILY, [7, 7]],
    ['a drill keeps a configured time in quiet hours', { ...DAILY, atMinute: 23 * 60 }, [23, 23]],
    ['frequent drills go on in quiet hours, or the heartbeat would fail', { everyMs: 14 * HOUR }, [12, 2, 16, 6, 20]],
  ])('%s', async (_title, drill, expectedHours) => {
    // The test clock starts at 22:30.
    const bench = await new AlertHarness({ drill, policy: { quietHours } }).start()
    const hours: number[] = []
    bench.channel('chat').respond = () => void hours.push(Math.floor(bench.wallMs / HOUR) % 24)
    await bench.advance(71 * HOUR)
    expect(hours).toEqual(expectedHours)
    await bench.stop()
  })

  test('new quiet hours move the drill that is already scheduled, and with it the time that is reported', async () => {
    const bench = await new AlertHarness({ drill: DAILY }).start()
    await bench.advance(HOUR)
    const channels = [...bench.channels.values()]
    bench.path.reconfigure({ policy: { ...bench.policy, quietHours }, channels, drill: DAILY })
    await bench.advance(31 * HOUR)
    expect(bench.channel('chat').acceptedMessages).toHaveLength(0)
    expect(bench.path.status().drillDueAtMs).toBe(bench.wallMs + 30 * MINUTE)
    await bench.advance(HOUR)
    expect(bench.channel('chat').acceptedMessages).toHaveLength(1)
    await bench.stop()
  })

  test('a reload changes or stops the drill schedule', async () => {
    const bench = await new AlertHarness({ drill: { everyMs: 240 * HOUR } }).start()
    await bench.advance(HOUR)
    const channels = [...bench.channels.values()]
    bench.path.reconfigure({ policy: bench.policy, channels, drill: { everyMs: 2 * HOUR } })
    await bench.advance(2 * HOUR + MINUTE)
    expect(bench.channel('chat').acceptedMessages).toHaveLength(1)
    bench.path.reconfigure({ policy: bench.policy, channels, drill: undefined })
    await bench.advance(50 * HOUR)
    expect(bench.channel('chat').acceptedMessages).toHaveLength(1)
    expect(bench.path.status().drillDueAtMs).toBeUndefined()
    await bench.stop()
  })

  test('a successful drill is reported after a failed one', async () => {
    const bench = await new AlertHarness({ drill: DAILY }).start()
    const codes = () => bench.observations.filter(({ code }) => code.startsWith('drill')).map(({ code }) => code)
    await bench.advance(49 * HOUR)
    expect(codes()).toEqual(['drill-passed'])
    bench.channel('chat').respond = () => fakeSendFailure('unreachable')
    await bench.advance(24 * HOUR)
    bench.channel('chat').respond = () => undefined
    await bench.advance(24 * HOUR)
    expect(codes().join(' ')).toMatch(/^drill-passed( drill-failed)+ drill-passed$/)
    await bench.stop()
  })
})

describe('a failed drill', () => {
  const refuse = () => fakeSendFailure('credentials-refused', { retryAdvice: 'never' })
  const channels = ['chat', 'mail', 'push'].map((name) => channelPolicy(name))
  const countRequests = (bench: AlertHarness) => channels.map(({ name }) => bench.channel(name).requests.length)
  const lastCode = (bench: AlertHarness) => bench.observations.findLast(({ code }) => code.startsWith('drill'))?.code

  /** Returns a harness whose daily drill has just failed on mail and push. */
  async function failDrill(): Promise<AlertHarness> {
    const bench = await new AlertHarness({ policy: { channels }, drill: DAILY }).start()
    bench.channel('mail').respond = refuse
    bench.channel('push').respond = refuse
    await bench.advance(24 * HOUR + 2 * MINUTE)
    return bench
  }

  function keepChannels(bench: AlertHarness, ...names: string[]): void {
    const kept = names.map((name) => bench.channel(name))
    bench.path.reconfigure({ policy: bench.policy, channels: kept, drill: DAILY })
  }

  test('a failed drill is repeated hourly on each failed channel until it passes, and the next drill stays', async () => {
    const bench = await failDrill()
    const { drillDueAtMs } = bench.path.status()
    await bench.advance(2 * HOUR)
    expect(countRequests(bench)).toEqual([1, 3, 3])
    bench.channel('mail').respond = () => undefined
    await bench.advance(2 * HOUR)
    expect(countRequests(bench)).toEqual([1, 4, 5])
    expect(bench.path.status().drill).toMatchObject({ ok: false, legs: [{ ok: true }, { ok: true }, { ok: false }] })
    expect(lastCode(bench)).toBe('drill-failed')
    bench.channel('push').respond = () => undefined
    await bench.advance(5 * HOUR)
    expect(countRequests(bench)).toEqual([1, 4, 6])
    expect(bench.path.status()).toMatchObject({ drill: { ok: true }, drillDueAtMs })
    expect(lastCode(bench)).toBe('drill-passed')
    await bench.stop()
  })

  test('a restart neither loses nor hastens the repeat of a failed drill', async () => {
    const bench = await failDrill()
    await bench.stop()
    const { store, clock } = bench
    const next = await new AlertHarness({ policy: { channels }, drill: DAILY, store, clock }).start()
    await next.advance(50 * MINUTE)
    expect(countRequests(next)).toEqual([0, 0, 0])
    await next.advance(10 * MINUTE)
    expect(countRequests(next)).toEqual([0, 1, 1])
    expect(lastCode(next)).toBe('drill-passed')
    await next.stop()
  })

  test('a failed drill ends once each failed channel is removed or has passed on request', async () => {
    const bench = await failDrill()
    bench.channel('mail').respond = () => undefined
    await over(bench, bench.path.drill('mail'), MINUTE)
    expect(lastCode(bench)).toBe('drill-failed')
    keepChannels(bench, 'chat', 'mail')
    await bench.advance(MINUTE)
    expect(lastCode(bench)).toBe('drill-passed')
    expect(bench.path.status().drill).toMatchObject({ ok: true, legs: [{ channel: 'chat' }, { channel: 'mail' }] })
    await bench.stop()
  })

  test('if all channels of a failed drill are replaced, the new ones are tested at once', async () => {
    const bench = await failDrill()
    await bench.stop()
    const { store, clock } = bench
    const policy = { channels: [channelPolicy('new')] }
    const next = await new AlertHarness({ policy, drill: DAILY, store, clock }).start()
    await next.advance(MINUTE)
    expect(lastCode(next)).toBe('drill-passed')
    expect(next.path.status().drill).toMatchObject({ ok: true, legs: [{ channel: 'new' }] })
    await next.stop()
  })

  test('a failed drill is not repeated while drills are disabled', async () => {
    const bench = await new AlertHarness().start()
    bench.channel('chat').respond = refuse
    await over(bench, bench.path.drill(undefined), 3 * HOUR)
    expect(bench.channel('chat').requests).toHaveLength(1)
    await bench.stop()
  })
})

test('a test message is tried once and not stored', async () => {
  const bench = await new AlertHarness({ policy: { channels: CHANNELS } }).start()
  bench.channel('mail').respond = () => fakeSendFailure('unreachable')
  expect(await over(bench, bench.path.test(undefined), MINUTE)).toMatchObject([
    { channel: 'alertmanager', ok: true, proof: 'accepted' },
    { channel: 'chat', ok: true },
    { channel: 'mail', ok: false, sentence: 'it fails (unreachable)' },
  ])
  expect(bench.channel('mail').requests).toHaveLength(1)
  expect(bench.channel('chat').acceptedMessages).toMatchObject([{ kind: 'test', isSilent: false }])
  expect(await bench.path.test('nowhere')).toMatchObject([{ ok: false }])
  expect(bench.path.deliveries({ limit: 9 })).toEqual([])
  await bench.stop()
})
