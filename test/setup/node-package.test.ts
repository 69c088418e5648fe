import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { type GuestSpec, homeLab } from '../../src/lab/world/index.ts'
import { openLoneNode } from './lone-node.ts'
import { CANCEL, ENTER, SetupSite } from './site.ts'

const NAS_ADDRESS = '198.51.100.14'
const ON_NAS = { storage: 'nas', onboot: true }
const LOCAL = {
  vmid: 110,
  name: 'other',
  node: 'pve2',
  type: 'lxc',
  onboot: true,
  addresses: ['198.51.100.20'],
} as const

afterEach(() => void vi.unstubAllEnvs())

/** Connects two nodes that each have a guest on the NAS. `ssh` is a script that records its input and runs nothing. */
async function openSite(otherGuest: GuestSpec = LOCAL, serverHost = NAS_ADDRESS) {
  const cluster = {
    name: 'main',
    storages: [
      { name: 'local' },
      ...['nas', 'backups'].map((name) => ({ name, type: 'nfs', shared: true, serverHost })),
    ],
    guests: [
      { vmid: 100, name: 'web', node: 'pve1', ...ON_NAS },
      { vmid: 101, name: 'db', node: 'pve2', ...ON_NAS },
      otherGuest,
    ],
  }
  const site = await SetupSite.open({ spec: { ...homeLab(), hosts: homeLab().hosts.slice(0, 2), clusters: [cluster] } })
  const ssh = `#!/bin/sh\ncase " $* " in *" -N "*) exit 0 ;; esac\ntee -a ${site.folder}/scripts | sed -n '1s/^echo //p'\n`
  writeFileSync(join(site.folder, 'ssh'), ssh, { mode: 0o755 })
  vi.stubEnv('PATH', `${site.folder}:${process.env.PATH}`)
  await site.setup('proxmox', site.asRoot())
  return site
}

const UNATTENDED = { yes: true, grantLater: true }
const WAIT = { ...UNATTENDED, sshFor: 'storage-wait' }

test('the nodes wait for the storages of their guests only if the owner chooses that', async () => {
  const site = await openSite()
  const { output } = await site.setup('ssh', { ...UNATTENDED, sshFor: 'node-package' })
  expect([output, site.written().nodes]).toEqual([expect.stringMatching(/will not wait.*--ssh-for storage-wait/), {}])
  await site.setup('ssh', WAIT)
  expect(site.written().nodes).toEqual({ bootGate: { storages: ['nas'] } })
})

test.for([
  ['serves the storage', { ...LOCAL, addresses: [NAS_ADDRESS] }, NAS_ADDRESS, ''],
  ['has no known address', { ...LOCAL, type: 'qemu', addresses: [] }, NAS_ADDRESS, ''],
  ['may be needed to resolve', LOCAL, 'nas.example', ''],
  ['runs the watchdog', LOCAL, NAS_ADDRESS, 'runsIn: 110\n'],
  ['the site depends on', LOCAL, NAS_ADDRESS, 'references: [{ name: router, address: 198.51.100.20 }]\n'],
] as const)('a node does not wait for storage if it starts a guest which %s', async ([role, guest, server, more]) => {
  const site = await openSite(guest, server)
  appendFileSync(site.file, more)
  expect((await site.setup('ssh', WAIT)).output).toContain(`would delay other (110), which ${role}`)
  expect(site.written().nodes.bootGate).toEqual({ storages: ['nas'], except: ['pve2'] })
})

test.for([
  ['on a storage', '/mnt/pve/backups/photos', [], { storages: ['backups', 'nas'] }],
  ['that does without the inactive storages', '/srv/photos', LOCAL.addresses, { storages: ['nas'] }],
  ['on the local disk', '/var/lib/vz/photos', LOCAL.addresses, { storages: ['nas'] }],
  ['in the guest that serves it', '/srv/photos', [NAS_ADDRESS], { storages: ['backups', 'nas'], except: ['pve2'] }],
] as const)('the proposed boot gate allows for a bind mount %s', async ([, path, addresses, bootGate]) => {
  const site = await openSite({ ...LOCAL, addresses, devices: { mp0: `${path},mp=/photos` } })
  await site.setup('ssh', WAIT)
  expect(site.written().nodes.bootGate).toEqual(bootGate)
})

test('setup keeps a boot gate that the owner wrote, and removes a removed node from its exceptions', async () => {
  const site = await openSite()
  appendFileSync(site.file, `nodes: { bootGate: { nfs: [${NAS_ADDRESS}], except: [pve2] } }\n`)
  await site.setup('ssh', WAIT)
  await site.setup('proxmox', { ...UNATTENDED, remove: 'pve2' })
  expect(site.written().nodes.bootGate).toEqual({ nfs: [NAS_ADDRESS], except: [] })
})

test('card resets are turned on and off by an option, and only a person at a terminal is offered to pass them on', async () => {
  const site = await openSite()
  const hasInspectedNodes = () => readFileSync(join(site.folder, 'scripts'), 'utf8').includes('dpkg-query')
  const on = await site.setup('ssh', { ...UNATTENDED, resetHungCards: true })
  expect([site.written().nodes, hasInspectedNodes()]).toEqual([{ networkCards: { reset: true } }, false])
  expect(on.output).toMatch(/not reached the nodes yet.*nodes install --all/s)
  const off = await site.setup('ssh', { resetHungCards: false }, [['Save these changes', ENTER]])
  expect([site.written().nodes, hasInspectedNodes()]).toEqual([{ networkCards: { reset: false } }, true])
  expect(off.output).toMatch(/Nothing was changed.*nodes configure --all/s)
})

const INSTALLED_REPAIRS = {
  actInDryRun: ['pve1'],
  networkCards: { reset: true },
  retryServices: true,
  rebootOnPanic: true,
}

test('the repairs that install.sh has turned on are recorded for its node only, until SSH reaches the others', async () => {
  const site = await openSite()
  for (const _ of ['first', 'repeated']) await site.setup('proxmox', { ...UNATTENDED, repairsOn: 'pve1' })
  expect(site.written().nodes).toEqual({ hosts: ['pve1'], ...INSTALLED_REPAIRS })
  const { output } = await site.setup('ssh', { ...UNATTENDED, sshFor: 'node-package' })
  expect(output).toContain('The other nodes will get the same repairs as pve1')
  expect(site.written().nodes).toEqual(INSTALLED_REPAIRS)
})

test.each([
  ['pve1', false],
  [undefined, true],
])('with the package installed on %s, SSH is offered for it on a single node: %s', async (repairsOn, isOffered) => {
  const { site, options } = await openLoneNode()
  const { output } = await site.setup(undefined, { ...options, repairsOn }, [['What should the watchdog do', CANCEL]])
  expect(/^Use SSH \(.*$/m.exec(output)[0].includes('node package')).toBe(isOffered)
  expect(output).not.toMatch(/cluster/i)
})

test('repairs on a node that is not a host are not recorded', async () => {
  const site = await openSite()
  const { output } = await site.setup('proxmox', { ...UNATTENDED, repairsOn: 'pve7' })
  expect([output, site.written().nodes]).toEqual([expect.stringContaining('pve7 are not recorded'), undefined])
})

test('a list of nodes that the owner has written is not extended', async () => {
  const site = await openSite()
  appendFileSync(site.file, 'nodes: { hosts: [pve2] }\n')
  await site.setup('ssh', { ...UNATTENDED, sshFor: 'node-package' })
  expect(site.written().nodes).toEqual({ hosts: ['pve2'] })
})
