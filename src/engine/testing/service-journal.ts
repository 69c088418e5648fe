import { EMPTY_SNAPSHOT } from '../../core/state/initial.ts'
import type { ServiceChange, Snapshot } from '../../core/state/types.ts'
import type { ServiceJournal } from '../../ports/journal.ts'

/** Keeps a service's rows in memory, for tests that run the service without an engine. */
export class MemoryServiceJournal implements ServiceJournal {
  writable = true
  commits = 0
  #rows = EMPTY_SNAPSHOT

  readonly state = (): Snapshot => this.#rows

  readonly write = (changes: readonly ServiceChange[]): boolean => {
    if (!this.writable) return false
    for (const { collection, key, value } of changes) {
      // Going through JSON drops a removed row, and copies the others as the disk would.
      const rows = JSON.parse(JSON.stringify({ ...this.#rows[collection], [key]: value }))
      this.#rows = { ...this.#rows, [collection]: rows }
    }
    this.commits += 1
    return true
  }
}
