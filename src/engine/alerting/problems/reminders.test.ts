import { afterEach, expect, test } from 'vitest'
import { ahead, NOON } from '../../../../test/faces/clock.ts'
import { healthySiteState } from '../../../../test/faces/situation.ts'
import { fakeSendFailure } from '../../../../test/support/engine/alert-channel.ts'
import { AlertHarness, SkewableClock } from '../../../../test/support/engine/alert-harness.ts'
import { alertUpdate, channelPolicy, HOUR, receiverPolicy } from '../../../../test/support/engine/alert-samples.ts'
import type { MemoryAlertStore } from '../../../../test/support/engine/alert-store.ts'
import type { AlertUpdate, Labels } from '../../../core/alert-catalog/types.ts'
import { BUILT_IN_ALERTS, findAlertDefinition } from '../../../core/alerts/own/catalog.ts'
import type { AlertPolicy } from '../../../core/alerts/policy.ts'

/** Skips time on both clocks, which costs far less than playing it. */
class SkippingClock extends SkewableClock {
  skippedMs = 0

  override now() {
    const now = super.now()
    return { ...now, wallMs: now.wallMs + this.skippedMs, monoMs: now.monoMs + this.skippedMs }
  }
}

const NOON_MINUTE = Math.floor(NOON.wallMs / 60_000) % 1_440
const QUIET_AFTERNOON = { fromMinute: NOON_MINUTE - 60, toMinute: NOON_MINUTE + 180 }
const ROUTE_TO_ALL = { matchers: [], severities: [], receivers: ['all'], goOn: false }

let clock: SkippingClock
let bench: AlertHarness
afterEach(() => bench.stop())

/** The hours since the alert fired at which each channel got a post, and whether that rang. */
let posts: Record<string, string[]>

async function start(update: AlertUpdate, policy: Partial<AlertPolicy>, store?: MemoryAlertStore, hours = 0) {
  const { labels, fingerprint } = update
  const [name = '', subject] = [labels.alertname, 'home/pve1/x']
  const fired = { labels, fingerprint, summary: name, startsMs: NOON.wallMs }
  const raised = { holds: true, sentence: 'It is so.', facts: {} }
  const record = { key: `${name}/${subject}`, name, subject, state: 'firing', since: NOON, fired, raised } as const
  const state = { ...healthySiteState(), alerts: update.source === 'own' ? { [record.key]: record } : {} }
  clock = new SkippingClock()
  clock.wallClockOffsetMs = NOON.wallMs + hours * HOUR - clock.now().wallMs
  bench = new AlertHarness({
    ...{ clock, store },
    site: () => ({ state, now: ahead(clock.now().wallMs - NOON.wallMs), clusters: [] }),
    policy: {
      channels: ['chat', 'program', 'siren'].map((channel) => channelPolicy(channel)),
      receivers: [
        receiverPolicy('all', { chain: [['chat'], ['siren']] }),
        receiverPolicy('log', { chain: [['program']] }),
      ],
      routes: [{ matchers: [], severities: [], receivers: ['all', 'log'], goOn: false }],
      ...{ ringsWhenNeeded: true, remindEveryMs: 4 * HOUR, ...policy },
    },
  })
  for (const channel of ['program', 'siren']) Object.assign(bench.channel(channel), { type: 'command' })
  await bench.start()
}

async function fire(name: string, policy: Partial<AlertPolicy> = {}, fields: Partial<AlertUpdate> = {}) {
  const { severity = 'warning' } = findAlertDefinition(name) ?? {}
  const labels: Labels = { cluster: 'home', node: 'pve1', severity }
  const update = alertUpdate(name, { labels, severity, startsMs: NOON.wallMs, ...fields })
  posts = { chat: [], program: [], siren: [] }
  await start(update, policy)
  await bench.submitAlerts(update)
  await passUntil(0)
  return update
}

async function passUntil(endHours: number): Promise<void> {
  const elapsedHours = () => Math.floor((bench.wallMs - NOON.wallMs) / HOUR)
  do {
    if (elapsedHours() < endHours) clock.skippedMs += 4 * HOUR - 15_000
    // Any input makes the dispatcher look at the clock.
    await bench.submitAlerts({ kind: 'note', code: '', sentence: '', atMs: 0 })
    await bench.advance(15_000)
    for (const [name, seen] of Object.entries(posts)) {
      const messages = bench.channel(name).requests.splice(0)
      seen.push(...messages.map(({ message }) => `${elapsedHours()}${message.severity === 'critical' ? ' rings' : ''}`))
    }
  } while (elapsedHours() < endHours)
}

const listAlerts = (stake: string) =>
  Object.keys(BUILT_IN_ALERTS).filter((name) => findAlertDefinition(name)?.stake === stake)

test.each(listAlerts('protection'))('%s is posted as a warning, and is critical for a program', async (name) => {
  await fire(name)
  await bench.advance(10 * 60_000)
  await passUntil(0)
  expect(posts).toEqual({ chat: ['0'], program: ['0 rings'], siren: [] })
})

test.each(listAlerts('data'))('%s rings, and its reminder does not', async (name) => {
  await fire(name)
  await passUntil(24)
  expect(posts.chat).toEqual(['0 rings', '24'])
})

const DAYS = 24
const THINNED = ['24', '72', '168', '336', '504']

test.each([
  ['a warning that is sent by itself', 'PveGuestDiskFull', '0'],
  ['a warning that has a problem', 'PveStorageFull', '0'],
  ['lost protection', 'PbsVerificationFailed', '0'],
  ['a failing disk', 'PveDiskFailing', '0 rings'],
])(
  'the reminders of %s come after one day, two more, four more and then weekly, and never ring',
  async (_, name, first) => {
    await fire(name)
    await passUntil(22 * DAYS)
    expect(posts.chat).toEqual([first, ...THINNED])
    expect(posts.program).toHaveLength(1 + 22 * 6)
    expect(posts.siren).toEqual([])
  },
)

test.each(['PveGuestDiskFull', 'PveStorageFull'])(
  'the reminders of %s keep thinning out after a restart',
  async (name) => {
    const update = await fire(name)
    await passUntil(2 * DAYS)
    await bench.stop()
    // The reminder of the third day falls into the watchdog's absence.
    await start(update, {}, bench.store, 4 * DAYS)
    await passUntil(4 * DAYS)
    await passUntil(8 * DAYS)
    expect(posts.chat).toEqual(['0', '24', '96', '168'])
  },
)

test.each([
  ['something is down', 'PvePoolStopped', {}, {}, ['0 rings', '4 rings', '8 rings']],
  ['the watchdog cannot watch', 'WatchdogStateStore', {}, {}, ['0 rings', '4 rings', '8 rings']],
  ['the owner has set the interval of a warning', 'PveGuestDiskFull', { isRemindEverySet: true }, {}, ['0', '4', '8']],
  ['the owner has set that of a disk', 'PveDiskFailing', { isRemindEverySet: true }, {}, ['0 rings', '4', '8']],
  ['a warning is from another system', 'DiskSpace', {}, { source: 'alertmanager' }, ['0', '4', '8']],
  ['`ring` is critical', 'PveStorageFull', { ringsWhenNeeded: false }, {}, ['0', '4', '8']],
  [
    '`ring` is critical for a drill',
    'WatchdogDrillFailed',
    { ringsWhenNeeded: false },
    {},
    ['0 rings', '4 rings', '8 rings'],
  ],
] as const)('reminders come every four hours if %s', async (_, name, policy, fields, expected) => {
  await fire(name, policy, fields)
  await passUntil(8)
  expect(posts.chat).toEqual(expected)
})

test('the reminder of a failing disk waits for the end of quiet hours, although the disk has rung', async () => {
  await fire('PveDiskFailing', { quietHours: QUIET_AFTERNOON })
  await passUntil(28)
  expect(posts.chat).toEqual(['0 rings', '28'])
})

test.each([
  ['PveGuestDiskFull', ['0', '4']],
  ['PveStorageFull', ['0', '4']],
  ['PveRaidDegraded', ['0 rings', '4 rings']],
  ['PveZfsPoolDegraded', ['0 rings', '4 rings']],
])(
  'people are notified if %s gets worse, even after an acknowledgement, and programs are not',
  async (name, expected) => {
    const update = await fire(name)
    expect(bench.path.acknowledge(bench.incident(name).id, 'anna', '')).toMatchObject({ ok: true })
    await passUntil(4)
    await bench.submitAlerts({ ...update, isWorse: true })
    await passUntil(4)
    expect(posts).toEqual({ chat: expected, program: [expected[0]], siren: [] })
  },
)

test('with `ring: critical`, only the reminders tell that an alert has become worse', async () => {
  const update = await fire('PveGuestDiskFull', { ringsWhenNeeded: false })
  await bench.submitAlerts({ ...update, isWorse: true })
  await passUntil(0)
  expect(posts.chat).toEqual(['0'])
})

test.each(['PveNeverReadable', 'PveUpdatesPending'])('the notice %s makes no sound', async (name) => {
  const update = alertUpdate(name, { severity: 'info', labels: { cluster: 'home', severity: 'info' } })
  await start(update, {})
  await bench.submitAlerts(update)
  await bench.advance(15_000)
  expect(bench.channel('chat').requests.map(({ message }) => message.isSilent)).toEqual([true])
})

test.each([
  ['for ten minutes', 'PowerDeviceUnreachable', {}],
  ['by quiet hours', 'OutletMissing', { quietHours: QUIET_AFTERNOON }],
])(
  'a post that was held back %s goes to the next channel of a chain if the first refuses it',
  async (_, name, policy) => {
    await fire(name, {
      ...policy,
      receivers: [receiverPolicy('all', { chain: [['chat'], ['siren']] })],
      routes: [ROUTE_TO_ALL],
    })
    Object.assign(bench.channel('siren'), { type: 'email' })
    bench.channel('chat').respond = () => fakeSendFailure('rejected', { retryAdvice: 'never' })
    clock.skippedMs += 3.5 * HOUR
    await bench.advance(15_000)
    await passUntil(0)
    expect(posts.siren).toEqual(['3'])
  },
)

test('a channel after which a siren waits for an acknowledgement gets every post before that siren', async () => {
  const receivers = [receiverPolicy('all', { chain: [['chat'], ['siren']], until: 'acknowledged' })]
  await fire('PowerDeviceUnreachable', { receivers, routes: [ROUTE_TO_ALL], quietHours: QUIET_AFTERNOON })
  expect(posts.chat).toEqual(['0'])
  await passUntil(8)
  expect(posts.chat).toEqual(['0', '4', '8'])
})

test('an alert about lost protection that began with `ring: critical` stops ringing with `when-needed`', async () => {
  const update = await fire('OutletMissing', { ringsWhenNeeded: false })
  await bench.stop()
  await start(update, {}, bench.store, 1)
  await passUntil(29)
  expect(posts.chat).toEqual(['0 rings', '5', '25'])
})

test('a RAID that loses a further member under a silence rings when that ends', async () => {
  const update = await fire('PveRaidDegraded')
  const silence = { matchers: ['alertname=PveRaidDegraded'], forMs: HOUR, by: 'anna', comment: '' }
  expect(bench.path.createSilence(silence)).toMatchObject({ ok: true })
  await passUntil(0)
  await bench.submitAlerts({ ...update, isWorse: true })
  await passUntil(4)
  expect(posts.chat).toEqual(['0 rings', '4 rings'])
})

test('a storage that gets worse while its first post cannot leave is posted once', async () => {
  const update = alertUpdate('PveStorageFull', {
    severity: 'warning',
    labels: { cluster: 'home', severity: 'warning' },
  })
  await start(update, {})
  const chat = bench.channel('chat')
  chat.respond = () => fakeSendFailure('unreachable')
  for (const each of [update, { ...update, isWorse: true } as const]) {
    await bench.submitAlerts(each)
    await bench.advance(15_000)
  }
  chat.respond = () => undefined
  await bench.advance(4 * 60_000)
  expect(chat.acceptedMessages).toHaveLength(1)
})

test.each([
  ['at once makes a sound', 0, false],
  ['only after the same outage is silent', 1, true],
])('a warning about another channel that arrives %s', async (_, failures, isSilent) => {
  const update = alertUpdate('WatchdogChannelFailing', { severity: 'warning', labels: { channel: 'mail' } })
  await start(update, {})
  const chat = bench.channel('chat')
  chat.respond = () => (chat.requests.length <= failures ? fakeSendFailure('unreachable') : undefined)
  await bench.submitAlerts(update)
  await bench.advance(2 * 60_000)
  expect(chat.acceptedMessages.map((message) => message.isSilent)).toEqual([isSilent])
})
