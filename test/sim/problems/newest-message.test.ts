import { expect, test } from 'vitest'
import { forecastOutage } from '../../../src/core/plan/ups/forecast.ts'
import { openSite } from '../together/open-faults/known-failure.ts'
import { MINUTE_MS } from '../together/site.ts'
import type { SiteSpec } from '../together/sites/traits.ts'
import { Audience } from './audience.ts'

async function begin(spec: SiteSpec) {
  const audience = new Audience()
  const { site, wait, stateOf } = await openSite(spec, undefined, audience)
  const startMs = site.time.nowMs
  const posts = () => audience.on('slack', 'post').filter(({ atMs }) => atMs >= startMs)
  const texts = (pattern: RegExp) => posts().flatMap(({ text }) => (pattern.test(text) ? text : []))
  return { site, wait, stateOf, posts, texts, audience }
}

test('while mains flaps, a channel that cannot edit gets few posts, and the last one is true', async () => {
  const { site, wait, posts } = await begin({ upses: 'one', timing: 'clock' })
  const titles = () => posts().map(({ message }) => message.title)
  for (let count = 0; count < 4; count += 1) {
    site.act({ kind: 'mains-off' })
    await wait(1)
    expect(titles().at(-1)).toMatch(/^Power failure/)
    site.act({ kind: 'mains-on' })
    await wait(0.5)
  }
  expect(titles()).toHaveLength(1)
  await wait(7.5)
  expect(titles().slice(1)).toEqual(['Mains power is back'])
})

test('the failure of the router’s node is told in one post soon after its return, which does not say that the internet is down', async () => {
  const { site, wait, posts } = await begin({ router: 'guest', outlets: 'none' })
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(14)
  site.act({ kind: 'hold-power-button', host: 'pve1' })
  await wait(0.5)
  site.act({ kind: 'press-power-button', host: 'pve1' })
  expect(await wait(10, () => site.network.isRouting)).toBe(true)
  const backMs = site.time.nowMs
  await wait(3)
  expect((posts()[0]?.atMs ?? Number.POSITIVE_INFINITY) - backMs).toBeLessThan(2 * MINUTE_MS)
  expect(posts().map(({ message }) => message.title)).toEqual([expect.stringMatching(/^pve1 is back/)])
  expect(posts().filter(({ text }) => text.includes('internet connection is down'))).toEqual([])
})

test('what has ended while the router was down is told as over, with one post for each problem', async () => {
  const { site, wait, posts, audience } = await begin({ outlets: 'none' })
  const before = audience.on('discord', 'post').length
  site.act({ kind: 'gateway-down' })
  for (const host of ['pve2', 'pve3']) {
    site.act({ kind: 'hold-power-button', host })
    await wait(4)
    site.act({ kind: 'press-power-button', host })
    await wait(8)
  }
  site.act({ kind: 'gateway-up' })
  await wait(5)
  expect(posts().map(({ text }) => text)).toEqual([
    expect.stringMatching(/^✅ RESOLVED pve3 is back/),
    expect.stringMatching(/^✅ RESOLVED The network outage is over.*pve2 rebooted/s),
  ])
  expect(audience.on('discord', 'post').length - before).toBe(2)
})

test('a backup that fails on a running node is not hidden under the death of the guest’s former node', async () => {
  const { site, wait, posts } = await begin({ ha: 'yes', storage: 'nas', outlets: 'none' })
  const postgres = site.cluster.guests.find(({ name }) => name === 'postgres')
  site.act({ kind: 'hang', host: 'pve3' })
  expect(await wait(8, () => postgres?.node !== 'pve3' && postgres?.running === true)).toBe(true)
  await wait(0.5)
  site.act({ kind: 'backup-fail' })
  await wait(4)
  const lines = posts().flatMap(({ text }) => text.split('\n'))
  expect(lines).toContainEqual(expect.stringMatching(/backup.*postgres.*fail/i))
})

test('the preview of a plan that stops the watchdog’s own node shows no failure', async () => {
  const on = { watchdog: 'pve3', router: 'pve1' }
  const { site } = await begin({ upses: 'one', timing: 'clock', watchdog: 'guest', router: 'guest', stayUp: 'no', on })
  const { daemon } = site.watchdog
  const { timeline = [], ends } = (daemon && forecastOutage(daemon.state(), daemon.now())) ?? {}
  expect(timeline.filter(({ code }) => code === 'power-node-not-off')).toEqual([])
  expect(ends).toBe('over')
})

/** Lets nodes lose power in turn, until the alert about the cluster's votes counts as flapping. */
async function beginFlapping() {
  const night = await begin({ outlets: 'none' })
  const { site, wait } = night
  const margin = () => site.watchdog.daemon?.state().alerts['PveMarginZero/main']
  for (const host of ['pve2', 'pve3', 'pve2', 'pve3']) {
    await wait(3, () => margin()?.state !== 'firing')
    site.act({ kind: 'hold-power-button', host })
    expect(await wait(5, () => margin()?.state === 'firing')).toBe(true)
    await wait(0.5)
    site.act({ kind: 'press-power-button', host })
    expect(await wait(5, () => margin()?.overSince !== undefined)).toBe(true)
  }
  expect(margin()?.flapping).toBe(true)
  return { ...night, margin }
}

test('a flapping consequence does not hold up the end of its problem, and is posted if it returns', async () => {
  const { site, wait, posts, margin } = await beginFlapping()
  await wait(4)
  expect(posts().findLast(({ message }) => !message.title.startsWith('minecraft'))?.text).toMatch(/pve3 is back/)
  expect(margin()?.state).toBe('firing')

  const count = posts().length
  site.act({ kind: 'hold-power-button', host: 'pve2' })
  await wait(4)
  expect(
    posts()
      .slice(count)
      .map(({ text }) => text)
      .join(),
  ).toMatch(/will lose quorum/)
})

test.each([
  ['a node is shut down on purpose', [{ kind: 'shutdown', host: 'pve2' }]],
  ['quorum is lost', ['pve2', 'pve3'].map((host) => ({ kind: 'hold-power-button', host }) as const)],
] as const)('a flapping alert gives no all-clear if %s during its cooldown', async (_, actions) => {
  const { site, wait, margin } = await beginFlapping()
  await wait(5)
  for (const action of actions) site.act(action)
  await wait(7)
  expect(margin()?.state).toBe('firing')
})

test('the report names a guest that is still down after its node was power-cycled, and each problem once', async () => {
  const { site, wait } = await begin({ watchdog: 'guest', router: 'guest', on: { watchdog: 'pve2', router: 'pve1' } })
  site.act({ kind: 'guest-tags', guest: 'minecraft', tags: ['no-recover'] })
  site.act({ kind: 'hang', host: 'pve3' })
  await wait(17)
  const { attention } = await site.watchdog.daemon!.weeklyReport!()
  expect(attention).toContainEqual(expect.stringMatching(/^minecraft \(103\) .*is still down/))
  for (const host of ['pve1', 'pve2'])
    expect(attention.filter((line) => line.startsWith(`If ${host} `))).toHaveLength(1)
})

test('the return of a node does not repeat an old warning, and is expected within minutes of a short cut', async () => {
  const { site, wait, texts, audience } = await begin({})
  site.act({ kind: 'backup-fail' })
  await wait(2)
  site.act({ kind: 'hang', host: 'pve3' })
  await wait(6)
  expect([texts(/pve3 is back/).length, texts(/backups have failed/).length]).toEqual([1, 1])
  expect(audience.on('discord').find(({ text }) => text.includes('back in'))?.text).toContain('back in about 4 min')
})

test('each critical message about a guest that HA has given up says what to do, and none calls it resolved', async () => {
  const { site, wait, audience } = await begin({ version: '8.4', ha: 'yes', storage: 'nas', bootSeconds: '120' })
  Object.assign(site.cluster.guests.find(({ name }) => name === 'postgres') ?? {}, { storage: 'local' })
  site.act({ kind: 'hang', host: 'pve3' })
  await wait(8)
  const texts = audience.arrivals.flatMap(({ text }) => (/CRITICAL HA has given up/.test(text) ? text : []))
  expect(texts).toContainEqual(expect.stringContaining('pve3 had stopped responding'))
  expect(texts.filter((text) => /to be resolved/.test(text) || !/on its former node|newer message/.test(text))).toEqual(
    [],
  )
})

test('hosts that are being woken after a blackout are not reported as a network failure', async () => {
  const { site, wait, texts } = await begin({ firmware: 'stays off', outlets: 'unmetered' })
  site.act({ kind: 'mains-off' })
  await wait(0.2)
  site.act({ kind: 'mains-on' })
  await wait(5)
  expect([texts(/trying to wake it/).length, texts(/too many hosts/i)]).toEqual([1, []])
})

test('each unexpected reboot is one post, and the third of a day rings and stays open', async () => {
  const { site, wait, texts } = await begin({ nodes: '1', watchdog: 'machine', bootSeconds: '30', outlets: 'none' })
  for (let count = 0; count < 4; count += 1) {
    site.act({ kind: 'hold-power-button', host: 'pve1' })
    site.act({ kind: 'press-power-button', host: 'pve1' })
    await wait(4)
  }
  const back = expect.stringContaining('RESOLVED pve1 is back after rebooting unexpectedly')
  expect(texts(/pve1 rebooted|CRITICAL pve1 has rebooted/)).toEqual([
    back,
    back,
    expect.stringMatching(/CRITICAL.*failure number 3/s),
  ])
})

test('a lone node that stays dead is one problem, and is not called partially monitored', async () => {
  const { site, wait, texts } = await begin({ nodes: '1', outlets: 'none' })
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(33)
  expect(site.watchdog.daemon?.state().alerts['PveUnwatched/main/pve1']).toBeUndefined()
  expect(texts(/WARNING/)).toEqual([])
})

test('the end of a power failure does not miss a guest that its owner stopped meanwhile', async () => {
  const { site, wait, texts } = await begin({ upses: 'one', timing: 'clock', guestStop: 'slow' })
  site.act({ kind: 'mains-off' })
  await wait(3)
  site.act({ kind: 'guest-shutdown', guest: 'minecraft' })
  await wait(7)
  site.act({ kind: 'mains-on' })
  await wait(15, () => texts(/power failure is over/).length > 0)
  expect(texts(/power failure is over/)).toEqual([expect.not.stringContaining('still down')])
})

test.each([1, 90])('a second blackout of %i min is reported although it took the watchdog down', async (minutes) => {
  const { site, wait, texts } = await begin({ nodes: '1', watchdog: 'guest' })
  for (const duration of [1, minutes]) {
    site.act({ kind: 'mains-off' })
    await wait(duration)
    site.act({ kind: 'mains-on' })
    // No timer runs while the watchdog is down, so the simulation starts it only at the end of a wait.
    await wait(2)
    await wait(3)
  }
  expect(texts(/was away for up to/)).toHaveLength(2)
})
