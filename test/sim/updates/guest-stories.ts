import { expect } from 'vitest'
import { MAX_ATTEMPTS } from '../../../src/core/updates/run-editor.ts'
import { OWN_ADDRESS } from './site.ts'
import type { Stories } from './stories.ts'

const PVE1 = { only: ['pve1'] }
const DB = { vmid: 100, name: 'db', node: 'pve1' }

export const guestStories: Stories = {
  'guests with and without HA leave before the upgrade'(open) {
    const night = open().order('run', PVE1).installs('pve1')
    expect(Object.keys(night.runningGuests())).toEqual(Object.keys(night.ranOn))
    expect(Object.values(night.runningGuests())).not.toContain('pve1')
  },

  'without a reboot no guest is moved'(open) {
    const night = open()
      .order('run', { ...PVE1, securityOnly: true })
      .finishes()
    expect(night.actions).toEqual(['upgrade the packages of pve1'])
    expect(night.inside('pve1').packages).toEqual(['proxmox-kernel-6.14'])
    expect(night.order('run', { ...PVE1, securityOnly: true }).finishes().results).toBe('pve1 up-to-date')
  },

  'corosync is upgraded only once the LRM has released its watchdog'(open) {
    const night = open({
      guests: [
        { ...DB, ha: 'started' },
        { vmid: 101, name: 'gpu', node: 'pve1', hasPassthrough: true },
      ],
    })
    night.inside('pve1').packages = ['corosync']
    expect(night.proxmox.node('pve1').lrm.state).toBe('active')
    night.order('run', PVE1).installs('pve1')
    expect(night.proxmox.node('pve1').lrm.state).not.toBe('active')
    expect(night.runningGuests().gpu).toBe('pve1')
    expect(night.finishes().inside('pve1').bootCount).toBe(0)
  },

  'guests are spread by the memory that is left after each'(open) {
    const guests = [1, 2, 3, 4].map((number) => ({ ...DB, vmid: 100 + number, name: `vm${number}`, memoryMiB: 4096 }))
    const night = open({ guests }).order('run', PVE1).installs('pve1')
    expect(Object.values(night.runningGuests()).sort()).toEqual(['pve2', 'pve2', 'pve3', 'pve3'])
  },

  'an HA guest is steered past the full node that HA would choose'(open) {
    const full = { vmid: 101, name: 'big', node: 'pve2', memoryMiB: 12_288 }
    const night = open({ guests: [{ ...DB, ha: 'started', memoryMiB: 6144 }, full] })
    expect(night.order('run', PVE1).installs('pve1').guest('db').node).toBe('pve3')
    night.finishes()
  },

  'local disks move to their replica, or are copied where that is allowed'(open) {
    const guests = [{ ...DB, storage: 'local' }]
    const night = open({ guests, cluster: { replications: [{ id: '100-0', target: 'pve3' }] } })
    expect(night.order('run', PVE1).finishes().actions).toContain('migrate qemu/100 from pve1 to pve3')
    expect(
      open({ guests, updates: { localDisks: 'copy' } })
        .order('run', PVE1)
        .finishes().actions[0],
    ).toMatch(/^migrate/)
  },

  'an HA guest that cannot move is stopped before maintenance, and started after it'(open) {
    const night = open({
      guests: [{ ...DB, ha: 'started', hasPassthrough: true }],
      updates: { unmovableGuests: 'shut-down' },
    })
    const verbs = night
      .order('run', PVE1)
      .finishes()
      .actions.map((what) => what.split(' ')[0])
    expect(verbs).toEqual(['shut', 'put', 'upgrade', 'reboot', 'take', 'start'])
  },

  'a single node stops and starts its guests in their order, but never the watchdog'(open) {
    const guests = [
      { ...DB, startup: 'order=1' },
      { ...DB, vmid: 101, name: 'app', startup: 'order=2' },
      { ...DB, vmid: 102, name: 'watchdog', onboot: true, addresses: [OWN_ADDRESS] },
    ]
    const updates = { unmovableGuests: 'shut-down' }
    const night = open({ nodes: 1, cluster: { standalone: true }, guests, updates })
      .order('run')
      .finishes()
    expect(night.actions.join().match(/(?<=qemu\/)\d+/g)).toEqual(['101', '100', '100', '101'])
  },

  'a guest that may carry the watchdog is not shut down unless it starts at boot'(open) {
    const guests = [DB, { ...DB, vmid: 101, name: 'app', onboot: true }]
    const night = open({ nodes: 1, cluster: { standalone: true }, guests, updates: { unmovableGuests: 'shut-down' } })
    const watchdog = { kind: 'watchdog', name: '', addresses: [], providers: [], unknownHosts: ['pve1'] } as const
    const value = { key: 'site', services: [watchdog], subnets: [], hostAddresses: {} } as const
    night.sim.rewrite({ collection: 'dependencies', key: 'site', value })
    expect(
      night.order('run').stops('guest-unmovable', /^(?!.*app).*db \(100\) may run the watchdog.*runsIn/).actions,
    ).toEqual([])
  },

  'a migration that fails stops the run before the upgrade, and resume goes on'(open) {
    const night = open()
    night.sim.applyAction({ kind: 'migration-fail', guest: 'qemu/101' })
    night.order('run', PVE1).stops('guest-not-moved', /migration problems/)
    expect(night.actions.slice(1)).toEqual(Array(MAX_ATTEMPTS).fill(expect.stringMatching(/^migrate/)))
    night.sim.applyAction({ kind: 'migration-ok', guest: 'qemu/101' })
    night.order('resume').finishes()
  },

  'a migration that HA tries for ever stops the run'(open) {
    const night = open()
    night.sim.applyAction({ kind: 'migration-fail', guest: 'qemu/100' })
    expect(night.order('run').settles().run.paused?.sentence).toMatch(/web/)
    expect(night.order('abort').finishes().inside('pve1').units.size).toBe(0)
  },

  'a guest that arrives during the upgrade is moved before the reboot'(open) {
    const night = open().order('run', PVE1).installs('pve1')
    night.sim.applyAction({ kind: 'migrate', guest: 'qemu/101', to: 'pve1' })
    expect(night.finishes().actions.filter((what) => what.includes('101 from pve1'))).toHaveLength(2)
  },

  'a balancer that keeps moving a guest back stops the run'(open) {
    const night = open().order('run', PVE1)
    for (let count = 0; count < MAX_ATTEMPTS; count += 1) {
      night.reaches('pve1', 'draining').reaches('pve1', 'upgrading')
      night.sim.applyAction({ kind: 'migrate', guest: 'qemu/101', to: 'pve1' })
    }
    expect(night.stops('guest-returns').inside('pve1').bootCount).toBe(0)
  },

  'a VM is not migrated back from an updated host to one that is not'(open) {
    const night = open({ guests: [{ ...DB, node: 'pve3' }] })
      .order('run')
      .reaches('pve3', 'upgrading')
    night.order('abort').finishes(night.runningGuests())
    expect(night.run.ended?.sentence).toMatch(/db will stay on pve.: .* older QEMU/)
  },

  'a guest that does not start again stops the run, with the others back'(open) {
    const night = open()
      .order('run', { only: ['pve2', 'pve3'] })
      .reaches('pve2', 'booting')
    Object.assign(night.guest('gpu'), { storage: 'broken' })
    const [local] = night.proxmox.cluster.storages
    night.proxmox.cluster.storages.push(...(local ? [{ ...local, name: 'broken', disabled: true }] : []))
    expect(night.stops('guest-not-back', /start \S+ \(103\)/).results).toBe('pve2 updated, pve3 not-updated')
    expect(night.runningGuests().dns).toBe('pve2')
    expect(night.proxmox.node('pve2').maintenance).toBe(false)
  },
}
