import {
  type KeyRecord,
  mayAnswer,
  type OpenPress,
  type Remedy,
  withOpenPress,
  withoutOpenPress,
  withPress,
} from '../../../core/buttons/keys.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../../../core/time.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { AlertPathDeps } from '../deps.ts'
import type { AlertTransaction, TransactionRunner } from '../transaction-runner.ts'
import { saveKey, updateKey } from './keys.ts'

export type StartupWaitDeps = Pick<AlertPathDeps, 'remedies'> & {
  readonly clock: Clock
  readonly transactions: TransactionRunner
  readonly closeSignal: AbortSignal
}

const STARTUP_MS = 3 * MINUTE_MS
const POLL_MS = 2_000

/**
 * Lets the press of a remedy wait for the first readings after a start. Meanwhile it is stored as waiting instead of
 * read. If this process ends, the next one handles the press when it reads it again, or reports that it was lost.
 */
export class StartupWait {
  readonly #deps: StartupWaitDeps
  readonly #startedAt: Instant
  readonly #pressIds = new Set<string>()

  constructor(deps: StartupWaitDeps) {
    this.#deps = deps
    this.#startedAt = deps.clock.now()
  }

  /** Returns false if the press is still stored as waiting, and must therefore be neither judged nor answered. */
  async awaitReadings({ hash }: KeyRecord, remedy: Remedy, press: OpenPress): Promise<boolean> {
    const pressId = press.id
    const { clock, closeSignal } = this.#deps
    if (!this.#mustWait(remedy)) return true
    const isStored = this.#updateKey(hash, (key) => ({
      ...withoutOpenPress(key, pressId),
      pressIds: key.pressIds.filter((id) => id !== pressId),
      waitingPressId: pressId,
    }))
    this.#pressIds.add(pressId)
    while (!closeSignal.aborted && this.#mustWait(remedy)) await clock.sleep(POLL_MS, closeSignal)
    this.#pressIds.delete(pressId)
    const reopen = (key: KeyRecord) => withOpenPress(withPress(key, pressId), press)
    return !closeSignal.aborted && (!isStored || this.#updateKey(hash, reopen))
  }

  /** Gives up a waiting press of an earlier process that has not been read again. It is then owed a reply. */
  abandonLostPress(tx: AlertTransaction, key: KeyRecord): void {
    const { waitingPressId } = key
    if (waitingPressId === undefined || this.#pressIds.has(waitingPressId) || this.#isStarting()) return
    const read = withPress(key, waitingPressId)
    saveKey(tx, key.usedMs === undefined && mayAnswer(key) ? withOpenPress(read, { id: waitingPressId }) : read)
  }

  #isStarting(): boolean {
    return elapsedMs(this.#startedAt, this.#deps.clock.now()) < STARTUP_MS
  }

  #mustWait(remedy: Remedy): boolean {
    return this.#isStarting() && !this.#deps.remedies?.()?.hasReadings(remedy)
  }

  #updateKey(hash: string, change: (key: KeyRecord) => KeyRecord): boolean {
    return this.#deps.transactions.run((tx) => updateKey(tx, hash, change)).ok
  }
}
