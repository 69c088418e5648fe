import type { Configuration } from '../../config/configuration.ts'
import { EMPTY_IMAGE_MEMORY, type ImageMemory, newsOf } from '../../core/images/news.ts'
import type { ImageCheck } from '../../core/images/types.ts'
import type { Input } from '../../core/state/types.ts'
import type { AlertStore } from '../../ports/alert-store.ts'
import type { Clock } from '../../ports/clock.ts'
import type { LeaderGate } from '../../ports/pair.ts'
import { runCheck } from './run-check.ts'

type Parts = {
  readonly clock: Clock
  readonly store: Pick<AlertStore, 'transact'>
  /**
   * With several instances, only the leader checks images. A follower would mark findings as reported without sending
   * them.
   */
  readonly gate?: LeaderGate
  readonly feed: (input: Input) => void
}
type Settings = NonNullable<Configuration['images']>
/** The stored result of a check. `settings` holds the JSON of the settings that were used. */
type StoredCheck = ImageCheck & { readonly settings: string; readonly memory: ImageMemory }

/** The wall clock can jump, so the service polls it instead of sleeping until the next check is due. */
const DUE_CHECK_INTERVAL_MS = 10 * 60_000

/** Checks the configured images periodically, keeps the schedule across restarts, and reports each finding once. */
export class ImageService {
  readonly #parts: Parts
  #stored: StoredCheck | undefined
  #running: { readonly settings: string; readonly stop: AbortController; readonly done: Promise<void> } | undefined

  constructor(parts: Parts) {
    this.#parts = parts
    const read = parts.store.transact((rows) => rows.kept('images'))
    this.#stored = read.ok ? (read.value[0]?.[1] as StoredCheck | undefined) : undefined
  }

  get last(): ImageCheck | undefined {
    return this.#running && this.#stored
  }

  /** Applies new settings and checks immediately if they changed. Passing undefined stops the service. */
  async use(settings: Settings | undefined): Promise<void> {
    if (JSON.stringify(settings) === this.#running?.settings) return
    this.#running?.stop.abort()
    await this.#running?.done
    const stop = new AbortController()
    this.#running = settings && { settings: JSON.stringify(settings), stop, done: this.#run(settings, stop.signal) }
  }

  async #run(settings: Settings, signal: AbortSignal): Promise<void> {
    const { clock, gate } = this.#parts
    while (!signal.aborted) {
      const ageMs = Math.abs(clock.now().wallMs - (this.#stored?.checkedMs ?? 0))
      const isDue = this.#stored?.settings !== JSON.stringify(settings) || ageMs >= settings.everyMs
      if (isDue && gate?.refusal() === undefined) await this.#check(settings, signal)
      await clock.sleep(DUE_CHECK_INTERVAL_MS, signal)
    }
  }

  async #check(settings: Settings, signal: AbortSignal): Promise<void> {
    const { clock, store, feed } = this.#parts
    const report = await runCheck(
      settings,
      { updates: true, pausedUntilMs: this.#stored?.report.pausedUntilMs },
      signal,
    )
    if (signal.aborted) return
    const { news, memory } = newsOf(report, this.#stored?.memory ?? EMPTY_IMAGE_MEMORY)
    for (const each of news) {
      feed({ kind: 'noted', ...each })
      // The delay gives each notification a distinct timestamp, which is all that distinguishes those with the same
      // name.
      await clock.sleep(5)
    }
    // The result is stored last, so that a crash causes a duplicate notification rather than a lost one.
    const stored = { checkedMs: clock.now().wallMs, settings: JSON.stringify(settings), report, memory }
    this.#stored = stored
    store.transact((rows) => rows.keep('images', 'last', stored))
  }
}
