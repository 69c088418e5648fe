import type { AlertSeverity, AlertUpdate } from '../../alert-catalog/types.ts'
import type { At } from '../../time.ts'

/** Somebody whose signs of life are expected. */
export type Expectation = {
  readonly name: string
  /** The time between two signs of life; learned where missing. */
  readonly everyMs?: number
  /** How much later than that one may come; twice the period and at least 90 s where missing. */
  readonly graceMs?: number
  /** An alert that matches all of these is a sign of life: Alertmanager's `Watchdog`. */
  readonly alertMatchers?: readonly string[]
  /** Of the alert when the sender is missing or ill; `critical` by default. */
  readonly severity?: AlertSeverity
}

/** One sign of life, and what the sender says of itself. */
export type Beat = { readonly well: boolean; readonly reasons: readonly string[]; readonly sender?: string }

/** What is known of one sender: the durable row. */
export type Watched = {
  readonly name: string
  /** Since when it is expected. */
  readonly since: At
  readonly last?: At
  /** The first beat of the newest burst, from which the next interval is counted; missing when we stood still since. */
  readonly burst?: At
  readonly intervalsMs: readonly number[]
  /** Who it last said it is. */
  readonly sender?: string
  /** The alerts about it that fire, as they were sent. */
  readonly missing?: AlertUpdate
  readonly ill?: AlertUpdate
  /** What is decided and not handed over yet, oldest first. */
  readonly owed: readonly AlertUpdate[]
}
