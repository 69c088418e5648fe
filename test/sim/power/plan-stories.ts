import { expect } from 'vitest'
import { about, begun, comesBack, expectWhole, HOUR, MINUTE, night, story, three } from './story.ts'

about('a long power failure', () => {
  story(
    'shuts down the secondaries after five minutes and the last host after fifteen, and starts them in reverse order',
    () => {
      const site = night()
      site.world.mains(false)
      site.run(30 * MINUTE)
      expect(site.when('power-node-shutting-down', 'pve2')).toBeGreaterThanOrEqual(10 * MINUTE)
      expect(site.when('power-node-shutting-down', 'pve1')).toBeGreaterThanOrEqual(20 * MINUTE)
      expect(site.when('power-node-off', 'pve3')).toBeLessThan(site.when('power-node-shutting-down', 'pve1'))
      comesBack(site)
      expect(site.when('power-node-back', 'pve1')).toBeLessThanOrEqual(site.when('power-node-starting', 'pve2'))
      expect(site.events.filter(({ code }) => code === 'power-outage-over')).toHaveLength(1)
      expect(site.has('recovery-held')).toBe(false)
    },
  )

  story('that ends in a total blackout lets the firmware start the hosts, and nothing is cycled', () => {
    const world = {
      ...three,
      hosts: three.hosts.map((host) => ({ ...host, firmware: 'on' as const })),
      batteryS: 2_400,
    }
    const site = night({ world })
    site.world.mains(false)
    site.run(5 * HOUR)
    expect(site.world.broken).toEqual([])
    site.restart({ reboot: true })
    comesBack(site)
    expect(site.has('cycle-begun')).toBe(false)
  })

  story('ends with wake-on-LAN for the hosts that support it', () => {
    const site = night({ world: { ...three, hosts: three.hosts.map((host) => ({ ...host, wakes: true })) } })
    site.world.mains(false)
    site.run(30 * MINUTE)
    comesBack(site)
    expect(site.has('cycle-begun')).toBe(false)
  })

  story('that drains the battery early moves the stage forward and reports that', () => {
    const site = night({ world: { ...three, batteryS: 900 } })
    site.world.mains(false)
    site.run(20 * MINUTE)
    expect(site.has('power-stage-moved')).toBe(true)
    expect(site.world.broken).toEqual([])
    comesBack(site)
  })
})

about('a short power failure', () => {
  story('of a few seconds is only recorded', () => {
    const site = night()
    site.world.mains(false)
    site.run(20)
    site.world.mains(true)
    site.run(10 * MINUTE)
    expect(site.has('ups-on-battery') && site.has('ups-on-mains')).toBe(true)
    expect(site.has('power-outage-begun')).toBe(false)
    expect(site.actions).toEqual([])
    expectWhole(site)
  })

  story('that ends before a node was told to shut down is cancelled, and stopped guests are started again', () => {
    const world = {
      ...three,
      guests: [
        { id: 'qemu/101', host: 'pve2', stopS: 10 },
        { id: 'qemu/103', host: 'pve2', stopS: 90, order: 1 },
        { id: 'qemu/102', host: 'pve3', stopS: 100 },
      ],
    }
    const site = night({ world })
    site.world.mains(false)
    expect(site.until(() => site.has('power-guest-stopped'), 20 * MINUTE)).toBe(true)
    comesBack(site)
    expect(site.actions.filter((action) => action.do === 'shutdown-node')).toEqual([])
  })

  story(
    'that ends right after a node was told to shut down lets the stage finish, and then everything comes back',
    () => {
      const world = {
        ...three,
        guests: [
          { id: 'qemu/101', host: 'pve2', stopS: 5 },
          { id: 'qemu/102', host: 'pve3', stopS: 60 },
        ],
      }
      const site = night({ world })
      site.world.mains(false)
      expect(site.until(() => site.has('power-node-shutting-down'), 20 * MINUTE)).toBe(true)
      site.run(6)
      site.world.mains(true)
      expect(site.until(() => site.has('power-node-off', 'pve3'), 10 * MINUTE)).toBe(true)
      expect(site.has('power-node-shutting-down', 'pve1')).toBe(false)
      comesBack(site)
    },
  )

  story('that keeps recurring counts as one failure with one plan', () => {
    const site = night()
    for (let times = 0; times < 12; times += 1) {
      site.world.mains(false)
      site.run(70)
      site.world.mains(true)
      site.run(40)
    }
    expect(site.events.filter(({ code }) => code === 'power-outage-begun')).toHaveLength(1)
    // The brief returns of mains do not reset the stage's five minutes.
    expect(site.has('power-stage-begun')).toBe(true)
    comesBack(site)
  })

  story('during the restart continues the same plan', () => {
    const site = night()
    site.world.mains(false)
    site.run(30 * MINUTE)
    site.world.mains(true)
    expect(site.until(() => site.has('power-node-back', 'pve1'), HOUR)).toBe(true)
    site.world.mains(false)
    site.run(25 * MINUTE)
    expect(site.has('power-relapsed')).toBe(true)
    expect(site.world.hosts.pve1?.state).toBe('off')
    comesBack(site)
    expect(site.events.filter(({ code }) => code === 'power-outage-begun')).toHaveLength(1)
  })
})

about('guests', () => {
  story('with a tag are shed first, and run again', () => {
    const guests = [
      { id: 'qemu/100', host: 'pve1', tags: ['batch'] },
      { id: 'qemu/101', host: 'pve2' },
    ]
    const stages = [{ name: 'shed', afterMs: 120_000, shedTags: ['batch'], hosts: [] }]
    const site = night({ world: { ...three, guests }, ups: { stages } })
    site.world.mains(false)
    site.run(4 * MINUTE)
    expect(Object.values(site.world.guests).map(({ running }) => running)).toEqual([false, true])
    comesBack(site)
    expect(site.actions.map((action) => action.do)).toEqual(['stop-guest', 'start-guest'])
  })

  story('shut down in descending start order, and one that ignores the request is stopped hard', () => {
    const guests = [
      { id: 'qemu/100', host: 'pve2', order: 1 },
      { id: 'qemu/101', host: 'pve2', order: 2, ignores: true },
      { id: 'qemu/102', host: 'pve2' },
    ]
    const site = night({ world: { ...three, guests } })
    site.world.mains(false)
    site.run(16 * MINUTE)
    const stopped = site.actions.flatMap((action) => (action.do === 'stop-guest' ? [action.guest] : []))
    expect(stopped).toEqual(['qemu/102', 'qemu/101', 'qemu/100'])
    comesBack(site)
  })
})

about('a forced shutdown', () => {
  story('that is set while the watchdog runs is obeyed once, even on mains', () => {
    const site = night()
    for (const unit of Object.values(site.world.units)) unit.fsd = true
    expect(site.until(() => site.has('power-node-off', 'pve1'), 15 * MINUTE)).toBe(true)
    expect(site.has('power-outage-urgent')).toBe(true)
    expect(site.when('power-node-off', 'pve3')).toBeLessThanOrEqual(site.when('power-node-shutting-down', 'pve1'))
    // The flag stays latched, because upsd is not restarted.
    comesBack(site)
    site.run(HOUR)
    expectWhole(site)
  })

  story('that was set before the watchdog started is reported and not obeyed', () => {
    const site = begun()
    for (const unit of Object.values(site.world.units)) unit.fsd = true
    site.run(HOUR)
    expect(site.has('ups-fsd-latched')).toBe(true)
    expect(site.actions).toEqual([])
    expectWhole(site)
  })

  story('no longer applies once the watchdog’s own machine has been shut down by it', () => {
    const hosts = three.hosts.map((host) => ({ ...host, firmware: 'on' as const }))
    const site = night({ world: { ...three, hosts }, runsHere: 'pve1' })
    for (const unit of Object.values(site.world.units)) unit.fsd = true
    expect(site.until(() => site.world.hosts.pve1?.state === 'off', 15 * MINUTE)).toBe(true)
    // The primary cuts the output of the UPS, which then turns on again. The flag stays latched.
    for (const name of Object.keys(site.world.hosts)) site.world.switchOutlet(name, false)
    site.run(30)
    for (const name of Object.keys(site.world.hosts)) site.world.switchOutlet(name, true)
    comesBack(site)
    site.run(HOUR)
    expectWhole(site)
    expect(site.actions.filter((action) => action.do === 'shutdown-node' && action.host === 'pve1')).toHaveLength(1)
  })
})
