import { afterEach, describe, expect, test } from 'vitest'
import { disarmRowFixture } from '../../test/support/core/node-watchdog/observations.ts'
import {
  type CallLog,
  FakeBreadcrumbs,
  FakeDevice,
  FakeJournal,
  FakeProber,
  POLICY,
  untilAborted,
} from '../../test/support/engine/fakes.ts'
import { ManualClock } from '../../test/support/engine/manual-clock.ts'
import type { AlertUpdate, InboxItem } from '../core/alert-catalog/types.ts'
import type { Evidence } from '../core/state/features/evidence.ts'
import type { Command } from '../core/state/features/power.ts'
import { EMPTY_SNAPSHOT, initialState } from '../core/state/initial.ts'
import type { Change, Event, LoadedBreadcrumb, OperatorRequest, ServiceChange } from '../core/state/types.ts'
import { addMs } from '../core/time.ts'
import { DeviceQueues } from './device-queues.ts'
import { Engine } from './engine.ts'

const HOLD = POLICY.offHoldMs
const FULL = { ok: false, code: 'full', sentence: 'the disk is full' } as const
const engines: Engine[] = []
afterEach(() => {
  for (const engine of engines.splice(0)) engine.close()
})

function setUp(policy = POLICY) {
  const diary: CallLog = []
  const clock = new ManualClock()
  const journal = new FakeJournal(diary)
  const breadcrumbs = new FakeBreadcrumbs(diary)
  const prober = new FakeProber(clock)
  const device = new FakeDevice(diary)
  const queues = new DeviceQueues([device], clock)
  const events: Event[] = []
  const state = initialState(EMPTY_SNAPSHOT, policy, clock.now())
  const onEvent = (each: Event) => void events.push(each)
  const isBodySent: (readonly [boolean, string])[] = []
  const onInboxItems = (incoming: readonly InboxItem[], committed: boolean) => {
    for (const each of incoming) if (each.kind === 'alert') isBodySent.push([committed, wordOf(each)])
  }
  const engine = new Engine({ clock, journal, breadcrumbs, prober, queues, state, onEvent, onInboxItems })
  engines.push(engine)
  const codes = () => events.map(({ code }) => code)
  return {
    diary,
    clock,
    journal,
    breadcrumbs,
    probing: prober,
    device,
    queues,
    events,
    isBodySent,
    engine,
    codes,
  }
}

const wordOf = ({ labels, status }: AlertUpdate) => `${labels.alertname} ${status}`

type Bench = ReturnType<typeof setUp>

/** Starts the engine with a known device and a host that was seen alive. */
async function watching(bench = setUp(), breadcrumbs: LoadedBreadcrumb[] = []): Promise<Bench> {
  const { engine, queues } = bench
  engine.start(breadcrumbs)
  const look = await queues.inspect('strip')
  if (!look.ok) throw new TypeError(look.sentence)
  engine.dispatch({ kind: 'device-read', device: 'strip', identity: look.identity, readings: look.readings })
  await round(bench)
  bench.diary.length = 0
  return bench
}

async function round({ engine, probing, clock }: Bench): Promise<void> {
  const evidence: readonly Evidence[] = await probing.runRound(1, 0, new AbortController().signal)
  engine.dispatch({ kind: 'round', round: 1, evidence })
  await clock.settle()
}

/** Makes the host stop responding for the given number of rounds. */
async function dies(bench: Bench, rounds = 3): Promise<void> {
  bench.probing.alive = false
  for (let count = 0; count < rounds; count += 1) {
    await bench.clock.advance(POLICY.intervalMs)
    await round(bench)
  }
}

/** Advances time while rounds continue, so that the core does not detect a stall. */
async function pass(bench: Bench, ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= POLICY.intervalMs) {
    await bench.clock.advance(Math.min(left, POLICY.intervalMs))
    await round(bench)
  }
}

/** Makes the disk full from the first commit that contains such a command. */
function fullAt(op: string): (changes: readonly Change[]) => boolean {
  let full = false
  return (changes) => {
    full ||= changes.some(({ collection, value }) => collection === 'commands' && value?.op === op)
    return full
  }
}

describe('switching off', () => {
  test('an OFF is only sent after the operation and then the breadcrumb are on disk', async () => {
    const bench = await watching()
    await dies(bench)
    const { diary, breadcrumbs, device } = bench
    expect(device.state).toBe('off')
    const order = ['committed identify', 'identify', 'committed arm', 'arm', 'committed off', 'breadcrumb put', 'off']
    expect(diary.filter((each) => order.includes(each))).toEqual(order)
    expect([...breadcrumbs.files.values()]).toMatchObject([
      { device: 'strip', outlet: '0', deviceId: 'ID', target: 'pve1' },
    ])
  })

  test('the host is probed once more before an OFF, and left alone if it replies', async () => {
    const bench = await watching()
    bench.probing.alive = false
    const asked = bench.probing.runRound.bind(bench.probing)
    bench.probing.runRound = (number, deadlineMs, signal, hosts) => {
      bench.probing.alive = hosts !== undefined
      return asked(number, deadlineMs, signal, hosts)
    }
    await dies(bench)
    expect(bench.codes()).toContain('cycle-abandoned')
    expect(bench.diary).not.toContain('off')
  })

  test.each(['off', 'arm'])(
    'nothing is sent if the commit of %s fails, and the operation continues once the disk recovers',
    async (op) => {
      const bench = await watching()
      bench.journal.shouldReject = fullAt(op)
      await dies(bench)
      expect(bench.diary).toContain('commit failed')
      expect(bench.diary).not.toContain('off')
      if (op === 'arm') expect(bench.diary).not.toContain('arm')
      expect(bench.breadcrumbs.files.size).toBe(0)
      expect(bench.device.state).toBe('on')
      expect(bench.codes()).toContain('store-unavailable')
      expect(bench.engine.storeOk).toBe(false)
      bench.journal.shouldReject = () => false
      await pass(bench, 120_000)
      expect(bench.engine.storeOk).toBe(true)
      expect(bench.codes()).toContain('store-recovered')
    },
  )

  test('no OFF is sent if the breadcrumb cannot be written', async () => {
    const bench = await watching()
    bench.breadcrumbs.putResult = () => FULL
    await dies(bench)
    await pass(bench, 120_000)
    expect(bench.diary).toContain('breadcrumb failed')
    expect(bench.diary).not.toContain('off')
    expect(bench.device.state).toBe('on')
  })

  test('the outlet is read back if the driver throws during an OFF', async () => {
    const bench = await watching()
    bench.device.beforeCall = async (call) => {
      if (call === 'off') throw new TypeError('an internal error')
      return undefined
    }
    await dies(bench)
    await pass(bench, 60_000)
    expect(bench.diary.slice(bench.diary.indexOf('off'))).toContain('read')
    expect(bench.device.state).toBe('on')
    expect(bench.codes()).toContain('cycle-failed')
    expect(bench.breadcrumbs.files.size).toBe(0)
  })
})

describe('switching on', () => {
  test('an ON is sent even if the disk is full, and the breadcrumb is removed once it recovers', async () => {
    const bench = await watching()
    await dies(bench)
    expect(bench.device.state).toBe('off')
    bench.journal.shouldReject = () => true
    await pass(bench, HOLD + 120_000)
    expect(bench.device.state).toBe('on')
    expect(bench.diary).toContain('on')
    expect(bench.engine.state.operations).toEqual({})
    expect(bench.breadcrumbs.files.size).toBe(1)
    bench.journal.shouldReject = () => false
    await pass(bench, 30_000)
    expect(bench.breadcrumbs.files.size).toBe(0)
    const written = bench.journal.commits.flatMap(({ events }) => events.map(({ code }) => code))
    expect(written).toContain('cycle-done')
  })

  test('removing a breadcrumb is retried if it fails', async () => {
    const bench = await watching()
    await dies(bench)
    bench.breadcrumbs.removeResult = () => FULL
    await pass(bench, HOLD + 120_000)
    expect(bench.device.state).toBe('on')
    expect(bench.breadcrumbs.files.size).toBe(1)
    bench.breadcrumbs.removeResult = () => ({ ok: true })
    await pass(bench, 30_000)
    expect(bench.breadcrumbs.files.size).toBe(0)
  })

  test('an outlet with an orphaned breadcrumb is switched on at once, even if the disk is full', async () => {
    const bench = setUp()
    bench.journal.shouldReject = () => true
    bench.device.state = 'off'
    const offAt = bench.clock.now()
    const breadcrumb = {
      operation: 'plan-9',
      target: 'pve1',
      device: 'strip',
      outlet: '0',
      reason: 'dead',
      offAt,
      holdMs: HOLD,
    }
    await watching(bench, [breadcrumb])
    await pass(bench, 60_000)
    expect(bench.device.state).toBe('on')
    expect(bench.codes()).toContain('breadcrumb-honoured')
  })
})

describe('alerts', () => {
  const isAlert = (each: InboxItem): each is AlertUpdate => each.kind === 'alert'

  test('alerts are committed with their decision and published afterwards', async () => {
    const bench = await watching()
    await dies(bench)
    expect(bench.isBodySent).toEqual([
      [true, 'ProxmoxHostDown firing'],
      [true, 'ProxmoxPowerCycle firing'],
    ])
    expect(bench.journal.inbox.filter(isAlert).map(wordOf)).toEqual(bench.isBodySent.map(([, word]) => word))
    const off = bench.journal.commits.findIndex(({ changes }) =>
      changes.some(({ collection, value }) => collection === 'commands' && value?.op === 'off'),
    )
    expect(bench.journal.inboxBatches[off]?.filter(isAlert).map(wordOf)).toEqual(['ProxmoxPowerCycle firing'])
  })

  test('alerts that cannot be committed are published anyway, and again once they are stored', async () => {
    const bench = await watching()
    bench.journal.shouldReject = () => true
    await dies(bench)
    expect(bench.isBodySent).toEqual([
      [false, 'WatchdogStateStore firing'],
      [false, 'ProxmoxHostDown firing'],
    ])
    expect(bench.journal.inbox).toEqual([])
    await pass(bench, 60_000)
    expect(bench.isBodySent).toHaveLength(2)
    bench.journal.shouldReject = () => false
    await bench.clock.advance(5_000)
    expect(bench.isBodySent.slice(2, 4)).toEqual([
      [true, 'WatchdogStateStore firing'],
      [true, 'ProxmoxHostDown firing'],
    ])
    await pass(bench, 120_000)
    const words = bench.journal.inbox.filter(isAlert).map(wordOf)
    expect(words.filter((word) => word === 'ProxmoxHostDown firing')).toHaveLength(1)
    expect(words).toContain('WatchdogStateStore resolved')
  })

  test('publishing an alert may raise further alerts', async () => {
    const bench = await watching()
    bench.engine.dispatch({
      kind: 'observed',
      name: 'WatchdogDeadLetters',
      subject: 'ntfy',
      holds: true,
      sentence: 'x',
    })
    expect(bench.isBodySent).toEqual([[true, 'WatchdogDeadLetters firing']])
  })

  test('alerts are stored even if there is no listener', async () => {
    const { engine, journal } = setUpWithoutAlertPath()
    engine.dispatch({ kind: 'observed', name: 'WatchdogDeadLetters', subject: 'ntfy', holds: true, sentence: 'x' })
    expect(journal.inbox).toHaveLength(1)
  })
})

function setUpWithoutAlertPath() {
  const clock = new ManualClock()
  const journal = new FakeJournal([])
  const state = initialState(EMPTY_SNAPSHOT, POLICY, clock.now())
  const parts = { clock, journal, state, breadcrumbs: new FakeBreadcrumbs([]), prober: new FakeProber(clock) }
  const engine = new Engine({ ...parts, queues: new DeviceQueues([], clock), onEvent: () => undefined })
  engines.push(engine)
  return { engine, journal }
}

describe('orders', () => {
  const by = 'test'
  const reason = 'a test'
  const orders: OperatorRequest[] = [
    ...(['pve1', 'outlet:strip/0', 'nobody', 'outlet:gone/7', '*', ''] as const).flatMap(
      (target): OperatorRequest[] => [
        ...(['on', 'off', 'cycle'] as const).map(
          (goal): OperatorRequest => ({
            by,
            order: 'switch',
            target,
            goal,
            reason,
            protected: false,
            untilMs: 'release',
          }),
        ),
        { by, order: 'switch', target, goal: 'cycle', reason, protected: true, verify: true },
        { by, order: 'pause', target, reason },
        { by, order: 'resume', target },
        { by, order: 'maintenance', host: target, forMs: 60_000, reason },
        { by, order: 'maintenance-end', host: target },
        { by, order: 'clear-lockout', host: target },
        { by, order: 'accept-device', device: target },
      ],
    ),
    { by, order: 'accept-device', device: 'strip' },
  ]

  test.each(orders.map((order) => [JSON.stringify(order), order] as const))(
    'the order %s is answered exactly once',
    async (_name, order) => {
      const { engine, clock } = await watching()
      const answers: [string, unknown][] = []
      void engine.order(order).then((answer) => answers.push(['first', answer]))
      void engine
        .order({ by, order: 'resume', target: 'nobody-at-all' })
        .then((answer) => answers.push(['second', answer]))
      await clock.settle()
      expect(answers.map(([which]) => which)).toEqual(['first', 'second'])
      expect(answers[0]?.[1]).toMatchObject({ code: expect.any(String), sentence: expect.stringMatching(/\.$/) })
      expect(JSON.stringify(answers[1]?.[1])).toContain('nobody-at-all')
    },
  )

  test('an order is answered even if the disk is full or the engine has stopped', async () => {
    const bench = await watching()
    bench.journal.shouldReject = () => true
    expect(await bench.engine.order({ by, order: 'pause', target: 'pve1', reason })).toMatchObject({
      code: expect.any(String),
    })
    bench.engine.close()
    expect(await bench.engine.order({ by, order: 'pause', target: 'pve1', reason })).toMatchObject({
      ok: false,
      code: 'stopping',
    })
  })
})

describe('the loop', () => {
  test('inputs that arrive during a decision are processed right after it, in order', async () => {
    const bench = setUp()
    const seen: string[] = []
    const { engine } = bench
    const listener = (events: Event) => {
      seen.push(events.sentence)
      if (events.sentence === 'one') engine.dispatch({ kind: 'noted', code: 'watchdog-late', sentence: 'two' })
    }
    bench.events.push = (...each: Event[]) => {
      for (const events of each) listener(events)
      return 0
    }
    engine.dispatch({ kind: 'noted', code: 'watchdog-late', sentence: 'one' })
    expect(seen).toEqual(['one', 'two'])
  })

  test('stopping waits until all cut outlets are on again or the caller aborts', async () => {
    const without = setUp()
    without.device.beforeCall = async (call) =>
      call === 'arm'
        ? { ok: false, error: { code: 'not-supported', sentence: 'no timer', mayHaveTakenEffect: false } }
        : undefined
    const bench = await watching(without)
    await dies(bench)
    expect(bench.device.state).toBe('off')
    let stopped = false
    const stopping = bench.engine.stop(new AbortController().signal).then(() => {
      stopped = true
    })
    await bench.clock.settle()
    expect(stopped).toBe(false)
    await pass(bench, 60_000)
    await stopping
    expect(bench.device.state).toBe('on')
    expect(bench.breadcrumbs.files.size).toBe(0)

    const other = await watching()
    await dies(other)
    const hurry = new AbortController()
    hurry.abort()
    await other.engine.stop(hurry.signal)
    const before = other.events.length
    other.engine.dispatch({ kind: 'noted', code: 'watchdog-late', sentence: 'too late' })
    expect(other.events).toHaveLength(before)
  })
})

test('a queued OFF is not sent if its operation is aborted', async () => {
  const bench = await watching()
  const { diary, clock, device, queues, engine } = bench
  // A slow call is queued after the arm command and before the OFF.
  const slow = Promise.withResolvers<undefined>()
  const read: Command = {
    id: 'other',
    operation: 'other',
    outletIndex: 0,
    ref: { device: 'strip', outlet: '0' },
    op: 'read',
    attempt: 1,
    epoch: 1,
    sendBefore: addMs(clock.now(), 86_400_000),
  }
  device.beforeCall = async (call) => {
    if (call === 'arm') void queues.run(read, () => true)
    return call === 'read' ? slow.promise : undefined
  }
  await dies(bench, POLICY.failureThreshold)
  await clock.advance(100)
  expect(diary.slice(-3)).toEqual(['read', 'committed off', 'breadcrumb put'])
  expect(Object.values(engine.state.commands).map(({ op }) => op)).toEqual(['off'])
  engine.dispatch({ kind: 'stopping' })
  slow.resolve(undefined)
  await clock.advance(100)
  expect(diary).toContain('on')
  expect(diary).not.toContain('off')
})

test('a slow OFF is aborted and the outlet switched on if the host recovers', async () => {
  const bench = await watching()
  const { diary, clock, probing, device } = bench
  device.beforeCall = async (call, signal) => {
    if (call !== 'off') return undefined
    await untilAborted(signal)
    diary.push('off ended')
    return { ok: false, error: { code: 'aborted', sentence: 'It was ended.', mayHaveTakenEffect: true } }
  }
  await dies(bench, POLICY.failureThreshold)
  await clock.advance(10_000)
  expect(diary.at(-1)).toBe('off')
  probing.alive = true
  await clock.advance(10_000)
  expect(diary.filter((each) => ['off', 'off ended', 'on'].includes(each))).toEqual(['off', 'off ended', 'on'])
})

describe('the rows of a service', () => {
  const disarm = (value: ReturnType<typeof disarmRowFixture> | undefined): ServiceChange => ({
    collection: 'disarms',
    key: 'main/pve1',
    value,
  })
  const stored = ({ commits }: FakeJournal) =>
    commits.flatMap(({ changes }) => changes).findLast(({ collection }) => collection === 'disarms')?.value

  test('a write that names a row twice stores its last value', async () => {
    const { engine, journal } = await watching()
    expect(engine.write([disarm(undefined), disarm(disarmRowFixture())])).toBe(true)
    expect(stored(journal)).toEqual(disarmRowFixture())
  })

  test('a row that was written is on disk and in the state until it is removed', async () => {
    const { engine, journal } = await watching()
    expect(engine.write([disarm(disarmRowFixture())])).toBe(true)
    expect([stored(journal), engine.state.disarms]).toEqual([disarmRowFixture(), { 'main/pve1': disarmRowFixture() }])
    expect(engine.write([disarm(undefined)])).toBe(true)
    expect([stored(journal), engine.state.disarms]).toEqual([undefined, {}])
  })

  test.each([
    ['a new row', undefined, disarmRowFixture()],
    ['a changed row', disarmRowFixture(), disarmRowFixture({ permanent: true })],
    ['a removal', disarmRowFixture(), undefined],
  ])('%s that the disk refused is not stored when the disk recovers', async (_, before, wanted) => {
    const { engine, journal } = await watching()
    engine.write([disarm(before)])
    journal.shouldReject = () => true
    expect(engine.write([disarm(wanted)])).toBe(false)
    expect([engine.storeOk, engine.state.disarms['main/pve1']]).toEqual([false, before])
    journal.shouldReject = () => false
    engine.dispatch({ kind: 'wake' })
    expect([engine.storeOk, stored(journal)]).toEqual([true, before])
  })

  test('a write is refused while a decision is being committed, and after the engine has closed', async () => {
    const { engine, journal } = await watching()
    const written: boolean[] = []
    journal.shouldReject = () => {
      written.push(engine.write([disarm(disarmRowFixture())]))
      return false
    }
    engine.dispatch({ kind: 'noted', code: 'node-watchdog-trouble', sentence: 'HA is busy.' })
    engine.close()
    written.push(engine.write([disarm(disarmRowFixture())]))
    expect([written, engine.state.disarms]).toEqual([[false, false], {}])
  })
})
