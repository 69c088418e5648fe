import { assert, expect, test } from 'vitest'
import { parseSupportFile } from '../../../../src/api/support-file.ts'
import { Recorder } from '../../../../src/app/support/recorder.ts'
import { readDryRunHistory } from '../../../../src/core/problems/dry-run-history.ts'
import { failure } from '../../../../src/core/result.ts'
import { replayDecision } from '../../../../src/core/support/replay.ts'
import { addTask } from '../../../../src/lab/world/cluster/tasks.ts'
import { RecordingFolder } from '../../../../src/store/recordings.ts'
import { Writer } from '../../../../src/store/writer.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { AS_CONTAINER } from '../guest-night.ts'
import { ADDRESS, CHECKED, OTHER_ADDRESS, OTHER_CHECKED, open } from './night.ts'

const withRestart = (fields = {}) => ({ guests: [{ ...CHECKED, restart: true, ...fields }, OTHER_CHECKED] })
const RESTART = withRestart()
const KINDS = [
  ['VM', {}],
  ['container', AS_CONTAINER],
]

test.each(KINDS)('a %s is rebooted five minutes after the warning, and nothing rings', async (_, guest) => {
  const { wait, act, posts, levels, requests } = await open(RESTART, { guest })
  act('application-die')
  await wait(9, () => posts().length > 0)
  expect(posts()).toEqual([expect.stringMatching(/WARNING minecraft \(103\) will be restarted in five.*acknowledge/s)])
  await wait(4.9)
  expect(requests()).toEqual([])
  await wait(15)
  expect(requests()).toEqual(['reboot'])
  expect(levels()).toEqual(['WARNING', 'RESOLVED'])
  expect(posts()[1]).toContain('after a restart')
})

deepTest.each(['when-needed', 'critical'])(
  'only the announcement ignores quiet hours, with alerts.ring: %s',
  async (ring) => {
    const alerts = { ring, quietHours: { from: '07:00', to: '09:00', timeZone: 'UTC' } }
    const { wait, act, levels, requests } = await open(RESTART, { alerts })
    act('application-die')
    await wait(25)
    expect([levels(), requests()]).toEqual([['WARNING'], ['reboot']])
  },
)

test('acknowledging the announcement cancels the restart, and nothing rings afterwards', async () => {
  const { site, wait, act, levels, requests, daemon } = await open(RESTART)
  act('application-die')
  await wait(11)
  const alerts = daemon().alerting
  const { id } = alerts
    .list({ status: 'firing', limit: 50 })
    .find(({ labels }) => labels.alertname === 'PveApplicationRestart')
  alerts.acknowledge(id, 'anna', '')
  await wait(15)
  site.watchdog.kill()
  await wait(15)
  expect([levels(), requests()]).toEqual([['WARNING'], []])
})

test('a restart that cannot be announced is not made, and the failure rings', async () => {
  const { wait, act, posts, requests } = await open(RESTART, { alerts: { disable: ['PveApplicationRestart'] } })
  act('application-die')
  await wait(20)
  expect([posts(), requests()]).toEqual([[expect.stringMatching(/CRITICAL.*reached no channel/s)], []])
})

test('a restart that does not help rings and is not repeated, even if the application was only found', async () => {
  const { wait, act, posts, levels, requests, choose } = await open({ discover: true })
  choose({ do: 'allow-restart', isAllowed: true })
  await wait(63)
  act('application-die', { survivesRestart: true })
  await wait(24)
  expect(posts()[1]).toMatch(/CRITICAL.*has not helped/s)
  await wait(40)
  expect([levels(), requests()]).toEqual([['WARNING', 'CRITICAL'], ['reboot']])
})

test('the fourth outage of a day rings, also after a restart of the watchdog', async () => {
  const { site, wait, act, posts, requests } = await open(RESTART)
  for (let outage = 0; outage < 4; outage += 1) {
    act('application-die')
    await wait(18)
    site.watchdog.kill()
    await wait(3)
  }
  expect(requests()).toEqual(['reboot', 'reboot', 'reboot'])
  expect(posts().at(-1)).toMatch(/CRITICAL.*restarted 3 times/s)
})

test.each([false, true])('one of two applications causes a restart only if it is essential (%s)', async (essential) => {
  const ports = [{ port: 8096, essential }, { port: 81 }]
  const { wait, act, posts, requests } = await open(withRestart({ checks: ports }), { guest: { applications: ports } })
  act('application-die', { port: 8096 })
  await wait(15)
  expect(requests()).toEqual(essential ? ['reboot'] : [])
  expect(/CRITICAL.*still responds.*as essential/s.test(posts()[0])).toBe(!essential)
})

/** The application on port 8096 is dead for good, and has had its restart. The one on port 81 answers. */
async function openAfterFailedRestart(essential = true) {
  const ports = [8096, 81].map((port) => ({ port, essential }))
  const night = await open(withRestart({ checks: ports }), { guest: { applications: ports } })
  night.act('application-die', { port: 8096, survivesRestart: true })
  if (!essential) night.act('application-die', { port: 81 })
  await night.wait(30)
  expect([night.levels().filter((level) => level === 'CRITICAL'), night.requests()]).toEqual([['CRITICAL'], ['reboot']])
  const count = night.guestPosts().length
  return { ...night, laterPosts: () => night.guestPosts().slice(count) }
}

test.each([true, false])(
  'an application that a restart has not cured does not block the restart for another (essential: %s)',
  async (essential) => {
    const { wait, act, laterPosts, requests, daemon } = await openAfterFailedRestart(essential)
    const alerts = daemon().alerting
    for (const { id } of alerts.list({ status: 'firing', limit: 50 })) alerts.acknowledge(id, 'anna', '')
    act('application-die', { port: 81 })
    await wait(17)
    expect(requests()).toEqual(['reboot', 'reboot'])
    const expected = [
      expect.stringMatching(/WARNING.*will be restarted in five/s),
      expect.stringMatching(/RESOLVED.*port 81\) in minecraft \(103\) is responding again, after a restart/s),
    ]
    expect(laterPosts()).toEqual(expected)
    await wait(30)
    expect([laterPosts(), requests()]).toEqual([expected, ['reboot', 'reboot']])
  },
)

deepTest('an uncured application gets no second restart if the other one recovers by itself', async () => {
  const { wait, act, laterPosts, requests, daemon } = await openAfterFailedRestart()
  act('application-die', { port: 81 })
  await wait(7)
  act('application-revive', { port: 81 })
  await wait(30)
  expect(requests()).toEqual(['reboot'])
  expect(laterPosts()).toEqual([expect.stringContaining('WARNING'), expect.stringContaining('without a restart')])
  expect(daemon().state().guestApplications['main/qemu/103'].restart.stage).toBe('failed')
})

deepTest('a second application that its restart does not cure either rings, and gets no further one', async () => {
  const { wait, act, laterPosts, requests } = await openAfterFailedRestart()
  act('application-die', { port: 81, survivesRestart: true })
  await wait(60)
  expect(requests()).toEqual(['reboot', 'reboot'])
  expect(laterPosts()).toEqual([expect.stringContaining('WARNING'), expect.stringMatching(/CRITICAL.*not helped/s)])
})

deepTest('an application that dies just before the restart for another has had its restart too', async () => {
  const ports = [8096, 81].map((port) => ({ port, essential: true }))
  const { wait, act, guestPosts, requests } = await open(withRestart({ checks: ports }), {
    guest: { applications: ports },
  })
  act('application-die', { port: 8096, survivesRestart: true })
  await wait(6)
  act('application-die', { port: 81, survivesRestart: true })
  await wait(25)
  expect(requests()).toEqual(['reboot'])
  const rings = guestPosts().filter((text) => text.includes('CRITICAL'))
  expect(rings.at(-1)).toMatch(/port 81.*not helped/s)
  expect(guestPosts().join()).not.toContain('not being restarted')
})

deepTest('the ring for a second application gives its own reason against a restart', async () => {
  const { wait, act, laterPosts } = await openAfterFailedRestart()
  act('application-die', { port: 81, how: 503 })
  await wait(10)
  expect(laterPosts()).toEqual([expect.stringMatching(/CRITICAL.*not being restarted.*responded with 503/s)])
})

/** A console that was opened within the last hour would hold the ring too. */
const forgetConsole = ({ site }) =>
  site.atThisMoment(() => {
    const task = addTask(site.world, site.cluster, { node: 'pve1', type: 'vncproxy', id: '103', forMs: Infinity })
    task.startMs -= 90 * MINUTE
  })

test.each([
  ['responded with 503', ({ act }) => act('application-die', { how: 503 })],
  ['pending changes', ({ act }) => act('guest-pending', { devices: { usb0: 'host=1-2' } })],
  ['has failed too', ({ act }) => act('application-die', { guest: 'postgres' })],
  ['not been seen to respond', ({ act }) => act('guest-reboot')],
  ['no-recover', ({ act }) => act('guest-tags', { tags: ['no-recover'] })],
  ['others need it', ({ act }) => act('guest-tags', { tags: ['provides-storage.media'] })],
  ['could not be confirmed', ({ act }) => act('guest-addresses', { addresses: [] })],
  ['vncproxy task', forgetConsole],
  [
    'paused',
    ({ site }) => site.ask('pause', (daemon) => daemon.order({ order: 'pause', target: '*', by: 'anna', reason: '' })),
  ],
])('no restart is announced, and the ring says "%s"', async (reason, cause) => {
  const night = await open(RESTART)
  night.act('application-die', { survivesRestart: true })
  void cause(night)
  await night.wait(25)
  expect([night.posts(), night.requests()]).toEqual([
    [expect.stringMatching(new RegExp(`CRITICAL.*${reason}`, 's'))],
    [],
  ])
})

test.each([
  [`http://${ADDRESS}:8096/`, 'minecraft', ['reboot']],
  [`http://${OTHER_ADDRESS}/`, 'postgres', []],
])('the URL %s causes a restart only if it leads to the guest', async (url, guest, expected) => {
  const { wait, act, requests } = await open({ guests: [{ vmid: 103, restart: true, checks: [{ url }] }] })
  act('application-die', { guest })
  await wait(15)
  expect(requests()).toEqual(expected)
})

test.each([
  ['a pending change', ({ act }) => act('guest-pending', { devices: { usb0: 'host=1-2' } }), 'CRITICAL'],
  ['an answer', ({ act }) => act('application-revive'), 'RESOLVED'],
])('%s in the last seconds stops an announced restart', async (_, change, level) => {
  const night = await open(RESTART)
  night.act('application-die')
  await night.wait(9, () => night.posts().length > 0)
  await night.wait(4.9)
  change(night)
  await night.wait(10)
  expect([night.levels(), night.requests()]).toEqual([['WARNING', level], []])
})

deepTest.each([
  [3, ['WARNING', 'RESOLVED']],
  [10, ['WARNING', 'RESOLVED']],
])(
  'a watchdog that restarts %i minutes after a death measures it afresh, and restarts the guest',
  async (minutes, expected) => {
    const { site, wait, act, levels, requests } = await open(RESTART)
    act('application-die')
    await wait(minutes)
    site.watchdog.kill()
    await wait(6)
    expect(requests()).toEqual([])
    await wait(12)
    expect([levels(), requests()]).toEqual([expected, ['reboot']])
  },
)

test('the guest that runs the name server is not restarted', async () => {
  const { wait, act, posts, requests } = await open(RESTART, { guest: { addresses: ['192.0.2.53'] } })
  act('application-die')
  await wait(15)
  expect([posts(), requests()]).toEqual([[expect.stringMatching(/CRITICAL.*It runs the name server/s)], []])
})

test('a restart that cannot be recorded is not made', async () => {
  const { site, wait, act, requests } = await open(RESTART)
  act('application-die')
  await wait(11)
  site.watchdog.isDiskFull = true
  site.sockets.replace(Writer.prototype, 'checkWritable', () => failure('full', 'The disk is full.'))
  await wait(10)
  expect(requests()).toEqual([])
})

test.each(KINDS)(
  'a %s that powers off late is not killed, and is started without guests.restart',
  async (kind, fields) => {
    const options = { guest: { ...fields, shutdownMs: 25 * MINUTE }, sections: { guests: { restart: false } } }
    const { site, wait, act, requests, levels } = await open(RESTART, options)
    act('application-die')
    await wait(15)
    site.watchdog.kill()
    await wait(30)
    expect(requests()).toEqual(kind === 'VM' ? ['reboot', 'start'] : ['reboot', 'DELETE', 'start'])
    expect(levels()).toEqual(['WARNING', 'CRITICAL', 'RESOLVED'])
  },
)

test.each([
  ['from inside after the reboot', 0, 'guest-stop'],
  ['in Proxmox after the reboot has timed out', 25, 'guest-shutdown'],
])('a guest stays off if its owner stops it %s', async (_, shutdownMinutes, kind) => {
  const { wait, act, requests, guest } = await open(RESTART, { guest: { shutdownMs: shutdownMinutes * MINUTE } })
  act('application-die')
  await wait(25)
  act(kind)
  await wait(30)
  expect([requests(), guest.running]).toEqual([['reboot'], false])
})

test('a reboot that waits is stopped in a power failure, so that its lock does not block the plan', async () => {
  const { wait, act, requests } = await open(RESTART, {
    spec: { nodes: '1', upses: 'one' },
    guest: { shutdownMs: 25 * MINUTE },
  })
  act('application-die')
  await wait(14)
  act('mains-off')
  await wait(1.5)
  expect(requests()).toEqual(['reboot', 'DELETE'])
})

deepTest.each([
  ['the plan stops the node', { upses: 'one', timing: 'clock' }],
  ['the watchdog loses power too', { watchdog: 'guest' }],
])('a power failure just after a restart does not ring as if that had not helped, if %s', async (_, spec) => {
  const { wait, act, posts, requests } = await open(RESTART, { spec: { nodes: '1', ...spec }, guest: { onboot: true } })
  act('application-die')
  await wait(14, () => requests().includes('reboot'))
  act('mains-off')
  await wait(15)
  act('mains-on')
  await wait(2)
  await wait(18)
  expect(posts().join()).not.toContain('not helped')
  expect(posts().join()).toContain('is responding again')
})

deepTest('a restart gets its ten minutes again after a blackout that took the watchdog down too', async () => {
  const spec = { nodes: '1', watchdog: 'guest' }
  const { wait, act, posts, requests, daemon, guest } = await open(RESTART, { spec, guest: { onboot: true } })
  act('application-die', { survivesRestart: true })
  await wait(14, () => requests().includes('reboot'))
  act('mains-off')
  await wait(15)
  act('mains-on')
  await wait(2)
  await wait(3)
  expect(daemon().state().guestApplications[`main/${guest.id}`].restart.stage).toBe('sent')
  expect(await wait(15, () => posts().join().includes('not helped'))).toBe(true)
})

test('a restart that has not helped still rings once a power failure has interrupted it and is over', async () => {
  const { wait, act, posts, requests } = await open(RESTART, { spec: { nodes: '1', upses: 'one' } })
  act('application-die', { survivesRestart: true })
  await wait(14, () => requests().includes('reboot'))
  await wait(7)
  act('mains-off')
  await wait(2)
  act('mains-on')
  await wait(20, () => posts().join().includes('not helped'))
  expect(posts().at(-1)).toMatch(/CRITICAL.*has not helped/s)
})

deepTest.each([
  ['act', 'guest-restarting', 0],
  ['dry-run', 'guest-not-restarted', 1],
])('the decision in %s mode replays from a support file without names', async (mode, code, sparedCount) => {
  const createRecorder = (directory) => new Recorder({ folder: new RecordingFolder(directory), warn: assert.fail })
  const prepare = ({ watchdog }) => Object.assign(watchdog, { createRecorder })
  const checks = [{ port: 8096, name: 'holiday', path: '/pictures' }]
  const { wait, act, daemon, requests } = await open(withRestart({ checks }), { sections: { mode }, prepare })
  act('application-die')
  await wait(20)
  const nowMs = daemon().now().wallMs
  const text = String(await daemon().supportFile({ sinceMs: 0, untilMs: nowMs }))
  expect(text).not.toMatch(/holiday|pictures|minecraft|192\.0\.2\.203/)
  expect(parseSupportFile(JSON.parse(text)).file.decisions.map(replayDecision)).toMatchObject([
    { isSame: true, replayed: [{ code }] },
  ])
  expect(readDryRunHistory(daemon().events({ limit: 1000 }), nowMs).restarts).toHaveLength(sparedCount)
  expect(requests()).toHaveLength(1 - sparedCount)
})
