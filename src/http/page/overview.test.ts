import { expect, test } from 'vitest'
import { alertingWithProblems, incident } from '../../../test/faces/alert-situation.ts'
import { ago, HOUR, MINUTE, NOON } from '../../../test/faces/clock.ts'
import { healthyViews, nodeDownViews } from '../../../test/faces/cluster-situation.ts'
import { FakeAlerting } from '../../../test/faces/fake-alerting.ts'
import { FakeCluster } from '../../../test/faces/fake-cluster.ts'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { healthySiteState, hostNow, POLICY, powerCyclingState, stripNow } from '../../../test/faces/situation.ts'
import { night } from '../../../test/sim/power/story.ts'
import { silenceRequest } from '../../api/alerts.ts'
import type { Incident } from '../../core/alert-catalog/types.ts'
import { matches, parseMatcher } from '../../core/alerts/routing/matchers.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import { decide } from '../../core/decide.ts'
import type { LiveHostState } from '../../core/state/types.ts'
import { later } from '../../core/time.ts'
import { createOverviewBuilder, MAX_PAGE_ALERTS } from './overview.ts'
import { guestRows } from './rows.ts'

const look = (over: Partial<FakeDaemon> = {}) => createOverviewBuilder(Object.assign(new FakeDaemon(), over))()
const firing = (...incidents: Incident[]) => ({
  alerting: Object.assign(new FakeAlerting(), { incidents, known: { firing: { info: incidents.length } } }),
})
const pve2 = (now: LiveHostState) => ({
  current: healthySiteState({ hostsNow: { ...healthySiteState().hostsNow, pve2: now } }),
})

test.each<[string, Partial<FakeDaemon>, string, string]>([
  [
    'a host that is back before its alert resolves',
    firing(incident(1, { labels: { alertname: 'ProxmoxHostDown' } })),
    'warning',
    'The alert “pve2 is down” has not resolved yet.',
  ],
  ['a healthy site', {}, 'ok', 'All 5 hosts are up.'],
  ['a missed round', pve2(hostNow('pve2', 'up', 1)), 'warning', 'pve2 is not responding.'],
  [
    'a dead host',
    { current: powerCyclingState(), ...firing(incident(1, { annotations: { summary: 'x' } })) },
    'critical',
    'pve2 is down.',
  ],
  [
    'a strip that is away',
    { current: healthySiteState({ devicesNow: { strip: stripNow({ reachable: false }) } }) },
    'warning',
    'Power device strip is not responding.',
  ],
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
    { current: healthySiteState({ hostsNow: {} }), wrong: { ready: false } },
    'unknown',
    'Waiting for the results of the first probe round.',
  ],
])('the headline for %s has the right tone and text', async (_, situation, tone, sentence) => {
  expect((await look(situation)).headline).toMatchObject({ tone, sentence })
})

test('a host in a power cycle comes first, and the headline says when it is turned on', async () => {
  const at = later(NOON, MINUTE)
  const { headline, hosts, devices } = await look({
    current: powerCyclingState(),
    nextSteps: { pve2: { sentence: 'On.', at } },
  })
  expect(headline.doing).toEqual({ sentence: expect.stringContaining('pve2 is being power-cycled'), due: at.wallMs })
  expect(hosts[0]).toMatchObject({ id: 'pve2', tone: 'critical', cycles: 2, watts: 0, next: { due: at.wallMs } })
  expect(devices[0]?.outlets.map(({ host }) => host)).toEqual(['pve1', 'pve2', 'pve3', undefined, undefined, 'pve4'])
  expect(devices[0]?.outlets[1]).toMatchObject({ target: 'strip/1', state: 'off' })
})

test('the headline for a dead host prefers a guard that does not clear on its own', async () => {
  const refusals = [
    { code: 'boot-grace', sentence: 'Booting.' },
    { code: 'paused', sentence: 'Paused.' },
  ] as const
  expect((await look(pve2({ ...hostNow('pve2', 'down', 5), refusals }))).headline.doing?.sentence).toBe(
    'No power cycle for now. Paused.',
  )
})

test('the headline says that the power failure plan controls the hosts that it shut down', async () => {
  const site = night()
  site.world.mains(false)
  site.run(30 * 60)
  expect((await look({ current: site.state, clock: site.now() })).headline.doing?.sentence).toMatch(
    /^The power failure plan/,
  )
})

test('the mode is armed, paused or dry-run, and a pause includes the action that ends it', async () => {
  const order = { order: 'pause', target: '*', by: 'web:admin', reason: 'cables' } as const
  const paused = decide(healthySiteState(), { kind: 'operator', order }, NOON).state
  expect((await look()).mode).toMatchObject({ state: 'armed', resumable: false })
  expect(await look({ current: paused })).toMatchObject({
    mode: { state: 'paused', resumable: true },
    requests: [{ end: { order: 'resume', target: '*' } }],
  })
  expect((await look({ current: { ...paused, policy: { ...POLICY, mode: 'dry-run' } } })).mode.state).toBe('dry-run')
})

test('a failing channel, a missing channel and broken alerting are each reported', async () => {
  expect((await look({ alerting: alertingWithProblems() })).undelivered[0]?.sentence).toMatch(
    /^Channel \S+ has been failing for/,
  )
  expect((await look()).undelivered[0]?.sentence).toBe('Nobody is notified, since no channel is configured.')
  const alerting = new FakeAlerting()
  alerting.status = () => {
    throw new Error('broken')
  }
  expect(await look({ alerting })).toMatchObject({ undelivered: [{ tone: 'critical' }], hosts: { length: 5 } })
})

test('a cluster shows its quorum margin, and its hosts name their nodes', async () => {
  const healthy = await look({ watched: [new FakeCluster(healthyViews())] })
  expect(healthy.clusters[0]?.quorum).toEqual({
    tone: 'ok',
    sentence: expect.stringContaining('survives 2 more failures'),
  })
  expect(healthy.hosts.find(({ id }) => id === 'pve1')?.node).toBe('pve1')
  const hurt = await look({ watched: [new FakeCluster(nodeDownViews())] })
  expect(hurt.clusters[0]).toMatchObject({
    qdevice: { sentence: 'connected' },
    ha: { sentence: expect.stringContaining('vm:100 on pve1 is error') },
    storages: [{ name: 'local on pve3', tone: 'unknown' }, { sentence: '34 of 252 GiB' }, { usedRatio: 0.13 }],
  })
  expect(hurt.clusters[0]).toMatchObject({ tone: 'critical', quorum: { tone: 'warning' } })
})

test('only stopped guests that should be running are listed as down', () => {
  const model = buildClusterModel(healthyViews(), NOON)
  const guests = model.guests.map((guest) => ({
    ...guest,
    row: { ...guest.row, haState: undefined },
    running: false,
    ha: undefined,
    onboot: guest.vmid === 100,
  }))
  expect(guestRows({ ...model, guests })).toMatchObject([{ id: 'home/qemu/100', node: 'pve1' }])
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
  daemon.clock = later(NOON, 7_321)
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
