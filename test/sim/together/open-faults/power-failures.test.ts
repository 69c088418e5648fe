import { describe, expect, test } from 'vitest'
import type { DeviceRef } from '../../../../src/core/state/features/power.ts'
import { deepTest } from '../../../support/sampling.ts'
import { realCore } from '../../core.ts'
import { Audience } from '../../problems/audience.ts'
import { guardsOf, site as watchedSite, withPolicy } from '../../scenarios/scenario.ts'
import { fullSite, host, MINUTE, ref } from '../../setup.ts'
import { awaitJournalRead } from '../request-counts.ts'
import type { Site } from '../site.ts'
import { playStory } from '../sites/night.ts'
import type { SiteSpec } from '../sites/traits.ts'
import { startPrimary } from '../sites/upsmon.ts'
import { FIXED, openSite } from './known-failure.ts'

// Each title states the right behaviour. The assertions with `FIXED` hold today's wrong result, and fail once it is fixed.

/** The recommended installation: three nodes on one UPS, the watchdog in a container on pve1, and NUT's primary. */
const RECOMMENDED: SiteSpec = { watchdog: 'guest', upses: 'one', timing: 'clock', primary: 'upsmon' }

describe('the return from a power failure', () => {
  deepTest(
    'known failure: the UPS is turned off although a client stays logged in, and HOSTSYNC outlasts the battery',
    async () => {
      const spec: SiteSpec = { nodes: '1', watchdog: 'guest', upses: 'one', upsd: 'node', primary: 'upsmon' }
      const { site, wait, stateOf } = await openSite(spec, (site) => {
        site.ups.lowBatteryPercent = 35
        startPrimary(site, spec, 60 * MINUTE, 12 * MINUTE)
      })
      site.act({ kind: 'mains-off' })
      expect(await wait(45, () => stateOf('pve1') === 'standby')).toBe(true)
      await wait(1)
      expect(site.diary.join('\n'), FIXED).toContain('upsmon was stopped before its ending')
    },
  )

  deepTest(
    'known failure: the router comes back if mains returns while it stops, and the other nodes stay off',
    async () => {
      const audience = new Audience()
      const spec: SiteSpec = {
        watchdog: 'guest',
        upses: 'one',
        timing: 'clock',
        ring: 'critical',
        router: 'guest',
        firmware: 'stays off',
        wakeOnLan: 'forgotten',
      }
      const findRouter = (site: Site) => site.cluster.guests.find(({ name }) => name === 'opnsense')
      const slowRouter = (site: Site) => Object.assign(findRouter(site) ?? {}, { shutdownMs: 100_000 })
      const { site, wait, stateOf } = await openSite(spec, slowRouter, audience)
      const findLine = (text: string) => site.diary.find((line) => line.includes(text))
      const lastPost = () => audience.on('slack', 'post').at(-1)?.text
      const warning = 'no message can be sent'
      site.act({ kind: 'mains-off' })
      expect(await wait(45, () => findLine('qemu/110/status/shutdown') !== undefined)).toBe(true)
      await wait(0.75)
      expect(lastPost()).toContain('The watchdog is stopping too')
      site.act({ kind: 'mains-on' })
      // Neither their firmware nor a packet starts the other nodes.
      for (const host of site.world.hosts) host.isWakeOnLanArmed = false
      await wait(25)
      expect(['pve1', 'pve2', 'pve3'].map(stateOf)).toEqual(['up', 'standby', 'standby'])
      expect(lastPost()).toMatch(new RegExp(`Mains power is back.*${warning}.*pve2 and pve3.*power button`, 's'))
      expect(findLine('power-return-stuck')).toContain('webshop (100) is not running')
      expect(findLine('power-return-stuck')).not.toContain('dogbox')
      // Proxmox starts no guest without quorum.
      expect(findRouter(site)?.running, FIXED).toBe(false)
    },
  )

  test('known failure: the site comes back although a guest was locked and the primary is a guest', async () => {
    const spec: SiteSpec = { ...RECOMMENDED, nodes: '1', upsd: 'guest' }
    const { site, wait, stateOf } = await openSite(spec, (site) => startPrimary(site, spec))
    site.act({ kind: 'guest-lock', guest: 'postgres', lock: 'backup' })
    site.act({ kind: 'mains-off' })
    await wait(19)
    site.act({ kind: 'mains-on' })
    await wait(15)
    expect(stateOf('pve1'), FIXED).toBe('standby')
  })

  deepTest(
    'known failure: the site comes back soon although upsd’s node could not wait for the low battery',
    async () => {
      const spec: SiteSpec = { ...RECOMMENDED, watchdog: 'machine', nodes: '1', upsd: 'guest', battery: 'too small' }
      const { site, wait, stateOf } = await openSite(spec, (site) => startPrimary(site, spec))
      site.act({ kind: 'mains-off' })
      expect(await wait(4, () => stateOf('pve1') === 'standby')).toBe(true)
      site.act({ kind: 'mains-on' })
      await wait(15)
      expect(site.diary.join('\n')).toContain('It cannot stay up until the battery is low')
      expect(stateOf('pve1'), FIXED).toBe('standby')
    },
  )

  deepTest(
    'known failure: the nodes that the plan has shut down are started although the database was lost',
    async () => {
      const { diary, stillDown } = await playStory({
        site: { upses: 'one', timing: 'clock' },
        episodes: [
          [0, 'blackout', '', 10],
          [7, 'database is damaged'],
          [8, 'resume'],
        ],
      })
      expect(diary.join('\n')).toMatch(/pve2 and pve3 are off.*store-corrupt.*has resumed.*power-mains-back/s)
      expect(diary.join('\n')).toMatch(/power-outage-over: .*did not see pve2 and pve3 running/)
      expect(diary.join('\n')).not.toMatch(/running before is running again|No node was shut down/)
      expect(stillDown, FIXED).toEqual(['pve2', 'pve3', 'postgres', 'wiki', 'minecraft'])
    },
  )
})

describe('a hung node whose peer is off', () => {
  deepTest(
    'known failure: the last node is recovered without a meter, even if its peer’s last journal lines were missed',
    async () => {
      const { site, wait, cuts, stateOf, refusals } = await openSite({
        nodes: '2',
        qdevice: 'outside',
        outlets: 'unmetered',
      })
      await awaitJournalRead(site, 'pve2')
      site.act({ kind: 'shutdown', host: 'pve2' })
      await wait(12)
      expect([stateOf('pve2'), refusals('pve2')]).toEqual(['standby', ['shut-down']])
      expect(site.watchdog.daemon?.state().hosts.pve2?.stop).toMatchObject({ by: 'owner', isGuess: true })
      site.act({ kind: 'hang', host: 'pve1' })
      await wait(20, () => cuts().length > 0)
      expect([cuts(), stateOf('pve1'), refusals('pve1')], FIXED).toEqual([[], 'hung', ['peers-unknown']])
    },
  )

  deepTest(
    'known failure: a reboot that hangs is recovered without a meter, even if its last journal lines were missed',
    async () => {
      const { site, wait, cuts, stateOf, refusals } = await openSite({ outlets: 'unmetered' })
      site.act({ kind: 'break-boot', host: 'pve2', bootCount: 1 })
      await awaitJournalRead(site, 'pve2')
      site.act({ kind: 'reboot', host: 'pve2' })
      await wait(20, () => cuts().length > 0)
      expect(stateOf('pve2')).not.toMatch(/^(?:up|standby)$/)
      expect([cuts(), refusals('pve2')], FIXED).toEqual([[], ['shut-down']])
      expect(site.watchdog.daemon?.state().hosts.pve2?.stop).toMatchObject({ by: 'owner', isGuess: true })
    },
  )

  test('a node that is in standby for no known reason does not count towards a mass failure', () => {
    const sim = watchedSite({ core: realCore }, withPolicy({ standbyWatts: 8 }))
    sim.applyAction({ kind: 'hold-power-button', host: 'pve2' })
    sim.runFor(20 * MINUTE)
    expect([sim.hostState('pve2'), guardsOf(sim, 'pve2')]).toEqual(['standby', ['shut-down']])
    sim.applyAction({ kind: 'hang', host: 'pve1' })
    const isCut = () => !sim.isOn('strip', 0)
    expect(sim.runUntilTrue(isCut, 10 * MINUTE)).toBe(true)
  })
})

describe('a host that may carry the watchdog', () => {
  /** Returns a site on which `fall` has hung. Its outlet has a timer that has passed its test, and its BMC has none. */
  function hangWithLevels(...levels: DeviceRef[][]) {
    const setup = fullSite({ acceptSelfCut: true })
    const hosts = setup.policy.hosts.map((each) => (each.name === 'fall' ? host('fall', levels) : each))
    const sim = watchedSite({ core: realCore }, { ...setup, policy: { ...setup.policy, hosts } })
    const watchdog = { kind: 'watchdog', name: '', addresses: [], providers: [], unknownHosts: ['fall'] } as const
    const value = { key: 'site', services: [watchdog], subnets: [], hostAddresses: {} } as const
    sim.rewrite({ collection: 'dependencies', key: 'site', value })
    sim.rewrite({ collection: 'pins', key: 'rack', value: { ...sim.state.pins.rack!, timerSurvivedOff: { 1: true } } })
    sim.applyAction({ kind: 'hang', host: 'fall' })
    return { isCut: sim.runUntilTrue(() => !sim.isOn('rack', 1), 20 * MINUTE), guards: guardsOf(sim, 'fall') }
  }

  test('it is cut by a fallback device that has a timer, if its primary device has none', () => {
    const [outlet, bmc] = [[ref('rack', 1)], [ref('bmc', '')]]
    expect(hangWithLevels(outlet, bmc).isCut).toBe(true)
    expect(hangWithLevels(bmc, outlet).isCut).toBe(true)
    expect(hangWithLevels(bmc)).toEqual({ isCut: false, guards: ['may-run-here'] })
  })
})
