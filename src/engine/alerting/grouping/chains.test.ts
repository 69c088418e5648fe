import { describe, expect, test } from 'vitest'
import { fakeSendFailure } from '../../../../test/support/engine/alert-channel.ts'
import { AlertHarness, type AlertHarnessOptions } from '../../../../test/support/engine/alert-harness.ts'
import {
  alertUpdate,
  channelPolicy,
  HOUR,
  MINUTE,
  receiverPolicy,
} from '../../../../test/support/engine/alert-samples.ts'

const CHANNELS = ['chat', 'mail', 'phone'].map((name) => channelPolicy(name))
const CHAIN = [['chat'], ['mail'], ['phone']]

function bench(more: Parameters<typeof receiverPolicy>[1] = {}, options: AlertHarnessOptions = {}) {
  const policy = {
    channels: CHANNELS,
    receivers: [receiverPolicy('all', { chain: CHAIN, ...more })],
    ...options.policy,
  }
  return new AlertHarness({ ...options, policy }).start()
}
const counts = (of: AlertHarness) => ['chat', 'mail', 'phone'].map((name) => of.channel(name).received.length)

describe('a chain', () => {
  test('escalation ends at the channel that delivers the message', async () => {
    const site = await bench()
    await site.submitAlerts(alertUpdate('HostDown'))
    await site.advance(HOUR)
    expect(counts(site)).toEqual([1, 0, 0])
    await site.stop()
  })

  test('escalation continues step by step until a delivery is confirmed', async () => {
    const site = await bench()
    site.channel('chat').respond = () => fakeSendFailure('unreachable')
    site.channel('mail').respond = () => fakeSendFailure('server-error')
    await site.submitAlerts(alertUpdate('HostDown'))
    await site.advance(4 * MINUTE)
    expect(site.channel('mail').requests).toHaveLength(0)
    await site.advance(2 * MINUTE)
    expect(site.channel('mail').requests.length).toBeGreaterThan(0)
    expect(counts(site)).toEqual([0, 0, 0])
    await site.advance(5 * MINUTE)
    expect(counts(site)).toEqual([0, 0, 1])
    expect(site.timeline('HostDown')).toContain(
      'failed: Not confirmed after 5 min, so the alert was escalated to mail.',
    )
    await site.stop()
  })

  test('a permanent rejection escalates to the next step at once', async () => {
    const site = await bench()
    site.channel('chat').respond = () => fakeSendFailure('not-found', { retryAdvice: 'never' })
    await site.submitAlerts(alertUpdate('HostDown'))
    expect(counts(site)).toEqual([0, 1, 0])
    expect(site.path.deliveries({ states: ['dead'], limit: 9 })).toMatchObject([
      { channel: 'chat', lastError: { code: 'not-found' } },
    ])
    await site.stop()
  })

  test('a critical alert starts on all steps if that is configured', async () => {
    const site = await bench({ criticalAllAtOnce: true })
    await site.submitAlerts(alertUpdate('HostDown'), alertUpdate('Disk', { severity: 'warning' }))
    expect(counts(site)).toEqual([2, 1, 1])
    await site.stop()
  })

  test('an emergency goes to every channel of every receiver immediately and only once', async () => {
    const receivers = [
      receiverPolicy('all', { chain: [['chat'], ['mail']] }),
      receiverPolicy('other', { chain: [['mail'], ['phone']] }),
    ]
    const site = await bench({}, { policy: { receivers, groupWaitMs: HOUR } })
    await site.submitAlerts(alertUpdate('OutletNotOn', { severity: 'emergency' }))
    expect(counts(site)).toEqual([1, 1, 1])
    await site.stop()
  })

  test('a resolution goes to every channel that was notified of the alert', async () => {
    const site = await bench()
    site.channel('chat').respond = () => fakeSendFailure('unreachable')
    await site.submitAlerts(alertUpdate('HostDown'))
    await site.advance(6 * MINUTE)
    await site.submitAlerts(alertUpdate('HostDown', { status: 'resolved' }))
    await site.advance(MINUTE)
    expect(site.channel('mail').received).toEqual(['firing HostDown', 'resolved HostDown'])
    expect(counts(site)).toEqual([0, 2, 0])
    // Once the first channel works again, one message covers both events.
    site.channel('chat').respond = () => undefined
    await site.advance(20 * MINUTE)
    expect(site.channel('chat').acceptedMessages).toMatchObject([
      { status: 'resolved', late: expect.stringContaining('late: it fails (unreachable).') },
    ])
    await site.stop()
  })

  test('an alert that is already resolved does not escalate as two separate messages', async () => {
    const site = await bench()
    site.channel('chat').respond = () => fakeSendFailure('unreachable')
    await site.submitAlerts(alertUpdate('HostDown', { severity: 'warning' }))
    await site.advance(MINUTE)
    await site.submitAlerts(alertUpdate('HostDown', { severity: 'critical' }))
    await site.advance(MINUTE)
    await site.submitAlerts(alertUpdate('HostDown', { status: 'resolved' }))
    await site.advance(HOUR)
    expect(site.channel('mail').received).toEqual(['resolved HostDown'])
    await site.stop()
  })

  test('a channel that two receivers share gets an alert once, which confirms it for both', async () => {
    const receivers = [
      receiverPolicy('all', { chain: [['chat']] }),
      receiverPolicy('other', { chain: [['chat'], ['phone']] }),
    ]
    const routes = [{ matchers: [], severities: [], receivers: ['all', 'other'], goOn: false }]
    const site = await bench({}, { policy: { receivers, routes } })
    await site.submitAlerts(alertUpdate('HostDown'))
    await site.advance(HOUR)
    expect(counts(site)).toEqual([1, 0, 0])
    site.channel('chat').respond = () => fakeSendFailure('unreachable')
    await site.submitAlerts(alertUpdate('Disk'))
    await site.advance(6 * MINUTE)
    expect(counts(site)).toEqual([1, 0, 1])
    await site.stop()
  })
})

describe('a chain that waits for an acknowledgement', () => {
  test('escalation continues until the alert is acknowledged', async () => {
    const site = await bench({ until: 'acknowledged' })
    await site.submitAlerts(alertUpdate('HostDown'))
    await site.advance(6 * MINUTE)
    expect(counts(site)).toEqual([1, 1, 0])
    expect(site.path.acknowledge(site.incident('HostDown').id, 'anna', 'on my way')).toMatchObject({
      ok: true,
      code: 'acknowledged',
    })
    await site.advance(HOUR)
    expect(counts(site)).toEqual([1, 1, 0])
    await site.stop()
  })

  test('escalation reaches the last step if the alert is never acknowledged', async () => {
    const site = await bench({ until: 'acknowledged' })
    await site.submitAlerts(alertUpdate('HostDown'))
    await site.advance(HOUR)
    expect(counts(site)).toEqual([1, 1, 1])
    await site.stop()
  })

  test('escalation stops when the alert is resolved, and the resolution needs no acknowledgement', async () => {
    const site = await bench({ until: 'acknowledged' })
    await site.submitAlerts(alertUpdate('HostDown'))
    await site.submitAlerts(alertUpdate('HostDown', { status: 'resolved' }))
    await site.advance(HOUR)
    expect(counts(site)).toEqual([2, 0, 0])
    await site.stop()
  })

  test('a notice needs no acknowledgement', async () => {
    const site = await bench({ until: 'acknowledged' })
    await site.submitAlerts(alertUpdate('CycleDone', { status: 'notice' }))
    await site.advance(HOUR)
    expect(counts(site)).toEqual([1, 0, 0])
    await site.stop()
  })

  test('escalation restarts when the severity of the alert rises', async () => {
    const site = await bench({ until: 'acknowledged' })
    await site.submitAlerts(alertUpdate('HostDown', { severity: 'warning' }))
    site.path.acknowledge(site.incident('HostDown').id, 'anna', '')
    await site.submitAlerts(alertUpdate('HostDown', { severity: 'critical' }))
    await site.advance(6 * MINUTE)
    expect(site.channel('mail').received).toEqual(['escalated HostDown'])
    await site.stop()
  })
})

describe('an acknowledgement', () => {
  test('an acknowledgement is refused if there is nothing to acknowledge', async () => {
    const site = await bench()
    await site.submitAlerts(alertUpdate('HostDown'))
    const { id } = site.incident('HostDown')
    expect(site.path.acknowledge(99, 'anna', '')).toMatchObject({ ok: false, code: 'unknown-alert' })
    expect(site.path.acknowledge(id, 'anna', '')).toMatchObject({ ok: true })
    expect(site.path.acknowledge(id, 'ben', '')).toMatchObject({ ok: true, code: 'already-acknowledged' })
    await site.submitAlerts(alertUpdate('HostDown', { status: 'resolved' }))
    expect(site.path.acknowledge(id, 'anna', '')).toMatchObject({ ok: false, code: 'not-firing' })
    site.store.isFull = true
    expect(site.path.acknowledge(id, 'anna', '')).toMatchObject({ ok: false, code: 'store-unavailable' })
    await site.stop()
  })

  test('reminders are sent at their interval until the alert is acknowledged', async () => {
    const site = await bench({}, { policy: { remindEveryMs: 4 * HOUR } })
    await site.submitAlerts(alertUpdate('HostDown', { startsMs: site.wallMs }))
    await site.advance(9 * HOUR)
    expect(site.channel('chat').received).toEqual(['firing HostDown', 'reminder HostDown', 'reminder HostDown'])
    site.path.acknowledge(site.incident('HostDown').id, 'anna', '')
    await site.advance(24 * HOUR)
    expect(site.channel('chat').acceptedMessages).toHaveLength(3)
    await site.stop()
  })

  test('no reminder is sent for an alert that has not been delivered yet', async () => {
    const site = await bench({}, { policy: { remindEveryMs: 20 * MINUTE } })
    for (const name of ['chat', 'mail', 'phone']) site.channel(name).respond = () => fakeSendFailure('unreachable')
    await site.submitAlerts(alertUpdate('HostDown', { startsMs: site.wallMs }))
    await site.advance(65 * MINUTE)
    expect(site.path.deliveries({ limit: 99 })).toHaveLength(3)
    await site.stop()
  })
})
