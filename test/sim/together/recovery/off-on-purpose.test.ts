import { afterEach, describe, expect, test } from 'vitest'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import type { GuestSpec } from '../../../../src/lab/world/index.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience, settingsWith } from '../../problems/audience.ts'
import { configurationOf, type Layout, STRIP, usualSurroundings } from '../layout.ts'
import { MINUTE_MS, Site } from '../site.ts'

type Options = { hasMeter?: boolean; mayBeOff?: boolean; guests?: readonly GuestSpec[]; nodes?: readonly string[] }

const sites: Site[] = []
afterEach(() => {
  for (const site of sites.splice(0)) site.watchdog.close()
})

/** Returns a healthy site without a UPS, whose last node is the subject of the test. */
async function watch({ hasMeter = true, mayBeOff, guests = [], nodes = ['pve1', 'pve2', 'pve3'] }: Options = {}) {
  const layout: Layout = { nodes, version: '9.2', settings: settingsWith() }
  const usual = usualSurroundings(layout)
  const clusters = usual.world.clusters?.map((cluster) => ({ ...cluster, guests }))
  const world = { ...usual.world, upses: [{ name: 'ups', strips: [] }], clusters }
  const site = new Site({ ...layout, surroundings: { ...usual, world, devices: [{ ...STRIP, hasMeter }] } }, 1)
  sites.push(site)
  const audience = new Audience()
  audience.listen(site)
  const host = nodes.at(-1) as string
  const { hosts } = configurationOf(layout, 'act', '') as { hosts: { name: string }[] }
  site.fault = () => {}
  site.watchdog.sections = {
    ...{ ups: {}, updates: {}, guests: {}, rounds: { interval: '30s' }, recovery: { offHold: '30s', bootGrace: '5m' } },
    hosts: hosts.map((each) => ({
      ...each,
      probes: ['icmp', 'https'],
      ...(each.name === host && mayBeOff && { mayBeOff }),
    })),
  }
  const wait = (minutes: number, isOver?: () => boolean) => site.pass(minutes * MINUTE_MS, isOver)
  await wait(1)
  const node = site.cluster.nodes.at(-1) as (typeof site.cluster.nodes)[number]
  return {
    site,
    wait,
    act: (kind: 'shutdown' | 'hang' | 'press-power-button' | 'hold-power-button') => site.act({ kind, host }),
    log: (program: string, line: string) =>
      site.atThisMoment(() => appendJournal(site.world, site.cluster, node, program, line)),
    posts: () => audience.on('slack', 'post').map(({ text }) => text),
    alerts: () => audience.on('webhook').flatMap(({ message }) => message.alerts.map(({ labels }) => labels.alertname)),
    wasCut: () => site.world.cuts.some(({ by }) => by === 'command'),
  }
}

const guest = (vmid: number, name: string, more: Partial<GuestSpec> = {}): GuestSpec => ({
  ...{ vmid, name, node: 'pve3', storage: 'shared', onboot: true },
  ...more,
})

describe('a clean shutdown', () => {
  deepTest(
    'is one warning with the guests that went down, through a restart of the watchdog and the next start',
    async () => {
      const guests = [
        guest(100, 'db', { ha: 'started' }),
        guest(101, 'wiki'),
        guest(102, 'old', { onboot: false, running: false }),
      ]
      const { site, wait, act, posts, wasCut } = await watch({ guests, hasMeter: false })
      act('shutdown')
      await wait(5)
      site.kill(10_000)
      await wait(18)
      act('press-power-button')
      await wait(6)
      expect(posts()).toEqual([
        expect.stringMatching(
          /WARNING pve3 was shut down at \d\d:\d\d and will be left off\n.*: db \(100\) and wiki \(101\)\./,
        ),
      ])
      expect(wasCut()).toBe(false)
      act('hang')
      expect(await wait(6, wasCut), 'the record has ended, so a hang is recovered').toBe(true)
    },
  )

  deepTest.each([
    ['while the watchdog is not running', 0, 2 * MINUTE_MS],
    ['just before the watchdog restarts', 20 / 60, 5_000],
  ])('%s is recognized without HA or a meter', async (_, afterMinutes, downMs) => {
    const { site, wait, act, alerts, wasCut } = await watch({ hasMeter: false })
    act('shutdown')
    await wait(afterMinutes)
    site.kill(downMs)
    await wait(9)
    expect([wasCut(), alerts()]).toEqual([false, ['ProxmoxHostShutDown']])
  })

  test('does not hide an HA guest that has no other node', async () => {
    const { wait, act, alerts } = await watch({ guests: [guest(100, 'db', { ha: 'started', haNodes: ['pve3'] })] })
    act('shutdown')
    await wait(8)
    expect(alerts()).toEqual(['ProxmoxHostShutDown', 'PveGuestDown'])
  })

  test('does not hide the loss of quorum', async () => {
    const { wait, act, alerts } = await watch({ nodes: ['pve1', 'pve2'] })
    act('shutdown')
    await wait(3)
    expect(alerts()).toContain('PveQuorumLost')
  })

  deepTest('is not given as the cause of a later loss of quorum', async () => {
    const { site, wait, act, posts } = await watch()
    act('shutdown')
    await wait(11)
    site.act({ kind: 'hang', host: 'pve2' })
    await wait(2)
    expect(posts().find((text) => text.includes('quorum'))).not.toContain('leave pve3 off')
  })

  test('is reported as a failure if the host replies to ping and then hangs, even without a meter', async () => {
    const { site, wait, act, alerts } = await watch({ hasMeter: false })
    act('shutdown')
    await wait(3)
    site.act({ kind: 'set-boot-time', host: 'pve3', bootMs: 3 * MINUTE_MS })
    act('press-power-button')
    await wait(2.9)
    act('hang')
    expect(await wait(8, () => alerts().includes('ProxmoxHostDown'))).toBe(true)
  })

  test('is reported as a failure, but not power-cycled, if the host is started and does not come up', async () => {
    const { site, wait, act, alerts, wasCut } = await watch()
    act('shutdown')
    await wait(3)
    site.act({ kind: 'break-boot', host: 'pve3', bootCount: 1 })
    act('press-power-button')
    await wait(4.5)
    expect(alerts()).toEqual(['ProxmoxHostShutDown'])
    await wait(3)
    expect([wasCut(), alerts().includes('ProxmoxHostDown')]).toEqual([false, true])
  })
})

describe('a host with mayBeOff', () => {
  deepTest('is shut down and started without a message', async () => {
    const { wait, act, posts, wasCut } = await watch({ mayBeOff: true })
    act('shutdown')
    await wait(7)
    act('press-power-button')
    await wait(4)
    expect([wasCut(), posts()]).toEqual([false, []])
  })

  test('is left alone if nothing shows why it is silent, and does not block the recovery of another host', async () => {
    const nodes = ['pve1', 'pve2', 'pve3', 'pve4']
    const { site, wait, act, posts, wasCut } = await watch({ mayBeOff: true, hasMeter: false, nodes })
    act('hold-power-button')
    await wait(11)
    expect([wasCut(), posts()]).toEqual([false, []])
    site.act({ kind: 'hang', host: 'pve2' })
    await wait(4, wasCut)
    expect(site.world.cuts.map(({ host }) => host)).toEqual(['pve2'])
  })

  deepTest('is power-cycled if its meter shows that it is still on', async () => {
    const { wait, act, wasCut } = await watch({ mayBeOff: true })
    act('hang')
    expect([await wait(5, wasCut), await wait(3, wasCut)]).toEqual([false, true])
  })

  deepTest('is power-cycled if its journal shows a crash', async () => {
    const { wait, act, log, wasCut } = await watch({ mayBeOff: true, hasMeter: false })
    log('kernel', 'watchdog: BUG: soft lockup - CPU#2 stuck for 26s! [kvm:1234]')
    await wait(0.5)
    act('hang')
    expect(await wait(3, wasCut)).toBe(true)
  })

  test('is not power-cycled if its journal shows that it went to sleep, whatever it draws', async () => {
    const { site, wait, act, log, wasCut } = await watch({ mayBeOff: true })
    log('systemd-logind', 'The system will suspend now!')
    await wait(0.25)
    act('hang')
    expect(await wait(8, wasCut)).toBe(false)
    site.act({ kind: 'heal', host: 'pve3' })
    log('systemd-sleep', "System returned from sleep operation 'suspend'.")
    await wait(1)
    act('hang')
    expect(await wait(8, wasCut), 'a hang after it has woken is recovered').toBe(true)
  })
})

describe('after a blackout', () => {
  test('that was too short for the power strip to be missed, a slow node is given time to boot', async () => {
    const { site, wait, wasCut } = await watch()
    site.act({ kind: 'set-boot-time', host: 'pve3', bootMs: 5 * MINUTE_MS })
    await wait(0.25)
    for (const kind of ['hold-power-button', 'press-power-button'] as const)
      for (const host of ['pve1', 'pve2', 'pve3']) site.act({ kind, host })
    expect(await wait(6, wasCut)).toBe(false)
  })

  deepTest('the first node is not called wedged while it waits for quorum', async () => {
    const { site, wait } = await watch({ hasMeter: false })
    for (const host of ['pve1', 'pve2', 'pve3']) site.act({ kind: 'hold-power-button', host })
    await wait(2)
    site.act({ kind: 'press-power-button', host: 'pve1' })
    const startMs = site.time.nowMs
    await wait(4, () => site.diary.some((line) => line.includes('host-recovered: pve1')))
    expect(site.time.nowMs - startMs).toBeGreaterThanOrEqual(60_000 + 80_000)
    expect(site.diary.filter((line) => /host-(?:wedged|recovered)/.test(line))).toEqual([
      expect.stringContaining('recovered'),
    ])
  })
})
