import { setImmediate, setTimeout } from 'node:timers/promises'
import type { Event, Input, State } from '../../core/state/types.ts'
import {
  classifyDecision,
  listOutcomes,
  listResetOutcomes,
  type RecordedDecision,
} from '../../core/support/recorded-decision.ts'
import type { Instant } from '../../core/time.ts'
import type { RecordingFolder, RecordingKind } from '../../store/recordings.ts'

export type RecorderDeps = {
  readonly folder: Pick<RecordingFolder, 'add'>
  readonly warn: (sentence: string) => void
}

/** A message as a channel was asked to send it. */
export type RecordedMessage = {
  readonly atMs: number
  readonly channel: string
  readonly title: string
  readonly lines: readonly string[]
  readonly isEdit: boolean
  /** `sent`, or the code of the failure. */
  readonly result: string
}

type Waiting = {
  readonly kind: RecordingKind
  readonly wallMs: number
  readonly value: object
  readonly weight: number
}

const FLUSH_TIMEOUT_MS = 2_000
export const MAX_WAITING = 64
/** A waiting decision keeps its state in memory, so the hosts of all waiting decisions are limited too. */
const MAX_WAITING_HOSTS = 10_000

/**
 * Records the decisions about power and the messages, for support files. The caller only hands over a reference, which
 * is written later and in slices. If the disk is slow or fails, recordings are dropped and nothing else is affected.
 */
export class Recorder {
  readonly #deps: RecorderDeps
  readonly #waiting: Waiting[] = []
  #writing: Promise<void> | undefined
  #isFailing = false

  constructor(deps: RecorderDeps) {
    this.#deps = deps
  }

  /** `state` is the state before the decision. It is never modified, so it needs no copy. */
  recordDecision(state: State, input: Input, at: Instant, events: readonly Event[]): void {
    const outcomes = [...listResetOutcomes(input), ...listOutcomes(events)]
    if (outcomes.length === 0) return
    const value: RecordedDecision = { at, outcomes, input, state }
    this.#enqueue({ kind: classifyDecision(outcomes), wallMs: at.wallMs, value, weight: state.policy.hosts.length })
  }

  recordMessage(message: RecordedMessage): void {
    this.#enqueue({ kind: 'message', wallMs: message.atMs, value: message, weight: 0 })
  }

  /** Resolves when nothing is left to write, or after a short time if the disk does not respond. */
  async flush(): Promise<void> {
    if (this.#writing === undefined) return
    await Promise.race([this.#writing, setTimeout(FLUSH_TIMEOUT_MS, undefined, { ref: false })])
  }

  #enqueue(recording: Waiting): void {
    const waiting = this.#waiting
    waiting.push(recording)
    const countHosts = () => waiting.reduce((sum, { weight }) => sum + weight, 0)
    while (waiting.length > MAX_WAITING || (waiting.length > 1 && countHosts() > MAX_WAITING_HOSTS)) {
      // If only actions are waiting, the index is -1, which drops the newest.
      const index = waiting.findLastIndex(({ kind }) => kind === 'refusal' || kind === 'message')
      waiting.splice(index, 1)
    }
    this.#writing ??= this.#writeAll()
  }

  async #writeAll(): Promise<void> {
    await setImmediate()
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) {
      try {
        await this.#deps.folder.add(next.kind, next.wallMs, next.value)
        this.#isFailing = false
      } catch (error) {
        if (!this.#isFailing) this.#deps.warn(`Could not save a recording for support files: ${String(error)}`)
        this.#isFailing = true
      }
    }
    this.#writing = undefined
  }
}
