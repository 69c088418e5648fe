import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { expect, onTestFinished, test, vi } from 'vitest'
import { createTestDirectory, query, unpackReleasedState } from '../../../test/support/store/released-states.ts'
import { openOrFail, sampleEvent, sampleHostChange, timestampAt } from '../../../test/support/store/samples.ts'
import { openStore } from '../open.ts'

const RELEASE = 'schema-4-abb7c6a'
const COPY = 'state.schema-4.sqlite'

const readVersion = (file: string) => query(file, 'pragma user_version')[0]?.user_version

function dump(file: string) {
  const tables = query(file, "select name from sqlite_schema where type = 'table' order by name")
  return [readVersion(file), ...tables.map(({ name }) => [name, query(file, `select * from ${name}`)])]
}

function open(directory: string) {
  const clock = { ms: 0 }
  const onMigrated = vi.fn()
  const opened = openStore({ directory, now: () => timestampAt(clock.ms), onMigrated })
  if (!opened.ok) throw new Error(opened.sentence)
  onTestFinished(() => opened.store.close())
  return { ...opened, clock, onMigrated }
}

/** Fails each commit for which `isFull` holds, and rolls it back as SQLite does. The system tests use a real full disk. */
function failCommits(isFull: () => boolean): void {
  const { exec } = DatabaseSync.prototype
  const spy = vi.spyOn(DatabaseSync.prototype, 'exec').mockImplementation(function (this: DatabaseSync, sql) {
    if (sql !== 'commit' || !isFull()) return exec.call(this, sql)
    exec.call(this, 'rollback')
    throw Object.assign(new Error('database or disk is full'), { errcode: 13 })
  })
  onTestFinished(() => spy.mockRestore())
}

test('the migration leaves a copy with every row of the old state, and only the first start makes one', () => {
  const { directory, file } = unpackReleasedState(RELEASE, 'problems')
  const old = dump(file)
  const first = open(directory)
  const copy = join(directory, COPY)
  expect(first.onMigrated.mock.calls).toEqual([[{ fromSchema: 4, toSchema: 5, copy: { ok: true, file: copy } }]])
  first.store.close()
  expect(dump(copy)).toEqual(old)

  rmSync(copy)
  expect(open(directory).onMigrated).not.toHaveBeenCalled()
  expect(existsSync(copy)).toBe(false)
})

test('an upgrade after going back replaces the copy, and the remains of an interrupted one', () => {
  const { directory, file } = unpackReleasedState(RELEASE, 'problems')
  open(directory).store.close()
  renameSync(join(directory, COPY), file)
  query(file, 'insert into entity values (\'hosts\', \'later\', \'{"host":"later","cycleTimes":[]}\')')
  for (const name of [COPY, `${COPY}.partial`]) writeFileSync(join(directory, name), 'stale')
  open(directory).store.close()
  expect(readdirSync(directory).sort()).toEqual([COPY, 'state.sqlite'])
  expect(query(join(directory, COPY), "select key from entity where key = 'later'")).toHaveLength(1)
})

test('the state is migrated, with a warning, if only its copy fails', () => {
  const { directory, file } = unpackReleasedState(RELEASE, 'cycling')
  mkdirSync(join(directory, `${COPY}.partial`))
  const { store, onMigrated } = open(directory)
  expect(onMigrated.mock.calls).toMatchObject([[{ copy: { ok: false, sentence: expect.stringContaining(COPY) } }]])
  store.close()
  expect(readVersion(file)).toBe(5)
})

test('the copy gives way if the migration needs its room', () => {
  const { directory, file } = unpackReleasedState(RELEASE, 'cycling')
  failCommits(() => existsSync(join(directory, COPY)))
  const { store, onMigrated } = open(directory)
  expect(onMigrated.mock.calls).toMatchObject([[{ copy: { ok: false, code: 'full' } }]])
  store.close()
  expect(readVersion(file)).toBe(5)
})

test('on a full disk everything reads as if it were migrated, and it is written once there is room', async () => {
  const read = (store) => [
    store.load(),
    store.events({ limit: 1_000, operation: 'plan-3' }),
    store.alerts.listIncidents({ limit: 1_000 }),
    store.alerts.transact((rows) => [rows.silences(0), rows.listRecords('problem')]),
  ]
  const expected = read(open(unpackReleasedState(RELEASE, 'problems').directory).store)
  const { directory, file } = unpackReleasedState(RELEASE, 'problems')
  const old = dump(file)
  let isFull = true
  failCommits(() => isFull)
  const { store, clock, onMigrated } = open(directory)
  for (const ms of [0, 60_000]) {
    clock.ms = ms
    expect(store.commit([sampleHostChange('new')], [sampleEvent('Lost.')])).toMatchObject({ ok: false, code: 'full' })
    expect(store.alerts.transact((rows) => rows.putRecord('problem', '1', {}))).toMatchObject({ code: 'full' })
    expect(store.prune()).toMatchObject({ removed: 0 })
    expect(read(store)).toEqual(expected)
  }
  const backup = join(createTestDirectory(), 'backup.sqlite')
  expect(await store.backup(backup)).toMatchObject({ ok: true })
  expect(dump(backup)).toEqual(old)
  expect(read(store)).toEqual(expected)
  expect(onMigrated).not.toHaveBeenCalled()

  isFull = false
  clock.ms += 5_000
  expect(store.commit([sampleHostChange('new')], [])).toEqual({ ok: true })
  expect(onMigrated.mock.calls).toMatchObject([[{ copy: { ok: true } }]])
  store.close()
  expect(dump(join(directory, COPY))).toEqual(old)
  expect(open(directory).store.load().hosts).toEqual({ ...expected[0].hosts, new: sampleHostChange('new').value })
})

test('a stop while the migration waits leaves the old state', () => {
  const { directory, file } = unpackReleasedState(RELEASE, 'power-failure')
  const old = dump(file)
  failCommits(() => true)
  open(directory).store.close()
  expect(dump(file)).toEqual(old)
})

test('a kill at any point of the write leaves the old state or the new one', () => {
  const { directory, file } = unpackReleasedState(RELEASE, 'cycling')
  const old = dump(file)
  const { store } = open(directory)
  // The store is still open, so the migration is only in the write-ahead log. A kill leaves the beginning of that log.
  const [database, log] = [readFileSync(file), readFileSync(`${file}-wal`)]
  store.close()
  const states = [old, dump(file)].map((state) => JSON.stringify(state))
  const found = new Set<number>()
  for (let length = log.length; length > 0; length -= 8_000) {
    const killed = join(createTestDirectory(), 'state.sqlite')
    writeFileSync(killed, database)
    writeFileSync(`${killed}-wal`, log.subarray(0, length))
    found.add(states.indexOf(JSON.stringify(dump(killed))))
  }
  expect(found).toEqual(new Set([0, 1]))
})

test('rows that cannot be read do not stop the migration, and are quarantined', () => {
  const { directory, file } = unpackReleasedState(RELEASE, 'cycling')
  query(file, "update entity set value = '{\"legs\":1}' where collection = 'intents'")
  query(
    file,
    "insert into entity values ('claims', 'torn', '{\"id\":'), ('later', 'x', '{}'), ('alerts', 'odd', '{\"raised\":7}')",
  )
  query(
    file,
    "insert into kept (kind, key, value) values ('problem', 'torn', '{'), ('problem', 'odd', '{\"cause\":7}')",
  )
  query(file, "update silence set matchers = '[7]'")
  const { store, found } = open(directory)
  expect(found.unreadable.map(({ collection, key }) => `${collection}/${key}`)).toEqual([
    'alerts/odd',
    'operations/plan-3',
    'requests/torn',
  ])
  expect(Object.keys(store.load().hosts)).toContain('pve3')
  store.close()
  expect(query(file, "select value from quarantine where key = 'torn'")).toEqual([{ value: '{"id":' }])
  expect(query(file, "select key from entity where collection = 'later'")).toEqual([{ key: 'x' }])
})

test('the old events of a guest are listed under the node on which it last ran', () => {
  const { directory, file } = unpackReleasedState('schema-4-abb7c6a', 'problems')
  query(file, 'update event set host = null, facts = null where id <= 3')
  query(file, `update event set facts = '{"guest":"far/qemu/100","loss":"oom"}' where id = 1`)
  query(file, `update event set facts = '{"guest":"far/qemu/999"}' where id = 2`)
  query(file, `update event set facts = '{"guest":' where id = 3`)
  query(
    file,
    `insert into kept (kind, key, value) values ('reading', 'far/guest-runs', '{"qemu/100":{"node":"far1"}}')`,
  )
  const store = openOrFail(directory)
  expect(store.events({ host: 'far1', includesGuests: true, limit: 10 }).events).toMatchObject([
    { id: 1, facts: { guest: 'far/qemu/100', loss: 'oom' } },
  ])
  store.close()
})

test('the history keeps the facts that only its sentences had', () => {
  const { directory, file } = unpackReleasedState('schema-3-3772619', 'updating')
  query(file, "update timeline set kind = 'note', sentence = 'It came back by Alertmanager.' where id = 1")
  const error = "error_code = 'channel-gone', error_sentence = 'No channel of the receiver all is configured.'"
  query(file, `update delivery set channel = iif(id = 1, 'none', 'phone'), ${error} where id <= 2`)
  const store = openOrFail(directory)
  const { events } = store.events({ limit: 1_000 })
  expect(events.filter(({ facts }) => facts?.action === 'reboot').map(({ host }) => host)).toEqual(['pve2', 'pve1'])
  const texts = JSON.stringify([events, store.alerts.listIncidents({ limit: 1_000 }), store.load().alerts])
  expect(texts).toContain('{"guestTitle":"old (104)"}," is not in any backup job')
  expect(texts).not.toContain('(qemu/')
  store.close()
  expect(query(file, 'select kind, sentence from timeline where id = 1')).toEqual([
    { kind: 'filed', sentence: 'Alertmanager has received it and sent it back.' },
  ])
  expect(query(file, 'select error_code as code from delivery where id <= 2')).toEqual([
    { code: 'no-channel' },
    { code: 'channel-gone' },
  ])
})
