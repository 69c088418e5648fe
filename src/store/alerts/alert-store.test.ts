import { renameSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { setImmediate as turn } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import {
  alertUpdate,
  openInMemoryAlertStore,
  sampleIncident,
  sampleNote,
  transactOrThrow,
} from '../../../test/support/store/alerts/samples.ts'
import {
  createStoreTempDirectory,
  openOrFail,
  removeDirectory,
  sampleEvent,
  sampleHostChange,
  timestampAt,
} from '../../../test/support/store/samples.ts'
import type { InboxItem } from '../../core/alert-catalog/types.ts'
import { failure } from '../../core/result.ts'
import type { AlertRows } from '../../ports/alert-store.ts'
import { openOffline } from '../offline.ts'
import type { Store } from '../store.ts'
import { createUnavailableStore } from '../unavailable.ts'

let directory: string
let store: Store
beforeEach(() => {
  directory = createStoreTempDirectory()
  store = openOrFail(directory)
})
afterEach(() => {
  store.close()
  removeDirectory(directory)
})

const inbox = () => transactOrThrow(store.alerts, (rows) => rows.inbox(10_000))
const reopen = () => {
  store.close()
  store = openOrFail(directory)
}

describe('accepting alerts', () => {
  test('accepted alerts are in the inbox unchanged and in order, even after a restart', async () => {
    const full = alertUpdate('Full', {
      source: 'generic',
      status: 'resolved',
      labels: { alertname: 'Full', __proto__x: 'a', 'ünï 🦫': '"\\\u0000\n', '1': 'one' },
      annotations: { summary: '<b>&*_`' },
      endsMs: 2_000.5,
      link: 'https://prometheus.test/graph',
      extra: { generatorURL: 'x', nested: [{ deep: null }], __proto__: { a: 1 } },
    })
    const together: InboxItem[] = [full, sampleNote]
    expect(await store.alerts.accept(together, 1_234.5)).toEqual({ ok: true })
    expect(await store.alerts.accept([alertUpdate()], 5)).toEqual({ ok: true })
    reopen()
    const rows = [
      { id: 1, receivedAtMs: 1_234.5, incoming: together },
      { id: 2, receivedAtMs: 5, incoming: [alertUpdate()] },
    ]
    expect(inbox()).toEqual(JSON.parse(JSON.stringify(rows)))
    expect(transactOrThrow(store.alerts, (all) => all.inbox(1))).toHaveLength(1)
    expect(store.alerts.inboxSize()).toBe(2)
    transactOrThrow(store.alerts, (all) => all.removeInboxRows([99, 1]))
    expect(inbox().map(({ id }) => id)).toEqual([2])
    transactOrThrow(store.alerts, (all) => all.removeInboxRows([2]))
    expect(store.alerts.inboxSize()).toBe(0)
    await store.alerts.accept([sampleNote], 6)
    expect(inbox().map(({ id }) => id)).toEqual([3])
  })

  test('an empty batch is accepted without creating a row', async () => {
    expect(await store.alerts.accept([], 1)).toEqual({ ok: true })
    expect(store.alerts.inboxSize()).toBe(0)
  })

  test.each<[string, unknown]>([
    ['no fingerprint', { ...alertUpdate(), fingerprint: undefined }],
    ['a label that is no text', { ...alertUpdate(), labels: { alertname: 'x', n: 5 } }],
    ['labels that are a list', { ...alertUpdate(), labels: ['x'] }],
    ['no such severity', { ...alertUpdate(), severity: 'loud' }],
    ['a time that JSON does not know', { ...alertUpdate(), startsMs: Number.NaN }],
    ['an end without end', { ...alertUpdate(), endsMs: Number.POSITIVE_INFINITY }],
    ['what no JSON holds', { ...alertUpdate(), extra: { big: 10n } }],
    ['nested without an end', { ...alertUpdate(), extra: nested(100_000) }],
    ['a kind of its own', { kind: 'greeting' }],
    ['nothing', null],
  ])('an invalid batch is refused without affecting others: %s', async (_, bad) => {
    const outcomes = Promise.all([
      store.alerts.accept([alertUpdate('before')], 1),
      store.alerts.accept([alertUpdate(), bad as InboxItem], 1),
      store.alerts.accept([alertUpdate('after')], 1),
    ])
    const [before, refused, after] = await outcomes
    expect([before, after]).toEqual([{ ok: true }, { ok: true }])
    expect(refused).toMatchObject({ ok: false, code: 'invalid' })
    expect(refused).toHaveProperty('sentence', expect.stringContaining('is malformed'))
    expect(inbox()).toHaveLength(2)
  })

  test('a batch with an invalid time of receipt is refused', async () => {
    expect(await store.alerts.accept([sampleNote], Number.NaN)).toMatchObject({ ok: false, code: 'invalid' })
  })
})

describe('group commit', () => {
  test('calls in the same event loop turn share a transaction, and later calls get their own', async () => {
    const { database, alerts } = openInMemoryAlertStore()
    let transactions = 0
    const exec = database.exec.bind(database)
    database.exec = (sql) => {
      if (sql === 'commit') transactions += 1
      exec(sql)
    }
    const some = Array.from({ length: 64 }, (_, index) => alerts.accept([alertUpdate(`${index}`)], index))
    expect(transactions).toBe(0)
    expect(await Promise.all(some)).toEqual(some.map(() => ({ ok: true })))
    expect(transactions).toBe(1)
    await alerts.accept([sampleNote], 1)
    expect(transactions).toBe(2)
    expect(transactOrThrow(alerts, (rows) => rows.inbox(100)).map(({ receivedAtMs }) => receivedAtMs)).toEqual([
      ...some.map((_, index) => index),
      1,
    ])
  })

  test('a failed group commit writes nothing and returns the failure to every caller', async () => {
    const { database, alerts } = openInMemoryAlertStore()
    database.exec(`create trigger trouble before insert on inbox when new.received_ms = 5
      begin select raise(abort, 'the disk said no'); end`)
    const outcomes = await Promise.all(Array.from({ length: 10 }, (_, index) => alerts.accept([alertUpdate()], index)))
    for (const outcome of outcomes) {
      expect(outcome).toMatchObject({ ok: false, sentence: expect.stringContaining('the disk said no') })
    }
    expect(alerts.inboxSize()).toBe(0)
    expect(await alerts.accept([alertUpdate()], 6)).toEqual({ ok: true })
    expect(alerts.inboxSize()).toBe(1)
  })

  test('calls beyond the queue limit are refused at once, and the others are written', async () => {
    const { alerts } = openInMemoryAlertStore()
    const waiting = Array.from({ length: 10_000 }, () => alerts.accept([sampleNote], 1))
    expect(await alerts.accept([sampleNote], 1)).toMatchObject({ ok: false, code: 'busy' })
    expect(new Set((await Promise.all(waiting)).map(({ ok }) => ok))).toEqual(new Set([true]))
    expect(alerts.inboxSize()).toBe(10_000)
    expect(await alerts.accept([sampleNote], 1)).toEqual({ ok: true })
  })

  test('calls beyond the size limit of the queue are refused', async () => {
    const { alerts } = openInMemoryAlertStore()
    const large = alertUpdate('Large', { annotations: { summary: 'x'.repeat(15_000_000) } })
    const outcomes = await Promise.all(Array.from({ length: 6 }, () => alerts.accept([large], 1)))
    expect(outcomes.map(({ ok }) => ok)).toEqual([true, true, true, true, false, false])
    expect(outcomes[5]).toMatchObject({ code: 'busy' })
    expect(alerts.inboxSize()).toBe(4)
  })

  test('a commit of the engine goes ahead of queued inbox rows', async () => {
    const waiting = Array.from({ length: 3 }, (_, index) => store.alerts.accept([alertUpdate()], 100 + index))
    expect(store.commit([], [], [sampleNote])).toEqual({ ok: true })
    await Promise.all(waiting)
    expect(inbox().map(({ incoming }) => incoming[0]?.kind)).toEqual(['note', 'alert', 'alert', 'alert'])
  })

  test('a large group is written in parts, so that the engine can commit in between', async () => {
    const waiting = Array.from({ length: 2_500 }, () => store.alerts.accept([alertUpdate()], 1))
    await turn()
    const before = store.alerts.inboxSize()
    store.commit([], [], [sampleNote])
    await Promise.all(waiting)
    expect(before).toBeGreaterThan(0)
    expect(before).toBeLessThan(2_500)
    expect(transactOrThrow(store.alerts, (rows) => rows.inbox(10_000))[before]?.incoming).toEqual([sampleNote])
    expect(store.alerts.inboxSize()).toBe(2_501)
  })

  test('queued rows are written before the store closes', async () => {
    const waiting = store.alerts.accept([alertUpdate()], 1)
    reopen()
    expect(await waiting).toEqual({ ok: true })
    expect(store.alerts.inboxSize()).toBe(1)
  })
})

describe('the commit of a decision', () => {
  test('the alerts of a decision are written as one row in its transaction', () => {
    const together = [alertUpdate('HostDown', { source: 'own' }), sampleNote]
    expect(store.commit([sampleHostChange('pve1')], [sampleEvent('down')], together)).toEqual({ ok: true })
    expect(store.commit([], [], [sampleNote])).toEqual({ ok: true })
    reopen()
    expect(inbox()).toEqual([
      { id: 1, receivedAtMs: timestampAt(0).wallMs, incoming: together },
      { id: 2, receivedAtMs: timestampAt(0).wallMs, incoming: [sampleNote] },
    ])
  })

  test('a commit is refused entirely if an alert or a row is malformed', () => {
    const bad = alertUpdate('x', { startsMs: Number.NaN })
    expect(store.commit([sampleHostChange('pve1')], [sampleEvent('x')], [bad])).toMatchObject({
      ok: false,
      code: 'invalid',
    })
    const event = sampleEvent('x', { at: { ...timestampAt(0), wallMs: Number.NaN } })
    expect(store.commit([sampleHostChange('pve1')], [event], [sampleNote])).toMatchObject({
      ok: false,
      code: 'invalid',
    })
    expect(store.load().hosts).toEqual({})
    expect(store.alerts.inboxSize()).toBe(0)
  })
})

describe('a transaction', () => {
  test('a transaction is rolled back and the error rethrown if its callback throws', () => {
    expect(() =>
      store.alerts.transact((rows) => {
        rows.insertIncident(sampleIncident('f1'))
        throw new RangeError('a bug in the code')
      }),
    ).toThrow(RangeError)
    expect(store.alerts.listIncidents({ limit: 10 })).toEqual([])
    expect(transactOrThrow(store.alerts, (rows) => rows.insertIncident(sampleIncident('f1')).id)).toBe(1)
  })

  test('a transaction that SQLite rejects returns a failure and writes nothing', () => {
    const outcome = store.alerts.transact((rows) => {
      rows.insertIncident(sampleIncident('f1'))
      rows.insertIncident(sampleIncident('f1'))
    })
    expect(outcome).toMatchObject({
      ok: false,
      code: 'invalid',
      sentence: expect.stringContaining('Could not save alerts'),
    })
    expect(store.alerts.listIncidents({ limit: 10 })).toEqual([])
  })

  test('the row accessors cannot be used outside their transaction', () => {
    let escaped: AlertRows | undefined
    transactOrThrow(store.alerts, (rows) => {
      escaped = rows
    })
    expect(() => escaped?.insertIncident(sampleIncident('f1'))).toThrow('only be written inside a transaction')
    expect(store.alerts.listIncidents({ limit: 10 })).toEqual([])
  })

  test('a nested transaction is refused without harming the outer one', () => {
    expect(() =>
      store.alerts.transact((rows) => {
        rows.insertIncident(sampleIncident('f1'))
        store.alerts.transact(() => undefined)
      }),
    ).toThrow('cannot be nested')
    expect(store.alerts.listIncidents({ limit: 10 })).toEqual([])
    transactOrThrow(store.alerts, (rows) => {
      rows.insertIncident(sampleIncident('f2'))
      expect(store.commit([sampleHostChange('pve1')], [])).toMatchObject({ ok: false, code: 'invalid' })
    })
    expect(store.alerts.listIncidents({ limit: 10 })).toHaveLength(1)
    expect(store.load().hosts).toEqual({})
  })

  test('a transaction cannot be asynchronous', () => {
    const work = async (rows: AlertRows) => void rows.insertIncident(sampleIncident('f1'))
    expect(() => store.alerts.transact(work)).toThrow('must be synchronous')
    expect(store.alerts.listIncidents({ limit: 10 })).toEqual([])
  })
})

describe('a state that cannot be written', () => {
  test('after close, every alert store method returns and nothing is written', async () => {
    await store.alerts.accept([sampleNote], 1)
    store.close()
    let ran = false
    const outcome = store.alerts.transact(() => {
      ran = true
    })
    expect(outcome).toMatchObject({ ok: false, code: 'closed' })
    expect(ran).toBe(false)
    expect(await store.alerts.accept([sampleNote], 1)).toMatchObject({ ok: false, code: 'closed' })
    expect(store.alerts.listIncidents({ limit: 1 })).toEqual([])
    expect(store.alerts.listDeliveries({ limit: 1 })).toEqual([])
    expect(store.alerts.queues()).toEqual([])
    expect(store.alerts.inboxSize()).toBe(0)
  })

  test('writes fail if the file was removed while in use', async () => {
    transactOrThrow(store.alerts, (rows) => rows.insertIncident(sampleIncident('f1')))
    unlinkSync(join(directory, 'state.sqlite'))
    const removed = { ok: false, code: 'io', sentence: expect.stringContaining('was removed or replaced') }
    expect(await store.alerts.accept([sampleNote], 1)).toMatchObject(removed)
    expect(store.alerts.transact(() => undefined)).toMatchObject(removed)
    expect(store.commit([], [], [sampleNote])).toMatchObject(removed)
    expect(store.alerts.listIncidents({ limit: 5 })).toHaveLength(1)
  })

  test('the fallback for a state that cannot be opened reports the reason', async () => {
    const why = failure('full', 'The disk is full.')
    const { alerts, commit } = createUnavailableStore('nowhere', why)
    expect(await alerts.accept([sampleNote], 1)).toBe(why)
    expect(alerts.transact(() => expect.unreachable())).toBe(why)
    expect(commit([], [], [sampleNote])).toBe(why)
    expect([alerts.listIncidents({ limit: 1 }), alerts.listDeliveries({ limit: 1 }), alerts.queues()]).toEqual([
      [],
      [],
      [],
    ])
    expect(alerts.inboxSize()).toBe(0)
  })
})

describe('together with the state', () => {
  test('a backup includes the alerts', async () => {
    await store.alerts.accept([alertUpdate()], 1)
    transactOrThrow(store.alerts, (rows) => rows.insertIncident(sampleIncident('f1')))
    expect(await store.backup(join(directory, 'copy'))).toMatchObject({ ok: true })
    const copy = new DatabaseSync(join(directory, 'copy'), { readOnly: true })
    expect(copy.prepare('select fingerprint from incident').all()).toEqual([{ fingerprint: 'f1' }])
    expect(copy.prepare('select count(*) as count from inbox').get()).toEqual({ count: 1 })
    copy.close()
  })

  test('an offline state is read and copied with its alerts', async () => {
    store.commit([sampleHostChange('pve1')], [sampleEvent('x')], [sampleNote])
    transactOrThrow(store.alerts, (rows) => rows.insertIncident(sampleIncident('f1')))
    store.close()
    const opening = openOffline(directory)
    if (!opening.ok) throw new Error(opening.sentence)
    expect(opening.state.load()).toMatchObject({ ok: true, snapshot: { hosts: { pve1: {} } } })
    expect(await opening.state.backup(join(directory, 'copy'))).toMatchObject({ ok: true })
    opening.state.close()
    renameSync(join(directory, 'copy'), join(directory, 'state.sqlite'))
    store = openOrFail(directory)
    expect(inbox()).toMatchObject([{ incoming: [sampleNote] }])
    expect(store.alerts.listIncidents({ limit: 9 })).toHaveLength(1)
  })

  test('pruning the state prunes the alerts, and both are counted', () => {
    store.close()
    store = openOrFail(directory, { maxAlerts: 2, maxEvents: 3 })
    store.commit(
      [],
      Array.from({ length: 5 }, () => sampleEvent('x')),
    )
    transactOrThrow(store.alerts, (rows) => {
      for (const name of ['a', 'b', 'c', 'd', 'e']) rows.insertIncident(sampleIncident(name, { status: 'resolved' }))
    })
    expect(store.prune()).toEqual({ ok: true, removed: 2 + 3, hasMore: false })
    expect(store.alerts.listIncidents({ limit: 9 }).map(({ fingerprint }) => fingerprint)).toEqual(['e', 'd'])
  })

  test('a damaged row does not block startup and is reported when it is read', async () => {
    await store.alerts.accept([sampleNote], 1)
    await store.alerts.accept([sampleNote], 2)
    store.close()
    const database = new DatabaseSync(join(directory, 'state.sqlite'))
    database.exec(`update inbox set incoming = '{' where id = 1`)
    database.close()
    const met: unknown[] = []
    store = openOrFail(directory, { onUnreadableAlert: (row) => met.push(row) })
    expect(inbox().map(({ id }) => id)).toEqual([2])
    expect(met).toEqual([{ table: 'inbox', id: 1, reason: 'it is not JSON' }])
  })
})

function nested(depth: number): Record<string, unknown> {
  let value: Record<string, unknown> = {}
  for (let level = 0; level < depth; level += 1) value = { value }
  return value
}
