import { describe, expect, test, vi } from 'vitest'
import { HeartbeatMonitorHarness } from '../../../../test/support/engine/alerting/heartbeats/monitor-harness.ts'
import { UNKNOWN_PERIOD_TIMEOUT_MS } from '../../../core/alerts/heartbeats/sender-tracking.ts'
import type { CommitOutcome } from '../../../ports/journal.ts'

const MINUTE = 60_000

describe('a restart', () => {
  test('heartbeats that were missed during a restart of the watchdog raise no alert', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    await watch.sendHeartbeats('site', 10, MINUTE)
    await watch.monitor.close()
    await watch.clock.advance(60 * MINUTE)
    watch.restart()
    await watch.clock.advance(2 * MINUTE - 1)
    expect(watch.received()).toEqual([])
    expect(watch.monitor.status()).toMatchObject([{ state: 'well', periodMs: MINUTE }])
    await watch.clock.advance(1)
    expect(watch.received()).toEqual(['firing HeartbeatMissing site'])
    await watch.monitor.close()
  })

  test('learned periods and missing senders survive a crash and are not reported twice', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    await watch.sendHeartbeats('site', 10, MINUTE)
    await watch.clock.advance(5 * MINUTE)
    expect(watch.received()).toEqual(['firing HeartbeatMissing site'])
    watch.clock.bootId = 'next'
    watch.restart()
    await watch.clock.advance(60 * MINUTE)
    expect(watch.received()).toHaveLength(1)
    expect(watch.monitor.status()).toMatchObject([{ state: 'missing', periodMs: MINUTE }])
    watch.receiveHeartbeat('site')
    await watch.clock.settle()
    expect(watch.received().at(-1)).toBe('resolved HeartbeatMissing site')
    expect(watch.emittedUpdates[1]?.startsMs).toBe(watch.emittedUpdates[0]?.startsMs)
    await watch.monitor.close()
  })

  test('regular heartbeats are written every ten minutes, and their period survives a crash', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    await watch.sendHeartbeats('site', 30, MINUTE)
    const transact = vi.spyOn(watch.recordStore, 'transact')
    await watch.sendHeartbeats('site', 60, MINUTE)
    expect(transact.mock.calls.length).toBeLessThanOrEqual(6)
    watch.restart()
    await watch.sendHeartbeats('site', 3, MINUTE)
    expect([watch.received(), watch.monitor.status()]).toMatchObject([[], [{ state: 'well', periodMs: MINUTE }]])
    await watch.monitor.close()
  })

  test('a restart loop does not postpone the alert for a sender that never sent a heartbeat', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    for (let start = 0; start < 3; start += 1) {
      await watch.clock.advance(UNKNOWN_PERIOD_TIMEOUT_MS)
      watch.restart()
    }
    await watch.clock.advance(UNKNOWN_PERIOD_TIMEOUT_MS)
    expect(watch.received()).toContain('firing HeartbeatMissing site')
    await watch.monitor.close()
  })

  test('alerts that the previous process could not emit are emitted after a restart', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    watch.commitHandler = async () => ({ ok: false, code: 'full', sentence: 'the disk is full' })
    await watch.sendHeartbeats('site', 10, MINUTE)
    await watch.clock.advance(5 * MINUTE)
    watch.receiveHeartbeat('site')
    await watch.clock.advance(MINUTE)
    expect(watch.received()).toEqual([])
    watch.commitHandler = async () => ({ ok: true })
    watch.restart()
    await watch.clock.settle()
    expect(watch.received()).toEqual(['firing HeartbeatMissing site', 'resolved HeartbeatMissing site'])
    watch.restart()
    await watch.clock.settle()
    expect(watch.received()).toHaveLength(2)
    await watch.monitor.close()
  })

  test('stored heartbeat rows in another format are ignored', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    for (const value of [1, null, [], { name: 'site' }, { name: 'other', since: {}, intervalsMs: [], owed: [] }]) {
      watch.recordStore.put('site', value)
      watch.restart()
      expect(watch.monitor.status()).toMatchObject([{ name: 'site', state: 'waiting' }])
      await watch.monitor.close()
    }
  })
})

describe('an unwritable disk', () => {
  test('pending heartbeat rows are written as soon as the disk recovers', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    watch.recordStore.writable = false
    watch.receiveHeartbeat('site', { isHealthy: false, reasons: ['x'] })
    await watch.clock.settle()
    expect(watch.received()).toEqual(['firing HeartbeatIll site'])
    watch.recordStore.writable = true
    await watch.clock.advance(MINUTE)
    watch.restart()
    expect(watch.monitor.status()).toMatchObject([{ state: 'ill' }])
    await watch.monitor.close()
  })

  test('no heartbeat alert is lost while the disk is unwritable', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    await watch.sendHeartbeats('site', 10, MINUTE)
    watch.recordStore.writable = false
    watch.commitHandler = async () => ({ ok: false, code: 'full', sentence: 'the disk is full' })
    await watch.clock.advance(30 * MINUTE)
    expect(watch.received()).toEqual([])
    expect(watch.monitor.status()).toMatchObject([{ state: 'missing' }])
    watch.recordStore.writable = true
    watch.commitHandler = async () => ({ ok: true })
    await watch.clock.advance(MINUTE)
    expect(watch.received()).toEqual(['firing HeartbeatMissing site'])
    await watch.monitor.close()
  })

  test('no heartbeat alert is lost if emitting it throws or is slow', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'a' }, { name: 'b' })
    let take: (outcome: CommitOutcome) => void = () => {}
    watch.commitHandler = () => new Promise((resolve) => (take = resolve))
    watch.receiveHeartbeat('a', { isHealthy: false, reasons: ['x'] })
    await watch.clock.settle()
    watch.receiveHeartbeat('b', { isHealthy: false, reasons: ['y'] })
    watch.commitHandler = async () => ({ ok: true })
    take({ ok: true })
    await watch.clock.settle()
    expect(watch.received()).toEqual(['firing HeartbeatIll a', 'firing HeartbeatIll b'])
    watch.commitHandler = async () => {
      throw new TypeError('a bug')
    }
    watch.receiveHeartbeat('a')
    await watch.clock.settle()
    watch.commitHandler = async () => ({ ok: true })
    await watch.clock.advance(MINUTE)
    expect(watch.received().at(-1)).toBe('resolved HeartbeatIll a')
    await watch.monitor.close()
  })
})
