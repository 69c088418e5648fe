import { afterEach, describe, expect, it, vi } from 'vitest'
import {
  buildClusterViews,
  buildGuestConfig,
  guest,
  NOW_S,
  nodeStatus,
  storage,
  type TestClusterSpec,
  task,
  timedReading,
} from '../../../test/support/core/cluster/lab.ts'
import { ScriptedWatch } from '../../../test/support/engine/cluster/scripted-watch.ts'
import { FakeBreadcrumbs, FakeDevice, FakeJournal, FakeProber, POLICY } from '../../../test/support/engine/fakes.ts'
import { ManualClock } from '../../../test/support/engine/manual-clock.ts'
import { createTestRunner } from '../../../test/support/engine/runner.ts'
import { failure } from '../../core/result.ts'
import { EMPTY_SNAPSHOT, getClusterFeeds, initialState } from '../../core/state/initial.ts'
import type { Event, Input, Snapshot } from '../../core/state/types.ts'
import { DeviceQueues } from '../device-queues.ts'
import { Engine } from '../engine.ts'
import { ClusterMonitor } from './cluster-monitor.ts'
import type { ClusterMonitorDeps } from './deps.ts'
import { ServiceWatcher } from './service-watcher.ts'

const left: (() => Promise<void> | void)[] = []
afterEach(async () => {
  for (const end of left.splice(0)) await end()
})

const [host] = POLICY.hosts
const policy = { ...POLICY, hosts: host === undefined ? [] : [{ ...host, name: 'pve1', cluster: 'home' }] }

type SetUp = {
  readonly spec?: TestClusterSpec
  readonly startMissed?: boolean
  readonly snapshot?: Snapshot
  readonly parts?: Partial<ClusterMonitorDeps>
}

/** Creates a monitor that feeds the real core. */
function setUp({ spec = {}, startMissed = false, snapshot = EMPTY_SNAPSHOT, parts = {} }: SetUp = {}) {
  const clock = new ManualClock()
  const journal = new FakeJournal([])
  const events: Event[] = []
  const engine = new Engine({
    clock,
    journal,
    breadcrumbs: new FakeBreadcrumbs([]),
    prober: new FakeProber(clock),
    queues: new DeviceQueues([new FakeDevice([])], clock),
    state: initialState(
      snapshot,
      startMissed ? { ...policy, guests: { startMissed, restart: false } } : policy,
      clock.now(),
    ),
    actions: createTestRunner({ clock, watches: () => [watch] }),
    onEvent: (each) => void events.push(each),
  })
  const watch = new ScriptedWatch(buildClusterViews({ ...spec, now: clock.now() }))
  const fed: Input[] = []
  const monitor = new ClusterMonitor(
    {
      clock,
      dispatch: (input) => {
        fed.push(input)
        engine.dispatch(input)
      },
      feeds: () => getClusterFeeds(engine.state),
      alerts: () => engine.state.alerts,
      listClusterHosts: () => [{ name: 'pve1', address: '10.0.0.1' }],
      state: () => engine.state,
      toHoldTarget: ({ node }) => ({ node, host: node }),
      ...parts,
    },
    [{ watch, isLeader: true }],
  )
  engine.start([])
  left.push(
    () => monitor.close(),
    () => engine.close(),
  )
  const report = (next: TestClusterSpec) => watch.report(buildClusterViews({ ...next, now: clock.now() }))
  /** Keeps reporting the given cluster state while time passes. */
  const live = async (next: TestClusterSpec | (() => TestClusterSpec), seconds: number) => {
    for (let passed = 0; passed < seconds; passed += 5) {
      report(typeof next === 'function' ? next() : next)
      await clock.advance(Math.min(5, seconds - passed) * 1000)
    }
  }
  const alerts = () => Object.fromEntries(Object.entries(engine.state.alerts).map(([key, { state }]) => [key, state]))
  const inbox = () =>
    journal.inbox.flatMap((each) => (each.kind === 'alert' ? [`${each.status} ${each.labels.alertname}`] : []))
  return { clock, journal, engine, watch, monitor, fed, events, report, live, alerts, inbox }
}

const without3 = { sees: ['pve1', 'pve2'] }
const dead3: TestClusterSpec = { specs: { pve1: without3, pve2: without3, pve3: { noReply: true } } }
const stopped: TestClusterSpec = {
  guests: [guest(100, 'pve2', { status: 'stopped' })],
  configs: { 'qemu/100': buildGuestConfig() },
}

describe('the input for the guards', () => {
  it('the guards know from the start that a cluster is configured', () => {
    const noReply = { noReply: true }
    const { monitor, engine } = setUp({ spec: { specs: { pve1: noReply, pve2: noReply, pve3: noReply } } })
    monitor.start()
    expect(getClusterFeeds(engine.state)).toMatchObject({ peers: {}, peersConfigured: ['home'] })
  })

  it('the guards are told the members of the cluster', () => {
    const { monitor, engine } = setUp()
    monitor.start()
    expect(getClusterFeeds(engine.state)).toMatchObject({ peers: { home: { members: ['pve1'], quorate: true } } })
  })

  it('a slow evaluation pauses, and still reports its findings if a reload interrupts it', async () => {
    let slowDown = () => {}
    const { monitor, report, clock, watch, fed } = setUp({ parts: { listHostsLeftOff: () => slowDown() ?? [] } })
    const isReported = () => fed.some((input) => input.kind === 'observed' && input.name === 'PveNodeOffline')
    monitor.start()
    await clock.advance(4_999)
    report(dead3)
    const wasReported = new Promise((resolve) => {
      slowDown = () => {
        slowDown = () => {}
        void clock.simulateStall(50)
        queueMicrotask(() => {
          const before = isReported()
          void monitor.reconfigure([{ watch, isLeader: true }])
          resolve([before, isReported()])
        })
      }
    })
    await clock.advance(1_000)
    expect(await wasReported).toEqual([false, true])
  })

  it('the guards know the cluster from the start even if the first evaluation is slow', () => {
    const slowDown = (): void => void site.clock.simulateStall(50)
    const site = setUp({ parts: { listHostsLeftOff: () => slowDown() ?? [] } })
    site.monitor.start()
    expect(getClusterFeeds(site.engine.state).peersConfigured).toEqual(['home'])
  })

  it('the peer view follows changes within a second, at most once per second', async () => {
    const { monitor, engine, report, clock, fed } = setUp()
    monitor.start()
    const before = fed.length
    report({ specs: { pve2: { sees: ['pve2', 'pve3'] }, pve3: { sees: ['pve2', 'pve3'] }, pve1: { noReply: true } } })
    for (let count = 0; count < 20; count += 1)
      report({ specs: { pve2: { sees: ['pve2', 'pve3'] }, pve3: { sees: ['pve2', 'pve3'] }, pve1: { noReply: true } } })
    await clock.advance(999)
    expect(fed.length).toBe(before)
    await clock.advance(1)
    expect(getClusterFeeds(engine.state).peers.home?.members).toEqual([])
    expect(fed.slice(before).filter(({ kind }) => kind === 'fed')).toHaveLength(1)
  })

  it('the peer view is refreshed occasionally while nothing changes', async () => {
    const { monitor, engine, live, fed, clock } = setUp()
    monitor.start()
    await live({}, 60)
    const at = getClusterFeeds(engine.state).peers.home?.at
    expect(clock.now().monoMs - (at?.monoMs ?? 0)).toBeLessThanOrEqual(20_000)
    expect(fed.filter(({ kind }) => kind === 'fed').length).toBeLessThanOrEqual(8)
  })

  it('the peer view reports no quorum once the last view is stale', async () => {
    const { monitor, engine, clock } = setUp()
    monitor.start()
    expect(getClusterFeeds(engine.state).peers.home?.quorate).toBe(true)
    await clock.advance(61_000)
    expect(getClusterFeeds(engine.state).peers.home).toMatchObject({ quorate: false, members: [] })
  })
})

describe('alerts', () => {
  it('a cluster alert fires after its pending time and is resolved later', async () => {
    const { monitor, live, alerts, inbox } = setUp()
    monitor.start()
    await live(dead3, 20)
    expect(alerts()['PveNodeOffline/home/pve3']).toBe('pending')
    await live(dead3, 60)
    expect(alerts()['PveNodeOffline/home/pve3']).toBe('firing')
    expect(inbox()).toContain('firing PveNodeOffline')
    await live({}, 90)
    expect(inbox()).toContain('resolved PveNodeOffline')
  })

  it('a cluster alert identifies its subject', async () => {
    const { monitor, live, journal } = setUp({ spec: stopped })
    monitor.start()
    await live(stopped, 200)
    const [update] = journal.inbox.flatMap((each) =>
      each.kind === 'alert' && each.labels.alertname === 'PveGuestDown' ? [each] : [],
    )
    expect(update).toMatchObject({
      labels: { cluster: 'home', guest: 'qemu/100', severity: 'critical' },
      annotations: {
        summary: 'g100 (100) in cluster home is down but should be running',
        description:
          'g100 (100) is stopped on pve2, although it is set to start at boot. Start the guest, or tag it no-recover and no-alert if it is meant to be off.',
        runbook_url: 'docs/runbook.md#pveguestdown',
      },
    })
  })

  it('a cluster alert is reported to the core only once', async () => {
    const { monitor, live, fed } = setUp({ spec: stopped })
    monitor.start()
    await live(stopped, 600)
    expect(fed.filter((input) => input.kind === 'observed' && input.holds)).toHaveLength(1)
    await live({ guests: [guest(100, 'pve2')], configs: { 'qemu/100': buildGuestConfig() } }, 60)
    expect(fed.filter((input) => input.kind === 'observed' && !input.holds)).toHaveLength(1)
  })

  it('a disabled cluster alert is also reported only once', async () => {
    const { monitor, engine, live, fed } = setUp({ spec: stopped })
    engine.reconfigure({ ...policy, disabledAlerts: ['PveGuestDown'] }, new FakeProber(new ManualClock()))
    monitor.start()
    await live(stopped, 60)
    expect(fed.filter(({ kind }) => kind === 'observed')).toHaveLength(1)
    await live({ guests: [guest(100, 'pve2')] }, 10)
    await live(stopped, 10)
    // The condition ended and started again.
    expect(fed.filter(({ kind }) => kind === 'observed')).toHaveLength(2)
  })

  it('a guest alert stays pending during a backup', async () => {
    const { monitor, live, inbox } = setUp({ spec: stopped })
    monitor.start()
    await live(stopped, 120)
    const guests = [guest(100, 'pve2', { status: 'stopped', lock: 'backup' })]
    await live({ ...stopped, guests, tasks: [task('vzdump', 'pve2', '100')] }, 300)
    await live({ guests: [guest(100, 'pve2')], configs: stopped.configs ?? {} }, 60)
    expect(inbox()).toEqual([])
  })

  it('a cluster alert is resolved after a restart if its subject is gone', async () => {
    const first = setUp({ spec: stopped })
    first.monitor.start()
    await first.live(stopped, 300)
    const { alerts } = first.engine.state
    expect(alerts['PveGuestDown/home/qemu/100']?.state).toBe('firing')
    const second = setUp({ snapshot: { ...EMPTY_SNAPSHOT, alerts } })
    second.monitor.start()
    await second.live({}, 90)
    expect(second.inbox()).toEqual(['resolved PveGuestDown'])
  })

  it('the alerts of a cluster are resolved when it is no longer monitored', async () => {
    const { monitor, live, inbox } = setUp({ spec: stopped })
    monitor.start()
    await live(stopped, 300)
    await monitor.reconfigure([])
    await live({}, 90)
    expect(inbox()).toEqual(['firing PveGuestDown', 'resolved PveGuestDown'])
  })

  it('no cluster alert fires for a host that is down on purpose', async () => {
    const { monitor, live, inbox } = setUp({
      parts: { listHostsOutOfService: () => ['pve3'], listClusterHosts: () => [{ name: 'pve3', address: 'x' }] },
    })
    monitor.start()
    await live(dead3, 300)
    expect(inbox()).not.toContain('firing PveNodeOffline')
  })
})

const ABORTED = { ok: false, code: 'aborted', sentence: 'Given up.' } as const

describe('guests that did not start at boot', () => {
  const missed: TestClusterSpec = {
    guests: [guest(101, 'pve1', { status: 'stopped' }), guest(102, 'pve1', { status: 'stopped' })],
    configs: { 'qemu/101': buildGuestConfig({ order: 2 }), 'qemu/102': buildGuestConfig({ order: 1, upS: 20 }) },
    storages: [storage('pve1', 'local')],
    tasks: [
      task('startall', 'pve1', '', {
        endS: NOW_S - 50,
        status: 'OK',
        log: { whole: true, guests: { 101: { ok: false }, 102: { ok: false } } },
      }),
    ],
  }
  const booted = (clock: ManualClock) => (): TestClusterSpec => {
    const passedS = clock.now().monoMs / 1000
    const status = nodeStatus({ uptimeS: 400 + passedS, clockS: NOW_S + passedS, bootId: 'boot-2' })
    const own = timedReading(status, 5, clock.now())
    return { ...missed, specs: { pve1: { view: { own } } } }
  }

  it('missed guests are started once each, in order, and reported', async () => {
    const { monitor, live, watch, events, clock } = setUp({ startMissed: true })
    monitor.start()
    await live(booted(clock), 10)
    expect(watch.started).toEqual(['qemu/102'])
    await live(booted(clock), 120)
    expect(watch.started).toEqual(['qemu/102', 'qemu/101'])
    expect(watch.refreshedSections).toContain('resources')
    expect(events.filter(({ code }) => code === 'guest-started')).toHaveLength(2)
  })

  it('a missed guest waits while its node is held, even if the hold begins during the check', async () => {
    const { monitor, live, watch, clock, engine } = setUp({ startMissed: true })
    const inspect = watch.inspectGuest.bind(watch)
    watch.inspectGuest = async (...request) => {
      watch.inspectGuest = inspect
      await engine.order({ order: 'pause', target: '*', by: 'anna', reason: '' })
      return inspect(...request)
    }
    monitor.start()
    await live(booted(clock), 120)
    expect(watch.started).toEqual([])
    await engine.order({ order: 'resume', target: '*', by: 'anna' })
    await live(booted(clock), 120)
    expect(watch.started).toEqual(['qemu/102', 'qemu/101'])
  })

  it('missed guests are not started unless that is configured', async () => {
    const { monitor, live, watch, clock } = setUp()
    monitor.start()
    await live(booted(clock), 60)
    expect(watch.started).toEqual([])
  })

  it('a missed guest that fails to start is reported, and retried five times with growing pauses', async () => {
    const { monitor, live, watch, events, clock } = setUp({ startMissed: true })
    watch.onStart = async (id) => ({ ok: true, value: { upid: id, exitStatus: 'no such volume', ok: false } })
    monitor.start()
    await live(booted(clock), 55)
    expect(watch.started).toEqual(['qemu/102', 'qemu/101'])
    await live(booted(clock), 3_600)
    const failures = events.filter(({ code, sentence }) => code === 'guest-start-failed' && sentence.includes('g102'))
    expect(failures.map(({ sentence }) => sentence)).toEqual(
      [...[1, 2, 4, 8, 16].map((minutes) => `will try again in ${minutes} min`), 'will not try again'].map(
        (next) =>
          `g102 (102) did not start when pve1 booted, and the watchdog failed to start it. The task finished with status: no such volume. The watchdog ${next}.`,
      ),
    )
  })

  it('missed guests are started one at a time, however long each takes', async () => {
    const { monitor, live, watch, clock } = setUp({ startMissed: true })
    watch.onStart = (_, signal) => {
      return new Promise((resolve) => signal?.addEventListener('abort', () => resolve(ABORTED)))
    }
    monitor.start()
    await live(booted(clock), 120)
    expect(watch.started).toEqual(['qemu/102'])
  })

  it('start attempts for missed guests are remembered across a reload', async () => {
    const { monitor, live, watch, clock } = setUp({ startMissed: true })
    monitor.start()
    await live(booted(clock), 10)
    await monitor.reconfigure([{ watch, isLeader: true }])
    await live(booted(clock), 120)
    expect(watch.started).toEqual(['qemu/102', 'qemu/101'])
  })
})

describe('when the checks run', () => {
  /** Starts a monitor, and records the second of each run of its checks. */
  function timeChecks(spec: TestClusterSpec = {}) {
    const parts = setUp({ spec })
    const startMs = parts.clock.now().monoMs
    const seconds: number[] = []
    const run = vi.spyOn(ServiceWatcher.prototype, 'update')
    run.mockImplementation(({ now }) => void seconds.push((now.monoMs - startMs) / 1000))
    left.push(() => run.mockRestore())
    parts.monitor.start()
    return { ...parts, seconds }
  }

  it('a healthy cluster is checked once for each poll, after all its replies', async () => {
    const { clock, report, seconds } = timeChecks()
    await clock.advance(15_000)
    for (let poll = 0; poll < 3; poll += 1) {
      report({})
      await clock.advance(300)
      report({})
      await clock.advance(14_700)
    }
    expect(seconds).toEqual([0, 16, 31, 46])
  })

  it('data is found stale as soon as it is, although nothing has changed', async () => {
    const { clock, report, seconds } = timeChecks()
    await clock.advance(10_000)
    report({})
    await clock.advance(56_000)
    // The readings are five seconds old when they are reported.
    expect(seconds).toEqual([0, 11, 65.001])
  })

  it('a change of the core and new journal lines each cause a run', async () => {
    const { clock, monitor, seconds } = timeChecks()
    await clock.advance(10_000)
    monitor.handleChange()
    await clock.advance(10_000)
    monitor.processJournalLines('home', 'pve1', [])
    await clock.advance(10_000)
    monitor.processJournalLines('home', 'pve1', ['Nov 20 18:47:28 pve1 kernel: anything'])
    await clock.advance(10_000)
    expect(seconds).toEqual([0, 11, 31])
  })

  it('a failed reading of a Backup Server causes a run', async () => {
    const { clock, monitor, seconds } = timeChecks()
    const get = async () => failure('unreachable', 'It cannot be reached.')
    await monitor.setBackupServers([{ name: 'pbs', mayBeOff: false, get, grantCommand: () => '' }])
    await clock.advance(10_000)
    expect(seconds).toEqual([0, 6])
  })

  it.each([
    ['a stopped guest', stopped],
    ['a dead node', dead3],
  ])('%s is checked every five seconds for over an hour, and then for each poll', async (_, spec) => {
    const { clock, report, seconds } = timeChecks(spec)
    for (let poll = 0; poll < 4 * 80; poll += 1) {
      await clock.advance(15_000)
      report(spec)
    }
    const countIn = (minute: number) => seconds.filter((second) => Math.floor(second / 60) === minute).length
    expect([0, 30, 62, 78].map(countIn)).toEqual([12, 12, 12, 4])
  })
})

describe('the monitor', () => {
  it('the monitor returns an up-to-date model', async () => {
    const { monitor, clock } = setUp()
    monitor.start()
    await clock.advance(3000)
    expect(monitor.model('home')?.nodes[0]?.viewAgeMs).toBe(8000)
    expect(monitor.model('away')).toBeUndefined()
  })

  it('a closed monitor feeds nothing and has no listeners left', async () => {
    const { monitor, watch, fed, clock, report } = setUp()
    monitor.start()
    await monitor.close()
    const before = fed.length
    report(dead3)
    await clock.advance(60_000)
    expect(fed).toHaveLength(before)
    expect(watch.listeners.size).toBe(0)
  })

  it('a paused evaluation feeds nothing once the monitor is closed', async () => {
    let slowDown = () => {}
    const { monitor, fed, clock, report } = setUp({ parts: { listHostsLeftOff: () => slowDown() ?? [] } })
    monitor.start()
    await clock.advance(4_999)
    report(dead3)
    const before = fed.length
    slowDown = () => {
      void clock.simulateStall(50)
      queueMicrotask(() => void monitor.close())
    }
    await clock.advance(60_000)
    expect(fed).toHaveLength(before)
  })
})
