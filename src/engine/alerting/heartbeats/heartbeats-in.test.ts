import { describe, expect, test } from 'vitest'
import { HeartbeatMonitorHarness } from '../../../../test/support/engine/alerting/heartbeats/monitor-harness.ts'
import type { AlertUpdate } from '../../../core/alert-catalog/types.ts'
import { computeFingerprint } from '../../../core/alerts/fingerprint.ts'
import { FIRST_HEARTBEAT_TIMEOUT_MS } from '../../../core/alerts/heartbeats/sender-tracking.ts'
import type { ExpectedSender } from '../../../core/alerts/heartbeats/types.ts'

const MINUTE = 60_000
const HEALTHY = { isHealthy: true, reasons: [] }

function alertOf(labels: Record<string, string>, more: Partial<AlertUpdate> = {}): AlertUpdate {
  return {
    kind: 'alert',
    source: 'alertmanager',
    status: 'firing',
    fingerprint: computeFingerprint(labels),
    labels,
    annotations: {},
    severity: 'info',
    startsMs: 0,
    ...more,
  }
}

describe('a sender', () => {
  test('a sender is reported when its heartbeats stop and again when they resume', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    await watch.sendHeartbeats('site', 10, MINUTE)
    expect(watch.monitor.status()).toMatchObject([{ name: 'site', state: 'well', periodMs: MINUTE }])
    await watch.clock.advance(2 * MINUTE - 1)
    expect(watch.received()).toEqual([])
    await watch.clock.advance(1)
    expect(watch.received()).toEqual(['firing HeartbeatMissing site'])
    expect(watch.monitor.status()).toMatchObject([{ state: 'missing' }])
    await watch.clock.advance(24 * 60 * MINUTE)
    watch.receiveHeartbeat('site')
    await watch.clock.settle()
    expect(watch.received()).toEqual(['firing HeartbeatMissing site', 'resolved HeartbeatMissing site'])
    expect(watch.changes).toEqual(['site waiting', 'site well', 'site missing', 'site well'])
    await watch.monitor.close()
  })

  test('a sender that reports itself unhealthy raises an alert at once', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site', severity: 'warning' })
    expect(watch.receiveHeartbeat('site', { isHealthy: false, reasons: ['The outbox is stuck.'] })).toEqual({
      ok: true,
      code: 'taken',
      sentence: 'The heartbeat from site was received.',
    })
    await watch.clock.settle()
    expect(watch.emittedUpdates).toMatchObject([
      { status: 'firing', severity: 'warning', labels: { alertname: 'HeartbeatIll', severity: 'warning' } },
    ])
    watch.receiveHeartbeat('site')
    await watch.clock.settle()
    expect(watch.received()).toEqual(['firing HeartbeatIll site', 'resolved HeartbeatIll site'])
    await watch.monitor.close()
  })

  test('a heartbeat from an unexpected sender is ignored', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    expect(watch.receiveHeartbeat('other')).toBeUndefined()
    expect(watch.monitor.status()).toHaveLength(1)
    await watch.monitor.close()
  })

  test('each sender has its own independent deadline', async () => {
    const watch = new HeartbeatMonitorHarness(
      { name: 'a', intervalMs: MINUTE },
      { name: 'b', intervalMs: 10 * MINUTE },
      { name: 'c' },
    )
    watch.receiveHeartbeat('a')
    watch.receiveHeartbeat('b')
    await watch.clock.advance(FIRST_HEARTBEAT_TIMEOUT_MS)
    expect(watch.received()).toEqual([
      'firing HeartbeatMissing a',
      'firing HeartbeatMissing b',
      'firing HeartbeatMissing c',
    ])
    expect(watch.emittedUpdates[2]?.annotations.summary).toBe('c has never sent a heartbeat')
    await watch.monitor.close()
  })
})

describe("Alertmanager's Watchdog", () => {
  const expectation: ExpectedSender = { name: 'prometheus', alertMatchers: ['alertname=Watchdog', 'cluster=~"a|b"'] }
  const WATCHDOG = { alertname: 'Watchdog', cluster: 'a' }
  const take = (watch: HeartbeatMonitorHarness, update: AlertUpdate) =>
    watch.monitor.consumeHeartbeatAlert(update, watch.clock.now().wallMs)

  test('the Watchdog alert counts as a heartbeat and is not forwarded', async () => {
    const watch = new HeartbeatMonitorHarness(expectation)
    expect(take(watch, alertOf(WATCHDOG))).toBe(true)
    expect(take(watch, alertOf({ ...WATCHDOG, cluster: 'c' }))).toBe(false)
    expect(take(watch, alertOf({ alertname: 'HostDown' }))).toBe(false)
    expect(take(watch, alertOf(WATCHDOG, { source: 'own' }))).toBe(false)
    expect(watch.monitor.status()).toMatchObject([{ state: 'well' }])
    await watch.clock.settle()
    expect(watch.emittedUpdates).toEqual([])
    await watch.monitor.close()
  })

  test('a Watchdog alert from two replicas at every second group interval is reported missing at the right time', async () => {
    const watch = new HeartbeatMonitorHarness(expectation)
    for (let beat = 0; beat < 6; beat += 1) {
      take(watch, alertOf(WATCHDOG))
      await watch.clock.advance(15_000)
      take(watch, alertOf(WATCHDOG))
      await watch.clock.advance(10 * MINUTE - 15_000)
    }
    expect(watch.monitor.status()[0]?.periodMs).toBe(10 * MINUTE)
    await watch.clock.advance(20 * MINUTE)
    expect(watch.received()).toEqual([])
    await watch.clock.advance(MINUTE)
    expect(watch.received()).toEqual(['firing HeartbeatMissing prometheus'])
    await watch.monitor.close()
  })

  test('a resolved Watchdog alert means that Prometheus has stopped', async () => {
    const watch = new HeartbeatMonitorHarness(expectation)
    take(watch, alertOf(WATCHDOG))
    expect(take(watch, alertOf(WATCHDOG, { status: 'resolved' }))).toBe(true)
    await watch.clock.settle()
    expect(watch.received()).toEqual(['firing HeartbeatIll prometheus'])
    expect(watch.emittedUpdates[0]?.annotations.description).toContain('that Prometheus has stopped')
    take(watch, alertOf(WATCHDOG))
    await watch.clock.settle()
    expect(watch.received()).toEqual(['firing HeartbeatIll prometheus', 'resolved HeartbeatIll prometheus'])
    await watch.monitor.close()
  })

  test('an alert does not count as a heartbeat if only some matchers apply', async () => {
    const watch = new HeartbeatMonitorHarness({
      name: 'prometheus',
      alertMatchers: ['alertname=Watchdog', 'cluster=~"("'],
    })
    expect(take(watch, alertOf(WATCHDOG))).toBe(false)
    await watch.monitor.close()
  })
})

describe('clocks', () => {
  test.each([-86_400_000, 86_400_000])(
    'a wall clock jump of %i ms neither raises nor hides a heartbeat alert',
    async (byMs) => {
      const watch = new HeartbeatMonitorHarness({ name: 'site' })
      await watch.sendHeartbeats('site', 10, MINUTE)
      watch.clock.wallOffsetMs = byMs
      await watch.sendHeartbeats('site', 10, MINUTE)
      expect(watch.received()).toEqual([])
      expect(watch.monitor.status()).toMatchObject([{ periodMs: MINUTE }])
      await watch.clock.advance(2 * MINUTE)
      expect(watch.received()).toEqual(['firing HeartbeatMissing site'])
      await watch.monitor.close()
    },
  )

  test('after a stall of the process, every sender gets a full period', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    await watch.sendHeartbeats('site', 10, MINUTE)
    await watch.clock.simulateStall(60 * MINUTE)
    expect(watch.received()).toEqual([])
    await watch.sendHeartbeats('site', 10, MINUTE)
    expect(watch.received()).toEqual([])
    expect(watch.monitor.status()).toMatchObject([{ periodMs: MINUTE }])
    await watch.clock.simulateStall(60 * MINUTE)
    await watch.clock.advance(2 * MINUTE)
    expect(watch.received()).toEqual(['firing HeartbeatMissing site'])
    await watch.monitor.close()
  })

  test('even a short stall restarts the grace period, because its heartbeats are lost', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    await watch.sendHeartbeats('site', 10, MINUTE)
    await watch.clock.simulateStall(100_000)
    await watch.clock.advance(100_000)
    expect(watch.received()).toEqual([])
    await watch.clock.advance(20_000)
    expect(watch.received()).toEqual(['firing HeartbeatMissing site'])
    await watch.monitor.close()
  })

  test('a heartbeat that waited in the inbox during a restart counts from its arrival', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    await watch.sendHeartbeats('site', 10, MINUTE)
    const cameMs = watch.clock.now().wallMs
    await watch.clock.advance(30_000)
    watch.monitor.recordHeartbeat('site', HEALTHY, cameMs)
    expect(watch.monitor.status()).toMatchObject([{ lastMs: cameMs }])
    await watch.monitor.close()
  })
})

test('repeated downtime of the watchdog is never learned as the period of a sender', async () => {
  const watch = new HeartbeatMonitorHarness({ name: 'site' })
  await watch.sendHeartbeats('site', 10, MINUTE)
  for (let time = 0; time < 25; time += 1) {
    watch.receiveHeartbeat('site')
    await watch.clock.simulateStall(150_000)
    watch.receiveHeartbeat('site')
    await watch.clock.advance(100_000)
    watch.restart()
  }
  expect(watch.monitor.status()).toMatchObject([{ periodMs: MINUTE }])
  await watch.monitor.close()
})

describe('a reload', () => {
  test('removing a sender resolves its alerts and forgets it', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'a' }, { name: 'b' })
    watch.receiveHeartbeat('a', { isHealthy: false, reasons: ['x'] })
    watch.receiveHeartbeat('b')
    await watch.clock.settle()
    watch.monitor.reconfigure([{ name: 'b' }, { name: 'c' }])
    await watch.clock.settle()
    expect(watch.received()).toEqual(['firing HeartbeatIll a', 'resolved HeartbeatIll a'])
    expect(watch.monitor.status().map(({ name, state }) => [name, state])).toEqual([
      ['b', 'well'],
      ['c', 'waiting'],
    ])
    expect(watch.recordStore.keys()).toEqual(['heartbeat/b', 'heartbeat/c'])
    expect(watch.receiveHeartbeat('a')).toBeUndefined()
    await watch.monitor.close()
  })

  test('the alerts of a sender that was removed while the process was down are resolved', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'a' })
    watch.receiveHeartbeat('a', { isHealthy: false, reasons: ['x'] })
    await watch.clock.settle()
    await watch.monitor.close()
    watch.restart([])
    await watch.clock.settle()
    expect(watch.received()).toEqual(['firing HeartbeatIll a', 'resolved HeartbeatIll a'])
    expect(watch.recordStore.keys()).toEqual([])
    await watch.monitor.close()
  })
})

test('heartbeats are stored periodically rather than individually', async () => {
  const watch = new HeartbeatMonitorHarness({ name: 'site' })
  const before = watch.recordStore.writes
  await watch.sendHeartbeats('site', 600, 1_000)
  expect(watch.recordStore.writes - before).toBeLessThanOrEqual(30)
  expect(watch.recordStore.writes - before).toBeGreaterThan(0)
  await watch.monitor.close()
})

test('a closed heartbeat monitor reports and writes nothing', async () => {
  const watch = new HeartbeatMonitorHarness({ name: 'site' })
  await watch.sendHeartbeats('site', 10, MINUTE)
  await watch.monitor.close()
  const { writes } = watch.recordStore
  await watch.clock.advance(24 * 60 * MINUTE)
  watch.receiveHeartbeat('site', { isHealthy: false, reasons: ['x'] })
  await watch.clock.settle()
  expect(watch.emittedUpdates).toEqual([])
  expect(watch.recordStore.writes).toBe(writes)
})
