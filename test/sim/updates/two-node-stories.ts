import { expect } from 'vitest'
import { MINUTE } from '../setup.ts'
import type { SiteOptions } from './site.ts'
import type { Stories } from './stories.ts'
import type { UpdateNight } from './update-night.ts'

const TWO: SiteOptions = { nodes: 2, updates: { twoNodes: 'disarm-ha' } }
const PVE1 = { only: ['pve1'] }
const DB = { vmid: 100, name: 'db', node: 'pve1', onboot: true }
const DISARM = 'disarm HA in cluster main, so that no node fences itself'
const ARM = 'arm HA in cluster main again'

const bootsOf = (night: UpdateNight) => ['pve1', 'pve2'].map((host) => night.inside(host).bootCount)

export const twoNodeStories: Stories = {
  'two nodes without a QDevice are updated with HA disarmed, exactly as planned'(open) {
    const night = open(TWO)
    const plan = night.plan()
    expect([plan, ...plan.hosts].flatMap(({ objections }) => objections)).toEqual([])
    expect(plan.hosts[0]?.warnings.join()).toMatch(/pve2 will have no quorum: its guests will keep running.* QDevice/)
    expect(night.order('run').finishes().results).toBe('pve1 updated, pve2 updated')
    expect(bootsOf(night)).toEqual([1, 1])
    const first = night.actions.slice(night.actions.indexOf(DISARM), night.actions.indexOf(ARM) + 1)
    expect(first).toEqual([DISARM, 'upgrade the packages of pve1', 'reboot pve1', ARM])
    expect(night.actions).toEqual(plan.hosts.flatMap(({ steps }) => steps.map(({ what }) => what)))
  },

  'two nodes with an HA that cannot be disarmed wait until both LRMs are idle'(open) {
    const night = open({ ...TWO, cluster: { disarmsHa: false } })
    expect(night.plan().hosts[0]?.takesMs).toBeGreaterThan(10 * MINUTE)
    night.order('run', PVE1).until('the wait', () => night.run.waiting?.code === 'ha-not-released')
    const since = night.sim.nowMs
    night.installs('pve1')
    expect(night.sim.nowMs - since).toBeGreaterThan(9 * MINUTE)
    expect(bootsOf(night.finishes())).toEqual([1, 0])
  },

  'two nodes without HA resources are updated without touching HA'(open) {
    const night = open({ ...TWO, guests: [{ vmid: 101, name: 'app', node: 'pve1' }] })
    expect(night.order('run').finishes().actions).not.toContain(DISARM)
  },

  'an HA guest that was shut down stays running at the end, although the reboot has started it without HA'(open) {
    for (const disarmsHa of [true, false]) {
      const guests = [{ ...DB, ha: 'started' as const, tags: ['update-shutdown'] }]
      const night = open({ ...TWO, guests, cluster: { disarmsHa } })
      night
        .order('run', PVE1)
        .reaches('pve1', 'booting')
        .order('pause')
        .sim.runFor(5 * MINUTE)
      expect(night.runningGuests()).toEqual(night.ranOn)
      night.order('resume').finishes()
      expect(night.proxmox.cluster.ha.services).toMatchObject([{ requestedState: 'started' }])
    }
  },

  'a stopped HA guest that the reboot starts is shut down again before HA is armed, as planned'(open) {
    const night = open({ ...TWO, guests: [{ ...DB, ha: 'stopped', running: false }] })
    const [planned] = night.plan(PVE1).hosts
    expect(planned?.warnings.join()).toContain('db (100) is stopped but has onboot set, so it will start')
    night.order('run', PVE1).finishes({})
    expect(night.actions[night.actions.indexOf(ARM) - 1]).toMatch(/^shut down qemu\/100/)
    expect(night.actions).toEqual(planned?.steps.map(({ what }) => what))
  },

  'one of two nodes is not rebooted while the HA that a person has armed again holds a watchdog'(open) {
    const night = open(TWO).order('run', PVE1).installs('pve1')
    night.sim.applyAction({ kind: 'arm-ha' })
    expect(night.finishes().actions.filter((what) => what === DISARM)).toHaveLength(2)
    expect(bootsOf(night)).toEqual([1, 0])
  },

  'if one of two nodes does not return, the alert gives the command, and quorum is not forced'(open) {
    const night = open(TWO)
    night.inside('pve1').newKernelHangs = true
    night
      .order('run')
      .stops('reboot-hung', /make sure that it is powered off, and only then run `pvecm expected 1` on pve2/)
    expect(night.proxmox.node('pve2')).toMatchObject({ quorate: false, running: true })
    expect(bootsOf(night)[1]).toBe(0)
    expect(night.order('abort', { force: true }).run.ended?.sentence).toContain('HA is disarmed')
  },

  'one of two nodes that comes back as a single node, without corosync, has not rejoined'(open) {
    const night = open(TWO).order('run', PVE1).reaches('pve1', 'booting')
    const look = night.inspect.bind(night)
    night.inspect = (wanted) => {
      const observation = look(wanted)
      const { main } = observation.clusterStates
      return main === undefined
        ? observation
        : { ...observation, clusterStates: { main: { ...main, nodes: main.nodes.slice(0, 1) } } }
    }
    expect(night.stops('not-member').actions).not.toContain(ARM)
  },

  'the hung reboot of one of two nodes is ended by its outlet'(open) {
    const night = open({ ...TWO, updates: { ...TWO.updates, onHungReboot: 'cycle' } })
    night.inside('pve1').newKernelHangs = true
    night.order('run').stops('wrong-kernel')
    expect(night.order('abort').finishes().sim.count('cycle-done')).toBe(1)
  },

  'an update of two nodes that is killed or aborted after any action leaves HA armed'(open) {
    const count = open(TWO).order('run', PVE1).finishes().actions.length
    for (let action = 0; action < count; action += 1) {
      const killed = open(TWO)
      killed.killAt = { action, sent: action % 2 === 0 }
      expect(bootsOf(killed.order('run', PVE1).finishes())).toEqual([1, 0])
      const aborted = open(TWO).order('run', PVE1)
      aborted.until('the action', () => aborted.actions.length > action)
      expect(aborted.order('abort').finishes().inside('pve2').bootCount).toBe(0)
    }
  },
}
