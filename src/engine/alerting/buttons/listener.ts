import { MINUTE_MS } from '../../../core/time.ts'
import type { Press, PressReader } from '../../../ports/buttons.ts'
import type { Clock } from '../../../ports/clock.ts'

type ListenerDeps = {
  readonly clock: Clock
  readonly onPress: (press: Press) => void
  /** Called for the first of a series of successful reads. */
  readonly onHeard: () => void
  /** Called for the first of a series of failures, and for a final one, but only while the channel has a live key. */
  readonly onFailure: (sentence: string, isFinal: boolean) => void
}

/** An unbroken series of reads, on the monotonic clock. It is not `isProven` while its first read is under way. */
type Series = { readonly sinceMs: number; readonly lastMs: number; readonly isProven: boolean }

const RETRY_STEP_MS = 5_000
/** A read takes about a minute at most. A longer silence means that it hangs, or that this process was suspended. */
const MAX_SILENCE_MS = 2 * MINUTE_MS

/** Reads the presses of one channel, beside its worker, so that no message waits for it. */
export class PressListener {
  readonly reader: PressReader
  readonly #deps: ListenerDeps
  #listening: AbortController | undefined
  #running: Promise<void> = Promise.resolve()
  #hasLiveKey = false
  #series: Series | undefined
  /** Set if a final failure has ended the listening while no key was live. The next live key resumes it. */
  #hasYielded = false
  #nextReadMs = Number.NEGATIVE_INFINITY
  #failure: { readonly sentence: string; readonly isFinal?: boolean } | undefined

  constructor(reader: PressReader, deps: ListenerDeps) {
    this.reader = reader
    this.#deps = deps
  }

  get failure() {
    return this.#failure
  }

  /** Reports whether the latest read has succeeded. */
  get isHearing(): boolean {
    return this.#findSeries()?.isProven === true
  }

  get isAwaitingFirstRead(): boolean {
    return this.#findSeries()?.isProven === false
  }

  /** Returns for how long the presses have been read without a break, or undefined if they cannot be now. */
  measureHeardMs(): number | undefined {
    const series = this.#findSeries()
    return series && this.#deps.clock.now().monoMs - series.sinceMs
  }

  start(hasLiveKey: boolean): void {
    this.#hasLiveKey = hasLiveKey
    if (hasLiveKey) this.#hasYielded = false
    if (this.#listening !== undefined || this.#hasYielded) return
    this.#listening = new AbortController()
    const { signal } = this.#listening
    const { monoMs } = this.#deps.clock.now()
    if (!this.#failure?.isFinal) this.#series = { sinceMs: monoMs, lastMs: monoMs, isProven: false }
    this.#running = this.#running.then(() => this.#run(signal))
  }

  stop(): void {
    this.#listening?.abort()
    this.#listening = undefined
    this.#series = undefined
    if (!this.#failure?.isFinal) this.#failure = undefined
  }

  #findSeries(): Series | undefined {
    const series = this.#series
    return series && this.#deps.clock.now().monoMs - series.lastMs <= MAX_SILENCE_MS ? series : undefined
  }

  #recordRead(isSuccessful: boolean): void {
    const { monoMs } = this.#deps.clock.now()
    const { sinceMs = monoMs, isProven } = this.#findSeries() ?? {}
    this.#series = isSuccessful ? { sinceMs, lastMs: monoMs, isProven: true } : undefined
    if (isSuccessful && !isProven) this.#deps.onHeard()
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, onPress, onFailure } = this.#deps
    let failures = 0
    while (!this.#failure?.isFinal) {
      await clock.sleep(Math.max(1, this.#nextReadMs - clock.now().monoMs), signal)
      if (signal.aborted) return
      this.#nextReadMs = clock.now().monoMs + this.reader.minIntervalMs
      const result = await this.reader.read(signal)
      if (result.ok) for (const press of result.presses) onPress(press)
      if (signal.aborted) return
      this.#recordRead(result.ok)
      const wasFailing = this.#failure !== undefined
      this.#failure = result.ok || !this.#hasLiveKey ? undefined : result
      failures = result.ok ? 0 : failures + 1
      if (result.ok) continue
      if (result.isFinal && !this.#hasLiveKey) {
        this.#hasYielded = true
        return this.stop()
      }
      if (this.#hasLiveKey && (!wasFailing || result.isFinal)) onFailure(result.sentence, result.isFinal === true)
      const waitMs = Math.max(result.retryAfterMs ?? 0, Math.min(MINUTE_MS, failures * RETRY_STEP_MS))
      this.#nextReadMs = Math.max(this.#nextReadMs, clock.now().monoMs + waitMs)
    }
  }
}
