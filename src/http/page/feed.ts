import type { Writable } from 'node:stream'
import { type Overview, type OverviewUpdate, STREAM_HEARTBEAT_MS } from '../../api/page.ts'
import { formatEventFrame } from '../server-sent-events.ts'
import { OverviewTracker } from './overview-tracker.ts'

export const MAX_PAGE_STREAMS = 100
/** How long a client may stop reading before it is disconnected. No updates are sent to a stalled client. */
export const MAX_STALL_MS = 30_000
export const REFRESH_INTERVAL_MS = 500
/**
 * Limits CPU use, so that refreshes cannot starve the probe loop on a large site. If a refresh took 200 ms, the feed
 * then pauses for 200 ms times this factor.
 */
const REFRESH_PAUSE_MULTIPLIER = 4

export type OverviewFeedDeps = {
  readonly overview: () => Promise<Overview>
  readonly wallMs: () => number
  readonly onInternalError?: (error: unknown) => void
}

type FeedSubscriber = {
  readonly stream: Writable
  readonly canRead: () => boolean
  version?: string
  lastSentAtMs: number
}

/**
 * Sends overview updates to all connected browsers, which share one overview. The feed is idle if none is connected.
 */
export class OverviewFeed {
  readonly #deps: OverviewFeedDeps
  readonly #tracker = new OverviewTracker()
  readonly #subscribers = new Set<FeedSubscriber>()
  #timer: NodeJS.Timeout | undefined
  #lastRefresh: Promise<void> = Promise.resolve()
  #nextRefreshMs = 0

  constructor(deps: OverviewFeedDeps) {
    this.#deps = deps
  }

  get isFull(): boolean {
    return this.#subscribers.size >= MAX_PAGE_STREAMS
  }

  async poll(version: string | undefined): Promise<OverviewUpdate> {
    await this.#refresh()
    return this.#buildUpdate(version)
  }

  /** Writes server-sent events to `stream` until the client disconnects, stalls or loses read access. */
  follow(stream: Writable, version: string | undefined, canRead: () => boolean): void {
    const subscriber = { stream, canRead, version, lastSentAtMs: performance.now() - STREAM_HEARTBEAT_MS }
    this.#subscribers.add(subscriber)
    stream.once('close', () => this.#subscribers.delete(subscriber))
    void this.#tick()
  }

  /** Ends all open streams. */
  disconnect(): void {
    clearTimeout(this.#timer)
    for (const subscriber of this.#subscribers) this.#disconnect(subscriber)
  }

  #refresh(): Promise<void> {
    const startedMs = performance.now()
    if (startedMs < this.#nextRefreshMs) return this.#lastRefresh
    this.#nextRefreshMs = Number.POSITIVE_INFINITY
    this.#lastRefresh = this.#deps
      .overview()
      .then((overview) => this.#tracker.update(overview))
      .finally(() => {
        this.#nextRefreshMs =
          startedMs + Math.max(REFRESH_INTERVAL_MS, (1 + REFRESH_PAUSE_MULTIPLIER) * (performance.now() - startedMs))
      })
    return this.#lastRefresh
  }

  #buildUpdate(version: string | undefined): OverviewUpdate {
    return { ...this.#tracker.changesSince(version), now: this.#deps.wallMs() }
  }

  async #tick(): Promise<void> {
    if (this.#subscribers.size === 0) return
    try {
      await this.#refresh()
      this.#send()
    } catch (error) {
      // Close all streams if the refresh fails. Otherwise clients would keep receiving heartbeats and assume that their
      // overview is still current.
      this.#deps.onInternalError?.(error)
      return this.disconnect()
    }
    clearTimeout(this.#timer)
    const waitMs = Math.min(REFRESH_INTERVAL_MS, Math.max(1, Math.ceil(this.#nextRefreshMs - performance.now())))
    this.#timer = setTimeout(() => void this.#tick(), waitMs).unref()
  }

  #send(): void {
    const nowMs = performance.now()
    const { version } = this.#tracker
    const frames = new Map<string | undefined, Buffer>()
    for (const subscriber of this.#subscribers) {
      const idleMs = nowMs - subscriber.lastSentAtMs
      if (subscriber.version === version && idleMs < STREAM_HEARTBEAT_MS - REFRESH_INTERVAL_MS) continue
      const isStalled = subscriber.stream.writableNeedDrain
      if (subscriber.stream.destroyed || !subscriber.canRead() || (isStalled && idleMs > MAX_STALL_MS))
        this.#disconnect(subscriber)
      else if (!isStalled) {
        const frame =
          frames.get(subscriber.version) ?? Buffer.from(formatEventFrame(this.#buildUpdate(subscriber.version)))
        frames.set(subscriber.version, frame)
        subscriber.stream.write(frame)
        subscriber.version = version
        subscriber.lastSentAtMs = nowMs
      }
    }
  }

  #disconnect(subscriber: FeedSubscriber): void {
    this.#subscribers.delete(subscriber)
    if (subscriber.stream.writableNeedDrain) subscriber.stream.destroy()
    else subscriber.stream.end()
  }
}
