import { afterEach, expect, test } from 'vitest'
import { ahead, NOON } from '../../../../test/faces/clock.ts'
import { healthySiteState, hostNow } from '../../../../test/faces/situation.ts'
import { fakeSendFailure } from '../../../../test/support/engine/alert-channel.ts'
import { AlertHarness, type AlertHarnessOptions, SkewableClock } from '../../../../test/support/engine/alert-harness.ts'
import {
  alertUpdate,
  channelPolicy,
  HOUR,
  MINUTE,
  receiverPolicy,
} from '../../../../test/support/engine/alert-samples.ts'
import type { AlertSeverity, AlertUpdate, Labels } from '../../../core/alert-catalog/types.ts'
import type { AlertPolicy, SendMode } from '../../../core/alerts/policy.ts'
import { DEAD_HOST_INHIBITIONS } from '../../../core/alerts/routing/muting.ts'
import type { PowerRequest } from '../../../core/state/features/power.ts'
import { MAX_PROBLEM_MEMBERS, MAX_PROBLEM_RECORDS } from './records.ts'
import { DEPENDENT_ALERT_GRACE_MS } from './tracker.ts'

function own(name: string, summary: string, labels: Labels, severity: AlertSeverity = 'critical'): AlertUpdate {
  const annotations = { summary, runbook_url: `docs/runbook.md#${name.toLowerCase()}` }
  return alertUpdate(name, { labels: { cluster: 'home', ...labels }, annotations, severity, startsMs: NOON.wallMs })
}
const resolved = (update: AlertUpdate): AlertUpdate => ({ ...update, status: 'resolved' })

const DOWN = own('ProxmoxHostDown', 'pve2 is down', { host: 'pve2' })
const CYCLE = own('ProxmoxPowerCycle', 'Power cycle of pve2', { host: 'pve2' })
const NOT_STARTED = own('PveGuestNotStarted', 'Guests did not start', { node: 'pve2' })
const MARGIN = own('PveMarginZero', 'No vote to spare', {}, 'warning')
const QUORUM = own('PveQuorumLost', 'Quorum is lost', {})

let state = healthySiteState()
const benches: AlertHarness[] = []
afterEach(async () => {
  for (const bench of benches.splice(0)) await bench.stop()
})

function setVerdict(host: string, verdict: 'up' | 'down'): void {
  state = { ...state, liveHosts: { ...state.liveHosts, [host]: hostNow(host, verdict, verdict === 'up' ? 0 : 3) } }
}

/** Starts an alert path whose channel `chat` can edit, while `mail` cannot. */
async function start(policy: Partial<AlertPolicy> = {}, options: AlertHarnessOptions = {}) {
  const clock = new SkewableClock()
  clock.wallClockOffsetMs = NOON.wallMs - clock.now().wallMs
  const bench = new AlertHarness({
    clock,
    site: () => ({ state, now: ahead(clock.now().wallMs - NOON.wallMs), clusters: [] }),
    policy: {
      channels: ['chat', 'mail'].map((name) => channelPolicy(name)),
      receivers: [receiverPolicy('all', { chain: [['chat', 'mail']] })],
      ...policy,
    },
    ...options,
  })
  bench.channel('chat').edits = true
  benches.push(bench)
  return bench.start()
}

/** Starts an alert path, and lets pve2 fail. */
async function withFailedHost(policy: Partial<AlertPolicy> = {}, before?: (bench: AlertHarness) => unknown) {
  state = healthySiteState()
  const bench = await start(policy)
  await before?.(bench)
  setVerdict('pve2', 'down')
  await bench.submitAlerts(DOWN)
  return bench
}

async function recover(bench: AlertHarness, ...alerts: AlertUpdate[]): Promise<void> {
  setVerdict('pve2', 'up')
  await bench.submitAlerts(...[DOWN, ...alerts].map(resolved))
  await bench.advance(10_000)
}

const posts = (bench: AlertHarness, channel: string) =>
  bench.channel(channel).requests.flatMap(({ message, edit }) => (edit === undefined ? [message.title] : []))
const lastText = (bench: AlertHarness, channel: string) => bench.channel(channel).alerts.at(-1)?.description
const BACK = expect.stringMatching(/^pve2 is back after/)

test('a consequence edits the message about its cause, and is left out of the summary if it has ended', async () => {
  const bench = await withFailedHost()
  await bench.submitAlerts(CYCLE, MARGIN)
  expect(lastText(bench, 'chat')).toContain('• No vote to spare')
  await recover(bench, CYCLE, MARGIN)
  expect(posts(bench, 'chat')).toEqual(['pve2 is down'])
  expect(bench.channel('chat').requests.at(-1)).toMatchObject({ edit: 'chat-1', message: { status: 'resolved' } })
  expect(posts(bench, 'mail')).toEqual(['pve2 is down', BACK])
  expect(lastText(bench, 'mail')).toBe('It was power-cycled once.')
})

test.each(['webhook', 'command', 'alertmanager'])('a channel of the type %s gets every alert', async (type) => {
  const bench = await withFailedHost({}, (each) => Object.assign(each.channel('mail'), { type }))
  await bench.submitAlerts(CYCLE)
  await bench.submitAlerts(MARGIN)
  await recover(bench, CYCLE, MARGIN)
  const names = ['ProxmoxHostDown', 'ProxmoxPowerCycle', 'PveMarginZero']
  const expected = ['firing', 'resolved'].flatMap((event) => names.map((name) => `${event} ${name}`))
  expect(bench.channel('mail').received.toSorted()).toEqual(expected)
})

/** Reloads the configuration with `mail` as the only channel, which is now a webhook. */
function reloadAsWebhook(bench: AlertHarness, sends?: SendMode): void {
  const webhook = Object.assign(bench.channel('mail'), { type: 'webhook' })
  const policy = { ...bench.policy, channels: [channelPolicy('mail', { sends })] }
  bench.path.reconfigure({ policy, channels: [webhook] })
}

test('a webhook with sends: problems gets one post for a problem and one for its end', async () => {
  const bench = await withFailedHost({}, (each) => reloadAsWebhook(each, 'problems'))
  await bench.submitAlerts(CYCLE, MARGIN)
  await recover(bench, CYCLE, MARGIN)
  expect(posts(bench, 'mail')).toEqual(['pve2 is down', BACK])
})

test.each([
  ['added', undefined, 'problems', BACK],
  ['removed', 'problems', undefined, 'pve2 is down'],
])('a queued ring and its end arrive although sends: problems is %s in between', async (_, before, after, end) => {
  const bench = await withFailedHost({}, (each) => {
    reloadAsWebhook(each, before)
    each.channel('mail').respond = () => fakeSendFailure('unreachable')
  })
  reloadAsWebhook(bench, after)
  bench.channel('mail').respond = () => ({ ok: true })
  await bench.advance(2 * MINUTE)
  await recover(bench)
  expect(bench.channel('mail').acceptedMessages).toMatchObject([
    { status: 'firing', severity: 'critical' },
    { status: 'resolved', title: end },
  ])
})

test('a problem stops queueing posts for a webhook that has lost its sends: problems', async () => {
  const bench = await withFailedHost({}, (each) => reloadAsWebhook(each, 'problems'))
  reloadAsWebhook(bench)
  await recover(bench)
  await bench.advance(MINUTE)
  expect(bench.channel('mail').received).toEqual(['firing ProxmoxHostDown', 'resolved ProxmoxHostDown'])
  expect(bench.path.deliveries({ states: ['queued', 'dropped'], limit: 9 })).toEqual([])
})

test('the loss of quorum and a second dead host each notify again, and every message shows the end', async () => {
  const bench = await withFailedHost()
  await bench.submitAlerts(QUORUM)
  await bench.submitAlerts(resolved(QUORUM))
  setVerdict('pve3', 'down')
  await bench.submitAlerts(own('ProxmoxHostDown', 'pve3 is down', { host: 'pve3' }))
  expect(posts(bench, 'chat')).toEqual(['pve2 is down', 'Quorum is lost', 'pve2 and pve3 are not responding'])
  await recover(bench)
  await bench.advance(5 * MINUTE)
  expect(bench.channel('chat').requests.map(({ message }) => message.status)).not.toContain('resolved')
  setVerdict('pve3', 'up')
  await bench.submitAlerts(resolved(own('ProxmoxHostDown', 'pve3 is down', { host: 'pve3' })))
  await bench.advance(40_000)
  const ended = bench.channel('chat').requests.filter(({ message }) => message.status === 'resolved')
  expect(ended.map(({ edit }) => edit).toSorted()).toEqual(['chat-1', 'chat-2', 'chat-3'])
})

test('a host that turns out to need a person notifies again', async () => {
  const offline = own('PveNodeOffline', 'pve2 is offline', { node: 'pve2' })
  const fired = { ...offline, summary: 'pve2 is offline' }
  const record = { key: 'PveNodeOffline/home/pve2', name: 'PveNodeOffline', subject: 'home/pve2', since: NOON, fired }
  state = { ...healthySiteState(), alerts: { [record.key]: { ...record, state: 'firing' } } }
  const bench = await start()
  await bench.submitAlerts(offline)
  const refusals = [{ code: 'dry-run' as const, sentence: '' }]
  state = { ...state, liveHosts: { ...state.liveHosts, pve2: { ...hostNow('pve2', 'down', 3), refusals } } }
  await bench.submitAlerts(DOWN)
  expect(posts(bench, 'mail')).toEqual(['pve2 is offline', 'pve2 is down'])
  expect(lastText(bench, 'mail')).toContain('It will not be power-cycled, because the watchdog is in dry-run mode.')
})

test('a consequence that outlasts its cause becomes a problem of its own', async () => {
  const bench = await withFailedHost()
  await bench.submitAlerts(NOT_STARTED)
  await recover(bench)
  expect(posts(bench, 'mail')).toEqual(['pve2 is down'])
  await bench.advance(DEPENDENT_ALERT_GRACE_MS)
  await bench.submitAlerts(resolved(NOT_STARTED))
  const statuses = bench
    .channel('mail')
    .acceptedMessages.map(({ status, title }) => `${status} ${title}`.replace(/ after.*/, ''))
  expect(statuses.slice(1).toSorted()).toEqual([
    'firing Guests did not start',
    'notice pve2 is back',
    'resolved Guests did not start',
  ])
})

test('the message about a consequence that has outlasted its cause does not say how it was filed', async () => {
  const bench = await withFailedHost()
  await bench.submitAlerts(own('PveReplicationFailed', 'Replication has failed', { node: 'pve2' }))
  await recover(bench)
  await bench.advance(DEPENDENT_ALERT_GRACE_MS + MINUTE)
  expect(posts(bench, 'mail')).toContain('Replication has failed')
  expect(bench.timeline('PveReplicationFailed').join()).toContain('no longer part of the problem')
  expect(JSON.stringify(bench.channel('mail').acceptedMessages)).not.toContain('part of the problem')
})

test('a guest that stays down when its host returns after a ring is posted', async () => {
  const bench = await withFailedHost({ ringsWhenNeeded: true })
  await bench.submitAlerts(own('PveGuestDown', 'db is down', { node: 'pve2', guest: 'qemu/101' }))
  // The host rings once its repair is overdue.
  await bench.advance(16 * MINUTE)
  await recover(bench)
  await bench.advance(DEPENDENT_ALERT_GRACE_MS + MINUTE)
  expect(posts(bench, 'mail')).toContain('db is down')
})

test('a turn for the worse that outlasts its cause is posted again, because its message has ended', async () => {
  const bench = await withFailedHost()
  await bench.submitAlerts(QUORUM)
  await recover(bench)
  await bench.advance(DEPENDENT_ALERT_GRACE_MS + 20_000)
  expect(posts(bench, 'chat')).toEqual(['pve2 is down', 'Quorum is lost', 'Quorum is lost'])
})

test('a problem does not end as resolved while the alert of its cause still fires', async () => {
  const bench = await withFailedHost()
  setVerdict('pve2', 'up')
  await bench.advance(DEPENDENT_ALERT_GRACE_MS + 20_000)
  expect(bench.channel('mail').acceptedMessages.map(({ status }) => status)).not.toContain('resolved')
})

test('an earlier post points to the newer one, and no longer promises anything', async () => {
  const bench = await withFailedHost()
  await bench.submitAlerts(QUORUM)
  await bench.advance(20_000)
  await bench.submitAlerts(MARGIN)
  await bench.advance(2 * MINUTE)
  expect(bench.channel('chat').requests.filter(({ edit }) => edit !== undefined)).toMatchObject([
    {
      edit: 'chat-1',
      message: { title: 'pve2 is down', alerts: [{ description: 'There is a newer message about this problem.' }] },
    },
    { edit: 'chat-2', message: { title: 'Quorum is lost' } },
  ])
})

test('a consequence that begins after its cause is gone notifies at once', async () => {
  const bench = await withFailedHost()
  setVerdict('pve2', 'up')
  await bench.submitAlerts(NOT_STARTED)
  expect(posts(bench, 'mail')).toEqual(['pve2 is down', 'Guests did not start'])
})

test('a silenced host hides no consequence, but still inhibits what other systems say about it', async () => {
  const silence = { matchers: ['host=pve2'], forMs: HOUR, by: 'anna', comment: '' }
  const bench = await withFailedHost({ inhibitions: DEAD_HOST_INHIBITIONS }, ({ path }) => path.createSilence(silence))
  await bench.submitAlerts(alertUpdate('ExporterDown', { labels: { instance: 'pve2:9100' } }))
  expect(posts(bench, 'mail')).toEqual([])
  await bench.submitAlerts(MARGIN)
  await bench.submitAlerts(NOT_STARTED)
  expect(bench.channel('mail').acceptedMessages).toMatchObject([
    { severity: 'warning', alerts: [{ description: expect.stringContaining('No vote to spare') }] },
    { severity: 'critical', alerts: [{ description: expect.stringContaining('Guests did not start') }] },
  ])
})

test('silencing a host releases a consequence that is older than its alert', async () => {
  const bench = await withFailedHost({ inhibitions: DEAD_HOST_INHIBITIONS }, (each) => each.submitAlerts(NOT_STARTED))
  expect(bench.incident('PveGuestNotStarted').muted?.by).toBe('inhibition')
  bench.path.createSilence({ matchers: ['host=pve2'], forMs: HOUR, by: 'anna', comment: '' })
  await bench.advance(10_000)
  expect(bench.incident('PveGuestNotStarted').muted).toBeUndefined()
})

test('a silenced consequence is not shown, and one that is routed elsewhere is shown only there', async () => {
  const bench = await withFailedHost({
    receivers: [receiverPolicy('ops', { chain: [['chat']] }), receiverPolicy('apps', { chain: [['mail']] })],
    routes: [
      { matchers: ['alertname=PveGuestNotStarted'], severities: [], receivers: ['apps'], goOn: false },
      { matchers: [], severities: [], receivers: ['ops'], goOn: false },
    ],
  })
  bench.path.createSilence({ matchers: ['alertname=PveMarginZero'], forMs: HOUR, by: 'anna', comment: '' })
  await bench.submitAlerts(MARGIN, NOT_STARTED)
  await bench.advance(70_000)
  expect(
    bench
      .channel('chat')
      .alerts.map(({ description }) => description)
      .join(),
  ).not.toMatch(/vote|Guests/)
  expect(bench.channel('mail').alerts).toMatchObject([{ description: expect.stringContaining('Guests did not start') }])
})

test('the message about a problem is continued after a restart', async () => {
  const first = await withFailedHost()
  await first.stop()
  const bench = await start({}, { store: first.store, clock: first.clock })
  await bench.submitAlerts(MARGIN)
  await recover(bench, MARGIN)
  expect(new Set(bench.channel('chat').requests.map(({ edit }) => edit))).toEqual(new Set(['chat-1']))
  expect(posts(bench, 'mail')).toEqual([BACK])
})

test('an instance that takes over announces the inherited alerts as one problem, and ends it', async () => {
  state = healthySiteState()
  setVerdict('pve2', 'down')
  const bench = await start()
  await bench.submitAlerts(MARGIN, CYCLE, DOWN)
  await recover(bench, CYCLE, MARGIN)
  expect(posts(bench, 'mail')).toEqual(['pve2 is down', BACK])
})

const chain = (until: 'delivered' | 'acknowledged') => ({
  receivers: [receiverPolicy('all', { chain: [['chat'], ['mail']], escalateAfterMs: MINUTE, until })],
})

test('a problem is escalated once if its first channel fails, and its end follows', async () => {
  const bench = await withFailedHost(chain('delivered'), (each) => {
    each.channel('chat').respond = () => fakeSendFailure('not-found', { retryAdvice: 'never' })
  })
  await bench.submitAlerts(MARGIN)
  await recover(bench, MARGIN)
  expect(posts(bench, 'mail')).toEqual(['pve2 is down', BACK])
})

test('a consequence that an earlier message covers is not escalated', async () => {
  const bench = await withFailedHost(chain('delivered'))
  await bench.submitAlerts(CYCLE)
  await bench.advance(70_000)
  expect(posts(bench, 'mail')).toEqual([])
})

test('acknowledging a problem stops the escalation of its consequences, but not of a turn for the worse', async () => {
  const bench = await withFailedHost(chain('acknowledged'))
  await bench.submitAlerts(MARGIN)
  bench.path.acknowledge(bench.incident('ProxmoxHostDown').id, 'anna', '')
  await bench.submitAlerts(NOT_STARTED)
  await bench.advance(70_000)
  expect(posts(bench, 'mail')).toEqual([])
  expect(bench.channel('chat').alerts.at(-1)?.acknowledgedBy).toBe('anna')
  await bench.submitAlerts(QUORUM)
  await bench.advance(70_000)
  expect(posts(bench, 'mail')).toEqual(['Quorum is lost'])
})

const listAcknowledged = ({ path }: AlertHarness) =>
  path
    .list({ status: 'firing', limit: 10 })
    .flatMap(({ labels, acknowledged }) => (acknowledged && labels.alertname) ?? [])

test('an acknowledgement of any alert reaches its whole problem, and a turn for the worse needs a new one', async () => {
  const bench = await withFailedHost()
  await bench.submitAlerts(MARGIN, own('PveUpdatesPending', 'Updates are pending', { node: 'pve1' }, 'info'))
  const { id } = bench.incident('PveMarginZero')
  expect(bench.path.listReach(id).map(({ labels }) => labels.alertname)).toEqual(['PveMarginZero', 'ProxmoxHostDown'])
  expect(bench.path.acknowledge(id, 'anna', '').sentence).toBe(
    'Acknowledged 2 alerts: “No vote to spare” and “pve2 is down”.',
  )
  await bench.submitAlerts(QUORUM)
  expect(listAcknowledged(bench)).toEqual(['PveMarginZero', 'ProxmoxHostDown'])
  expect(bench.path.acknowledge(id, 'ben', '').sentence).toBe('Acknowledged “Quorum is lost”.')
})

test('reminders come again once an acknowledgement has been taken back', async () => {
  const bench = await withFailedHost({ remindEveryMs: MINUTE })
  await bench.submitAlerts(MARGIN)
  const { id } = bench.incident('ProxmoxHostDown')
  expect(bench.path.unacknowledge(id, 'anna')).toMatchObject({ ok: false, code: 'not-acknowledged' })
  bench.path.acknowledge(id, 'anna', '')
  await bench.advance(2 * MINUTE)
  expect(posts(bench, 'mail')).toHaveLength(1)
  expect(bench.path.unacknowledge(id, 'anna')).toMatchObject({ ok: true })
  await bench.advance(95_000)
  expect(listAcknowledged(bench)).toEqual([])
  expect(bench.channel('mail').alerts.map(({ event }) => event)).toEqual(['firing', 'reminder'])
})

test('a consequence that was acknowledged with its cause gets a reminder if it outlasts that cause', async () => {
  const bench = await withFailedHost()
  await bench.submitAlerts(NOT_STARTED)
  bench.path.acknowledge(bench.incident('ProxmoxHostDown').id, 'anna', '')
  await recover(bench)
  await bench.advance(DEPENDENT_ALERT_GRACE_MS + MINUTE)
  expect(listAcknowledged(bench)).toEqual([])
  expect(posts(bench, 'mail')).toContain('Guests did not start')
})

const silence = ({ path }: AlertHarness, id: number) =>
  path.silenceProblem(id, { forMs: HOUR, by: 'anna', comment: '' })

test('a silence on a problem covers its later consequences and a relapse, but not a turn for the worse', async () => {
  const bench = await withFailedHost()
  expect(silence(bench, bench.incident('ProxmoxHostDown').id).sentence).toBe(
    'Silenced the problem “pve2 is down” for 1 h.',
  )
  await bench.submitAlerts(MARGIN, NOT_STARTED)
  await recover(bench, MARGIN, NOT_STARTED)
  await bench.advance(3 * MINUTE)
  setVerdict('pve2', 'down')
  await bench.submitAlerts(DOWN, MARGIN)
  await bench.advance(MINUTE)
  expect(posts(bench, 'mail')).toEqual(['pve2 is down'])
  await bench.submitAlerts(QUORUM)
  await bench.advance(MINUTE)
  expect(posts(bench, 'mail')).toEqual(['pve2 is down', 'Quorum is lost'])
})

test('a consequence that outlasts its silenced cause is sent', async () => {
  const bench = await withFailedHost()
  silence(bench, bench.incident('ProxmoxHostDown').id)
  await bench.submitAlerts(NOT_STARTED)
  await recover(bench)
  await bench.advance(MINUTE)
  expect(posts(bench, 'mail')).toEqual(['pve2 is down'])
  await bench.advance(2 * MINUTE)
  expect(posts(bench, 'mail')).toContain('Guests did not start')
})

test('a silence covers a subject that returns, and one that is firing only until it gets worse', async () => {
  state = healthySiteState()
  const bench = await start({ ringsWhenNeeded: true })
  const full = own('PveStorageFull', 'Storage tank is almost full', { storage: 'tank' }, 'warning')
  await bench.submitAlerts(full)
  silence(bench, bench.incident('PveStorageFull').id)
  await bench.submitAlerts(resolved(full))
  await bench.advance(5 * MINUTE)
  const before = posts(bench, 'mail')
  await bench.submitAlerts({ ...full, startsMs: bench.wallMs })
  await bench.advance(5 * MINUTE)
  expect(posts(bench, 'mail')).toEqual(before)
  await bench.submitAlerts({ ...full, isWorse: true })
  await bench.advance(MINUTE)
  expect(posts(bench, 'mail').slice(before.length)).toEqual(['Storage tank is almost full'])
})

test('an alert that has become worse can be silenced, until its severity rises', async () => {
  state = healthySiteState()
  const bench = await start({ ringsWhenNeeded: true })
  const full = own('PveStorageFull', 'Storage tank is almost full', { storage: 'tank' }, 'warning')
  await bench.submitAlerts(full)
  await bench.submitAlerts({ ...full, isWorse: true })
  silence(bench, bench.incident('PveStorageFull').id)
  await bench.advance(5 * MINUTE)
  expect(bench.incident('PveStorageFull').muted?.by).toBe('silence')
  await bench.submitAlerts({ ...full, severity: 'critical' })
  await bench.advance(MINUTE)
  expect(bench.incident('PveStorageFull').muted).toBeUndefined()
})

test('“Acknowledge” under a ring does not reach a later turn for the worse', async () => {
  const waiting = []
  const channels = [{ ...channelPolicy('chat'), buttons: 'acknowledge' }, channelPolicy('mail')]
  const read = async () => ({ ok: true, presses: waiting.splice(0) })
  const presses = { minIntervalMs: 10_000, read, checkPrivacy: async () => ({ ok: true }) }
  const bench = await withFailedHost({ channels }, (each) => Object.assign(each.channel('chat'), { presses }))
  const [{ key }] = bench.channel('chat').requests[0].buttons
  await bench.submitAlerts(MARGIN, QUORUM)
  waiting.push({ id: 'a', key, ageMs: 0, answer: async () => ({ ok: true }), confirmReceipt: async () => {} })
  await bench.advance(MINUTE)
  const isAcknowledged = (name) => bench.incident(name).acknowledged !== undefined
  expect(['ProxmoxHostDown', 'PveMarginZero', 'PveQuorumLost'].map(isAcknowledged)).toEqual([true, true, false])
})

test('a channel that can only withdraw does so when the problem is acknowledged', async () => {
  const bench = await withFailedHost({}, (each) => Object.assign(each.channel('mail'), { edits: 'end' }))
  await bench.submitAlerts(MARGIN)
  bench.path.acknowledge(bench.incident('ProxmoxHostDown').id, 'anna', '')
  await bench.advance(20_000)
  expect(bench.channel('mail').requests).toMatchObject([{ edit: undefined }, { edit: 'mail-1', isSilentEdit: true }])
})

test('a post that follows an acknowledgement is not withdrawn because of it', async () => {
  const bench = await withFailedHost({}, (each) => Object.assign(each.channel('mail'), { edits: 'end' }))
  bench.path.acknowledge(bench.incident('ProxmoxHostDown').id, 'anna', '')
  await bench.advance(20_000)
  await bench.submitAlerts({ ...own('ProxmoxPowerCycleFailed', 'A step failed', { host: 'pve2' }), status: 'notice' })
  await bench.advance(2 * MINUTE)
  expect(bench.channel('mail').requests.map(({ edit }) => edit)).toEqual([undefined, 'mail-1', undefined])
})

test('a problem has one reminder in each period, and none once it is acknowledged', async () => {
  const bench = await withFailedHost({ remindEveryMs: MINUTE })
  await bench.submitAlerts(MARGIN, NOT_STARTED)
  await bench.advance(95_000)
  expect(bench.channel('mail').alerts.map(({ event }) => event)).toEqual(['firing', 'reminder'])
  bench.path.acknowledge(bench.incident('ProxmoxHostDown').id, 'anna', '')
  await bench.advance(2 * MINUTE)
  expect(posts(bench, 'mail')).toHaveLength(2)
})

test('what quiet hours have held back is not sent in the morning if it has ended with its cause', async () => {
  const minute = Math.floor(NOON.wallMs / MINUTE) % 1_440
  const bench = await withFailedHost({ quietHours: { fromMinute: minute, toMinute: (minute + 5) % 1_440 } })
  await bench.submitAlerts(MARGIN)
  await recover(bench, MARGIN)
  await bench.advance(10 * MINUTE)
  expect(posts(bench, 'mail')).toEqual(['pve2 is down', BACK])
})

test('a message that can no longer be edited is posted again when there is more to say', async () => {
  const bench = await withFailedHost()
  bench.channel('chat').respond = ({ edit }) =>
    edit === 'chat-1' ? fakeSendFailure('not-found', { retryAdvice: 'anew' }) : undefined
  await bench.submitAlerts(MARGIN)
  await bench.advance(10_000)
  expect(posts(bench, 'chat')).toEqual(['pve2 is down', 'pve2 is down'])
})

test('alerts beyond the limit of a problem are sent as ordinary messages', async () => {
  const bench = await withFailedHost()
  const storages = Array.from({ length: MAX_PROBLEM_MEMBERS }, (_, index) => `s${index}`)
  await bench.submitAlerts(...storages.map((storage) => own('PveStorageInactive', storage, { node: 'pve2', storage })))
  expect(posts(bench, 'mail')).toEqual(['pve2 is down', storages.at(-1)])
})

const MAINTENANCE: PowerRequest = {
  ...{ id: 'claim-1', revision: 1, target: 'pve2', purpose: 'maintenance', by: 'anna', reason: 'new disks' },
  ...{ goal: 'hands-off', blocks: [], until: { at: ahead(HOUR) }, madeAt: NOON },
}

test('planned work is calm, and notifies as a failure when it overruns', async () => {
  state = healthySiteState({ requests: { 'claim-1': MAINTENANCE } })
  setVerdict('pve2', 'down')
  const bench = await start()
  await bench.submitAlerts(CYCLE)
  state = { ...state, requests: {} }
  await bench.submitAlerts(DOWN)
  expect(bench.channel('mail').acceptedMessages).toMatchObject([
    { title: 'pve2 is in maintenance', severity: 'info', planned: true },
    { title: 'pve2 is down', severity: 'critical', planned: false },
  ])
})

test('a failure does not end as planned work if its host is back before its alerts have resolved', async () => {
  const bench = await withFailedHost()
  await bench.submitAlerts(CYCLE)
  state = { ...state, requests: { 'claim-1': MAINTENANCE } }
  await recover(bench)
  await bench.submitAlerts(resolved(CYCLE))
  state = { ...state, requests: {} }
  await bench.advance(MINUTE)
  expect(posts(bench, 'mail')).toEqual(['pve2 is down', BACK])
})

test('a failed step of planned work is not calm', async () => {
  state = healthySiteState({ requests: { 'claim-1': MAINTENANCE } })
  const bench = await start()
  await bench.submitAlerts(CYCLE)
  await bench.submitAlerts({ ...own('ProxmoxPowerCycleFailed', 'A step failed', { host: 'pve2' }), status: 'notice' })
  expect(bench.channel('mail').acceptedMessages.at(-1)).toMatchObject({
    title: 'A step failed',
    severity: 'critical',
    planned: false,
  })
})

test.each([
  [{ pageUrl: 'https://watchdog.example' }, 'https://watchdog.example/runbook#proxmoxhostdown'],
  [
    { pageUrl: 'https://watchdog.example', runbookUrl: 'https://wiki.example/r' },
    'https://wiki.example/r#proxmoxhostdown',
  ],
])('with %o the runbook is at %s', async (policy, url) => {
  const bench = await withFailedHost(policy)
  expect(bench.channel('mail').alerts[0]?.runbookUrl).toBe(url)
})

test.each([
  ['is not repeated', false, 1],
  ['is repeated if the owner has set the interval', true, 3],
])('a standing notice is one line for all nodes, and %s', async (_, isRemindEverySet, postCount) => {
  const record = { key: '', name: 'PveUpdatesPending', subject: 'home/pve1', state: 'firing', since: NOON } as const
  state = healthySiteState({ alerts: { 'PveUpdatesPending/home/pve1': record } })
  const bench = await start({ remindEveryMs: 10 * MINUTE, isRemindEverySet })
  const pending = (node: string) => own('PveUpdatesPending', `${node} has updates to install`, { node }, 'info')
  await bench.submitAlerts(pending('pve2'), pending('pve1'))
  await bench.submitAlerts(pending('pve3'))
  await bench.advance(25 * MINUTE)
  expect(posts(bench, 'mail')).toHaveLength(postCount)
  expect(posts(bench, 'mail')[0]).toBe('pve1 and pve2 have updates to install')
  expect(lastText(bench, 'mail')).toBe('Install the updates at a convenient time.')
  state = healthySiteState()
  await bench.submitAlerts(...['pve1', 'pve2', 'pve3'].map(pending).map(resolved))
  await bench.advance(MINUTE)
  expect(posts(bench, 'mail').slice(postCount)).toEqual(['No more updates are pending for pve2, pve1 and pve3'])
})

test('an error that is quoted under another title says what it is about', async () => {
  const bench = await withFailedHost({}, ({ path }) =>
    path.createSilence({ matchers: ['alertname=ProxmoxHostDown'], forMs: HOUR, by: 'anna', comment: '' }),
  )
  const failed = own('ProxmoxPowerCycleFallback', 'The fallback device is used', { host: 'pve2' }, 'warning')
  await bench.submitAlerts({ ...failed, annotations: { ...failed.annotations, description: 'No route.' } })
  expect(lastText(bench, 'mail')).toContain('The fallback device is used. No route.')
})

const severities = (bench: AlertHarness, channel: string) =>
  bench.channel(channel).acceptedMessages.map(({ severity }) => severity)

test('a ring for a repair that takes too long goes to the next channel if the first one has broken meanwhile', async () => {
  const bench = await withFailedHost({ ...chain('delivered'), ringsWhenNeeded: true })
  bench.channel('chat').respond = () => fakeSendFailure('not-found', { retryAdvice: 'never' })
  await bench.advance(16 * MINUTE)
  expect([severities(bench, 'chat'), severities(bench, 'mail')]).toEqual([['warning'], ['critical']])
})

test('a webhook gets a critical alert in quiet hours although it is being handled, and nothing for the ring', async () => {
  const policy = { ringsWhenNeeded: true, quietHours: { fromMinute: 0, toMinute: 1439 } }
  const bench = await withFailedHost(policy, (each) => Object.assign(each.channel('mail'), { type: 'webhook' }))
  expect([severities(bench, 'chat'), severities(bench, 'mail')]).toEqual([[], ['critical']])
  await bench.advance(16 * MINUTE)
  expect([severities(bench, 'chat'), severities(bench, 'mail')]).toEqual([['critical'], ['critical']])
})

test('an emergency rings although its problem is being handled', async () => {
  const bench = await withFailedHost({ ringsWhenNeeded: true })
  await bench.submitAlerts(own('ProxmoxOutletNotOn', 'The outlet is off', { host: 'pve2' }, 'emergency'))
  expect(severities(bench, 'mail')).toEqual(['warning', 'emergency'])
})

test('a silenced host does not ring when its time is up', async () => {
  const bench = await withFailedHost({ ringsWhenNeeded: true })
  await bench.path.createSilence({ matchers: ['host=pve2'], forMs: HOUR, by: 'anna', comment: '' })
  await bench.advance(16 * MINUTE)
  expect(severities(bench, 'mail')).toEqual(['warning'])
})

test('a chain waits for the acknowledgement of a ring, and not for that of a silent post', async () => {
  const bench = await withFailedHost({ ...chain('acknowledged'), ringsWhenNeeded: true })
  await bench.advance(10 * MINUTE)
  expect(severities(bench, 'mail')).toEqual([])
  await bench.advance(15 * MINUTE)
  expect(severities(bench, 'mail')).toEqual(['critical'])
})

test('the warning about a lost guest gets a problem, in which it can ring, although too many are open', async () => {
  state = healthySiteState()
  const bench = await start({ ringsWhenNeeded: true })
  const disks = Array.from({ length: MAX_PROBLEM_RECORDS }, (_, index) =>
    own('PveDiskFailing', 'A disk is failing', { node: 'pve1', disk: `sd${index}` }),
  )
  await bench.submitAlerts(...disks, own('PveGuestLeftDown', 'db is still down', { guest: 'qemu/101' }, 'warning'))
  expect(bench.path.getProblems(MAX_PROBLEM_RECORDS + 1).records).toMatchObject([
    { cause: { title: 'db is still down' } },
  ])
})

test('a receiver that gets its first alert of a problem after the ring is called too', async () => {
  const bench = await withFailedHost({
    ringsWhenNeeded: true,
    receivers: ['chat', 'mail'].map((name) => receiverPolicy(name, { chain: [[name]] })),
    routes: [
      { matchers: ['alertname=PveGuestNotStarted'], severities: [], receivers: ['mail'], goOn: false },
      { matchers: [], severities: [], receivers: ['chat'], goOn: false },
    ],
  })
  await bench.advance(16 * MINUTE)
  expect(severities(bench, 'mail')).toEqual([])
  await bench.submitAlerts(NOT_STARTED)
  await bench.advance(MINUTE)
  expect(severities(bench, 'mail')).toEqual(['critical'])
})

test('a receiver whose only alert is inhibited is called, although another receiver has had the ring', async () => {
  const bench = await withFailedHost({
    ringsWhenNeeded: true,
    inhibitions: DEAD_HOST_INHIBITIONS,
    receivers: ['chat', 'mail'].map((name) => receiverPolicy(name, { chain: [[name]] })),
    routes: [
      { matchers: ['alertname=PveGuestDown'], severities: [], receivers: ['mail'], goOn: false },
      { matchers: [], severities: [], receivers: ['chat'], goOn: false },
    ],
  })
  await bench.advance(16 * MINUTE)
  await bench.submitAlerts(own('PveGuestDown', 'db is down', { host: 'pve2', node: 'pve2', guest: 'qemu/101' }))
  await bench.advance(MINUTE)
  expect(severities(bench, 'mail')).toEqual(['critical'])
})

test('what joins a problem that needs the owner gets one quiet post, on a channel that cannot edit', async () => {
  const bench = await withFailedHost({ ringsWhenNeeded: true })
  await bench.advance(16 * MINUTE)
  for (const service of ['cron', 'chrony']) {
    const alert = own('PveServiceDown', `${service} has failed`, { node: 'pve2', service })
    await bench.submitAlerts({ ...alert, startsMs: bench.clock.now().wallMs })
    await bench.advance(2 * MINUTE)
  }
  expect(severities(bench, 'mail')).toEqual(['warning', 'critical', 'warning'])
  await bench.advance(20 * MINUTE)
  expect(posts(bench, 'mail')).toHaveLength(3)
  expect(lastText(bench, 'mail')).toMatch(/cron has failed.*chrony has failed/s)
  expect(posts(bench, 'chat')).toHaveLength(2)
})

test('the announcement of a restart does not count as sent with a message that is about other alerts', async () => {
  const guests = ['lxc/100', 'lxc/101']
  state = healthySiteState()
  const bench = await start()
  await bench.submitAlerts(
    own('PveApplicationDown', 'Immich is down', { vmid: '100', application: '2283' }),
    ...guests.map((guest) => own('PveApplicationRestart', 'A restart', { guest }, 'warning')),
  )
  await bench.advance(MINUTE)
  expect(posts(bench, 'mail')).toEqual([expect.not.stringContaining('restart')])
  const isSent = (id: number) =>
    bench.store.transact((rows) => rows.timeline(id, 50)).value.some(({ kind }) => kind === 'sent')
  expect([1, 2, 3].map(isSent)).toEqual([true, false, false])
})

test('the API, a webhook and Alertmanager get the current description, whose change notifies nobody', async () => {
  const alert = own('WatchdogDnsFailing', 'DNS fails', {})
  const raise = (sentence: string) => {
    const record = { name: 'WatchdogDnsFailing', subject: '', state: 'firing', since: NOON, fired: alert }
    state = healthySiteState({ alerts: { 'WatchdogDnsFailing/': { ...record, raised: { holds: true, sentence } } } })
  }
  const resent = []
  const send = async ({ message }) => {
    resent.push(...message.alerts)
    return { ok: true }
  }
  raise('First.')
  const bench = await start({ remindEveryMs: HOUR })
  const webhook = Object.assign(bench.channel('mail'), { type: 'webhook' })
  Object.assign(bench.channel('chat'), { type: 'alertmanager', servers: [{ missed: 0, forgetsMs: HOUR, send }] })
  await bench.submitAlerts({ ...alert, annotations: { description: 'First.' } })
  raise('Second.')
  await bench.advance(2 * MINUTE)
  const [{ id, annotations }] = bench.path.list({ limit: 1 })
  expect(annotations.description).toBe('Second.')
  expect(bench.path.getIncident(id).incident.annotations.description).toBe('Second.')
  expect(resent.at(-1).description).toBe('Second.')
  expect(webhook.acceptedMessages).toHaveLength(1)
  await bench.advance(HOUR)
  expect(webhook.acceptedMessages.map(({ alerts }) => alerts[0].description)).toEqual(['First.', 'Second.'])
})

test.each([
  ['waits for the first round after a start, but not for long', 0, 0],
  ['does not wait for a host that is never probed', HOUR, 1],
])('the first message about an outage %s', async (_, uptimeMs, earlyPosts) => {
  state = healthySiteState()
  const { pve2: _unprobed, ...liveHosts } = state.liveHosts
  state = { ...state, liveHosts, liveRound: { now: { ...state.liveRound.now, startedAt: ahead(-uptimeMs) } } }
  const bench = await start()
  await bench.submitAlerts(DOWN)
  await bench.advance(20_000)
  expect(posts(bench, 'mail')).toHaveLength(earlyPosts)
  await bench.advance(25_000)
  expect(posts(bench, 'mail')).toHaveLength(1)
})
