import { expect, test } from 'vitest'
import { openSite } from '../together/open-faults/known-failure.ts'
import { MINUTE_MS } from '../together/site.ts'
import type { SiteSpec } from '../together/sites/traits.ts'
import { Audience } from './audience.ts'

async function begin(spec: SiteSpec) {
  const audience = new Audience()
  const { site, wait, stateOf } = await openSite(spec, undefined, audience)
  const startMs = site.time.nowMs
  const posts = () => audience.on('slack', 'post').filter(({ atMs }) => atMs >= startMs)
  return { site, wait, stateOf, posts }
}

test('while mains flaps, a channel that cannot edit gets few posts, and the last one is true', async () => {
  const { site, wait, posts } = await begin({ upses: 'one' })
  const titles = () => posts().map(({ message }) => message.title)
  for (let count = 0; count < 4; count += 1) {
    site.act({ kind: 'mains-off' })
    await wait(1)
    expect(titles().at(-1)).toMatch(/^Power failure/)
    site.act({ kind: 'mains-on' })
    await wait(0.5)
  }
  const [back, ...repeats] = posts().filter(({ message }) => message.title === 'Mains power is back')
  expect(repeats).toEqual([])
  expect(back?.text).not.toContain('restart')
  await wait(2.5)
  expect(titles().at(-1)).toBe('Mains power is back')
})

test('messages go out as soon as the router is back, and none says that the internet is down', async () => {
  const { site, wait, posts } = await begin({ router: 'guest', outlets: 'none' })
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(14)
  site.act({ kind: 'hold-power-button', host: 'pve1' })
  await wait(0.5)
  site.act({ kind: 'press-power-button', host: 'pve1' })
  expect(await wait(10, () => site.network.isRouting)).toBe(true)
  const backMs = site.time.nowMs
  await wait(3)
  expect((posts()[0]?.atMs ?? Number.POSITIVE_INFINITY) - backMs).toBeLessThan(MINUTE_MS)
  expect(posts().filter(({ text }) => text.includes('internet connection is down'))).toEqual([])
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
