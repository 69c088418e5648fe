import type { CausePhase } from '../../../core/problems/silences.ts'
import { MINUTE_MS } from '../../../core/time.ts'

/** How long the consequences of a silenced problem may take to end after their cause. */
const SETTLING_MS = 2 * MINUTE_MS

/** `seen` is undefined if the cause is not seen now. */
type Reading = { readonly id: number; readonly seen: 'lasting' | 'calling' | undefined }

/**
 * Remembers, for each silence on a problem, how its cause stands. After a restart, each cause counts as just seen, because
 * the first probes have yet to find it again.
 */
export class CausePhases {
  #known = new Map<number, { readonly phase: CausePhase; readonly seenMs: number }>()

  /** True if a cause may end without any alert, so that it has to be polled. */
  get isPending(): boolean {
    return this.#known.values().some(({ phase }) => phase !== 'over')
  }

  get({ id, seen }: Reading): CausePhase {
    return seen ?? (this.#known.get(id)?.phase === 'over' ? 'over' : 'settling')
  }

  /** Takes the readings for all current silences, and returns true if a phase has changed. */
  follow(readings: readonly Reading[], nowMs: number): boolean {
    const before = this.#known
    this.#known = new Map()
    for (const { id, seen } of readings) {
      const seenMs = seen === undefined ? (before.get(id)?.seenMs ?? nowMs) : nowMs
      const phase = seen ?? (Math.abs(nowMs - seenMs) >= SETTLING_MS ? 'over' : 'settling')
      this.#known.set(id, { phase, seenMs })
    }
    return this.#known.entries().some(([id, { phase }]) => phase !== before.get(id)?.phase)
  }
}
