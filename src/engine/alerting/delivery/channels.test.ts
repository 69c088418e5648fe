import { describe, expect, test } from 'vitest'
import { fakeSendFailure } from '../../../../test/support/engine/alert-channel.ts'
import { AlertHarness } from '../../../../test/support/engine/alert-harness.ts'
import {
  alertUpdate,
  channelPolicy,
  HOUR,
  MINUTE,
  receiverPolicy,
} from '../../../../test/support/engine/alert-samples.ts'

const CHANNELS = [channelPolicy('chat'), channelPolicy('mail')]
const BOTH = { channels: CHANNELS, receivers: [receiverPolicy('all', { chain: [['chat', 'mail']] })] }

/** Returns the time of every attempt on a channel, in minutes since the first. */
function triesOf(bench: AlertHarness, name = 'chat'): number[] {
  const times: number[] = []
  const channel = bench.channel(name)
  const { respond } = channel
  channel.respond = (request, signal) => {
    times.push(bench.clock.now().monoMs)
    return respond(request, signal)
  }
  return times
}
const gaps = (times: readonly number[]) => times.slice(1).map((time, index) => time - (times[index] ?? 0))

describe('a channel that fails', () => {
  test('a failing channel is retried with increasing delays until it accepts the message', async () => {
    const bench = await new AlertHarness().start()
    bench.channel('chat').respond = () => fakeSendFailure('unreachable')
    const times = triesOf(bench)
    await bench.submitAlerts(alertUpdate('HostDown'))
    await bench.advance(HOUR)
    // On every third attempt, another message would go first.
    expect(gaps(times)).toEqual([
      5_000, 10_000, 35_000, 40_000, 80_000, 175_000, 320_000, 600_000, 615_000, 600_000, 600_000,
    ])
    bench.channel('chat').respond = () => undefined
    await bench.advance(15 * MINUTE)
    expect(bench.channel('chat').acceptedMessages).toMatchObject([
      { late: 'Delivered 1 h 2 min late: it fails (unreachable).' },
    ])
    expect(bench.path.status().channels[0]).toMatchObject({ delivered: 1, failures: { unreachable: 12 } })
    await bench.stop()
  })

  test('a channel is not retried before the time that it requested', async () => {
    const bench = await new AlertHarness().start()
    let refusals = 2
    bench.channel('chat').respond = () => {
      refusals -= 1
      return refusals < 0 ? undefined : fakeSendFailure('rate-limited', { retryAfterMs: 40_000 })
    }
    const times = triesOf(bench)
    await bench.submitAlerts(alertUpdate('HostDown'))
    await bench.advance(10_000)
    await bench.submitAlerts(alertUpdate('OutletNotOn', { severity: 'emergency' }))
    await bench.advance(HOUR)
    expect(gaps(times)[0]).toBe(40_125)
    expect(bench.channel('chat').received).toEqual(['firing OutletNotOn', 'firing HostDown'])
    await bench.stop()
  })

  test('an urgent message interrupts the retry backoff of a channel', async () => {
    const bench = await new AlertHarness().start()
    bench.channel('chat').respond = () => fakeSendFailure('unreachable')
    await bench.submitAlerts(alertUpdate('Disk', { severity: 'warning' }))
    await bench.advance(HOUR)
    bench.channel('chat').respond = () => undefined
    await bench.submitAlerts(alertUpdate('HostDown'))
    await bench.advance(100)
    expect(bench.channel('chat').received[0]).toBe('firing HostDown')
    await bench.stop()
  })

  test('the failure and the requested backoff of a channel survive a restart', async () => {
    const bench = await new AlertHarness().start()
    bench.channel('chat').respond = () => fakeSendFailure('rate-limited', { retryAfterMs: 30 * MINUTE })
    await bench.submitAlerts(alertUpdate('HostDown'))
    await bench.stop()
    const next = await new AlertHarness({ store: bench.store, clock: bench.clock }).start()
    await next.advance(MINUTE)
    expect(next.channel('chat').requests).toHaveLength(0)
    expect(next.path.status().channels[0]).toMatchObject({
      lastError: { code: 'rate-limited' },
      failingSinceMs: expect.any(Number),
    })
    await next.advance(30 * MINUTE)
    expect(next.channel('chat').received).toEqual(['firing HostDown'])
    await next.stop()
  })

  test.each(['hangs', 'throws', 'never answers, though it is asked to give up'])(
    'a channel that %s does not delay other channels',
    async (how) => {
      const bench = await new AlertHarness({ policy: BOTH }).start()
      bench.channel('chat').respond = (_, signal) => {
        if (how === 'throws') throw new TypeError('https://example.org/secret-token')
        return new Promise((resolve) => {
          if (how === 'hangs')
            signal.addEventListener('abort', () => resolve(fakeSendFailure('aborted', { mayHaveArrived: true })))
        })
      }
      for (let index = 0; index < 20; index += 1) await bench.submitAlerts(alertUpdate(`Alert${index}`))
      expect(bench.channel('mail').received).toHaveLength(20)
      await bench.advance(HOUR)
      expect(bench.channel('chat').requests.length).toBeGreaterThan(3)
      const [status] = bench.path.status().channels
      expect(status).toMatchObject({
        channel: 'chat',
        queued: 20,
        lastError: { code: how === 'throws' ? 'agent-failed' : 'timeout' },
      })
      expect(JSON.stringify([bench.logMessages, bench.path.deliveries({ limit: 99 })])).not.toContain('secret-token')
      bench.channel('chat').respond = () => undefined
      await bench.advance(HOUR)
      expect(bench.channel('chat').received).toHaveLength(20)
      await bench.stop()
    },
  )

  test('one failing message does not block the other messages of its channel', async () => {
    const bench = await new AlertHarness().start()
    bench.channel('chat').respond = ({ message }) =>
      message.title.startsWith('Poison') ? fakeSendFailure('server-error') : undefined
    await bench.submitAlerts(alertUpdate('Poison', { severity: 'critical' }))
    for (let index = 0; index < 10; index += 1)
      await bench.submitAlerts(alertUpdate(`Alert${index}`, { severity: 'warning' }))
    await bench.advance(2 * MINUTE)
    expect(bench.channel('chat').received).toHaveLength(10)
    await bench.stop()
  })
})

describe('a message', () => {
  test('a message whose formatting is rejected is retried as plain text and then becomes a dead letter', async () => {
    const bench = await new AlertHarness().start()
    const { respond } = bench.channel('chat')
    bench.channel('chat').respond = ({ isPlainText }) =>
      isPlainText ? undefined : fakeSendFailure('rejected', { retryAdvice: 'plain' })
    await bench.submitAlerts(alertUpdate('HostDown'))
    expect(bench.channel('chat').requests.map(({ isPlainText }) => isPlainText)).toEqual([false, true])
    expect(bench.channel('chat').received).toEqual(['firing HostDown'])
    bench.channel('chat').respond = () => fakeSendFailure('rejected', { retryAdvice: 'plain' })
    await bench.submitAlerts(alertUpdate('Disk'))
    expect(bench.path.deliveries({ states: ['dead'], limit: 9 })).toMatchObject([{ plain: true, attempts: 2 }])
    bench.channel('chat').respond = respond
    await bench.stop()
  })

  test('a message that is undelivered for three days becomes a dead letter and can be replayed', async () => {
    const bench = await new AlertHarness({ policy: { expireAfterMs: 72 * HOUR } }).start()
    bench.channel('chat').respond = () => fakeSendFailure('unreachable')
    await bench.submitAlerts(alertUpdate('HostDown', { startsMs: bench.wallMs }))
    await bench.advance(HOUR)
    await bench.clock.simulateStall(70 * HOUR)
    await bench.advance(2 * HOUR)
    const [dead] = bench.path.deliveries({ states: ['dead'], limit: 9 })
    expect(dead?.lastError).toEqual({
      code: 'expired',
      sentence: 'Not delivered within 3 d 0 h: it fails (unreachable)',
    })
    expect(bench.observations).toContainEqual(expect.objectContaining({ code: 'dead-letter', channel: 'chat' }))
    expect(bench.path.status().channels[0]).toMatchObject({ queued: 0, dead: 1 })
    bench.channel('chat').respond = () => undefined
    expect(bench.path.replay({ channel: 'nowhere' }, 'anna')).toMatchObject({ ok: false, code: 'unknown-channel' })
    expect(bench.path.replay({ ids: [99] }, 'anna')).toMatchObject({ ok: false, code: 'nothing-to-replay' })
    expect(bench.path.replay({}, 'anna')).toMatchObject({
      ok: true,
      sentence: '1 undelivered message is being sent again.',
    })
    await bench.advance(1_000)
    expect(bench.channel('chat').received).toEqual(['firing HostDown'])
    expect(bench.observations.slice(-3).map(({ code }) => code)).toEqual([
      'dead-letter-gone',
      'uplink-back',
      'channel-works',
    ])
    expect(bench.timeline('HostDown')).toContain('note: anna queued the message again for chat.')
    await bench.stop()
  })

  test('replaying by ID or channel leaves the other dead letters alone', async () => {
    const bench = await new AlertHarness({ policy: BOTH }).start()
    for (const name of ['chat', 'mail'])
      bench.channel(name).respond = () => fakeSendFailure('not-found', { retryAdvice: 'never' })
    await bench.submitAlerts(alertUpdate('A'))
    await bench.submitAlerts(alertUpdate('B'))
    for (const name of ['chat', 'mail']) bench.channel(name).respond = () => undefined
    bench.path.replay({ channel: 'mail' }, 'anna')
    await bench.advance(1_000)
    expect([bench.channel('mail').received, bench.channel('chat').received]).toEqual([['firing A', 'firing B'], []])
    const letters = bench.path.deliveries({ states: ['dead'], limit: 9 })
    bench.path.replay({ ids: letters.slice(0, 1).map(({ id }) => id) }, 'anna')
    await bench.advance(1_000)
    expect(bench.channel('chat').received).toEqual(['firing B'])
    await bench.stop()
  })

  test('an alert that fired and was resolved while its channel was down is reported in one message', async () => {
    const bench = await new AlertHarness().start()
    bench.channel('chat').respond = () => fakeSendFailure('unreachable')
    await bench.submitAlerts(alertUpdate('HostDown', { startsMs: bench.wallMs, severity: 'warning' }))
    await bench.advance(20 * MINUTE)
    await bench.submitAlerts(alertUpdate('HostDown', { severity: 'critical' }))
    await bench.advance(20 * MINUTE)
    await bench.submitAlerts(alertUpdate('HostDown', { status: 'resolved', severity: 'critical' }))
    await bench.advance(2 * HOUR)
    bench.channel('chat').respond = () => undefined
    await bench.advance(15 * MINUTE)
    expect(bench.channel('chat').acceptedMessages).toHaveLength(1)
    expect(bench.channel('chat').acceptedMessages[0]).toMatchObject({
      status: 'resolved',
      late: expect.stringMatching(/^Delivered 2 h \d+ min late: it fails \(unreachable\)\.$/),
      alerts: [{ event: 'resolved', timeline: [{ sentence: 'The severity changed from warning to critical.' }] }],
    })
    const states = bench.path.deliveries({ limit: 9 }).map(({ state }) => state)
    expect(states.sort()).toEqual(['delivered', 'merged', 'merged'])
    await bench.stop()
  })

  test('a partly sent message is completed unchanged before any other message about the same alert', async () => {
    const bench = await new AlertHarness({ policy: { groupBy: [] } }).start()
    bench.channel('chat').respond = ({ progress }) =>
      progress === undefined
        ? fakeSendFailure('timeout', { progress: '1', mayHaveArrived: true })
        : fakeSendFailure('unreachable', { progress })
    await bench.submitAlerts(alertUpdate('A'), alertUpdate('B'))
    await bench.submitAlerts(alertUpdate('B', { status: 'resolved' }))
    await bench.advance(MINUTE)
    bench.channel('chat').respond = () => undefined
    await bench.advance(10 * MINUTE)
    const { requests, acceptedMessages } = bench.channel('chat')
    expect(requests.slice(1, -1).every(({ progress }) => progress === '1')).toBe(true)
    expect(
      acceptedMessages.map(({ alerts }) => alerts.map(({ event, labels }) => `${event} ${labels.alertname}`)),
    ).toEqual([['firing A', 'firing B'], ['resolved B']])
    await bench.stop()
  })

  test('an urgent message is sent first', async () => {
    const bench = await new AlertHarness().start()
    bench.channel('chat').respond = () => fakeSendFailure('unreachable')
    await bench.submitAlerts(alertUpdate('Old', { severity: 'warning', labels: { n: '1' } }))
    await bench.submitAlerts(alertUpdate('Old', { severity: 'warning', labels: { n: '1' }, status: 'resolved' }))
    await bench.submitAlerts(alertUpdate('Info', { severity: 'info' }))
    await bench.submitAlerts(alertUpdate('Disk', { severity: 'warning' }))
    await bench.submitAlerts(alertUpdate('HostDown'))
    bench.channel('chat').respond = () => undefined
    await bench.advance(HOUR)
    expect(bench.channel('chat').received).toEqual(['firing HostDown', 'resolved Old', 'firing Disk', 'firing Info'])
    await bench.stop()
  })

  test('messages are sent no faster than the rate limit of their channel', async () => {
    const slow = channelPolicy('chat', { rate: { burst: 2, refillMs: 5_000 } })
    const bench = await new AlertHarness({ policy: { channels: [slow] } }).start()
    const times = triesOf(bench)
    for (let index = 0; index < 5; index += 1) await bench.path.accept([alertUpdate(`Alert${index}`)])
    await bench.advance(MINUTE)
    expect(gaps(times)).toEqual([0, 5_000, 5_000, 5_000])
    await bench.stop()
  })
})

describe('a partly delivered message', () => {
  const partly = async () => {
    const bench = await new AlertHarness().start()
    let left = 3
    bench.channel('chat').respond = ({ progress }) => {
      if (progress !== undefined) left -= 1
      return left === 0 ? undefined : { ok: true, serializedRetryRecipients: '["ben"]' }
    }
    await bench.submitAlerts(alertUpdate('HostDown'))
    return bench
  }

  test('a partly delivered message is retried only for the remaining recipients, with increasing delays', async () => {
    const bench = await partly()
    expect(bench.path.status().channels[0]).toMatchObject({ queued: 1, dead: 0 })
    const times = triesOf(bench)
    await bench.advance(HOUR)
    expect(bench.channel('chat').requests.map(({ progress }) => progress)).toEqual([
      undefined,
      '["ben"]',
      '["ben"]',
      '["ben"]',
    ])
    expect(gaps(times)).toEqual([5_000, 10_000])
    expect(bench.path.deliveries({ limit: 9 }).map(({ state }) => state)).toEqual(['delivered', 'delivered'])
    await bench.stop()
  })

  test('a partly delivered message delays neither its channel nor its resolution, and does not escalate', async () => {
    const bench = await partly()
    bench.channel('chat').respond = ({ progress }) =>
      progress === undefined ? undefined : { ok: true, serializedRetryRecipients: '["ben"]' }
    await bench.submitAlerts(alertUpdate('HostDown', { status: 'resolved' }))
    await bench.submitAlerts(alertUpdate('Disk'))
    const whole = bench.channel('chat').requests.filter(({ progress }) => progress === undefined)
    expect(whole.map(({ message }) => `${message.status} ${message.title}`)).toEqual([
      'firing HostDown fires',
      'resolved HostDown fires',
      'firing Disk fires',
    ])
    expect(bench.path.status().channels[0]).toHaveProperty('failingSinceMs', undefined)
    await bench.stop()
  })
})

test('messages about one alert stay in one thread when other alerts join', async () => {
  const bench = await new AlertHarness({ policy: { groupBy: [] } }).start()
  await bench.submitAlerts(alertUpdate('A'), alertUpdate('B'))
  await bench.submitAlerts(alertUpdate('B', { status: 'resolved' }))
  await bench.submitAlerts(alertUpdate('A', { status: 'resolved' }))
  const threads = bench.channel('chat').acceptedMessages.map(({ thread }) => thread)
  expect(new Set(threads).size).toBe(1)
  expect(new Set(bench.channel('chat').acceptedMessages.map(({ key }) => key)).size).toBe(3)
  await bench.stop()
})
