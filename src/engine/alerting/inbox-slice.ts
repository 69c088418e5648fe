import type { Clock } from '../../ports/clock.ts'
import { takeRow } from './inbox.ts'
import type { Work } from './work.ts'

const MAX_ROWS = 64
/** After so long a turn takes no further row. */
const TURN_MS = 4
/** Rows that failed and are left where they are; more than this means that it is not the rows. */
const MAX_SKIPPED = 100

/** Takes rows out of the inbox, a few a turn. A row that fails stays in the inbox and keeps no other from its way. */
export class InboxSlice {
  readonly #clock: Clock
  readonly #skipped = new Set<number>()
  /** After a mistake: so many rows, one a turn, to find the one that makes it. */
  #singly = 0
  #at: number | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Answers whether there is more. */
  take(work: Work): boolean {
    const begunMs = this.#clock.now().monoMs
    this.#at = undefined
    const singly = Math.max(0, this.#singly - 1)
    work.after(() => {
      this.#singly = singly
    })
    // Twice as many each time: a row may hold one alert or fifty, and what is read and not taken is read again.
    for (let count = 1; count <= MAX_ROWS; count *= 2) {
      const rows = work.rows.inbox(count + this.#skipped.size).filter(({ id }) => !this.#skipped.has(id))
      for (const row of rows) {
        this.#at = row.id
        takeRow(work, row)
        if (this.#singly > 0 || this.#clock.now().monoMs - begunMs > TURN_MS) return true
      }
      if (rows.length < count) return false
    }
    return true
  }

  /**
   * After a turn that threw: `looking` for the row that makes the mistake, or which it was; that one is skipped until the
   * next start. Undefined where it is no row.
   */
  failed(): number | 'looking' | undefined {
    const at = this.#at
    if (at === undefined || this.#skipped.size >= MAX_SKIPPED) return undefined
    if (this.#singly === 0) {
      this.#singly = MAX_ROWS
      return 'looking'
    }
    this.#skipped.add(at)
    return at
  }
}
