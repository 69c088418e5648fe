import { expect, test } from 'vitest'
import { siteWith } from '../../../../test/support/emulators/pve/guest-site.ts'
import { getGuestSystem } from '../../world/cluster/guest-system.ts'

const TYPES = ['qemu', 'lxc'] as const

test.each([
  ['qemu', [{ type: 'qmstart', user: 'root@pam' }, { type: 'qmreboot' }]],
  ['lxc', [{ type: 'vzreboot' }]],
] as const)('the reboot of a %s guest leaves its tasks, and applies pending changes', (type, tasks) => {
  const site = siteWith({ type, shutdownMs: 20_000 })
  site.act({ kind: 'guest-pending', guest: '100', devices: { dev0: '/dev/ttyUSB0' } })
  expect(site.call('GET', `${type}/100/pending`)).toContainEqual({ key: 'dev0', pending: '/dev/ttyUSB0' })
  const upid = site.call('POST', `${type}/100/status/reboot`)
  site.pass(20)
  expect(site.running()).toEqual([])
  site.pass(100)
  expect(site.running()).toEqual([100])
  expect(site.log(upid)).toEqual(['TASK OK'])
  expect(site.call('GET', 'tasks', { vmid: '100' })).toMatchObject(tasks)
  expect(site.call('GET', `${type}/100/pending`)).toContainEqual({ key: 'dev0', value: '/dev/ttyUSB0' })
})

test.each([
  ['qemu', 'TASK ERROR: VM quit/powerdown failed - got timeout', []],
  ['lxc', 'TASK OK', [100]],
] as const)('the reboot of a %s guest that shuts down too slowly ends with %s', (type, status, running) => {
  const site = siteWith({ type, shutdownMs: 300_000 })
  const upid = site.call('POST', `${type}/100/status/reboot`, { timeout: '120' })
  site.pass(119)
  expect(site.log(upid)).toEqual([])
  site.pass(30)
  expect(site.log(upid)).toEqual([status])
  site.pass(300)
  expect(site.running()).toEqual(running)
})

test.each(TYPES)('a %s guest can be neither shut down nor stopped while it reboots', (type) => {
  const site = siteWith({ type, shutdownMs: 50_000 })
  site.call('POST', `${type}/100/status/reboot`)
  const shutdown = site.call('POST', `${type}/100/status/shutdown`)
  const stop = site.call('POST', `${type}/100/status/stop`, { 'overrule-shutdown': '1' })
  site.pass(100)
  for (const upid of [shutdown, stop]) expect(site.log(upid).at(-1)).toContain("can't lock file")
  expect(site.running()).toEqual([100])
})

test.each(TYPES)('a %s guest whose reboot is stopped finishes its shutdown and stays off', (type) => {
  const site = siteWith({ type, shutdownMs: 100_000 })
  site.caller.grants = { '/vms/100': ['VM.PowerMgmt'] }
  site.call('DELETE', `tasks/${site.call('POST', `${type}/100/status/reboot`)}`)
  site.pass(99)
  expect(site.running()).toEqual([100])
  site.pass(100)
  expect(site.running()).toEqual([])
})

test('stopping the task of another user needs Sys.Modify', () => {
  const site = siteWith({ shutdownMs: 30_000 })
  site.act({ kind: 'guest-reboot', guest: '100' })
  const [{ upid }] = site.call('GET', 'tasks', { source: 'active' })
  site.caller.grants = { '/vms/100': ['VM.PowerMgmt'] }
  expect(() => site.call('DELETE', `tasks/${upid}`)).toThrow('Sys.Modify')
})

test.each([
  ['qemu', 'TASK ERROR: VM is locked (backup)'],
  ['lxc', 'TASK OK'],
] as const)('the reboot of a %s guest during its backup ends with %s', (type, status) => {
  const site = siteWith({ type, lock: 'backup' })
  const upid = site.call('POST', `${type}/100/status/reboot`)
  site.pass(30)
  expect(site.log(upid)).toEqual([status])
})

test.each([
  ['reboot', 'VM quit/powerdown failed'],
  [
    'reset',
    "VM 100 qmp command 'system_reset' failed - unable to connect to VM 100 qmp socket - timeout after 51 retries",
  ],
])('the %s of a VM whose QEMU process hangs fails within seconds', (action, error) => {
  const site = siteWith({})
  site.act({ kind: 'guest-hang', guest: '100' })
  const system = getGuestSystem(site.cluster.guests[0])
  system.haltReason = 'blocked'
  const upid = site.call('POST', `qemu/100/status/${action}`)
  site.pass(9)
  expect(site.log(upid)).toEqual([`TASK ERROR: ${error}`])
  site.pass(100)
  expect([site.running(), system.bootCount]).toEqual([[100], 0])
})

test('the stop of a VM whose QEMU process hangs takes over a minute, and locks another one out', () => {
  const site = siteWith({})
  getGuestSystem(site.cluster.guests[0]).haltReason = 'blocked'
  const upids = [site.call('POST', 'qemu/100/status/stop'), site.call('POST', 'qemu/100/status/stop')]
  site.pass(70)
  expect(site.running()).toEqual([100])
  site.pass(5)
  expect(site.running()).toEqual([])
  expect(upids.map((upid) => site.log(upid).at(-1))).toEqual(['TASK OK', expect.stringContaining("can't lock file")])
})
