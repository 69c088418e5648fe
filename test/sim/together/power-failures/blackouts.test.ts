import { describe, expect, test } from 'vitest'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { MINUTE } from '../../setup.ts'
import { openSite } from '../open-faults/known-failure.ts'
import type { SiteSpec } from '../sites/traits.ts'

async function open(spec: SiteSpec) {
  const audience = new Audience()
  const night = await openSite(spec, undefined, audience)
  const { site } = night
  // While no watchdog runs, the site notices only at the end of a wait that one should start.
  const wait = async (minutes: number, isOver?: () => boolean) => {
    for (let left = minutes; left > 0; left -= 0.5) if (await night.wait(Math.min(left, 0.5), isOver)) return true
    return false
  }
  return {
    ...night,
    wait,
    posts: () =>
      audience
        .on('slack', 'post')
        .map(({ text }) => text)
        .join('\n'),
    stopWatchdog: () => Promise.all([site.watchdog.terminate(5 * MINUTE), wait(0.5)]),
    async blackout() {
      site.act({ kind: 'mains-off' })
      await wait(0.2)
      site.act({ kind: 'mains-on' })
    },
  }
}

describe('a watchdog in a guest of pve1', () => {
  const TWO = { nodes: '2', qdevice: 'outside', watchdog: 'guest' } as const

  test('wakes nothing after a reset of its own node, and claims no loss of power', async () => {
    const { site, wait, stateOf, posts } = await open({ ...TWO, outlets: 'none' })
    site.act({ kind: 'hang', host: 'pve1' })
    site.act({ kind: 'shutdown', host: 'pve2' })
    await wait(3)
    site.act({ kind: 'hold-power-button', host: 'pve1' })
    await wait(0.2)
    site.act({ kind: 'press-power-button', host: 'pve1' })
    await wait(13)
    expect([site.watchdog.isRunning, stateOf('pve2')]).toEqual([true, 'standby'])
    expect(posts()).not.toContain('lost power')
  })

  deepTest.each<[string, SiteSpec, string[]]>([
    ['its outlet shows', TWO, ['pve1']],
    ['the boots of two nodes show', { watchdog: 'guest', outlets: 'none' }, ['pve1', 'pve3']],
  ])('wakes pve2 after a blackout that %s, and names the cause', async (_, spec, booting) => {
    const { site, wait, stateOf, posts, blackout, cuts } = await open({ ...spec, firmware: 'stays off' })
    await blackout()
    await wait(0.1)
    for (const host of booting) site.act({ kind: 'press-power-button', host })
    await wait(8)
    expect([stateOf('pve2'), cuts()]).toEqual(['up', []])
    expect(posts().match(/^\S+ [A-Z]{4,} .*/gm), posts()).toEqual([
      expect.stringContaining('WARNING Blackout: '),
      expect.stringMatching(/RESOLVED .* are back after a blackout/),
    ])
  })
})

deepTest('a crash during the planned reboot of another node is not called a loss of power', async () => {
  const { site, wait, posts } = await open({ outlets: 'none' })
  site.act({ kind: 'reboot', host: 'pve1' })
  await wait(0.7)
  site.act({ kind: 'hang', host: 'pve2' })
  await wait(0.5)
  site.act({ kind: 'hold-power-button', host: 'pve2' })
  await wait(0.2)
  site.act({ kind: 'press-power-button', host: 'pve2' })
  await wait(6)
  expect(posts()).toMatch(/The cause is unknown|The logs do not show why it failed/)
  expect(posts()).not.toMatch(/lost power|power failure/i)
})

test('a node that hangs while the watchdog is stopped is recovered if its peers confirm it', async () => {
  const { site, wait, cuts, stopWatchdog } = await open({ outlets: 'unmetered' })
  await stopWatchdog()
  site.act({ kind: 'hang', host: 'pve2' })
  await wait(20, () => cuts().length > 0)
  expect(cuts()).toEqual(['pve2'])
})

describe('a lone node that is silent when the watchdog starts', () => {
  const LONE = { nodes: '1', outlets: 'unmetered' } as const
  const hang = { kind: 'hang', host: 'pve1' } as const

  test('is left off after a clean stop, also after a later blackout, and its owner is told why', async () => {
    const { site, wait, stateOf, posts, stopWatchdog, blackout } = await open({ ...LONE, firmware: 'last state' })
    await stopWatchdog()
    site.act({ kind: 'shutdown', host: 'pve1' })
    await wait(10)
    expect(posts()).toMatch(/may have been shut down while the watchdog was not running.*press its power button/)
    await blackout()
    expect(await wait(15, () => stateOf('pve1') === 'booting')).toBe(false)
  })

  test('is left off after a later power failure that its UPS bridges', async () => {
    const { site, wait, cuts, stopWatchdog } = await open({ ...LONE, upses: 'one', timing: 'clock' })
    await stopWatchdog()
    site.act({ kind: 'shutdown', host: 'pve1' })
    await wait(9)
    site.act({ kind: 'mains-off' })
    await wait(2)
    site.act({ kind: 'mains-on' })
    await wait(18)
    expect(cuts()).toEqual([])
  })

  deepTest.each<[string, (night: Awaited<ReturnType<typeof open>>) => Promise<unknown>]>([
    [
      'it had missed a check before the stop',
      async ({ site, wait, stopWatchdog }) => {
        site.act(hang)
        await wait(0.7)
        await stopWatchdog()
      },
    ],
    [
      'it hung just before a quick restart',
      async ({ site, wait }) => {
        site.act(hang)
        await Promise.all([site.watchdog.terminate(), wait(0.1)])
      },
    ],
    [
      'it has replied since the last clean stop',
      async ({ site, wait, stopWatchdog }) => {
        await stopWatchdog()
        await wait(6)
        site.act(hang)
        await wait(0.7)
        site.watchdog.kill(MINUTE)
      },
    ],
    [
      'it hangs in its boot after a blackout',
      async ({ site, stopWatchdog, blackout }) => {
        await stopWatchdog()
        site.act({ kind: 'break-boot', host: 'pve1', bootCount: 1 })
        await blackout()
      },
    ],
  ])('is recovered if %s', async (_, play) => {
    const night = await open(LONE)
    await play(night)
    await night.wait(20, () => night.cuts().length > 0)
    expect(night.cuts()).toEqual(['pve1'])
  })
})
