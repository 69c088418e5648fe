import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { SNAPSHOT_DESCRIPTION } from '../../src/core/patching/restore-point.ts'
import { GuestProbes } from '../../src/engine/guests/probes.ts'
import { openPatchingSite, type PatchingSite } from './site.ts'

const HOUR_MS = 3_600_000
const backup = (hours: number, verification?: 'ok' | 'failed') => ({
  storage: 'pbs',
  ageMs: hours * HOUR_MS,
  verification,
})

let lab: PatchingSite

beforeAll(async () => {
  // The guests' addresses are not on loopback, and would be pinged if an agent stopped responding.
  vi.spyOn(GuestProbes.prototype, 'probe').mockResolvedValue({ responded: [], unresponsive: [] })
  // The watchdog runs in guest 100, beside a Docker bridge.
  const eth0 = ['192.0.2.9', '172.17.0.1'].map((address) => ({ address, internal: false }) as os.NetworkInterfaceInfo)
  vi.spyOn(os, 'networkInterfaces').mockReturnValue({ eth0 })
  syncBuiltinESMExports()
  lab = await openPatchingSite([
    { vmid: 100, name: 'watchdog', type: 'lxc', addresses: ['192.0.2.9'], tags: ['auto-rollback'] },
    { vmid: 101, name: 'web', agent: true, addresses: ['172.17.0.1', '2001:db8::1', '192.0.2.1'], tags: ['docker'] },
    { vmid: 102, name: 'twin', type: 'lxc', addresses: ['192.0.2.2'], tags: ['auto-rollback'] },
    { vmid: 103, name: 'twin', type: 'lxc', addresses: ['192.0.2.2'], tags: ['no-patch'], lock: 'backup' },
    { vmid: 104, name: 'fresh', storage: 'thick', backups: [backup(50, 'ok'), backup(2, 'ok')] },
    { vmid: 105, name: 'stale', storage: 'thick', backups: [backup(50, 'ok'), backup(2)] },
    { vmid: 106, name: 'corrupt', storage: 'thick', backups: [backup(2, 'failed')] },
    { vmid: 107, name: 'localhost', type: 'lxc', storage: 'thick', tags: ['Canary'] },
    { vmid: 108, name: 'off', type: 'lxc', running: false },
    { vmid: 900, name: 'template', template: true },
  ])
  await lab.daemon().clusters()[0]?.refresh(['guests'])
})

afterAll(async () => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
  await lab.close()
})

async function ask(body: object) {
  const reply = await lab.client.call('restorePoint', { body })
  return reply.ok ? reply.value : { ...reply, snapshot: undefined }
}
const protect = (vmid: number) => ask({ action: 'protect', vmid, maxBackupAgeMs: 26 * HOUR_MS })
const refusal = (words: string) => ({ ok: false, sentence: expect.stringContaining(words) })

test('the inventory has canaries first and the watchdog last, with names and addresses that are unambiguous', async () => {
  const reply = await lab.client.call('inventory')
  const hosts = reply.ok ? reply.value.hosts : []
  const group = (name: string) =>
    hosts.filter(({ groups }) => groups.includes(name)).map(({ name, vars }) => [name, vars.ansible_host])
  expect(group('lxc_containers')).toEqual([
    ['localhost_main_107', undefined],
    ['twin_main_102', undefined],
    ['watchdog', '192.0.2.9'],
  ])
  expect(group('docker_vms')).toEqual([['web', '192.0.2.1']])
  expect(['node_pve1', 'kind_qemu', 'tag_auto_rollback', 'stopped'].map((name) => group(name).length)).toEqual([
    9, 4, 2, 1,
  ])
})

test('a fresh, verified backup is the restore point if snapshots are impossible', async () => {
  const wayBack = expect.stringMatching(/qmrestore pbs:backup\/vm\/104\/\S+Z 104 --force 1/)
  expect(await protect(104)).toMatchObject({ ok: true, rollsBack: false, wayBack })
})

test.each([
  [105, 'Its newest verified backup is'],
  [106, 'None of its backups has been verified'],
  [107, 'snapshot feature is not available. No backups were found'],
  [103, 'is locked (backup)'],
  [108, 'is not running'],
  [999, 'There is no guest 999'],
  [1, 'vmid:'],
])('guest %i gets no restore point: %s', async (vmid, words) => {
  expect(await protect(vmid)).toMatchObject(refusal(words))
})

test('a full storage stops the run without checking for backups', async (context) => {
  const tank = Object.assign(lab.world.storages[0] ?? {}, { full: true })
  context.onTestFinished(() => void Object.assign(tank, { full: false }))
  expect(await protect(101)).toEqual({ ok: false, sentence: 'Could not take a snapshot of web: out of space.' })
})

test.each([
  [101, 'does not have the auto-rollback tag'],
  [100, 'The watchdog itself runs in'],
])('guest %i is never rolled back: it %s', async (vmid, words) => {
  const point = await protect(vmid)
  expect(point).toMatchObject({ ok: true, rollsBack: false, runsWatchdog: vmid === 100 })
  expect(await ask({ action: 'roll-back', vmid, snapshot: point.snapshot })).toMatchObject(refusal(words))
  expect(lab.tasks().join()).not.toContain('rollback')
})

test('failed runs leave two snapshots at most, and those of the owner are never touched', async () => {
  const [kept, first, second] = ['patching-20200101-030000', 'patching-20200108-030000', 'patching-20200115-030000']
  const names = () => lab.snapshots(102).map(({ name }) => name)
  for (const name of ['mine', kept, first, second]) {
    lab.snapshots(102).push({ name, description: name === kept ? 'keep this' : SNAPSHOT_DESCRIPTION, atMs: 0 })
  }
  const { snapshot } = await protect(102)
  expect(names()).toEqual(['mine', kept, first, snapshot])
  expect(await ask({ action: 'roll-back', vmid: 102, snapshot: first })).toMatchObject(
    refusal('is not the most recent'),
  )
  expect(await ask({ action: 'roll-back', vmid: 102, snapshot })).toMatchObject({ ok: true })
  expect(lab.tasks().at(-1)).toBe('vzrollback 102')
  await ask({ action: 'release', vmid: 102 })
  expect(names()).toEqual(['mine', kept])
})

test('no guest is changed while the watchdog is paused or in dry-run mode', async () => {
  const before = lab.tasks()
  await lab.daemon().order({ order: 'pause', target: '*', by: 'cli:anna', reason: 'moving the rack' })
  expect(await protect(102)).toMatchObject(refusal('paused (started by cli:anna, reason: moving the rack)'))
  await lab.daemon().order({ order: 'resume', target: '*', by: 'cli:anna' })
  await lab.restart('dry-run')
  expect(await protect(102)).toMatchObject(refusal('dry-run'))
  expect(await ask({ action: 'release', vmid: 101 })).toMatchObject(refusal('dry-run'))
  expect(lab.tasks()).toEqual(before)
})

test('a run outlasts a restart of the watchdog, and its end is reported once', async () => {
  const report = (more: object) => lab.client.call('reportPatching', { body: { run: 'r1', ...more } })
  await report({ guests: [{ name: 'web', state: 'running', step: 'Reboot' }] })
  await lab.restart()
  expect(await lab.client.call('patching')).toMatchObject({ value: { runs: [{ guests: [{ step: 'Reboot' }] }] } })
  await report({ ended: true })
  await report({ ended: true })
  expect(lab.daemon().events({ code: 'patching-failed', limit: 9 })).toHaveLength(1)
  await expect
    .poll(() => lab.summaries()[0]?.text)
    .toContain('Patching of web was interrupted at "Reboot", and the guest’s state is unknown')
})
