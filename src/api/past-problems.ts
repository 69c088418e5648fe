import type { ServerTimeMs } from './page.ts'

export type PastProblemRow = {
  /** The ID of the alert whose screen shows the problem. */
  readonly id: number
  readonly at: ServerTimeMs
  readonly sentence: string
  /** The watchdog’s repair, if it has helped. */
  readonly repair?: string
}

/** The problems that ended in the last 30 days, newest first. */
export type PastProblems = {
  readonly problems: readonly PastProblemRow[]
  /** A sentence that counts the repairs of these days. */
  readonly repaired: string
}
