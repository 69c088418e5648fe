import { type FenceWarning, type LiveJournalWarnings, showsUpsmonShutdown } from '../../core/reboots/live.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'
import type { Clock } from '../../ports/clock.ts'
import type { NodeKey } from '../../ports/journal-tails.ts'
import type { RebootCallbacks } from './deps.ts'

/**
 * A fencing warning is cleared if the node has not been reset after this long. A node that loses its HA lock is reset
 * within about 80 s.
 */
const FENCE_WARNING_TIMEOUT_MS = 150_000

/**
 * Detects imminent fencing and clean shutdowns in a running node's journal. Each condition is reported once when it
 * starts and once when it ends.
 */
export class FenceDetector {
  readonly #node: NodeKey
  readonly #clock: Clock
  readonly #reporting: RebootCallbacks
  readonly #host: () => string | undefined
  #warningSince: Instant | undefined
  #isCertain = false
  #warningText = ''
  #shutdownKind: string | undefined
  /** Whether the node has left its cluster since it announced its stop. */
  #hasLeft = false
  #isUpsmonStopping = false

  constructor(node: NodeKey, clock: Clock, reporting: RebootCallbacks, host: () => string | undefined) {
    this.#node = node
    this.#clock = clock
    this.#reporting = reporting
    this.#host = host
  }

  start(): void {
    this.#reporting.onFenceWarning(this.#node, this.#host(), false, `${this.#node.node}: no sign of fencing so far.`)
  }

  /** upsmon waits for its `FINALDELAY` after it has logged its shutdown, so the stop can come with a later poll. */
  trackUpsmon(lines: readonly string[]): void {
    this.#isUpsmonStopping ||= showsUpsmonShutdown(lines)
  }

  /**
   * Processes the signs of fencing or shutdown found in new journal lines. `isLrmActive` is true if the node's HA local
   * resource manager (LRM) has armed its watchdog, and undefined if that is unknown.
   */
  processWarnings(
    { fence, isFenceAverted, wasWatchdogMuxRestarted, hasWoken, stop }: LiveJournalWarnings,
    isLrmActive?: boolean,
  ): void {
    if (wasWatchdogMuxRestarted === true) this.#isCertain = false
    const isHarmless =
      fence?.requiresActiveLrm && (isLrmActive === false || this.#reporting.isLockLossExpected?.(this.#host()))
    if (fence !== undefined && !isHarmless) this.#raiseWarning(fence)
    else if (isFenceAverted === true && !this.#isCertain)
      this.#clearWarning(`${this.#node.node}: HA is feeding its watchdog again.`)
    if (hasWoken === true) this.#endShutdown()
    if (stop === undefined || stop.kind === this.#shutdownKind) return
    this.#shutdownKind = stop.kind
    this.#hasLeft = false
    this.#reporting.onCleanShutdown(this.#node, this.#host(), stop.kind, this.#clock.now(), {
      isFromJournal: true,
      ...(!this.#isUpsmonStopping && { isWithoutUpsmon: true }),
    })
  }

  /**
   * Records that the other nodes saw this node leave the cluster cleanly. This detects a shutdown even if the node goes
   * down before the watchdog can read its last journal lines.
   */
  recordCleanClusterExit(): void {
    this.#hasLeft = true
    if (this.#reporting.onShutdownEnded === undefined || this.#shutdownKind !== undefined) return
    this.#shutdownKind = 'left'
    this.#reporting.onCleanShutdown(this.#node, this.#host(), 'shut-down', this.#clock.now(), { isGuess: true })
  }

  /** Records that the node has rejoined the cluster. Without its API, nothing else shows that its reboot is over. */
  recordRejoin(): void {
    if (this.#shutdownKind === 'left' || (this.#shutdownKind === 'rebooting' && this.#hasLeft)) this.#endShutdown()
  }

  #endShutdown(): void {
    this.#shutdownKind = undefined
    this.#reporting.onShutdownEnded?.(this.#node, this.#host())
  }

  /** Clears the fencing warning once it has timed out. */
  tick(): void {
    if (
      this.#warningSince === undefined ||
      elapsedMs(this.#warningSince, this.#clock.now()) <= FENCE_WARNING_TIMEOUT_MS
    )
      return
    this.#clearWarning(`${this.#node.node} was not reset by its watchdog.`)
  }

  /** Records that the node has rebooted, and clears any active fencing warning. */
  recordReboot(): void {
    this.#shutdownKind = undefined
    this.#isUpsmonStopping = false
    this.#clearWarning(`${this.#node.node} was reset.`)
  }

  #raiseWarning({ sentence, isResetInevitable }: FenceWarning): void {
    // Once fencing is known to be unavoidable, do not replace the warning with a less certain one.
    if (this.#isCertain && isResetInevitable !== true) return
    this.#isCertain = isResetInevitable === true
    this.#warningSince = this.#clock.now()
    if (sentence === this.#warningText) return
    this.#warningText = sentence
    this.#reporting.onFenceWarning(this.#node, this.#host(), true, sentence)
  }

  #clearWarning(sentence: string): void {
    if (this.#warningSince === undefined) return
    this.#warningSince = undefined
    this.#isCertain = false
    this.#warningText = ''
    this.#reporting.onFenceWarning(this.#node, this.#host(), false, sentence)
  }
}
