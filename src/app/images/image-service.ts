import { collectNewImageNotices, EMPTY_IMAGE_CHECK_HISTORY, type ImageCheckHistory } from '../../core/images/notices.ts'
import type { ImageCheck } from '../../core/images/types.ts'
import type { Input } from '../../core/state/types.ts'
import type { AlertStore } from '../../ports/alert-store.ts'
import type { Clock } from '../../ports/clock.ts'
import type { LeaderGate } from '../../ports/pair.ts'
import type { ImageCheckSettings } from './docker-hosts.ts'
import { runImageCheck } from './run-check.ts'

type ImageServiceDeps = {
  readonly clock: Clock
  readonly store: Pick<AlertStore, 'transact'>
  /**
   * Checks whether this instance is the leader. Followers skip image checks, because they would mark findings as
   * reported without sending them.
   */
  readonly gate?: LeaderGate
  readonly dispatch: (input: Input) => void
}
/** The stored result of an image check. `settings` holds the settings that the check used, serialized as JSON. */
type StoredImageCheck = ImageCheck & { readonly settings: string; readonly memory: ImageCheckHistory }

/**
 * How often to test whether an image check is due. The service polls instead of sleeping until the due time, because
 * the wall clock can jump.
 */
const SCHEDULE_POLL_INTERVAL_MS = 10 * 60_000
/** The daemon keeps and stores the report, whose size a cloned repository could otherwise choose. */
const MAX_REPORT_MIB = 8

/** Checks the configured images periodically, keeps the schedule across restarts, and reports each finding once. */
export class ImageService {
  readonly #deps: ImageServiceDeps
  #lastCheck: StoredImageCheck | undefined
  #checkLoop: { readonly settings: string; readonly stop: AbortController; readonly done: Promise<void> } | undefined

  constructor(deps: ImageServiceDeps) {
    this.#deps = deps
    const result = deps.store.transact((rows) => rows.listRecords('images'))
    this.#lastCheck = result.ok ? (result.value[0]?.[1] as StoredImageCheck | undefined) : undefined
  }

  get lastCheck(): ImageCheck | undefined {
    return this.#checkLoop && this.#lastCheck
  }

  /**
   * Applies new settings. If they have changed, an image check runs immediately. Passing undefined stops the service.
   */
  async configure(settings: ImageCheckSettings | undefined): Promise<void> {
    if (JSON.stringify(settings) === this.#checkLoop?.settings) return
    this.#checkLoop?.stop.abort()
    await this.#checkLoop?.done
    const stop = new AbortController()
    this.#checkLoop = settings && { settings: JSON.stringify(settings), stop, done: this.#run(settings, stop.signal) }
  }

  async #run(settings: ImageCheckSettings, signal: AbortSignal): Promise<void> {
    const { clock, gate } = this.#deps
    while (!signal.aborted) {
      const ageMs = Math.abs(clock.now().wallMs - (this.#lastCheck?.checkedMs ?? 0))
      const isDue = this.#lastCheck?.settings !== JSON.stringify(settings) || ageMs >= settings.everyMs
      if (isDue && gate?.getRefusalReason() === undefined) await this.#check(settings, signal)
      await clock.sleep(SCHEDULE_POLL_INTERVAL_MS, signal)
    }
  }

  async #check(settings: ImageCheckSettings, signal: AbortSignal): Promise<void> {
    const { clock, store, dispatch } = this.#deps
    const report = await runImageCheck(
      settings,
      { updates: true, pausedUntilMs: this.#lastCheck?.report.pausedUntilMs, maxReportMib: MAX_REPORT_MIB },
      signal,
    )
    if (signal.aborted) return
    const { notices, history } = collectNewImageNotices(report, this.#lastCheck?.memory ?? EMPTY_IMAGE_CHECK_HISTORY)
    for (const notice of notices) {
      dispatch({ kind: 'noted', ...notice })
      // Sleep so that each notification gets a unique timestamp. Two notifications with the same name and timestamp
      // would be indistinguishable.
      await clock.sleep(5)
    }
    // The result is stored last, so that a crash causes a duplicate notification rather than a lost one.
    const stored = { checkedMs: clock.now().wallMs, settings: JSON.stringify(settings), report, memory: history }
    this.#lastCheck = stored
    store.transact((rows) => rows.putRecord('images', 'last', stored))
  }
}
