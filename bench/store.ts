import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import type { PowerOperation } from '../src/core/state/features/power.ts'
import { openStore } from '../src/store/open.ts'
import { sampleEvent, samplePowerOperation } from '../test/support/store/samples.ts'
import { rowWithCalibratedLimit } from './calibration.ts'
import { median, selectMedianByRatio } from './median.ts'
import { type BenchRow, rowWithMinRatio } from './row.ts'

const COMMITS = 500
const ROUNDS = 21
const OPEN_RUNS = 5
const EVENTS = 200_000
/**
 * The minimum commit rate, as a fraction of the rate of plain single-row inserts. Each commit writes a power operation,
 * a host and an event.
 */
const MIN_RATE_RATIO = 0.38
const MAX_OPEN_RATIO = 34

const now = () => ({ wallMs: Date.now(), bootId: 'bench', monoMs: performance.now() })

/** Returns how many calls of `task` complete per second. */
function measureCallsPerSecond(task: (index: number) => void): number {
  const startMs = performance.now()
  for (let index = 0; index < COMMITS; index += 1) task(index)
  return (COMMITS * 1_000) / (performance.now() - startMs)
}

function createBaselineSqliteWriter(directory: string): (index: number) => void {
  const database = new DatabaseSync(join(directory, 'bare.sqlite'))
  database.exec('pragma locking_mode = exclusive; pragma journal_mode = wal; pragma synchronous = full')
  database.exec('create table row (key text primary key, value text)')
  const insert = database.prepare('insert or replace into row values (?, ?)')
  const value = JSON.stringify(samplePowerOperation)
  return (index) => insert.run(`i${index % 50}`, value)
}

function createStoreWriter(directory: string): {
  commit: (index: number) => void
  fill: () => void
  close: () => void
} {
  const result = openStore({ directory, now })
  if (!result.ok) throw new Error(result.sentence)
  const { store } = result
  const commitOrThrow = (changes: Parameters<typeof store.commit>[0], events: Parameters<typeof store.commit>[1]) => {
    const outcome = store.commit(changes, events)
    if (!outcome.ok) throw new Error(outcome.sentence)
  }
  return {
    commit(index) {
      const key = `i${index % 50}`
      const value: PowerOperation = { ...samplePowerOperation, id: key }
      const host = { host: 'pve1', cycleTimes: [] }
      const changes = [
        { collection: 'operations', key, value },
        { collection: 'hosts', key: 'pve1', value: host },
      ] as const
      commitOrThrow(changes, [sampleEvent('A power cycle of pve1 is planned; nothing has been switched yet.')])
    },
    fill() {
      const batch = Array.from({ length: 5_000 }, () =>
        sampleEvent('pve1 did not answer this round: 2 of 3 failures so far.'),
      )
      for (let count = 0; count < EVENTS; count += batch.length) commitOrThrow([], batch)
    },
    close: () => store.close(),
  }
}

/**
 * Compares the store's commit rate with plain SQLite inserts, and measures the time to open the store. The two rates
 * are measured alternately, so that a busy disk affects both. The pair with the median ratio is reported.
 */
export function benchStore(): BenchRow[] {
  const directory = mkdtempSync(join(tmpdir(), 'bench-store-'))
  try {
    const insertRow = createBaselineSqliteWriter(directory)
    const committer = createStoreWriter(join(directory, 'state'))
    const rounds = Array.from({ length: ROUNDS }, () => ({
      measured: measureCallsPerSecond(committer.commit),
      baseline: measureCallsPerSecond(insertRow),
    }))
    const { measured, baseline } = selectMedianByRatio(rounds)
    committer.fill()
    committer.close()
    return [
      rowWithMinRatio(MIN_RATE_RATIO, {
        name: 'engine commits, on disk (peer: one bare SQLite row)',
        measured,
        baseline,
        unit: 'commits/s',
      }),
      measureStoreOpen(join(directory, 'state')),
    ]
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

/**
 * Measures the time to open the store, including the integrity check of every database page. After a restart, an
 * interrupted power cycle cannot turn its outlet back on until the store is open.
 */
function measureStoreOpen(directory: string): BenchRow {
  const durationsMs = Array.from({ length: OPEN_RUNS }, () => {
    const startMs = performance.now()
    const result = openStore({ directory, now })
    const durationMs = performance.now() - startMs
    if (!result.ok) throw new Error(result.sentence)
    result.store.close()
    return durationMs
  })
  return rowWithCalibratedLimit(
    `opening and checking a state with ${EVENTS.toLocaleString('en')} events, median of ${OPEN_RUNS}`,
    median(durationsMs),
    MAX_OPEN_RATIO,
  )
}
