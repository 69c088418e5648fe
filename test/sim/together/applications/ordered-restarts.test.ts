import { assert, expect, test, vi } from 'vitest'
import { ROUTES } from '../../../../src/api/routes.ts'
import { parseSupportFile } from '../../../../src/api/support-file.ts'
import { Recorder } from '../../../../src/app/support/recorder.ts'
import { getDependencies, listServices } from '../../../../src/core/dependencies/queries.ts'
import { failure } from '../../../../src/core/result.ts'
import { replayDecision } from '../../../../src/core/support/replay.ts'
import { createSocketApp } from '../../../../src/http/apps.ts'
import { createMetrics } from '../../../../src/http/metrics/metrics.ts'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { loadPastProblems } from '../../../../src/http/page/past-problems.ts'
import { buildPreview } from '../../../../src/http/page/preview.ts'
import { addTask } from '../../../../src/lab/world/cluster/tasks.ts'
import { RecordingFolder } from '../../../../src/store/recordings.ts'
import { Writer } from '../../../../src/store/writer.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { AS_CONTAINER } from '../guest-night.ts'
import { countWords, MAX_RING_WORDS } from '../sites/arrivals.ts'
import { CHECKED, open } from './night.ts'

const WATCHED = { guests: [CHECKED] }

/** Opens a site on which the application of guest 103 has just been reported. */
async function openOutage(applications = WATCHED, options = {}, death = {}) {
  const night = await open(applications, options)
  const { site, wait, act, posts, guest, daemon } = night
  act('application-die', death)
  await wait(9, () => posts().length > 0)
  const target = { cluster: 'main', guest: guest.id }
  async function ask(question) {
    const answers = []
    void site.ask('a restart', question).then((answer) => answers.push(answer))
    await wait(1, () => answers.length > 0)
    return answers[0]
  }
  async function post() {
    const metrics = createMetrics(daemon())
    const app = createSocketApp({ daemon: daemon(), metrics, closeSignal: new AbortController().signal })
    const body = JSON.stringify({ ...target, by: 'anna' })
    const response = await app.request(ROUTES.restartGuest.path, { method: 'POST', body })
    metrics.close()
    return response.json()
  }
  return {
    ...night,
    ask,
    order: () => ask(post),
    orderTwice: () => ask(() => Promise.all([post(), post()])),
    preview: async () => (await ask(() => buildPreview(daemon(), { order: 'restart-guest', ...target }))).value,
    readCard: async () => (await createOverviewBuilder(daemon())()).problems.find(({ restarts }) => restarts),
  }
}

test('the backup of other guests does not refuse an order, but that of its own guest does', async () => {
  const { site, act, wait, order, requests } = await openOutage()
  site.atThisMoment(() =>
    addTask(site.world, site.cluster, { node: 'pve1', type: 'vzdump', id: '', forMs: 60 * MINUTE }),
  )
  act('guest-lock', { lock: 'backup' })
  await wait(1)
  expect((await order()).code).toBe('locked')
  act('guest-unlock')
  await wait(1)
  expect([(await order()).code, requests().length]).toEqual(['restarting', 1])
})

test('an order needs no consent, reboots once even if it is sent twice, and is not announced', async () => {
  const { wait, orderTwice, preview, readCard, levels, requests } = await openOutage(WATCHED, { guest: AS_CONTAINER })
  expect((await readCard()).restarts).toMatchObject([{ order: 'restart-guest', name: 'minecraft (103)' }])
  expect([await preview(), requests()]).toMatchObject([{ against: [], refused: undefined }, []])
  expect((await orderTwice()).map(({ code }) => code).sort()).toEqual(['in-progress', 'restarting'])
  expect(await readCard()).toMatchObject({ restarts: [], detail: expect.stringContaining('is being restarted') })
  await wait(7)
  expect([levels(), requests()]).toEqual([['CRITICAL', 'RESOLVED'], ['reboot']])
})

deepTest('an order replaces an announced restart, and does not count as a repair by the watchdog', async () => {
  const night = await openOutage({ guests: [{ ...CHECKED, restart: true }] })
  const { wait, ask, order, preview, levels, requests } = night
  expect((await preview()).will[0]).toContain('instead of at the announced time')
  await order()
  expect(requests()).toEqual(['reboot'])
  await wait(8)
  expect([levels(), requests()]).toEqual([['WARNING', 'RESOLVED'], ['reboot']])
  expect(await ask(loadPastProblems)).toMatchObject({
    problems: [{ repair: 'fixed at your request' }],
    repaired: 'In 30 days, the watchdog fixed 1 problem at your request.',
  })
})

test('an ordered restart that does not help rings again, and can be ordered again', async () => {
  const { site, wait, order, posts, requests } = await openOutage(WATCHED, {}, { survivesRestart: true })
  await order()
  await wait(2)
  site.watchdog.kill()
  await wait(13)
  expect(posts().slice(1)).toEqual([expect.stringMatching(/CRITICAL.*restart of the guest has not helped/s)])
  expect([(await order()).code, requests()]).toEqual(['restarting', ['reboot', 'reboot']])
})

deepTest('with `ring: critical`, an ordered restart that does not help gets a post too', async () => {
  const { wait, order, posts } = await openOutage(WATCHED, { alerts: { ring: 'critical' } }, { survivesRestart: true })
  await order()
  await wait(14)
  expect(posts().slice(1)).toEqual([expect.stringMatching(/CRITICAL.*restart of the guest has not helped/s)])
})

test('an ordered restart has not helped if it cures only the application that died last', async () => {
  const checks = [{ port: 8096 }, { port: 81 }, { port: 82 }]
  const { wait, act, order, posts } = await openOutage(
    { guests: [{ vmid: 103, checks }] },
    { guest: { applications: checks } },
    { port: 8096, survivesRestart: true },
  )
  await wait(15)
  act('application-die', { port: 81 })
  await wait(8)
  await order()
  await wait(12)
  expect(posts().at(-1)).toMatch(/CRITICAL.*8096.*restart of the guest has not helped/s)
})

deepTest('a card about two guests names the one that is left to restart, and their ring is short', async () => {
  const name = 'Home Assistant'
  const applications = [{ port: 8096 }, { port: 81 }]
  const guests = [
    { vmid: 103, restart: true, checks: [{ port: 8096, name }, { port: 81 }] },
    { vmid: 101, checks: [{ port: 80, name }] },
  ]
  const { site, wait, act, posts, daemon } = await open({ guests }, { guest: { applications } })
  act('application-die', { port: 8096 })
  site.act({ kind: 'application-die', guest: 'qemu/101' })
  await wait(9)
  expect(posts()[0]).toMatch(/postgres.*as essential/s)
  expect(countWords(posts()[0])).toBeLessThanOrEqual(MAX_RING_WORDS)
  void site.ask('a restart', (each) =>
    each.applicationChoices().restart({ cluster: 'main', guest: 'qemu/103', by: 'anna' }),
  )
  await wait(0.5)
  const { problems } = await createOverviewBuilder(daemon())()
  expect(problems).toMatchObject([{ restarts: [{ name: 'postgres (101)' }], hasSeveralGuests: true }])
})

test('a guest that powers off late after an order is started again, even in dry-run mode and with no-recover', async () => {
  const guest = { shutdownMs: 12 * MINUTE, tags: ['no-recover'] }
  const sections = { mode: 'dry-run', guests: { restart: false } }
  const { wait, order, requests, guestPosts } = await openOutage(WATCHED, { guest, sections })
  await order()
  await wait(16)
  expect(requests()).toEqual(['reboot', 'start'])
  expect(guestPosts().join()).not.toContain('will not start it')
})

test.each([
  ['pause', { order: 'pause', target: '*' }],
  ['maintenance', { order: 'maintenance', host: 'pve1' }],
])('a %s holds the late start after an ordered restart has failed, and a post says so', async (_, hold) => {
  const { wait, ask, order, requests, guestPosts } = await openOutage(WATCHED, { guest: { shutdownMs: 12 * MINUTE } })
  await order()
  await wait(11)
  await ask((daemon) => daemon.order({ ...hold, forMs: 60 * MINUTE, reason: 'repair', by: 'anna' }))
  await wait(6)
  expect(requests()).toEqual(['reboot'])
  expect(guestPosts().at(-1)).toMatch(/minecraft \(103\) is still down/)
})

deepTest('the dialog warns of each harm, and neither those nor dry-run mode refuse the order', async () => {
  const checks = [{ port: 8096 }, { port: 81 }]
  const guest = { applications: checks, addresses: ['192.0.2.53'], tags: ['provides-proxy', 'no-recover'] }
  const { act, order, preview, requests } = await openOutage(
    { guests: [{ vmid: 103, checks }] },
    { guest, sections: { mode: 'dry-run' } },
    { port: 8096, how: 503 },
  )
  act('guest-pending', { devices: { usb0: 'host=1-2' } })
  expect((await preview()).against).toEqual(
    [
      /pending changes/,
      /503 from port 8096/,
      /the name server/,
      /provides-proxy/,
      /responds: .*port 81/,
      /Dry-run/,
    ].map((pattern) => expect.stringMatching(pattern)),
  )
  expect([(await order()).code, requests()]).toEqual(['restarting', ['reboot']])
})

test('an order is refused in a power failure, if it cannot be recorded, and once the application is back', async () => {
  const { site, wait, act, order, requests, daemon } = await openOutage(WATCHED, { spec: { nodes: '1', upses: 'one' } })
  act('mains-off')
  await wait(0.3)
  expect((await order()).code).toBe('power-failure')
  // The runner would refuse too, but only after the restart had been recorded.
  expect(daemon().state().guestApplications['main/qemu/103'].restarts).toEqual([])
  act('mains-on')
  await wait(3)
  site.watchdog.isDiskFull = true
  site.sockets.replace(Writer.prototype, 'checkWritable', () => failure('full', 'The disk is full.'))
  expect((await order()).code).toBe('store-unavailable')
  act('application-revive')
  await wait(3)
  expect([(await order()).code, requests()]).toEqual(['wrong-state', []])
})

test('the final check refuses an order for what has happened since the last poll', async () => {
  const { site, wait, guest, order, requests } = await openOutage()
  guest.lock = 'snapshot'
  expect((await order()).code).toBe('locked')
  guest.lock = undefined
  await wait(1)
  site.atThisMoment(() =>
    addTask(site.world, site.cluster, { node: 'pve1', type: 'vncproxy', id: '103', forMs: MINUTE }),
  )
  expect(await order()).toMatchObject({ code: 'task', sentence: expect.stringContaining('console is open') })
  await wait(2)
  site.atThisMoment(() =>
    addTask(site.world, site.cluster, { node: 'pve1', type: 'qmconfig', id: '103', forMs: MINUTE }),
  )
  expect((await order()).code).toBe('task')
  await wait(2)
  site.act({ kind: 'task-log-fail', host: 'pve1' })
  expect([(await order()).code, requests()]).toEqual(['last-look', []])
})

test('an order is refused without VM.PowerMgmt, while a storage is missing, and while the cluster cannot be read', async () => {
  const options = { spec: { nodes: '1', storage: 'nas', nasPower: 'mains' } }
  const { site, wait, daemon, order, requests } = await openOutage(WATCHED, options)
  const permissions = vi.spyOn(daemon().clusters()[0], 'permissions')
  permissions.mockResolvedValueOnce({ ok: true, value: { '/': ['VM.Audit'] } })
  expect((await order()).code).toBe('privilege')
  permissions.mockResolvedValueOnce(failure('timeout', 'pve1 did not respond.'))
  expect((await order()).code).toBe('last-look')
  site.act({ kind: 'hang', host: 'nas' })
  await wait(1)
  expect((await order()).code).toBe('storage')
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(1.5)
  permissions.mockResolvedValue({ ok: true, value: { '/': ['VM.PowerMgmt'] } })
  expect([(await order()).code, requests()]).toEqual(['cluster-unknown', []])
})

test('an order is refused for a paused VM, which cannot shut down', async () => {
  const { wait, act, order, requests } = await openOutage()
  act('guest-pause')
  await wait(0.5)
  expect([(await order()).code, requests()]).toEqual(['frozen', []])
})

test('an order is refused for the guest that runs the watchdog', async () => {
  const { site, wait, daemon, requests } = await open(WATCHED, { spec: { nodes: '1', watchdog: 'guest' } })
  const { guest } = listServices(getDependencies(daemon().state()), 'watchdog')[0].providers[0]
  const request = { cluster: 'main', guest: guest.id, by: 'anna' }
  const answer = site.ask('a restart', (each) => each.applicationChoices().restart(request))
  await wait(0.5)
  expect([(await answer).sentence, requests()]).toEqual([expect.stringContaining('It runs this watchdog.'), []])
})

test('of a pair, only the leader takes an order', async () => {
  const { site, wait, guest, requests } = await openOutage(WATCHED, { spec: { nodes: '1', watchdog: 'pair' } })
  const request = { cluster: 'main', guest: guest.id, by: 'anna' }
  const answers = site.watchdogs.map((watchdog) =>
    site.ask('a restart', (each) => each.applicationChoices().restart(request), watchdog),
  )
  await wait(0.5)
  const codes = (await Promise.all(answers)).map(({ code }) => code)
  expect([codes.sort(), requests()]).toEqual([['not-leader', 'restarting'], ['reboot']])
})

deepTest('an order and its refusal replay from a support file without names', async () => {
  const createRecorder = (directory) => new Recorder({ folder: new RecordingFolder(directory), warn: assert.fail })
  const prepare = ({ watchdog }) => Object.assign(watchdog, { createRecorder })
  const { order, daemon } = await openOutage(WATCHED, { prepare, sections: { mode: 'dry-run' } })
  await order()
  await order()
  const text = String(await daemon().supportFile({ sinceMs: 0, untilMs: daemon().now().wallMs }))
  expect(text).not.toMatch(/anna|minecraft/)
  expect(parseSupportFile(JSON.parse(text)).file.decisions.map(replayDecision)).toMatchObject([
    { isSame: true, replayed: [{ code: 'guest-restarting' }] },
    { isSame: true, replayed: [{ code: 'guest-not-restarted', guards: ['in-progress'] }] },
  ])
})
