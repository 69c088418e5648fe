import { EMPTY_SNAPSHOT } from '../core/state/initial.ts'
import type { AlertStore } from '../ports/alert-store.ts'
import type { StoreFailure } from './failure.ts'
import type { Store } from './store.ts'
import { MemoryJournalTails } from './tails/memory-tails.ts'

/**
 * Replaces a state that cannot be opened, for example on a full or failing disk. It is empty and every commit fails, so
 * no new operation starts, but outlets that have breadcrumbs can still be switched on.
 */
export function unavailableStore(file: string, why: StoreFailure): Store {
  return {
    file,
    alerts: unavailableAlerts(why),
    tails: new MemoryJournalTails(why),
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
