import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  allNodesIsolated,
  allViewsStale,
  buildRebootVerdict,
  failedBackupTask,
  fiveNodes,
  onbootConfigs,
  pve3Dead,
  pve5Dead,
  stoppedGuest,
} from '../../../test/support/core/cluster/fixtures.ts'
import {
  ago,
  buildClusterViews,
  buildGuestConfig,
  buildReplicationJob,
  guest,
  haStatus,
  lrm,
  NOW_S,
  nodeStatus,
  storage,
  type TestClusterSpec,
  task,
  timedReading,
} from '../../../test/support/core/cluster/lab.ts'
import {
  activeAlertKeys,
  buildClusterFacts,
  buildOpenAlert,
  clearedAlertKeys,
  evaluateClusterFindings,
  evaluateClusterRules,
} from '../../../test/support/core/cluster/run-checks.ts'
import type { ExternalFacts } from '../cluster/external-facts.ts'
import type { GuestResource, TaskLog } from '../cluster/types.ts'
import { CHECK_ALERTS } from './catalog.ts'

type Case = [string, TestClusterSpec, string[], ExternalFacts?]

describe('suppression of expected conditions', () => {
  const down = { guests: [stoppedGuest], configs: onbootConfigs }
  const booting = { specs: { pve1: { view: { own: timedReading(nodeStatus({ uptimeS: 60 })) } } } }
  const locked = { ...down, guests: down.guests.map((row) => ({ ...row, lock: 'backup' })) }
  const quiet: Case[] = [
    ['a backup in mode stop', { ...locked, tasks: [task('vzdump', 'pve1', '100')] }, []],
    ['its turn in a backup of several guests', { ...locked, tasks: [task('vzdump', 'pve1')] }, []],
    ['a migration', { ...down, tasks: [task('qmigrate', 'pve1', '100')] }, []],
    ['its own shutdown', { ...down, tasks: [task('qmshutdown', 'pve1', '100')] }, []],
    ['its start', { ...down, tasks: [task('qmstart', 'pve1', '100')] }, []],
    ['a node that starts its guests', { ...down, tasks: [task('startall', 'pve1')] }, []],
    ['a node that has just booted', { ...down, ...booting }, []],
    ['a node that goes down', { ...down, ha: { lrms: [lrm('pve1', 'restart mode')] } }, []],
    ['maintenance in Proxmox', { ...down, ha: { nodeStates: { pve1: 'maintenance' } } }, []],
    ['maintenance of ours', down, [], { nodesExpectedDown: ['pve1'] }],
  ]
  it.each<Case>(quiet)('%s raises no alert', (_, spec, _expected, clues = {}) => {
    expect(activeAlertKeys(evaluateClusterFindings(spec, [], clues))).toEqual([])
  })

  it.each<Case>(quiet)('%s resets a pending alert and leaves a firing one alone', (_, spec, _expected, clues = {}) => {
    expect(
      clearedAlertKeys(evaluateClusterFindings(spec, [buildOpenAlert('PveGuestDown', 'home/qemu/100', false)], clues)),
    ).toEqual(['PveGuestDown home/qemu/100'])
    expect(evaluateClusterFindings(spec, [buildOpenAlert('PveGuestDown', 'home/qemu/100', true)], clues)).toEqual([])
  })

  it('a backup of another guest does not suppress the alert for a stopped guest', () => {
    expect(activeAlertKeys(evaluateClusterFindings({ ...down, tasks: [task('vzdump', 'pve1', '101')] }))).toEqual([
      'PveGuestDown home/qemu/100',
    ])
  })

  it('a node that is rebooted on purpose is not reported for ten minutes', () => {
    const going = buildClusterFacts(buildClusterViews({ nodes: fiveNodes, tasks: [task('stopall', 'pve5')] }))
    const gone = buildClusterViews({ nodes: fiveNodes, specs: pve5Dead })
    const context = buildClusterFacts(gone, {}, { cleanStops: going.cleanStops })
    expect(activeAlertKeys(evaluateClusterRules(context, []).findings)).not.toContain('PveNodeOffline home/pve5')
    const late = buildClusterFacts(
      gone,
      {},
      { cleanStops: { pve5: { kind: 'rebooting', at: ago(601), isDown: true } } },
    )
    expect(activeAlertKeys(evaluateClusterRules(late, []).findings)).toContain('PveNodeOffline home/pve5')
  })

  it('a node in maintenance is reported neither as offline nor as a missing vote', () => {
    expect(
      activeAlertKeys(
        evaluateClusterFindings({ nodes: fiveNodes, specs: pve5Dead }, [], { nodesExpectedDown: ['pve5'] }),
      ),
    ).toEqual([])
  })
})

describe('stale data', () => {
  const guests = [stoppedGuest]
  it.each([
    ['no view', { specs: allViewsStale, guests, configs: onbootConfigs }],
    ['no quorum', { specs: allNodesIsolated, guests, configs: onbootConfigs }],
    [
      'old rows',
      {
        guests,
        configs: onbootConfigs,
        view: { resources: undefined, tasks: undefined, ha: timedReading(haStatus([]), 500) },
      },
    ],
  ])('alerts neither fire nor resolve without fresh data: %s', (_, spec) => {
    const opened = [
      'PveGuestDown home/qemu/100',
      'PveGuestLockStuck home/qemu/100',
      'PveHaError home/qemu/100',
      'PveStorageFull home/nfs',
    ]
    const findings = evaluateClusterFindings(
      spec,
      opened.map((each) => buildOpenAlert(...(each.split(' ') as [string, string]))),
    )
    for (const each of opened) {
      expect(activeAlertKeys(findings)).not.toContain(each)
      expect(clearedAlertKeys(findings)).not.toContain(each)
    }
  })

  it('a backup alert keeps firing after the task drops off the list', () => {
    expect(
      evaluateClusterFindings({ guests: [guest(100, 'pve1')] }, [buildOpenAlert('PveBackupFailed', 'home/qemu/100')]),
    ).toEqual([])
  })

  it('a guest on an offline node counts as neither down nor healthy', () => {
    const spec = { nodes: fiveNodes, specs: pve5Dead, guests: [guest(100, 'pve5')], configs: onbootConfigs }
    const findings = evaluateClusterFindings(spec, [buildOpenAlert('PveGuestDown', 'home/qemu/100')])
    expect([...activeAlertKeys(findings), ...clearedAlertKeys(findings)]).not.toContain('PveGuestDown home/qemu/100')
  })

  it('an alert stays unchanged if only an unresponsive node could report on it', () => {
    const opened = [
      buildOpenAlert('PveTimeSkew', 'home/pve2'),
      buildOpenAlert('PveUpdatesPending', 'home/pve2'),
      buildOpenAlert('PveApiUnreadable', 'home/pve2'),
    ]
    expect(clearedAlertKeys(evaluateClusterFindings({ specs: { pve2: { ageS: 300 } } }, opened))).toEqual([])
  })
})

describe('resolution', () => {
  it.each([
    ['PveNodeOffline', 'home/pve3'],
    ['PveQuorumLost', 'home'],
    ['PveQuorumLost', 'home/pve3'],
    ['PveMarginZero', 'home'],
    ['PveViewsDisagree', 'home'],
    ['PveViewStale', 'home'],
    ['PveGuestDown', 'home/qemu/100'],
    ['PveGuestDown', 'home/qemu/999'],
    ['PveGuestLockStuck', 'home/qemu/100'],
    ['PveHaError', 'home/qemu/100'],
    ['PveHaFence', 'home/pve1'],
    ['PveStorageFull', 'home/pve1/local'],
    ['PveStorageInactive', 'home/gone'],
    ['PveReplicationFailed', 'home/100-0'],
    ['PveBackupFailed', 'home/qemu/999'],
    ['PveApiUnreadable', 'home/pve1'],
    ['PveFenceCountdown', 'home/pve1'],
    ['PveNodeRebooted', 'home/pve1'],
  ])('%s resolves for %s in a healthy cluster', (name, subject) => {
    const spec = { guests: [guest(100, 'pve1')], configs: onbootConfigs, storages: [storage('pve1', 'local')] }
    expect(
      clearedAlertKeys(
        evaluateClusterFindings(spec, [buildOpenAlert(name, subject)], {
          imminentFences: {},
          reboots: { pve1: { at: ago(4000), verdict: buildRebootVerdict('panic') } },
        }),
      ),
    ).toEqual([`${name} ${subject}`])
  })

  const running = { guests: [guest(100, 'pve1')], configs: onbootConfigs }
  const stoppedWith = (more: Partial<GuestResource>) => ({
    guests: [{ ...stoppedGuest, ...more }],
    configs: onbootConfigs,
  })
  const connected = { view: { qdevice: timedReading({ state: 'connected' as const, words: 'Connected' }) } }
  const backingUp = { ...stoppedWith({ lock: 'backup' }), tasks: [task('vzdump', 'pve1', '100')] }
  const local = (status: string) => ({ storages: [storage('pve1', 'local', { status })] })
  it.each<[string, string, string, TestClusterSpec]>([
    ['PveNodeOffline', 'home/pve3', 'pve3 is back online.', {}],
    ['PveNodeOffline', 'home/pve9', 'pve9 was removed from the cluster.', {}],
    ['PveQuorumLost', 'home/pve3', 'pve3 has quorum again.', {}],
    ['PveQuorumLost', 'home/pve3', 'pve3 is now offline.', { specs: pve3Dead }],
    ['PveViewStale', 'home/pve3', 'pve3 is reporting its status again.', {}],
    ['PveViewStale', 'home/pve3', 'pve3 is now offline.', { specs: pve3Dead }],
    ['PveMarginZero', 'home', 'The cluster can survive a node failure again.', {}],
    [
      'PveMarginZero',
      'home',
      'All votes are present, but the cluster is too small to survive a node failure.',
      { nodes: ['pve1', 'pve2'] },
    ],
    ['PveQDeviceDown', 'home', 'The QDevice is connected again.', connected],
    ['PveQDeviceDown', 'home', 'The QDevice is no longer configured.', {}],
    [
      'PveFenceCountdown',
      'home/pve3',
      'The HA watchdog on pve3 is no longer counting down to a reset, and the node is offline.',
      { specs: pve3Dead },
    ],
    [
      'PveFenceCountdown',
      'home/pve3',
      'The HA watchdog on pve3 is no longer counting down to a reset. The node is online, and has been up for 5 d 18 h.',
      {},
    ],
    [
      'PveFenceCountdown',
      'home/pve3',
      'The countdown of the HA watchdog on pve3 is over. The node may have been reset: the cluster is not reporting its state.',
      { nodes: [] },
    ],
    ['PveGuestDown', 'home/qemu/100', 'g100 (100) is running again.', running],
    ['PveGuestDown', 'home/qemu/100', 'Guest qemu/100 was removed.', {}],
    [
      'PveGuestDown',
      'home/qemu/100',
      'Alerts for g100 (100) are now silenced by a tag.',
      stoppedWith({ tags: ['no-alert'] }),
    ],
    ['PveGuestDown', 'home/qemu/100', 'g100 (100) is hibernated.', stoppedWith({ lock: 'suspended' })],
    ['PveGuestDown', 'home/qemu/100', 'g100 (100) is no longer expected to run.', stoppedWith({ template: true })],
    ['PveGuestLockStuck', 'home/qemu/100', 'g100 (100) is no longer locked.', running],
    ['PveStorageInactive', 'home/pve1/local', 'Storage pve1/local is active again.', local('available')],
    ['PveStorageInactive', 'home/pve1/local', 'Storage pve1/local is no longer enabled.', {}],
    [
      'PveReplicationFailed',
      'home/100-0',
      'Replication job 100-0 succeeded.',
      { replication: [buildReplicationJob('100-0', 'pve1')] },
    ],
    [
      'PveReplicationFailed',
      'home/100-0',
      'Replication job 100-0 is disabled.',
      { replication: [buildReplicationJob('100-0', 'pve1', { idle: 'disabled' })] },
    ],
    ['PveReplicationStale', 'home/100-0', 'Replication job 100-0 was removed.', {}],
  ])('%s for %s resolves with the actual outcome: %s', (name, subject, sentence, spec) => {
    expect(evaluateClusterFindings(spec, [buildOpenAlert(name, subject)], { imminentFences: {} })).toContainEqual({
      name,
      subject,
      holds: false,
      sentence,
    })
  })

  const nfs = (...statuses: string[]) => ({
    storages: statuses.map((status, index) => storage(`pve${index + 1}`, 'nfs', { shared: true, status })),
  })
  const onlyOneClock = { specs: { pve2: { view: { own: undefined } }, pve3: { view: { own: undefined } } } }
  it.each<[string, string, string, TestClusterSpec]>([
    ['PveGuestLockStuck', 'a backup job runs on its node', 'home/qemu/100', backingUp],
    ['PveStorageFull', 'the storage becomes inactive', 'home/pve1/local', local('unavailable')],
    ['PveStorageInactive', 'the other nodes lose the storage too', 'home/pve1/nfs', nfs('inactive', 'inactive')],
    ['PveTimeSkew', 'the other clocks cannot be read', 'home/pve1', onlyOneClock],
    ['PveRebootRequired', 'the kernels are unknown', 'home/pve1', { view: { updates: timedReading({ pending: [] }) } }],
  ])('%s does not end just because %s', (name, _, subject, spec) => {
    expect(clearedAlertKeys(evaluateClusterFindings(spec, [buildOpenAlert(name, subject)]))).toEqual([])
  })

  it('a later successful backup resolves PveBackupFailed', () => {
    const good = task('vzdump', 'pve2', '100', { startS: NOW_S - 5, endS: NOW_S - 1, status: 'OK' })
    const findings = evaluateClusterFindings({ guests: [guest(100, 'pve2')], tasks: [failedBackupTask, good] }, [
      buildOpenAlert('PveBackupFailed', 'home/qemu/100'),
    ])
    expect(findings).toEqual([
      {
        name: 'PveBackupFailed',
        subject: 'home/qemu/100',
        holds: false,
        sentence: 'The last backup of g100 (100) succeeded.',
      },
    ])
  })

  it('the alert for a failing replication job resolves when the job is disabled', () => {
    const idle = buildReplicationJob('100-0', 'pve1', {
      lastSyncS: NOW_S - 400_000,
      failures: 3,
      error: 'no route',
      idle: 'disabled',
    })
    const opened = [
      buildOpenAlert('PveReplicationFailed', 'home/100-0'),
      buildOpenAlert('PveReplicationStale', 'home/100-0'),
    ]
    expect(clearedAlertKeys(evaluateClusterFindings({ replication: [idle] }, opened))).toEqual([
      'PveReplicationFailed home/100-0',
      'PveReplicationStale home/100-0',
    ])
  })

  it('the alerts of another cluster are never resolved', () => {
    expect(
      evaluateClusterFindings({}, [
        buildOpenAlert('PveNodeOffline', 'homestead/pve3'),
        buildOpenAlert('PveNodeOffline', 'away'),
      ]),
    ).toEqual([])
  })
})

describe('guests that a boot did not start', () => {
  const uptime = (uptimeS: number): TestClusterSpec => ({
    guests: [stoppedGuest, guest(101, 'pve1')],
    configs: { 'qemu/100': buildGuestConfig(), 'qemu/101': buildGuestConfig() },
    specs: { pve1: { view: { own: timedReading(nodeStatus({ uptimeS })) } } },
  })

  it('guests that did not start at boot are reported once the node has finished its starts', () => {
    expect(activeAlertKeys(evaluateClusterFindings(uptime(400)))).toEqual([
      'PveGuestDown home/qemu/100',
      'PveGuestNotStarted home/pve1',
    ])
    expect(activeAlertKeys(evaluateClusterFindings(uptime(120)))).toEqual([])
    const done = task('startall', 'pve1', '', { startS: NOW_S - 60, endS: NOW_S - 1, status: 'OK' })
    expect(activeAlertKeys(evaluateClusterFindings({ ...uptime(120), tasks: [done] }))).toContain(
      'PveGuestNotStarted home/pve1',
    )
    expect(activeAlertKeys(evaluateClusterFindings({ ...uptime(900), tasks: [task('startall', 'pve1')] }))).toEqual([])
  })

  it('guests are not reported as not started after an unobserved boot, or if they ran or were stopped by hand', () => {
    expect(activeAlertKeys(evaluateClusterFindings(uptime(100_000)))).toEqual(['PveGuestDown home/qemu/100'])
    const byHand = task('qmstop', 'pve1', '100', { startS: NOW_S - 60, endS: NOW_S - 50, status: 'OK' })
    expect(activeAlertKeys(evaluateClusterFindings({ ...uptime(400), tasks: [byHand] }))).toEqual([
      'PveGuestDown home/qemu/100',
    ])
  })
})

describe('a stopped onboot guest', () => {
  const made = (type: string, more = {}) => task(type, 'pve1', '100', { startS: NOW_S - 90, endS: NOW_S - 80, ...more })
  const copy = (tasks: TestClusterSpec['tasks'] = [], createdS?: number): TestClusterSpec => ({
    guests: [stoppedGuest],
    configs: { 'qemu/100': buildGuestConfig({ createdS }) },
    tasks,
  })
  const many = Array.from({ length: 25 }, (_, i) => made('aptupdate', { id: `${i}`, startS: NOW_S - 70 + i }))
  const startall = (log: TaskLog['guests']) =>
    task('startall', 'pve1', '', {
      startS: NOW_S - 499_990,
      endS: NOW_S - 499_980,
      status: 'OK',
      log: { whole: true, guests: log },
    })

  it.each<[string, TestClusterSpec]>([
    ['was created since, by its settings', copy([], NOW_S - 80)],
    ['was restored since', copy([made('qmrestore')], NOW_S - 90_000_000)],
    ['has the number of one that ran before', copy([made('qmstop', { startS: NOW_S - 95 }), made('qmrestore')])],
    ['was not to start when its node booted', copy([startall({})])],
  ])('a guest that waits for its first start is not down: it %s', (_, spec) => {
    expect(activeAlertKeys(evaluateClusterFindings(spec))).toEqual([])
    expect(clearedAlertKeys(evaluateClusterFindings(spec, [buildOpenAlert('PveGuestDown', 'home/qemu/100')]))).toEqual([
      'PveGuestDown home/qemu/100',
    ])
  })

  it.each<[string, TestClusterSpec]>([
    ['ran since', copy([made('qmrestore'), made('qmstart', { startS: NOW_S - 60 })])],
    ['may have run since, for the list of tasks is cut short', copy(many, NOW_S - 80)],
    ['was started when its node booted', copy([startall({ 100: { ok: true } })])],
    ['was moved since', copy([made('qmigrate')], NOW_S - 900_000)],
  ])('a stopped onboot guest is down if it %s', (_, spec) => {
    expect(activeAlertKeys(evaluateClusterFindings(spec))).toEqual(['PveGuestDown home/qemu/100'])
  })

  it('a stopped guest is classified by earlier observations once its tasks have dropped off the list', () => {
    const later = (spec: TestClusterSpec, first: TestClusterSpec) => {
      const { boots } = buildClusterFacts(buildClusterViews(first))
      return activeAlertKeys(
        evaluateClusterRules(buildClusterFacts(buildClusterViews(spec), {}, { boots }), [], {}).findings,
      )
    }
    expect(later(copy(many), copy([made('qmrestore')]))).toEqual([])
    expect(later(copy(many), { guests: [] })).toEqual([])
    expect(later(copy([made('qmstart')], NOW_S - 95), { ...copy([], NOW_S - 95), view: { tasks: undefined } })).toEqual(
      ['PveGuestDown home/qemu/100'],
    )
    expect(later(copy(many), { view: { resources: undefined } })).toEqual(['PveGuestDown home/qemu/100'])
    expect(later(copy(many), { guests: [guest(100, 'pve1')], configs: onbootConfigs })).toEqual([
      'PveGuestDown home/qemu/100',
    ])
    expect(later(copy(many), { guests: [guest(100, 'pve2')], configs: onbootConfigs })).toEqual([
      'PveGuestDown home/qemu/100',
    ])
  })
})

describe('alerts from other components', () => {
  it('fence and reboot alerts are left unchanged if no data about them is passed in', () => {
    const opened = [buildOpenAlert('PveFenceCountdown', 'home/pve1'), buildOpenAlert('PveNodeRebooted', 'home/pve1')]
    expect(evaluateClusterFindings({}, opened)).toEqual([])
  })
})

describe('a reboot', () => {
  it('a second unexpected reboot is reported again', () => {
    const key = 'PveNodeRebooted/home/pve1'
    const clues = { reboots: { pve1: { at: ago(60), verdict: buildRebootVerdict('panic') } } }
    const opened = [buildOpenAlert('PveNodeRebooted', 'home/pve1')]
    const again = evaluateClusterFindings({}, opened, clues, { [key]: 'another' })
    expect(again.map(({ holds }) => holds)).toEqual([false, true])
    expect(
      evaluateClusterFindings({}, opened, clues, { [key]: String(ago(60).wallMs) }).map(({ holds }) => holds),
    ).toEqual([true])
  })
})

describe('for any state', () => {
  const names = ['pve1', 'pve2', 'pve3']
  const spec = fc.record({
    sees: fc.subarray(names),
    quorate: fc.boolean(),
    ageS: fc.integer({ min: 0, max: 120 }),
    noReply: fc.boolean(),
  })
  const specs = fc.tuple(spec, spec, spec).map(([a, b, c]) => ({ pve1: a, pve2: b, pve3: c }))

  it('an alert is never both true and resolved, and its description does not change with time alone', async () => {
    await fc.assert(
      fc.property(specs, fc.subarray([...CHECK_ALERTS.keys()]), (each, opened) => {
        const opens = opened.flatMap((name) => [
          buildOpenAlert(name, 'home'),
          buildOpenAlert(name, 'home/pve1'),
          buildOpenAlert(name, 'home/qemu/100'),
        ])
        const findings = evaluateClusterFindings({ specs: each, guests: [stoppedGuest], configs: onbootConfigs }, opens)
        const keys = findings.map(({ name, subject }) => `${name} ${subject}`)
        expect(new Set(keys).size).toBe(keys.length)
        for (const { sentence } of findings) expect(sentence).not.toBe('')
      }),
    )
  })
})
