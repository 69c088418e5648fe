import type { Clock } from '../ports/clock.ts'
import type { HostProber } from '../ports/probe.ts'
import type { Engine } from './engine.ts'

export type RoundHealth = {
  readonly rounds: number
  readonly lateRounds: number
  readonly loopLagMs: number
  /** The number of consecutive rounds that were skipped because the previous one had not finished. */
  readonly skippedRounds: number
}

/** After this many consecutive skipped rounds, the process exits so that its supervisor restarts it. */
export const MAX_SKIPPED_ROUNDS = 3
/** The deadline for a probe round, as a fraction of the probe interval. */
const ROUND_DEADLINE_RATIO = 0.9
/** A probe round is considered late if its start is delayed by more than this fraction of the probe interval. */
const MAX_START_DELAY_RATIO = 0.5

/** Starts a probe round at a fixed interval. Rounds never overlap. */
export class RoundScheduler {
  readonly #engine: Engine
  readonly #clock: Clock
  readonly #onLate: (sentence: string, fatal: boolean) => void
  readonly #onRound: (() => void) | undefined
  readonly #closing = new AbortController()
  #prober: HostProber
  #round = 0
  #lateRounds = 0
  #skippedInARow = 0
  #lagMs = 0
  #running: Promise<void> | undefined

  constructor(
    engine: Engine,
    clock: Clock,
    prober: HostProber,
    onLate: (sentence: string, fatal: boolean) => void,
    onRound?: () => void,
  ) {
    this.#engine = engine
    this.#clock = clock
    this.#prober = prober
    this.#onLate = onLate
    this.#onRound = onRound
  }

  health(): RoundHealth {
    return {
      rounds: this.#round,
      lateRounds: this.#lateRounds,
      loopLagMs: this.#lagMs,
      skippedRounds: this.#skippedInARow,
    }
  }

  setProber(prober: HostProber): void {
    this.#prober = prober
  }

  async run(): Promise<void> {
    let dueMs = this.#clock.now().monoMs
    while (!this.#closing.signal.aborted) {
      const { intervalMs } = this.#engine.state.policy
      this.#lagMs = Math.max(0, this.#clock.now().monoMs - dueMs)
      // If the whole process stalled, restart the schedule instead of counting skipped rounds. The core discards the
      // outdated probe results.
      if (this.#lagMs > intervalMs) dueMs = this.#clock.now().monoMs
      if (this.#lagMs > intervalMs * MAX_START_DELAY_RATIO) {
        this.#lateRounds += 1
        this.#onLate(`A host check started ${Math.round(this.#lagMs)} ms late.`, false)
      }
      this.#startRound(intervalMs)
      dueMs += intervalMs
      await this.#clock.sleep(Math.max(0, dueMs - this.#clock.now().monoMs), this.#closing.signal)
    }
    await this.#running
  }

  close(): void {
    this.#closing.abort()
  }

  #startRound(intervalMs: number): void {
    if (this.#running !== undefined) {
      this.#skippedInARow += 1
      this.#lateRounds += 1
      const fatal = this.#skippedInARow >= MAX_SKIPPED_ROUNDS
      this.#onLate(
        `A host check was skipped because the previous one had not finished (${this.#skippedInARow} in a row).`,
        fatal,
      )
      return
    }
    this.#skippedInARow = 0
    this.#round += 1
    const round = this.#round
    this.#running = this.#prober
      .runRound(round, intervalMs * ROUND_DEADLINE_RATIO, this.#closing.signal)
      .then((evidence) => {
        if (this.#closing.signal.aborted) return
        this.#engine.dispatch({ kind: 'round', round, evidence })
        this.#onRound?.()
      })
      .finally(() => {
        this.#running = undefined
      })
  }
}
