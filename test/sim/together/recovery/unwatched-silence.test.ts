import { expect, test } from 'vitest'
import { Audience } from '../../problems/audience.ts'
import { MINUTE } from '../../setup.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { isRing } from '../sites/arrivals.ts'
import { Chronicle } from '../sites/chronicle.ts'
import { playStory } from '../sites/night.ts'
import { Owner } from '../sites/owner.ts'

const UNMETERED = { nodes: '1', outlets: 'unmetered' } as const
/** A new process gives a host time to boot if its outlet has only just come on. */
const SETTLE_MINUTES = 7

test.each([UNMETERED, { nodes: '1', watts: '32 and 140' } as const])(
  'a single node stays off, and its owner is told, if a crashed watchdog has missed its whole shutdown (%j)',
  async (spec) => {
    const audience = new Audience()
    const { site, wait, cuts } = await openSite(spec, undefined, audience)
    site.kill(3 * MINUTE)
    site.act({ kind: 'shutdown', host: 'pve1' })
    await wait(15)
    expect(cuts()).toEqual([])
    const rings = audience.on('slack', 'post').filter(isRing)
    expect(rings.map(({ text }) => text)).toEqual([expect.stringMatching(/pve1.*may have been shut down/s)])
  },
)

test('a single node that hangs after the watchdog has crashed is recovered if its meter shows that it runs', async () => {
  const { site, wait, cuts } = await openSite({ nodes: '1' }, undefined, undefined, SETTLE_MINUTES)
  site.kill(3 * MINUTE)
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(5.5)
  expect(cuts()).toEqual(['pve1'])
})

test('a single node is recovered if it had missed a check before the watchdog crashed', async () => {
  const { site, wait, cuts } = await openSite(UNMETERED, undefined, undefined, SETTLE_MINUTES)
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(0.7)
  site.kill(3 * MINUTE)
  await wait(5.5)
  expect(cuts()).toEqual(['pve1'])
})

test('a single node is recovered if it hangs after it has replied to the next process', async () => {
  const { site, wait, cuts } = await openSite(UNMETERED)
  site.kill(MINUTE)
  await wait(2)
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(3)
  expect(cuts()).toEqual(['pve1'])
})

test('a single node is recovered if it hangs in its boot after a blackout that took the watchdog down too', async () => {
  const { site, wait, cuts } = await openSite(UNMETERED)
  site.act({ kind: 'break-boot', host: 'pve1', bootCount: 1 })
  site.act({ kind: 'mains-off' })
  await wait(1)
  site.act({ kind: 'mains-on' })
  await wait(15)
  expect(cuts()).toEqual(['pve1'])
})

test('a single node is recovered after such a blackout if nothing wakes it, and its outlet does not count its time on', async () => {
  const withoutWaking = ({ surroundings }) => {
    const { configure } = surroundings
    surroundings.configure = (home) => {
      const configuration = configure(home)
      return { ...configuration, recovery: { ...configuration.recovery, wakeAfterBlackout: false } }
    }
  }
  const { site, wait, cuts } = await openSite({ ...UNMETERED, hub: 'outside' }, withoutWaking)
  site.act({ kind: 'break-boot', host: 'pve1', bootCount: 1 })
  site.act({ kind: 'mains-off' })
  await wait(1)
  site.act({ kind: 'mains-on' })
  await wait(15)
  expect(cuts()).toEqual(['pve1'])
})

const PAIR_OF_NODES = { nodes: '2', qdevice: 'outside' } as const

test('the last node of a site that was shut down after the watchdog stays off if its peer starts first', async () => {
  const { site, wait, cuts, refusals } = await openSite({ ...PAIR_OF_NODES, outlets: 'unmetered' })
  void new Owner(site, new Chronicle(site)).play([0, 'stop watchdog', '', 7])
  await wait(0.5)
  for (const host of ['pve2', 'pve1']) {
    site.act({ kind: 'shutdown', host })
    await wait(2)
  }
  site.act({ kind: 'press-power-button', host: 'pve2' })
  await wait(15)
  expect([cuts(), refusals('pve1')]).toEqual([[], ['shut-down']])
})

test('a node that hangs while the watchdog is stopped and its peer reboots is recovered if its meter shows that it runs', async () => {
  const { site, wait, cuts } = await openSite(PAIR_OF_NODES)
  void new Owner(site, new Chronicle(site)).play([0, 'stop watchdog', '', 4])
  await wait(0.5)
  site.act({ kind: 'reboot', host: 'pve2' })
  await wait(0.5)
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(15, () => cuts().length > 0)
  expect(cuts()).toEqual(['pve1'])
})

test('the last node of a site that was shut down after a crash of the watchdog stays off if its peer starts first', async () => {
  const { site, wait, cuts, refusals } = await openSite({ ...PAIR_OF_NODES, outlets: 'unmetered' })
  site.kill(7 * MINUTE)
  await wait(0.5)
  for (const host of ['pve2', 'pve1']) {
    site.act({ kind: 'shutdown', host })
    await wait(2)
  }
  site.act({ kind: 'press-power-button', host: 'pve2' })
  await wait(15)
  expect([cuts(), refusals('pve1')]).toEqual([[], ['shut-down']])
})

test('a node that hangs after a crash of the watchdog is recovered if its peer had rebooted before the crash', async () => {
  const { site, wait, cuts } = await openSite({ ...PAIR_OF_NODES, outlets: 'unmetered' })
  site.act({ kind: 'reboot', host: 'pve2' })
  await wait(5)
  site.kill(3 * MINUTE)
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(15, () => cuts().length > 0)
  expect(cuts()).toEqual(['pve1'])
})

test.each([
  ['reboots', 'reboot', 1, 'slow'],
  ['reboots quickly', 'reboot', 0.5, undefined],
  ['crashes', 'panic', 0.5, 'slow'],
] as const)(
  'a node without a meter is recovered if it hangs while its only peer %s with the watchdog',
  async (_, kind, minutes, guestStop) => {
    const { findings } = await playStory({
      site: { ...PAIR_OF_NODES, outlets: 'unmetered', watchdog: 'guest', ...(guestStop && { guestStop }) },
      episodes: [
        [8, kind, 'pve1'],
        [8 + minutes, 'hang', 'pve2'],
      ],
    })
    expect(findings).toEqual([])
  },
)

test('a node that was shut down after the watchdog’s node stays off, also if that node is rebooted once it is back', async () => {
  const { site, wait, cuts, refusals } = await openSite({ ...PAIR_OF_NODES, outlets: 'unmetered', watchdog: 'guest' })
  for (const host of ['pve1', 'pve2']) {
    site.act({ kind: 'shutdown', host })
    await wait(2)
  }
  site.act({ kind: 'press-power-button', host: 'pve1' })
  // The watchdog's machine starts only between two waits.
  await wait(2)
  await wait(1)
  site.act({ kind: 'reboot', host: 'pve1' })
  await wait(2)
  await wait(15)
  expect([cuts(), refusals('pve2')]).toEqual([[], ['shut-down']])
})

test.each([
  ['pve1', 'pve2'],
  ['pve2', 'pve1'],
])(
  'a site stays off that was shut down (%s, %s) after the watchdog had crashed in a guest, if only that guest’s node starts',
  async (...hosts) => {
    const { site, wait, cuts, refusals } = await openSite({ ...PAIR_OF_NODES, outlets: 'unmetered', watchdog: 'guest' })
    await wait(15)
    site.kill(4 * MINUTE)
    await wait(0.5)
    for (const host of hosts) {
      site.act({ kind: 'shutdown', host })
      await wait(2)
    }
    site.act({ kind: 'press-power-button', host: 'pve1' })
    await wait(2)
    await wait(15)
    expect([cuts(), refusals('pve2')]).toEqual([[], ['shut-down']])
  },
)
