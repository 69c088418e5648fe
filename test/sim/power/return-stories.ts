import { expect } from 'vitest'
import type { PowerNight } from './power-night.ts'
import { about, comesBack, HOUR, MINUTE, night, story, three } from './story.ts'

const NAMES = ['pve1', 'pve2', 'pve3', 'pve4', 'pve5']
const five = NAMES.map((name) => ({ name }))
/** With these guests, the other hosts wait until pve1 has booted. */
const storageOnPve1 = [{ id: 'qemu/100', host: 'pve1', provides: 'storage' as const }]
const startBy = (...ways: ('firmware' | 'wake' | 'outlet')[]) =>
  Object.fromEntries(NAMES.map((name) => [name, { startBy: ways }]))

/** Returns the minutes from the start of the restart until a host is back. */
const backAfter = (site: PowerNight, host: string) =>
  (site.when('power-node-back', host) - site.when('power-returning')) / MINUTE

about('the restart after a power failure', () => {
  story('by outlets switches the last node on first, and the others while it boots', () => {
    const site = night({ world: { hosts: five, batteryS: 7_200 }, fed: startBy('firmware', 'outlet') })
    site.world.mains(false)
    site.run(30 * MINUTE)
    comesBack(site)
    expect(site.when('cycle-planned', 'pve2')).toBeLessThan(site.when('power-node-back', 'pve1'))
    for (const name of NAMES.slice(1)) {
      expect(site.when('cycle-planned', name)).toBeGreaterThan(site.when('cycle-planned', 'pve1'))
      expect(backAfter(site, name)).toBeLessThan(10)
    }
  })

  for (const provides of ['storage', 'power-device'] as const) {
    story(`lets the node with the ${provides} boot before the others`, () => {
      const guests = [{ id: 'qemu/100', host: 'pve1', provides }]
      const hosts = three.hosts.map((host) => ({ ...host, wakes: true }))
      const site = night({ world: { hosts, guests, batteryS: 7_200 } })
      site.world.mains(false)
      site.run(30 * MINUTE)
      comesBack(site)
      expect(site.when('power-node-starting', 'pve2')).toBeGreaterThanOrEqual(site.when('power-node-back', 'pve1'))
    })
  }

  story('goes on waking a host whose first packet an earlier version has sent', () => {
    const site = night({ world: { hosts: [{ name: 'pve1', wakes: true }], batteryS: 7_200 }, fed: startBy('wake') })
    site.world.mains(false)
    site.run(30 * MINUTE)
    site.world.mains(true)
    site.world.dropsPacketsUntilS = Number.POSITIVE_INFINITY
    expect(site.until(() => site.has('wake-on-lan-sent'), HOUR)).toBe(true)
    const hosts = Object.entries(site.durable.hosts).map(([name, host]) => [name, { ...host, waking: undefined }])
    site.durable = { ...site.durable, hosts: Object.fromEntries(hosts) }
    site.restart()
    site.world.dropsPacketsUntilS = 0
    expect(site.until(() => site.world.hosts.pve1?.state === 'booting', 90)).toBe(true)
  })

  story('by wake-on-LAN is just as quick, and trips no UPS', () => {
    const hosts = five.map((host) => ({ ...host, wakes: true }))
    const site = night({ world: { hosts, batteryS: 7_200, nominalWatts: 2_000 } })
    site.world.mains(false)
    site.run(30 * MINUTE)
    comesBack(site)
    expect(Math.max(...NAMES.map((name) => backAfter(site, name)))).toBeLessThan(6)
  })

  for (const [verb, nominalWatts, lateMin] of [['reports', 2_000, 1.5] as const, ['hides', undefined, 2.5] as const]) {
    story(`staggers hosts whose first packets were lost, on a UPS that ${verb} its load`, () => {
      const hosts = five.map((host) => ({ ...host, wakes: true }))
      const site = night({
        world: { hosts, batteryS: 7_200, ...(nominalWatts === undefined ? {} : { nominalWatts }) },
        fed: startBy('wake'),
      })
      site.world.mains(false)
      site.run(30 * MINUTE)
      site.world.mains(true)
      expect(site.until(() => site.has('power-node-starting', 'pve1'), HOUR)).toBe(true)
      // A network switch that is still booting drops the first packets.
      site.world.dropsPacketsUntilS = site.world.nowS + lateMin * MINUTE
      comesBack(site)
    })
  }

  story('lets a host that boots while mains fails again run until its stage begins', () => {
    const hosts = five.slice(0, 2).map((host) => ({ ...host, wakes: true }))
    const site = night({ world: { hosts, batteryS: 7_200 }, fed: { pve1: { startBy: ['wake'] } } })
    site.world.mains(false)
    site.run(30 * MINUTE)
    site.world.mains(true)
    expect(site.until(() => site.has('power-node-starting', 'pve1'), HOUR)).toBe(true)
    site.run(10)
    const downs = () => site.events.filter(({ code }) => code === 'power-node-shutting-down').length
    const before = downs()
    site.world.mains(false)
    site.run(3 * MINUTE)
    expect(site.has('power-relapsed')).toBe(true)
    expect(site.world.hosts.pve1?.state).toBe('up')
    expect(downs()).toBe(before)
    comesBack(site)
  })

  story('staggers hosts when some start by their outlet and some by a packet', () => {
    const hosts = five.map((host) => ({ ...host, wakes: true }))
    const fed = { ...startBy('wake'), pve2: { startBy: ['outlet' as const] }, pve4: { startBy: ['outlet' as const] } }
    const site = night({ world: { hosts, batteryS: 7_200, nominalWatts: 2_000 }, fed })
    site.world.mains(false)
    site.run(30 * MINUTE)
    comesBack(site)
  })

  story('wakes a host that has not been tried before it resends a packet to one that boots slowly', () => {
    const hosts = five.slice(0, 4).map((host) => ({ ...host, wakes: true, bootS: 2.5 * MINUTE }))
    const site = night({ world: { hosts, guests: storageOnPve1, batteryS: 7_200, nominalWatts: 800 } })
    site.world.mains(false)
    site.run(30 * MINUTE)
    comesBack(site)
    expect(backAfter(site, 'pve4')).toBeLessThan(8)
  })

  story('boots one host at a time if together they nearly overload the UPS', () => {
    const hosts = five.map((host) => ({ ...host, wakes: true, bootS: 3 * MINUTE }))
    const site = night({ world: { hosts, batteryS: 7_200, nominalWatts: 720 }, fed: startBy('wake', 'outlet') })
    site.world.mains(false)
    site.run(30 * MINUTE)
    comesBack(site)
    expect(Math.max(...NAMES.map((name) => backAfter(site, name)))).toBeLessThan(30)
  })

  story('waits for a node that never starts only while that node is being tried', () => {
    const guests = [
      { id: 'qemu/100', host: 'pve2', ha: true },
      { id: 'qemu/101', host: 'pve1' },
    ]
    const fed = { pve3: { startBy: ['wake' as const] } }
    const site = night({ world: { ...three, guests }, fed })
    site.world.mains(false)
    site.run(30 * MINUTE)
    site.world.mains(true)
    expect(site.until(() => site.has('power-ha-armed'), HOUR)).toBe(true)
    expect((site.when('power-ha-armed') - site.when('power-returning')) / MINUTE).toBeLessThan(12)
    expect(site.has('power-node-not-back', 'pve3')).toBe(true)
    const pve3 = site.world.hosts.pve3
    if (pve3 !== undefined) pve3.state = 'up'
    comesBack(site)
  })

  story('starts no host that would be shut down again if mains fails once more', () => {
    const site = night({
      world: { hosts: five, guests: storageOnPve1, batteryS: 7_200, nominalWatts: 2_000 },
      fed: startBy('outlet'),
    })
    site.world.mains(false)
    site.run(30 * MINUTE)
    site.world.mains(true)
    expect(site.until(() => site.has('power-node-back', 'pve1'), HOUR)).toBe(true)
    site.world.mains(false)
    expect(site.until(() => site.has('power-relapsed'), 5 * MINUTE)).toBe(true)
    site.run(20 * MINUTE)
    comesBack(site)
  })

  story(
    'waits one boot time before it cuts an outlet blindly, if the firmware may have started the host after a blackout',
    () => {
      const hosts = three.hosts.map((host) => ({ ...host, bootS: 8 * MINUTE, firmware: 'on' as const }))
      const site = night({ world: { hosts, batteryS: 2_400 }, fed: startBy('firmware', 'outlet'), standbyWatts: 0 })
      site.world.mains(false)
      site.run(5 * HOUR)
      for (const unit of Object.values(site.world.units)) unit.chargeS = 3_000
      comesBack(site)
      expect(site.has('cycle-begun')).toBe(false)
    },
  )
})
