import { readFileSync, writeFileSync } from 'node:fs'
import { DatabaseSync } from 'node:sqlite'
import { gunzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { createStoreTempDirectory, removeDirectory, timestampAt } from '../../test/support/store/samples.ts'
import { fromStoredCollection, fromStoredRow, fromStoredState } from '../core/state/stored-names.ts'
import { type Change, DURABLE_COLLECTION_NAMES } from '../core/state/types.ts'
import { openOffline } from './offline.ts'
import { openStore } from './open.ts'
import { stateFilePath } from './state-directory.ts'

const ALL = { limit: 1_000 }
const NODES = ['pve1', 'pve2', 'pve3', 'pve4'].map((node) => ({ cluster: 'main', node }))

function query(file: string, sql: string) {
  const database = new DatabaseSync(file)
  try {
    return database.prepare(sql).all()
  } finally {
    database.close()
  }
}

/** Unpacks a fixture into a new state directory. */
function copyOf(name: string, folder: string) {
  const directory = createStoreTempDirectory()
  onTestFinished(() => removeDirectory(directory))
  const file = stateFilePath(directory)
  const fixture = new URL(`../../test/fixtures/state/${folder}/state-${name}.db.gz`, import.meta.url)
  writeFileSync(file, gunzipSync(readFileSync(fixture)))
  return { directory, file }
}

function open(directory: string) {
  const opening = openStore({ directory, now: () => timestampAt(0) })
  if (!opening.ok) throw new Error(opening.sentence)
  onTestFinished(() => opening.store.close())
  return opening
}

/** Opens a copy of a fixture. `isCommitted` holds the core's rows as the released version wrote them. */
function openReleased(name: string) {
  const { directory, file } = copyOf(name, 'schema-3')
  const isCommitted = query(file, 'select collection, key, value from entity')
  return { ...open(directory), isCommitted }
}

/** Returns the alert store's records of one kind, by key. */
function keptIn(file: string, kind: string) {
  const rows = query(file, `select key, value from kept where kind = '${kind}'`)
  return Object.fromEntries(rows.map(({ key, value }) => [key, JSON.parse(String(value))]))
}

test.each([
  ['cycling', { entities: 34, events: 269, incidents: 32, timeline: 161, deliveries: 65, reboots: 4 }],
  ['power-failure', { entities: 27, events: 232, incidents: 24, timeline: 111, deliveries: 42, reboots: 1 }],
])('the state "%s" of schema 3 opens without quarantining any row', (name, counts) => {
  const { store, found, isCommitted } = openReleased(name)
  expect(found).toEqual({ created: false, unreadable: [] })

  const snapshot = store.load()
  expect(isCommitted).toHaveLength(counts.entities)
  for (const { collection, key, value } of isCommitted) {
    const name = fromStoredCollection(String(collection))
    expect(snapshot).toHaveProperty([name, String(key)], fromStoredRow(name, JSON.parse(String(value))))
  }
  expect(store.events(ALL)).toHaveProperty('events.length', counts.events)
  expect(NODES.map((node) => store.journalTails.getObservation(node))).toMatchObject(NODES)
  expect(NODES.flatMap((node) => store.journalTails.listReboots(node, ALL.limit))).toHaveLength(counts.reboots)

  // Alert rows are only quarantined when a transaction reads them.
  const read = store.alerts.transact((rows) => {
    const incidents = store.alerts.listIncidents(ALL)
    expect(incidents).toHaveLength(counts.incidents)
    expect(incidents.flatMap(({ id }) => rows.timeline(id, ALL.limit))).toHaveLength(counts.timeline)
    expect(store.alerts.listDeliveries({ ...ALL, states: ['delivered', 'merged'] })).toHaveLength(counts.deliveries)
    expect(rows.findPostedMessage('discord', 10)?.incidents).toContain(10)
    expect(rows.listRecords('channel')).toMatchObject([['discord', { failures: 0 }]])
    expect(rows.listRecords('drill')).toEqual([['state', { dueMs: expect.any(Number) }]])
  })
  expect(read.ok).toBe(true)

  store.close()
  expect(query(store.file, 'select * from quarantine')).toEqual([])
})

test('a state of schema 3 keeps its unfinished power cycle and the alerts that fire', () => {
  const { store } = openReleased('cycling')
  expect(store.load()).toMatchObject({
    operations: { 'plan-55': { kind: 'cycle', target: 'pve3', outlets: [{ ref: { device: 'strip', outlet: '2' } }] } },
    commands: { 'cmd-63': { operation: 'plan-55', op: 'disarm' } },
    pins: { strip: { model: 'HS300(US)' } },
    powerOutages: { 'outage-14': { phase: 'returning' } },
  })
  expect(store.alerts.listIncidents({ ...ALL, status: 'firing' })).toMatchObject([
    { labels: { alertname: 'PowerReturnStuck' }, told: true },
    { labels: { alertname: 'ProxmoxPowerCycle', host: 'pve3' }, told: true },
    { labels: { alertname: 'PveGuestNotBackedUp' }, told: true },
  ])
})

test('a state of schema 3 keeps its power failure, and the requests that leave the nodes off', () => {
  const { store } = openReleased('power-failure')
  const { upsUnits, powerOutages, requests } = store.load()
  expect(upsUnits.ups).toMatchObject({ supply: 'battery', low: true })
  expect(powerOutages['outage-14']).toMatchObject({
    phase: 'on-battery',
    hosts: Object.fromEntries(NODES.map(({ node }) => [node, { step: 'off' }])),
  })
  expect(Object.values(requests)).toMatchObject(NODES.map(({ node }) => ({ target: node, goal: 'hands-off' })))
  const firing = store.alerts.listIncidents({ ...ALL, status: 'firing' })
  expect(firing.map(({ labels }) => labels.alertname)).toEqual(['UpsLowBattery', 'UpsOnBattery', 'PveGuestNotBackedUp'])
})

test.each([
  ['cycling', [], ['main/qemu/100']],
  ['updating', [], ['main/qemu/100']],
  ['power-failure', [], ['main/qemu/100']],
  ['disarmed', ['main/pve1'], ['main/qemu/100', 'main/qemu/102']],
])(
  'the state "%s" of 3772619 has its disarm deadlines and reset budgets moved into the journal',
  (name, nodes, vms) => {
    const { directory, file } = copyOf(name, 'schema-3-3772619')
    const [disarms, guestRecords] = [keptIn(file, 'node-watchdog'), keptIn(file, 'guest')]
    expect([Object.keys(disarms), Object.keys(guestRecords)]).toEqual([nodes, vms])
    const otherKept = query(file, "select * from kept where kind not in ('guest', 'node-watchdog')")
    const entities = query(file, 'select * from entity')

    const { store, found } = open(directory)
    expect(found).toEqual({ created: false, unreadable: [] })
    const snapshot = store.load()
    expect([snapshot.disarms, snapshot.guestRecords]).toEqual([fromStoredState({ disarms }).disarms, guestRecords])
    store.close()
    expect(query(file, 'select * from kept')).toEqual(otherKept)
    expect(query(file, "select * from entity where collection not in ('disarms', 'guestRecords')")).toEqual(entities)
  },
)

test('a kill at any point of the migration loses neither the deadline nor the budget', () => {
  const { directory, file } = copyOf('disarmed', 'schema-3-3772619')
  const migrated = open(directory).store.load()
  expect(migrated.disarms['main/pve1']?.rearmAt).toBeDefined()
  expect(migrated.guestRecords['main/qemu/102']?.resets).toHaveLength(1)
  // The store is still open, so the migration is only in the write-ahead log. A kill leaves the beginning of that log.
  const [database, log] = [readFileSync(file), readFileSync(`${file}-wal`)]
  const versions = new Set<unknown>()
  for (let length = log.length; length > 0; length -= 4_096) {
    const killed = copyOf('disarmed', 'schema-3-3772619')
    writeFileSync(killed.file, database)
    writeFileSync(`${killed.file}-wal`, log.subarray(0, length))
    versions.add(query(killed.file, 'pragma user_version')[0]?.user_version)
    expect(open(killed.directory).store.load()).toEqual(migrated)
  }
  expect(versions).toContain(3)
  expect(versions).toContain(4)
})

test('a state of 3772619 can be read offline before a start has migrated it', () => {
  const opening = openOffline(copyOf('cycling', 'schema-3-3772619').directory)
  if (!opening.ok) throw new Error(opening.sentence)
  onTestFinished(() => opening.state.close())
  expect(opening.state.load()).toMatchObject({ snapshot: { operations: { 'plan-3': { target: 'pve3' } } } })
})

const MOMENTS_OF_80BE8B0 = ['updating', 'drained', 'timer-test', 'proving', 'cycling', 'problems', 'power-failure']

test.each(MOMENTS_OF_80BE8B0)('the state "%s" of 80be8b0 opens with every row', (name) => {
  const { directory, file } = copyOf(name, 'schema-4-80be8b0')
  const rowCount = query(file, 'select key from entity').length
  const { store, found } = open(directory)
  expect(found).toEqual({ created: false, unreadable: [] })
  const snapshot = store.load()
  expect(DURABLE_COLLECTION_NAMES.flatMap((collection) => Object.keys(snapshot[collection]))).toHaveLength(rowCount)
})

test.each([
  ...MOMENTS_OF_80BE8B0.map((name) => ['schema-4-80be8b0', name]),
  ['schema-3', 'cycling'],
  ['schema-3', 'power-failure'],
  ['schema-3-3772619', 'cycling'],
  ['schema-3-3772619', 'updating'],
  ['schema-3-3772619', 'power-failure'],
  ['schema-3-3772619', 'disarmed'],
])('the rows of %s/%s are written back exactly as the release wrote them', (folder, name) => {
  const released = open(copyOf(name, folder).directory).store
  const snapshot = released.load()
  released.close()
  const changes = DURABLE_COLLECTION_NAMES.flatMap((collection) =>
    Object.entries(snapshot[collection]).map(([key, value]) => ({ collection, key, value }) as Change),
  )
  const directory = createStoreTempDirectory()
  onTestFinished(() => removeDirectory(directory))
  const { store } = open(directory)
  expect(store.commit(changes, [])).toEqual({ ok: true })
  store.close()
  const sql = 'select collection, key, value from entity order by collection, key'
  expect(query(store.file, sql)).toEqual(query(released.file, sql))
})
