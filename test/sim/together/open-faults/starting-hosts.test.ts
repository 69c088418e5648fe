import { expect, test } from 'vitest'
import type { Site } from '../site.ts'
import { playStory } from '../sites/night.ts'
import { FIXED, openSite } from './known-failure.ts'

// Each title states the right behaviour. The assertions with `FIXED` hold today's wrong result, and fail once it is fixed.

const getRecord = ({ watchdog }: Site) => watchdog.daemon?.state().hosts.pve1

test.each([
  ['unmetered', 6],
  ['metered', 1.5],
] as const)(
  'known failure: a pressed button does not prove recovery (%s, %d min after the cut)',
  async (outlets, minutes) => {
    const { site, wait, cuts } = await openSite(
      { nodes: '1', firmware: 'stays off', wakeOnLan: 'forgotten', outlets },
      ({ watchdog }) => (watchdog.sections = { recovery: { offHold: '30s', bootGrace: '10m' } }),
    )
    site.act({ kind: 'hang', host: 'pve1' })
    await wait(5, () => cuts().length > 0)
    await wait(minutes)
    site.act({ kind: 'press-power-button', host: 'pve1' })
    await wait(2)
    expect(getRecord(site)?.proofs, FIXED).toHaveLength(1)
  },
)

test('known failure: a node stays off if its owner turned it off unseen just before a blackout', async () => {
  const { site, wait, cuts, stateOf } = await openSite({ nodes: '1', firmware: 'stays off' })
  site.act({ kind: 'hold-power-button', host: 'pve1' })
  await wait(1)
  site.act({ kind: 'mains-off' })
  await wait(0.2)
  site.act({ kind: 'mains-on' })
  await wait(6)
  expect([stateOf('pve1'), cuts()], FIXED).toEqual(['up', []])
})

test('known failure: a spare behind a hub is cut soon after the packet loss in which it hung', async () => {
  const { site, wait, cuts } = await openSite({ spare: 'yes', hub: 'outside' })
  site.network.lossRate = 1 / 3
  await wait(1)
  site.act({ kind: 'hang', host: 'pve3' })
  await wait(17)
  site.network.lossRate = 0
  await wait(3)
  expect(cuts(), FIXED).toEqual([])
  await wait(5, () => cuts().length > 0)
  expect(cuts()).toEqual(['pve3'])
})

test('known failure: a node that is turned off in its POST stays off, although its meter missed the start', async () => {
  const { site, wait, cuts, stateOf } = await openSite({ nodes: '1', bootSeconds: '360', meter: 'slow' })
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(15, () => stateOf('pve1') === 'booting')
  await wait(4)
  site.act({ kind: 'hold-power-button', host: 'pve1' })
  await wait(10)
  expect(cuts(), FIXED).toEqual(['pve1', 'pve1'])
})

test('known failure: a node that draws 6.5 W when off is not cut if its owner starts it after a power failure', async () => {
  const { findings } = await playStory({
    site: { nodes: '1', upses: 'one', watts: '6.5 and 9' },
    episodes: [
      [0.1, 'blackout', '', 20],
      [22.6, 'button'],
    ],
  })
  expect(findings, FIXED).toMatchObject([{ kind: 'cut while booting' }])
})
