import { describe, expect, test } from 'vitest'
import { fakeSendFailure } from '../../testing/alert-channel.ts'
import { AlertHarness } from '../../testing/alert-harness.ts'
import { alertUpdate, channelPolicy, HOUR, MINUTE, receiverPolicy } from '../../testing/alert-samples.ts'

const CHANNELS = [channelPolicy('chat'), channelPolicy('mail'), channelPolicy('siren', { local: true })]
const POLICY = { channels: CHANNELS, receivers: [receiverPolicy('all', { chain: [['chat'], ['mail']] })] }
const UPLINK = alertUpdate('WatchdogUplinkDown')

describe('self-monitoring of the alert path', () => {
  const codes = (bench: AlertHarness) =>
    bench.observed.filter(({ code }) => code !== 'dead-letter-gone').map(({ code, channel }) => [code, channel])

  test('a channel is reported after failing for 15 minutes, and again when it recovers', async () => {
    const bench = await new AlertHarness({ policy: { channels: [channelPolicy('chat')] } }).start()
    expect(codes(bench)).toEqual([['channel-works', 'chat']])
    bench.channel('chat').answer = () => fakeSendFailure('server-error')
    await bench.take(alertUpdate('HostDown'))
    await bench.pass(14 * MINUTE)
    expect(codes(bench)).not.toContainEqual(['channel-failing', 'chat'])
    await bench.pass(60 * MINUTE)
    expect(codes(bench).filter(([code]) => code === 'channel-failing')).toHaveLength(1)
    await bench.stop()
    const next = await new AlertHarness({ store: bench.store, clock: bench.clock }).start()
    await next.pass(HOUR)
    expect(codes(next)).toEqual([
      ['uplink-back', undefined],
      ['channel-works', 'chat'],
    ])
    await next.stop()
  })

  test('dead letters are reported at most once an hour per channel', async () => {
    const bench = await new AlertHarness().start()
    bench.channel('chat').answer = () => fakeSendFailure('not-found', { retryAdvice: 'never' })
    for (let index = 0; index < 10; index += 1) await bench.take(alertUpdate(`Alert${index}`))
    expect(codes(bench).filter(([code]) => code === 'dead-letter')).toEqual([['dead-letter', 'chat']])
    await bench.pass(HOUR)
    await bench.take(alertUpdate('Another'))
    expect(codes(bench).filter(([code]) => code === 'dead-letter')).toHaveLength(2)
    await bench.stop()
  })

  test('the uplink is reported down when every external channel is unreachable', async () => {
    const bench = await new AlertHarness({
      policy: { ...POLICY, receivers: [receiverPolicy('all', { chain: [['chat', 'mail']] })] },
    }).start()
    await bench.take(alertUpdate('Before'))
    const down = () => codes(bench).filter(([code]) => code === 'uplink-down')
    bench.channel('chat').answer = () => fakeSendFailure('unreachable')
    await bench.take(alertUpdate('One'))
    await bench.pass(3 * MINUTE)
    // The other channel still works.
    expect(down()).toHaveLength(0)
    bench.channel('mail').answer = () => fakeSendFailure('timeout')
    await bench.take(alertUpdate('Two'))
    await bench.pass(40_000)
    expect(down()).toHaveLength(0)
    await bench.pass(2 * MINUTE)
    expect(down()).toHaveLength(1)
    await bench.pass(HOUR)
    expect(down()).toHaveLength(1)
    bench.channel('mail').answer = () => undefined
    await bench.pass(HOUR)
    expect(codes(bench).filter(([code]) => code === 'uplink-back')).toHaveLength(2)
    await bench.stop()
  })

  test('a service that responds with an error counts as reachable', async () => {
    const bench = await new AlertHarness({ policy: POLICY }).start()
    bench.channel('chat').answer = () => fakeSendFailure('server-error')
    await bench.take(alertUpdate('One'))
    await bench.pass(4 * MINUTE)
    expect(codes(bench).some(([code]) => code === 'uplink-down')).toBe(false)
    await bench.stop()
  })

  test('an uplink failure is sent to local channels at once and to the others later', async () => {
    const bench = await new AlertHarness({ policy: POLICY }).start()
    for (const name of ['chat', 'mail']) bench.channel(name).answer = () => fakeSendFailure('unreachable')
    await bench.take(UPLINK)
    expect(bench.channel('siren').received).toEqual(['firing WatchdogUplinkDown'])
    await bench.take({ ...UPLINK, status: 'resolved' })
    for (const name of ['chat', 'mail']) bench.channel(name).answer = () => undefined
    await bench.pass(HOUR)
    expect(bench.channel('siren').received).toEqual(['firing WatchdogUplinkDown', 'resolved WatchdogUplinkDown'])
    expect(bench.channel('chat').received).toEqual(['resolved WatchdogUplinkDown'])
    await bench.stop()
  })
})
