import { describe, expect, test } from 'vitest'
import { UNKNOWN_PERIOD_TIMEOUT_MS } from '../../../core/alerts/heartbeats/sender-tracking.ts'
import type { CommitOutcome } from '../../../ports/journal.ts'
import { HeartbeatMonitorHarness } from './testing/monitor-harness.ts'

const MINUTE = 60_000

describe('a restart', () => {
  test('heartbeats that were missed during a restart of the watchdog raise no alert', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    await watch.beats('site', 10, MINUTE)
    await watch.switch.close()
    await watch.clock.pass(60 * MINUTE)
    watch.restart()
    await watch.clock.pass(2 * MINUTE - 1)
    expect(watch.received()).toEqual([])
    expect(watch.switch.status()).toMatchObject([{ state: 'well', periodMs: MINUTE }])
    await watch.clock.pass(1)
    expect(watch.received()).toEqual(['firing HeartbeatMissing site'])
    await watch.switch.close()
  })

  test('learned periods and missing senders survive a crash and are not reported twice', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    await watch.beats('site', 10, MINUTE)
    await watch.clock.pass(5 * MINUTE)
    expect(watch.received()).toEqual(['firing HeartbeatMissing site'])
    watch.clock.boot = 'next'
    watch.restart()
    await watch.clock.pass(60 * MINUTE)
    expect(watch.received()).toHaveLength(1)
    expect(watch.switch.status()).toMatchObject([{ state: 'missing', periodMs: MINUTE }])
    watch.beat('site')
    await watch.clock.settle()
    expect(watch.received().at(-1)).toBe('resolved HeartbeatMissing site')
    expect(watch.emitted[1]?.startsMs).toBe(watch.emitted[0]?.startsMs)
    await watch.switch.close()
  })

  test('a restart loop does not postpone the alert for a sender that never sent a heartbeat', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    for (let start = 0; start < 3; start += 1) {
      await watch.clock.pass(UNKNOWN_PERIOD_TIMEOUT_MS)
      watch.restart()
    }
    await watch.clock.pass(UNKNOWN_PERIOD_TIMEOUT_MS)
    expect(watch.received()).toContain('firing HeartbeatMissing site')
    await watch.switch.close()
  })

  test('alerts that the previous process could not emit are emitted after a restart', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    watch.commitHandler = async () => ({ ok: false, code: 'full', sentence: 'the disk is full' })
    await watch.beats('site', 10, MINUTE)
    await watch.clock.pass(5 * MINUTE)
    watch.beat('site')
    await watch.clock.pass(MINUTE)
    expect(watch.received()).toEqual([])
    watch.commitHandler = async () => ({ ok: true })
    watch.restart()
    await watch.clock.settle()
    expect(watch.received()).toEqual(['firing HeartbeatMissing site', 'resolved HeartbeatMissing site'])
    watch.restart()
    await watch.clock.settle()
    expect(watch.received()).toHaveLength(2)
    await watch.switch.close()
  })

  test('stored heartbeat rows in another format are ignored', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    for (const value of [1, null, [], { name: 'site' }, { name: 'other', since: {}, intervalsMs: [], owed: [] }]) {
      watch.disk.put('site', value)
      watch.restart()
      expect(watch.switch.status()).toMatchObject([{ name: 'site', state: 'waiting' }])
      await watch.switch.close()
    }
  })
})

describe('an unwritable disk', () => {
  test('pending heartbeat rows are written as soon as the disk recovers', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    watch.disk.writable = false
    watch.beat('site', { well: false, reasons: ['x'] })
    await watch.clock.settle()
    expect(watch.received()).toEqual(['firing HeartbeatIll site'])
    watch.disk.writable = true
    await watch.clock.pass(MINUTE)
    watch.restart()
    expect(watch.switch.status()).toMatchObject([{ state: 'ill' }])
    await watch.switch.close()
  })

  test('no heartbeat alert is lost while the disk is unwritable', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'site' })
    await watch.beats('site', 10, MINUTE)
    watch.disk.writable = false
    watch.commitHandler = async () => ({ ok: false, code: 'full', sentence: 'the disk is full' })
    await watch.clock.pass(30 * MINUTE)
    expect(watch.received()).toEqual([])
    expect(watch.switch.status()).toMatchObject([{ state: 'missing' }])
    watch.disk.writable = true
    watch.commitHandler = async () => ({ ok: true })
    await watch.clock.pass(MINUTE)
    expect(watch.received()).toEqual(['firing HeartbeatMissing site'])
    await watch.switch.close()
  })

  test('no heartbeat alert is lost if emitting it throws or is slow', async () => {
    const watch = new HeartbeatMonitorHarness({ name: 'a' }, { name: 'b' })
    let take: (outcome: CommitOutcome) => void = () => {}
    watch.commitHandler = () => new Promise((resolve) => (take = resolve))
    watch.beat('a', { well: false, reasons: ['x'] })
    await watch.clock.settle()
    watch.beat('b', { well: false, reasons: ['y'] })
    watch.commitHandler = async () => ({ ok: true })
    take({ ok: true })
    await watch.clock.settle()
    expect(watch.received()).toEqual(['firing HeartbeatIll a', 'firing HeartbeatIll b'])
    watch.commitHandler = async () => {
      throw new TypeError('a bug')
    }
    watch.beat('a')
    await watch.clock.settle()
    watch.commitHandler = async () => ({ ok: true })
    await watch.clock.pass(MINUTE)
    expect(watch.received().at(-1)).toBe('resolved HeartbeatIll a')
    await watch.switch.close()
  })
})
