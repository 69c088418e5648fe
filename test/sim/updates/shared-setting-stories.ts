import { expect } from 'vitest'
import { MINUTE } from '../setup.ts'
import type { Stories } from './stories.ts'
import type { UpdateNight } from './update-night.ts'

/** Mains fails until every node is off, and then returns. */
function failMains(night: UpdateNight): UpdateNight {
  const { sim } = night
  sim.applyAction({ kind: 'ups-mains-off', ups: 'rack' })
  night.until('the shutdown', () => sim.count('power-node-off') === night.proxmox.cluster.nodes.length)
  sim.applyAction({ kind: 'ups-mains-on', ups: 'rack' })
  return night
}

export const sharedSettingStories: Stories = {
  'after a power failure the guests of a frozen HA run again, and HA stays as the person left it'(open) {
    const night = open({ batteryWattHours: 500 })
    const { ha } = night.proxmox.cluster
    night.sim.applyAction({ kind: 'disarm-ha', mode: 'freeze' })
    night.sim.runFor(MINUTE)
    failMains(night).until('the end', () => night.sim.has('power-outage-over'))
    expect(night.runningGuests()).toEqual(night.ranOn)
    expect(ha).toMatchObject({ armed: 'disarmed', mode: 'freeze', services: [{ requestedState: 'started' }] })
  },

  'after a power failure noout stays until Ceph is healthy'(open) {
    const night = open({ batteryWattHours: 500, cluster: { ceph: true } })
    night.proxmox.cephChecks = ['OSD_DOWN: 1 osds down']
    failMains(night).until('HA', () => night.sim.has('power-ha-armed'))
    night.sim.runFor(2 * MINUTE)
    expect(night.proxmox.cluster.cephFlags).toContain('noout')
    night.proxmox.cephChecks = []
    night.sim.runFor(MINUTE)
    expect(night.proxmox.cluster.cephFlags).not.toContain('noout')
  },

  'a power failure during the update of two nodes leaves it to the update to arm HA'(open) {
    const night = open({ nodes: 2, updates: { twoNodes: 'disarm-ha' }, batteryWattHours: 500 })
    failMains(night.order('run', { only: ['pve1'] }).installs('pve1'))
    expect(night.finishes().sim.has('power-ha-armed')).toBe(false)
  },
}
