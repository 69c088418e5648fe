import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { AlertRows, AlertStore } from '../src/ports/alert-store.ts'
import { openStore } from '../src/store/open.ts'
import type { Store } from '../src/store/store.ts'
import {
  sampleDelivery,
  sampleIncident,
  sampleIncidentEvent,
  sampleNotification,
  transactOrThrow,
} from '../test/support/store/alerts/samples.ts'
import { rowWithCalibratedLimit } from './calibration.ts'
import { selectMedianByRatio } from './median.ts'
import { type BenchModule, type BenchRow, rowWithMaxRatio } from './row.ts'

const QUEUED_DELIVERIES = 100_000
const MAX_START_RATIO = 100
const DISPATCH_ITERATIONS = 500
/**
 * Limits how much a long queue may slow down dispatching. The benchmark finds and postpones the next delivery, and
 * compares a queue of 100,000 deliveries with a queue of 2,000.
 */
const MAX_DISPATCH_SLOWDOWN = 1.5
const CHANNELS = ['discord', 'ntfy', 'email'] as const

const now = () => ({ wallMs: Date.now(), bootId: 'bench', monoMs: performance.now() })
const LABELS = {
  alertname: 'HostDown',
  host: 'pve1',
  cluster: 'home',
  severity: 'critical',
  job: 'node',
  instance: 'a:9100',
}

function openStoreOrThrow(directory: string): Store {
  const result = openStore({ directory, now })
  if (!result.ok) throw new Error(result.sentence)
  return result.store
}

/** Fills the store with firing alerts, each with one queued message. A tenth of the messages are postponed. */
function fillQueue(alerts: AlertStore, count: number): void {
  const createdMs = Date.now()
  for (let from = 0; from < count; from += 5_000) {
    transactOrThrow(alerts, (rows) => {
      for (let index = from; index < Math.min(count, from + 5_000); index += 1) enqueueAlert(rows, index, createdMs)
    })
  }
}

function enqueueAlert(rows: AlertRows, index: number, createdMs: number): void {
  const { id } = rows.insertIncident(sampleIncident(`${index}`, { labels: LABELS, told: true, updatedMs: createdMs }))
  const events = [sampleIncidentEvent(id)]
  const storedNotification = rows.insertNotification(sampleNotification({ createdMs }), events)
  const dueMs = index % 10 === 0 ? createdMs + 3_600_000 : createdMs
  const times = { createdMs, dueMs, expiresMs: createdMs + 3 * 86_400_000 }
  const channel = CHANNELS[index % CHANNELS.length]
  rows.insertDelivery(
    sampleDelivery({ notification: storedNotification.id, channel, priority: index % 4, ...times }),
    events,
  )
}

/** Measures the time to open the store and run the dispatcher's startup queries. */
function measureStartup(directory: string): BenchRow {
  const startMs = performance.now()
  const store = openStoreOrThrow(directory)
  transactOrThrow(store.alerts, (rows) => {
    rows.requeueInFlightDeliveries(Date.now())
    rows.nextDueAtMs(Date.now())
    for (const channel of CHANNELS) rows.findNextDueDelivery(channel, Date.now())
  })
  store.alerts.queues()
  const ours = performance.now() - startMs
  store.close()
  return rowWithCalibratedLimit(
    `starting with ${QUEUED_DELIVERIES.toLocaleString('en')} deliveries queued`,
    ours,
    MAX_START_RATIO,
  )
}

/** Returns the milliseconds to find a channel's next delivery, postpone it, and query the next due time. */
function measureDispatchMs(store: Store): number {
  const startMs = performance.now()
  transactOrThrow(store.alerts, (rows) => {
    const next = rows.findNextDueDelivery('discord', Date.now())
    if (next !== undefined) rows.updateDelivery({ ...next, attempts: 1, dueMs: Date.now() + 60_000 })
    rows.nextDeliveryAtMs('discord')
    rows.listDueHeldEvents(Date.now(), 100)
    rows.nextDueAtMs(Date.now())
  })
  return performance.now() - startMs
}

/** The two stores take turns, so that a busy disk affects both. */
function compareDispatchTimes(smallStoreDir: string, largeStoreDir: string): BenchRow {
  const smallStore = openStoreOrThrow(smallStoreDir)
  const largeStore = openStoreOrThrow(largeStoreDir)
  const pairs = Array.from({ length: DISPATCH_ITERATIONS }, () => ({
    measured: measureDispatchMs(largeStore),
    baseline: measureDispatchMs(smallStore),
  }))
  smallStore.close()
  largeStore.close()
  const { measured, baseline } = selectMedianByRatio(pairs)
  const name = 'one turn of a worker with 100,000 queued (peer: with 2,000)'
  return rowWithMaxRatio(MAX_DISPATCH_SLOWDOWN, { name, measured, baseline, unit: 'ms' })
}

export const benchAlertStore: BenchModule = async () => {
  const directory = mkdtempSync(join(tmpdir(), 'bench-alerts-'))
  const [smallStoreDir, largeStoreDir] = [join(directory, 'few'), join(directory, 'many')]
  try {
    for (const [storeDir, count] of [
      [smallStoreDir, 2_000],
      [largeStoreDir, QUEUED_DELIVERIES],
    ] as const) {
      const store = openStoreOrThrow(storeDir)
      fillQueue(store.alerts, count)
      store.close()
    }
    return [measureStartup(largeStoreDir), compareDispatchTimes(smallStoreDir, largeStoreDir)]
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}
