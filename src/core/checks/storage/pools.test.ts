import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import {
  type CheckScenario,
  evaluateCheck,
  FailedRequest,
  runReadingWithResponses,
} from '../../../../test/support/core/checks/scenario.ts'
import {
  ago,
  buildClusterViews,
  NOW,
  nodeStatus,
  storage,
  timedReading,
} from '../../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../../cluster/model.ts'
import type { CephStatus } from '../../cluster/types.ts'
import { clusterSettingsReading } from '../cluster/failover-readings.ts'
import { NOT_APPLICABLE } from '../frame/reading.ts'
import { cephFallbackReading, cephHealth } from './ceph.ts'
import { disksReading } from './disk-list.ts'
import { stoppedPools } from './stopped-pools.ts'
import { thinPools, thinPoolsReading } from './thin-pools.ts'
import { type ZfsPool, zfsPools, zfsPoolsReading } from './zfs-pools.ts'

const firing = (name: string, subject: string) => [{ name, subject, firing: true, since: ago(900) }]

describe('ZFS pools', () => {
  const DEGRADED = 'PveZfsPoolDegraded home/pve1/tank'
  const ERRORS = 'PveZfsErrors home/pve1/tank'
  const disk = (name: string, more = {}) => ({ name, state: 'ONLINE', read: 0, write: 0, cksum: 0, leaf: 1, ...more })
  const detailsWith = (second = {}, pool = {}) => ({
    state: 'ONLINE',
    status: 'Some supported and requested features are not enabled on the pool.',
    scan: 'scrub repaired 0B in 00:10:00 with 0 errors on Sun Dec 13 00:34:01 2026',
    errors: 'No known data errors',
    children: [
      {
        name: 'tank',
        state: 'ONLINE',
        children: [{ ...disk('mirror-0'), children: [disk('/dev/sda1'), disk('/dev/sdb1', second)] }],
      },
      { name: 'spares', children: [{ name: '/dev/sdc1', state: 'AVAIL' }] },
    ],
    ...pool,
  })
  const judged = (details: unknown, scene: CheckScenario = {}, health = 'ONLINE', previous?: readonly ZfsPool[]) => {
    const answers = { '/nodes/pve1/disks/zfs': [{ name: 'tank', health }], '/nodes/pve1/disks/zfs/tank': details }
    return evaluateCheck(zfsPools, {
      readings: [[zfsPoolsReading, 'pve1', runReadingWithResponses(zfsPoolsReading, answers, { previous }).value]],
      ...scene,
    })
  }
  const SCRUBBING = { scan: 'scrub in progress since Sun Dec 13 00:24:01 2026 1G / 9G scanned, 0B repaired, 11% done' }

  test.each([
    ['a spare and features that are not enabled', detailsWith(), []],
    ['a running scrub', detailsWith({}, SCRUBBING), []],
    ['a FAULTED member although it is ONLINE', detailsWith({ state: 'FAULTED' }), [DEGRADED]],
    ['a member in a state that is not listed', detailsWith({ state: 'SPLIT' }), [DEGRADED]],
    ['a checksum error', detailsWith({ cksum: 1 }), [ERRORS]],
    [
      'a scrub that found errors',
      detailsWith({}, { scan: 'scrub repaired 0B in 00:10:00 with 10 errors on Sun' }),
      [ERRORS],
    ],
    ['damaged data', detailsWith({}, { errors: "2 data errors, use '-v' for a list" }), [ERRORS]],
  ])('a pool with %s raises the right alerts', (_, details, alerts) => {
    expect(judged(details).failing).toEqual(alerts)
  })

  test.each([
    ['DEGRADED', detailsWith({ state: 'FAULTED' }), { isDisruptive: false, failedMembers: 1 }],
    ['DEGRADED', new FailedRequest('server-error'), { isDisruptive: false, failedMembers: undefined }],
    ['SUSPENDED', detailsWith({ state: 'REMOVED' }), { isDisruptive: true, failedMembers: 1 }],
  ])('the alert about a %s pool says how bad it is', (health, details, facts) => {
    expect(judged(details, {}, health).observations[0]?.facts).toEqual({ ...facts, firstDisk: '' })
  })

  test('a disk that is OFFLINE counts as a failure if its node does not list it', () => {
    const { observations } = judged(detailsWith({ state: 'OFFLINE' }, { state: 'DEGRADED' }), {}, 'DEGRADED')
    expect(observations.map(({ facts }) => [facts?.isIntended, facts?.failedMembers])).toEqual([[undefined, 1]])
  })

  test.each([
    ['No known data errors', true],
    ["2 data errors, use '-v' for a list", undefined],
  ])('a disk that its owner took OFFLINE is kept quiet only while the data is intact: %s', (errors, isIntended) => {
    const details = detailsWith({ state: 'OFFLINE' }, { state: 'DEGRADED', errors })
    const answers = {
      '/nodes/pve1/disks/zfs': [{ name: 'tank', health: 'DEGRADED' }],
      '/nodes/pve1/disks/zfs/tank': details,
      '/nodes/pve1/disks/list': ['sda', 'sdb'].map((name) => ({ devpath: `/dev/${name}`, type: 'hdd', serial: name })),
    }
    const readings = [zfsPoolsReading, disksReading].map((reading) => [
      reading,
      'pve1',
      runReadingWithResponses(reading, answers).value,
    ])
    const degraded = evaluateCheck(zfsPools, { readings }).observations.find(
      ({ name }) => name === 'PveZfsPoolDegraded',
    )
    expect([degraded?.holds, degraded?.facts?.isIntended]).toEqual([true, isIntended])
  })

  test('the alert about a degraded pool names the failed disk', () => {
    expect(judged(detailsWith({ state: 'REMOVED' }), {}, 'DEGRADED').observations[0]?.sentence).toBe(
      'ZFS pool tank on pve1 is DEGRADED: /dev/sdb1 is REMOVED.',
    )
  })

  test('a threshold tolerates a few errors, but not the 1.2 that stands for 1.2K', () => {
    const settings = { thresholds: { zfsErrors: 5 } }
    expect(judged(detailsWith({ read: 5 }), { settings }).failing).toEqual([])
    expect(judged(detailsWith({ read: 1.2 }), { settings }).failing).toEqual([ERRORS])
  })

  // These are the results of Proxmox's parser for `zpool status` texts that were written after public reports.
  const PARSED = JSON.parse(
    readFileSync(new URL('../../../../test/fixtures/pve/zfs-pools.json', import.meta.url), 'utf8'),
  )

  test.each([
    ['12K', [ERRORS]],
    ['cache-dead', [DEGRADED]],
    ['classes', []],
    ['replacing', []],
    ['resilver-suspended', [DEGRADED, ERRORS]],
    ['spare-in-use', [DEGRADED, ERRORS]],
    ['suspended', [DEGRADED, ERRORS]],
  ])('the pool "%s" raises the right alerts, even if 100 errors are tolerated', (name, alerts) => {
    expect(judged(PARSED[name], { settings: { thresholds: { zfsErrors: 100 } } }).failing).toEqual(alerts)
  })

  test('a count that may have lost its suffix is not tolerated, even if it adds up to a whole number', () => {
    const settings = { thresholds: { zfsErrors: 50 } }
    const counts = [{ read: 1.5, write: 1.5 }, { cksum: '12.0K' }, { read: 9, write: 9 }]
    expect(counts.map((each) => judged(detailsWith(each), { settings }).failing)).toEqual([[ERRORS], [ERRORS], []])
  })

  test('the alert about a degraded pool stays while a hot spare is in use, although every member is ONLINE', () => {
    const details = JSON.parse(JSON.stringify(PARSED['spare-in-use']).replace(/DEGRADED|UNAVAIL/g, 'ONLINE'))
    expect(judged(details, { open: firing('PveZfsPoolDegraded', 'home/pve1/tank') }).observations[0]).toMatchObject({
      holds: true,
      sentence: 'ZFS pool tank on pve1 is ONLINE, but hot spare /dev/sdd1 is in use.',
    })
  })

  test('a pool whose members cannot be read is still judged by the list, is unwatched, and keeps its alerts', () => {
    const refusal = new FailedRequest('server-error')
    const readable = [{ name: 'tank', health: 'ONLINE', hasHadDetails: true }]
    expect(judged(refusal, {}, 'DEGRADED', readable).failing).toEqual([DEGRADED, 'PveUnwatched home/pve1'])
    expect(judged(refusal, {}, 'DEGRADED').failing).toEqual([DEGRADED, 'PveNeverReadable home/pve1'])
    expect(judged(new FailedRequest('not-supported'), {}, 'ONLINE', readable).failing).toEqual([
      'PveUnwatched home/pve1',
    ])
    expect(judged(refusal, { open: firing('PveZfsPoolDegraded', 'home/pve1/tank') }).resolved).toEqual([])
  })

  test('a node that offers only the list of pools is judged by that', () => {
    const open = firing('PveZfsPoolDegraded', 'home/pve1/tank')
    expect(judged(new FailedRequest('not-supported'), { open })).toMatchObject({ failing: [], resolved: [DEGRADED] })
  })

  test('the alert about errors does not end while a new scrub is running', () => {
    const open = firing('PveZfsErrors', 'home/pve1/tank')
    expect(judged(detailsWith({}, SCRUBBING), { open }).resolved).toEqual([])
    expect(judged(detailsWith(), { open }).resolved).toEqual([ERRORS])
  })

  test('the alert about a pool stays if the pool has vanished and its storage is inactive', () => {
    const resolved = (status: string) =>
      evaluateCheck(zfsPools, {
        cluster: { storages: [storage('pve1', 'tank', { pluginType: 'zfspool', status })] },
        readings: [[zfsPoolsReading, 'pve1', []]],
        open: firing('PveZfsPoolDegraded', 'home/pve1/tank'),
      }).resolved
    expect([resolved('unknown'), resolved('available')]).toEqual([[], [DEGRADED]])
  })

  test.each(['zfsutils-linux not installed', 'Internal Server Error'])(
    'a list that fails with "%s" means that the node has no ZFS, unless it has a ZFS storage or had a pool',
    (text) => {
      const failWith = (context: object) =>
        runReadingWithResponses(
          zfsPoolsReading,
          { '/nodes/pve1/disks/zfs': new FailedRequest('server-error', text) },
          context,
        )
      const storages = [storage('pve1', 'tank', { pluginType: 'zfspool' })]
      expect(failWith({}).value).toBe(NOT_APPLICABLE)
      expect(failWith({ previous: [{ name: 'rpool', health: 'ONLINE' }] }).error).toBe('server-error')
      expect(failWith({ clusters: [buildClusterModel(buildClusterViews({ storages }), NOW)] }).error).toBe(
        'server-error',
      )
    },
  )
})

describe('thin pools', () => {
  const PATH = '/nodes/pve1/disks/lvmthin'

  test.each([
    [81, ['PveThinPoolMetadataFull home/pve1/pve/data']],
    [80, []],
  ])('a thin pool with little data and %i %% of metadata raises the right alerts', (used, alerts) => {
    const pool = { vg: 'pve', lv: 'data', lv_size: 100, used: 10, metadata_size: 100, metadata_used: used }
    const { value } = runReadingWithResponses(thinPoolsReading, { [PATH]: [pool] })
    expect(evaluateCheck(thinPools, { readings: [[thinPoolsReading, 'pve1', value]] }).failing).toEqual(alerts)
  })

  test('the alert about a thin pool stays if the pool could not be activated and reports no usage', () => {
    const resolved = (used: number) => {
      const { value } = runReadingWithResponses(thinPoolsReading, {
        [PATH]: [{ vg: 'pve', lv: 'data', metadata_size: 100, metadata_used: used }],
      })
      const open = firing('PveThinPoolMetadataFull', 'home/pve1/pve/data')
      return evaluateCheck(thinPools, { readings: [[thinPoolsReading, 'pve1', value]], open }).resolved.length
    }
    expect([0, 10].map(resolved)).toEqual([0, 1])
  })

  test('a thin pool on a node without LVM storage is read again only if it holds data', () => {
    const asked = (dataRatio: number) =>
      runReadingWithResponses(
        thinPoolsReading,
        { [PATH]: [] },
        { previous: [{ name: 'pve/data', dataRatio, metadataRatio: 0.02 }] },
      ).asked
    expect([0, 0.1].map(asked)).toEqual([[], [PATH]])
  })

  test('LVM is not asked again on a node that does not use it', () => {
    const withLvm = buildClusterModel(
      buildClusterViews({ storages: [storage('pve1', 'thin', { pluginType: 'lvmthin' })] }),
      NOW,
    )
    expect(runReadingWithResponses(thinPoolsReading, { [PATH]: [] }, { previous: [] }).asked).toEqual([])
    expect(
      runReadingWithResponses(thinPoolsReading, { [PATH]: [] }, { previous: [], clusters: [withLvm] }).asked,
    ).toEqual([PATH])
  })
})

describe('stopped pools', () => {
  const kernel = (...messages: string[]) => ({ pve1: messages.map((each) => `Feb 27 11:28:46 pve1 kernel: ${each}`) })
  const thin = (device: string, mode: string) => `device-mapper: thin: ${device}: switching pool to ${mode} mode`
  const THIN = 'PvePoolStopped home/pve1/252:4'

  test.each(['out-of-data-space (queue IO)', 'read-only', 'fail'])('a thin pool in %s mode has stopped', (mode) => {
    expect(evaluateCheck(stoppedPools, { journal: kernel(thin('252:4', mode)) }).failing).toEqual([THIN])
  })

  test('the alert about a thin pool ends only when that pool is writable again, or the node has rebooted', () => {
    const resolved = (scene: CheckScenario) =>
      evaluateCheck(stoppedPools, { open: firing('PvePoolStopped', 'home/pve1/252:4'), ...scene }).resolved
    expect(resolved({})).toEqual([])
    expect(resolved({ journal: kernel(thin('252:9', 'write')) })).toEqual([])
    expect(resolved({ journal: kernel(thin('252:4', 'fail'), thin('252:4', 'write')) })).toEqual([THIN])
    expect(resolved({ cluster: { view: { own: timedReading(nodeStatus({ uptimeS: 60 })) } } })).toEqual([THIN])
  })

  test('a suspended ZFS pool counts as stopped until a later reading shows that it works', () => {
    const poolIs = (health: string): CheckScenario['readings'] => [
      [zfsPoolsReading, 'pve1', [{ name: 'tank', health }]],
    ]
    const journal = kernel("WARNING: Pool 'tank' has encountered an uncorrectable I/O failure and has been suspended.")
    const open = firing('PvePoolStopped', 'home/pve1/tank')
    expect(evaluateCheck(stoppedPools, { journal, readings: poolIs('ONLINE') }).failing).toHaveLength(1)
    expect(evaluateCheck(stoppedPools, { open, readings: poolIs('SUSPENDED') }).resolved).toEqual([])
    expect(evaluateCheck(stoppedPools, { open, readings: poolIs('DEGRADED') }).resolved).toHaveLength(1)
  })
})

describe('Ceph', () => {
  const NOOUT = 'OSDMAP_FLAGS: noout flag(s) set'
  const OSD_DOWN = 'OSD_DOWN: 1 osds down'
  const WARNING = ['PveCephWarning home']
  const judged = (health: CephStatus['health'], checks: string[], scene: CheckScenario = {}, muted: string[] = []) =>
    evaluateCheck(cephHealth, { ...scene, cluster: { view: { ceph: timedReading({ health, checks, muted }) } } })

  test("the alert gives Ceph's own reasons, without the muted ones", () => {
    expect(judged('HEALTH_ERR', ['OSD_FULL: 1 full osd(s)', OSD_DOWN], {}, ['OSD_DOWN']).observations).toMatchObject([
      { name: 'PveCephError', sentence: 'Ceph reports HEALTH_ERR in cluster home: OSD_FULL: 1 full osd(s).' },
    ])
  })

  test("noout is left out only if it is the watchdog's own, and the only flag", () => {
    const ours = { evidence: { ownsNoout: true } }
    expect(judged('HEALTH_WARN', [NOOUT], ours).failing).toEqual([])
    expect(judged('HEALTH_WARN', [NOOUT]).failing).toEqual(WARNING)
    expect(judged('HEALTH_WARN', ['OSDMAP_FLAGS: noout,norecover flag(s) set'], ours).failing).toEqual(WARNING)
  })

  test('the update of a node explains OSDs that are down, but not a full one', () => {
    const updating = { evidence: { nodesExpectedDown: ['pve2'] } }
    expect(judged('HEALTH_WARN', [OSD_DOWN], updating).failing).toEqual([])
    expect(judged('HEALTH_WARN', [OSD_DOWN, 'OSD_NEARFULL: 1 nearfull osd(s)'], updating).failing).toEqual(WARNING)
  })

  test('the extent of a warning has neither the muted checks nor those that an update explains', () => {
    const checks = [OSD_DOWN, 'OSD_NEARFULL: 1 nearfull osd(s)', 'RECENT_CRASH: 1 daemons have recently crashed']
    const readExtent = (scene) => judged('HEALTH_WARN', checks, scene, ['RECENT_CRASH']).observations[0]?.facts?.extent
    expect(readExtent({})).toEqual(['OSD_DOWN', 'OSD_NEARFULL'])
    expect(readExtent({ evidence: { nodesExpectedDown: ['pve2'] } })).toEqual(['OSD_NEARFULL'])
  })

  test('an unknown status is a warning, and a warning does not end by becoming an error', () => {
    const open = firing('PveCephWarning', 'home')
    expect(judged('unknown', []).failing).toEqual(WARNING)
    expect(judged('HEALTH_ERR', [OSD_DOWN], { open }).resolved).toEqual([])
    expect(judged('HEALTH_OK', [], { open }).resolved).toEqual(WARNING)
  })

  test('an alert ends when Ceph has been removed, but not while it merely does not respond', () => {
    const resolved = (code: 'not-supported' | 'timeout') => {
      const cluster = { view: { errors: { ceph: { code, sentence: 'No.', at: NOW } } } }
      return evaluateCheck(cephHealth, { cluster, open: firing('PveCephWarning', 'home') }).resolved
    }
    expect([resolved('not-supported'), resolved('timeout')]).toEqual([WARNING, []])
  })

  test('if the node that is usually asked has no Ceph, another one is asked, but only if a storage uses Ceph', () => {
    const view = { errors: { ceph: { code: 'not-supported', sentence: 'No.', at: NOW } } } as const
    const cluster = { view, storages: [storage('pve1', 'pool', { pluginType: 'rbd' })] }
    const look = (answers: Record<string, unknown>, previous?: object, spec: CheckScenario['cluster'] = cluster) =>
      runReadingWithResponses(cephFallbackReading, answers, {
        clusters: [buildClusterModel(buildClusterViews(spec), NOW)],
        previous,
      })
    const answers = { '/nodes/pve2/ceph/status': { health: { status: 'HEALTH_ERR' } } }
    const value = look(answers).value as object
    expect(evaluateCheck(cephHealth, { cluster, readings: [[cephFallbackReading, '', value]] }).failing).toEqual([
      'PveCephError home',
    ])
    expect(evaluateCheck(cephHealth, { cluster, open: firing('PveCephError', 'home') }).resolved).toEqual([])
    expect(look(answers, value).asked).toEqual(Object.keys(answers))
    expect(look({}, look({}).value as object).asked).toEqual([])
    expect(look(answers, undefined, { view }).asked).toEqual([])
  })

  test('a failed request for the health is unwatched only if a storage uses Ceph, whatever the error says', () => {
    const view = { errors: { ceph: { code: 'server-error', sentence: 'Internal Server Error', at: NOW } } } as const
    const failing = (backend: object) =>
      evaluateCheck(cephHealth, {
        cluster: { view },
        readings: [[clusterSettingsReading, '', { storages: new Map([['pool', backend]]) }]],
      }).failing
    expect([{}, { cephPool: 'rbd' }].map(failing)).toEqual([[], ['PveUnwatched home']])
  })

  test('the check does not apply to a cluster without Ceph', () => {
    expect(evaluateCheck(cephHealth, { readings: [[cephFallbackReading, '', {}]] })).toMatchObject({
      failing: [],
      result: { state: 'not-applicable' },
    })
  })
})

test('the alert about a thin pool has the share of its metadata space that is free', () => {
  const pools = [{ name: 'pve/data', dataRatio: 0.1, metadataRatio: 0.85 }]
  const { observations } = evaluateCheck(thinPools, { readings: [[thinPoolsReading, 'pve1', pools]] })
  expect(observations[0]?.facts).toEqual({ freeRatio: 0.15 })
})
