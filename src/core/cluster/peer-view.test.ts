import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  ago,
  buildClusterViews,
  haStatus,
  lrm,
  NOW,
  storage,
  type TestClusterSpec,
  task,
  timedReading,
} from '../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from './model.ts'
import { buildPeerView } from './peer-view.ts'
import type { CephStatus, HaService } from './types.ts'

const hosts = ['pve1', 'pve2', 'pve3'].map((name, index) => ({ name, address: `10.0.0.${index + 1}` }))
const peers = (spec: TestClusterSpec = {}, own: readonly string[] = [], beside = {}) =>
  buildPeerView(buildClusterViews(spec), hosts, own, NOW, beside)

const without3 = { sees: ['pve1', 'pve2'] }
const dead3 = { pve1: without3, pve2: without3, pve3: { noReply: true } }
const service = (sid: string, node: string, state: string): HaService => ({ sid, node, state, requestState: 'started' })

describe('the cluster view for the guards', () => {
  it('the guards get no view until a node has reported its status', () => {
    expect(
      peers({ specs: { pve1: { noReply: true }, pve2: { noReply: true }, pve3: { noReply: true } } }),
    ).toBeUndefined()
  })

  it('the guards see a healthy cluster as quorate with all its members', () => {
    const word = (...seenBy: string[]) => ({ at: ago(5), quorate: true, seenBy })
    expect(peers()).toEqual({
      at: ago(5),
      quorate: true,
      nodes: ['pve1', 'pve2', 'pve3'],
      members: ['pve1', 'pve2', 'pve3'],
      fencedNodes: [],
      isHaUnused: true,
      costsQuorum: [],
      tasks: {},
      cleanStops: {},
      inMaintenance: [],
      watchdogHosts: [],
      boots: Object.fromEntries(['pve1', 'pve2', 'pve3'].map((node) => [node, { at: ago(500_005), readAt: ago(5) }])),
      size: 3,
      words: { pve1: word('pve2', 'pve3'), pve2: word('pve1', 'pve3'), pve3: word('pve1', 'pve2') },
    })
  })

  it('a dead node is not a member and costs no quorum, while each remaining node would', () => {
    expect(peers({ specs: dead3 })).toMatchObject({
      quorate: true,
      nodes: ['pve1', 'pve2', 'pve3'],
      members: ['pve1', 'pve2'],
      costsQuorum: ['pve1', 'pve2'],
      viewsDisagree: undefined,
    })
  })

  it('the guards see no members if no node has quorum', () => {
    const alone = { pve1: { sees: ['pve1'] }, pve2: { noReply: true }, pve3: { sees: ['pve3'], ageS: 2 } }
    expect(peers({ specs: alone })).toMatchObject({ quorate: false, members: [], at: ago(2), costsQuorum: [] })
  })

  it('hosts are matched by name and then by address, and hosts that are not nodes are omitted', () => {
    const others = [
      { name: 'PVE1', address: 'pve1.example' },
      { name: 'attic', address: '10.0.0.3' },
      { name: 'nas', address: '10.0.0.9' },
    ]
    expect(buildPeerView(buildClusterViews(), others, [], NOW)).toMatchObject({
      nodes: ['PVE1', 'attic'],
      members: ['PVE1', 'attic'],
    })
  })

  it('the host of one node is never assigned to another', () => {
    // The host has the name of one node and the address of another. The name wins, because a user chose it.
    expect(buildPeerView(buildClusterViews(), [{ name: 'pve1', address: '10.0.0.2' }], [], NOW)?.nodes).toEqual([
      'pve1',
    ])
  })
})

describe('HA activity', () => {
  it.each(['fence', 'recovery', 'migrate', 'relocate'])('a service in state %s makes HA busy', (state) => {
    expect(peers({ ha: { services: [service('vm:100', 'pve2', state)] } })?.haBusy).toContain('vm:100')
  })

  it.each(['started', 'stopped', 'error', 'freeze', 'ignored', 'request_stop'])(
    'a service in state %s does not make HA busy',
    (state) => {
      expect(peers({ ha: { services: [service('vm:100', 'pve2', state)] } })?.haBusy).toBeUndefined()
    },
  )

  it('the node whose failure HA is handling is reported as fenced', () => {
    const ha = {
      services: [service('vm:100', 'pve3', 'fence')],
      nodeStates: { pve1: 'online', pve2: 'online', pve3: 'fence' },
    }
    expect(peers({ specs: dead3, ha })).toMatchObject({
      fencedNodes: ['pve3'],
      haBusy: expect.stringContaining('pve3'),
    })
  })

  it('an online node is never reported as fenced', () => {
    expect(peers({ ha: { services: [service('vm:100', 'pve3', 'recovery')] } })?.fencedNodes).toEqual([])
  })

  it('a dead HA master that has not been replaced makes HA busy and is reported as fenced', () => {
    const ha = { services: [service('vm:100', 'pve1', 'started')], master: { node: 'pve3', timestampS: 1 } }
    expect(peers({ specs: dead3, ha })).toMatchObject({
      fencedNodes: ['pve3'],
      haBusy: 'HA is busy: the HA manager on pve3 is offline and no other node has taken over.',
    })
  })

  it('an unresponsive node does not make HA busy if there are no services', () => {
    expect(peers({ specs: dead3, ha: { nodeStates: { pve3: 'unknown' } } })?.haBusy).toBeUndefined()
  })

  it('an unreadable HA status counts as busy, but a version without HA does not', () => {
    const old = { view: { ha: timedReading(haStatus(['pve1']), 300) } }
    expect(peers(old)?.haBusy).toBe('The HA status was last read 5 min ago.')
    expect(peers({ view: { ha: undefined } })?.haBusy).toBe('The HA status has not been read yet.')
    const none = { ha: undefined, errors: { ha: { at: NOW, code: 'not-supported' as const, sentence: 'no' } } }
    expect(peers({ view: none })?.haBusy).toBeUndefined()
  })
})

describe('storage problems', () => {
  const nfs = (node: string, status: string) => storage(node, 'nfs', { status, shared: true })

  it('a shared storage blocks power cuts only if it is inactive on every node', () => {
    const gone = ['pve1', 'pve2', 'pve3'].map((node) => nfs(node, 'inactive'))
    expect(peers({ storages: gone })?.storageTrouble).toBe('Shared storage nfs is inactive on every node.')
    expect(peers({ storages: [nfs('pve1', 'available'), nfs('pve2', 'inactive')] })?.storageTrouble).toBeUndefined()
  })

  it('a local storage, or one without guests, does not block power cuts', () => {
    const iso = storage('pve1', 'iso', { status: 'inactive', shared: true, content: 'iso,backup' })
    expect(peers({ storages: [iso, storage('pve1', 'local', { status: 'inactive' })] })?.storageTrouble).toBeUndefined()
  })

  const ceph = (health: CephStatus['health'], ...checks: string[]) =>
    peers({ view: { ceph: timedReading({ health, checks }) } })?.storageTrouble
  it('Ceph blocks power cuts if data is unavailable, but not for a flag or the effects of a dead host', () => {
    expect(ceph('HEALTH_OK')).toBeUndefined()
    expect(ceph('HEALTH_WARN', 'OSDMAP_FLAGS: noout flag(s) set')).toBeUndefined()
    expect(ceph('HEALTH_WARN', 'OSD_DOWN: 2 osds down', 'OSD_HOST_DOWN: 1 host down', 'PG_DEGRADED: x')).toBeUndefined()
    expect(ceph('HEALTH_WARN', 'PG_AVAILABILITY: Reduced data availability')).toBe(
      'Ceph reports HEALTH_WARN: PG_AVAILABILITY: Reduced data availability.',
    )
    expect(ceph('HEALTH_ERR')).toBe('Ceph reports HEALTH_ERR.')
  })
})

describe('uninterruptible tasks', () => {
  it('an uninterruptible task is reported for the node on which it runs', () => {
    const tasks = [task('vzdump', 'pve1', '100'), task('qmigrate', 'pve1', '101'), task('aptupdate', 'pve2')]
    expect(peers({ tasks })?.tasks).toEqual({
      pve1: 'pve1 is running tasks that must not be interrupted: a backup (100) and a migration (101).',
    })
  })

  it('a finished task does not block power cuts', () => {
    expect(peers({ tasks: [task('vzdump', 'pve1', '100', { endS: 5, status: 'OK' })] })?.tasks).toEqual({})
  })

  it('the last known tasks of a dead node do not block power cuts', () => {
    expect(peers({ specs: dead3, tasks: [task('vzdump', 'pve3', '100')] })?.tasks).toEqual({})
  })

  it('a task that an isolated node still reports blocks power cuts', () => {
    const specs = { pve1: without3, pve2: without3, pve3: { sees: ['pve3'] } }
    expect(Object.keys(peers({ specs, tasks: [task('vzdump', 'pve3', '100')] })?.tasks ?? {})).toEqual(['pve3'])
  })
})

describe("maintenance, clean stops and the watchdog's own guest", () => {
  it('maintenance is detected from the HA manager or from the node’s LRM', () => {
    expect(peers({ ha: { nodeStates: { pve2: 'maintenance' } } })?.inMaintenance).toEqual(['pve2'])
    expect(peers({ ha: { lrms: [lrm('pve3', 'maintenance mode')] } })?.inMaintenance).toEqual(['pve3'])
  })

  it('unrequested maintenance counts as the start of a reboot, and ends with the boot grace period', () => {
    const rebooting = {
      maintenanceWanted: [],
      nodeStates: { pve1: 'online', pve2: 'online', pve3: 'maintenance' },
      lrms: [{ ...lrm('pve3', 'maintenance mode'), mode: 'maintenance' }],
    }
    expect(peers({ ha: rebooting })?.inMaintenance).toEqual(['pve3'])
    expect(peers({ specs: dead3, ha: rebooting })?.inMaintenance).toEqual([])
    const { nodes } = buildClusterModel(buildClusterViews({ specs: dead3, ha: rebooting }), NOW)
    expect(nodes.find(({ name }) => name === 'pve3')?.stopping).toBe('rebooting')
    expect(peers({ specs: dead3, ha: { ...rebooting, maintenanceWanted: ['pve3'] } })?.inMaintenance).toEqual(['pve3'])
  })

  it("the node of the watchdog's guest is reported as its host", () => {
    expect(peers({}, ['pve2'])?.watchdogHosts).toEqual(['pve2'])
  })

  it('a clean stop counts only while the node is gone', () => {
    const cleanStops = { pve3: { kind: 'shut-down' as const, at: NOW } }
    expect(peers({ specs: dead3 }, [], { cleanStops })?.cleanStops).toEqual(cleanStops)
    expect(peers({}, [], { cleanStops })?.cleanStops).toEqual({})
  })
})

describe('peer reports about a node', () => {
  const two = ['pve1', 'pve2']
  const votes = timedReading(two.map((node, index) => ({ node, nodeId: index + 1, votes: 1 })))
  const dead = { nodes: two, specs: { pve1: { sees: ['pve1'] }, pve2: { noReply: true } } }

  it("the peer report about a node never uses that node's own view", () => {
    const specs = { pve1: { sees: ['pve1'], ageS: 3 }, pve2: { sees: two, quorate: true, ageS: 9 } }
    expect(peers({ nodes: two, specs, view: { votes } })?.words?.pve2).toMatchObject({ quorate: false, seenBy: [] })
  })

  it('a peer report without quorum lists the votes that could form a quorum elsewhere', () => {
    const elsewhere = { neededVotes: 2, hosts: { pve2: 1 }, awayBefore: [], others: {} }
    expect(peers({ ...dead, view: { votes } })?.words?.pve2).toEqual({
      at: ago(5),
      quorate: false,
      seenBy: [],
      elsewhere,
    })
    const qdevice = timedReading({ state: 'failed' as const, words: 'Connect failed' })
    expect(peers({ ...dead, view: { votes, qdevice } })?.words?.pve2?.elsewhere).toEqual({
      ...elsewhere,
      others: { 'the QDevice': 1 },
    })
  })

  it('a peer report omits the votes elsewhere until the voters are known', () => {
    expect(peers(dead)?.words?.pve2?.elsewhere).toBeUndefined()
    expect(peers({ ...dead, view: { votes, qdevice: undefined } })?.words?.pve2?.elsewhere).toBeUndefined()
  })
})

describe('for any views', () => {
  const names = ['pve1', 'pve2', 'pve3']
  const spec = fc.record({
    sees: fc.subarray(names),
    quorate: fc.boolean(),
    ageS: fc.integer({ min: 0, max: 120 }),
    noReply: fc.boolean(),
  })
  const specs = fc.tuple(spec, spec, spec).map(([a, b, c]) => ({ pve1: a, pve2: b, pve3: c }))

  it('a host is a member only if the trusted view lists its node as online', async () => {
    await fc.assert(
      fc.property(specs, (each) => {
        const views = buildClusterViews({ specs: each })
        const result = buildPeerView(views, hosts, [], NOW)
        const { trustedNode } = buildClusterModel(views, NOW).viewComparison
        const seen = trustedNode === undefined ? [] : (each[trustedNode as 'pve1']?.sees ?? [])
        for (const member of result?.members ?? []) expect(seen).toContain(member)
        for (const host of result?.costsQuorum ?? []) expect(result?.members).toContain(host)
        for (const host of result?.fencedNodes ?? []) expect(result?.members).not.toContain(host)
      }),
    )
  })
})
