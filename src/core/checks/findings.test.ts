import { describe, expect, it } from 'vitest'
import {
  allNodesIsolated,
  allViewsStale,
  buildRebootVerdict,
  failedBackupTask,
  fiveNodes,
  onbootConfigs,
  pve3Dead,
  pve3Isolated,
  pve5Dead,
  stoppedGuest,
} from '../../../test/support/core/cluster/fixtures.ts'
import {
  ago,
  buildGuestConfig,
  buildReplicationJob,
  guest,
  NOW,
  NOW_S,
  nodeStatus,
  storage,
  type TestClusterSpec,
  task,
  timedReading,
} from '../../../test/support/core/cluster/lab.ts'
import { activeAlertKeys, evaluateClusterFindings } from '../../../test/support/core/cluster/run-checks.ts'
import type { ExternalFacts } from '../cluster/external-facts.ts'
import type { ApiFailure, BackupSettings, Certificate, NodeUpdates } from '../cluster/types.ts'
import type { QDevice } from '../state/features/update-observation.ts'

const backups = (...ids: number[]): BackupSettings => ({
  jobs: [{ id: 'b', enabled: true }],
  notBackedUp: ids.map((vmid) => ({ id: `qemu/${vmid}`, vmid, name: `g${vmid}` })),
})
const updates = (more: Partial<NodeUpdates>): TestClusterSpec => ({
  view: { updates: timedReading({ pending: [], ...more }) },
})
const certificates = (days: number): TestClusterSpec => {
  const certificate: Certificate = { file: 'pve-ssl.pem', notAfterS: NOW_S + days * 86_400 }
  return { view: { certificates: timedReading([certificate]) } }
}
const qdevice = (state: QDevice['state']): TestClusterSpec => ({
  view: { qdevice: timedReading({ state, words: `${state}, last poll x` }) },
})
const error = (code: ApiFailure) => ({ errors: { tasks: { at: NOW, code, sentence: 'Refused.' } } })
type Case = [string, TestClusterSpec, string[], ExternalFacts?]

describe('cluster conditions', () => {
  it.each<Case>([
    ['nothing, where all is healthy', { guests: [guest(100, 'pve1')], configs: onbootConfigs }, []],
    ['a dead node', { nodes: fiveNodes, specs: pve5Dead }, ['PveVotesMissing home', 'PveNodeOffline home/pve5']],
    [
      'a dead node that leaves no margin',
      { specs: pve3Dead },
      ['PveMarginZero home', 'PveVotesMissing home', 'PveNodeOffline home/pve3'],
    ],
    [
      'a node that is cut off',
      { specs: pve3Isolated },
      [
        'PveQuorumLost home/pve3',
        'PveMarginZero home',
        'PveVotesMissing home',
        'PveViewsDisagree home',
        'PveNodeOffline home/pve3',
      ],
    ],
    [
      'what the plan for power failures brings with it',
      { specs: pve3Isolated },
      [],
      { powerFailure: { isClusterDisturbed: true, nodes: new Set(['pve3']), guests: new Set<string>() } },
    ],
    ['no quorum anywhere', { specs: allNodesIsolated }, ['PveQuorumLost home', 'PveViewsDisagree home']],
    ['no view at all', { specs: allViewsStale }, ['PveViewStale home']],
    ['a start, before any node was asked', { nodes: [] }, []],
    ['a member that reports no view', { specs: { pve2: { ageS: 200 } } }, ['PveViewStale home/pve2']],
    ['two nodes alone, which never have more', { nodes: ['pve1', 'pve2'] }, []],
    [
      'two nodes whose third vote is lost',
      { nodes: ['pve1', 'pve2'], ...qdevice('failed') },
      ['PveMarginZero home', 'PveQDeviceDown home', 'PveVotesMissing home'],
    ],
    ['a node alone', { nodes: ['pve1'] }, []],
    [
      'a QDevice that is lost',
      { nodes: fiveNodes, ...qdevice('failed') },
      ['PveQDeviceDown home', 'PveVotesMissing home'],
    ],
    ['a QDevice that is healthy', { nodes: fiveNodes, ...qdevice('connected') }, []],
    ['a guest that should run', { guests: [stoppedGuest], configs: onbootConfigs }, ['PveGuestDown home/qemu/100']],
    [
      'a guest that need not run',
      { guests: [stoppedGuest], configs: { 'qemu/100': buildGuestConfig({ onboot: false }) } },
      [],
    ],
    ['a guest of which that is not known', { guests: [stoppedGuest] }, []],
    ['a template', { guests: [{ ...stoppedGuest, template: true }], configs: onbootConfigs }, []],
    ['a full storage', { storages: [storage('pve1', 'local', { usedBytes: 91 })] }, ['PveStorageFull home/pve1/local']],
    ['a storage at the limit', { storages: [storage('pve1', 'local', { usedBytes: 90 })] }, []],
    [
      'a full shared storage, once',
      { storages: ['pve1', 'pve2'].map((node) => storage(node, 'nfs', { usedBytes: 99, shared: true })) },
      ['PveStorageFull home/nfs'],
    ],
    [
      'an inactive storage',
      { storages: [storage('pve1', 'zfs', { status: 'inactive' })] },
      ['PveStorageInactive home/pve1/zfs'],
    ],
    [
      'a shared storage that is inactive everywhere, once',
      { storages: ['pve1', 'pve2'].map((node) => storage(node, 'nfs', { status: 'inactive', shared: true })) },
      ['PveStorageInactive home/nfs'],
    ],
    [
      'a storage of a node that is away',
      { nodes: fiveNodes, specs: pve5Dead, storages: [storage('pve5', 'x', { status: 'unknown', usedBytes: 99 })] },
      ['PveVotesMissing home', 'PveNodeOffline home/pve5'],
    ],
    ['a failed backup', { guests: [guest(100, 'pve1')], tasks: [failedBackupTask] }, ['PveBackupFailed home/qemu/100']],
    ['a failed job of several', { tasks: [{ ...failedBackupTask, id: '' }] }, ['PveBackupFailed home/pve1']],
    [
      'a backup with warnings',
      { guests: [guest(100, 'pve1')], tasks: [{ ...failedBackupTask, status: 'WARNINGS: 2' }] },
      [],
    ],
    ['a backup that runs', { guests: [guest(100, 'pve1')], tasks: [task('vzdump', 'pve1', '100')] }, []],
    [
      'a guest in no job',
      { guests: [guest(100, 'pve1'), guest(101, 'pve1')], view: { backups: timedReading(backups(101)) } },
      ['PveGuestNotBackedUp home/qemu/101'],
    ],
    [
      'a guest whose only job is disabled, though Proxmox counts it',
      {
        guests: [guest(100, 'pve1'), guest(101, 'pve1')],
        view: {
          backups: timedReading({
            jobs: [
              { id: 'a', enabled: true, vmids: [100] },
              { id: 'b', enabled: false, vmids: [101] },
            ],
            notBackedUp: [],
          }),
        },
      },
      ['PveGuestNotBackedUp home/qemu/101'],
    ],
    [
      'none of a pool that we may not see, if it has a recent backup',
      {
        guests: [guest(100, 'pve1')],
        tasks: [task('vzdump', 'pve1', '100', { endS: NOW_S - 30, status: 'OK' })],
        view: {
          backups: timedReading({
            jobs: [
              { id: 'a', enabled: true, pool: 'web' },
              { id: 'b', enabled: false },
            ],
            notBackedUp: [],
          }),
        },
      },
      [],
    ],
    [
      'no job at all, once',
      {
        guests: [guest(100, 'pve1'), guest(101, 'pve1')],
        view: { backups: timedReading({ ...backups(100, 101), jobs: [] }) },
      },
      ['PveGuestNotBackedUp home'],
    ],
    [
      'a template in no job',
      { guests: [guest(100, 'pve1', { template: true })], view: { backups: timedReading(backups(100)) } },
      [],
    ],
    ['a replication that is healthy', { replication: [buildReplicationJob('100-0', 'pve1')] }, []],
    [
      'a replication that fails',
      { replication: [buildReplicationJob('100-0', 'pve1', { failures: 2, error: 'no route' })] },
      ['PveReplicationFailed home/100-0'],
    ],
    [
      'a replication that is overdue',
      { replication: [buildReplicationJob('100-0', 'pve1', { lastSyncS: NOW_S - 4000 })] },
      ['PveReplicationStale home/100-0'],
    ],
    [
      'a replication that somebody disabled while it failed',
      {
        replication: [
          buildReplicationJob('100-0', 'pve1', {
            lastSyncS: NOW_S - 400_000,
            failures: 3,
            error: 'x',
            idle: 'disabled',
          }),
        ],
      },
      [],
    ],
    [
      'a replication to a node in maintenance',
      {
        replication: [
          buildReplicationJob('100-0', 'pve1', { lastSyncS: NOW_S - 400_000, failures: 3, error: 'no route' }),
        ],
        ha: { nodeStates: { pve2: 'maintenance' } },
      },
      [],
    ],
    [
      'a replication to a node that is in our own maintenance',
      {
        replication: [
          buildReplicationJob('100-0', 'pve1', { lastSyncS: NOW_S - 400_000, failures: 3, error: 'no route' }),
        ],
      },
      [],
      { nodesExpectedDown: ['pve2'] },
    ],
    [
      'a daily one of yesterday',
      { replication: [buildReplicationJob('100-0', 'pve1', { lastSyncS: NOW_S - 100_000, schedule: '22:00' })] },
      [],
    ],
    [
      'one that never ran and should have',
      { replication: [buildReplicationJob('100-0', 'pve1', { lastSyncS: 0, nextSyncS: NOW_S - 1000 })] },
      ['PveReplicationStale home/100-0'],
    ],
    [
      'one that is new',
      { replication: [buildReplicationJob('100-0', 'pve1', { lastSyncS: 0, nextSyncS: NOW_S + 60 })] },
      [],
    ],
    ['a stuck lock', { guests: [guest(100, 'pve1', { lock: 'backup' })] }, ['PveGuestLockStuck home/qemu/100']],
    ['a lock with its task', { guests: [guest(100, 'pve1', { lock: 'backup' })], tasks: [task('vzdump', 'pve1')] }, []],
    ['a guest that sleeps on disk', { guests: [guest(100, 'pve1', { lock: 'suspended', status: 'stopped' })] }, []],
    [
      'a maintenance tag',
      { guests: [guest(100, 'pve1', { tags: ['web', 'maintenance'] })] },
      ['PveGuestMaintenanceTagStale home/qemu/100'],
    ],
    [
      'a service in error',
      { ha: { services: [{ sid: 'ct:101', node: 'pve1', state: 'error' }] } },
      ['PveHaError home/lxc/101'],
    ],
    [
      'a node that is fenced',
      { nodes: fiveNodes, specs: pve5Dead, ha: { nodeStates: { pve5: 'fence' } } },
      ['PveVotesMissing home', 'PveNodeOffline home/pve5', 'PveHaFence home/pve5'],
    ],
    [
      'a kernel that waits',
      updates({ runningKernel: '6.8.1-1-pve', newestKernel: '6.8.2-1-pve' }),
      ['PveRebootRequired home/pve1', 'PveRebootRequired home/pve2', 'PveRebootRequired home/pve3'],
    ],
    ['the newest kernel', updates({ runningKernel: '6.8.2-1-pve', newestKernel: '6.8.2-1-pve' }), []],
    ['a kernel of somebody else', updates({ runningKernel: '7.0.0-custom', newestKernel: '6.8.2-1-pve' }), []],
    [
      'updates',
      { specs: { pve1: { view: { updates: timedReading({ pending: [{ package: 'a', to: '2' }] }) } } } },
      ['PveUpdatesPending home/pve1'],
    ],
    ['updates that may not be read', updates({ pendingUnknown: true }), []],
    [
      'a clock that is off',
      { specs: { pve2: { view: { own: timedReading(nodeStatus({ clockS: NOW_S + 9 })) } } } },
      ['PveTimeSkew home/pve2'],
    ],
    ['all clocks off alike: ours is wrong', { view: { own: timedReading(nodeStatus({ clockS: NOW_S + 90 })) } }, []],
    [
      'a clock of two',
      {
        nodes: ['pve1', 'pve2'],
        ...qdevice('connected'),
        specs: { pve2: { view: { own: timedReading(nodeStatus({ clockS: NOW_S - 9 })) } } },
      },
      ['PveTimeSkew home/pve2'],
    ],
    [
      'a lone node whose clock is minutes off',
      { nodes: ['pve1'], view: { own: timedReading(nodeStatus({ clockS: NOW_S - 300 })) } },
      ['PveTimeSkew home/pve1'],
    ],
    [
      'a lone node whose clock is seconds off',
      { nodes: ['pve1'], view: { own: timedReading(nodeStatus({ clockS: NOW_S + 9 })) } },
      [],
    ],
    ['a certificate that ends', { nodes: ['pve1'], ...certificates(11) }, ['PveCertificateExpiring home/pve1']],
    ['a certificate that Proxmox will renew', { nodes: ['pve1'], ...certificates(13) }, []],
    ['a token without a privilege', { specs: { pve1: { view: error('forbidden') } } }, ['PveApiUnreadable home/pve1']],
    ['a node that is slow', { specs: { pve1: { view: error('timeout') } } }, []],
    ['something that is not there', { specs: { pve1: { view: error('not-supported') } } }, []],
    [
      'a countdown',
      {},
      ['PveFenceCountdown home/pve1'],
      { imminentFences: { pve1: { at: ago(30), sentence: 'soon' } } },
    ],
    ['a countdown that is past', {}, [], { imminentFences: { pve1: { at: ago(300), sentence: 'soon' } } }],
    [
      'a reboot',
      {},
      ['PveNodeRebooted home/pve1'],
      { reboots: { pve1: { at: ago(60), verdict: buildRebootVerdict('quorum-loss-fence') } } },
    ],
    ['a reboot on order', {}, [], { reboots: { pve1: { at: ago(60), verdict: buildRebootVerdict('clean-reboot') } } }],
    ['a reboot of our own', {}, [], { reboots: { pve1: { at: ago(60), verdict: buildRebootVerdict('own-cycle') } } }],
    [
      'a reboot that is no news',
      {},
      [],
      { reboots: { pve1: { at: ago(4000), verdict: buildRebootVerdict('panic') } } },
    ],
  ])('the expected cluster alerts are raised: %s', (_, spec, expected, clues = {}) => {
    expect(activeAlertKeys(evaluateClusterFindings(spec, [], clues)).sort()).toEqual(expected.toSorted())
  })
})

describe('a guest managed by HA', () => {
  const ha = (state: string, requestState: string) => ({
    services: [{ sid: 'vm:100', node: 'pve1', state, requestState }],
  })
  it.each([
    ['started', 'started', true],
    // An operator wants the guest stopped, and onboot is irrelevant while HA manages it.
    ['stopped', 'stopped', false],
    ['disabled', 'disabled', false],
    ['freeze', 'started', true],
    // HA ignores the guest, so onboot applies.
    ['ignored', 'ignored', true],
    ['relocate', 'started', false],
  ])(
    'a stopped guest in HA state %s with the requested state %s is down only if it should run',
    (state, requestState, down) => {
      const names = activeAlertKeys(
        evaluateClusterFindings({ guests: [stoppedGuest], configs: onbootConfigs, ha: ha(state, requestState) }),
      )
      expect(names.includes('PveGuestDown home/qemu/100')).toBe(down)
    },
  )

  it('a stopped HA guest is reported as down even without onboot', () => {
    const spec = {
      guests: [stoppedGuest],
      configs: { 'qemu/100': buildGuestConfig({ onboot: false }) },
      ha: ha('started', 'started'),
    }
    expect(activeAlertKeys(evaluateClusterFindings(spec))).toEqual(['PveGuestDown home/qemu/100'])
  })
})

describe('tags that silence', () => {
  it.each([
    [['no-alert'], true],
    [['web', 'maintenance', 'x'], true],
    [['no-alerts'], false],
    [['premaintenance'], false],
    [['no', 'alert'], false],
    [[], false],
  ])('the tags %j silence a guest only if they include a silencing tag', (tags, silenced) => {
    const names = activeAlertKeys(
      evaluateClusterFindings({ guests: [{ ...stoppedGuest, tags }], configs: onbootConfigs }),
    )
    expect(names.includes('PveGuestDown home/qemu/100')).toBe(!silenced)
  })
})

describe('alert descriptions', () => {
  it('alert descriptions name the subject, the problem and the remaining margin', () => {
    const said = Object.fromEntries(
      evaluateClusterFindings({ specs: pve3Isolated }).map(({ name, sentence }) => [name, sentence]),
    )
    expect(said.PveQuorumLost).toBe(
      'pve3 has lost quorum. It cannot see any other nodes. If HA is active on this node, the node will reset itself.',
    )
    expect(said.PveNodeOffline).toBe(
      'pve3 is offline in cluster home, according to pve1. It still responds, but has no quorum. The cluster may lose quorum if one more node fails.',
    )
    expect(said.PveMarginZero).toBe(
      'Cluster home will lose quorum if one more node fails: it has 2 of 3 votes and needs 2.',
    )
  })
})

it('a node’s report that it has no quorum raises no alert once its peers have seen it rejoin', () => {
  const keysAfter = (ageS: number) =>
    activeAlertKeys(evaluateClusterFindings({ specs: { pve3: { sees: ['pve3'], ageS } } }))
  expect(keysAfter(0)).toContain('PveQuorumLost home/pve3')
  expect(keysAfter(12)).not.toContain('PveQuorumLost home/pve3')
})
