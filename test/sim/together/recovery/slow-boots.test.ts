import { expect, test } from 'vitest'
import { findMeasuredBootMs } from '../../../../src/core/queries/boot-time.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { LONE, open } from '../guest-night.ts'
import { Chronicle } from '../sites/chronicle.ts'
import { Owner } from '../sites/owner.ts'
import type { SiteSpec } from '../sites/traits.ts'

/** Opens a site whose last node needs four minutes to boot. */
async function openSlow(spec: SiteSpec = LONE) {
  const night = await open({ bootSeconds: '240', ...spec })
  const { site, wait } = night
  const { host } = site.cluster.nodes.at(-1)
  const act = (kind: string, fields = {}) => night.act(kind, { host: host.name, ...fields })
  const cuts = () => site.world.cuts.filter(({ by }) => by === 'command')
  const comeBack = async () => {
    expect(await wait(30, () => host.state === 'booting')).toBe(true)
    expect(await wait(15, () => host.state === 'up')).toBe(true)
    await wait(2)
  }
  return {
    ...{ ...night, host, act, cuts, comeBack },
    async reboot(minutes = host.bootMs / MINUTE) {
      Object.assign(host, { bootMs: minutes * MINUTE, kernelBootMs: minutes * MINUTE - 20_000 })
      act('reboot')
      await comeBack()
    },
    async minutesUntilCut() {
      const fromMs = site.time.nowMs
      await wait(20, () => cuts().length > 0)
      return (site.time.nowMs - fromMs) / MINUTE
    },
    bootMinutes() {
      const bootMs = findMeasuredBootMs(site.watchdog.daemon.state(), host.name)
      return bootMs && Math.floor(bootMs / MINUTE + 0.25)
    },
    risk: () => site.watchdog.daemon.risks().find(({ cause }) => cause === 'slow-boot'),
  }
}

const BOOTS = {
  'a reboot': [LONE, (night) => night.act('reboot')],
  'a recovery': [LONE, (night) => night.act('hang')],
  'a power cycle by hand': [
    LONE,
    (night) => night.order({ order: 'switch', target: 'pve1', goal: 'cycle', protected: false }),
  ],
  'an update': [{}, ({ site }) => new Owner(site, new Chronicle(site)).play([0, 'update'])],
  'a recovery test': [
    {},
    ({ site }) =>
      site.ask('test', (daemon) => daemon.updates().startOutletTest({ host: 'pve3', acceptRisk: true }, 'anna')),
  ],
}

test.each(Object.entries(BOOTS))(
  'after %s, a slow node that restarts by itself is left to boot',
  async (_, [spec, begin]) => {
    const night = await openSlow(spec)
    void begin(night)
    await night.comeBack()
    expect(night.bootMinutes()).toBe(4)
    await night.wait(12)
    const cuts = night.cuts()
    night.crash(night.host.name)
    await night.comeBack()
    expect(night.cuts()).toEqual(cuts)
    expect(night.lines('may be restarting by itself')).not.toEqual([])
  },
)

deepTest.each([
  ['more than when idle', 0, 95],
  ['more than in a boot', 0, 150],
  ['as much as in a boot, as it did before', 60, 120],
])('a hung node is cut without delay if it draws %s', async (_, loadWatts, hung) => {
  const night = await openSlow()
  await night.reboot()
  night.host.watts = { ...night.host.watts, hung }
  night.act('set-load', { watts: loadWatts })
  await night.wait(2)
  night.act('hang')
  expect(await night.minutesUntilCut()).toBeLessThan(2)
})

test('a hang that draws as much as a boot is given one boot, also across a restart of the watchdog', async () => {
  const night = await openSlow({})
  await night.reboot()
  night.host.watts = { ...night.host.watts, hung: night.host.watts.booting }
  night.act('hang')
  await night.wait(2)
  void night.site.watchdog.terminate()
  const minutes = 2 + (await night.minutesUntilCut())
  expect(minutes).toBeGreaterThan(4)
  expect(minutes).toBeLessThan(6)
})

test('a node whose restart never ends is cut after one boot', async () => {
  const night = await openSlow()
  await night.reboot()
  Object.assign(night.host, { bootMs: 60 * MINUTE, kernelBootMs: 59 * MINUTE })
  night.crash()
  expect(Math.abs((await night.minutesUntilCut()) - 5)).toBeLessThan(1)
})

test('a proved timer ends the risk, and a measured boot does not shorten the wait for it', async () => {
  const night = await openSlow({ ...LONE, outlets: 'unmetered', timer: 'proved' })
  void new Owner(night.site, new Chronicle(night.site)).fitTimers(false)
  await night.wait(2)
  await night.reboot()
  night.act('hang')
  await night.comeBack()
  expect([night.cuts(), night.risk()]).toEqual([[], undefined])
  night.host.resetsAfterMs = undefined
  night.act('hang')
  expect(Math.abs((await night.minutesUntilCut()) - 12.5)).toBeLessThan(1)
})

deepTest.each([false, true])(
  'the remedy for a slow boot ends both the risk and the cut (applied: %s)',
  async (isApplied) => {
    const night = await openSlow({ ...LONE, outlets: 'unmetered' })
    await night.reboot()
    const failureThreshold = Number(/rounds\.failureThreshold: (\d+)/.exec(night.risk().remedy)[1])
    if (isApplied) night.site.watchdog.sections = { rounds: { failureThreshold } }
    void night.site.ask('reload', (daemon) => daemon.reload())
    await night.wait(1)
    night.act('panic', { rebootsAfterMs: 30_000 })
    await night.comeBack()
    expect([night.risk()?.subjects, night.cuts().length]).toEqual(isApplied ? [undefined, 0] : [['pve1'], 1])
  },
)

deepTest('a stay in the firmware setup is not kept as a boot, and a quick boot is no risk', async () => {
  const night = await openSlow()
  for (const minutes of [7, 1, 7]) await night.reboot(minutes)
  expect([night.bootMinutes(), night.risk()]).toEqual([1, undefined])
})

deepTest.each<SiteSpec>([
  LONE,
  { ...LONE, outlets: 'unmetered' },
  { outlets: 'unmetered', guestStop: 'quickest' },
  { meter: 'slow', guestStop: 'quickest' },
])('the time for which a node was shut down is not measured as a boot: %o', async (spec) => {
  const night = await openSlow({ ...spec, bootSeconds: '60' })
  await night.wait(0.9)
  night.act('shutdown')
  await night.wait(4)
  night.act('press-power-button')
  await night.comeBack()
  expect(night.bootMinutes()).toBeUndefined()
})

test('a slow node is left to boot at its second restart too', async () => {
  const night = await openSlow()
  await night.reboot()
  for (let restart = 0; restart < 2; restart += 1) {
    night.crash()
    await night.comeBack()
  }
  expect(night.cuts()).toEqual([])
})
