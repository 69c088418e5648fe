import { describe, expect, test } from 'vitest'
import { lookUpDriver, REGISTRIES } from '../../../../src/app/registry.ts'
import { activePowerOutage } from '../../../../src/core/queries/supply.ts'
import type { Notifier } from '../../../../src/ports/notifier.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'
import type { Site } from '../site.ts'
import { isRing } from '../sites/arrivals.ts'
import type { SiteSpec } from '../sites/traits.ts'
import { startNut } from '../sites/upsmon.ts'

const UPS = { nodes: '1', upses: 'one', battery: 'small', primary: 'upsmon' } as const
const IN_GUEST: SiteSpec = { ...UPS, watchdog: 'guest', outlets: 'none', upsd: 'node' }
const OUTSIDE = 'https://monitor.example/beat'

type Options = { heartbeat?: string; ups?: object; prepare?: (site: Site) => void }

/** Opens a site in quiet hours. */
async function openNight(spec: SiteSpec, { heartbeat, ups, prepare }: Options = {}) {
  const audience = new Audience()
  const setUp = (site: Site) => {
    const { configure } = site.surroundings
    const quietHours = { from: '06:00', to: '18:00', timeZone: 'Atlantic/Reykjavik' }
    site.sockets.replace(site.surroundings, 'configure', (home) => {
      const proposed = configure(home) as Record<string, object>
      return {
        ...proposed,
        alerts: { ...proposed.alerts, quietHours },
        ...(ups && { ups: { ...proposed.ups, ...ups } }),
        ...(heartbeat && { heartbeats: [{ name: 'beat', type: 'url', url: { env: 'BEAT_URL' } }] }),
      }
    })
    process.env.BEAT_URL = heartbeat
    site.sockets.replace(lookUpDriver(REGISTRIES.heartbeats, 'url'), 'create', async (name) => ({
      name,
      type: 'url',
      send: async () => ({ ok: true }),
    }))
    startNut(site, spec)
    prepare?.(site)
  }
  const night = await openSite(spec, setUp, audience)
  const { site, wait } = night
  const posts = () => audience.on('slack', 'post')
  return {
    ...night,
    posts: () => posts().map(({ text }) => text),
    rings: () => posts().flatMap((post) => (isRing(post) ? post.text : [])),
    /** Lets the battery collapse after a minute, and waits until `isOver` or until the UPS is off. */
    async drainBattery(isOver = () => !site.ups.output) {
      site.act({ kind: 'mains-off' })
      await wait(1)
      site.atThisMoment(() => Object.assign(site.ups, { chargeWattMs: 0.19 * site.ups.capacityWattMs }))
      expect(await wait(15, isOver)).toBe(true)
    },
    async restoreMains() {
      site.act({ kind: 'mains-on' })
      const isOver = () => site.watchdog.daemon !== undefined && !activePowerOutage(site.watchdog.daemon.state())
      expect(await wait(15, isOver)).toBe(true)
      await wait(1)
    },
    proof: () => site.watchdog.daemon?.state().upsUnits.ups?.unaidedReturn,
  }
}

describe('the last message of a power failure', () => {
  test('a low battery rings until the site has come back by itself, and a new UPS ends that proof', async () => {
    const { site, wait, posts, rings, drainBattery, restoreMains, proof } = await openNight(IN_GUEST)
    await drainBattery()
    expect(rings()).toEqual([expect.stringContaining('may not come back by itself')])
    await restoreMains()
    expect(proof()).toEqual({ ownHosts: ['pve1'] })
    const postCount = posts().length
    await drainBattery()
    expect(posts().slice(postCount)).toEqual([expect.stringContaining('The watchdog is stopping')])
    await restoreMains()
    expect(rings()).toHaveLength(1)
    Object.assign(site.ups, { variableOverrides: { 'ups.serial': 'new', 'device.serial': 'new' } })
    await wait(1)
    expect(proof()).toBeUndefined()
  })

  test('a start by the power button long after mains returned proves nothing', async () => {
    const { site, wait, drainBattery, restoreMains, proof } = await openNight({ ...IN_GUEST, firmware: 'stays off' })
    await drainBattery()
    site.act({ kind: 'mains-on' })
    await wait(30)
    site.act({ kind: 'press-power-button', host: 'pve1' })
    await restoreMains()
    expect(proof()).toBeUndefined()
  })

  test.each<[string, number, SiteSpec, Options]>([
    ['a heartbeat outside', 0, IN_GUEST, { heartbeat: OUTSIDE }],
    ['a heartbeat to localhost', 1, IN_GUEST, { heartbeat: 'https://localhost/beat' }],
    ['a heartbeat outside, but no NUT primary', 1, { ...IN_GUEST, primary: undefined }, { heartbeat: OUTSIDE }],
    ['a pair', 1, { ...UPS, nodes: '2', watchdog: 'pair' }, {}],
  ])('with %s, a low battery is posted in quiet hours, and rings %i times', async (_, count, spec, options) => {
    const { posts, rings, drainBattery } = await openNight(spec, options)
    await drainBattery(() => posts().length > 0)
    expect(rings()).toHaveLength(count)
  })

  test('a watchdog on its own machine rings for the low battery, and not again when upsd stops', async () => {
    const { site, wait, rings, stateOf, drainBattery } = await openNight(UPS)
    site.act({ kind: 'mains-off' })
    await wait(10, () => stateOf('pve1') === 'standby')
    await drainBattery()
    expect(rings()).toEqual([expect.stringContaining('The watchdog may stop too')])
  })

  test('a low battery that is predicted to come too late rings before the router stops', async () => {
    const spec = { ...UPS, router: 'guest', upsd: 'guest', hub: 'guest', battery: 'small' } as const
    const { site, wait, rings } = await openNight(spec)
    site.act({ kind: 'mains-off' })
    expect(await wait(10, () => !site.network.isRouting)).toBe(true)
    expect(rings()).toEqual([expect.stringContaining('may leave everything off')])
  })

  test('a low battery rings if the plan stops no host, despite a heartbeat', async () => {
    const { rings, drainBattery } = await openNight(IN_GUEST, {
      heartbeat: OUTSIDE,
      ups: { stages: [{ name: 'shed', after: '5m', shed: ['spare'] }] },
    })
    await drainBattery()
    expect(rings().at(-1)).toContain('power button')
  })

  test.each([
    ['the UPS stops answering', 1, { kind: 'ups-silent', ups: 'ups' }],
    ['the owner shuts the node down', 1, { kind: 'shutdown', host: 'pve1' }],
    ['the daemon is stopped within the debounce', 0.2, undefined],
  ] as const)('going before the low battery rings despite a heartbeat if %s', async (_, minutes, action) => {
    const { site, wait, rings } = await openNight(IN_GUEST, { heartbeat: OUTSIDE })
    site.act({ kind: 'mains-off' })
    await wait(minutes)
    if (action === undefined) void site.watchdog.terminate(60_000)
    else site.act(action)
    expect(await wait(20, () => site.watchdog.daemon === undefined)).toBe(true)
    expect(rings()).toEqual([expect.stringContaining('no low battery')])
  })

  test.each<[number, string, SiteSpec]>([
    [0, 'has its own machine', UPS],
    [1, 'will follow it', IN_GUEST],
  ])('a router that the plan stops gets a post, which rings %i times if the watchdog %s', async (count, _, spec) => {
    const { site, wait, posts, rings } = await openNight({ ...spec, router: 'guest' })
    site.act({ kind: 'mains-off' })
    expect(
      await wait(
        20,
        () => site.diary.some((line) => line.includes('qemu/110/status/shutdown')) || !site.network.isRouting,
      ),
    ).toBe(true)
    expect(posts().at(-1)).toContain('Once opnsense (110) stops')
    expect(rings()).toHaveLength(count)
  })

  test('a watchdog that came back rings again if it has to go down a second time', async () => {
    const { site, wait, posts, rings, drainBattery } = await openNight({ ...IN_GUEST, nodes: '2' })
    await drainBattery()
    site.act({ kind: 'mains-on' })
    expect(await wait(10, () => posts().some((text) => text.includes('Mains power is back')))).toBe(true)
    expect(rings()).toHaveLength(1)
    await drainBattery()
    expect(rings().slice(1)).toEqual([expect.stringContaining('The watchdog is stopping')])
  })

  test('a ring that was only a precaution does not cover a guest that then sticks in its boot', async () => {
    const { site, wait, rings, drainBattery } = await openNight({ ...UPS, agent: 'postgres' })
    await drainBattery()
    expect(rings()).toEqual([expect.stringContaining('may not come back by itself')])
    site.act({ kind: 'mains-on' })
    await wait(5, () => site.cluster.guests.some(({ name, running }) => name === 'postgres' && running))
    site.act({ kind: 'guest-hang', guest: 'postgres' })
    await wait(18, () => rings().length > 1)
    expect(rings().slice(1)).toEqual([expect.stringContaining('postgres')])
  })

  test.each([
    ['runtime', { 'battery.runtime': '50', 'battery.charge': '9' }],
    ['charge', { 'battery.runtime': '', 'battery.charge': '4' }],
  ])('a UPS that never reports a low battery rings at the end of its %s, despite a heartbeat', async (_, readings) => {
    const { site, wait, rings } = await openNight(UPS, { heartbeat: OUTSIDE })
    site.act({ kind: 'mains-off' })
    await wait(1)
    Object.assign(site.ups, { variableOverrides: readings })
    await wait(0.5)
    expect(rings()).toEqual([expect.stringContaining('The watchdog may stop too')])
  })

  deepTest('a ring during a slow recharge names the charge', async () => {
    const { site, wait, rings, stateOf } = await openNight(UPS, { ups: { returnCharge: 95 } })
    Object.assign(site.ups, { chargingWatts: 0.1 })
    site.act({ kind: 'mains-off' })
    await wait(20, () => stateOf('pve1') === 'standby')
    site.act({ kind: 'mains-on' })
    await wait(20, () => rings().length > 0)
    expect(rings()).toEqual([expect.stringMatching(/battery is at \d+ %, and hosts are started at 95 %/)])
  })
})

describe('the message before a cut', () => {
  const NODES: SiteSpec = { nodes: '2', qdevice: 'outside', watchdog: 'guest' }

  /** A short first cut does not verify an outlet. */
  function withoutShortCut({ watchdog }: Site) {
    watchdog.sections = { recovery: { firstOffHold: '10m' } }
  }

  test('a hang is posted in quiet hours before an unverified outlet is cut, and not once it is verified', async () => {
    const { site, wait, cuts, posts, rings } = await openNight(NODES, { prepare: withoutShortCut })
    site.act({ kind: 'hang', host: 'pve2' })
    expect(await wait(10, () => cuts().length === 1)).toBe(true)
    expect(posts()).toEqual([expect.stringContaining('pve2')])
    await wait(16)
    site.act({ kind: 'hang', host: 'pve2' })
    expect(await wait(15, () => cuts().length === 2)).toBe(true)
    expect(posts()).toHaveLength(1)
    expect(rings()).toEqual([])
  })

  /** Returns a site on which a cut has just begun to wait for a channel that does not answer. */
  async function openStalledCut() {
    const prepare = ({ sockets }: Site) => {
      const create = sockets.replace(
        lookUpDriver(REGISTRIES.channels, 'slack'),
        'create',
        async (...args): Promise<Notifier> => ({
          ...(await create(...args)),
          send: () => new Promise(() => {}),
        }),
      )
    }
    const night = await openNight(NODES, { prepare })
    const operation = () => Object.values(night.site.watchdog.daemon?.state().operations ?? {})[0]
    night.site.act({ kind: 'hang', host: 'pve2' })
    expect(await night.wait(10, () => operation() !== undefined)).toBe(true)
    await night.wait(0.25)
    expect(night.cuts()).toEqual([])
    return night
  }

  test('a cut waits at most 30 seconds for its message', async () => {
    const { wait, cuts } = await openStalledCut()
    await wait(0.25)
    expect(cuts()).toEqual(['pve2'])
  })

  test('a host that recovers while the cut waits for its message is not cut', async () => {
    const { site, wait, cuts } = await openStalledCut()
    site.atThisMoment(() => Object.assign(site.cluster.nodes[1]?.host ?? {}, { state: 'up' }))
    await wait(1)
    expect(cuts()).toEqual([])
  })
})
