import { expect, test } from 'vitest'
import { siteWith } from '../../../../test/support/emulators/pve/guest-site.ts'
import type { Action } from '../../world/index.ts'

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
    { id: '100', status: 'OK' },
    { id: '101', status: 'VM is locked (snapshot)' },
    { type: 'startall', status: 'OK' },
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

test('a node that reboots waits for a guest of HA, which runs until its own task after stopall has ended', () => {
  const site = siteWith({ shutdownMs: 8_000 }, { ha: 'started', shutdownMs: 60_000 })
  site.act({ kind: 'reboot', host: 'pve2' })
  site.pass(65)
  expect(site.call('GET', 'qemu').map(({ status }) => status)).toEqual(['stopped', 'running'])
  site.pass(5)
  expect(site.tasks()).toMatchObject([
    { type: 'stopall', starttime: 60, endtime: 68 },
    { type: 'qmshutdown', id: '100', starttime: 60, endtime: 68 },
    { type: 'qmshutdown', id: '101', starttime: 69, endtime: 129 },
  ])
})

test('a shutdown just before a hang is in no task list until the node boots, and its own list may be unreadable', () => {
  const site = siteWith({})
  site.act({ kind: 'guest-shutdown', guest: '100' })
  site.pass(1)
  site.act({ kind: 'hang', host: 'pve2' })
  site.pass(60)
  expect(site.call('GET', '/cluster/tasks')).toEqual([])
  site.crash()
  site.pass(8)
  expect(site.tasks()).toEqual([])
  expect(site.call('GET', '/cluster/tasks')).toMatchObject([{ type: 'qmshutdown', status: 'OK' }])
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

const binding = (source: string) => ({ type: 'lxc', running: false, devices: { mp0: `${source},mp=/media` } }) as const

test.each(['/mnt/pve/nas', '/mnt/films', '/srv/films'])('without its share, %s is empty and has no folders', (path) => {
  const site = siteWith(binding(path), binding(`${path}/new`), binding(`${path}2`), binding(path))
  site.act({ kind: 'hang', host: 'nas' })
  const upids = [100, 101, 102].map((vmid) => site.call('POST', `lxc/${vmid}/status/start`))
  site.pass(10)
  expect(site.running()).toEqual([100, 102])
  expect(site.log(upids[1]).slice(2)).toEqual([
    '__lxc_start: 2039 Failed to initialize container "101"',
    "TASK ERROR: startup for container '101' failed",
  ])
  site.act({ kind: 'heal', host: 'nas' })
  site.call('POST', 'startall', { force: '1' })
  site.pass(30)
  expect(site.running()).toEqual([100, 101, 102, 103])
  expect(site.cluster.harmfulStarts).toMatchObject([{ harm: 'empty-mount', guest: 'vm0', user: 'anna@pve!script' }])
})

test('the storage configuration has paths, but not the server behind a mounted directory', () => {
  const [local, nas, films] = siteWith().call('GET', '/storage')
  expect([local, nas]).toMatchObject([{ path: '/var/lib/vz' }, { path: '/mnt/pve/nas', server: 'nas' }])
  expect(films).toEqual({
    storage: 'films',
    type: 'dir',
    content: local.content,
    path: '/mnt/films',
    is_mountpoint: '1',
  })
})

test('the API shows what a guest uses, and that a VM with a PCI device holds all of its memory', () => {
  const site = siteWith({}, { hasPassthrough: true }, { type: 'lxc', usedMemoryMiB: 64 })
  site.act({ kind: 'guest-memory', guest: '100', usedMiB: 500 })
  const rows = site.call('GET', '/cluster/resources', { type: 'vm' })
  expect(rows.map(({ mem }) => mem / 1024 ** 2)).toEqual([500, 256, 64])
  expect(rows.map(({ memhost }) => memhost / 1024 ** 2)).toEqual([500, 512, 0])
})

test('a start beyond the physical memory kills the guest that holds the most, and is recorded', () => {
  const site = siteWith(
    { memoryMiB: 20_000, usedMemoryMiB: 1_000 },
    { memoryMiB: 16_000, usedMemoryMiB: 16_000 },
    { memoryMiB: 16_000, hasPassthrough: true, running: false },
  )
  site.call('POST', 'qemu/102/status/start')
  site.pass(10)
  expect(site.running()).toEqual([100, 102])
  expect(site.cluster.harmfulStarts).toMatchObject([{ guest: 'vm2', victim: 'vm1', user: 'anna@pve!script' }])
})

test('a guest that is the largest when the memory runs out is killed itself', () => {
  const site = siteWith({}, { memoryMiB: 32_000 })
  site.act({ kind: 'guest-memory', guest: '101', usedMiB: 32_000 })
  expect(site.running()).toEqual([100])
})

test('a container with a bind mount cannot be migrated', () => {
  const site = siteWith(binding('/mnt/pve/nas'))
  const upid = site.call('POST', 'lxc/100/migrate', { target: 'pve3' })
  site.pass(60)
  expect(site.log(upid).join()).toContain("cannot migrate local bind mount point 'mp0'")
})

test('a pause and a cancelled start leave their tasks', () => {
  const site = siteWith({}, { running: false })
  site.act({ kind: 'guest-pause', guest: '100' })
  site.call('POST', 'qemu/101/status/start')
  site.act({ kind: 'guest-cancel-start', guest: '101' })
  site.pass(10)
  expect(site.tasks()).toMatchObject([{ type: 'qmpause' }, { type: 'qmstart', status: 'received interrupt' }])
  expect(site.call('GET', '/cluster/resources', { type: 'vm' }).map(({ status }) => status)).toEqual([
    'paused',
    'stopped',
  ])
})

test.each([true, false])('a copy that is restored with unique=%s keeps its fixed address', (unique) => {
  const site = siteWith({ type: 'lxc', addresses: ['192.0.2.77'] })
  site.act({ kind: 'guest-restore', guest: '100', to: 'pve2', vmid: 200, name: 'copy', unique })
  const [original, copy] = [100, 200].map((vmid) => site.call('GET', `lxc/${vmid}/config`).net0)
  expect(copy).toMatch(/bridge=vmbr0,.*ip=192.0.2.77\/24/)
  expect(copy !== original).toBe(unique)
  expect(site.tasks()).toMatchObject([{ type: 'vzrestore' }, { type: 'vzstart', status: 'OK' }])
})

test('without pvestatd, the cluster repeats old rows and then says unknown, while the node and the tasks stay true', () => {
  const site = siteWith({}, { type: 'lxc' })
  const rows = () =>
    site.call('GET', '/cluster/resources').filter(({ node, type }) => node === 'pve2' && type !== 'network')
  const before = rows()
  site.act({ kind: 'service-stop', host: 'pve2', service: 'pvestatd' })
  site.act({ kind: 'guest-shutdown', guest: '100' })
  site.act({ kind: 'hang', host: 'nas' })
  site.pass(299)
  expect(rows()).toEqual(before)
  site.pass(2)
  expect(rows().map(({ status }) => status)).toEqual(before.map(() => 'unknown'))
  expect(rows()[2]).toEqual({ 'cgroup-mode': 2, id: 'node/pve2', node: 'pve2', status: 'unknown', type: 'node' })
  expect(['qemu', 'lxc'].map((type) => site.call('GET', type)[0].status)).toEqual(['stopped', 'running'])
  expect(site.call('GET', 'status').uptime).toBe(before[2].uptime + 301)
  expect(site.call('GET', 'storage').map(({ active }) => active)).toEqual([1, 0, 0])
  expect(site.call('GET', '/cluster/tasks')).toMatchObject([{ type: 'qmshutdown', status: 'OK' }])
  site.act({ kind: 'service-start', host: 'pve2', service: 'pvestatd' })
  expect(rows()[0].status).toBe('stopped')
})
