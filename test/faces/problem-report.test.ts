import { afterEach, beforeEach, expect, test } from 'vitest'
import type { AlertUpdate, Labels } from '../../src/core/alert-catalog/types.ts'
import type { EventCode } from '../../src/core/codes.ts'
import { MAX_PAST_PROBLEMS, readProblemsSince, readRecords } from '../../src/engine/alerting/problems/records.ts'
import { loadProblemReport } from '../../src/http/page/problem-report.ts'
import { AlertHarness, SkewableClock } from '../support/engine/alert-harness.ts'
import { alertUpdate, channelPolicy, receiverPolicy } from '../support/engine/alert-samples.ts'
import { HOUR, MINUTE, NOON } from './clock.ts'
import { healthyViews } from './cluster-situation.ts'
import { FakeCluster } from './fake-cluster.ts'
import { FakeDaemon } from './fake-daemon.ts'
import { hostNow } from './situation.ts'

let daemon: FakeDaemon
let bench: AlertHarness

beforeEach(async () => {
  const clock = new SkewableClock()
  clock.wallClockOffsetMs = NOON.wallMs - clock.now().wallMs
  bench = new AlertHarness({
    clock,
    site: () => ({ state: daemon.current, now: clock.now(), clusters: [] }),
    policy: { channels: [channelPolicy('mail')], receivers: [receiverPolicy('all', { chain: [['mail']] })] },
  })
  daemon = Object.assign(new FakeDaemon(), { alerting: bench.path, now: () => clock.now() })
  await bench.start()
})
afterEach(() => bench.stop())

const own = (name: string, summary: string, labels: Labels) =>
  alertUpdate(name, { labels: { cluster: 'home', ...labels }, annotations: { summary }, startsMs: bench.wallMs })
const resolve = (...alerts: AlertUpdate[]) =>
  bench.submitAlerts(...alerts.map((alert) => ({ ...alert, status: 'resolved' as const })))
const idOf = (name: string) => bench.path.list({ limit: 50 }).find(({ labels }) => labels.alertname === name)!.id
const open = async (id: number) => (await loadProblemReport(daemon, id))!
const story = async (id: number) => (await open(id)).timeline.map(({ sentence }) => sentence)

function log(code: EventCode, sentence: string, host?: string): void {
  daemon.history.push({ id: daemon.history.length + 1, at: daemon.now(), severity: 'info', code, sentence, host })
}

function setVerdict(verdict: 'up' | 'down'): void {
  const pve2 = { ...hostNow('pve2', verdict, verdict === 'up' ? 0 : 3), verdictSince: daemon.now() }
  daemon.current = { ...daemon.current, liveHosts: { ...daemon.current.liveHosts, pve2 } }
}

/** Lets pve2 hang and be power-cycled. Returns the ID of its alert, and a function that brings it back. */
async function hang() {
  log('host-up', 'Before.', 'pve2')
  for (const sentence of ['No reply.', 'No reply again.']) {
    log('host-silent', sentence, 'pve2')
    await bench.advance(30_000)
  }
  setVerdict('down')
  log('host-down', 'Down.', 'pve2')
  const alerts = [own('ProxmoxHostDown', 'pve2 is down', { host: 'pve2' })]
  await bench.submitAlerts(...alerts)
  await bench.advance(MINUTE)
  log('cycle-begun', 'Power is cut.', 'pve2')
  log('host-down', 'Another host.', 'pve3')
  alerts.push(
    own('ProxmoxPowerCycle', 'Power cycle of pve2', { host: 'pve2' }),
    own('PveMarginZero', 'No spare vote', {}),
  )
  await bench.submitAlerts(...alerts.slice(1))
  await bench.advance(MINUTE)
  const recover = async (outlasting = 0) => {
    setVerdict('up')
    log('host-recovered', 'Back.', 'pve2')
    await resolve(...alerts.slice(0, alerts.length - outlasting))
    await bench.advance(5 * MINUTE)
    log('claim-made', 'Afterwards.', 'pve2')
  }
  return { id: idOf('ProxmoxHostDown'), recover }
}

const STORY = ['Down.', 'Power is cut.', 'No spare vote']
const WHOLE_STORY = [...STORY, 'Back.', 'Resolved: No spare vote']

test('each alert of a problem shows why the newest post was as loud as it was', async () => {
  const { id, recover } = await hang()
  const readReason = async (alert: number) => (await open(alert)).newestPost?.sentence
  expect(await readReason(idOf('PveMarginZero'))).toBe('Delivered by mail. It rang because its severity is critical.')
  await recover()
  expect(await readReason(id)).toBe(
    'Delivered by mail. It came as an ordinary notification and did not ring, because the problem was over.',
  )
})

test('a problem does not show the later posts of an alert that has outlasted it', async () => {
  const { id, recover } = await hang()
  await recover(1)
  const closing = (await open(id)).newestPost
  await resolve(own('PveMarginZero', 'No spare vote', {}))
  expect((await open(idOf('PveMarginZero'))).newestPost?.sentence).toContain('what it reports was over')
  expect(closing?.sentence).toContain('what remained had messages of its own')
  expect((await open(id)).newestPost).toEqual(closing)
})

test('each alert of a problem opens the same story, with the power cycle and without other hosts', async () => {
  const { id } = await hang()
  expect(await open(id)).toMatchObject({ id: 'host/pve2', link: { screen: 'hosts', id: 'pve2' } })
  expect((await open(id)).lines.join()).not.toContain('resolved')
  expect(await story(id)).toEqual(STORY)
  expect(await story(idOf('PveMarginZero'))).toEqual(STORY)
})

test('a link still opens its own outage days later, while the same host is down again', async () => {
  const { id, recover } = await hang()
  await recover()
  await bench.advance(30 * HOUR)
  const again = await hang()
  expect(bench.store.transact((rows) => readRecords(rows).length)).toMatchObject({ value: 1 })
  expect(await open(id)).toMatchObject({
    id: undefined,
    isClosed: true,
    tone: 'ok',
    title: expect.stringMatching(/^pve2 is back after/),
    lines: expect.arrayContaining(['It was power-cycled once.']),
  })
  expect(await story(id)).toEqual(WHOLE_STORY)
  expect(await story(again.id)).toEqual(STORY)
})

test('an alert that outlasts its problem is not shown as over, and the ending names it', async () => {
  const { id, recover } = await hang()
  await recover(1)
  expect((await open(id)).lines).toContain('Still open: No spare vote.')
  expect(await open(idOf('PveMarginZero'))).toMatchObject({ title: 'No spare vote', tone: 'critical' })
  expect(await story(idOf('PveMarginZero'))).toContain('Power is cut.')
})

test('a problem is still among the recent ones when its messages need no more updates', async () => {
  const { recover } = await hang()
  await recover()
  await bench.advance(30 * HOUR)
  await hang()
  expect(readProblemsSince(bench.store, 0)?.records.filter(({ ending }) => ending)).toHaveLength(1)
})

test('only the newest past problems are kept, and an older link is answered from its alert and the events', async () => {
  const { id, recover } = await hang()
  await recover()
  bench.store.transact((rows) => {
    for (let key = 0; key < MAX_PAST_PROBLEMS; key++) rows.putRecord('past-problem', `9${key}`, {})
  })
  await bench.advance(30 * HOUR)
  await hang()
  expect(bench.store.transact((rows) => rows.listRecords('past-problem').length)).toMatchObject({
    value: MAX_PAST_PROBLEMS,
  })
  expect(await open(id)).toMatchObject({ title: 'Resolved: pve2 is down', tone: 'ok' })
  expect(await story(id)).toEqual(['Down.', 'Power is cut.', 'Back.'])
})

test('an alert about a guest shows that guest, and who acknowledged it', async () => {
  const cluster = new FakeCluster(healthyViews())
  daemon.watched = [cluster]
  await bench.submitAlerts(own('PveGuestOomKilled', 'app3 was killed', { cluster: cluster.cluster, guest: 'qemu/102' }))
  const id = idOf('PveGuestOomKilled')
  bench.path.acknowledge(id, 'anna', '')
  expect((await open(id)).guests).toMatchObject([{ name: 'app3' }])
  expect(await story(id)).toEqual(expect.arrayContaining(['app3 was killed', 'Acknowledged by anna']))
})

test('the refusals before a power cycle are folded into the latest, and those after it stand apart', async () => {
  const { id } = await hang()
  for (const [code, sentence] of [
    ['refused', 'HA has not fenced it.'],
    ['recovery-held', 'Still blocked.'],
    ['refused', 'HA is moving guests.'],
    ['refused', 'A backup is running.'],
    ['cycle-begun', 'Power is cut again.'],
    ['refused', 'It is booting.'],
  ] as const) {
    log(code, sentence, 'pve2')
    await bench.advance(1_000)
  }
  const rows = (await open(id)).timeline.slice(STORY.length)
  expect(rows.map(({ sentence, folded }) => [sentence, folded?.map((row) => row.sentence)])).toEqual([
    ['Still blocked.', undefined],
    ['A backup is running.', ['HA has not fenced it.', 'HA is moving guests.']],
    ['Power is cut again.', undefined],
    ['It is booting.', undefined],
  ])
})

test('a finding about the host that is not part of its problem stays out of the story', async () => {
  const { id } = await hang()
  log('trouble-observed', 'Disk sdb is failing.', 'pve2')
  expect(await story(id)).toEqual(STORY)
})

test('the ending of a problem in dry-run compares the decision with what happened', async () => {
  const now = daemon.now()
  const outage = {
    id: 'o',
    startedAt: now,
    verdict: 'down',
    cycles: 0,
    wouldCycles: 1,
    firstWouldCycleAt: now,
  } as const
  daemon.current = { ...daemon.current, hosts: { pve2: { host: 'pve2', cycleTimes: [], outage } } }
  setVerdict('down')
  const alert = own('ProxmoxHostDown', 'pve2 is down', { host: 'pve2' })
  await bench.submitAlerts(alert)
  await bench.advance(3 * MINUTE)
  setVerdict('up')
  await resolve(alert)
  await bench.advance(10 * MINUTE)
  expect((await open(idOf('ProxmoxHostDown'))).lines).toEqual([
    expect.stringMatching(
      /^In act mode, pve2 would have been power-cycled at 12:00 UTC. It came back at 12:0.*needless/,
    ),
  ])
})

test('a problem that has ended still has its runbook', async () => {
  const { id, recover } = await hang()
  await recover()
  expect(await open(id)).toMatchObject({ isClosed: true, runbook: 'proxmoxhostdown' })
})

test('an ignored alert says so, and has its age, its runbook and the rule that can be ended', async () => {
  const alert = own('PveDiskWorn', 'Disk sda is worn', { node: 'pve1', disk: 'sda' })
  await bench.submitAlerts(alert)
  await bench.advance(HOUR)
  const id = idOf('PveDiskWorn')
  expect(bench.path.ignore(id, 'anna', '')).toMatchObject({ ok: true })
  await bench.advance(MINUTE)
  expect(await open(id)).toMatchObject({
    ignored: { rule: bench.path.silences()[0]?.id, since: alert.startsMs },
    tone: 'unknown',
    runbook: 'pvediskworn',
    newestPost: { sentence: expect.stringContaining('The problem is ignored now') },
  })
})
