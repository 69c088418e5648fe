import { expect, test } from 'vitest'
import { alertingWithProblems, incident } from '../../../test/faces/alert-situation.ts'
import { ago, HOUR, MINUTE, NOON } from '../../../test/faces/clock.ts'
import { healthyViews, nodeDownViews } from '../../../test/faces/cluster-situation.ts'
import { FakeAlerting } from '../../../test/faces/fake-alerting.ts'
import { FakeCluster } from '../../../test/faces/fake-cluster.ts'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { healthySiteState, hostNow, POLICY, powerCyclingState, stripNow } from '../../../test/faces/situation.ts'
import { night } from '../../../test/sim/power/story.ts'
import { buildClusterViews, guest } from '../../../test/support/core/cluster/lab.ts'
import { silenceRequest } from '../../api/alerts.ts'
import type { Incident } from '../../core/alert-catalog/types.ts'
import { matches, parseMatcher } from '../../core/alerts/routing/matchers.ts'
import { decide } from '../../core/decide.ts'
import type { LiveHostState } from '../../core/state/types.ts'
import { addMs } from '../../core/time.ts'
import { MAX_PAGE_ALERTS } from '../views/headline.ts'
import { createOverviewBuilder } from './overview.ts'

const look = (over: Partial<FakeDaemon> = {}) => createOverviewBuilder(Object.assign(new FakeDaemon(), over))()
const firing = (...incidents: Incident[]) => ({
  alerting: Object.assign(new FakeAlerting(), { incidents, known: { firing: { info: incidents.length } } }),
})
const pve2 = (now: LiveHostState) => ({
  current: healthySiteState({ liveHosts: { ...healthySiteState().liveHosts, pve2: now } }),
})

function inMaintenance() {
  const order = { order: 'maintenance', host: 'pve2', forMs: HOUR, by: 'web:admin', reason: 'fan' } as const
  const { requests } = decide(healthySiteState(), { kind: 'operator', order }, NOON).state
  return { ...pve2(hostNow('pve2', 'down', 5)).current, requests }
}

test.each<[string, Partial<FakeDaemon>, string, string]>([
  ['a healthy site', {}, 'ok', 'All 5 hosts are up.'],
  ['a missed round', pve2(hostNow('pve2', 'up', 1)), 'ok', 'All 5 hosts are up.'],
  [
    'a dead host that is being power-cycled',
    { current: powerCyclingState(), ...firing(incident(1, { severity: 'warning' })) },
    'warning',
    'pve2 is down.',
  ],
  [
    'an alert that rings while a host is being power-cycled',
    { current: powerCyclingState(), ...firing(incident(1, { annotations: { summary: 'Disk full' } })) },
    'critical',
    'Disk full.',
  ],
  ['a host in maintenance that is down', { current: inMaintenance() }, 'info', 'pve2 is in maintenance.'],
  ['an alert from outside', firing(incident(1, { annotations: { summary: 'Disk full' } })), 'critical', 'Disk full.'],
  [
    'a silenced alert',
    firing(incident(1, { muted: { by: 'silence', id: 1, sinceMs: 0 } })),
    'ok',
    'All 5 hosts are up.',
  ],
  [
    'lost rounds',
    { current: powerCyclingState(), wrong: { live: false, reasons: ['A round was lost.'] } },
    'critical',
    'The watchdog is unhealthy. A round was lost.',
  ],
  [
    'the first round',
    { current: healthySiteState({ liveHosts: {} }), wrong: { ready: false } },
    'unknown',
    'Waiting for the first probe results.',
  ],
])('the headline for %s has the right tone and text', async (_, situation, tone, sentence) => {
  expect((await look(situation)).headline).toMatchObject({ tone, sentence })
})

test.each([
  ['Disk full: 2 GB are left.', '2 GB are left.'],
  ['Disk full.', ''],
  ['Disk fullness is rising.', 'Disk fullness is rising.'],
])('the text "%s" does not repeat the title of its problem', async (description, detail) => {
  const { problems } = await look(firing(incident(1, { annotations: { summary: 'Disk full', description } })))
  expect(problems).toMatchObject([{ title: 'Disk full', detail }])
})

test('a host that is down does not list its offline node as a consequence', async () => {
  const own = (id: number, alertname: string) =>
    incident(id, {
      fingerprint: alertname,
      labels: { alertname, cluster: 'home', node: 'pve2' },
      annotations: { summary: alertname },
    })
  const { problems } = await look({
    current: powerCyclingState(),
    ...firing(own(1, 'PveNodeOffline'), own(2, 'PveHaFence')),
  })
  expect(problems).toMatchObject([{ title: 'pve2 is down', consequences: [{ sentence: 'PveHaFence' }] }])
})

test('a host in a power cycle comes first, and its problem says when it will be back', async () => {
  const at = addMs(NOON, MINUTE)
  const { headline, problems, hosts, devices } = await look({
    current: powerCyclingState(),
    nextSteps: { pve2: { sentence: 'On.', at } },
  })
  expect(problems).toMatchObject([{ id: headline.problem, doing: 'Power-cycling it (2 of 5)', due: { what: 'back' } }])
  expect(hosts[0]).toMatchObject({ id: 'pve2', tone: 'critical', watts: 0, next: { due: at.wallMs } })
  expect(devices[0]?.outlets.map(({ host }) => host)).toEqual(['pve1', 'pve2', 'pve3', undefined, undefined, 'pve4'])
  expect(devices[0]?.outlets[1]).toMatchObject({ target: 'strip/1', state: 'off' })
})

test.each([
  ['dry-run', { order: 'switch', target: 'pve2', goal: 'cycle' }],
  ['wedged', { order: 'switch', target: 'pve2', goal: 'cycle' }],
  ['switched-off-by-operator', { order: 'switch', target: 'pve2', goal: 'on' }],
  ['cycle-limit', { order: 'clear-lockout', host: 'pve2' }],
  ['paused', { order: 'resume', target: '*' }],
] as const)(
  'the problem of a dead host that is held by %s offers a button instead of a command',
  async (code, remedy) => {
    const { problems } = await look(pve2({ ...hostNow('pve2', 'down', 5), refusals: [{ code, sentence: '' }] }))
    expect(problems).toMatchObject([{ remedy, action: expect.stringMatching(/button\.$/) }])
  },
)

test.each([
  ['ProxmoxRecoveryHeld', 'paused', { order: 'resume', target: '*' }, /by hand, or use the “Resume” button\.$/],
  ['ProxmoxMaxPowerCycles', 'cycle-limit', { order: 'clear-lockout', host: 'pve2' }, /fixed, use the “Clear lockout”/],
] as const)('the advice of %s has its button, whatever text was stored', async (alertname, code, remedy, action) => {
  const annotations = { summary: 'pve2 is blocked', description: 'An earlier wording.' }
  const { problems } = await look({
    ...pve2({ ...hostNow('pve2', 'down', 5), refusals: [{ code, sentence: '' }] }),
    ...firing(incident(1, { source: 'own', labels: { alertname, host: 'pve2' }, annotations })),
  })
  expect(problems).toMatchObject([{ remedy, action: expect.stringMatching(action) }])
})

test('a host that is down for maintenance is shown calmly, with the action that ends the maintenance', async () => {
  const { hosts, problems } = await look({ current: inMaintenance() })
  expect(hosts[0]).toMatchObject({ id: 'pve2', state: 'offline', tone: 'info' })
  expect(problems).toMatchObject([{ tone: 'info', remedy: { order: 'maintenance-end', host: 'pve2' } }])
})

test('a missed round and an unreachable strip are shown in their rows before they are problems', async () => {
  expect((await look(pve2(hostNow('pve2', 'up', 1)))).hosts[0]).toMatchObject({ state: 'no reply', tone: 'warning' })
  const current = healthySiteState({ liveDevices: { strip: stripNow({ reachable: false }) } })
  expect((await look({ current })).devices[0]).toMatchObject({ tone: 'warning', stale: true })
})

test('a power failure leads, and the hosts that its plan shut down are not shown as failed', async () => {
  const site = night()
  site.world.mains(false)
  site.run(30 * 60)
  const { headline, hosts } = await look({ current: site.state, clock: site.now() })
  expect(headline).toMatchObject({ problem: 'power', sentence: 'Power failure: running on battery.' })
  expect(new Set(hosts.filter(({ verdict }) => verdict === 'down').map(({ tone }) => tone))).toEqual(new Set(['info']))
})

test('acknowledging an alert changes its problem at once, although the state is cached', async () => {
  const { alerting } = firing(incident(1, { annotations: { summary: 'Disk full' } }))
  const overview = createOverviewBuilder(Object.assign(new FakeDaemon(), { alerting }))
  expect((await overview()).problems[0]?.acknowledgedBy).toBeUndefined()
  alerting.incidents = alerting.incidents.map((each) => ({ ...each, acknowledged: { by: 'anna', atMs: 0 } }))
  expect((await overview()).problems[0]?.acknowledgedBy).toBe('anna')
})

test('a node shows its own uptime, its load and its pending updates', async () => {
  const views = healthyViews()
  const own = views.views.pve1?.own
  const { hosts, pendingUpdates } = await look({ watched: [new FakeCluster(views)] })
  expect(hosts.find(({ id }) => id === 'pve1')).toMatchObject({
    since: own!.at.wallMs - own!.value.uptimeS * 1000,
    node: { cpuRatio: 0.1 },
  })
  expect(['pve2', 'pve3'].map((name) => hosts.find(({ id }) => id === name)?.node?.fencing)).toEqual(['armed', 'idle'])
  // The token may not list the updates of pve3, which must not be shown as up to date.
  expect(pendingUpdates).toEqual([
    { node: 'pve1', packages: 1, needsReboot: false },
    { node: 'pve2', packages: 1, needsReboot: true },
  ])
})

test('the mode is armed, paused or dry-run, and a pause includes the action that ends it', async () => {
  const order = { order: 'pause', target: '*', by: 'web:admin', reason: 'cables' } as const
  const paused = decide(healthySiteState(), { kind: 'operator', order }, NOON).state
  expect((await look()).mode).toMatchObject({ state: 'armed', resumable: false })
  expect(await look({ current: paused })).toMatchObject({
    mode: { state: 'paused', resumable: true },
    headline: { tone: 'ok' },
    problems: [{ planned: true, remedy: { order: 'resume', target: '*' } }],
    requests: [],
  })
  expect((await look({ current: { ...paused, policy: { ...POLICY, mode: 'dry-run' } } })).mode.state).toBe('dry-run')
})

test('a failing channel, a missing channel and broken alerting are each reported', async () => {
  expect((await look({ alerting: alertingWithProblems() })).undelivered[0]?.sentence).toMatch(
    /^Channel \S+ has been failing for/,
  )
  expect((await look()).undelivered[0]?.sentence).toBe('No notification channel is configured.')
  const alerting = new FakeAlerting()
  alerting.status = () => {
    throw new Error('broken')
  }
  expect(await look({ alerting })).toMatchObject({ undelivered: [{ tone: 'critical' }], hosts: { length: 5 } })
})

test('a cluster shows its quorum margin, and its hosts name their nodes', async () => {
  const healthy = await look({ watched: [new FakeCluster(healthyViews())] })
  expect(healthy.clusters[0]?.quorum).toMatchObject({
    tone: 'ok',
    margin: 'survives 2 more failures',
    sentence: expect.stringContaining('survives 2 more failures'),
  })
  expect(healthy.hosts.find(({ id }) => id === 'pve1')?.node?.name).toBe('pve1')
  const hurt = await look({ watched: [new FakeCluster(nodeDownViews())] })
  expect(hurt.clusters[0]).toMatchObject({
    qdevice: { sentence: 'connected' },
    ha: { sentence: expect.stringContaining('vm:100 on pve1 is in state error') },
    storages: [{ sentence: '34 of 252 GiB' }, { usedRatio: 0.13 }, { name: 'local on pve3', tone: 'unknown' }],
  })
  expect(hurt.clusters[0]).toMatchObject({ tone: 'critical', quorum: { tone: 'warning' } })
})

test('ages stay true when the wall clock is set, and rounds that have stopped are marked stale', async () => {
  const clock = { ...NOON, wallMs: NOON.wallMs + 5 * HOUR }
  const { hosts, watchdog } = await look({ clock, current: powerCyclingState() })
  expect(hosts[0]?.since).toBe(clock.wallMs - 2 * MINUTE)
  expect(watchdog.stale).toBe(false)
  expect((await look({ wrong: { lastRoundAt: ago(HOUR) } })).watchdog.stale).toBe(true)
})

test('the passing of time changes no row, and an unchanged state is served from the cache', async () => {
  const daemon = new FakeDaemon()
  const overview = createOverviewBuilder(daemon)
  const first = await overview()
  expect((await overview()).hosts).toBe(first.hosts)
  daemon.clock = addMs(NOON, 7_321)
  expect((await overview()).hosts).not.toBe(first.hosts)
  expect(await overview()).toEqual(first)
})

test('the matchers of an alert with awkward labels make a valid silence that matches it', async () => {
  const labels = { alertname: '<b>"x"</b>', path: 'C:\\new\nline', 'odd name': 'x', long: 'x'.repeat(2_000), tab: '\t' }
  const matchers = (await look(firing(incident(1, { labels })))).alerts[0]?.matchers ?? []
  expect(silenceRequest.safeParse({ by: 'a', matchers, forMs: HOUR }).success).toBe(true)
  expect(matchers.map(parseMatcher).map((each) => each.ok && matches(each.matcher, labels))).toEqual([true, true])
})

test('alerts beyond the limit are counted, and keep the headline from being green', async () => {
  const many = Array.from({ length: MAX_PAGE_ALERTS + 1 }, (_, index) => incident(index + 1, { severity: 'info' }))
  expect(await look(firing(...many))).toMatchObject({
    alerts: { length: MAX_PAGE_ALERTS },
    firing: many.length,
    headline: { tone: 'warning' },
  })
})

test('a guest that went down with its node is listed once, although it has an alert of its own', async () => {
  const labels = { alertname: 'PveGuestDown', cluster: 'home', node: 'pve2', guest: 'qemu/101' }
  const alert = incident(1, {
    source: 'own',
    labels,
    annotations: { summary: 'db1 (101) is down but should be running' },
    startsMs: NOON.wallMs,
  })
  const { problems } = await look({
    ...pve2(hostNow('pve2', 'down', 5)),
    watched: [new FakeCluster(healthyViews())],
    ...firing(alert),
  })
  const { alerts, consequences = [] } = problems.find(({ id }) => id === 'host/pve2') ?? {}
  expect([alerts, consequences.filter(({ sentence }) => sentence.includes('db1')).length]).toEqual([[1], 1])
})

test('a notice about several nodes does not offer to ignore just one of them', async () => {
  const notice = (id: number) =>
    incident(id, {
      source: 'own',
      severity: 'info',
      fingerprint: `notice-${id}`,
      labels: { alertname: 'PveUpdatesPending', cluster: 'home', node: `pve${id}` },
    })
  const offered = async (...ids: number[]) =>
    (await look(firing(...ids.map(notice)))).problems.map(({ subjectAlert }) => subjectAlert?.ignorable)
  expect([await offered(1), await offered(1, 2)]).toEqual([['node'], [undefined]])
})

test('overlapping requests share one overview', async () => {
  const build = createOverviewBuilder(Object.assign(new FakeDaemon(), { watched: [new FakeCluster(healthyViews())] }))
  const [first, second] = await Promise.all([build(), build()])
  expect(second.hosts).toBe(first.hosts)
})

test('the headline calls an unreadable guest unknown, and is not green', async () => {
  const guests = [guest(100, 'pve1'), guest(101, 'pve2', { status: 'unknown' })]
  const { headline } = await look({ watched: [new FakeCluster(buildClusterViews({ guests, now: NOON }))] })
  expect(headline).toMatchObject({
    tone: 'unknown',
    sentence:
      '5 hosts and 1 of 2 guests are up. The state of 1 guest is unknown, because the watchdog has no recent status from Proxmox.',
  })
})
