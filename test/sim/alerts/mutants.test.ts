import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { InboxItem } from '../../../src/core/alert-catalog/types.ts'
import type { AlertRows, AlertStore } from '../../../src/ports/alert-store.ts'
import { MemoryAlertStore } from '../../support/engine/alert-store.ts'
import { arbitraryMonth } from './arbitrary-month.ts'
import { liveMonth } from './live-month.ts'

const SEED = 99
const MAX_MONTHS = 40

type Flaw = (store: MemoryAlertStore) => AlertStore

/** Returns a flaw that overrides some of the store's row operations. */
function rowsThat(change: (rows: AlertRows) => Partial<AlertRows>): Flaw {
  return (store) => {
    const transact = store.transact.bind(store)
    store.transact = (work) => transact((rows) => work({ ...rows, ...change(rows) }))
    return store
  }
}

/** The simulation must detect each of these ways to lose, duplicate or reorder an alert. */
const MUTANTS: Record<string, Flaw> = {
  'an alert is acknowledged before it is written': (store) => {
    const accept = store.accept.bind(store)
    let count = 0
    store.accept = async (incoming: readonly InboxItem[], receivedMs: number) => {
      count += 1
      return count % 5 === 0 ? { ok: true } : accept(incoming, receivedMs)
    }
    return store
  },
  'deliveries in flight are forgotten at a restart': rowsThat(() => ({ requeueInFlightDeliveries: () => 0 })),
  'a channel is given a key again': rowsThat((rows) => ({
    insertDelivery: (delivery, events) =>
      rows.insertDelivery(
        delivery,
        events.map((event) => ({ ...event, key: `${event.key}/${delivery.notification}` })),
      ),
  })),
  'nothing is merged': rowsThat(() => ({ listQueuedIncidentDeliveries: () => [] })),
  'held events are dropped': rowsThat((rows) => ({
    holdEvent: (event) => {
      if (event.why !== 'quiet-hours') rows.holdEvent(event)
    },
  })),
}

test.each(Object.entries(MUTANTS))('the simulation detects the mutant: %s', async (_, flaw) => {
  let noticed = 0
  for (const month of await fc.sample(arbitraryMonth, { numRuns: MAX_MONTHS, seed: SEED })) {
    const store = flaw(new MemoryAlertStore())
    const { wrong } = await liveMonth(month, () => store)
    noticed += wrong.length
    if (noticed > 0) break
  }
  expect(noticed).toBeGreaterThan(0)
})
