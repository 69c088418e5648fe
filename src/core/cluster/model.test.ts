import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import {
  ago,
  buildClusterViews,
  buildGuestConfig,
  guest,
  lrm,
  NOW,
  nodeStatus,
  storage,
  type TestClusterSpec,
  task,
  timedReading,
} from '../../../test/support/core/cluster/lab.ts'
import {
  activeAlertKeys,
  buildClusterFacts,
  evaluateClusterRules,
} from '../../../test/support/core/cluster/run-checks.ts'
import { readHa } from '../../clients/proxmox/reading/ha.ts'
import { readQDevice } from '../../clients/proxmox/reading/qdevice.ts'
import { readResources } from '../../clients/proxmox/reading/resources.ts'
import { readClusterStatus } from '../../clients/proxmox/reading/status.ts'
import { readVotes } from '../../clients/proxmox/reading/votes.ts'
import { type CleanStop, completedCleanStops, mergeCleanStops, updateCleanStopIndicators } from './clean-stops.ts'
import { buildClusterModel } from './model.ts'
import { parseTaskList } from './task-log.ts'
import type { ClusterViews, NodeView, TimedReading } from './types.ts'

const model = (spec: TestClusterSpec = {}) => buildClusterModel(buildClusterViews(spec), NOW)
const without3 = { sees: ['pve1', 'pve2'] }
const dead3 = { pve1: without3, pve2: without3, pve3: { noReply: true } }
const cutOff3 = { pve1: without3, pve2: without3, pve3: { sees: ['pve3'] } }
const node = (spec: TestClusterSpec, name: string) => model(spec).nodes.find((each) => each.name === name)
const running = (spec: TestClusterSpec) => model(spec).guests.map((each) => each.running)

describe('stale rows', () => {
  const guests = [guest(100, 'pve3')]

  it('the run state of a guest on an offline node is unknown', () => {
    expect(running({ specs: dead3, guests })).toEqual([undefined])
    expect(running({ specs: {}, guests })).toEqual([true])
  })

  it('the rows of a node without quorum are ignored while other nodes have quorum', () => {
    const recovered = [guest(100, 'pve1')]
    const specs = {
      ...cutOff3,
      pve3: { sees: ['pve3'], ageS: 1, view: { resources: timedReading({ guests, nodes: [], storages: [] }, 1) } },
    }
    expect(model({ specs, guests: recovered }).guests).toMatchObject([{ node: 'pve1', running: true }])
  })

  it('stale rows are shown but not trusted if no node has quorum', () => {
    const alone = Object.fromEntries(['pve1', 'pve2', 'pve3'].map((name) => [name, { sees: [name] }]))
    const { trusted, guests: shown, storages } = model({ specs: alone, guests, storages: [storage('pve1', 'local')] })
    expect({ trusted, running: shown[0]?.running, active: storages[0]?.active }).toEqual({ trusted: false })
    expect(shown).toHaveLength(1)
  })

  it('an offline node stays offline even if HA lists it as online', () => {
    expect(node({ specs: dead3 }, 'pve3')).toMatchObject({
      online: false,
      resourceRow: undefined,
      uptimeS: undefined,
      viewQuality: 'silent',
    })
  })
})

describe('the model', () => {
  it('the model merges the row, configuration and HA state of a guest', () => {
    const ha = { services: [{ sid: 'vm:100', node: 'pve1', state: 'started', requestState: 'started' }] }
    const configs = {
      'qemu/100': buildGuestConfig({
        order: 3,
        upS: 5,
        agent: true,
        watchdog: 'model=i6300esb',
        addresses: ['10.0.0.9'],
        storages: ['local'],
      }),
    }
    const dump = task('vzdump', 'pve2', '100', { endS: 50, status: 'WARNINGS: 1' })
    const [result] = model({ guests: [guest(100, 'pve1', { tags: ['web'] })], configs, ha, tasks: [dump] }).guests
    expect(result).toMatchObject({
      id: 'qemu/100',
      running: true,
      tags: ['web'],
      ha: { state: 'started', requestState: 'started' },
      onboot: true,
      order: 3,
      upS: 5,
      agent: true,
      watchdog: 'model=i6300esb',
      addresses: ['10.0.0.9'],
      needs: ['local'],
      lastGoodBackupS: 50,
    })
  })

  it("the model has each node's quorum cost, clock offset and data age", () => {
    const specs = {
      ...dead3,
      pve2: { ...without3, view: { own: timedReading(nodeStatus({ clockS: 103.5, clockOursS: 100 })) } },
    }
    expect(node({ specs }, 'pve2')).toMatchObject({
      costsQuorum: true,
      clockOffsetS: 3.5,
      viewQuality: 'fresh',
      hasResponded: true,
    })
    expect(node({ specs }, 'pve2')?.sectionAgesMs).toMatchObject({ status: 5000, node: 5000 })
    expect(node({ specs }, 'pve3')?.costsQuorum).toBeUndefined()
  })

  it('the QDevice counts as failed if one node has lost it', () => {
    const lost = { view: { qdevice: timedReading({ state: 'failed' as const, words: 'Connect failed' }) } }
    const specs = { pve2: lost }
    expect(
      model({ specs, view: { qdevice: timedReading({ state: 'connected', words: 'Connected' }) } }).qdevice,
    ).toMatchObject({ node: 'pve2' })
  })

  it('a node that reports no QDevice while another has one counts as having a dead daemon', () => {
    const one = { state: 'connected' as const, words: 'Connected', algorithm: 'Fifty-Fifty split', host: 'qnetd' }
    const dead = { pve2: { view: { qdevice: timedReading({ state: 'none' as const, words: 'none' }, 1) } } }
    const result = model({ nodes: ['pve1', 'pve2'], specs: dead, view: { qdevice: timedReading(one) } })
    expect(result.qdevice).toMatchObject({ node: 'pve2', value: { state: 'failed', host: 'qnetd' } })
    expect(result.margin).toMatchObject({ qdevice: 'failed', expectedVotes: 3, presentVotes: 2, survivesFailures: 0 })
  })

  it('a QDevice that was just removed counts as removed, even before every node has been polled', () => {
    const since = (seconds: number) => ({ since: { qdevice: ago(seconds) } })
    const before = timedReading({ state: 'connected' as const, words: 'Connected' }, 50)
    const after = { ...timedReading({ state: 'none' as const, words: 'none' }, 3), ...since(3) }
    const specs = { pve2: { view: { qdevice: after } } }
    expect(model({ specs, view: { qdevice: before } }).qdevice?.value.state).toBe('none')
    // The node still has a QDevice at the next poll, so the other node's daemon is dead.
    const still = timedReading({ state: 'connected' as const, words: 'Connected' }, 1)
    const later = { pve2: { view: { qdevice: { ...after, ...since(63) } } } }
    expect(model({ specs: later, view: { qdevice: still } }).qdevice?.value.state).toBe('failed')
  })

  it("a node's own storage report is preferred, with the cluster's rows as the fallback", () => {
    const own = {
      storage: 'nfs',
      type: 'nfs',
      content: 'images',
      enabled: true,
      active: false,
      shared: true,
      usedBytes: 0,
      totalBytes: 0,
    }
    const specs = { pve1: { view: { storage: timedReading([own, { ...own, storage: 'off', enabled: false }]) } } }
    const rows = [storage('pve1', 'nfs'), storage('pve1', 'off'), storage('pve2', 'nfs')]
    expect(model({ specs, storages: rows }).storages).toMatchObject([
      { node: 'pve1', storage: 'nfs', active: false, totalBytes: 100 },
      { node: 'pve2', storage: 'nfs', active: true },
    ])
  })

  it('the model has the age of each section', () => {
    const { sections } = model({ view: { ceph: undefined, ha: undefined } })
    expect(sections.resources).toEqual({ node: 'pve1', ageMs: 5000, fresh: true })
    expect(sections.ha).toEqual({ fresh: false })
  })
})

describe('a clean stop', () => {
  const signs = (spec: TestClusterSpec, before = {}, now = NOW) =>
    updateCleanStopIndicators(before, buildClusterModel(buildClusterViews({ ...spec, now }), now))
  const going = (state: string) => signs({ ha: { lrms: [lrm('pve3', state)] } })

  it.each([
    ['restart mode', 'rebooting'],
    ['shutdown mode', 'shut-down'],
  ] as const)('a clean stop is detected from the %s of the LRM', (state, kind) => {
    const before = going(state)
    expect(completedCleanStops(before)).toEqual({})
    expect(completedCleanStops(signs({ specs: dead3 }, before))).toEqual({ pve3: { kind, at: NOW } })
  })

  it('a clean stop ends when the node is back', () => {
    const gone = signs({ specs: dead3 }, going('restart mode'))
    expect(signs({}, gone)).toEqual({})
  })

  it('a stopall task suggests a reboot, and is forgotten if the node stays up', () => {
    const before = signs({ tasks: [task('stopall', 'pve3')] })
    expect(completedCleanStops(signs({ specs: dead3 }, before))).toEqual({
      pve3: { kind: 'rebooting', isAssumed: true, at: NOW },
    })
    const late = { ...NOW, monoMs: NOW.monoMs + 301_000, wallMs: NOW.wallMs + 301_000 }
    expect(signs({}, before, late)).toEqual({})
  })

  it('a clean stop of an offline node is detected from its last LRM mode, however late that is read', () => {
    const wrote = (mode: string, wanted: string[] = []) =>
      signs({ specs: dead3, ha: { lrms: [{ ...lrm('pve3', 'idle', true), mode }], maintenanceWanted: wanted } })
    expect(wrote('shutdown')).toEqual({ pve3: { kind: 'shut-down', at: NOW, isDown: true } })
    expect(wrote('restart')).toMatchObject({ pve3: { kind: 'rebooting' } })
    expect(wrote('maintenance')).toMatchObject({ pve3: { kind: 'rebooting' } })
    expect(wrote('maintenance', ['pve3'])).toEqual({})
    expect(wrote('active')).toEqual({})
  })

  it('the LRM mode takes precedence over a guess from a corosync leave message', () => {
    const sign: Record<string, CleanStop> = { pve3: { kind: 'rebooting', at: NOW } }
    const goodbye: typeof sign = { pve3: { kind: 'shut-down', at: NOW, isGuess: true } }
    expect(mergeCleanStops(sign, goodbye)).toEqual(sign)
    expect(mergeCleanStops({}, goodbye)).toEqual(goodbye)
    expect(mergeCleanStops<CleanStop>(sign, { pve3: { kind: 'shut-down', at: NOW } }).pve3?.kind).toBe('shut-down')
  })

  it('the last known activity of a dead node does not count as a clean stop', () => {
    expect(signs({ specs: dead3, ha: { lrms: [lrm('pve3', 'restart mode', true)] } })).toEqual({})
    expect(signs({ specs: dead3, ha: { lrms: [lrm('pve3', 'restart mode')] } })).toEqual({})
  })
})

describe('the recorded cluster', () => {
  const FIXTURES = new URL('../../../test/fixtures/pve/responses/', import.meta.url)
  const answer = (kind: string, path: string): unknown =>
    JSON.parse(readFileSync(new URL(`${kind}/${path}.json`, FIXTURES), 'utf8')).data

  function recorded(kind: 'healthy' | 'nodedown'): ClusterViews {
    const put = <T>(value: T | undefined): TimedReading<T> => ({ at: ago(3), value: value as T })
    const view: NodeView = {
      node: 'pve1',
      endpoint: 'https://10.99.0.1:8006',
      status: put(readClusterStatus(answer(kind, 'cluster_status'))),
      votes: put(readVotes(answer('healthy', 'cluster_config_nodes'))),
      qdevice: put(readQDevice(answer(kind, 'cluster_config_qdevice'))),
      ha: put(readHa(answer(kind, 'cluster_ha_status_current'), undefined)),
      resources: put(readResources(answer(kind, 'cluster_resources'))),
      tasks: put(parseTaskList(answer(kind, 'cluster_tasks'))),
      errors: {},
    }
    return { cluster: 'home', ownName: 'lab', views: { pve1: view }, unreached: {} }
  }

  it('the recorded cluster has a margin of two with its QDevice, and each guest is on its node', () => {
    const result = buildClusterModel(recorded('healthy'), NOW)
    expect(result.margin).toMatchObject({ expectedVotes: 5, neededVotes: 3, presentVotes: 5, survivesFailures: 2 })
    expect(result.guests.map(({ id, node: where, running: runs, ha }) => [id, where, runs, ha?.state])).toEqual([
      ['qemu/100', 'pve1', true, 'error'],
      ['qemu/101', 'pve2', true, undefined],
      ['qemu/102', 'pve1', true, undefined],
      ['qemu/103', 'pve2', true, 'started'],
    ])
  })

  it('the recorded cluster has a smaller margin without one node, which is offline although HA lists it as online', () => {
    const result = buildClusterModel(recorded('nodedown'), NOW)
    expect(result.margin).toMatchObject({ presentVotes: 4, survivesFailures: 1 })
    expect(result.nodes.map(({ name, online }) => [name, online])).toEqual([
      ['pve1', true],
      ['pve2', true],
      ['pve3', false],
    ])
    const alerts = activeAlertKeys(evaluateClusterRules(buildClusterFacts(recorded('nodedown')), []).findings)
    expect(alerts).toContain('PveNodeOffline home/pve3')
    expect(alerts).not.toContain('PveMarginZero home')
  })
})
