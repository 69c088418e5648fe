import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { gunzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { parseStateSnapshot } from '../../src/api/state-snapshot.ts'
import { diffAgainstEtcdRows, nextBatch, sharedRows } from '../../src/core/pair/rows.ts'
import { toExportedSnapshot } from '../../src/core/plan/snapshot.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../src/core/state/initial.ts'
import type { Change } from '../../src/core/state/types.ts'
import { openBreadcrumbFolder } from '../../src/store/breadcrumbs.ts'
import { DiskFullFallbackJournal } from '../../src/store/order-reserve.ts'
import { rowValidationError } from '../../src/store/rows.ts'
import { stateFilePath } from '../../src/store/state-directory.ts'
import { POLICY } from '../support/engine/fakes.ts'
import {
  createStoreTempDirectory,
  openOrFail,
  removeDirectory,
  sampleBreadcrumb,
  sampleEvent,
  samplePowerOperation,
  samplePowerRequest,
  timestampAt,
} from '../support/store/samples.ts'

const NOW = timestampAt(0)
const EMPTY_STATE = initialState(EMPTY_SNAPSHOT, POLICY, NOW)
const ROWS = { requests: { c1: samplePowerRequest }, operations: { i1: samplePowerOperation } }
const CHANGES: Change[] = [
  { collection: 'requests', key: 'c1', value: samplePowerRequest },
  { collection: 'operations', key: 'i1', value: samplePowerOperation },
]
const { request: claim, outlets: legs, evidence: basis, phase: barrier, ...otherFields } = samplePowerOperation
const STORED_OPERATION = { ...otherFields, claim, legs, basis, barrier }

function createDirectory(): string {
  const directory = createStoreTempDirectory()
  onTestFinished(() => removeDirectory(directory))
  return directory
}

function query(directory: string, sql: string) {
  const database = new DatabaseSync(stateFilePath(directory))
  try {
    return database.prepare(sql).all()
  } finally {
    database.close()
  }
}

test('SQLite has the released names, and deletes rows by them', () => {
  const directory = createDirectory()
  const first = openOrFail(directory)
  first.commit(CHANGES, [sampleEvent('Begun.', { operation: 'i1' })])
  first.close()
  const rows = query(directory, 'select collection, value from entity order by collection')
  expect(rows.map(({ collection, value }) => [collection, JSON.parse(String(value))])).toEqual([
    ['claims', samplePowerRequest],
    ['intents', STORED_OPERATION],
  ])
  expect(query(directory, 'select intent from event')).toEqual([{ intent: 'i1' }])

  const second = openOrFail(directory)
  expect(second.load()).toEqual({ ...EMPTY_SNAPSHOT, ...ROWS })
  second.commit(
    CHANGES.map((change) => ({ ...change, value: undefined })),
    [],
  )
  second.close()
  expect(query(directory, 'select * from entity')).toEqual([])
})

test('an unreadable row is quarantined under its released name', () => {
  const directory = createDirectory()
  openOrFail(directory).close()
  query(directory, `insert into entity values ('intents', 'i1', '{"legs":1}')`)
  openOrFail(directory).close()
  expect(query(directory, 'select * from entity')).toEqual([])
  expect(query(directory, 'select collection, value from quarantine')).toEqual([
    { collection: 'intents', value: '{"legs":1}' },
  ])
})

test('the reserve has the released names', () => {
  const directory = createDirectory()
  const store = openOrFail(directory)
  onTestFinished(() => store.close())
  expect(new DiskFullFallbackJournal(store, directory).commitToReservedSpace(CHANGES)).toEqual({ ok: true })
  const file = readFileSync(join(directory, 'orders.reserve'))
  const slot = file.subarray(file.length / 2)
  expect(JSON.parse(gunzipSync(slot.subarray(4, 4 + slot.readUInt32BE())).toString()).rows).toEqual([
    { collection: 'claims', key: 'c1', value: samplePowerRequest },
    { collection: 'intents', key: 'i1', value: STORED_OPERATION },
  ])
  expect(new DiskFullFallbackJournal(store, directory).load()).toEqual({ ...EMPTY_SNAPSHOT, ...ROWS })
})

test('etcd has the released names', () => {
  const stored = { 'rows/claims/c1': samplePowerRequest, 'rows/intents/i1': STORED_OPERATION }
  expect(Object.fromEntries(sharedRows({ ...EMPTY_STATE, ...ROWS }))).toEqual(stored)
  const withUnknownCollection = { ...stored, 'rows/operations/i2': samplePowerOperation }
  const entries = new Map(Object.entries(withUnknownCollection).map(([path, row]) => [path, JSON.stringify(row)]))
  expect(diffAgainstEtcdRows(EMPTY_STATE, entries, new Map(), JSON.parse, rowValidationError)).toEqual({
    changes: CHANGES,
    unreadable: [],
  })
})

test('power operations are still written to etcd last', () => {
  const batch = nextBatch(new Map(['rows/intents/i1', 'rows/claims/c1'].map((path) => [path, '{}'])))
  expect(batch.map(([path]) => path)).toEqual(['rows/claims/c1', 'rows/intents/i1'])
})

test('a breadcrumb has the released names', () => {
  const { operation: intent, ...rest } = sampleBreadcrumb()
  const written = openBreadcrumbFolder(createDirectory())
  written.put(sampleBreadcrumb())
  const files = readdirSync(written.folder).map((name) => readFileSync(join(written.folder, name), 'utf8'))
  expect(files).toEqual([`${JSON.stringify({ intent, ...rest })}\n`])

  const released = openBreadcrumbFolder(createDirectory())
  mkdirSync(released.folder)
  writeFileSync(join(released.folder, 'i-i1.0.json'), JSON.stringify({ intent, ...rest }))
  expect(released.list()).toEqual({ breadcrumbs: [sampleBreadcrumb()], unreadable: [] })
})

test('a state export has the released names', () => {
  const exported = JSON.parse(JSON.stringify(toExportedSnapshot({ ...EMPTY_STATE, ...ROWS }, NOW)))
  expect([exported.state.claims, exported.state.intents]).toEqual([
    { c1: samplePowerRequest },
    { i1: STORED_OPERATION },
  ])
  expect(parseStateSnapshot(exported)).toMatchObject({ snapshot: { state: ROWS } })
})
