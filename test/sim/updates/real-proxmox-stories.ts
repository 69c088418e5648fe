import { expect } from 'vitest'
import { MAX_ATTEMPTS } from '../../../src/core/updates/run-editor.ts'
import { MINUTE } from '../setup.ts'
import type { Stories } from './stories.ts'
import type { UpdateNight } from './update-night.ts'

const PVE1 = { only: ['pve1'] }
const DB = { vmid: 100, name: 'db', node: 'pve1' }
const SNAPSHOT = { name: 'before', description: '', atMs: 0 }

function unmountNas({ proxmox, sim }: UpdateNight, node: string): void {
  const nas = proxmox.cluster.storages.find(({ name }) => name === 'nas')
  Object.assign(nas ?? {}, { unmountedAtMsByNode: { [node]: sim.nowMs } })
}

const severitiesOfEnds = ({ sim }: UpdateNight) => sim.inbox.of('UpdateEnded').map(({ severity }) => severity)

/** Situations that were recorded on a cluster of Proxmox VE 9.2. */
export const realProxmoxStories: Stories = {
  'a storage that only the cluster still lists as available keeps the host in maintenance'(open) {
    const night = open().order('run').reaches('pve1', 'booting')
    night.proxmox.unasked = ['pve1']
    unmountNas(night, 'pve1')
    expect(night.stops('storage', /nas is not active on pve1/).results).toMatch(/pve2 not-updated/)
    expect(night.proxmox.node('pve1').maintenance).toBe(true)
  },

  'a node that does not answer about its storages is not back'(open) {
    const night = open().order('run').reaches('pve1', 'booting')
    night.proxmox.storageHangsOn = ['pve1']
    night.stops('storage', /has not been reported as active by pve1/)
  },

  'a guest that cannot migrate back stops the run before the next host, and the report is a warning'(open) {
    const night = open({ guests: [DB] })
      .order('run')
      .reaches('pve1', 'booting')
    night.sim.applyAction({ kind: 'migration-fail', guest: 'qemu/100' })
    night.stops('guest-not-back', /db will stay on pve.*unable to detect remote migration address/)
    expect(night.results).toBe('pve1 updated, pve2 not-updated, pve3 not-updated')
    night.sim.applyAction({ kind: 'migration-ok', guest: 'qemu/100' })
    night.order('resume').finishes(night.runningGuests())
    expect(night.run.ended?.sentence).toMatch(/^The update ended with unfinished work/)
    expect(severitiesOfEnds(night)).toEqual(['warning'])
  },

  'attempts to migrate a guest are counted across its targets'(open) {
    const others = ['pve2', 'pve3'].map((node, index) => ({ vmid: 101 + index, name: `on-${node}`, node }))
    const night = open({ guests: [DB, ...others] })
    night.sim.applyAction({ kind: 'migration-fail', guest: 'qemu/100' })
    night.order('run', PVE1)
    for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt += 1) {
      night.until('an attempt', () => night.actions.length === attempt)
      const target = night.guest(`on-${night.actions.at(-1)?.slice(-4)}`)
      Object.assign(target, { memoryBytes: target.memoryBytes + attempt * 1024 ** 3 })
    }
    night.stops('guest-not-moved')
    expect(night.actions).toHaveLength(MAX_ATTEMPTS)
    expect(new Set(night.actions).size).toBe(2)
  },

  'a snapshot on a local disk is refused before anything is touched'(open) {
    for (const type of ['qemu', 'lxc'] as const) {
      const night = open({ guests: [{ ...DB, type, storage: 'local' }], updates: { localDisks: 'copy' } })
      night.guest('db').snapshots.push(SNAPSHOT)
      expect(night.plan(PVE1).hosts[0]?.guests).toMatchObject([{ handling: 'blocked' }])
      expect(night.order('run', PVE1).stops('guest-unmovable', /has a snapshot/).actions).toEqual([])
    }
  },

  'a stopped guest that the reboot starts is shut down again, as planned'(open) {
    const night = open({ guests: [{ ...DB, onboot: true, running: false }] })
    const [planned] = night.plan(PVE1).hosts
    expect(planned?.warnings).toEqual([
      expect.stringMatching(/^db \(100\) is stopped but has onboot set, so it will start/),
    ])
    night.order('run', PVE1).finishes({})
    expect(night.actions.at(-1)).toMatch(/^shut down qemu\/100/)
    expect(night.actions).toEqual(planned?.steps.map(({ what }) => what))
    expect(severitiesOfEnds(night)).toEqual(['info'])
  },

  'the plan for a host with many guests moves each away and back once'(open) {
    const guests = Array.from({ length: 30 }, (_, index) => ({
      ...DB,
      vmid: 100 + index,
      name: `vm${index}`,
      memoryMiB: 256,
      ...(index % 10 === 0 ? { tags: ['update-shutdown'] } : index % 10 === 1 ? { ha: 'started' as const } : {}),
    }))
    const night = open({ guests })
    const [planned] = night.plan(PVE1).hosts
    const withoutNodes = (what: string) => what.replace(/pve[23]/, 'another')
    expect(planned?.objections).toEqual([])
    expect(planned?.steps.map(({ what }) => withoutNodes(what))).toEqual(
      night.order('run', PVE1).finishes().actions.map(withoutNodes),
    )
  },

  'a restart in the middle of an update says that it takes the update over'(open) {
    const { sim } = open().order('run', PVE1).installs('pve1')
    sim.crash({ downMs: 1_000 })
    sim.runFor(5_000)
    expect(sim.story(20)).toMatch(/taking over the update of pve1 \(upgrading\)/)
  },

  'a host that goes down twice is reported as back with only the duration of its second absence'(open) {
    const { sim } = open({ guests: [] })
    sim.order({ order: 'pause', target: '*', by: 'cli:root', reason: 'cabling' })
    for (const absentMs of [10 * MINUTE, 3 * MINUTE]) {
      sim.applyAction({ kind: 'cut-net', host: 'pve1' })
      sim.runFor(absentMs)
      sim.applyAction({ kind: 'heal', host: 'pve1' })
      sim.runFor(2 * MINUTE)
    }
    expect(sim.count('outage-closed')).toBe(0)
    expect(
      sim
        .story(40)
        .match(/pve1 is responding again after \d+ min/g)
        ?.at(-1),
    ).toMatch(/after [12] min/)
  },
}
