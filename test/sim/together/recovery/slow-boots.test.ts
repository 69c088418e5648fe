import { mkdirSync } from 'node:fs'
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
  ['as much as in a boot, as it did before', 60, 120],
])('a hung slow node is cut after one boot if it draws %s', async (_, loadWatts, hung) => {
  const night = await openSlow()
  await night.reboot()
  night.host.watts = { ...night.host.watts, hung }
  night.act('set-load', { watts: loadWatts })
  await night.wait(2)
  night.act('hang')
  expect(Math.abs((await night.minutesUntilCut()) - 5)).toBeLessThan(0.6)
})

test('a hung slow node is down after three checks, and its wait does not begin again with a new process', async () => {
  const night = await openSlow({ ...LONE, outlets: 'unmetered' })
  await night.reboot()
  night.act('hang')
  await night.wait(2)
  expect(night.messages()).toMatch(/pve1 is down.*may still be booting/s)
  void night.site.watchdog.terminate()
  expect(Math.abs(2 + (await night.minutesUntilCut()) - 5)).toBeLessThan(0.6)
})

test('a quick node that hangs is cut without a wait for its measured boot', async () => {
  const night = await openSlow({ ...LONE, bootSeconds: '60' })
  await night.reboot()
  expect(night.bootMinutes()).toBe(1)
  night.act('hang')
  expect(await night.minutesUntilCut()).toBeLessThan(2)
})

test('a slow node that its owner resets late in the wait gets one boot from the draw of that boot', async () => {
  const night = await openSlow()
  await night.reboot()
  night.act('hang')
  await night.wait(3)
  night.act('hold-power-button')
  night.act('press-power-button')
  await night.comeBack()
  expect(night.cuts()).toEqual([])
})

test('a slow node that HA resets a minute after its last reply is left to boot', async () => {
  const night = await openSlow({ ha: 'yes', storage: 'nas', outlets: 'unmetered' })
  for (const guest of night.site.cluster.guests) guest.shutdownMs = 30_000
  await night.reboot()
  // The node falls silent just before a round, and its kernel replies only at the end of its boot.
  await night.wait(0.3)
  night.host.kernelBootMs = night.host.bootMs - 1_000
  night.act('panic', { rebootsAfterMs: 70_000 })
  await night.comeBack()
  expect(night.cuts()).toEqual([])
})

test('a process without state leaves a host to boot whose outlet has just been turned on, for one boot grace', async () => {
  const night = await openSlow({})
  const { watchdog } = night.site
  Object.assign(night.host, { bootMs: 60 * MINUTE, kernelBootMs: 59 * MINUTE })
  night.act('hang')
  await night.wait(20, () => night.host.state === 'booting')
  const { stateDirectory } = watchdog.configuration()
  watchdog.remove()
  mkdirSync(stateDirectory)
  watchdog.kill(10_000)
  expect(await night.wait(9.5, () => night.cuts().length > 1)).toBe(false)
  expect(await night.wait(2, () => night.cuts().length > 1)).toBe(true)
})

test('a node whose restart never ends is cut after one boot', async () => {
  const night = await openSlow()
  await night.reboot()
  Object.assign(night.host, { bootMs: 60 * MINUTE, kernelBootMs: 59 * MINUTE })
  night.crash()
  expect(Math.abs((await night.minutesUntilCut()) - 5)).toBeLessThan(1)
})

test('a measured boot does not shorten the wait for a proved timer', async () => {
  const night = await openSlow({ ...LONE, outlets: 'unmetered', timer: 'proved' })
  void new Owner(night.site, new Chronicle(night.site)).fitTimers(false)
  await night.wait(2)
  await night.reboot()
  night.act('hang')
  await night.comeBack()
  expect(night.cuts()).toEqual([])
  night.host.resetsAfterMs = undefined
  night.act('hang')
  expect(Math.abs((await night.minutesUntilCut()) - 12.5)).toBeLessThan(1)
})

deepTest('a stay in the firmware setup is not kept as a boot', async () => {
  const night = await openSlow()
  for (const minutes of [7, 1, 7]) await night.reboot(minutes)
  expect(night.bootMinutes()).toBe(1)
})

test('a stay in the firmware setup in the first reboot delays no cut once a power cycle has shown a quick boot', async () => {
  const night = await openSlow()
  await night.reboot(7)
  Object.assign(night.host, { bootMs: MINUTE, kernelBootMs: MINUTE - 20_000 })
  night.act('hang')
  await night.comeBack()
  expect(night.bootMinutes()).toBe(1)
  await night.wait(10)
  night.act('hang')
  expect(await night.wait(2, () => night.cuts().length > 1)).toBe(true)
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
