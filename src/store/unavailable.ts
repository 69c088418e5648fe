import { EMPTY_SNAPSHOT } from '../core/state/initial.ts'
import type { AlertStore } from '../ports/alert-store.ts'
import type { StoreFailure } from './failure.ts'
import type { Store } from './store.ts'
import { MemoryJournalTails } from './tails/memory-tails.ts'

/**
 * Returns a placeholder store for use when the state database cannot be opened, for example on a full or failing disk.
 * The store is empty and every commit fails, so no new power operation starts. Outlets that are recorded in breadcrumb
 * files can still be switched back on.
 */
export function unavailableStore(file: string, why: StoreFailure): Store {
  return {
    file,
    alerts: unavailableAlerts(why),
    tails: new MemoryJournalTails(why),
    hostDays: { days: () => [], save: () => false },
    load: () => EMPTY_SNAPSHOT,
    commit: () => why,
    events: () => why,
    prune: () => why,
    backup: () => Promise.resolve(why),
    close: () => undefined,
  }
}

function unavailableAlerts(why: StoreFailure): AlertStore {
  return {
    accept: () => Promise.resolve(why),
    transact: () => why,
    listIncidents: () => [],
    listDeliveries: () => [],
    queues: () => [],
    inboxSize: () => 0,
    oldestWaiting: () => ({}),
  }
}
