import { describe, expect, test } from 'vitest'
import { fakeSendFailure } from '../../../test/support/engine/alert-channel.ts'
import { AlertHarness } from '../../../test/support/engine/alert-harness.ts'
import { alertUpdate, channelPolicy, HOUR, MINUTE, receiverPolicy } from '../../../test/support/engine/alert-samples.ts'
import type { HeartbeatReceiver } from '../../ports/alerting.ts'

const DOWN = { labels: { host: 'pve1' } }

describe('an alert', () => {
  test('an alert and its resolution are both sent', async () => {
    const bench = await new AlertHarness().start()
    await bench.submitAlerts(alertUpdate('HostDown', { startsMs: bench.wallMs }))
    expect(bench.channel('chat').received).toEqual(['firing HostDown'])
    await bench.advance(MINUTE)
    await bench.submitAlerts(alertUpdate('HostDown', { status: 'resolved' }))
    expect(bench.channel('chat').received).toEqual(['firing HostDown', 'resolved HostDown'])
    expect(bench.timeline('HostDown')).toEqual([
      'fired: HostDown fires',
      'sent: Delivered by chat. It rang because its severity is critical.',
      'resolved: The alert resolved after 1 min.',
      'sent: Delivered by chat. It came as an ordinary notification and did not ring, because what it reports was over.',
    ])
    await bench.stop()
  })

  test('an alert that is received repeatedly is sent once', async () => {
    const bench = await new AlertHarness().start()
    for (let time = 0; time < 5; time += 1) {
      await bench.submitAlerts(alertUpdate('HostDown'))
      await bench.advance(HOUR)
    }
    expect(bench.channel('chat').received).toEqual(['firing HostDown'])
    await bench.stop()
  })

  test('an alert is sent again when its severity rises', async () => {
    const bench = await new AlertHarness().start()
    await bench.submitAlerts(alertUpdate('HostDown', { severity: 'warning' }))
    await bench.submitAlerts(alertUpdate('HostDown', { severity: 'critical' }))
    await bench.submitAlerts(alertUpdate('HostDown', { severity: 'critical' }))
    expect(bench.channel('chat').received).toEqual(['firing HostDown', 'escalated HostDown'])
    await bench.stop()
  })

  test('an alert that was resolved before it could be sent is still reported in full', async () => {
    const bench = await new AlertHarness({ policy: { groupWaitMs: 30_000 } }).start()
    await bench.submitAlerts(alertUpdate('HostDown', { startsMs: bench.wallMs }))
    await bench.advance(10_000)
    await bench.submitAlerts(alertUpdate('HostDown', { status: 'resolved' }))
    await bench.advance(30_000)
    expect(bench.channel('chat').acceptedMessages).toMatchObject([
      { status: 'resolved', alerts: [{ event: 'resolved' }] },
    ])
    await bench.stop()
  })

  test('an alert that was resolved just before a restart is not sent as firing', async () => {
    const bench = await new AlertHarness().start()
    bench.channel('chat').respond = () => fakeSendFailure('server-error')
    await bench.submitAlerts(alertUpdate('HostDown', { startsMs: bench.wallMs }))
    await bench.stop()
    await bench.store.accept([alertUpdate('HostDown', { status: 'resolved' })], bench.wallMs)
    await bench.advance(HOUR)
    const next = await new AlertHarness({ store: bench.store, clock: bench.clock }).start()
    expect(next.channel('chat').acceptedMessages).toMatchObject([
      { status: 'resolved', alerts: [{ event: 'resolved' }] },
    ])
    await next.stop()
  })

  test('an alert that is only received as resolved is reported in full', async () => {
    const bench = await new AlertHarness().start()
    await bench.submitAlerts(alertUpdate('HostDown', { status: 'resolved', startsMs: 1_000, endsMs: 61_000 }))
    expect(bench.channel('chat').acceptedMessages).toMatchObject([
      { status: 'resolved', alerts: [{ startsMs: 1_000, endsMs: 61_000 }] },
    ])
    await bench.stop()
  })

  test('a disabled alert is recorded but not sent', async () => {
    const bench = await new AlertHarness({ policy: { disabled: ['HostDown'] } }).start()
    await bench.submitAlerts(
      alertUpdate('HostDown'),
      alertUpdate('HostDown', { source: 'generic', labels: { host: 'x' } }),
    )
    expect(bench.channel('chat').alerts).toMatchObject([{ labels: { host: 'x' } }])
    expect(bench.path.list({ limit: 10 })).toHaveLength(2)
    expect(bench.timelineOf(1).map(({ kind }) => kind)).toEqual(['fired', 'muted'])
    await bench.stop()
  })

  test('all alerts of a large payload are sent, at most 50 per message', async () => {
    const bench = await new AlertHarness({ policy: { groupWaitMs: 1_000 } }).start()
    const many = Array.from({ length: 234 }, (_, index) => alertUpdate('HostDown', { labels: { host: `pve${index}` } }))
    await bench.submitAlerts(...many)
    expect(bench.store.listIncidents({ limit: 1_000 })).toHaveLength(234)
    await bench.advance(5_000)
    const { acceptedMessages, alerts } = bench.channel('chat')
    expect(new Set(alerts.map(({ labels }) => labels.host)).size).toBe(234)
    expect(alerts).toHaveLength(234)
    expect(Math.max(...acceptedMessages.map((message) => message.alerts.length))).toBe(50)
    await bench.stop()
  })
})

test('a notice is sent once and has no resolution', async () => {
  const bench = await new AlertHarness().start()
  const notice = alertUpdate('CycleDone', { status: 'notice', severity: 'info' })
  await bench.submitAlerts(notice, notice)
  await bench.submitAlerts(notice)
  expect(bench.channel('chat').received).toEqual(['notice CycleDone'])
  await bench.stop()
})

test('a note is added to the timelines of firing alerts about the same host and sends no message', async () => {
  const bench = await new AlertHarness().start()
  await bench.submitAlerts(alertUpdate('HostDown', DOWN), alertUpdate('HostDown', { labels: { host: 'pve2' } }))
  const note = { kind: 'note' as const, host: 'pve1', code: 'cycle-begun', sentence: 'Its power is cut.', atMs: 1 }
  await bench.submitAlerts(note)
  await bench.advance(MINUTE)
  expect(bench.channel('chat').acceptedMessages).toHaveLength(1)
  expect(bench.timelineOf(1).map(({ sentence }) => sentence)).toContain('Its power is cut.')
  expect(bench.timelineOf(2).map(({ sentence }) => sentence)).not.toContain('Its power is cut.')
  await bench.stop()
})

describe('an alert that comes back through Alertmanager', () => {
  const policy = {
    channels: [channelPolicy('alertmanager', { forwardsToWatchdog: true }), channelPolicy('chat')],
    receivers: [receiverPolicy('all', { chain: [['alertmanager'], ['chat']] }), receiverPolicy('both')],
    routes: [
      { matchers: [], severities: [], receivers: ['all'], goOn: true },
      { matchers: ['alertname=HostDown'], severities: [], receivers: ['both'], goOn: false },
    ],
  }

  test('an alert that comes back through Alertmanager creates no second incident or notification', async () => {
    const bench = await new AlertHarness({ policy }).start()
    await bench.submitAlerts(alertUpdate('HostDown'))
    await bench.submitAlerts(alertUpdate('HostDown', { source: 'alertmanager' }))
    await bench.submitAlerts(alertUpdate('HostDown', { source: 'alertmanager' }))
    expect(bench.path.list({ limit: 9 })).toHaveLength(1)
    expect(bench.channel('chat').received).toEqual(['firing HostDown'])
    expect(bench.timeline('HostDown').filter((line) => line.includes('sent it back'))).toHaveLength(1)
    await bench.stop()
  })

  test('an alert still escalates to the next step after Alertmanager has accepted it', async () => {
    const bench = await new AlertHarness({
      policy: { ...policy, receivers: policy.receivers.slice(0, 1), routes: policy.routes.slice(0, 1) },
    }).start()
    await bench.submitAlerts(alertUpdate('HostDown'))
    expect(bench.channel('alertmanager').received).toEqual(['firing HostDown'])
    expect(bench.channel('chat').received).toEqual([])
    await bench.advance(6 * MINUTE)
    expect(bench.channel('chat').received).toEqual(['firing HostDown'])
    await bench.stop()
  })
})

describe('queries', () => {
  test('the alert path returns the current alerts and their details', async () => {
    const bench = await new AlertHarness().start()
    await bench.submitAlerts(alertUpdate('HostDown', DOWN), alertUpdate('Disk', { severity: 'warning' }))
    const { id } = bench.incident('HostDown')
    expect(bench.path.getIncident(id)).toMatchObject({
      incident: { labels: { alertname: 'HostDown' } },
      timeline: [{ kind: 'fired' }, { kind: 'sent' }],
      deliveries: [{ channel: 'chat', state: 'delivered' }],
      inhibitedCount: 0,
    })
    expect(bench.path.getIncident(99)).toBeUndefined()
    expect(bench.path.list({ status: 'firing', limit: 9 })).toHaveLength(2)
    expect(bench.path.deliveries({ limit: 9 })).toHaveLength(2)
    bench.path.countWebhookResult('generic', 'accepted')
    bench.path.countWebhookResult('generic', 'accepted')
    expect(bench.path.status()).toMatchObject({
      inbox: 0,
      firing: { critical: 1, warning: 1, info: 0, emergency: 0 },
      hookRequestCounts: { generic: { accepted: 2 } },
      channels: [{ channel: 'chat', type: 'fake', queued: 0, dead: 0, delivered: 2, failures: {} }],
    })
    await bench.stop()
  })

  test('a heartbeat with an unexpected name is refused', async () => {
    const bench = await new AlertHarness().start()
    expect(await bench.path.receiveHeartbeat('x', { isHealthy: true, reasons: [] })).toMatchObject({
      ok: false,
      code: 'unknown',
    })
    await bench.stop()
  })
})

test('a heartbeat alert is recorded as a heartbeat and not forwarded', async () => {
  const beats: string[] = []
  const heartbeatsIn: HeartbeatReceiver = {
    recordHeartbeat: (name) => ({ ok: true, code: 'taken', sentence: name }),
    consumeHeartbeatAlert: ({ labels }) => labels.alertname === 'Watchdog' && beats.push('beat') > 0,
    status: () => [],
  }
  const bench = await new AlertHarness({ heartbeatsIn }).start()
  const sign = alertUpdate('Watchdog', { source: 'alertmanager' })
  expect(await bench.path.accept([sign])).toEqual({ ok: true })
  await bench.submitAlerts(sign, alertUpdate('HostDown', { source: 'alertmanager' }))
  expect(beats).toHaveLength(2)
  expect(bench.channel('chat').received).toEqual(['firing HostDown'])
  expect(await bench.path.receiveHeartbeat('site', { isHealthy: true, reasons: [] })).toMatchObject({ ok: true })
  await bench.stop()
})

test('an alert that cannot be stored is not acknowledged', async () => {
  const bench = await new AlertHarness().start()
  bench.store.isFull = true
  expect(await bench.path.accept([alertUpdate('HostDown')])).toMatchObject({ ok: false, code: 'full' })
  bench.store.isFull = false
  await bench.advance(10_000)
  expect(bench.channel('chat').received).toEqual([])
  await bench.stop()
})
