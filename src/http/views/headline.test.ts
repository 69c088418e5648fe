import { expect, test } from 'vitest'
import { incident } from '../../../test/faces/alert-situation.ts'
import { ago, HOUR, MINUTE, NOON } from '../../../test/faces/clock.ts'
import { FakeAlerting } from '../../../test/faces/fake-alerting.ts'
import { FakeCluster } from '../../../test/faces/fake-cluster.ts'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { healthySiteState, hostNow, powerCyclingState } from '../../../test/faces/situation.ts'
import { buildClusterViews, guest } from '../../../test/support/core/cluster/lab.ts'
import type { Incident } from '../../core/alert-catalog/types.ts'
import type { LiveHostState } from '../../core/state/types.ts'
import { currentClusters } from './cluster-models.ts'
import { assessSite, MAX_PAGE_ALERTS } from './headline.ts'
import { buildStatusView } from './status.ts'

function assess(situation: Partial<FakeDaemon>) {
  const daemon = Object.assign(new FakeDaemon(), situation)
  return assessSite(daemon, buildStatusView(daemon, []), currentClusters(daemon))
}

const firing = (...incidents: Incident[]) => ({
  alerting: Object.assign(new FakeAlerting(), { incidents, known: { firing: { info: incidents.length } } }),
})
const fullDisk = (fields: Partial<Incident> = {}) =>
  incident(1, { source: 'generic', labels: { alertname: 'DiskFull' }, ...fields })
const pve2 = (now: LiveHostState) => ({
  current: healthySiteState({ liveHosts: { ...healthySiteState().liveHosts, pve2: now } }),
})
const cluster = (guests: ReturnType<typeof guest>[], now = NOON) => ({
  watched: [new FakeCluster(buildClusterViews({ guests, now }))],
})

const NOTICES = Array.from({ length: MAX_PAGE_ALERTS + 1 }, (_, index) => fullDisk({ id: index + 1, severity: 'info' }))
const HEALTHY = healthySiteState()
const ISOLATED = healthySiteState({ liveRound: { now: { ...HEALTHY.liveRound.now, isolatedSince: ago(MINUTE) } } })
const STARTING = { current: healthySiteState({ liveHosts: {} }), wrong: { ready: false } }
const SCANNING = { applicationChoices: () => ({ getFirstScan: () => ({ scannedGuests: 1, totalGuests: 2 }) }) as never }
const UNHEALTHY = { wrong: { live: false, reasons: ['A round was lost.'] } }

test.each<[string, string, Partial<FakeDaemon>]>([
  ['a healthy site', 'no', {}],
  ['one missed probe', 'no', pve2(hostNow('pve2', 'up', 1))],
  ['a host that is being power-cycled', 'no', { current: powerCyclingState() }],
  ['a notice', 'no', firing(fullDisk({ severity: 'info' }))],
  ['a silenced alert', 'no', firing(fullDisk({ muted: { by: 'silence', id: 1, sinceMs: 0 } }))],
  ['a warning that nothing will repair', 'later', firing(fullDisk({ severity: 'warning' }))],
  ['a critical alert', 'yes', firing(fullDisk())],
  ['an acknowledged alert', 'yes', firing(fullDisk({ acknowledged: { by: 'anna', atMs: NOON.wallMs, comment: '' } }))],
  [
    'a warning during a repair',
    'later',
    { current: powerCyclingState(), ...firing(fullDisk({ severity: 'warning' })) },
  ],
  ['an unhealthy watchdog', 'yes', UNHEALTHY],
  ['an isolated watchdog', 'yes', { current: ISOLATED }],
  ['a watchdog that has just started', 'unknown', STARTING],
  ['the first scan for applications', 'unknown', SCANNING],
  ['a start during a repair', 'unknown', { current: powerCyclingState(), wrong: { ready: false } }],
  ['a host whose verdict is pending', 'unknown', pve2(hostNow('pve2', 'up', 2))],
  ['a cluster that cannot be read', 'unknown', cluster([], ago(HOUR))],
  ['an unread cluster during a repair', 'unknown', { current: powerCyclingState(), ...cluster([], ago(HOUR)) }],
  [
    'an unreadable guest during a repair',
    'unknown',
    { current: powerCyclingState(), ...cluster([guest(100, 'pve1', { status: 'unknown' })]) },
  ],
  ['alerts that cannot be read', 'unknown', { alerting: undefined }],
  ['more alerts than are listed', 'unknown', firing(...NOTICES)],
])('for %s, needsOwner is "%s"', async (_, needsOwner, situation) => {
  expect((await assess(situation)).summary.needsOwner).toBe(needsOwner)
})

test('a reason to ring needs the owner, although a power failure that is handled has the headline', async () => {
  const daemon = Object.assign(new FakeDaemon(), firing(fullDisk()))
  const status = buildStatusView(daemon, [])
  const problems = status.problems.flatMap((problem) => [
    { ...problem, id: 'power', kind: 'power', status: 'handled', needsPerson: false, hasRingReason: false } as const,
    { ...problem, needsPerson: false, hasRingReason: true },
  ])
  const { headline, summary } = await assessSite(daemon, { ...status, problems }, [])
  expect([headline.tone, summary.needsOwner]).toEqual(['warning', 'yes'])
})

test('a red problem whose alerts are still pending neither calls the owner nor gives an all-clear', async () => {
  const daemon = Object.assign(new FakeDaemon(), firing(fullDisk()))
  const status = buildStatusView(daemon, [])
  const problems = status.problems.map((problem) => ({ ...problem, needsPerson: false, alerts: [] }))
  const { headline, summary } = await assessSite(daemon, { ...status, problems }, [])
  expect([headline.tone, summary.needsOwner]).toEqual(['critical', 'unknown'])
})

test('the summary has the numbers of the headline, without stopped guests and those that a tag silences', async () => {
  const { headline, summary } = await assess(
    cluster([
      guest(100, 'pve1'),
      guest(101, 'pve1', { status: 'unknown' }),
      guest(102, 'pve1', { status: 'stopped' }),
      guest(103, 'pve1', { tags: ['no-alert'] }),
    ]),
  )
  expect(headline.sentence).toBe(
    '5 hosts and 1 of 2 guests are up. The state of 1 guest is unknown, because the watchdog has no recent status from Proxmox.',
  )
  expect(summary).toEqual({
    needsOwner: 'unknown',
    hosts: { up: 5, down: 0, unknown: 0 },
    guests: { up: 1, down: 0, unknown: 1 },
    applications: { up: 0, down: 0, unknown: 0 },
  })
})

test.each<[string, Partial<FakeDaemon>]>([
  ['has just started', STARTING],
  ['is unhealthy', UNHEALTHY],
  ['is isolated', { current: ISOLATED }],
])('a watchdog that %s counts everything as unknown', async (_, situation) => {
  expect((await assess({ ...situation, ...cluster([guest(100, 'pve1')]) })).summary).toMatchObject({
    hosts: { up: 0, down: 0, unknown: 5 },
    guests: { up: 0, down: 0, unknown: 1 },
  })
})
