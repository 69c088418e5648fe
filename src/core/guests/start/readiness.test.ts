import { expect, test } from 'vitest'
import { buildClusterViews, buildGuestConfig, guest, NOW, NOW_S } from '../../../../test/support/core/cluster/lab.ts'
import { recordLookalikes } from '../../cluster/lookalikes.ts'
import { buildClusterModel } from '../../cluster/model.ts'
import { toPowerPlanCluster } from '../../ups/site.ts'
import { findUnreadiness, listRivals, listUnreadiness } from './readiness.ts'

/** Builds a cluster in which VM 101 on pve2 is a copy of VM 100 on pve1. */
function withCopy(original: object, copy: object) {
  const config = buildGuestConfig({ macs: ['bc:24:11:00:00:01'] })
  const guests = [guest(100, 'pve1', original), guest(101, 'pve2', copy)]
  return buildClusterModel(buildClusterViews({ guests, configs: { 'qemu/100': config, 'qemu/101': config } }), NOW)
}

function findReason(state: string, runs = {}) {
  const model = withCopy({ status: 'stopped' }, { status: 'stopped' })
  return findUnreadiness(model.guests[0], model, { runs, nodeRuns: { pve1: { boots: [{ state, atS: NOW_S }] } } })?.code
}

test('a guest is ready only once startall has ended', () => {
  expect(['running', 'stopped', 'ended'].map((state) => findReason(state))).toEqual([
    'node-not-ready',
    'startall-stopped',
    undefined,
  ])
})

test('a copy that has just been started is a rival, although it is still listed as stopped', () => {
  const copy = { stop: { cause: 'person', atS: NOW_S - 900 }, task: { kind: 'start', endS: NOW_S } }
  expect(findReason('ended', { 'qemu/101': copy })).toBe('copy')
})

test.each([
  [60, []],
  [400, ['qemu/101']],
])('a copy that has run for %i s on another node gives the original the lookalikes %j', (uptimeS, lookalikes) => {
  const runs = { 'qemu/100': { upMs: 0 }, 'qemu/101': { upMs: 0 } }
  expect(recordLookalikes(runs, withCopy({ uptimeS: 9_000 }, { uptimeS }))['qemu/100'].lookalikes).toEqual(lookalikes)
})

const BOOTED = { pve1: { boots: [{ state: 'ended', atS: NOW_S }], absentStorages: {} } }

test.each([
  ['pve1', 'device'],
  ['pve2', undefined],
])('a guest on %s that uses the same device address gives one on pve1 the reason %s', (node, code) => {
  const config = buildGuestConfig({ devices: ['pci 01:00'] })
  const guests = [guest(100, 'pve1', { status: 'stopped', memoryMaxBytes: 0 }), guest(101, node)]
  const views = buildClusterViews({ guests, configs: { 'qemu/100': config, 'qemu/101': config } })
  const model = buildClusterModel(views, NOW)
  expect(findUnreadiness(model.guests[0], model, { runs: {}, nodeRuns: BOOTED })?.code).toBe(code)
})

test('a guest waits while the configuration of a running guest is unknown', () => {
  const guests = [guest(100, 'pve1', { status: 'stopped' }), guest(101, 'pve2')]
  const model = buildClusterModel(buildClusterViews({ guests, configs: { 'qemu/100': buildGuestConfig({}) } }), NOW)
  expect(findUnreadiness(model.guests[0], model, { runs: {}, nodeRuns: BOOTED })?.code).toBe('unread')
})

test('a guest that startall has just started is not started again while it is still listed as stopped', () => {
  expect(findReason('ended', { 'qemu/100': { task: { kind: 'start', endS: NOW_S } } })).toBe('starting')
})

test.each([
  ['stopped', undefined],
  ['running', 120_000],
])('if the guest with "Start at boot" is %s, an unseen startall has a patience of %s ms', (status, patienceMs) => {
  const guests = [guest(100, 'pve1', { status: 'stopped' }), guest(101, 'pve1', { status })]
  const configs = { 'qemu/100': buildGuestConfig({ onboot: false }), 'qemu/101': buildGuestConfig({ onboot: true }) }
  const model = buildClusterModel(buildClusterViews({ guests, configs }), NOW)
  const [reason] = listUnreadiness(model.guests[0], model, { runs: {}, nodeRuns: {} })
  expect(reason).toMatchObject({ code: 'no-startall', patienceMs })
  const nodeRuns = { pve1: { boots: [{ state: 'running', atS: NOW_S }] } }
  const [whileRunning] = listUnreadiness(model.guests[0], model, { runs: {}, nodeRuns })
  expect(whileRunning.patienceMs).toBe(patienceMs)
})

test.each([
  [9, {}, 'mount'],
  [10, {}, undefined],
  [10, { onboot: false }, 'mount'],
  [10, { type: 'qemu' }, 'mount'],
  [10, { hostPaths: ['/mnt'] }, 'mount'],
  [10, { hostPaths: ['/mnt/data', '/mnt/pve/media/films'] }, 'mount'],
])('after %i minutes without a share, a container that differs by %j has the reason %s', (minutes, fields, code) => {
  const cluster = withCopy({ status: 'stopped' }, { status: 'stopped' })
  const model = { ...cluster, storages: [{ storage: 'media', node: 'pve1', enabled: true, active: false }] }
  const container = { ...model.guests[0], type: 'lxc', onboot: true, hostPaths: ['/mnt/data'], ...fields }
  const runs = { [container.id]: { stop: { cause: 'boot-start', atS: NOW_S - minutes * 60 } } }
  const facts = { runs, nodeRuns: BOOTED, dependencies: { services: [] } }
  expect(findUnreadiness(container, model, facts)?.code).toBe(code)
})

test.each([
  [[100, 101], 20 * 60_000],
  [[100], undefined],
])('a guest that ran with %j waits %s ms for a startall that hangs before VM 101', (companions, patienceMs) => {
  const guests = [100, 101].map((vmid) => guest(vmid, 'pve1', { status: 'stopped' }))
  const configs = { 'qemu/100': buildGuestConfig({ onboot: false }), 'qemu/101': buildGuestConfig({ onboot: true }) }
  const model = buildClusterModel(buildClusterViews({ guests, configs }), NOW)
  const runs = { 'qemu/100': { node: 'pve1', companions } }
  const nodeRuns = { pve1: { boots: [{ state: 'running', atS: NOW_S }] } }
  const [reason] = listUnreadiness(model.guests[0], model, { runs, nodeRuns })
  expect(reason).toMatchObject({ code: 'node-not-ready', patienceMs })
})

test('a repair still waits for an unseen startall after an hour', () => {
  const model = withCopy({ status: 'stopped' }, { status: 'stopped' })
  const runs = { 'qemu/100': { stop: { cause: 'node-failure', atS: NOW_S - 3_600 } } }
  expect(findUnreadiness(model.guests[0], model, { runs, nodeRuns: {} })?.code).toBe('no-startall')
})

test.each([
  [300, 0],
  [1, 299],
])('if %i of 300 copies run, no pairs are recorded, and the first has %i rivals', (runningCount, rivalCount) => {
  const rows = Array.from({ length: 300 }, (_, index) => guest(100 + index, 'pve1'))
  const configs = Object.fromEntries(rows.map(({ id }) => [id, buildGuestConfig({ macs: ['bc:24:11:00:00:01'] })]))
  const model = buildClusterModel(buildClusterViews({ guests: rows, configs }), NOW)
  const running = model.guests.slice(0, runningCount)
  const runs = recordLookalikes(Object.fromEntries(running.map(({ id }) => [id, { upMs: 0 }])), model)
  expect(Object.values(runs).flatMap(({ lookalikes = [] }) => lookalikes).length).toBe(0)
  expect(listRivals(running[0], model.guests, runs)).toHaveLength(rivalCount)
  expect(recordLookalikes(runs, model)).toBe(runs)
})

test('a configuration that cannot be read is awaited for two minutes', () => {
  const model = withCopy({ status: 'stopped' }, { status: 'stopped' })
  const reasons = listUnreadiness({ ...model.guests[0], onboot: undefined }, model, { runs: {}, nodeRuns: BOOTED })
  expect(reasons).toMatchObject([{ code: 'unread', patienceMs: 120_000 }])
})

const GIB = 2 ** 30

test.each([
  ['the newcomers fit into what was free', undefined, {}],
  ['they fit only one at a time', 'memory', { freeBytes: 1.5 * GIB }],
  ['only the free memory of another node is known', 'memory', { node: 'pve2' }],
  ['it did not run when that was measured', 'memory', { guests: [] }],
  ['it has stopped since', 'memory', { endedAt: { wallMs: 1 } }],
  ['it was killed for memory', 'memory', { cause: 'oom' }],
])('after a power failure, if %s, a guest on a full node has the reason %s', (_, code, changes) => {
  const { endedAt, cause = 'power-failure', ...measured } = changes
  const newcomers = [101, 102].map((vmid) => guest(vmid, 'pve1', { memoryBytes: 1, memoryMaxBytes: GIB }))
  const guests = [guest(100, 'pve1', { status: 'stopped', memoryMaxBytes: 1_000 * GIB }), ...newcomers]
  const model = buildClusterModel(buildClusterViews({ guests }), NOW)
  const headroom = [{ cluster: model.cluster, node: 'pve1', freeBytes: 2 * GIB, guests: ['qemu/100'], ...measured }]
  const runs = { 'qemu/100': { stoppedMs: 2, stop: { cause } } }
  const reasons = listUnreadiness(model.guests[0], model, { runs, nodeRuns: BOOTED, outage: { headroom, endedAt } })
  expect(reasons.find((reason) => reason.code === 'memory')?.code).toBe(code)
})

test.each([
  ['is unknown', { running: undefined }],
  ['is from before the boot', { running: true, row: { uptimeS: 1e9 } }],
])('the plan checks the readiness of a guest whose status %s', (_, fields) => {
  const cluster = withCopy({}, { status: 'running' })
  const nodes = cluster.nodes.with(0, { ...cluster.nodes[0], own: undefined, resourceRow: { uptimeS: 30 } })
  const model = { ...cluster, nodes, guests: cluster.guests.with(0, { ...cluster.guests[0], ...fields }) }
  const [planned] = toPowerPlanCluster(model, (node) => node, undefined, { runs: {}, nodeRuns: {} }).guests
  expect(planned).toMatchObject({ running: undefined, rivals: ['qemu/101'] })
  expect(planned.unreadiness.map(({ code }) => code)).toEqual(['no-startall', 'copy'])
})
