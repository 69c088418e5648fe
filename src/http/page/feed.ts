import type { Writable } from 'node:stream'
import { HEARTBEAT_MS, type Overview, type OverviewUpdate } from '../../api/page.ts'
import { eventFrame } from '../server-sent-events.ts'
import { OverviewTracker } from './changes.ts'

export const MAX_PAGE_STREAMS = 100
/** A client that reads nothing for this long is disconnected. Nothing more is written to it while it is stalled. */
export const MAX_STALL_MS = 30_000
export const REFRESH_INTERVAL_MS = 500
/**
 * The pause after each refresh, as a multiple of the time that the refresh took. It keeps refreshes from starving the
 * probe loop on a large site.
 */
const IDLE_FACTOR = 4

export type FeedOptions = {
  readonly overview: () => Promise<Overview>
  readonly wallMs: () => number
  readonly onFault?: (error: unknown) => void
}

type FeedSubscriber = { readonly out: Writable; readonly mayRead: () => boolean; version?: string; sentMs: number }

/** Keeps every open page up to date from one shared overview. It is idle while no page is open. */
export class OverviewFeed {
  readonly #options: FeedOptions
  readonly #tracker = new OverviewTracker()
  readonly #subscribers = new Set<FeedSubscriber>()
  #timer: NodeJS.Timeout | undefined
  #lastRefresh: Promise<void> = Promise.resolve()
  #nextRefreshMs = 0

  constructor(parts: FeedOptions) {
    this.#options = parts
  }

  get isFull(): boolean {
    return this.#subscribers.size >= MAX_PAGE_STREAMS
  }

  async poll(version: string | undefined): Promise<OverviewUpdate> {
    await this.#refresh()
    return this.#buildUpdate(version)
  }

  /** Writes server-sent events to `out` until the client disconnects, stalls or loses read access. */
  follow(out: Writable, version: string | undefined, mayRead: () => boolean): void {
    const reader = { out, mayRead, version, sentMs: performance.now() - HEARTBEAT_MS }
    this.#subscribers.add(reader)
    out.once('close', () => this.#subscribers.delete(reader))
    void this.#tick()
  }

  /** Ends all open streams. */
  hangUp(): void {
    clearTimeout(this.#timer)
    for (const reader of this.#subscribers) this.#disconnect(reader)
  }

  #refresh(): Promise<void> {
    const startedMs = performance.now()
    if (startedMs < this.#nextRefreshMs) return this.#lastRefresh
    this.#nextRefreshMs = Number.POSITIVE_INFINITY
    this.#lastRefresh = this.#options
      .overview()
      .then((overview) => this.#tracker.take(overview))
      .finally(() => {
        this.#nextRefreshMs =
          startedMs + Math.max(REFRESH_INTERVAL_MS, (1 + IDLE_FACTOR) * (performance.now() - startedMs))
      })
    return this.#lastRefresh
  }

  #buildUpdate(version: string | undefined): OverviewUpdate {
    return { ...this.#tracker.since(version), now: this.#options.wallMs() }
  }

  async #tick(): Promise<void> {
    if (this.#subscribers.size === 0) return
    try {
      await this.#refresh()
      this.#send()
    } catch (error) {
      // If the refresh fails, all streams are closed, because further heartbeats would make clients assume that their
      // overview is still current.
      this.#options.onFault?.(error)
      return this.hangUp()
    }
    clearTimeout(this.#timer)
    const waitMs = Math.min(REFRESH_INTERVAL_MS, Math.max(1, Math.ceil(this.#nextRefreshMs - performance.now())))
    this.#timer = setTimeout(() => void this.#tick(), waitMs).unref()
  }

  #send(): void {
    const nowMs = performance.now()
    const { version } = this.#tracker
    const frames = new Map<string | undefined, Buffer>()
    for (const reader of this.#subscribers) {
      const quietMs = nowMs - reader.sentMs
      if (reader.version === version && quietMs < HEARTBEAT_MS - REFRESH_INTERVAL_MS) continue
      const isStalled = reader.out.writableNeedDrain
      if (reader.out.destroyed || !reader.mayRead() || (isStalled && quietMs > MAX_STALL_MS)) this.#disconnect(reader)
      else if (!isStalled) {
        const frame = frames.get(reader.version) ?? Buffer.from(eventFrame(this.#buildUpdate(reader.version)))
        frames.set(reader.version, frame)
        reader.out.write(frame)
        reader.version = version
        reader.sentMs = nowMs
      }
    }
  }

  #disconnect(reader: FeedSubscriber): void {
    this.#subscribers.delete(reader)
    if (reader.out.writableNeedDrain) reader.out.destroy()
    else reader.out.end()
  }
}
