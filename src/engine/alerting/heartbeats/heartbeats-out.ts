import type { HealthResult } from '../../../core/alerts/heartbeats/health-checks.ts'
import { MINUTE_MS } from '../../../core/time.ts'
import type { OutgoingHeartbeatStatus } from '../../../ports/alerting.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { HeartbeatOutcome, HeartbeatReport, HeartbeatSender } from '../../../ports/heartbeat.ts'
import { WakeTimer } from '../../wake-timer.ts'
import { UNREACHABLE_CODES } from '../proof/channel-health.ts'

export type OutgoingHeartbeat = {
  readonly sender: HeartbeatSender
  readonly intervalMs: number
  /** The service's rate limit. It defaults to the strictest limit of all supported services. */
  readonly maxPerMinute?: number
}

export type HeartbeatFailure = { readonly code: string; readonly sentence: string }

type HeartbeatSchedulerDeps = {
  readonly clock: Clock
  readonly senders: readonly OutgoingHeartbeat[]
  /** Returns the current health of the watchdog. This function must be fast, because it is called every few seconds. */
  readonly checkHealth: () => HealthResult
  /** Counts the signs of a broken network. When the number falls, a heartbeat that got no response is sent again. */
  readonly countNetworkFaults?: () => number
  /** The name of this watchdog, which is reported as the sender. */
  readonly name: string
  /**
   * Called when a heartbeat has failed and will not be retried. Repeated failures with the same code are reported only
   * once. When sending succeeds again, the function is called with `failure` set to undefined.
   */
  readonly onFailureChange?: (heartbeat: string, failure: HeartbeatFailure | undefined) => void
}

/**
 * How long `scheduleHealthCheck` waits before it checks the watchdog's health. Several checks often fail at once, and
 * the delay lets one heartbeat report them all.
 */
export const DEBOUNCE_MS = 250

/**
 * Sends regular heartbeats to external monitoring services while the watchdog is healthy. If a health check fails, the
 * services are notified immediately.
 */
export class HeartbeatScheduler {
  readonly #deps: HeartbeatSchedulerDeps
  readonly #debounceTimer: WakeTimer
  readonly #loops = new Map<string, HeartbeatLoop>()
  readonly #closingLoops = new Set<Promise<void>>()
  #isDebouncing = false
  #started = false

  constructor(deps: HeartbeatSchedulerDeps) {
    this.#deps = deps
    this.#debounceTimer = new WakeTimer(deps.clock, () => {
      this.#isDebouncing = false
      for (const loop of this.#loops.values()) loop.checkNow()
    })
  }

  start(): void {
    this.#started = true
    for (const heartbeat of this.#deps.senders) this.#startLoop(heartbeat, undefined)
  }

  /** Schedules a health check. If the health has changed, a heartbeat is sent immediately. */
  scheduleHealthCheck(): void {
    if (this.#isDebouncing || !this.#started) return
    this.#isDebouncing = true
    this.#debounceTimer.scheduleIn(DEBOUNCE_MS)
  }

  /** Replaces the senders. A new sender inherits the rate limiter of the previous sender with the same name. */
  reconfigure(senders: readonly OutgoingHeartbeat[]): void {
    const previous = new Map(this.#loops)
    this.#loops.clear()
    for (const heartbeat of senders) this.#startLoop(heartbeat, previous.get(heartbeat.sender.name))
    for (const loop of previous.values()) {
      const closing = loop.close().finally(() => this.#closingLoops.delete(closing))
      this.#closingLoops.add(closing)
    }
  }

  status(): readonly OutgoingHeartbeatStatus[] {
    return [...this.#loops.values()].map((loop) => loop.status())
  }

  /**
   * Stops without sending a final heartbeat, so that the external services detect that the watchdog is no longer
   * running.
   */
  async close(): Promise<void> {
    this.#debounceTimer.cancel()
    this.#started = false
    await Promise.all([...this.#closingLoops, ...[...this.#loops.values()].map((loop) => loop.close())])
  }

  #startLoop(heartbeat: OutgoingHeartbeat, previous: HeartbeatLoop | undefined): void {
    const loop = new HeartbeatLoop(this.#deps, heartbeat, previous)
    this.#loops.set(heartbeat.sender.name, loop)
    loop.start()
  }
}

/** The maximum time between two health checks. `scheduleHealthCheck` triggers a check sooner. */
export const CHECK_INTERVAL_MS = 10_000
/**
 * The timeout for sending a heartbeat. It is longer than each sender's own timeout and only catches a sender that
 * hangs.
 */
export const SEND_TIMEOUT_MS = 90_000
/** The retry delays after a failed heartbeat. A retry is skipped if the next heartbeat is due first. */
export const HEARTBEAT_RETRY_DELAYS_MS = [2_000, 8_000] as const
/** If a timer fires more than this many milliseconds late, the whole process is assumed to have stalled. */
export const STALL_THRESHOLD_MS = 30_000
/**
 * How long to ignore failed health checks after a process stall. The checks may still be using data from before the
 * stall.
 */
export const GRACE_AFTER_STALL_MS = 45_000

type CallKind = 'start' | 'beat'

/** Sends the heartbeats of one sender sequentially. */
class HeartbeatLoop {
  readonly #deps: HeartbeatSchedulerDeps
  readonly #heartbeat: OutgoingHeartbeat
  readonly #rateLimiter: SendRateLimiter
  readonly #closing = new AbortController()
  readonly #sendsStartSignal: boolean
  #running: Promise<void> | undefined
  #sleepAbort = new AbortController()
  /** The time at which the next regular heartbeat is due. */
  #dueMs: number
  /** The health status that the last heartbeat carried. It is set even if sending the heartbeat failed. */
  #lastReportedHealthy: boolean | undefined
  /** The number of failed attempts for the current heartbeat. */
  #failedAttempts = 0
  #retryAtMs: number | undefined
  #lastAttempt: { readonly wallMs: number; readonly outcome: HeartbeatOutcome } | undefined
  #reportedFailureCode: string | undefined
  #graceEndsAtMs = 0
  #networkFaults = 0

  /** `previous` is the loop that the new loop replaces after a configuration reload. */
  constructor(deps: HeartbeatSchedulerDeps, heartbeat: OutgoingHeartbeat, previous: HeartbeatLoop | undefined) {
    this.#deps = deps
    this.#heartbeat = heartbeat
    this.#rateLimiter = previous === undefined ? new SendRateLimiter(heartbeat.maxPerMinute) : previous.#rateLimiter
    this.#lastAttempt = previous === undefined ? undefined : previous.#lastAttempt
    this.#reportedFailureCode = previous === undefined ? undefined : previous.#reportedFailureCode
    this.#sendsStartSignal = previous === undefined
    this.#dueMs = deps.clock.now().monoMs
  }

  start(): void {
    this.#running = this.#run()
  }

  /** Wakes the loop so that it checks the watchdog's health immediately. */
  checkNow(): void {
    this.#sleepAbort.abort()
  }

  status(): OutgoingHeartbeatStatus {
    const { name, type } = this.#heartbeat.sender
    if (this.#lastAttempt === undefined) return { name, type }
    const { wallMs, outcome } = this.#lastAttempt
    const errorFields = outcome.ok ? {} : { sentence: outcome.sentence }
    return { name, type, lastSentAtMs: wallMs, lastOk: outcome.ok, ...errorFields }
  }

  async close(): Promise<void> {
    this.#closing.abort()
    this.#sleepAbort.abort()
    await this.#running
  }

  async #run(): Promise<void> {
    if (this.#sendsStartSignal && this.#heartbeat.sender.start !== undefined)
      await this.#call('start', this.#deps.checkHealth())
    while (!this.#closing.signal.aborted) {
      this.#sleepAbort = new AbortController()
      this.#retryIfNetworkIsBack()
      const health = this.#deps.checkHealth()
      const waitMs = this.#waitMs(health)
      if (waitMs <= 0) await this.#sendHeartbeat(health)
      else await this.#sleep(Math.min(waitMs, CHECK_INTERVAL_MS))
    }
  }

  #retryIfNetworkIsBack(): void {
    const outcome = this.#lastAttempt?.outcome
    const isUnreachable = outcome?.ok === false && UNREACHABLE_CODES.includes(outcome.code)
    const faults = isUnreachable ? (this.#deps.countNetworkFaults?.() ?? 0) : 0
    if (isUnreachable && faults < this.#networkFaults) this.#dueMs = this.#deps.clock.now().monoMs
    this.#networkFaults = faults
  }

  async #sleep(ms: number): Promise<void> {
    const { clock } = this.#deps
    const dueMs = clock.now().monoMs + ms
    await clock.sleep(ms, this.#sleepAbort.signal)
    const nowMs = clock.now().monoMs
    if (nowMs - dueMs > STALL_THRESHOLD_MS * Math.max(1, clock.pace)) this.#graceEndsAtMs = nowMs + GRACE_AFTER_STALL_MS
  }

  /** Returns the time until the next heartbeat, assuming that the health does not change. */
  #waitMs(health: HealthResult): number {
    const nowMs = this.#deps.clock.now().monoMs
    if (health.isStartingUp || (!health.isHealthy && nowMs < this.#graceEndsAtMs)) return CHECK_INTERVAL_MS
    const changed = this.#lastReportedHealthy !== health.isHealthy
    const nextSendMs = changed ? nowMs : Math.min(this.#dueMs, this.#retryAtMs ?? Number.POSITIVE_INFINITY)
    return Math.max(nextSendMs, this.#rateLimiter.getNextAllowedAtMs(nowMs)) - nowMs
  }

  async #sendHeartbeat(health: HealthResult): Promise<void> {
    const { clock } = this.#deps
    const startedMs = clock.now().monoMs
    const isRetry =
      this.#retryAtMs !== undefined && this.#lastReportedHealthy === health.isHealthy && startedMs < this.#dueMs
    if (!isRetry) {
      this.#failedAttempts = 0
      this.#dueMs = startedMs + this.#heartbeat.intervalMs
    }
    this.#lastReportedHealthy = health.isHealthy
    this.#retryAtMs = undefined
    const outcome = await this.#call('beat', health)
    if (this.#closing.signal.aborted) return
    if (outcome.ok) return this.#reportRecovery()
    this.#failedAttempts += 1
    const pauseMs = HEARTBEAT_RETRY_DELAYS_MS[this.#failedAttempts - 1]
    const nowMs = clock.now().monoMs
    if (pauseMs !== undefined && nowMs + Math.max(pauseMs, outcome.retryAfterMs ?? 0) < this.#dueMs) {
      this.#retryAtMs = nowMs + pauseMs
      return
    }
    if (this.#reportedFailureCode === outcome.code) return
    this.#reportedFailureCode = outcome.code
    this.#deps.onFailureChange?.(this.#heartbeat.sender.name, { code: outcome.code, sentence: outcome.sentence })
  }

  #reportRecovery(): void {
    if (this.#reportedFailureCode === undefined) return
    this.#reportedFailureCode = undefined
    this.#deps.onFailureChange?.(this.#heartbeat.sender.name, undefined)
  }

  async #call(kind: CallKind, health: HealthResult): Promise<HeartbeatOutcome> {
    const { clock, name } = this.#deps
    const { wallMs, monoMs } = clock.now()
    const report = { isHealthy: health.isHealthy, reasons: health.reasons, sender: name }
    const outcome = await this.#callWithTimeout(kind, report)
    const nowMs = clock.now().monoMs
    if (!outcome.ok && outcome.retryAfterMs !== undefined)
      this.#rateLimiter.backOffUntil(nowMs + outcome.retryAfterMs, nowMs)
    if (outcome.ok && outcome.skipped === true) return outcome
    this.#rateLimiter.recordSend(monoMs)
    this.#lastAttempt = { wallMs, outcome }
    return outcome
  }

  /** Calls the sender with a timeout, so that the call always returns. */
  async #callWithTimeout(kind: CallKind, report: HeartbeatReport): Promise<HeartbeatOutcome> {
    const { sender } = this.#heartbeat
    const controller = new AbortController()
    const abort = () => controller.abort()
    this.#closing.signal.addEventListener('abort', abort, { once: true })
    if (this.#closing.signal.aborted) abort()
    const timeout = this.#deps.clock
      .sleep(SEND_TIMEOUT_MS, controller.signal)
      .then((): HeartbeatOutcome => ({ ok: false, code: 'timeout', sentence: 'the heartbeat timed out' }))
    const sending =
      kind === 'start' ? sender.start?.(report, controller.signal) : sender.send(report, controller.signal)
    try {
      return await Promise.race([sending ?? timeout, timeout])
    } catch {
      // Convert the exception to a failed outcome, so that it affects neither the other senders nor this sender's next
      // attempt. The error message is omitted, because it may contain a secret.
      return {
        ok: false,
        code: 'sender-failed',
        sentence: `the ${sender.type} heartbeat failed with an internal error`,
      }
    } finally {
      abort()
      this.#closing.signal.removeEventListener('abort', abort)
    }
  }
}

/** The default limit on heartbeats per minute. It matches Healthchecks.io, which drops pings beyond five per minute. */
export const DEFAULT_HEARTBEATS_PER_MINUTE = 5
/** The longest backoff that an external service can impose. */
const MAX_BACKOFF_MS = 300_000

/** Limits the rate of one sender. Times are monotonic milliseconds. */
class SendRateLimiter {
  readonly #maxPerMinute: number
  #sendTimesMs: readonly number[] = []
  #backoffUntilMs = 0

  constructor(max = DEFAULT_HEARTBEATS_PER_MINUTE) {
    this.#maxPerMinute = max
  }

  recordSend(atMs: number): void {
    this.#sendTimesMs = [...this.#sendTimesMs, atMs].slice(-this.#maxPerMinute)
  }

  /** Applies a backoff that the service requested. */
  backOffUntil(atMs: number, nowMs: number): void {
    this.#backoffUntilMs = Math.min(atMs, nowMs + MAX_BACKOFF_MS)
  }

  getNextAllowedAtMs(nowMs: number): number {
    const [oldest] = this.#sendTimesMs
    const isFull = this.#sendTimesMs.length === this.#maxPerMinute && oldest !== undefined
    return Math.max(nowMs, this.#backoffUntilMs, isFull ? oldest + MINUTE_MS : 0)
  }
}
