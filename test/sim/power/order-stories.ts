import { expect } from 'vitest'
import { forecastOutage } from '../../../src/core/plan/ups/forecast.ts'
import { describeRisk } from '../../../src/core/risk-catalog/risk.ts'
import type { DependencyMap } from '../../../src/core/state/features/dependencies.ts'
import type { UpsPolicy } from '../../../src/core/state/ups-policy.ts'
import { listPlanRisks } from '../../../src/core/ups/risks.ts'
import type { NightOptions, PowerNight } from './power-night.ts'
import { about, begun, comesBack, HOUR, MINUTE, story, three } from './story.ts'
import type { GuestSpec, WorldSpec } from './world-spec.ts'

const WATCHDOG: GuestSpec = { id: 'qemu/110', host: 'pve3', provides: 'watchdog', order: 1 }
const NAS: GuestSpec = { id: 'qemu/120', host: 'pve2', provides: 'storage', onboot: false }

function siteWith(guests: readonly GuestSpec[], world: Partial<WorldSpec> = {}, options: Partial<NightOptions> = {}) {
  const site = begun({ world: { ...three, guests: [...(three.guests ?? []), ...guests], ...world }, ...options })
  site.run(MINUTE)
  return site
}

/** Lets mains fail until every host is off, and returns the guests and nodes in the order in which they were stopped. */
function shutDown(site: PowerNight): readonly string[] {
  site.world.mains(false)
  site.until(() => Object.values(site.world.hosts).every(({ state }) => state === 'off'), HOUR)
  expect([...site.broken, ...site.world.broken]).toEqual([])
  const names = site.actions.flatMap((action) =>
    action.do === 'shutdown-node' ? action.host : action.do === 'stop-guest' ? action.guest : [],
  )
  return [...new Set(names)]
}

/** The UPS turns its output off and on, so that the firmware starts the hosts. */
function comesBackByFirmware(site: PowerNight): void {
  for (const on of [false, true]) for (const name of Object.keys(site.world.hosts)) site.world.switchOutlet(name, on)
  comesBack(site)
}

const hostsIn = (names: readonly string[]) => names.filter((name) => !name.includes('/'))
const risksOf = ({ state }: PowerNight) =>
  listPlanRisks(state, state.policy.ups as UpsPolicy)
    .map(describeRisk)
    .join('\n')

about('the order of the plan', () => {
  story('leaves the watchdog’s guest to its node, which goes last, and restores everything afterwards', () => {
    const ha: GuestSpec = { id: 'qemu/103', host: 'pve2', ha: true }
    const shed = { name: 'shed', afterMs: 60_000, shedTags: ['small'], hosts: [] }
    const site = siteWith([{ ...WATCHDOG, tags: ['small'] }, ha], { ceph: true })
    const { ups } = site.policy
    site.policy = { ...site.policy, ups: ups && { ...ups, stages: [shed, ...ups.stages] } }
    site.restart()
    const order = shutDown(site)
    expect(order).not.toContain(WATCHDOG.id)
    expect(hostsIn(order)).toEqual(['pve2', 'pve1', 'pve3'])
    expect(site.when('power-node-shutting-down', 'pve3')).toBeGreaterThanOrEqual(site.when('power-node-off', 'pve1'))
    comesBackByFirmware(site)
  })

  story(
    'keeps the router and upsd until the other hosts are off, and the watchdog until those have their commands',
    () => {
      const router: GuestSpec = { id: 'qemu/111', host: 'pve2', provides: 'gateway' }
      const upsd: GuestSpec = { id: 'qemu/112', host: 'pve2', provides: 'upsd' }
      // The API of pve2 refuses, so its shutdown takes three attempts.
      const hosts = three.hosts.map((host) => ({ ...host, refuses: host.name === 'pve2' }))
      const site = siteWith([WATCHDOG, router, upsd], { hosts })
      const order = shutDown(site)
      expect(order.filter((name) => name.startsWith('qemu/11'))).toEqual([])
      expect(hostsIn(order)).toEqual(['pve1', 'pve2', 'pve3'])
      expect(site.world.hosts.pve2?.state).toBe('off')
      comesBackByFirmware(site)
    },
  )

  for (const [what, chargeS] of [
    ['is small', 800],
    ['is low from the start', 110],
  ] as const) {
    story(`takes the other hosts down early if the battery under the watchdog ${what}`, () => {
      const hosts = three.hosts.map((host) => ({ ...host, downS: 20, unit: host.name === 'pve3' ? 'small' : 'rack' }))
      const site = siteWith([WATCHDOG], { hosts, batteryS: 4 * HOUR })
      Object.assign(site.world.units.small ?? {}, { chargeS })
      expect(hostsIn(shutDown(site)).at(-1)).toBe('pve3')
      expect(Object.values(site.world.hosts).map(({ state }) => state)).toEqual(['off', 'off', 'off'])
      if (chargeS > 120) expect(site.has('power-outage-urgent')).toBe(false)
    })
  }

  story('does not spend the watchdog’s battery on a host that has hung', () => {
    const site = siteWith([WATCHDOG], { batteryS: 420 })
    Object.assign(site.world.hosts.pve1 ?? {}, { state: 'hung' })
    site.world.mains(false)
    expect(site.until(() => site.world.hosts.pve3?.state === 'off', HOUR)).toBe(true)
    expect(site.has('power-outage-urgent')).toBe(false)
  })

  story('keeps a host for last that is found to run the watchdog only on battery', () => {
    const site = siteWith([WATCHDOG], { batteryS: 900 })
    const know = (value?: DependencyMap) =>
      site.deliver({ kind: 'service-changes', changes: [{ collection: 'dependencies', key: 'site', value }] })
    const map = site.state.dependencies.site
    know(undefined)
    site.world.mains(false)
    site.until(() => site.outage() !== undefined, MINUTE)
    know(map)
    expect(hostsIn(shutDown(site))).toEqual(['pve2', 'pve1', 'pve3'])
    expect(site.has('power-outage-urgent')).toBe(false)
  })

  story('confirms hosts as off by their meters once the router and the reference have gone with them', () => {
    const site = siteWith([{ id: 'qemu/111', host: 'pve2', provides: 'gateway' }])
    shutDown(site)
    expect(site.until(() => site.has('power-node-off', 'pve2'), 4 * MINUTE)).toBe(true)
  })

  story('stops a NAS guest after the guests on other nodes that use it, and starts it before them', () => {
    const site = siteWith([NAS, { id: 'qemu/121', host: 'pve1', storage: 'tank', onboot: false, order: 1 }])
    expect(hostsIn(shutDown(site))).toEqual(['pve3', 'pve1', 'pve2'])
    comesBack(site)
  })

  story('stops a guest while there is quorum if its node would stop the NAS guest first', () => {
    const early: GuestSpec = { id: 'qemu/121', host: 'pve1', storage: 'tank', order: 1 }
    const late: GuestSpec = { id: 'qemu/122', host: 'pve1', storage: 'tank', order: 3 }
    const order = shutDown(siteWith([{ ...NAS, host: 'pve1', order: 2 }, early, late]))
    expect(order).toContain(early.id)
    expect(order).not.toContain(late.id)
  })

  for (const own of [[], [WATCHDOG]]) {
    story(`keeps a NAS host until its guests are down, with ${own.length} watchdogs on a node`, () => {
      const users = ['pve1', 'pve3'].map((host, index): GuestSpec => ({ id: `qemu/12${index}`, host, storage: 'tank' }))
      const site = siteWith([...own, ...users], { hosts: [...three.hosts, { name: 'nas', isNas: true }] })
      expect(hostsIn(shutDown(site)).slice(-2)).toEqual(own.length === 0 ? ['pve1', 'nas'] : ['nas', 'pve3'])
      comesBackByFirmware(site)
    })
  }

  story('stops the guests on Ceph on the last node before Ceph stops', () => {
    const site = siteWith([{ id: 'qemu/121', host: 'pve1', storage: 'ceph', ha: true, stopS: 60 }], { ceph: true })
    expect(shutDown(site)).toContain('qemu/121')
    comesBack(site)
  })

  story('takes all nodes down together if the watchdog’s disk is on Ceph', () => {
    const site = siteWith([{ ...WATCHDOG, storage: 'ceph' }], { ceph: true })
    expect(hostsIn(shutDown(site))).toEqual(['pve1', 'pve2', 'pve3'])
    expect(risksOf(site)).toMatch(/runs the watchdog from the storage ceph/)
  })

  for (const haMethod of ['ignore', 'none'] as const) {
    story(`keeps a QDevice in a guest while HA needs its vote (${haMethod})`, () => {
      const guests: GuestSpec[] = [
        { id: 'qemu/100', host: 'pve1', ha: true },
        { id: 'qemu/101', host: 'pve2', provides: 'qdevice' },
      ]
      const site = siteWith([], { hosts: three.hosts.slice(0, 2), guests, qdevice: true, haMethod })
      expect(shutDown(site)).not.toContain('qemu/101')
      expect(site.when('power-node-shutting-down', 'pve1')).toBeGreaterThan(15 * MINUTE)
      comesBack(site)
    })
  }

  story('warns if the nodes can only be reached through a router that it shuts down', () => {
    const site = siteWith([{ id: 'qemu/111', host: 'pve2', provides: 'gateway', onboot: false }])
    expect(risksOf(site)).toBe('')
    const value = { ...(site.state.dependencies.site as DependencyMap), subnets: ['198.51.100.7/24'] }
    site.deliver({ kind: 'service-changes', changes: [{ collection: 'dependencies', key: 'site', value }] })
    expect(risksOf(site)).toMatch(/does not start at boot.*\n.*reaches pve1, pve2 and pve3 only through vm111/)
  })

  story('does not count on an outlet whose hub it shuts down', () => {
    const site = siteWith([{ id: 'qemu/113', host: 'pve2', provides: 'power-device' }])
    expect(risksOf(site)).toMatch(/pve2 cannot be started by Wake-on-LAN.*shuts down vm113 \(113\), so no outlet/s)
  })

  story('is explained beforehand, with what starts the watchdog again', () => {
    const user: GuestSpec = { id: 'qemu/121', host: 'pve1', storage: 'tank' }
    const site = siteWith([{ ...WATCHDOG, onboot: false }, NAS, user])
    const forecast = forecastOutage(site.state, site.now())
    expect(forecast?.hosts.map(({ stage }) => stage)).toEqual(['last', 'last-storage', 'after-last'])
    expect(forecast?.order).toEqual([
      'pve2 serves the storage tank, which stops in stage last-storage, after vm121 (121).',
      'pve3 goes last, in stage after-last, because it runs this watchdog in vm110 (110).',
    ])
    expect(risksOf(site)).toMatch(/pve3 runs the watchdog.*boot when power returns/)
    expect(risksOf(site)).toMatch(/only once the cluster has quorum.*firmware of pve1 and pve2/)
    expect(risksOf(site)).toMatch(/vm110 \(110\) runs this watchdog, but does not start at boot/)
  })
})
