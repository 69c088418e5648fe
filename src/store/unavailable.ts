import { EMPTY_SNAPSHOT } from '../core/state/initial.ts'
import type { AlertStore } from '../ports/alert-store.ts'
import type { StoreFailure } from './failure.ts'
import type { Store } from './store.ts'
import { MemoryJournalTailStore } from './tails/memory-tails.ts'

/**
 * Returns a placeholder store for use when the state database cannot be opened, for example on a full or failing disk.
 * The store is empty and every commit fails, so no new power operation starts. Outlets that are recorded in breadcrumb
 * files can still be switched back on.
 */
export function createUnavailableStore(file: string, failure: StoreFailure): Store {
  return {
    file,
    alerts: createUnavailableAlertStore(failure),
    journalTails: new MemoryJournalTailStore(failure),
    hostDays: { days: () => [], save: () => false },
    load: () => EMPTY_SNAPSHOT,
    commit: () => failure,
    events: () => failure,
    prune: () => failure,
    backup: () => Promise.resolve(failure),
    close: () => undefined,
  }
}

function createUnavailableAlertStore(failure: StoreFailure): AlertStore {
  return {
    accept: () => Promise.resolve(failure),
    transact: () => failure,
    listIncidents: () => [],
    listDeliveries: () => [],
    queues: () => [],
    inboxSize: () => 0,
    oldestPendingTimes: () => ({}),
  }
}
