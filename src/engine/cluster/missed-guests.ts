import type { BootsByNode } from '../../core/cluster/boots.ts'
import {
  confirmGuestStart,
  describeLateStart,
  describeSkippedStart,
  type MissedStart,
  planNextGuestStart,
  type StartAttemptsByNode,
  scheduleRetry,
} from '../../core/cluster/missed-starts.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import type { EventCode } from '../../core/codes.ts'
import { formatDurationText, formatGuestName, stripFinalPeriod } from '../../core/format.ts'
import type { Instant } from '../../core/time.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { ClusterMonitorDeps } from './deps.ts'

/**
 * Retries guests that failed to start when their node booted. It handles one cluster and starts one guest at a time.
 */
export class GuestAutostartRetrier {
  readonly #clock: ClusterMonitorDeps['clock']
  readonly #feed: ClusterMonitorDeps['dispatch']
  readonly #actions: ClusterMonitorDeps['actions']
  readonly #watch: ClusterWatch
  readonly #isStartBlocked: (node: string) => boolean
  readonly #onEnd: () => void
  readonly #closing = new AbortController()
  #state: StartAttemptsByNode = {}
  #running: Promise<void> | undefined

  constructor(
    watch: ClusterWatch,
    deps: Pick<ClusterMonitorDeps, 'clock' | 'dispatch' | 'actions' | 'isGuestStartBlocked'>,
    onEnd: () => void,
  ) {
    this.#watch = watch
    this.#clock = deps.clock
    this.#feed = deps.dispatch
    this.#actions = deps.actions
    this.#isStartBlocked = (node) => deps.isGuestStartBlocked(watch.cluster, node)
    this.#onEnd = onEnd
  }

  /**
   * Starts the next guest if one is due. Returns the time at which `step` should be called again even if the cluster's
   * state does not change.
   */
  step(model: ClusterModel, boots: BootsByNode): Instant | undefined {
    if (this.#running !== undefined || this.#closing.signal.aborted) return undefined
    const previousState = this.#state
    const { state, start, waitUntil } = planNextGuestStart(previousState, model, boots, this.#isStartBlocked)
    // Record the start attempt before making it, so that a failed attempt is counted too.
    this.#state = state
    if (start !== undefined) this.#running = this.#checkAndStart(start, model, previousState)
    return waitUntil
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.#running
  }

  async #checkAndStart(start: MissedStart, model: ClusterModel, previousState: StartAttemptsByNode): Promise<void> {
    const { signal } = this.#closing
    const { guest, node, sinceS } = start
    const reading = await this.#watch.inspectGuest(guest.id, node, sinceS, signal)
    if (signal.aborted) return
    const verdict = reading.ok
      ? confirmGuestStart(start, reading.value, model)
      : { kind: 'unsure' as const, reason: stripFinalPeriod(reading.sentence) }
    if (verdict.kind === 'locked' || verdict.kind === 'unread' || this.#isStartBlocked(node)) {
      // Undo the recorded start attempt, so that the guest is considered again on the next cluster update.
      this.#state = previousState
      this.#running = undefined
      return
    }
    if (verdict.kind === 'missed') await this.#start(start)
    const isRetryPostponed = !reading.ok && start.failures > 0 && this.#scheduleRetry(start) !== undefined
    if (verdict.kind === 'unsure' && !isRetryPostponed)
      this.#report(start, 'guest-not-started', describeSkippedStart(start, verdict.reason))
    this.#running = undefined
    if (signal.aborted) return
    await this.#watch.refresh(['resources', 'tasks'])
    this.#onEnd()
  }

  async #start(start: MissedStart): Promise<void> {
    const { guest, node } = start
    const request = { do: 'start-guest', guest: guest.id, node } as const
    const { cluster } = this.#watch
    const result = await this.#actions.perform({ purpose: 'missed-start', cluster, request }, this.#closing.signal)
    if (this.#closing.signal.aborted) return
    if (result.outcome === 'done') {
      this.#report(start, 'guest-started', describeLateStart(start))
      return
    }
    const pauseMs = this.#scheduleRetry(start)
    const next = pauseMs === undefined ? 'will not try again' : `will try again in ${formatDurationText(pauseMs)}`
    const message = `${formatGuestName(guest)} did not start when ${node} booted, and the watchdog failed to start it. ${result.sentence} The watchdog ${next}.`
    this.#report(start, 'guest-start-failed', message)
  }

  #report({ guest }: MissedStart, code: EventCode, sentence: string): void {
    this.#feed({ kind: 'noted', code, sentence, facts: { guest: `${this.#watch.cluster}/${guest.id}` } })
  }

  /** Returns the pause before the next attempt, or undefined if there will be none. */
  #scheduleRetry(start: MissedStart): number | undefined {
    const retry = scheduleRetry(this.#state, start, this.#clock.now())
    this.#state = retry?.state ?? this.#state
    return retry?.pauseMs
  }
}
