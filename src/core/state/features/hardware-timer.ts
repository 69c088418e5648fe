/** The states that a node reports, and `unknown` if it has not reported for a long time. */
export const TIMER_STATES = ['off', 'pending', 'active', 'ending', 'fallback', 'braked', 'disarmed', 'unknown'] as const

/** The state of the timer on a node's board, which resets the node when watchdog-mux stops feeding it. */
export type HardwareTimer = {
  readonly state: (typeof TIMER_STATES)[number]
  /** The timer that is or would be used, such as `Intel TCO (iTCO_wdt)`. Undefined if the board has none. */
  readonly name?: string
  /** Why the node uses softdog although the timer was enabled. */
  readonly problem?: string
  /** When the timer passed its test, on the node's clock, and how long it took to reset the node. */
  readonly proof?: { readonly atMs: number; readonly resetMs: number }
}

export type HardwareTimerFacts = HardwareTimer & {
  /** Whether the node can take HA services, so that only a test may enable the timer. */
  readonly needsTest: boolean
  readonly test?: { readonly id: string; readonly result: string; readonly problem: string }
}
