import { describe, expect, test } from 'vitest'
import { applyChanges } from '../../test/support/core/apply-changes.ts'
import { FakeJournal, POLICY } from '../../test/support/engine/fakes.ts'
import type { AlertNote, AlertUpdate } from '../core/alert-catalog/types.ts'
import { EMPTY_SNAPSHOT, initialState } from '../core/state/initial.ts'
import type { Change, Decision, Event } from '../core/state/types.ts'
import { BufferedStateStore } from './buffered-state.ts'

const AT = { wallMs: 1, bootId: 'boot', monoMs: 1 }
const events = (sentence: string): Event => ({ code: 'host-up', severity: 'info', at: AT, sentence })
const record = (host: string, cycles: number): Change => {
  const outage = { id: 'outage-1', startedAt: AT, verdict: 'down' as const, cycles, wouldCycles: 0 }
  return { collection: 'hosts', key: host, value: { host, cycleTimes: [], outage } }
}
const seen: Change = {
  collection: 'liveDevices',
  key: 'strip',
  value: {
    device: 'strip',
    reachable: true,
    since: AT,
    readings: {},
    highPower: {},
    failureReported: false,
    failures: 0,
  },
}
const decision = (changes: Change[], words: Event[] = []): Decision => ({
  state: applyChanges(initialState(EMPTY_SNAPSHOT, POLICY, AT), changes),
  changes,
  events: words,
  incoming: [],
  effects: [],
})

const alert = (startsMs: number): AlertUpdate => ({
  kind: 'alert',
  source: 'own',
  status: 'firing',
  fingerprint: '0123456789abcdef',
  labels: { alertname: 'ProxmoxHostDown' },
  annotations: {},
  severity: 'critical',
  startsMs,
})
const NOTE: AlertNote = { kind: 'note', host: 'pve1', code: 'refused', sentence: 'Not now.', atMs: 1 }

function setUp() {
  const journal = new FakeJournal([])
  const memory = new BufferedStateStore(journal, initialState(EMPTY_SNAPSHOT, POLICY, AT))
  const full = (yes: boolean) => {
    journal.shouldReject = () => yes
  }
  return { journal, memory, full }
}

describe('memory', () => {
  test('volatile changes stay in memory, and an empty decision is not committed', () => {
    const { journal, memory } = setUp()
    expect(memory.applyDecision(decision([seen])).outcome).toEqual({ ok: true })
    expect(memory.state.liveDevices.strip?.reachable).toBe(true)
    expect(journal.commits).toEqual([])
    memory.applyDecision(decision([seen, record('pve1', 1)], [events('a')]))
    expect(journal.commits).toEqual([{ changes: [record('pve1', 1)], events: [events('a')] }])
  })

  test('on a full disk, the latest value of each row and every event are buffered', () => {
    const { journal, memory, full } = setUp()
    full(true)
    expect(memory.applyDecision(decision([record('pve1', 1)], [events('a')])).outcome).toMatchObject({
      ok: false,
      code: 'full',
    })
    expect(memory.state.hosts.pve1?.outage?.cycles).toBe(1)
    expect(memory.isFlushed).toBe(false)
    memory.applyDecision(decision([record('pve1', 2), record('pve2', 1)], [events('b')]))
    memory.applyDecision(decision([{ collection: 'hosts', key: 'pve2', value: undefined }]))
    expect(memory.retry().outcome).toMatchObject({ ok: false })
    full(false)
    expect(memory.retry().outcome).toEqual({ ok: true })
    expect(memory.isFlushed).toBe(true)
    expect(journal.commits).toEqual([
      {
        changes: [record('pve1', 2), { collection: 'hosts', key: 'pve2', value: undefined }],
        events: [events('a'), events('b')],
      },
    ])
    expect(memory.retry().outcome).toEqual({ ok: true })
    expect(journal.commits).toHaveLength(1)
  })

  test('buffered writes are included in the commit of the next decision', () => {
    const { journal, memory, full } = setUp()
    full(true)
    memory.applyDecision(decision([record('pve1', 1)], [events('a')]))
    full(false)
    expect(memory.applyDecision(decision([], [events('b')])).outcome).toEqual({ ok: true })
    expect(journal.commits).toEqual([{ changes: [record('pve1', 1)], events: [events('a'), events('b')] }])
  })

  test('even an empty decision fails while buffered writes cannot be committed', () => {
    const { memory, full } = setUp()
    full(true)
    memory.applyDecision(decision([record('pve1', 1)]))
    expect(memory.applyDecision(decision([seen])).outcome).toMatchObject({ ok: false })
  })

  test('the event buffer is bounded and keeps the newest events', () => {
    const { journal, memory, full } = setUp()
    full(true)
    for (let count = 0; count < 1_500; count += 1) memory.applyDecision(decision([], [events(`word ${count}`)]))
    full(false)
    memory.retry()
    const kept = journal.commits[0]?.events ?? []
    expect(kept).toHaveLength(1_000)
    expect(kept.at(-1)).toEqual(events('word 1499'))
  })

  test('inbox alerts are committed only with their own decision', () => {
    const { journal, memory } = setUp()
    const taken = memory.applyDecision({ ...decision([record('pve1', 1)], [events('a')]), incoming: [alert(1)] })
    expect(taken).toEqual({ outcome: { ok: true }, incoming: [alert(1)] })
    expect(memory.applyDecision(decision([record('pve1', 2)]))).toEqual({ outcome: { ok: true }, incoming: [] })
    expect(memory.applyDecision({ ...decision([]), incoming: [alert(2)] }).incoming).toEqual([alert(2)])
    expect(journal.commits).toHaveLength(3)
    expect(journal.inbox).toEqual([alert(1), alert(2)])
  })

  test('an alert that could not be committed is buffered and written once', () => {
    const { journal, memory, full } = setUp()
    full(true)
    expect(memory.applyDecision({ ...decision([]), incoming: [alert(1)] })).toMatchObject({
      outcome: { ok: false },
      incoming: [alert(1)],
    })
    expect(memory.isFlushed).toBe(false)
    // Only the new alert is returned, because the first was already sent directly.
    expect(memory.applyDecision({ ...decision([]), incoming: [alert(2)] }).incoming).toEqual([alert(2)])
    expect(memory.retry()).toMatchObject({ outcome: { ok: false }, incoming: [] })
    full(false)
    expect(memory.retry()).toEqual({ outcome: { ok: true }, incoming: [alert(1), alert(2)] })
    expect(memory.retry()).toEqual({ outcome: { ok: true }, incoming: [] })
    expect(memory.applyDecision(decision([], [events('b')])).incoming).toEqual([])
    expect(journal.inbox).toEqual([alert(1), alert(2)])
  })

  test('the alert buffer is bounded and drops notes first, then the oldest alerts', () => {
    const { journal, memory, full } = setUp()
    full(true)
    for (let count = 0; count < 900; count += 1)
      memory.applyDecision({ ...decision([]), incoming: [alert(count), NOTE] })
    for (let count = 900; count < 1_100; count += 1) memory.applyDecision({ ...decision([]), incoming: [alert(count)] })
    full(false)
    expect(memory.retry().incoming).toHaveLength(1_000)
    expect(journal.inbox[0]).toEqual(alert(100))
    expect(journal.inbox.at(-1)).toEqual(alert(1_099))
  })

  test('a working disk receives every event and alert of a decision, however many hosts fail in it', () => {
    const { journal, memory } = setUp()
    const alerts = Array.from({ length: 1_500 }, (_, index) => alert(index))
    const all = alerts.map(({ startsMs }) => events(`${startsMs}`))
    expect(memory.applyDecision({ ...decision([], all), incoming: alerts }).incoming).toEqual(alerts)
    expect(journal.inbox).toEqual(alerts)
    expect(journal.commits[0]?.events).toEqual(all)
  })

  test('a new policy takes effect but is never written to disk', () => {
    const { journal, memory } = setUp()
    memory.setPolicy({ ...POLICY, mode: 'dry-run' })
    expect(memory.state.policy.mode).toBe('dry-run')
    expect(journal.commits).toEqual([])
  })
})
