import type { ApiFailure } from '../../core/cluster/types.ts'
import { splitBoots } from '../../core/reboots/boots.ts'
import { msBetweenLines, parseJournalLine, stripControlCharacters } from '../../core/reboots/journal-line.ts'
import type { CodedFailure } from '../../core/result.ts'
import { HOUR_MS, type Instant } from '../../core/time.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch, JournalExcerpt, JournalQuery } from '../../ports/cluster.ts'
import type { JournalTailStore, NodeKey } from '../../ports/journal-tails.ts'
import { JOURNAL_POLL_INTERVAL_MS } from './deps.ts'

export type JournalFollowerDeps = {
  readonly clock: Clock
  readonly watch: ClusterWatch
  readonly journalTails: JournalTailStore
  readonly getPollIntervalMs: () => number
  /** Reports whether the usual interval is enough for now. The polls in between are then skipped. */
  readonly maySkipPolls: () => boolean
  /** The journal position that was reached before the watchdog restarted. */
  readonly cursor?: string
  /** Reports whether the node is responding. Polling an unresponsive node would only tie up a connection. */
  readonly isResponding: () => boolean
  /** Called with the new journal cursor and the ID of the boot that it belongs to. */
  readonly onCursorAdvanced: (cursor: string, bootId: string | undefined) => void
  /**
   * Called with new journal lines to check for imminent fencing or a shutdown. The call is skipped if the previous
   * successful poll was over a minute ago, because the lines may be outdated.
   */
  readonly onLiveLines: (lines: readonly string[]) => void
  /** Called after every poll with the new lines of the current boot, even if they are old. */
  readonly onBootLines: (lines: readonly string[]) => void
  /** Called with the lines that were logged while no process read the journal, if the node has not rebooted since. */
  readonly onMissedLines: (lines: readonly string[]) => void
  /** Called if the node has rebooted before this process first read its journal, with the lines of all those boots. */
  readonly onMissedBoots: (lines: readonly string[]) => void
  /**
   * Called with all journal lines after the cursor, regardless of their age. It is not called for the first read, which
   * has no cursor and returns past lines.
   */
  readonly onNewLines?: (lines: readonly string[]) => void
  /** Called for the first read instead of `onNewLines`. Receives the journal lines from the last hour. */
  readonly onInitialLines?: (lines: readonly string[]) => void
  readonly log?: (level: 'info' | 'warn', sentence: string) => void
}

/** The number of most recent lines to read when there is no cursor. */
const INITIAL_LINE_COUNT = 300
const RECENT_LINES_WINDOW_MS = HOUR_MS
const MAX_BYTES = 512 * 1024
/**
 * The retry delay if reading the journal is forbidden or not supported. Polling continues, because a missing privilege
 * may be granted later.
 */
const LONG_RETRY_DELAY_MS = 600_000
/** The maximum gap between two successful polls. After a longer gap, new lines are not passed to `onLiveLines`. */
const MAX_LIVE_LINE_AGE_MS = 60_000
/** After this many requests that failed only with the cursor, it is assumed to be invalid. */
const MAX_FAILURES = 3
/** A timer can end this much too early. */
const TIMER_ERROR_MS = 100

/** Polls one node's journal for new lines and keeps a local copy of the most recent ones. */
export class JournalFollower {
  readonly #node: NodeKey
  readonly #deps: JournalFollowerDeps
  readonly #closing = new AbortController()
  #cursor: string | undefined
  #readAt: Instant | undefined
  /** When the usual interval after the last read ends, on the monotonic clock. */
  #usualDueMs = Number.NEGATIVE_INFINITY
  #isBehind = false
  #failures = 0
  #error: CodedFailure<ApiFailure> | undefined
  #running: Promise<void> = Promise.resolve()

  constructor(node: NodeKey, deps: JournalFollowerDeps) {
    this.#node = node
    this.#deps = deps
    this.#cursor = deps.cursor
  }

  /** The reason why the last poll failed, if it did. */
  get error(): CodedFailure<ApiFailure> | undefined {
    return this.#error
  }

  /** True from a skipped poll until the next poll has ended. */
  get isBehind(): boolean {
    return this.#isBehind
  }

  start(): void {
    this.#running = this.#run()
  }

  close(): Promise<void> {
    this.#closing.abort()
    return this.#running
  }

  async #run(): Promise<void> {
    const { clock, getPollIntervalMs, isResponding, maySkipPolls } = this.#deps
    while (!this.#closing.signal.aborted) {
      const isSkipped = this.#measureUsualWaitMs() > 0 && maySkipPolls()
      const pauseMs = isResponding() && !isSkipped ? await this.#poll() : getPollIntervalMs()
      this.#isBehind = isSkipped
      await clock.sleep(Math.min(pauseMs, this.#measureUsualWaitMs() || pauseMs), this.#closing.signal)
    }
  }

  #measureUsualWaitMs(): number {
    const waitMs = this.#usualDueMs - this.#deps.clock.now().monoMs
    return waitMs > TIMER_ERROR_MS ? waitMs : 0
  }

  /** Polls the journal once and returns the delay until the next poll. */
  async #poll(): Promise<number> {
    const { clock, watch, getPollIntervalMs } = this.#deps
    const query: JournalQuery =
      this.#cursor === undefined
        ? { lastEntries: INITIAL_LINE_COUNT, maxBytes: MAX_BYTES }
        : { startCursor: this.#cursor, maxBytes: MAX_BYTES }
    const outcome = await watch.journal(this.#node.node, query, this.#closing.signal)
    if (this.#closing.signal.aborted) return 0
    if (outcome.ok) {
      this.#failures = 0
      this.#error = undefined
      const usualMs = watch.alignDelayMs?.(this.#node.node, JOURNAL_POLL_INTERVAL_MS) ?? JOURNAL_POLL_INTERVAL_MS
      this.#usualDueMs = clock.now().monoMs + usualMs
      this.#processLines(outcome.value)
      return getPollIntervalMs()
    }
    this.#recordError(outcome)
    if (outcome.code === 'forbidden' || outcome.code === 'not-supported') return LONG_RETRY_DELAY_MS
    if (isPossibleCursorError(outcome.code)) await this.#checkCursor()
    return getPollIntervalMs()
  }

  /**
   * Gives the cursor up if only the requests with it keep failing. Without pve-cluster every request fails, and the
   * cursor is then needed for the lines that are written meanwhile.
   */
  async #checkCursor(): Promise<void> {
    if (this.#cursor === undefined) return
    const query = { lastEntries: 1, maxBytes: MAX_BYTES }
    const withoutCursor = await this.#deps.watch.journal(this.#node.node, query, this.#closing.signal)
    if (withoutCursor.ok) this.#failures += 1
    if (this.#failures >= MAX_FAILURES) this.#cursor = undefined
  }

  #recordError(error: CodedFailure<ApiFailure>): void {
    if (error.code === this.#error?.code) return
    this.#error = error
    this.#deps.log?.('warn', `Cannot copy the journal of ${this.#node.node}: ${error.sentence}`)
  }

  #processLines(excerpt: JournalExcerpt): void {
    const { journalTails, clock, onLiveLines, onCursorAdvanced } = this.#deps
    const boots = splitBoots(excerpt.lines.map(stripControlCharacters))
    const newestBootLines = boots.at(-1) ?? []
    if (this.#cursor !== undefined) this.#deps.onNewLines?.(boots.flat())
    else this.#deps.onInitialLines?.(filterLastHour(newestBootLines))
    const bootId = excerpt.bootId ?? (boots.length === 1 ? parseCursorBootId(this.#cursor) : undefined)
    // Only the lines of the newest boot are copied locally. Lines that the API returns for an earlier boot are already
    // safely stored on the node's disk.
    if (bootId !== undefined && newestBootLines.length > 0) journalTails.add(this.#node, bootId, newestBootLines)
    const now = clock.now()
    const isLive = this.#readAt !== undefined && now.monoMs - this.#readAt.monoMs <= MAX_LIVE_LINE_AGE_MS
    // Check the new lines for fencing and shutdowns. After a reboot, only the lines of the new boot are checked.
    if (isLive) onLiveLines(newestBootLines)
    if (this.#readAt === undefined && boots.length > 1) this.#deps.onMissedBoots(boots.flat())
    else if (this.#readAt === undefined && this.#cursor !== undefined) this.#deps.onMissedLines(newestBootLines)
    this.#deps.onBootLines(newestBootLines)
    this.#readAt = now
    const cursor = excerpt.endCursor ?? excerpt.startCursor
    if (cursor === undefined) return
    this.#cursor = cursor
    onCursorAdvanced(cursor, bootId)
  }
}

/** Returns the lines from the last hour. The timestamps have no time zone, so ages are relative to the newest line. */
function filterLastHour(lines: readonly string[]): readonly string[] {
  const parsed = lines.map((line) => parseJournalLine(line))
  const last = parsed.findLast((line) => line !== undefined)
  return lines.slice(
    parsed.findLastIndex((line) => line && last && msBetweenLines(line, last) > RECENT_LINES_WINDOW_MS) + 1,
  )
}

function isPossibleCursorError(code: string): boolean {
  return code === 'rejected' || code === 'server-error' || code === 'not-found'
}

/** Extracts the boot ID from a cursor of the form `s=...;i=...;b=571e...;m=...`. */
function parseCursorBootId(cursor: string | undefined): string | undefined {
  return /(?:^|;)b=([0-9a-f]+)(?:;|$)/.exec(cursor ?? '')?.[1]
}
