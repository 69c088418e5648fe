import { expect, test } from 'vitest'
import { alertingWithProblems, incident } from '../../../test/faces/alert-situation.ts'
import { HOUR, NOON } from '../../../test/faces/clock.ts'
import { healthyViews } from '../../../test/faces/cluster-situation.ts'
import { FakeCluster } from '../../../test/faces/fake-cluster.ts'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { healthySiteState, hostNow, POLICY, powerCyclingState, stripNow } from '../../../test/faces/situation.ts'
import { onBattery } from '../../../test/faces/ups-situation.ts'
import { night } from '../../../test/sim/power/story.ts'
import { ManualClock } from '../../../test/support/engine/manual-clock.ts'
import { FakeHaCluster } from '../../../test/support/engine/node-watchdog/ha-cluster.ts'
import { createTestRunner } from '../../../test/support/engine/runner.ts'
import { MemoryServiceJournal } from '../../../test/support/engine/service-journal.ts'
import type { Action } from '../../api/page.ts'
import type { Route } from '../../api/route.ts'
import { ROUTES, type RouteName } from '../../api/routes.ts'
import { handleOperatorRequest } from '../../core/orders/handle-order.ts'
import { Draft } from '../../core/state/draft.ts'
import type { OperatorRequest, State } from '../../core/state/types.ts'
import { addMs } from '../../core/time.ts'
import { createDisarmStore, DisarmService } from '../../engine/node-watchdog/disarm-service.ts'
import { buildPreview } from './preview.ts'

async function preview(action: Action, current = healthySiteState(), over: Partial<FakeDaemon> = {}) {
  const before = structuredClone(current)
  const daemon = Object.assign(new FakeDaemon(current), over)
  const found = await buildPreview(daemon, action)
  if (!found.ok) throw new Error(found.sentence)
  expect([daemon.orders, daemon.alerting?.asked, current]).toEqual([[], [], before])
  return found.value
}

function ordered(state: State, order: OperatorRequest): State {
  const draft = new Draft(state, NOON)
  handleOperatorRequest(draft, order)
  return draft.state
}

const cycle = (target: string) => ({ order: 'switch', goal: 'cycle', target, reason: 'test' }) as const
const dead = () =>
  healthySiteState({ liveHosts: { ...healthySiteState().liveHosts, pve2: hostNow('pve2', 'down', 8) } })

test.each(['pve2', 'strip/1'])(
  'the preview for a cycle of %s names what loses power, quotes the guards and requires typing the name',
  async (target) => {
    const { will, against, typeToConfirm, refused } = await preview(cycle(target))
    expect(will).toContain('Outlet strip/1 (pve2) is on, 61.0 W.')
    expect(will).toContain('pve2 is still responding. Cutting its power will stop everything that is running on it.')
    expect(against).toEqual(['pve2 responded 12 s ago.'])
    expect([typeToConfirm, refused]).toEqual(['pve2', undefined])
  },
)

test('the preview for a cut names the guests that would lose power, or says that they are unknown', async () => {
  const state = healthySiteState()
  const cluster = new FakeCluster(healthyViews())
  const hosts = state.policy.hosts.map((host) => ({ ...host, cluster: cluster.cluster }))
  const { will } = await preview(cycle('strip/1'), { ...state, policy: { ...POLICY, hosts } }, { watched: [cluster] })
  expect(will).toContainEqual(expect.stringMatching(/^\d+ running guests? will lose power without a shutdown: \w+ \(/))
  expect((await preview(cycle('pve2'))).will.join()).toContain('does not know whether guests run on pve2')
})

test('in dry-run the preview warns that a manual power cycle really cuts power', async () => {
  const { against } = await preview(cycle('pve2'), { ...dead(), policy: { ...POLICY, mode: 'dry-run' } })
  expect(against).toEqual(['Dry-run mode only blocks automatic actions. If you confirm, the power will really be cut.'])
})

test.each<[string, Action, State?]>([
  ['cycle-in-flight', cycle('pve2'), powerCyclingState()],
  ['protected-outlet', cycle('strip/4')],
  ['unmapped', cycle('nas')],
  ['unknown-host', { order: 'clear-lockout', host: 'gone' }],
  ['unknown-alert', { order: 'acknowledge', id: 9 }],
  ['invalid-matcher', { order: 'silence', matchers: ['host'], forMs: HOUR }],
  ['no-channel', { order: 'drill' }],
])('the preview predicts the refusal %s', async (code, action, state?: State) => {
  expect((await preview(action, state)).refused?.code).toBe(code)
})

test('a resume requires typing the name only if it would start a power cycle', async () => {
  const pause = { order: 'pause', target: '*', by: 'web:admin', reason: 'cables' } as const
  const resume = { order: 'resume', target: '*' } as const
  expect(await preview(resume, ordered(dead(), pause))).toMatchObject({
    typeToConfirm: 'pve2',
    against: [expect.stringContaining('a power cycle will start'), expect.stringContaining('guests')],
  })
  expect(await preview(resume, ordered(healthySiteState(), pause))).toMatchObject({
    typeToConfirm: undefined,
    against: [],
  })
})

test('the preview for turning on a host that another user turned off says who did and why', async () => {
  const off = ordered(healthySiteState(), {
    ...cycle('pve2'),
    goal: 'off',
    untilMs: 'release',
    protected: false,
    by: 'cli:root',
  })
  expect(await preview({ ...cycle('strip/1'), goal: 'on' }, off)).toMatchObject({
    against: ['pve2: off until further notice (requested by cli:root: test)'],
  })
})

test('the basis of a preview is stable over time, but changes if a reload moves the host or the host comes back', async () => {
  const basis = async (state: State, clock = NOON) => (await preview(cycle('pve2'), state, { clock })).basis
  const hosts = POLICY.hosts.map((host) =>
    host.name === 'pve2' ? { ...host, levels: [[{ device: 'strip', outlet: '3' }]] } : host,
  )
  expect(await basis(healthySiteState(), addMs(NOON, 5_000))).toBe(await basis(healthySiteState()))
  expect(await basis(healthySiteState({ policy: { ...POLICY, hosts } }))).not.toBe(await basis(healthySiteState()))
  expect(await basis(dead())).not.toBe(await basis(healthySiteState()))
})

function everything() {
  const clock = new ManualClock()
  const ha = new FakeHaCluster(clock)
  const journal = new MemoryServiceJournal()
  const store = createDisarmStore(journal)
  const watchdogs = new DisarmService({
    clock,
    store,
    actions: createTestRunner({ clock, watches: () => [ha] }),
    watches: () => [ha],
    shells: () => [],
    state: () => journal.state(),
    report() {},
    reportRearmOverdue() {},
  })
  const silenced = [{ id: 3, matchers: ['a=b'], startsMs: 0, endsMs: NOON.wallMs + HOUR, by: 'cli:root', comment: '' }]
  return { watchdogs, alerting: Object.assign(alertingWithProblems(), { incidents: [incident(3)], silenced }) }
}
const ups = onBattery(healthySiteState()).policy.ups?.units[0]?.name ?? ''

test.each<[RouteName, Action, string]>([
  ['orders', { order: 'maintenance', host: 'pve1', forMs: HOUR, reason: 'fan' }, 'in maintenance for 1 h'],
  ['acknowledge', { order: 'acknowledge', id: 3 }, 'escalations for “pve2 is down”'],
  ['silence', { order: 'silence', matchers: ['host=pve2'], forMs: HOUR }, '1 firing alert: pve2 is down'],
  ['endSilence', { order: 'end-silence', id: 3 }, 'a=b (created by cli:root)'],
  ['drill', { order: 'drill' }, 'test alert'],
  ['disarmNodeWatchdog', { order: 'disarm', node: 'pve1', forMs: HOUR }, 'disarmed for 1 h'],
  ['armNodeWatchdog', { order: 'arm', node: 'pve1' }, 'will be re-armed'],
  ['rehearseUps', { order: 'rehearse' }, 'Nothing will be shut down'],
  ['upsForce', { order: 'force-shutdown', ups }, 'even on mains'],
])('the preview for %s changes nothing, and returns a request that the route accepts', async (name, action, words) => {
  const parts = everything()
  const { will, refused, call } = await preview(action, onBattery(healthySiteState()), parts)
  const { path, body }: Route = ROUTES[name]
  expect(will.join(' ')).toContain(words)
  expect([refused, parts.watchdogs.rows()]).toEqual([undefined, []])
  expect(call.path).toBe(path.replace(':id', '3').replace(':node', 'pve1'))
  const signed = name === 'drill' || name === 'upsForce' ? call.body : { ...call.body, by: 'web:admin' }
  expect(body?.safeParse(signed).error).toBeUndefined()
})

test('the preview for disarming shows the same refusal as the real request', async () => {
  const parts = everything()
  const { refused } = await preview({ order: 'disarm', node: 'pve1' }, healthySiteState(), parts)
  expect(await parts.watchdogs.disarm({ node: 'pve1', by: 'a', mode: 'freeze', acceptsQuorumLoss: false })).toEqual({
    ok: false,
    ...refused,
  })
})

test('a postponement says when the stage will begin, and a pause says that it does not stop it', async () => {
  const site = night()
  site.world.mains(false)
  site.run(120)
  const during = (action: Action) => preview(action, site.state, { clock: site.now() })
  expect(await during({ order: 'postpone', forMs: 600_000 })).toMatchObject({
    will: [
      expect.stringMatching(/^Stage secondaries will begin in 13 min.*, 10 min later than planned/),
      'Stage last will begin in about 17 min, 4 min later than planned: pve1 shuts down.',
    ],
    call: { path: ROUTES.orders.path, body: { order: 'postpone', forMs: 600_000 } },
  })
  const pause = { order: 'pause', target: '*', reason: 'test' } as const
  expect((await during(pause)).against).toEqual([
    expect.stringContaining('does not prevent hosts from being shut down'),
  ])
  expect((await preview({ order: 'postpone', forMs: 600_000 })).refused?.code).toBe('no-power-failure')
})

test('the last reading of an outlet is not given as current while its device is not responding', async () => {
  const current = healthySiteState({ liveDevices: { strip: stripNow({ reachable: false }) } })
  const [outlet] = (await preview(cycle('pve2'), current)).will
  expect(outlet).toMatch(/^Outlet strip\/.* was on when its device last responded\.$/)
})
