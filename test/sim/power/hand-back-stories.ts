import { expect } from 'vitest'
import type { NightOptions, PowerNight } from './power-night.ts'
import { about, comesBack, HOUR, haTwo, MINUTE, night, story, three } from './story.ts'

const ORDER = { by: 'anna', reason: 'a repair', forMs: 12 * HOUR * 1_000 }
const startMaintenance = (site: PowerNight) =>
  site.deliver({ kind: 'operator', order: { ...ORDER, order: 'maintenance', host: 'pve3' } })
const pause = (site: PowerNight) =>
  site.deliver({ kind: 'operator', order: { ...ORDER, order: 'pause', target: 'pve3' } })
const changePve3 = (site: PowerNight, fields: object) =>
  Object.assign(site.world.hosts.pve3 ?? {}, { sinceS: site.world.nowS }, fields)
const countCycles = (site: PowerNight) =>
  site.events.filter(({ code, host }) => code === 'cycle-begun' && host === 'pve3').length
const findSentence = (site: PowerNight, code: string) => site.events.find((event) => event.code === code)?.sentence

/** Lets the plan shut everything down, and brings mains back. */
function failMains(site: PowerNight): void {
  site.world.mains(false)
  expect(site.until(() => site.has('power-node-off', 'pve1'), 30 * MINUTE)).toBe(true)
  site.world.mains(true)
}

function expectPlanToEndWithoutPve3(site: PowerNight): void {
  expect(site.until(() => site.outage() === undefined, 30 * MINUTE)).toBe(true)
  expect(site.has('power-node-starting', 'pve3') || site.has('power-return-stuck')).toBe(false)
  expect([site.world.hosts.pve1?.state, site.world.hosts.pve2?.state]).toEqual(['up', 'up'])
}

about('a host in maintenance', () => {
  story('keeps its power during a firmware update, and delays no other host', () => {
    const site = night()
    startMaintenance(site)
    changePve3(site, { state: 'hung' })
    failMains(site)
    expectPlanToEndWithoutPve3(site)
    expect(countCycles(site)).toBe(0)
    expect(site.has('power-node-not-off')).toBe(false)
  })

  story('is shut down cleanly on battery and left off, and its owner is told', () => {
    const site = night()
    startMaintenance(site)
    failMains(site)
    expectPlanToEndWithoutPve3(site)
    expect(site.world.hosts.pve3?.state).toBe('off')
    expect(findSentence(site, 'power-node-left-off')).toMatch(/^pve3 is in maintenance.*it ran vm102 \(102\)\.$/)
    expect(findSentence(site, 'power-outage-over')).toContain('Not restored: pve3 and vm102')
  })

  story('does not keep the plan running for a day if HA cannot recover its guest', () => {
    const site = night({ world: { ...three, guests: [{ id: 'qemu/102', host: 'pve3', ha: true }] } })
    startMaintenance(site)
    failMains(site)
    expect(site.until(() => site.outage() === undefined, HOUR)).toBe(true)
    expect(findSentence(site, 'power-outage-over')).toContain('Not restored: pve3 and vm102')
  })

  story('gets its outlet back if the maintenance begins while the plan has turned it off', () => {
    const site = night()
    failMains(site)
    expect(site.until(() => site.world.hosts.pve3?.outlet === false, HOUR)).toBe(true)
    startMaintenance(site)
    site.run(2 * MINUTE)
    expect(site.world.hosts.pve3?.outlet).toBe(true)
  })
})

about('a paused host', () => {
  story('is started by its outlet if a meter shows that it is off', () => {
    const site = night()
    pause(site)
    failMains(site)
    comesBack(site)
  })

  story('keeps its power without a meter, and is started once it is resumed', () => {
    const site = night({ standbyWatts: 0 })
    pause(site)
    failMains(site)
    expect(site.until(() => site.has('power-node-not-back', 'pve3'), HOUR)).toBe(true)
    expect(findSentence(site, 'power-node-not-back')).toContain('No meter shows that the host is off.')
    expect(countCycles(site)).toBe(0)
    site.deliver({ kind: 'operator', order: { by: 'anna', order: 'resume', target: 'pve3' } })
    comesBack(site)
  })
})

about('the plan', () => {
  story('does not start a host that was off before the power failure, even after a restart', () => {
    const site = night({ world: { ...three, guests: [] } })
    changePve3(site, { state: 'off' })
    site.run(5 * MINUTE)
    failMains(site)
    site.restart()
    expectPlanToEndWithoutPve3(site)
    expect(site.has('power-node-shutting-down', 'pve3')).toBe(false)
    expect(findSentence(site, 'power-outage-over')).toContain('The watchdog did not see pve3 running')
  })

  story('does not start a host whose owner shut it down just before the power failure', () => {
    const site = night({ world: { ...three, guests: [] } })
    const stop = { kind: 'shut-down' as const, at: site.now() }
    site.peersSay = () => ({ cleanStops: { pve3: stop } })
    site.run(20)
    changePve3(site, { state: 'going-down' })
    failMains(site)
    expectPlanToEndWithoutPve3(site)
  })

  story('takes on a host that is started on battery', () => {
    const site = night({ world: { ...three, guests: [] } })
    changePve3(site, { state: 'off' })
    site.run(5 * MINUTE)
    site.world.mains(false)
    site.run(MINUTE)
    changePve3(site, { state: 'booting' })
    failMains(site)
    expect(site.has('power-node-shutting-down', 'pve3')).toBe(true)
    comesBack(site)
  })

  story('starts a host that upsmon shut down before its stage, and its guests', () => {
    const site = night({ ups: { stableMs: 10_000 } })
    site.world.mains(false)
    site.run(MINUTE)
    const stop = { kind: 'shut-down' as const, at: site.now() }
    site.peersSay = () => (site.world.hosts.pve3?.state === 'up' ? {} : { cleanStops: { pve3: stop } })
    changePve3(site, { state: 'going-down' })
    site.run(20)
    comesBack(site)
    expect(findSentence(site, 'power-outage-over')).toContain('pve3 went down after')
  })

  story('does not start a guest that stopped for another reason, and does not call it running', () => {
    const site = night()
    site.world.mains(false)
    site.run(MINUTE)
    Object.assign(site.world.guests['qemu/100'] ?? {}, { running: false })
    site.world.mains(true)
    expect(site.until(() => site.outage() === undefined, HOUR)).toBe(true)
    expect(site.actions).toEqual([])
    expect(findSentence(site, 'power-outage-over')).toContain('Not restored: vm100')
  })

  story('cuts a host at a prompt only once if no meter would show its owner at work', () => {
    const site = night({ standbyWatts: 0, ups: { bootPatienceMs: 2 * 60_000 }, fed: { pve3: { startBy: ['outlet'] } } })
    changePve3(site, { bootS: 24 * HOUR })
    failMains(site)
    site.run(HOUR)
    expect(countCycles(site)).toBe(1)
  })

  story('cycles a host that its meter shows to be off no more than twice', () => {
    const site = night({ ups: { bootPatienceMs: 2 * 60_000 }, fed: { pve3: { startBy: ['outlet'] } } })
    changePve3(site, { firmware: 'stay-off' })
    failMains(site)
    site.run(HOUR)
    expect(countCycles(site)).toBe(2)
  })

  story('starts the other guests although a guest that comes first is on a node that stays down', () => {
    const guests = [
      { id: 'qemu/100', host: 'pve3', order: 1 },
      { id: 'qemu/101', host: 'pve2', order: 2, onboot: false },
    ]
    const site = night({ world: { ...three, guests } })
    changePve3(site, { bootS: 24 * HOUR })
    failMains(site)
    expect(site.until(() => site.world.guests['qemu/101']?.running === true, HOUR)).toBe(true)
  })

  story('leaves a node that hangs after its return to recovery, while another node stays down', () => {
    const hosts = ['pve1', 'pve2', 'pve3', 'pve4', 'pve5'].map((name) => ({ name }))
    const site = night({ world: { hosts } })
    changePve3(site, { firmware: 'stay-off' })
    failMains(site)
    expect(site.until(() => site.has('power-return-stuck'), HOUR)).toBe(true)
    Object.assign(site.world.hosts.pve2 ?? {}, { state: 'hung' })
    // Its boot of two minutes has just been measured, so the cut waits for one.
    expect(site.until(() => site.world.hosts.pve2?.state === 'up', 18 * MINUTE)).toBe(true)
  })

  story('starts the other nodes as soon as the kernel of the first one replies', () => {
    const site = night()
    Object.assign(site.world.hosts.pve1 ?? {}, { bootS: 5 * MINUTE })
    failMains(site)
    expect(site.until(() => site.has('cycle-done', 'pve1'), HOUR)).toBe(true)
    expect(site.has('power-node-starting', 'pve2')).toBe(false)
    const at = site.now()
    const reply = { host: 'pve1', vantage: 'here', channel: 'icmp', round: 0, sentAt: at, receivedAt: at, detail: '' }
    site.deliver({ kind: 'probed', evidence: [{ ...reply, says: 'life', proves: 'kernel' }] })
    expect(site.has('power-node-starting', 'pve2')).toBe(true)
  })

  story('goes straight to the outlet if no node is up to send a Wake-on-LAN packet', () => {
    const site = night()
    failMains(site)
    expect(site.until(() => site.has('cycle-planned', 'pve1'), HOUR)).toBe(true)
    expect(site.when('cycle-planned', 'pve1') - site.when('power-returning')).toBeLessThan(10)
    expect(site.actions.filter((action) => action.do === 'wake')).toEqual([])
  })

  story('goes straight to the outlet if Proxmox has no MAC address for the node', () => {
    const site = night({ world: { hosts: [{ name: 'pve1' }, { name: 'pve2', wakeable: false }] } })
    failMains(site)
    comesBack(site)
    expect(site.when('cycle-planned', 'pve2') - site.when('cycle-done', 'pve1')).toBeLessThan(MINUTE)
    expect(site.actions.filter((action) => action.do === 'wake')).toEqual([])
  })

  story('does not cut a slow boot without a meter any sooner because it skips Wake-on-LAN', () => {
    const hosts = three.hosts.map((host) => ({ ...host, bootS: 9 * MINUTE, wakeable: false }))
    const site = night({ world: { hosts, batteryS: 2_400 }, standbyWatts: 0 })
    site.world.mains(false)
    site.run(5 * HOUR)
    for (const unit of Object.values(site.world.units)) unit.chargeS = 3_000
    comesBack(site)
    expect(site.has('cycle-begun')).toBe(false)
  })
})

about('a node whose boot hangs after the plan has started it', () => {
  /** Returns at the moment at which the boot of pve3 hangs. Its peers report its shutdown until it is up. */
  function hangBoot(): PowerNight {
    const site = night()
    failMains(site)
    const stop = { kind: 'shut-down' as const, at: site.outage()?.hosts.pve3?.shutdownAt ?? site.now() }
    site.peersSay = () => (site.world.hosts.pve3?.state === 'up' ? {} : { cleanStops: { pve3: stop } })
    expect(site.until(() => site.world.hosts.pve3?.state === 'booting', HOUR)).toBe(true)
    changePve3(site, { state: 'hung' })
    return site
  }

  story('is recovered after its boot grace, and its guests are started', () => {
    const site = hangBoot()
    site.run(9 * MINUTE)
    expect(countCycles(site)).toBe(1)
    comesBack(site, 15 * MINUTE)
    expect(countCycles(site)).toBe(2)
  })

  story('is recovered although the other nodes report its shutdown only later', () => {
    const site = hangBoot()
    expect(site.until(() => site.has('power-node-not-back', 'pve3'), HOUR)).toBe(true)
    const stop = { kind: 'shut-down' as const, at: site.now() }
    site.peersSay = () => (site.world.hosts.pve3?.state === 'up' ? {} : { cleanStops: { pve3: stop } })
    comesBack(site, 30 * MINUTE)
  })

  story('keeps its power while a guard of recovery objects, and gets its guests back hours later', () => {
    const site = hangBoot()
    pause(site)
    site.run(2 * HOUR)
    expect(countCycles(site)).toBe(1)
    changePve3(site, { state: 'booting' })
    comesBack(site)
  })

  story('does not keep the plan running once its owner has put it into maintenance', () => {
    const site = hangBoot()
    pause(site)
    site.run(15 * MINUTE)
    startMaintenance(site)
    expect(site.until(() => site.outage() === undefined, 5 * MINUTE)).toBe(true)
  })

  story('is started by the plan again after another power failure', () => {
    const site = hangBoot()
    expect(site.until(() => site.has('power-node-not-back', 'pve3'), HOUR)).toBe(true)
    site.world.mains(false)
    site.run(20 * MINUTE)
    changePve3(site, { state: 'off' })
    comesBack(site)
  })
})

about('without upsd, the watchdog’s emptied node', () => {
  function loseUpsd(): PowerNight {
    const guests = [...(three.guests ?? []), { id: 'qemu/120', host: 'pve1', provides: 'watchdog' as const }]
    const site = night({ world: { ...three, guests, lowChargePercent: 30 }, ups: { stayUp: true } })
    site.world.mains(false)
    expect(site.until(() => site.has('power-node-staying-up'), 20 * MINUTE)).toBe(true)
    Object.assign(site.world.units.rack ?? {}, { heard: false })
    return site
  }

  story('stays up for as long as the last runtime allows, and starts the site if upsd returns', () => {
    const site = loseUpsd()
    site.run(10 * MINUTE)
    Object.assign(site.world.units.rack ?? {}, { heard: true })
    comesBack(site)
    expect(site.has('power-node-shutting-down', 'pve1')).toBe(false)
  })

  story('is off before the battery is low, which it would not hear of', () => {
    const site = loseUpsd()
    expect(site.until(() => site.world.hosts.pve1?.state === 'off', 3 * HOUR)).toBe(true)
    expect(site.world.chargePercent('rack')).toBeGreaterThan(30)
  })

  story('goes at once if the UPS has reported no runtime', () => {
    const site = loseUpsd()
    Object.assign(site.world.units.rack ?? {}, { heard: true, hidesRuntime: true })
    site.run(MINUTE)
    expect(site.has('power-node-shutting-down', 'pve1')).toBe(false)
    Object.assign(site.world.units.rack ?? {}, { heard: false })
    expect(site.until(() => site.has('power-node-shutting-down', 'pve1'), MINUTE)).toBe(true)
  })
})

about('a clean shutdown', () => {
  const waking: Partial<NightOptions> = {
    world: { ...haTwo, ceph: true, hosts: [{ name: 'pve1', wakes: true }, { name: 'pve2' }] },
  }

  function expectShutdownWithoutOutlets(site: PowerNight): void {
    failMains(site)
    expect(site.until(() => site.has('power-node-not-back', 'pve2'), HOUR)).toBe(true)
    expect(site.world.hosts.pve1?.state).toBe('up')
    expect(site.has('cycle-planned')).toBe(false)
  }

  story('and the way back run from memory while the state cannot be written, but no outlet is turned off', () => {
    const guests = [...haTwo.guests, { id: 'qemu/102', host: 'pve1', onboot: false }]
    const site = night({ world: { ...(waking.world ?? haTwo), guests } })
    site.storeOk = false
    site.deliver({ kind: 'store', ok: false, sentence: 'The disk is full.' })
    expectShutdownWithoutOutlets(site)
    expect(findSentence(site, 'power-plan-not-saved')).toMatch(
      /start pve1 and pve2.*at boot \(\S*102\).*HA in cluster main.*unset noout/,
    )
    Object.assign(site.world.hosts.pve2 ?? {}, { state: 'booting', sinceS: site.world.nowS })
    comesBack(site)
  })

  story('runs after the state was lost, but no outlet is turned off until the owner resumes', () => {
    const site = night(waking)
    site.deliver({ kind: 'started', breadcrumbs: [], stateLossReason: 'The database was damaged.' })
    expectShutdownWithoutOutlets(site)
    site.deliver({ kind: 'operator', order: { by: 'anna', order: 'resume', target: '*' } })
    comesBack(site)
  })

  story('runs if the mode is changed to act on battery, including a stage that was only reported', () => {
    const site = night({ mode: 'dry-run' })
    site.world.mains(false)
    expect(site.until(() => site.has('power-stage-would-begin'), 10 * MINUTE)).toBe(true)
    site.policy = { ...site.policy, mode: 'act' }
    site.restart()
    failMains(site)
    expect(site.events.filter(({ code }) => code === 'power-stage-begun')).toHaveLength(2)
    comesBack(site)
  })
})

about('the messages of a power failure', () => {
  story('name the time at which the battery makes the first stage begin', () => {
    const site = night({ world: { ...three, batteryS: 12 * MINUTE } })
    site.world.mains(false)
    site.until(() => site.has('power-outage-begun'), MINUTE)
    const announcedS = site.world.nowS
    site.until(() => site.has('power-stage-begun'), 10 * MINUTE)
    const waitedS = site.world.nowS - announcedS
    const [, minutes = 0, seconds = 0] =
      /will begin in (?:(\d+) min)? ?(?:(\d+) s)?/.exec(findSentence(site, 'power-outage-begun') ?? '') ?? []
    expect(waitedS).toBeLessThan(4 * MINUTE)
    expect(Math.abs(Number(minutes) * MINUTE + Number(seconds) - waitedS)).toBeLessThan(20)
  })

  story('do not call it planned work if a host hangs on battery', () => {
    const site = night()
    site.world.mains(false)
    site.run(MINUTE)
    changePve3(site, { state: 'hung' })
    site.until(() => site.has('host-down', 'pve3'), 3 * MINUTE)
    expect(findSentence(site, 'host-down')).toBe(
      'pve3 is not responding: mains power has failed, but the plan has not shut it down.',
    )
  })

  story('say that the hosts wait for the battery to charge', () => {
    const site = night({ ups: { returnChargePercent: 100 } })
    failMains(site)
    site.until(() => site.has('power-returning'), HOUR)
    expect(findSentence(site, 'power-returning')).toMatch(
      /pve3 will not start until UPS \w+ is on mains and has 100 % charge\.$/,
    )
  })

  story('do not ask the owner to start a host whose outlet may yet be cycled', () => {
    const site = night({ ups: { returnChargePercent: 100 } })
    failMains(site)
    site.until(() => site.has('power-return-stuck'), 2 * HOUR)
    expect(findSentence(site, 'power-return-stuck')).toMatch(
      /may power-cycle pve1, pve2 and pve3\..* pause` before you start/,
    )
  })

  story('give no time to boot to a host that is already responding', () => {
    const site = night({ world: { ...three, hosts: three.hosts.map((host) => ({ ...host, bootS: 1 })) } })
    failMains(site)
    site.until(() => site.has('cycle-done', 'pve1'), HOUR)
    expect(findSentence(site, 'cycle-done')).toMatch(/confirmed to be on\.$/)
  })

  story('name the host that was not shut down', () => {
    const site = night()
    site.world.mains(false)
    site.until(() => site.has('power-node-off', 'pve3'), 30 * MINUTE)
    comesBack(site)
    expect(findSentence(site, 'power-outage-over')).toMatch(
      /pve3 began to shut down after .* The plan did not shut down pve1\./,
    )
  })

  story('name a host that was back before mains failed again', () => {
    const site = night()
    failMains(site)
    site.until(() => site.has('power-node-back', 'pve1'), HOUR)
    site.world.mains(false)
    expect(site.until(() => site.has('power-relapsed'), MINUTE)).toBe(true)
    comesBack(site)
    expect(findSentence(site, 'power-outage-over')).toContain('pve1 was down, and came back before mains failed again')
  })
})
