import { expect, test } from 'vitest'
import { alertSummaryLine } from '../../../src/cli/render/status.ts'
import { findLoudness } from '../../../src/drivers/channels/payload.ts'
import { createOverviewBuilder } from '../../../src/http/page/overview.ts'
import { buildStatusView } from '../../../src/http/views/status.ts'
import { addTask, guestTask } from '../../../src/lab/world/cluster/tasks.ts'
import { deepTest } from '../../support/sampling.ts'
import { openSite } from '../together/open-faults/known-failure.ts'
import type { SiteSpec } from '../together/sites/traits.ts'
import { startNut } from '../together/sites/upsmon.ts'
import { Audience } from './audience.ts'

const LONE = { nodes: '1' } as const
const HANG = { kind: 'hang', host: 'pve1' } as const
const CRASH = { kind: 'panic', host: 'pve1', rebootsAfterMs: 10_000 } as const
/** The simulated nights begin at 08:00. */
const QUIET_HOURS = { quietHours: { from: '07:00', to: '08:30', timeZone: 'UTC' } }

async function open(spec: SiteSpec, alerts = {}, sections = {}) {
  const audience = new Audience()
  const prepare = (site) => {
    if (sections.mode) site.watchdog.configuredMode = sections.mode
    startNut(site, spec)
    const { configure } = site.surroundings
    site.surroundings.configure = (home) => {
      const configuration = configure(home)
      return { ...configuration, alerts: { ...configuration.alerts, ...alerts }, ...sections }
    }
  }
  const { site, wait } = await openSite(spec, prepare, audience)
  // The world has to advance while no watchdog runs, too.
  const tick = () => site.atThisMoment(() => site.time.after(5_000, tick))
  tick()
  const posts = () => audience.on('slack').filter(({ text }) => !/not backed up|updates to install/.test(text))
  return {
    site,
    wait,
    audience,
    posts,
    titles: () => posts().map(({ text }) => text.split('\n')[0]?.replace(/^\S+ /, '')),
    rings: () => posts().flatMap(({ text }) => (text.startsWith('🔥') ? text : [])),
    async readPage() {
      const pages = []
      void createOverviewBuilder(site.watchdog.daemon)().then((page) => pages.push(page))
      await wait(1, () => pages.length > 0)
      return pages[0]
    },
  }
}

deepTest('a hang that is repaired is two silent posts, and the first says by when', async () => {
  const { site, wait, posts } = await open(LONE)
  site.act(HANG)
  await wait(8)
  expect(posts()).toMatchObject([
    { message: { isSilent: true }, text: expect.stringMatching(/WARNING pve1 is down.*not over at \d\d:\d\d/s) },
    { message: { isSilent: true }, text: expect.stringContaining('RESOLVED pve1 is back') },
  ])
})

test('in quiet hours, a repaired hang is posted before its unverified outlet is cut, and its summary waits', async () => {
  const { site, wait, titles } = await open(LONE, QUIET_HOURS)
  site.act(HANG)
  await wait(25)
  expect(titles()).toEqual(['WARNING pve1 is down'])
  await wait(6)
  expect(titles().slice(1)).toEqual([expect.stringMatching(/^RESOLVED pve1 is back/)])
})

test('a host that stays down rings after 15 minutes, through quiet hours and a restart, and turns the page red', async () => {
  const { site, wait, rings, readPage } = await open(LONE, QUIET_HOURS)
  site.act({ kind: 'break-boot', host: 'pve1', bootCount: 9 })
  site.act(HANG)
  await wait(8)
  site.watchdog.kill()
  await wait(6)
  expect([rings(), (await readPage()).headline.tone]).toEqual([[], 'warning'])
  await wait(3)
  expect(rings()).toEqual([expect.stringMatching(/pve1 is down.*Action required: .* within 15 min\. Check/s)])
  expect((await readPage()).headline.tone).toBe('critical')
  site.watchdog.kill()
  await wait(10)
  expect(rings()).toHaveLength(1)
})

test('a webhook with sends: problems, as the only channel, is silent for a repair and rings for a host that stays down', async () => {
  const channels = [{ name: 'webhook', type: 'webhook', url: 'http://192.0.2.90/notify', sends: 'problems' }]
  const quietHours = { ...QUIET_HOURS.quietHours, to: '12:00' }
  const { site, wait, audience } = await open(LONE, { quietHours }, { channels })
  const posts = () =>
    audience.on('webhook').map(({ message }) => `${findLoudness(message, 'problems')}: ${message.title}`)
  site.act(HANG)
  await wait(20)
  expect(posts()).toEqual(['silent: pve1 is down'])

  site.act({ kind: 'break-boot', host: 'pve1', bootCount: 9 })
  site.act(HANG)
  await wait(8)
  site.watchdog.kill()
  await wait(10)
  expect(posts().filter((post) => post.startsWith('ring'))).toEqual([expect.stringContaining('pve1 is down')])
})

test('a webhook with sends: problems rings with the last message in quiet hours, as Slack does', async () => {
  const channels = [
    { name: 'slack', type: 'slack', webhook: { env: 'WEBHOOK' } },
    { name: 'webhook', type: 'webhook', url: 'http://192.0.2.90/notify', sends: 'problems' },
  ]
  const spec = {
    ...LONE,
    watchdog: 'guest',
    router: 'guest',
    upses: 'one',
    battery: 'small',
    primary: 'upsmon',
  } as const
  const { site, wait, audience } = await open(spec, QUIET_HOURS, { channels })
  const posts = (channel) =>
    audience.on(channel).map(({ message, text }) => `${findLoudness(message, 'problems')}: ${text}`)
  site.act({ kind: 'mains-off' })
  expect(await wait(20, () => !site.network.isRouting)).toBe(true)
  expect(posts('webhook')).toEqual([expect.stringMatching(/^ring: .*opnsense/s)])
  expect(posts('webhook')).toEqual(posts('slack'))
})

test('in dry-run mode, a hang is not called handled', async () => {
  const { site, wait, posts, rings } = await open({}, {}, { mode: 'dry-run' })
  site.act({ kind: 'hang', host: 'pve3' })
  await wait(3)
  expect(rings()).toHaveLength(1)
  expect(posts().filter(({ text }) => text.includes('Being handled'))).toEqual([])
})

test('a guest that a crash leaves down rings in quiet hours, although its alert is a warning', async () => {
  const { site, wait, rings } = await open(LONE, QUIET_HOURS, { guests: {} })
  site.act(CRASH)
  await wait(20)
  expect(rings()).toEqual([expect.stringContaining('minecraft (103) is still down')])
})

deepTest('after the all-clear of a crash, neither `status` nor the list of alerts has anything critical', async () => {
  const { site, wait, readPage } = await open(LONE)
  site.act(CRASH)
  await wait(8)
  const status = buildStatusView(site.watchdog.daemon, [])
  expect(alertSummaryLine(status.health.alerting, (_, text) => text, status.pastReboots)).not.toContain('critical')
  expect(status.health.alerting.firing.critical).toBe(1)
  expect((await readPage()).alerts.find(({ name }) => name === 'PveNodeRebooted').severity).toBe('info')
})

deepTest('the page is not red once everything runs again after a crash', async () => {
  const { site, wait, readPage } = await open({ ...LONE, watchdog: 'guest' })
  site.act(CRASH)
  await wait(5)
  expect(await readPage()).toMatchObject({
    headline: { tone: 'ok' },
    problems: [{ title: 'pve1 has rebooted unexpectedly', tone: 'info' }],
  })
})

test('without the setting, a crash rings at once', async () => {
  const { site, wait, rings } = await open({ ...LONE, watchdog: 'guest', ring: 'critical' })
  site.act(CRASH)
  await wait(2.2)
  expect(rings()).toEqual([expect.stringMatching(/rebooted unexpectedly.*minecraft/s)])
})

deepTest('a blackout is one post, and one entry on the page', async () => {
  const { site, wait, titles, readPage } = await open({})
  site.act({ kind: 'mains-off' })
  await wait(0.2)
  site.act({ kind: 'mains-on' })
  await wait(6)
  expect(titles()).toEqual(['RESOLVED pve1, pve2 and pve3 are back after a blackout'])
  expect((await readPage()).problems).toMatchObject([{ title: 'Blackout: pve1, pve2 and pve3 lost power' }])
})

test('a guest that powers off without a task rings once, and its reminders do not', async () => {
  const { site, wait, titles } = await open(LONE, { remindEvery: '10m' })
  site.act({ kind: 'guest-stop', guest: 'wiki' })
  await wait(17)
  expect(titles()).toEqual(['CRITICAL', 'WARNING'].map((label) => `${label} wiki (102) is down but should be running`))
})

deepTest('a guest that its owner shuts down gets one silent post, and none of the usual reminders', async () => {
  const { site, wait, posts } = await open(LONE, { remindEvery: '10m' })
  site.act({ kind: 'guest-shutdown', guest: 'wiki' })
  await wait(30)
  expect(posts()).toMatchObject([{ message: { isSilent: true, title: expect.stringContaining('on purpose') } }])
})

deepTest('a node that keeps failing is one problem from its third failure on', async () => {
  const { site, wait, titles } = await open(LONE)
  for (const guest of site.cluster.guests) guest.onboot = true
  for (let count = 0; count < 4; count += 1) {
    site.act(HANG)
    await wait(22)
  }
  const labels = () => titles().map((title) => title.split(' ')[0])
  expect(labels()).toEqual(['WARNING', 'RESOLVED', 'WARNING', 'RESOLVED', 'CRITICAL'])
  await wait(55)
  expect(labels().slice(5)).toEqual(['RESOLVED'])
})

test('without the setting, every crash of a node that keeps failing rings', async () => {
  const { site, wait, rings } = await open({ ...LONE, bootSeconds: '30', ring: 'critical' })
  for (let count = 0; count < 4; count += 1) {
    site.act(CRASH)
    await wait(5)
  }
  expect(rings()).toHaveLength(4)
})

test('a site that is predicted to stay off rings once, before its router stops', async () => {
  const { site, wait, rings } = await open({
    ...LONE,
    watchdog: 'guest',
    router: 'guest',
    upses: 'one',
    battery: 'small',
  })
  site.act({ kind: 'mains-off' })
  await wait(15, () => !site.network.isRouting)
  expect(rings()).toEqual([expect.stringContaining('Action required: No NUT primary')])
  const { alerting } = site.watchdog.daemon
  const timelines = alerting.list({ limit: 50 }).flatMap(({ id }) => alerting.getIncident(id).timeline)
  expect(timelines.map(({ sentence }) => sentence)).toContain(
    'Delivered by slack. It rang because the site may not come back by itself.',
  )
})

test('the clock keeps running if only one of two UPSes has lost its input', async () => {
  const { site, wait, rings } = await open({ upses: 'two' })
  site.act({ kind: 'ups-mains-off', ups: 'second' })
  await wait(22)
  expect(rings()).toEqual([expect.stringContaining('Check the breakers')])
})

test.each([
  ['a backup', { type: 'vzdump', forMs: 90_000 }, 0],
  ['a restart that fails', { forMs: 1_000, finalStatus: 'QEMU exited with code 1' }, 60_000],
])('a shutdown task that belongs to %s is not taken for the owner’s wish', async (_, task, afterMs) => {
  const { site, wait, rings } = await open(LONE)
  const wiki = site.cluster.guests.find(({ name }) => name === 'wiki')
  site.time.after(afterMs, () =>
    site.atThisMoment(() => addTask(site.world, site.cluster, { ...guestTask(wiki, 'start'), ...task })),
  )
  await wait(0.1)
  site.act({ kind: 'guest-shutdown', guest: 'wiki' })
  await wait(8)
  expect(rings()).toEqual([expect.stringContaining('wiki (102) is down')])
})

test.each(['hang', 'shutdown'])('quorum that is lost well after a node’s %s rings', async (kind) => {
  const { site, wait, rings } = await open({ nodes: '2', qdevice: 'outside', outlets: 'none' })
  site.act({ kind, host: 'pve2' })
  await wait(6)
  const before = rings().length
  site.act({ kind: 'qdevice-down' })
  await wait(4)
  expect(rings().slice(before)).toEqual([expect.stringContaining('lost quorum')])
})

test('the ring for a lost guest reaches the receiver of critical alerts, and so does its end', async () => {
  const receivers = ['slack', 'discord'].map((name) => ({ name, chain: [name] }))
  const routes = [{ severity: ['critical'], receivers: ['slack'] }, { receivers: ['discord'] }]
  const { site, wait, rings, titles } = await open(LONE, { receivers, routes }, { guests: {} })
  site.act(HANG)
  await wait(8)
  expect(rings()).toEqual([expect.stringContaining('minecraft (103) is still down')])
  site.act({ kind: 'guest-start', guest: 'minecraft' })
  await wait(2)
  expect(titles().at(-1)).toBe('RESOLVED minecraft (103) is running again')
})

deepTest('a summary that quiet hours have delayed does not call a guest down that runs again', async () => {
  const { site, wait, posts } = await open(LONE, QUIET_HOURS, { guests: {} })
  site.act(HANG)
  await wait(10)
  site.act({ kind: 'guest-start', guest: 'minecraft' })
  await wait(20)
  expect(posts().at(-1).text).toContain('pve1 is back')
  expect(posts().at(-1).text).not.toContain('minecraft')
})

deepTest('a pair does not ring while its other instance has yet to notice a hang', async () => {
  const { site, wait, titles } = await open({ watchdog: 'pair' })
  site.act({ kind: 'hang', host: 'pve3' })
  await wait(7)
  expect(titles()).toEqual([expect.stringMatching(/^WARNING/), expect.stringMatching(/^RESOLVED/)])
})

deepTest('the end of a kill says how long the guest was down, and not how long its alert lasted', async () => {
  const { site, wait } = await open(LONE)
  site.act({ kind: 'guest-oom', guest: 'postgres' })
  await wait(11)
  expect(site.diary.join('\n')).toMatch(/RESOLVED postgres.*lasted about 1 min/)
})

test('the third kill of a guest in a day rings, although HA restarts it each time', async () => {
  const { site, wait, rings } = await open({ ha: 'yes', storage: 'nas' })
  const counts = []
  for (let count = 0; count < 4; count += 1) {
    site.act({ kind: 'guest-oom', guest: 'postgres' })
    await wait(4)
    counts.push(rings().length)
  }
  expect(counts).toEqual([0, 0, 1, 1])
})

test('a storage that stays away after a network outage rings under its own title', async () => {
  const { site, wait, rings } = await open({ ...LONE, storage: 'nas', nasPower: 'mains' })
  site.act({ kind: 'gateway-down' })
  site.act({ kind: 'hang', host: 'nas' })
  await wait(6)
  site.act({ kind: 'gateway-up' })
  await wait(8)
  expect(rings()).toEqual([expect.stringMatching(/^🔥 CRITICAL Storage shared is not active/)])
})

test('a blackout that the NAS does not survive rings once', async () => {
  const { site, wait, rings } = await open({ ...LONE, watchdog: 'guest', storage: 'nas', nasPower: 'mains' })
  site.act({ kind: 'break-boot', host: 'nas', bootCount: 9 })
  site.act({ kind: 'mains-off' })
  await wait(1)
  site.act({ kind: 'mains-on' })
  await wait(20)
  expect(rings()).toEqual([expect.stringContaining('Storage shared is not active')])
})

test('a third crash that leaves a guest down rings once, and names that guest', async () => {
  const { site, wait, rings, titles } = await open({ ...LONE, bootSeconds: '30' })
  for (let count = 0; count < 3; count += 1) {
    site.act(CRASH)
    await wait(6)
  }
  await wait(12)
  expect(rings()).toHaveLength(1)
  expect(titles().at(-1)).toContain('minecraft (103) is still down')
})

test('the survivor of two nodes has its guests named, with the way out and without blame for the network', async () => {
  const { site, wait, rings } = await open({ nodes: '2' })
  site.act({ kind: 'break-boot', host: 'pve2', bootCount: 99 })
  site.act({ kind: 'mains-off' })
  await wait(2)
  site.act({ kind: 'mains-on' })
  await wait(20, () => rings().length > 0)
  expect(rings()).toEqual([
    expect.stringMatching(/webshop.*because pve1 starts no guest.*certainly off.*`pvecm expected 1`/s),
  ])
  expect(rings()[0]).not.toContain('network between')
})

test('a second blackout does not give the guests that wait for the NAS another 15 minutes', async () => {
  const { site, wait, rings } = await open({ ...LONE, watchdog: 'guest', storage: 'nas', nasPower: 'mains' })
  site.act({ kind: 'break-boot', host: 'nas', bootCount: 9 })
  for (const minutes of [10, 9]) {
    expect(rings()).toEqual([])
    site.act({ kind: 'mains-off' })
    await wait(0.2)
    site.act({ kind: 'mains-on' })
    await wait(minutes)
  }
  expect(rings()).toHaveLength(1)
})

test('a node that runs the hub of its own outlet rings if it hangs on battery', async () => {
  const { site, wait, rings } = await open({ upses: 'one', hub: 'guest' })
  site.act({ kind: 'mains-off' })
  await wait(1)
  site.act(HANG)
  await wait(4)
  expect(rings()).toEqual([expect.stringContaining('Restart pve1 by hand')])
})

test.each<SiteSpec>([{}, { ring: 'critical' }])(
  'if such a node hangs just after the plan has rung, a post asks for its restart (%o)',
  async (spec) => {
    const { site, wait, posts } = await open({ upses: 'one', timing: 'clock', hub: 'guest', ...spec })
    site.act({ kind: 'mains-off' })
    await wait(6.4)
    site.act(HANG)
    await wait(4)
    expect(posts().filter(({ text }) => text.includes('Restart pve1 by hand'))).toHaveLength(1)
  },
)

deepTest('with `ring: critical`, nodes that announce their shutdown together are not called unresponsive', async () => {
  const { site, wait, rings } = await open({ guestStop: 'quick', ring: 'critical' })
  await wait(0.2)
  for (const host of ['pve1', 'pve2', 'pve3']) site.act({ kind: 'shutdown', host })
  await wait(4)
  expect(rings()).toEqual([])
})

deepTest('a power failure in which nothing was stopped is two posts, even if the mains flicker', async () => {
  const { site, wait, titles } = await open({ ...LONE, upses: 'one' })
  for (const kind of ['mains-off', 'mains-on', 'mains-off', 'mains-on']) {
    site.act({ kind })
    await wait(1.5)
  }
  await wait(6)
  expect(titles()).toEqual([expect.stringMatching(/^WARNING Power failure/), expect.stringMatching(/^RESOLVED/)])
})

test('a node that stays out of its cluster after a reboot rings once, and a further reset is posted', async () => {
  const { site, wait, rings, posts } = await open({})
  site.act({ kind: 'reboot', host: 'pve2' })
  await wait(3, () => site.cluster.nodes[1].host.state === 'booting')
  site.act({ kind: 'partition', host: 'pve2' })
  await wait(8)
  site.act({ ...CRASH, host: 'pve2' })
  await wait(6)
  expect(rings()).toHaveLength(1)
  expect(posts().at(-1).text).toContain('pve2 has rebooted unexpectedly')
})
