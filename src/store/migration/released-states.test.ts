import { readFileSync, writeFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { listReleasedStates, query, unpackReleasedState } from '../../../test/support/store/released-states.ts'
import { timestampAt } from '../../../test/support/store/samples.ts'
import { convertRow } from '../../core/migration/state.ts'
import { DURABLE_COLLECTION_NAMES } from '../../core/state/types.ts'
import { openOffline } from '../offline.ts'
import { openStore } from '../open.ts'

const ALL = { limit: 1_000 }
const NODES = ['pve1', 'pve2', 'pve3', 'pve4'].map((node) => ({ cluster: 'main', node }))

function open(directory: string) {
  const opening = openStore({ directory, now: () => timestampAt(0) })
  if (!opening.ok) throw new Error(opening.sentence)
  onTestFinished(() => opening.store.close())
  return opening
}

/** Opens a copy of a fixture. `isCommitted` holds the core's rows as the released version wrote them. */
function openReleased(name: string) {
  const { directory, file } = unpackReleasedState('schema-3', name)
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
  expect(found).toEqual({ created: false, isOld: true, unreadable: [] })

  const snapshot = store.load()
  expect(isCommitted).toHaveLength(counts.entities)
  for (const { collection, key, value } of isCommitted) {
    const converted = convertRow(String(collection), JSON.parse(String(value)))
    expect(snapshot).toHaveProperty([converted.collection, String(key)], converted.value)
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
    const { directory, file } = unpackReleasedState('schema-3-3772619', name)
    const [disarms, guestRecords] = [keptIn(file, 'node-watchdog'), keptIn(file, 'guest')]
    expect([Object.keys(disarms), Object.keys(guestRecords)]).toEqual([nodes, vms])
    const otherKept = query(file, "select kind, key from kept where kind not in ('guest', 'node-watchdog')")

    const { store, found } = open(directory)
    expect(found).toEqual({ created: false, isOld: true, unreadable: [] })
    const snapshot = store.load()
    for (const [collection, rows] of Object.entries({ disarms, guestRecords }))
      for (const [key, row] of Object.entries(rows))
        expect(snapshot).toHaveProperty([collection, key], convertRow(collection, row).value)
    store.close()
    expect(query(file, 'select kind, key from kept')).toEqual(otherKept)
  },
)

test('a kill at any point of the migration loses neither the deadline nor the budget', () => {
  const { directory, file } = unpackReleasedState('schema-3-3772619', 'disarmed')
  const migrated = open(directory).store.load()
  expect(migrated.disarms['main/pve1']?.rearmAt).toBeDefined()
  expect(migrated.guestRecords['main/qemu/102']?.resets).toHaveLength(1)
  // The store is still open, so the migration is only in the write-ahead log. A kill leaves the beginning of that log.
  const [database, log] = [readFileSync(file), readFileSync(`${file}-wal`)]
  const versions = new Set<unknown>()
  for (let length = log.length; length > 0; length -= 4_096) {
    const killed = unpackReleasedState('schema-3-3772619', 'disarmed')
    writeFileSync(killed.file, database)
    writeFileSync(`${killed.file}-wal`, log.subarray(0, length))
    versions.add(query(killed.file, 'pragma user_version')[0]?.user_version)
    expect(open(killed.directory).store.load()).toEqual(migrated)
  }
  expect(versions).toEqual(new Set([3, 5]))
})

test('a state of 3772619 can be read offline before a start has migrated it', () => {
  const opening = openOffline(unpackReleasedState('schema-3-3772619', 'cycling').directory)
  if (!opening.ok) throw new Error(opening.sentence)
  onTestFinished(() => opening.state.close())
  expect(opening.state.load()).toMatchObject({ snapshot: { operations: { 'plan-3': { target: 'pve3' } } } })
})

const TABLES = ['event', 'incident', 'timeline', 'delivery', 'silence', 'judged_reboot', 'message', 'inbox']
const countRows = (file: string, ...tables: string[]) =>
  tables.reduce((sum, table) => sum + Number(query(file, `select count(*) as rows from ${table}`)[0]?.rows), 0)

test.each(listReleasedStates())('%s/%s opens with every row, and reads the same offline', (folder, moment) => {
  const { directory, file } = unpackReleasedState(folder, moment)
  const countAll = () => [countRows(file, 'entity', 'kept'), ...TABLES.map((table) => countRows(file, table))]
  const before = countAll()
  const offline = openOffline(directory)
  if (!offline.ok) throw new Error(offline.sentence)
  const [offlineState, offlineEvents] = [offline.state.load(), offline.state.events(ALL)]
  offline.state.close()

  const { store, found } = open(directory)
  expect(found).toEqual({ created: false, isOld: true, unreadable: [] })
  const snapshot = store.load()
  // Schema 3 had these two collections in another table, which is not read offline.
  const moved = folder.startsWith('schema-3') && { disarms: {}, guestRecords: {} }
  expect(offlineState).toEqual({ ok: true, snapshot: { ...snapshot, ...moved } })
  const identify = ({ id, code, operation }) => [id, code, operation]
  expect(offlineEvents.events.map(identify)).toEqual(store.events(ALL).events.map(identify))
  // Alert rows are only quarantined when a transaction reads them.
  const read = store.alerts.transact((rows) => [
    store.alerts.listIncidents(ALL),
    rows.silences(0),
    rows.inbox(ALL.limit),
  ])
  expect(read.ok).toBe(true)
  store.close()
  expect(countAll()).toEqual(before)
  expect(DURABLE_COLLECTION_NAMES.flatMap((name) => Object.keys(snapshot[name]))).toHaveLength(
    countRows(file, 'entity'),
  )
  expect(countRows(file, 'quarantine')).toBe(0)
})
