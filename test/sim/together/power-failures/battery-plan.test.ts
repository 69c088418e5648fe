import { assert, describe, expect, test } from 'vitest'
import { forecastOutage } from '../../../../src/core/plan/ups/forecast.ts'
import { computeBatteryBudget } from '../../../../src/core/ups/timing/budget.ts'
import { deepTest, sample } from '../../../support/sampling.ts'
import { macOf } from '../layout.ts'
import { FIXED, openSite } from '../open-faults/known-failure.ts'
import type { Site } from '../site.ts'
import { hideRuntime } from '../sites/night.ts'
import type { SiteSpec } from '../sites/traits.ts'
import { startNut } from '../sites/upsmon.ts'

/** Opens a site with the plan that `setup` proposes. Its UPS shows 25 minutes, or 12 if it is small. */
async function openUpsSite(traits: SiteSpec, prepare?: (site: Site) => void) {
  const spec = { upses: 'one', primary: 'upsmon', ...traits } as const
  const { site, wait, stateOf } = await openSite(spec, (site) => {
    startNut(site, spec)
    if (spec.runtime === 'missing') hideRuntime(site)
    prepare?.(site)
  })
  const listGuests = (running: boolean) =>
    site.cluster.guests.filter((guest) => guest.running === running).map(({ name }) => name)
  return {
    site,
    wait,
    stateOf,
    listStopped: () => listGuests(false),
    countEvents: (code: string) => site.diary.filter((line) => line.includes(` ${code}: `)).length,
    async blackout(minutes: number) {
      site.act({ kind: 'mains-off' })
      await wait(minutes)
      site.act({ kind: 'mains-on' })
    },
    /** Returns the guests and nodes that were still running when the UPS went off, or none once all nodes are off. */
    async runDownBattery() {
      let running: string[] = []
      site.act({ kind: 'mains-off' })
      const isOver = await wait(90, () => {
        if (!site.ups.output) return true
        const nodes = site.cluster.nodes.filter(({ host }) => host.state !== 'standby').map(({ name }) => name)
        running = [...listGuests(true), ...nodes]
        return running.length === 0
      })
      assert(isOver)
      return running
    },
  }
}

const LONE = { nodes: '1' } as const
const TWO = { nodes: '2', qdevice: 'outside' } as const

/** Makes the guests stop one after the other, in 40 seconds each. */
function orderGuests({ cluster }: Site): void {
  for (const guest of cluster.guests) Object.assign(guest, { startup: `order=${guest.vmid}`, shutdownMs: 40_000 })
}

describe('a short power failure', () => {
  test.each(
    sample<[string, SiteSpec, number]>([
      ['a third of a large battery', TWO, 8.2],
      ['a third of a small battery', { battery: 'small', watchdog: 'guest' }, 3.8],
      ['nearly a third of a battery that reports only its charge', { ...TWO, runtime: 'missing' }, 7.5],
      ['a minute of a small battery, by the clock', { ...TWO, battery: 'small', timing: 'clock' }, 1],
      ['ten minutes with only the last node to shut down', LONE, 10],
    ]),
  )('stops nothing if it takes %s', async (_title, spec, minutes) => {
    const night = await openUpsSite(spec)
    await night.blackout(minutes)
    expect(night.countEvents('power-stage-begun')).toBe(0)
  })

  test.each<[string, SiteSpec, number]>([
    ['after a third of the battery', {}, 9.5],
    ['by the clock in an older configuration', { timing: 'clock' }, 6],
    ['by the clock if the UPS reports neither charge nor runtime', { gauge: 'missing' }, 6],
    ['by the clock once the charge has stuck for four minutes', { gauge: 'stuck' }, 7.5],
  ])('shuts the second node down %s', async (_title, spec, minutes) => {
    const night = await openUpsSite({ ...TWO, ...spec })
    await night.blackout(minutes)
    expect([night.stateOf('pve1'), night.stateOf('pve2')]).toEqual(['up', 'standby'])
  })

  test('stops nothing because the charge sags at first', async () => {
    const { site, wait, countEvents } = await openUpsSite({ ...LONE, runtime: 'missing' })
    site.act({ kind: 'mains-off' })
    for (const percent of [95, 80, 68, 66, 64, 62, 60]) {
      site.act({ kind: 'ups-says', ups: 'ups', variables: { 'battery.charge': `${percent}` } })
      await wait(1)
    }
    expect(countEvents('power-stage-begun')).toBe(0)
  })

  deepTest('is announced with the time at which the battery will make the first stage begin', async () => {
    const night = await openUpsSite(TWO)
    await night.blackout(1)
    expect(night.site.diary.join('\n')).toMatch(/stage secondaries will begin in 7 min \d+ s/)
  })
})

describe('a battery that is recharging or sags', () => {
  const begun = ({ diary }: Site) => diary.find((line) => line.includes('power-stage-begun'))

  /** Opens a site whose battery holds `percent` of `fullMinutes`. */
  function openRecharging(spec: SiteSpec, fullMinutes: number, percent: number) {
    return openUpsSite(spec, ({ ups }) => {
      const capacityWattMs = (ups.capacityWattMs * fullMinutes) / 25
      Object.assign(ups, { capacityWattMs, chargeWattMs: (capacityWattMs * percent) / 100, chargingWatts: 0 })
    })
  }

  test('begins a stage for the reserve after two minutes, as predicted and announced', async () => {
    const { site, blackout } = await openRecharging(LONE, 70, 36)
    const state = site.watchdog.daemon.state()
    const { timeline } = forecastOutage(state, state.liveUps.ups.reading.at, { mainsBackAfterMs: 150_000 })
    expect(timeline.find(({ code }) => code === 'power-stage-begun').afterMs).toBe(120_000)
    await blackout(2.3)
    expect(site.diary.join('\n')).toMatch(/will begin in 1 min \d+ s/)
    expect(begun(site)).toMatch(/^5:0\d .*kept in reserve/)
  })

  test('leaves HA alone for two minutes, although it needs ten to release the watchdogs', async () => {
    const { site, blackout } = await openRecharging({ version: '8.4', ha: 'yes', watchdog: 'guest' }, 70, 45)
    await blackout(2.3)
    expect(begun(site)).toMatch(/^5:0\d /)
  })

  test('keeps the router that the alerts need for two minutes', async () => {
    const night = await openRecharging({ ...LONE, watchdog: 'guest', router: 'guest' }, 70, 36)
    for (const guest of night.site.cluster.guests) guest.running = ['opnsense', 'dogbox'].includes(guest.name)
    await night.wait(1)
    await night.blackout(1.9)
    expect(night.listStopped()).not.toContain('opnsense')
  })

  test.each([
    ['reports less than 15 minutes', { kind: 'ups-says', variables: { 'battery.runtime': '899' } }],
    ['reports a low battery', { kind: 'ups-says', variables: { 'ups.status': 'OB LB' } }],
    ['stops responding', { kind: 'ups-silent' }],
  ])('does not wait two minutes once the UPS %s', async (_title, action) => {
    const { site, wait } = await openRecharging(LONE, 70, 36)
    site.act({ kind: 'mains-off' })
    await wait(0.7)
    expect(begun(site)).toBeUndefined()
    site.act({ ...action, ups: 'ups' })
    await wait(0.5)
    expect(begun(site)).toBeDefined()
  })

  test('does not wait two minutes for a node that also needs a UPS with less than 15 minutes', async () => {
    const spec = { ...TWO, upses: 'two', primary: undefined } as const
    const { site, blackout } = await openUpsSite(spec, ({ surroundings }) => {
      const { configure } = surroundings
      surroundings.configure = (home) => {
        const configuration = configure(home)
        configuration.ups.hosts[1].units = ['ups', 'second']
        return configuration
      }
    })
    site.act({ kind: 'ups-says', ups: 'second', variables: { 'battery.runtime': '899', 'battery.charge': '36' } })
    await blackout(1)
    expect(begun(site)).toContain('kept in reserve')
  })

  test('stops nothing if the readings sag into the reserve for 90 seconds', async () => {
    const { site, blackout } = await openRecharging({ ...LONE, gauge: 'sagging' }, 70, 55)
    await blackout(6)
    expect(begun(site)).toBeUndefined()
  })

  test('keeps the lowest reading once a stage has begun', async () => {
    const { site, blackout } = await openRecharging({ ...LONE, gauge: 'sagging' }, 25, 55)
    await blackout(3.2)
    const [outage] = Object.values(site.watchdog.daemon.state().powerOutages)
    expect(outage.units.ups.gauge.latest.chargePercent).toBeLessThan(37)
  })
})

test('a node that loses its HA lock in the last shutdown is not said to be about to reset', async () => {
  const spec = { version: '8.4', ha: 'yes', storage: 'nas', upsd: 'node' } as const
  const { site, blackout } = await openUpsSite({ ...spec, battery: 'too small', guestStop: 'slow' })
  await blackout(2.6)
  expect(site.cluster.nodes[2].lrm.state).toBe('lost_agent_lock')
  expect(site.diary.join('\n')).not.toContain('HA has lost its lock')
})

deepTest.each([
  ['a mac', { mac: macOf('pve1') }, true],
  ['no mac', {}, false],
  ['a mac and the suggested startBy', { mac: macOf('pve1'), startBy: ['firmware', 'outlet'] }, false],
])('the forecast says whether the return is delayed for an untested host with %s', async (_title, keys, isDelayed) => {
  const { site } = await openUpsSite({ ...LONE, upsd: 'node' }, ({ surroundings }) => {
    const { configure } = surroundings
    surroundings.configure = (home) => {
      const configuration = configure(home)
      Object.assign(configuration.ups.hosts[0], keys)
      return configuration
    }
  })
  const state = site.watchdog.daemon.state()
  const { order } = forecastOutage(state, state.liveUps.ups.reading.at, { mainsBackAfterMs: 60_000 })
  expect(/35 minutes.*"Power On".*startBy: \[firmware, outlet]/.test(order.join(' '))).toBe(isDelayed)
})

describe('a battery that lies', () => {
  const EMPTIED_NODE = ['dogbox', 'pve1']
  const OLD_HA = { version: '8.4', ha: 'yes', storage: 'nas' } as const

  test.each(
    sample<[string, SiteSpec, string[]]>([
      ['dies at a third', { ...LONE, gauge: 'optimistic' }, []],
      ['dies at a third, and reports no runtime', { ...LONE, gauge: 'optimistic', runtime: 'missing' }, []],
      ['is small and dies at a third', { gauge: 'optimistic', battery: 'small' }, []],
      [
        'dies at a third under the router',
        { ...LONE, gauge: 'optimistic', watchdog: 'guest', router: 'guest' },
        EMPTIED_NODE,
      ],
      [
        'dies at a third while HA needs ten minutes',
        { ...OLD_HA, gauge: 'optimistic', watchdog: 'guest' },
        EMPTIED_NODE,
      ],
      ['is small and sticks', { ...LONE, gauge: 'stuck', battery: 'small' }, []],
      ['reports nothing', { ...TWO, gauge: 'missing' }, []],
    ]),
  )('finds the guests stopped if it %s', async (_title, spec, survivors) => {
    const night = await openUpsSite({ guestStop: 'slow', ...spec })
    expect(await night.runDownBattery()).toEqual(survivors)
  })

  deepTest('is still a known failure for a locked guest on a node that stays up', async () => {
    const night = await openUpsSite({ ...LONE, gauge: 'optimistic', watchdog: 'guest' })
    night.site.cluster.guests[0].lock = 'backup'
    expect(await night.runDownBattery(), FIXED).toContain('webshop')
  })

  deepTest('is still a known failure if mains fails again just after the restart', async () => {
    const night = await openUpsSite({ ...LONE, gauge: 'optimistic', guestStop: 'slow' }, ({ ups }) =>
      Object.assign(ups, { chargingWatts: 5 }),
    )
    await night.blackout(19)
    await night.wait(4)
    expect(await night.runDownBattery(), FIXED).toContain('postgres')
  })

  test('leaves one guest its whole timeout', async () => {
    const night = await openUpsSite({ ...LONE, gauge: 'optimistic' }, (site) => {
      orderGuests(site)
      site.cluster.guests[0].shutdownMs = 3_600_000
    })
    expect(await night.runDownBattery()).toEqual([])
    expect(night.site.diary.join('\n')).toMatch(/^11:\d\d power-stage-begun/m)
  })

  test('makes the nodes stop their guests side by side if it is small', async () => {
    const night = await openUpsSite({ ...TWO, gauge: 'optimistic', battery: 'small' }, ({ cluster }) => {
      for (const guest of cluster.guests) guest.shutdownMs = 150_000
    })
    expect(await night.runDownBattery()).toEqual([])
  })
})

describe('the return of mains power', () => {
  test.each(
    sample<[string, SiteSpec, number | undefined, number]>([
      ['the battery has the charge for another shutdown', {}, undefined, 1],
      ['a boot and a shutdown would need more charge', { battery: 'small' }, 30, 5],
      ['the charge is stuck', { gauge: 'stuck' }, undefined, 5],
      ['the configuration is older', { timing: 'clock' }, undefined, 5],
    ]),
  )('is waited for as the manual says if %s', async (_title, spec, percent, minutes) => {
    const night = await openUpsSite({ ...TWO, ...spec }, ({ ups }) => Object.assign(ups, { chargingWatts: 5 }))
    await night.blackout(10)
    if (percent !== undefined) night.site.act({ kind: 'set-battery', ups: 'ups', percent })
    await night.wait(minutes - 0.1)
    expect(night.countEvents('power-returning')).toBe(0)
    await night.wait(0.3)
    expect(night.countEvents('power-returning')).toBe(1)
  })

  deepTest.each([
    [0.5, 0],
    [3, 1],
    [7, 2],
  ])('for %s minutes at a time starts the site %s times', async (minutes, startCount) => {
    const night = await openUpsSite(LONE, ({ ups }) => Object.assign(ups, { chargingWatts: 10 }))
    await night.blackout(12)
    for (let round = 0; round < 3; round += 1) {
      night.site.act({ kind: 'set-battery', ups: 'ups', percent: 40 })
      await night.wait(minutes)
      await night.blackout(3)
    }
    await night.wait(4)
    expect(night.countEvents('power-node-starting')).toBe(startCount)
    expect(await night.wait(15, () => night.listStopped().length === 0)).toBe(true)
  })

  test('is waited for again if it fails while the guests are starting', async () => {
    const night = await openUpsSite({ ...LONE, timing: 'clock' })
    await night.blackout(17)
    assert(await night.wait(10, () => night.countEvents('power-node-back') > 0))
    night.site.cluster.guests[3].lock = 'snapshot'
    await night.blackout(1)
    await night.wait(4)
    expect([night.countEvents('power-relapsed'), night.countEvents('power-returning')]).toEqual([1, 1])
  })

  test('starts no guest early while the node of the name server is still off', async () => {
    const spec = { battery: 'small', nameServer: 'guest', on: { nameServer: 'pve2' } } as const
    const night = await openUpsSite(spec, ({ world }) =>
      Object.assign(world.hosts[1], { powerRestorePolicy: 'stay-off' }),
    )
    await night.runDownBattery()
    await night.wait(1)
    night.site.act({ kind: 'set-battery', ups: 'ups', percent: 0 })
    await night.wait(1)
    night.site.act({ kind: 'mains-on' })
    await night.wait(4)
    expect(night.listStopped()).toEqual(['wiki', 'minecraft', 'pihole'])
  })

  test('does not start the guests of a node early while its boot gate is waiting', async () => {
    const night = await openUpsSite({ ...LONE, battery: 'small', bindMount: 'storage' })
    night.site.act({ kind: 'boot-gate', host: 'pve1', storages: ['media'], timeoutMs: 900_000 })
    Object.assign(night.site.world.hosts[1], { bootMs: 600_000 })
    await night.runDownBattery()
    await night.wait(1)
    night.site.act({ kind: 'set-battery', ups: 'ups', percent: 0 })
    await night.wait(1)
    night.site.act({ kind: 'mains-on' })
    await night.wait(9.5)
    expect([night.stateOf('pve1'), night.listStopped().length]).toEqual(['up', 4])
  })

  deepTest(
    'brings back the guests of a node that has booted by itself, while another node waits for the charge',
    async () => {
      const night = await openUpsSite(
        { timing: 'clock', battery: 'small', ha: 'yes', storage: 'nas' },
        ({ ups, world }) => {
          Object.assign(ups, { chargingWatts: 5 })
          Object.assign(world.hosts[1], { powerRestorePolicy: 'stay-off' })
        },
      )
      await night.runDownBattery()
      await night.wait(0.5)
      night.site.act({ kind: 'set-battery', ups: 'ups', percent: 0 })
      await night.wait(1)
      night.site.act({ kind: 'mains-on' })
      await night.wait(3)
      expect(night.listStopped()).not.toContain('minecraft')
      await night.wait(4)
      expect(night.site.diary.filter((line) => line.endsWith('/status/start'))).toEqual([
        expect.stringContaining('/103/'),
      ])
      expect(night.stateOf('pve2')).toBe('standby')
    },
  )
})

test.each<[string, SiteSpec, number]>([
  ['overlap', {}, 330],
  ['follow each other if the last node serves a storage', { storage: 'nas guest' }, 675],
])('in the budget, the stages %s', async (_title, spec, seconds) => {
  const state = (await openUpsSite({ ...TWO, ...spec })).site.watchdog.daemon.state()
  expect(computeBatteryBudget(state, state.policy.ups, 'ups')?.requiredMs).toBe(seconds * 1_000)
})

test.each([
  ['any', 'standby'],
  ['all', 'up'],
])(
  'a node that needs %s of a large and a small UPS to be on battery is %s after a third of the small one',
  async (onBatteryWhen, state) => {
    const night = await openUpsSite({ ...TWO, upses: 'two', primary: undefined }, ({ surroundings }) => {
      const { configure } = surroundings
      surroundings.configure = (home) => {
        const configuration = configure(home)
        Object.assign(configuration.ups.hosts[1], { units: ['ups', 'second'], onBatteryWhen })
        return configuration
      }
    })
    await night.blackout(5.5)
    expect(night.stateOf('pve2')).toBe(state)
  },
)

deepTest('the shutdowns of an owner’s reboot are learned once', async () => {
  const { site, wait } = await openUpsSite({ ...LONE, guestStop: 'slow' })
  site.act({ kind: 'reboot', host: 'pve1' })
  await wait(6)
  site.watchdog.kill(5_000)
  await wait(1)
  const { tookMs } = site.watchdog.daemon.state().learnedTimes['guest:main/qemu/101']
  expect(tookMs).toEqual([expect.closeTo(105_000, -4)])
})

deepTest.each<[string, SiteSpec, string | undefined]>([
  ['the node of upsd stays up', { upsd: 'node' }, 'HOSTSYNC 120'],
  ['the watchdog is logged in', {}, 'HOSTSYNC 450'],
  ['nothing waits for the watchdog', { primary: undefined }, undefined],
])('the forecast says how long upsmon has to wait if %s', async (_title, spec, setting) => {
  const { site } = await openUpsSite({ ...TWO, ...spec })
  const state = site.watchdog.daemon.state()
  const { order } = forecastOutage(state, state.liveUps.ups.reading.at, { mainsBackAfterMs: 60_000 })
  expect(order.join(' ').match(/HOSTSYNC \d+/)?.[0]).toBe(setting)
})

test('no guest is started early on a node that is still starting its own', async () => {
  const night = await openUpsSite({ timing: 'clock', homelab: { guestCount: 12, bootMinutes: [1, 1, 1] } })
  const { site, wait } = night
  await night.runDownBattery()
  await wait(2)
  site.act({ kind: 'mains-on' })
  for (const host of ['pve1', 'pve3']) site.act({ kind: 'press-power-button', host })
  await wait(2, () => !night.listStopped().includes('postgres'))
  // Proxmox is slow to reach the next guest.
  const proxy = site.cluster.guests.find(({ name }) => name === 'proxy')
  Object.assign(proxy, { startsAtMs: site.world.nowMs + 120_000 })
  await wait(1.5)
  expect(site.diary.filter((line) => /pve1.*\/status\/start$/.test(line))).toEqual([])
  expect(await wait(2, () => !night.listStopped().includes('minecraft'))).toBe(true)
})
