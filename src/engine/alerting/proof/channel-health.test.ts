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

const CHANNELS = [channelPolicy('chat'), channelPolicy('mail'), channelPolicy('siren', { local: true })]
const POLICY = { channels: CHANNELS, receivers: [receiverPolicy('all', { chain: [['chat'], ['mail']] })] }
const UPLINK = alertUpdate('WatchdogUplinkDown')

describe('self-monitoring of the alert path', () => {
  const codes = (bench: AlertHarness) =>
    bench.observations.filter(({ code }) => code !== 'dead-letter-gone').map(({ code, channel }) => [code, channel])

  test('a channel is reported after failing for 15 minutes, and again when it recovers', async () => {
    const bench = await new AlertHarness({ policy: { channels: [channelPolicy('chat')] } }).start()
    expect(codes(bench)).toEqual([['channel-works', 'chat']])
    bench.channel('chat').respond = () => fakeSendFailure('server-error')
    await bench.submitAlerts(alertUpdate('HostDown'))
    await bench.advance(14 * MINUTE)
    expect(codes(bench)).not.toContainEqual(['channel-failing', 'chat'])
    await bench.advance(60 * MINUTE)
    expect(codes(bench).filter(([code]) => code === 'channel-failing')).toHaveLength(1)
    await bench.stop()
    const next = await new AlertHarness({ store: bench.store, clock: bench.clock }).start()
    await next.advance(HOUR)
    expect(codes(next)).toEqual([
      ['uplink-back', undefined],
      ['channel-works', 'chat'],
    ])
    await next.stop()
  })

  test('dead letters are reported at most once an hour per channel', async () => {
    const bench = await new AlertHarness().start()
    bench.channel('chat').respond = () => fakeSendFailure('not-found', { retryAdvice: 'never' })
    for (let index = 0; index < 10; index += 1) await bench.submitAlerts(alertUpdate(`Alert${index}`))
    expect(codes(bench).filter(([code]) => code === 'dead-letter')).toEqual([['dead-letter', 'chat']])
    await bench.advance(HOUR)
    await bench.submitAlerts(alertUpdate('Another'))
    expect(codes(bench).filter(([code]) => code === 'dead-letter')).toHaveLength(2)
    await bench.stop()
  })

  test('the uplink is reported down when every external channel is unreachable', async () => {
    const bench = await new AlertHarness({
      policy: { ...POLICY, receivers: [receiverPolicy('all', { chain: [['chat', 'mail']] })] },
    }).start()
    await bench.submitAlerts(alertUpdate('Before'))
    const down = () => codes(bench).filter(([code]) => code === 'uplink-down')
    bench.channel('chat').respond = () => fakeSendFailure('unreachable')
    await bench.submitAlerts(alertUpdate('One'))
    await bench.advance(3 * MINUTE)
    // The other channel still works.
    expect(down()).toHaveLength(0)
    bench.channel('mail').respond = () => fakeSendFailure('timeout')
    await bench.submitAlerts(alertUpdate('Two'))
    await bench.advance(40_000)
    expect(down()).toHaveLength(0)
    await bench.advance(2 * MINUTE)
    expect(down()).toHaveLength(1)
    await bench.advance(HOUR)
    expect(down()).toHaveLength(1)
    bench.channel('mail').respond = () => undefined
    await bench.advance(HOUR)
    expect(codes(bench).filter(([code]) => code === 'uplink-back')).toHaveLength(2)
    await bench.stop()
  })

  test('a service that responds with an error counts as reachable', async () => {
    const bench = await new AlertHarness({ policy: POLICY }).start()
    bench.channel('chat').respond = () => fakeSendFailure('server-error')
    await bench.submitAlerts(alertUpdate('One'))
    await bench.advance(4 * MINUTE)
    expect(codes(bench).some(([code]) => code === 'uplink-down')).toBe(false)
    await bench.stop()
  })

  test('an uplink failure is sent to local channels at once and to the others later', async () => {
    const bench = await new AlertHarness({ policy: POLICY }).start()
    for (const name of ['chat', 'mail']) bench.channel(name).respond = () => fakeSendFailure('unreachable')
    await bench.submitAlerts(UPLINK)
    expect(bench.channel('siren').received).toEqual(['firing WatchdogUplinkDown'])
    await bench.submitAlerts({ ...UPLINK, status: 'resolved' })
    for (const name of ['chat', 'mail']) bench.channel(name).respond = () => undefined
    await bench.advance(HOUR)
    expect(bench.channel('siren').received).toEqual(['firing WatchdogUplinkDown', 'resolved WatchdogUplinkDown'])
    expect(bench.channel('chat').received).toEqual(['resolved WatchdogUplinkDown'])
    await bench.stop()
  })

  test('the warning about a failing channel is tried on that channel, so that its chain goes on to the next', async () => {
    const bench = await new AlertHarness({ policy: POLICY }).start()
    bench.channel('chat').respond = () => fakeSendFailure('server-error')
    await bench.submitAlerts(
      alertUpdate('WatchdogChannelFailing', { severity: 'warning', labels: { channel: 'chat' } }),
    )
    await bench.advance(HOUR)
    expect(bench.channel('mail').received).toEqual(['firing WatchdogChannelFailing'])
    await bench.stop()
  })
})
