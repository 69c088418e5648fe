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
import { MemoryAlertStore } from '../../../../test/support/engine/alert-store.ts'

const CHANNELS = [channelPolicy('chat'), channelPolicy('mail'), channelPolicy('siren', { local: true })]
const POLICY = { channels: CHANNELS, receivers: [receiverPolicy('all', { chain: [['chat'], ['mail']] })] }

function startWithoutStore(options = {}) {
  const store = new MemoryAlertStore()
  store.isFull = true
  return new AlertHarness({ ...options, store }).start()
}

describe('while the state cannot be written', () => {
  test('while the store is not writable, own alerts are sent from memory and not repeated afterwards', async () => {
    const bench = await new AlertHarness({ policy: POLICY }).start()
    bench.store.isFull = true
    const alert = alertUpdate('StoreUnavailable', { startsMs: bench.wallMs })
    bench.path.notifyDirectly([alert, { kind: 'note', code: 'x', sentence: 'y', atMs: 1 }])
    bench.path.notifyDirectly([alert])
    await bench.advance(1_000)
    expect(bench.channel('chat').received).toEqual(['firing StoreUnavailable'])
    bench.store.isFull = false
    await bench.submitAlerts(alert)
    await bench.advance(HOUR)
    expect(bench.channel('chat').received).toEqual(['firing StoreUnavailable'])
    expect(bench.channel('mail').received).toEqual([])
    expect(bench.path.deliveries({ limit: 9 })).toMatchObject([{ channel: 'chat', state: 'delivered' }])
    expect(bench.timeline('StoreUnavailable')).toContain(
      'sent: Delivered by chat while the state database was not writable.',
    )
    // The resolution is sent through the regular path.
    await bench.submitAlerts({ ...alert, status: 'resolved' })
    expect(bench.channel('chat').received).toEqual(['firing StoreUnavailable', 'resolved StoreUnavailable'])
    await bench.stop()
  })

  test('a direct delivery is retried a few times and then left to the regular path', async () => {
    const bench = await new AlertHarness().start()
    bench.store.isFull = true
    bench.channel('chat').respond = () => fakeSendFailure('unreachable')
    const alert = alertUpdate('StoreUnavailable', { startsMs: bench.wallMs })
    bench.path.notifyDirectly([alert])
    await bench.advance(12_000)
    const tries = bench.channel('chat').requests.length
    expect(tries).toBeGreaterThan(1)
    bench.store.isFull = false
    bench.channel('chat').respond = () => undefined
    await bench.submitAlerts(alert)
    await bench.advance(HOUR)
    expect(bench.channel('chat').received).toEqual(['firing StoreUnavailable'])
    await bench.stop()
  })

  test('direct deliveries use a bounded amount of memory', async () => {
    const bench = await new AlertHarness().start()
    bench.store.isFull = true
    bench.channel('chat').respond = () => fakeSendFailure('unreachable')
    for (let index = 0; index < 1_000; index += 1) bench.path.notifyDirectly([alertUpdate(`Alert${index}`)])
    await bench.advance(HOUR)
    expect(bench.channel('chat').requests.length).toBeLessThanOrEqual(200 * 6)
    expect(
      bench.logMessages.filter((line) => line.includes('could not be stored, and could not be delivered')).length,
    ).toBeGreaterThan(700)
    await bench.stop()
  })

  test('a result that could not be stored is recorded before anything else is sent', async () => {
    const bench = await new AlertHarness().start()
    bench.channel('chat').respond = () => {
      bench.store.isFull = true
      return undefined
    }
    await bench.path.accept([alertUpdate('One'), alertUpdate('Two')])
    await bench.advance(MINUTE)
    expect(bench.channel('chat').requests).toHaveLength(1)
    bench.channel('chat').respond = () => undefined
    bench.store.isFull = false
    await bench.advance(MINUTE)
    expect(bench.channel('chat').received).toEqual(['firing One', 'firing Two'])
    expect(bench.logMessages).toEqual(['Alert processing is paused: The disk is full.', 'Alerts can be stored again.'])
    await bench.stop()
  })

  test('a result that cannot be stored does not hold back the alert about the store', async () => {
    const bench = await new AlertHarness().start()
    bench.channel('chat').respond = () => {
      bench.store.isFull = true
      return undefined
    }
    await bench.path.accept([alertUpdate('One')])
    await bench.advance(MINUTE)
    bench.path.notifyDirectly([alertUpdate('StoreUnavailable')])
    await bench.advance(MINUTE)
    expect(bench.channel('chat').received).toEqual(['firing One', 'firing StoreUnavailable'])
    await bench.stop()
  })

  test('a watchdog that starts without a store sends its alerts, and does not repeat them later', async () => {
    const bench = await startWithoutStore()
    const alert = alertUpdate('StoreUnavailable', { startsMs: bench.wallMs })
    bench.path.notifyDirectly([alert])
    await bench.advance(1_000)
    expect(bench.channel('chat').received).toEqual(['firing StoreUnavailable'])
    bench.store.isFull = false
    await bench.submitAlerts(alert)
    await bench.advance(MINUTE)
    expect(bench.channel('chat').received).toEqual(['firing StoreUnavailable'])
    await bench.stop()
  })

  test('without a store, the alerts that still fire are sent when the router is back', async () => {
    const bench = await startWithoutStore()
    bench.channel('chat').respond = () => fakeSendFailure('unreachable')
    const hostDown = alertUpdate('HostDown')
    bench.path.notifyDirectly([alertUpdate('StoreUnavailable'), hostDown])
    await bench.advance(20 * MINUTE)
    bench.channel('chat').respond = () => undefined
    bench.path.notifyDirectly([{ ...hostDown, status: 'resolved' }])
    await bench.advance(3 * MINUTE)
    expect(bench.channel('chat').received).toEqual(['resolved HostDown', 'firing StoreUnavailable'])
    await bench.stop()
  })

  test.each([
    ['refuses the alert', { retryAdvice: 'never' }, 1],
    ['stays unreachable', {}, 0],
  ])('without a store, a chain moves on if its first channel %s', async (_, advice, sentAtOnce) => {
    const bench = await startWithoutStore({ policy: POLICY })
    bench.channel('chat').respond = () => ({ ...fakeSendFailure('unreachable'), ...advice })
    const alert = alertUpdate('HostDown')
    bench.path.notifyDirectly([alert])
    await bench.advance(10_000)
    expect(bench.channel('mail').received).toHaveLength(sentAtOnce)
    await bench.advance(20 * MINUTE)
    bench.channel('chat').respond = () => undefined
    bench.path.notifyDirectly([{ ...alert, status: 'resolved' }])
    await bench.advance(MINUTE)
    expect(bench.channel('mail').received).toEqual(['firing HostDown', 'resolved HostDown'])
    await bench.stop()
  })

  test('without a store, a chain stops at a step in which one channel has delivered', async () => {
    const receivers = [receiverPolicy('all', { chain: [['chat', 'mail'], ['siren']] })]
    const bench = await startWithoutStore({ policy: { ...POLICY, receivers } })
    bench.channel('chat').respond = () => fakeSendFailure('unreachable')
    bench.path.notifyDirectly([alertUpdate('HostDown')])
    await bench.advance(20 * MINUTE)
    expect(bench.channel('siren').received).toEqual([])
    await bench.stop()
  })

  test('without a store, a shutdown waits for the last message', async () => {
    const bench = await startWithoutStore()
    const reply = Promise.withResolvers<undefined>()
    bench.channel('chat').respond = () => reply.promise
    bench.path.notifyDirectly([alertUpdate('PowerFailure')])
    const receivedAtShutdown = bench.path.flush().then(() => bench.channel('chat').received)
    await bench.advance(1_000)
    reply.resolve(undefined)
    await bench.advance(1_000)
    expect(await receivedAtShutdown).toEqual(['firing PowerFailure'])
    await bench.stop()
  })

  test('the alert path waits at startup until the store is writable', async () => {
    const bench = await startWithoutStore()
    await bench.advance(MINUTE)
    bench.store.isFull = false
    await bench.advance(10_000)
    await bench.submitAlerts(alertUpdate('HostDown'))
    expect(bench.channel('chat').received).toEqual(['firing HostDown'])
    await bench.stop()
  })
})
