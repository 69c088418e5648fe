import { expect } from 'vitest'
import { about, comesBack, HOUR, MINUTE, night, restartAfter, story, three } from './story.ts'

about('a UPS', () => {
  story('whose battery is low causes an immediate, ordered shutdown of everything', () => {
    const site = night({
      world: { ...three, batteryS: 300 },
      ups: { marginMs: 0, nodeDownMs: 10_000, guestDownMs: 10_000 },
    })
    site.world.mains(false)
    site.run(6 * MINUTE)
    expect(site.when('power-node-shutting-down', 'pve2')).toBeLessThanOrEqual(
      site.when('power-node-shutting-down', 'pve1'),
    )
    expect(site.has('power-node-shutting-down', 'pve1')).toBe(true)
    comesBack(site)
  })

  story('that stops responding on battery counts as on battery, with a limited runtime', () => {
    const site = night()
    site.world.mains(false)
    site.run(2 * MINUTE)
    for (const unit of Object.values(site.world.units)) unit.heard = false
    site.run(20 * MINUTE)
    expect(site.has('power-node-off', 'pve1')).toBe(true)
    expect(site.events.filter(({ code }) => code === 'power-mains-unwatched')).toHaveLength(1)
    // upsd ran on a host that was shut down, so nothing will report that mains is back.
    site.world.mains(true)
    expect(site.until(() => Object.values(site.world.hosts).every(({ state }) => state === 'up'), 6 * HOUR)).toBe(true)
  })

  story('that is nearly empty is charged before any host is started', () => {
    const site = night({ ups: { returnChargePercent: 60 } })
    site.world.mains(false)
    site.run(25 * MINUTE)
    for (const unit of Object.values(site.world.units)) unit.chargeS = 400
    site.world.mains(true)
    site.run(15 * MINUTE)
    expect(site.has('power-returning')).toBe(true)
    expect(site.has('power-node-starting')).toBe(false)
    comesBack(site)
  })

  story('that has not responded since the watchdog booted does not shut down hosts that have just come back', () => {
    const hosts = three.hosts.map((host) => ({ ...host, firmware: 'on' as const }))
    const site = night({ world: { ...three, hosts, batteryS: 2_400 }, runsHere: 'pve1' })
    site.world.mains(false)
    site.run(25 * MINUTE)
    for (const unit of Object.values(site.world.units)) unit.chargeS = 0.1
    site.run(MINUTE)
    expect(site.world.hosts.pve1?.state).toBe('no-power')
    for (const unit of Object.values(site.world.units)) unit.heard = false
    const before = site.actions.length
    site.world.mains(true)
    site.run(5 * MINUTE)
    expect(site.actions.slice(before)).toEqual([])
    expect(Object.values(site.world.hosts).map(({ state }) => state)).toEqual(['up', 'up', 'up'])
    for (const unit of Object.values(site.world.units)) unit.heard = true
    comesBack(site)
  })

  story('that has not responded since the watchdog booted starts no stage, even if no host has booted', () => {
    const site = night()
    site.world.mains(false)
    site.run(2 * MINUTE)
    for (const unit of Object.values(site.world.units)) unit.heard = false
    site.restart({ reboot: true })
    site.world.mains(true)
    site.run(10 * MINUTE)
    expect(site.actions).toEqual([])
  })

  story('that stops responding on mains triggers nothing', () => {
    const site = night()
    for (const unit of Object.values(site.world.units)) unit.heard = false
    site.run(HOUR)
    expect(site.has('ups-silent')).toBe(true)
    expect(site.actions).toEqual([])
  })

  story('that shares a host with another under `all` shuts it down only when both are on battery', () => {
    const hosts = [
      { name: 'pve1', unit: 'a' },
      { name: 'pve2', unit: 'b' },
      { name: 'pve3', unit: 'b' },
    ]
    const both = { units: ['a', 'b'], onBatteryWhen: 'all' as const }
    const site = night({ world: { ...three, hosts }, fed: { pve2: both } })
    site.world.mains(false, 'b')
    site.run(12 * MINUTE)
    expect(site.has('power-node-shutting-down', 'pve3')).toBe(true)
    expect(site.has('power-node-shutting-down', 'pve2')).toBe(false)
    site.world.mains(false, 'a')
    site.run(12 * MINUTE)
    expect(site.has('power-node-shutting-down', 'pve2')).toBe(true)
    comesBack(site)
  })
})

about('in a power failure,', () => {
  story('a node that hangs while it shuts down is reported, delays no other node, and is cycled in the end', () => {
    const hosts = three.hosts.map((host) => (host.name === 'pve3' ? { ...host, hangs: true } : host))
    const site = night({ world: { ...three, hosts } })
    site.world.mains(false)
    site.run(30 * MINUTE)
    expect(site.has('power-node-not-off', 'pve3')).toBe(true)
    expect(site.has('power-node-off', 'pve1')).toBe(true)
    comesBack(site)
    expect(site.has('cycle-begun', 'pve3')).toBe(true)
  })

  story('a host that wakes in the last second before its outlet is cut keeps its power', () => {
    const site = night()
    site.world.mains(false)
    site.run(20 * MINUTE)
    site.world.mains(true)
    expect(site.until(() => site.has('cycle-planned'), HOUR)).toBe(true)
    const pve1 = site.world.hosts.pve1
    if (pve1 !== undefined) pve1.state = 'up'
    site.run(MINUTE)
    expect(site.has('cycle-begun')).toBe(false)
    comesBack(site)
  })

  /** pve3 refuses to shut down, and becomes unreachable for the probes in the middle of the power failure. */
  const cutOff = () => {
    const hosts = three.hosts.map((host) => ({ ...host, refuses: host.name === 'pve3' }))
    const site = night({ world: { ...three, hosts }, fed: { pve3: { shutdownBy: ['api'] } }, standbyWatts: 0 })
    site.world.mains(false)
    site.run(4 * MINUTE)
    site.unreached.add('pve3')
    return site
  }

  story('a node that only the watchdog cannot reach does not count as off while it is still a cluster member', () => {
    const site = cutOff()
    // A reading of its uptime would be a sign of life by itself.
    site.peersSay = () => ({ boots: {} })
    expect(site.until(() => site.has('power-node-not-off', 'pve3'), 15 * MINUTE)).toBe(true)
    expect(site.has('power-node-off', 'pve3')).toBe(false)
    site.unreached.clear()
    site.peersSay = () => ({})
    comesBack(site)
  })

  story('a node that reports its uptime is not off, though no probe reaches it', () => {
    const site = cutOff()
    const boots = () => ({ pve3: { at: site.now(), readAt: site.now() } })
    site.peersSay = () => ({ members: ['pve1', 'pve2'], boots: boots() })
    expect(site.until(() => site.has('power-node-not-off', 'pve3'), 15 * MINUTE)).toBe(true)
    expect(site.has('power-node-off', 'pve3')).toBe(false)
    site.unreached.clear()
    site.peersSay = () => ({})
    comesBack(site)
  })

  story('a node that was rebooting does not count as off, and is shut down once it is back', () => {
    const site = night({ world: { ...three, guests: [] }, standbyWatts: 0 })
    site.world.mains(false)
    site.run(4 * MINUTE + 30)
    const pve3 = site.world.hosts.pve3
    if (pve3 !== undefined) Object.assign(pve3, { state: 'booting', sinceS: site.world.nowS, bootS: 2 * MINUTE })
    const stop = { kind: 'rebooting' as const, at: site.now() }
    site.peersSay = () => (pve3?.state === 'booting' ? { cleanStops: { pve3: stop } } : {})
    site.until(() => site.has('power-node-off', 'pve3'), 15 * MINUTE)
    expect(pve3?.state).toBe('going-down')
    comesBack(site)
  })

  story('SSH is used if the API refuses', () => {
    const hosts = three.hosts.map((host) => (host.name === 'pve2' ? { ...host, refuses: true } : host))
    const site = night({ world: { ...three, hosts } })
    site.world.mains(false)
    site.run(12 * MINUTE)
    expect(site.actions.some((action) => action.do === 'shutdown-node' && action.by === 'ssh')).toBe(true)
    expect(site.has('power-node-off', 'pve2')).toBe(true)
    comesBack(site)
  })

  story('actions that are lost, unclear or refused are retried', () => {
    const faults = ['lost', 'none', 'unclear', 'failed', 'none'] as const
    const site = night({ world: { ...three, ceph: true }, fault: (_action, number) => faults[number % 5] ?? 'none' })
    site.world.mains(false)
    site.run(40 * MINUTE)
    comesBack(site, 6 * HOUR)
  })

  for (const minutes of [6, 7, 11, 15, 17, 25, 36, 40]) {
    story(`a restart after ${minutes} minutes resumes the plan`, () => restartAfter(minutes))
  }

  story('a clock that was set back when the watchdog booted delays nothing', () => {
    const site = night()
    site.world.mains(false)
    site.run(18 * MINUTE)
    site.wallJumpMs = -10 * 365 * 24 * HOUR * 1_000
    site.restart({ reboot: true })
    site.run(20 * MINUTE)
    comesBack(site)
  })

  story(
    'the watchdog’s own host shuts down last whatever its stage, and is up before any other host is started',
    () => {
      const hosts = three.hosts.map((host) => ({ ...host, firmware: 'on' as const }))
      const site = night({ world: { ...three, hosts, batteryS: 2_400 }, runsHere: 'pve2' })
      site.world.mains(false)
      site.run(25 * MINUTE)
      expect(site.when('power-node-off', 'pve1')).toBeLessThanOrEqual(site.when('power-node-shutting-down', 'pve2'))
      site.run(5 * HOUR)
      comesBack(site)
    },
  )

  story(
    'the guests of a node that lost quorum are started again, although the cluster no longer listed them as running',
    () => {
      const guests = [
        { id: 'qemu/100', host: 'pve1', onboot: false },
        { id: 'qemu/101', host: 'pve2' },
      ]
      const site = night({ world: { ...three, guests } })
      site.world.mains(false)
      site.run(30 * MINUTE)
      expect(
        site.events.find(({ code, host }) => code === 'power-node-shutting-down' && host === 'pve1')?.sentence,
      ).toBe('pve1 is shutting down, which will also stop vm100.')
      comesBack(site)
    },
  )

  story('hosts that start by their outlet wait for their turn without raising an alert', () => {
    const hosts = ['pve1', 'pve2', 'pve3', 'pve4', 'pve5'].map((name) => ({ name, firmware: 'on' as const }))
    const byOutlet = { startBy: ['outlet' as const] }
    const fed = Object.fromEntries(hosts.map(({ name }) => [name, byOutlet]))
    const site = night({ world: { hosts, batteryS: 7_200 }, fed, ups: { bootPatienceMs: 3 * 60_000 } })
    site.world.mains(false)
    site.run(30 * MINUTE)
    comesBack(site)
    expect(site.has('power-node-not-back')).toBe(false)
  })

  story('dry-run reports what it would do, and does nothing', () => {
    const site = night({ mode: 'dry-run' })
    site.world.mains(false)
    site.run(30 * MINUTE)
    expect(site.events.filter(({ code }) => code === 'power-stage-would-begin')).toHaveLength(2)
    expect(site.actions).toEqual([])
    comesBack(site)
  })

  story('after a switch to dry-run no further stage begins until the mode is act again', () => {
    const site = night()
    const switchTo = (mode: 'act' | 'dry-run') => {
      site.policy = { ...site.policy, mode }
      site.restart()
    }
    site.world.mains(false)
    site.run(2 * MINUTE)
    switchTo('dry-run')
    site.run(5 * MINUTE)
    expect(site.events.filter(({ code }) => code === 'power-stage-would-begin')).toHaveLength(1)
    expect(site.actions).toEqual([])
    switchTo('act')
    site.run(5 * MINUTE)
    expect(site.has('power-node-off')).toBe(true)
    comesBack(site)
  })

  story('a dead host is not power-cycled while the plan runs, and is afterwards', () => {
    const stages = [{ name: 'late', afterMs: 3_600_000, shedTags: [], hosts: ['pve1', 'pve2', 'pve3'] }]
    const site = night({ ups: { stages } })
    site.world.mains(false)
    site.run(2 * MINUTE)
    const pve3 = site.world.hosts.pve3
    if (pve3 !== undefined) pve3.state = 'hung'
    site.run(15 * MINUTE)
    expect(site.has('host-down', 'pve3')).toBe(true)
    expect(site.has('cycle-begun')).toBe(false)
    site.world.mains(true)
    site.run(30 * MINUTE)
    expect(site.has('cycle-begun', 'pve3')).toBe(true)
  })
})
