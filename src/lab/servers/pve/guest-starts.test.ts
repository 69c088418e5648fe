import { expect, test } from 'vitest'
import type { GuestSpec } from '../../world/cluster/spec.ts'
import { stepCluster } from '../../world/cluster/step.ts'
import { type Action, advanceTo, applyLabAction, createWorld, homeLabWithCluster } from '../../world/index.ts'
import { ResultWithExtraFields } from './api-call.ts'
import { NO_PVE_FAULTS } from './faults.ts'
import { NodeWallClock } from './node-wall-clock.ts'
import { ALL_PRIVILEGES, DEFAULT_PVE_DELAYS } from './options.ts'
import { findRoute } from './routes.ts'

/** Builds a cluster with the given guests on pve2, numbered from 100. pve1 answers the cluster-wide requests. */
function siteWith(...specs: Partial<GuestSpec>[]) {
  const home = homeLabWithCluster()
  const guests = specs.map((spec, index) => ({ vmid: 100 + index, name: `vm${index}`, node: 'pve2', ...spec }))
  const world = createWorld({
    ...home,
    clusters: [{ ...home.clusters![0]!, guests, replications: [], backupJobs: [] }],
  })
  const cluster = world.clusters[0]!
  const caller = { user: 'anna@pve', tokenId: 'script', grants: { '/': ALL_PRIVILEGES } }
  const context = {
    world,
    cluster,
    caller,
    version: cluster.version,
    delays: DEFAULT_PVE_DELAYS,
    faults: NO_PVE_FAULTS,
  }
  const call = (method: string, path: string, form = {}) => {
    const isLocal = !path.startsWith('/')
    const route = findRoute(method, isLocal ? `/nodes/pve2/${path}` : path)!
    const parameters = { ...form, ...route.pathParameters }
    const node = cluster.nodes[isLocal ? 1 : 0]!
    const result = route.handler({ ...context, node, parameters, wallClock: new NodeWallClock(0, 0, 1) })
    stepCluster(world, cluster)
    return result instanceof ResultWithExtraFields ? result.data : result
  }
  const pass = (seconds: number) => advanceTo(world, world.nowMs + seconds * 1000)
  const act = (action: Action) => expect(applyLabAction(world, action)).toMatchObject({ ok: true })
  const waitForBoot = () => {
    while (!cluster.nodes[1]!.running) pass(1)
  }
  pass(60)
  return {
    ...{ world, caller, call, pass, act, waitForBoot },
    crash() {
      act({ kind: 'hold-power-button', host: 'pve2' })
      act({ kind: 'press-power-button', host: 'pve2' })
      waitForBoot()
    },
    running: () => cluster.guests.filter(({ running }) => running).map(({ vmid }) => vmid),
    tasks: () => call('GET', 'tasks').toReversed(),
    log: (upid: string) => call('GET', `tasks/${upid}/log`).map(({ t }) => t),
  }
}

test('an HA service in error accepts only disabled, and can be started a few seconds later', () => {
  const site = siteWith({ ha: 'started', lock: 'snapshot' })
  const request = (state: string) => site.call('PUT', '/cluster/ha/resources/vm:100', { state })
  const status = () => site.call('GET', '/cluster/ha/status/current').at(-1).state
  site.act({ kind: 'guest-stop', guest: '100' })
  site.pass(60)
  expect(site.tasks()).toMatchObject([{ type: 'qmstart', user: 'root@pam', status: 'VM is locked (snapshot)' }])
  site.act({ kind: 'guest-unlock', guest: '100' })
  for (const state of ['started', 'stopped', 'ignored']) expect(() => request(state)).toThrow('in error state')
  expect(site.log(site.call('POST', 'qemu/100/status/start'))).toEqual([
    'Requesting HA start for VM 100',
    "service 'vm:100' in error state, must be disabled and fixed first",
    "TASK ERROR: command 'ha-manager set vm:100 --state started' failed: exit code 255",
  ])
  request('disabled')
  expect(status()).toBe('clearing error flag')
  expect(() => request('started')).toThrow('in error state')
  site.pass(3)
  expect(status()).toBe('disabled')
  request('started')
  site.pass(20)
  expect(site.running()).toEqual([100])
})

test('startall needs the privilege on each guest, and removes the backup locks of guests that it does not start', () => {
  const site = siteWith({ running: false }, { running: false, lock: 'backup' })
  site.caller.grants = { '/vms/100': ['VM.PowerMgmt'] }
  expect(() => site.call('POST', 'startall')).toThrow('(/, VM.PowerMgmt)')
  expect(() => site.call('POST', 'startall', { vms: '100,101' })).toThrow('(/vms/101, VM.PowerMgmt)')
  const upid = site.call('POST', 'startall', { vms: '100' })
  site.pass(30)
  expect(site.log(upid)).toEqual(["removed left over backup lock from '101'!", 'TASK OK'])
  expect(site.running()).toEqual([])
})

test('a forced startall waits for quorum, and follows the start order and its delays', () => {
  const site = siteWith({ running: false }, { running: false, startup: 'order=1,up=60' })
  site.act({ kind: 'partition', host: 'pve2' })
  site.pass(30)
  site.call('POST', 'startall', { vms: '100,101', force: '1' })
  site.pass(30)
  expect(site.running()).toEqual([])
  site.act({ kind: 'rejoin', host: 'pve2' })
  site.pass(60)
  expect(site.running()).toEqual([101])
  site.pass(30)
  expect(site.running()).toEqual([100, 101])
})

test('startall leaves the lock of a running backup, and ends OK although the start fails', () => {
  const site = siteWith({ running: false, onboot: true })
  site.act({ kind: 'backup-start', guest: '100' })
  const upid = site.call('POST', 'startall')
  site.pass(30)
  expect(site.log(upid)).toEqual([
    'trying to acquire lock...',
    'Starting VM 100',
    'Starting VM 100 failed: VM is locked (backup)',
    'TASK OK',
  ])
})

test('after a crash, an interrupted task ends at the boot, and only backup locks are removed', () => {
  const site = siteWith({ onboot: true }, { onboot: true, lock: 'snapshot' })
  site.act({ kind: 'backup-start', guest: '100' })
  site.crash()
  const endtime = site.world.nowMs / 1000
  site.pass(60)
  expect(site.tasks()).toMatchObject([
    { type: 'vzdump', status: 'unexpected status', endtime },
    { type: 'startall', status: 'OK' },
    { id: '100', status: 'OK' },
    { id: '101', status: 'VM is locked (snapshot)' },
  ])
  expect(() => site.call('POST', 'qemu/101/status/start', { skiplock: '1' })).toThrow('verification failed')
})

test('a reboot aborts a running backup, which releases its lock', () => {
  const site = siteWith({})
  site.act({ kind: 'backup-start', guest: '100' })
  site.act({ kind: 'reboot', host: 'pve2' })
  expect(site.tasks()[0]).toMatchObject({ type: 'vzdump', status: 'interrupted by signal' })
  expect(site.call('GET', 'qemu/100/config').lock).toBeUndefined()
})

test('just after a boot, the cluster still reports a lost guest as running, but its node does not', () => {
  const site = siteWith({})
  const statuses = () => [site.call('GET', '/cluster/resources')[0].status, site.call('GET', 'qemu')[0].status]
  site.crash()
  site.pass(10)
  expect(statuses()).toEqual(['running', 'stopped'])
  site.pass(10)
  expect(statuses()).toEqual(['stopped', 'stopped'])
})

test("a token's start leaves one task, and a reboot stops guests as root inside stopall, and HA's after it", () => {
  const site = siteWith({ running: false, shutdownMs: 8_000 }, { ha: 'started' })
  site.call('POST', 'qemu/100/status/start')
  site.pass(10)
  site.act({ kind: 'reboot', host: 'pve2' })
  site.pass(10)
  expect(site.tasks()).toMatchObject([
    { type: 'qmstart', user: 'anna@pve', tokenid: 'script' },
    { type: 'stopall', user: 'root@pam', starttime: 70, endtime: 78 },
    { type: 'qmshutdown', id: '100', user: 'root@pam', starttime: 70, endtime: 78 },
    { type: 'qmshutdown', id: '101', user: 'root@pam', starttime: 79 },
  ])
})

test("a shutdown just before a hang is only in the node's own task list, which may be unreadable", () => {
  const site = siteWith({})
  site.act({ kind: 'guest-shutdown', guest: '100' })
  site.pass(1)
  site.act({ kind: 'hang', host: 'pve2' })
  site.pass(60)
  expect(site.call('GET', '/cluster/tasks')).toEqual([])
  site.crash()
  expect(site.tasks()).toMatchObject([{ type: 'qmshutdown', status: 'OK' }])
  site.act({ kind: 'task-log-fail', host: 'pve2' })
  expect(site.tasks).toThrow('unable to open')
})

test("a node's used memory follows its guests, and a start without room gets the largest other guest killed", () => {
  const site = siteWith({ memoryMiB: 2048 }, {}, { memoryMiB: 4096 })
  const usedBytes = () => site.call('GET', 'status').memory.used
  const before = usedBytes()
  site.act({ kind: 'guest-oom', guest: '100' })
  expect(before - usedBytes()).toBe(1024 ** 3)
  site.act({ kind: 'memory-tight', host: 'pve2' })
  site.call('POST', 'qemu/100/status/start')
  site.pass(10)
  expect(site.running()).toEqual([100, 101])
  expect(JSON.stringify(site.call('GET', 'journal'))).toContain('task_memcg=/qemu.slice/102.scope')
})

test.each<[Action, Action]>([
  [
    { kind: 'storage-full', storage: 'nas' },
    { kind: 'storage-freed', storage: 'nas' },
  ],
  [
    { kind: 'hang', host: 'nas' },
    { kind: 'heal', host: 'nas' },
  ],
])('a VM with an I/O error pauses again if it is resumed during %o', (fault, repair) => {
  const site = siteWith({ storage: 'nas' })
  const resume = () => [
    ...site.log(site.call('POST', 'qemu/100/status/resume')),
    site.call('GET', 'qemu/100/status/current').qmpstatus,
  ]
  site.act(fault)
  site.act({ kind: 'guest-freeze', guest: '100' })
  expect(resume()).toEqual(['TASK OK', 'io-error'])
  site.act(repair)
  expect(resume()).toEqual(['TASK OK', 'running'])
})

test('Proxmox refuses a start if the PCI device is in use, but starts a copy with the same USB device', () => {
  const [hostpci0, usb0] = ['0000:02:00.0', 'host=1a86:55d4']
  const site = siteWith(
    { devices: { hostpci0, usb0 } },
    { running: false, devices: { hostpci0 } },
    { running: false, devices: { usb0 }, copyOf: 100 },
  )
  const { net0, smbios1 } = site.call('GET', 'qemu/100/config')
  expect(site.call('GET', 'qemu/102/config')).toMatchObject({ net0, smbios1, usb0 })
  site.call('POST', 'startall', { force: '1' })
  site.pass(30)
  expect(site.running()).toEqual([100, 102])
})

test('the uptime of a VM is that of its QEMU process, which a live migration replaces', () => {
  const site = siteWith({})
  site.act({ kind: 'migrate', guest: '100', to: 'pve3' })
  site.pass(30)
  expect(site.call('GET', '/cluster/resources', { type: 'vm' })).toMatchObject([{ node: 'pve3', uptime: 30 }])
})
