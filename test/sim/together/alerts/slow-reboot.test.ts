import { expect, test } from 'vitest'
import { explainHost } from '../../../../src/core/recovery/explain.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { MINUTE } from '../../setup.ts'
import { openSite } from '../open-faults/known-failure.ts'

const GUEST_SHUTDOWN_MINUTES = 0.5

/** Reboots the last node. It answers only pings for `minutes` after its guests and its services have stopped. */
async function reboot(nodes, minutes, { host: settings = {}, ring = 'when-needed', mode = 'act', count = 1 } = {}) {
  const audience = new Audience()
  const prepare = ({ surroundings, watchdog }) => {
    const { configure } = surroundings
    watchdog.configuredMode = mode
    surroundings.configure = (home) => {
      const configuration = configure(home)
      const hosts = configuration.hosts.map((host) => ({ ...host, ...settings }))
      return { ...configuration, mode, hosts, alerts: { ...configuration.alerts, ring } }
    }
  }
  const { site, wait, cuts } = await openSite({ nodes }, prepare, audience)
  const hosts = site.cluster.nodes.slice(-count).map(({ host }) => host)
  for (const guest of site.cluster.guests) guest.shutdownMs = GUEST_SHUTDOWN_MINUTES * MINUTE
  for (const host of hosts) {
    host.shutdownDurationMs = minutes * MINUTE
    site.act({ kind: 'reboot', host: host.name })
  }
  await wait(GUEST_SHUTDOWN_MINUTES)
  return {
    ...{ site, wait, cuts, host: hosts[0] },
    wasWedged: () => site.diary.some((line) => line.includes('host-wedged')),
    sounds: () => audience.on('slack', 'post').flatMap(({ message, text }) => (message.isSilent ? [] : text)),
  }
}

deepTest.each([
  ['the only node', '1', {}],
  ['a node without an outlet', '1', { host: { power: undefined } }],
  ['a node in dry-run mode', '1', { mode: 'dry-run' }],
  ['every node of a cluster', '3', { count: 3 }],
])('a slow reboot of %s makes no sound', async (_, nodes, options) => {
  const night = await reboot(nodes, 5, options)
  await night.wait(9)
  expect([night.wasWedged(), night.host.state]).toEqual([true, 'up'])
  expect(night.sounds()).toEqual([])
})

deepTest(
  'a node that rejoins its cluster before pveproxy starts makes no sound, also if the watchdog restarts',
  async () => {
    const night = await reboot('3', 2)
    night.host.bootMs = 20_000
    await night.wait(3, () => night.host.state === 'up')
    night.host.isWebServiceBroken = true
    await night.wait(3)
    expect(night.wasWedged()).toBe(true)
    night.site.kill(10_000)
    await night.wait(2)
    night.host.isWebServiceBroken = false
    await night.wait(3)
    expect(night.sounds()).toEqual([])
  },
)

test.each([
  ['10m', 9, 10.5],
  ['30m', 13, 15],
])('a shutdown that never ends rings once with a bootGrace of %s', async (bootGrace, quietMinutes, latestMinutes) => {
  const night = await reboot('1', 60, { host: { bootGrace } })
  await night.wait(quietMinutes)
  expect(night.sounds()).toEqual([])
  await night.wait(latestMinutes - quietMinutes)
  expect(night.sounds()).toEqual([expect.stringMatching(/CRITICAL pve1 is wedged.*Action required/s)])
})

deepTest(
  'with onWedged: cycle, a shutdown that never ends is power-cycled after its boot grace, without a sound',
  async () => {
    const night = await reboot('1', 60, { host: { onWedged: 'cycle' } })
    await night.wait(10.5)
    expect(night.cuts()).toEqual(['pve1'])
    await night.wait(5)
    expect([night.host.state, night.sounds()]).toEqual(['up', []])
  },
)

test('with ring: critical, a slow reboot rings as soon as the node is wedged, and not again at its deadline', async () => {
  const night = await reboot('1', 60, { ring: 'critical' })
  await night.wait(5.5)
  expect(night.sounds()).toEqual([expect.stringContaining('CRITICAL pve1 is wedged')])
  await night.wait(10)
  expect(night.sounds()).toHaveLength(1)
})

test('a node that becomes wedged after a slow reboot has ended rings at once', async () => {
  const night = await reboot('1', 2)
  await night.wait(5)
  night.site.act({ kind: 'wedge', host: 'pve1' })
  await night.wait(2)
  expect(night.sounds()).toEqual([expect.stringContaining('CRITICAL pve1 is wedged')])
})

async function openForInstaller(sections = {}) {
  const audience = new Audience()
  const prepare = (site) => {
    const { configure } = site.surroundings
    site.watchdog.configuredMode = sections.mode ?? 'act'
    site.surroundings.configure = (home) => {
      const configuration = configure(home)
      return { ...configuration, ...sections, alerts: { ...configuration.alerts, ...sections.alerts } }
    }
  }
  const night = await openSite({ nodes: '1' }, prepare, audience)
  const announcements = () =>
    audience.on('slack', 'post').filter(({ text }) => text.includes('will be power-cycled in'))
  const rings = () => audience.on('slack', 'post').filter(({ text }) => text.startsWith('🔥'))
  return { ...night, announcements, rings }
}

async function rebootIntoInstaller(sections) {
  const night = await openForInstaller(sections)
  night.site.act({ kind: 'set-boot-time', host: 'pve1', bootMs: 180 * MINUTE })
  night.site.act({ kind: 'reboot', host: 'pve1' })
  return night
}

test.each([
  ['by day', {}],
  ['in quiet hours', { alerts: { quietHours: { from: '07:00', to: '11:00', timeZone: 'UTC' } } }],
])(
  'a reboot that stays silent %s rings once after the boot grace, and is cut at the time in that ring',
  async (_, sections) => {
    const { site, wait, cuts, rings } = await rebootIntoInstaller(sections)
    const fromMs = site.time.nowMs
    await wait(9.5)
    expect(rings()).toEqual([])
    await wait(1.5)
    expect(rings()).toHaveLength(1)
    await wait(55, () => cuts().length > 0)
    const [{ text }, ...others] = rings()
    const cutMs = site.world.cuts[0].atMs
    const dueMs = Date.parse(`2027-01-15T${/power cycle is due at (\d\d:\d\d)/.exec(text)[1]}Z`) - site.epochMs
    expect(others).toEqual([])
    expect(text).toMatch(/may be updating its firmware.*maintenance pve1.*outlets cycle pve1/s)
    expect(Math.floor((cutMs - fromMs) / MINUTE)).toBe(60)
    expect(Math.floor(Math.abs(cutMs - dueMs) / MINUTE)).toBeLessThan(2)
  },
)

test('the hour for a firmware update outlasts a restart of the watchdog, and does not begin again', async () => {
  const { site, wait, cuts } = await rebootIntoInstaller()
  await wait(20)
  const { daemon } = site.watchdog
  expect(explainHost(daemon.state(), 'pve1', daemon.now()).next.sentence).toContain('may be updating its firmware')
  void site.watchdog.terminate()
  expect(await wait(39, () => cuts().length > 0)).toBe(false)
  expect(await wait(3, () => cuts().length > 0)).toBe(true)
})

test('a reboot that hangs after its kernel has replied again is cut after the boot grace', async () => {
  const { site, wait, cuts } = await openForInstaller()
  Object.assign(site.cluster.nodes[0].host, { bootMs: 3 * MINUTE, kernelBootMs: 2 * MINUTE })
  site.act({ kind: 'break-boot', host: 'pve1', bootCount: 1 })
  site.act({ kind: 'reboot', host: 'pve1' })
  expect(await wait(11.5, () => cuts().length > 0)).toBe(true)
})

test('the ring for an overdue reboot promises no power cycle in dry-run mode', async () => {
  const { wait, rings } = await rebootIntoInstaller({ mode: 'dry-run' })
  await wait(12)
  expect(rings().map(({ text }) => text.includes('is due'))).toEqual([false])
})

test('the cut of a node that stays silent after a reboot is announced in time, with a sound and the way to hold it', async () => {
  const { site, wait, cuts, announcements } = await rebootIntoInstaller()
  await wait(70, () => cuts().length > 0)
  const [{ text, message, atMs }, ...others] = announcements()
  expect([message.severity, message.isSilent, others]).toEqual(['warning', false, []])
  expect(text).toContain('maintenance pve1')
  expect(site.world.cuts[0].atMs - atMs).toBeGreaterThan(2.5 * MINUTE)
})

deepTest.each([
  ['in dry-run mode', { mode: 'dry-run' }, 0],
  ['in quiet hours, or after them', { alerts: { quietHours: { from: '07:00', to: '09:02', timeZone: 'UTC' } } }, 1],
])('no cut is announced %s', async (_, sections, cutCount) => {
  const { wait, cuts, announcements } = await rebootIntoInstaller(sections)
  await wait(64)
  expect([announcements(), cuts().length]).toEqual([[], cutCount])
})

test('the cut does not wait for its announcement, which is dropped if it could not leave in time', async () => {
  const { site, wait, cuts, announcements } = await rebootIntoInstaller()
  await wait(50)
  site.network.isInternetDown = true
  await wait(14, () => cuts().length > 0)
  site.network.isInternetDown = false
  await wait(5)
  expect([announcements(), cuts()]).toEqual([[], ['pve1']])
})

test.each([
  ['with an outlet', {}, /may be updating its firmware.*power cycle is due at/],
  ['without an outlet', { host: { power: undefined } }, /may be updating its firmware.*restart it by hand/],
  ['in dry-run mode', { mode: 'dry-run' }, /may be updating its firmware.*dry-run mode/],
])(
  'a long ring about the overdue reboot of a node %s keeps its warning about the firmware',
  async (_, options, warning) => {
    const night = await reboot('1', 0.1, options)
    Object.assign(night.host, { bootMs: 25 * MINUTE, kernelBootMs: 24 * MINUTE })
    await night.wait(12)
    expect(night.sounds()).toEqual([expect.stringMatching(warning)])
    expect(night.sounds()[0]).toContain('minecraft (103) is down and will stay down')
  },
)
