import { expect } from 'vitest'
import type { PowerNight } from './power-night.ts'
import { about, comesBack, MINUTE, night, story } from './story.ts'
import type { WorldSpec } from './world-spec.ts'

const guests = ['pve1', 'pve2', 'pve3'].map((host, index) => ({ id: `qemu/10${index}`, host, ha: true }))
const LATE_STAGES = [
  { name: 'secondaries', afterMs: 40 * 60_000, shedTags: [], hosts: ['pve2', 'pve3'] },
  { name: 'last', afterMs: 50 * 60_000, shedTags: [], hosts: ['pve1'] },
]

/** Returns a site whose hosts in `small` are on a UPS that lasts twelve minutes. */
function twoUpses(small: readonly string[], world: Partial<WorldSpec>, stages = LATE_STAGES): PowerNight {
  const hosts = ['pve1', 'pve2', 'pve3'].map((name) => ({ name, unit: small.includes(name) ? 'small' : 'large' }))
  const site = night({ world: { hosts, guests, batteryS: 7_200, ...world }, ups: { stages } })
  Object.assign(site.world.units.small ?? {}, { chargeS: 12 * MINUTE })
  return site
}

/** Returns a power failure a few seconds before pve2 and pve3 must go, which pve1 would have to join. */
function justBeforeShutdown(): PowerNight {
  const site = twoUpses(['pve2', 'pve3'], { haMethod: 'none' })
  site.world.mains(false)
  site.run(4 * MINUTE + 24)
  return site
}

about('with two UPSes,', () => {
  for (const haMethod of ['ignore', 'none'] as const) {
    story(`a node that would fence itself shuts down with the nodes of the small one (HA method: ${haMethod})`, () => {
      const site = twoUpses(['pve2', 'pve3'], { haMethod })
      site.world.mains(false)
      site.run(14 * MINUTE)
      expect(site.world.broken).toEqual([])
      expect(site.has('power-node-off', 'pve1')).toBe(true)
      comesBack(site)
    })
  }

  story('the nodes of the small one shut down in time although a node on mains needs their votes', () => {
    const site = twoUpses(['pve2', 'pve3'], { haMethod: 'none' })
    site.world.mains(false, 'small')
    site.run(14 * MINUTE)
    expect(site.has('power-node-off', 'pve2') && site.has('power-node-off', 'pve3')).toBe(true)
    expect(site.world.broken.filter((fault) => fault.includes('lost its power'))).toEqual([])
    expect(site.has('power-node-shutting-down', 'pve1')).toBe(false)
  })

  story('only the node of the small one shuts down if the others keep quorum without it', () => {
    const stages = [{ ...LATE_STAGES[0]!, afterMs: 60_000 }, LATE_STAGES[1]!]
    const site = twoUpses(['pve2'], { haMethod: 'none' }, stages)
    site.world.mains(false)
    site.run(14 * MINUTE)
    expect(site.has('power-node-off', 'pve2')).toBe(true)
    expect([site.world.hosts.pve1?.state, site.world.hosts.pve3?.state]).toEqual(['up', 'up'])
    comesBack(site)
  })

  story('a node of the small one does not wait for a slow node of an earlier stage', () => {
    const stages = [{ ...LATE_STAGES[0]!, afterMs: 7 * 60_000 }, LATE_STAGES[1]!]
    const site = twoUpses(['pve1'], { guests: [] }, stages)
    Object.assign(site.world.hosts.pve3 ?? {}, { downS: 10 * MINUTE })
    site.world.mains(false)
    expect(site.until(() => site.has('power-node-shutting-down', 'pve1'), 14 * MINUTE)).toBe(true)
    expect(site.has('ups-low-battery')).toBe(false)
  })

  story('no node shuts down if they report the return of mains power one after the other', () => {
    const site = justBeforeShutdown()
    site.world.mains(true, 'large')
    site.run(8)
    expect(site.has('power-stage-begun')).toBe(true)
    comesBack(site)
    expect(site.has('power-node-shutting-down')).toBe(false)
  })

  story('a forced shutdown does not wait although the other one has just got mains power back', () => {
    const site = justBeforeShutdown()
    site.world.mains(true, 'large')
    Object.assign(site.world.units.small ?? {}, { fsd: true })
    site.run(6)
    expect(site.has('power-node-shutting-down', 'pve2')).toBe(true)
  })

  story('one on mains with its output switched off does not delay the nodes of the other', () => {
    const site = twoUpses(['pve1', 'pve2'], { haMethod: 'ignore', guests: guests.slice(0, 2) })
    for (const host of Object.values(site.world.hosts)) Object.assign(host, { downS: 150 })
    Object.assign(site.world.hosts.pve3 ?? {}, { state: 'off' })
    Object.assign(site.world.units.large ?? {}, { reportsOff: true })
    site.run(20)
    site.world.mains(false, 'small')
    site.run(15 * MINUTE)
    expect(site.world.broken).toEqual([])
    expect(site.has('ups-low-battery')).toBe(false)
  })

  story('a clock that a reboot has set back does not prolong the wait for mains power', () => {
    const site = twoUpses(['pve2', 'pve3'], { haMethod: 'none' })
    site.world.mains(false)
    site.run(MINUTE)
    site.world.mains(true, 'large')
    site.run(MINUTE)
    site.wallJumpMs = -30 * 60_000
    site.restart({ reboot: true })
    expect(site.until(() => site.has('power-node-shutting-down', 'pve2'), 14 * MINUTE)).toBe(true)
    expect(site.has('ups-low-battery')).toBe(false)
  })
})
