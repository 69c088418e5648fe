import { setImmediate } from 'node:timers/promises'
import type { Delivery } from '../../../core/alert-catalog/types.ts'
import { MAX_DELIVERY_WAIT_MS } from '../../../core/alerts/delivery/outcome.ts'
import {
  createFullBucket,
  msUntilNextToken,
  type TokenBucket,
  takeToken,
} from '../../../core/alerts/delivery/rate-limit.ts'
import type { ChannelPolicy } from '../../../core/alerts/policy.ts'
import { formatDurationText } from '../../../core/format.ts'
import { countNetworkFaults } from '../../../core/queries/network-faults.ts'
import { HOUR_MS } from '../../../core/time.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Notifier, ReadBackResult, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import type { AlertingObservation } from '../deps.ts'
import { type ChannelHealth, parseStoredHealth, UNREACHABLE_CODES } from '../proof/channel-health.ts'
import { Sleeper } from '../sleeper.ts'
import { STORE_RETRY_MS } from '../transaction-runner.ts'
import type { DirectJob, DirectSender } from './direct.ts'
import { Outbox } from './outbox.ts'
import type { OtherDeliveryPaths, OutgoingMessage } from './prepare.ts'
import { AlertResender, type AlertResenderDeps } from './resender.ts'

export type MessageWithButtons = Pick<SendRequest, 'message' | 'buttons'>

export type ChannelWorkerDeps = AlertResenderDeps & {
  readonly otherDeliveryPaths: OtherDeliveryPaths
  readonly issueButtons: (channel: string, outgoing: OutgoingMessage) => MessageWithButtons
  readonly onOutcome: (channel: ChannelPolicy, outcome: SendOutcome) => void
  readonly observe: (observation: AlertingObservation) => void
}

/**
 * The maximum time that an idle worker sleeps. Workers are normally woken when a message is queued, so this limit is
 * only a fallback.
 */
const MAX_IDLE_SLEEP_MS = HOUR_MS
const ERROR_PAUSE_MS = 60_000
/** An urgent message ends a channel's retry backoff early, but only if the last attempt was at least this long ago. */
const MIN_URGENT_RETRY_INTERVAL_MS = 30_000
const MAX_JOBS = 200
/** How often a channel that cannot be reached checks whether the network has come back. */
const NETWORK_CHECK_MS = 5_000

/** Sends the queued messages of one channel, one at a time. A slow or failing channel never delays another. */
export class ChannelWorker {
  readonly #deps: ChannelWorkerDeps
  readonly #outbox: Outbox
  readonly #resender: AlertResender
  readonly #sleeper: Sleeper
  readonly #stopping = new AbortController()
  #channel: ChannelPolicy
  #notifier: Notifier
  #tokenBucket: TokenBucket
  #jobs: DirectJob[] = []
  #pausedUntilMs = Number.NEGATIVE_INFINITY
  /** True if the notification service requested the current pause in sending, for example with Retry-After. */
  #pauseRequestedByService = false
  #lastAttemptMs = Number.NEGATIVE_INFINITY
  #networkFaults = 0
  #isOutboxOpen = false
  #isRunningJob = false
  #closed = false
  #running: Promise<void> = Promise.resolve()
  /** The notifier call that is currently in flight. */
  #callInFlight: Promise<unknown> = Promise.resolve()
  #deliveredCount = 0
  readonly #failures = new Map<string, number>()

  constructor(channel: ChannelPolicy, notifier: Notifier, deps: ChannelWorkerDeps) {
    this.#deps = deps
    this.#channel = channel
    this.#notifier = notifier
    this.#sleeper = new Sleeper(deps.clock)
    this.#tokenBucket = createFullBucket(channel.rate, this.#nowMs())
    this.#outbox = new Outbox(channel.name, {
      ...deps,
      onInternalError: (error, sentence) => this.#reportInternalError(error, sentence),
    })
    this.#resender = new AlertResender(
      channel.name,
      deps,
      () => this.#notifier,
      () => this.#tryNow(),
    )
  }

  get notifier(): Notifier {
    return this.#notifier
  }

  get health(): ChannelHealth {
    return this.#outbox.health
  }

  get serverStatus(): AlertResender['status'] {
    return this.#resender.status
  }

  get counts(): { readonly delivered: number; readonly failures: Readonly<Record<string, number>> } {
    return { delivered: this.#deliveredCount, failures: Object.fromEntries(this.#failures) }
  }

  /** Whether a direct job is running or due. */
  get hasDirectWork(): boolean {
    return this.#isRunningJob || this.#findDueJob() !== undefined
  }

  /** Starts the worker. It runs only direct jobs, which need no store, until `openOutbox` is called. */
  start(): void {
    this.#running = this.#run()
  }

  /** Begins to send the stored deliveries. `storedHealth` is the channel health that the previous process stored. */
  openOutbox(storedHealth: unknown): void {
    const wallMs = this.#deps.transactions.nowMs()
    const health = parseStoredHealth(storedHealth, wallMs, MAX_DELIVERY_WAIT_MS)
    this.#outbox.begin(health)
    this.#pausedUntilMs = this.#nowMs() + Math.max(0, (health.pausedUntilMs ?? wallMs) - wallMs)
    this.#pauseRequestedByService = health.pausedUntilMs !== undefined
    this.#isOutboxOpen = true
    this.#sleeper.wake()
    this.#resender.begin()
  }

  wake(urgent: boolean): void {
    const nowMs = this.#nowMs()
    if (urgent && !this.#pauseRequestedByService && nowMs - this.#lastAttemptMs >= MIN_URGENT_RETRY_INTERVAL_MS)
      this.#pausedUntilMs = nowMs
    this.#sleeper.wake()
  }

  /**
   * Queues a job in memory instead of in the channel's persistent queue. Returns false if the in-memory queue is full
   * or the worker has stopped.
   */
  queueDirectJob(job: DirectJob): boolean {
    if (this.#closed || this.#jobs.length >= MAX_JOBS) return false
    this.#jobs.push(job)
    this.#sleeper.wake()
    return true
  }

  /** Uses `notifier` for all subsequent messages. Resolves once the old notifier is no longer in use. */
  async replaceNotifier(channel: ChannelPolicy, notifier: Notifier): Promise<void> {
    this.#channel = channel
    this.#notifier = notifier
    if (this.#isOutboxOpen) this.#resender.begin()
    // Retry immediately, because any earlier failures may have been caused by the old configuration.
    this.#tryNow()
    await this.#callInFlight
  }

  /** Stops the worker. Waits until the notifier call in flight has finished, or until `signal` aborts. */
  async stop(signal: AbortSignal): Promise<void> {
    this.#closed = true
    this.#sleeper.wake()
    const abort = () => this.#stopping.abort()
    if (signal.aborted) abort()
    else signal.addEventListener('abort', abort, { once: true })
    await this.#running
    await this.#resender.stop()
    signal.removeEventListener('abort', abort)
    this.#outbox.release()
    for (const job of this.#jobs) job.cancel()
    this.#jobs = []
  }

  #tryNow(): void {
    this.#pausedUntilMs = Number.NEGATIVE_INFINITY
    this.#outbox.expediteNextDelivery()
    this.#sleeper.wake()
  }

  /** Reports whether the last attempt failed on the way to the service, which has therefore asked for no pause. */
  #isUnreachable(): boolean {
    const { failures, lastError } = this.health
    return failures > 0 && UNREACHABLE_CODES.includes(lastError?.code ?? '')
  }

  #retryIfNetworkIsBack(): void {
    const site = this.#isUnreachable() ? this.#deps.setup().site?.() : undefined
    const faults = site === undefined ? 0 : countNetworkFaults(site.state)
    if (site !== undefined && faults < this.#networkFaults) {
      this.#outbox.resetBackoff()
      this.#tryNow()
    }
    this.#networkFaults = faults
  }

  async #run(): Promise<void> {
    while (!this.#closed) {
      this.#sleeper.arm()
      this.#retryIfNetworkIsBack()
      const waitMs = await this.#processNext()
      if (this.#closed) return
      if (waitMs > 0) await this.#sleeper.sleep(this.#isUnreachable() ? Math.min(waitMs, NETWORK_CHECK_MS) : waitMs)
      else await setImmediate()
    }
  }

  /**
   * Runs the next due job or sends the next queued delivery. Returns the number of milliseconds that the worker may
   * sleep.
   */
  async #processNext(): Promise<number> {
    const nowMs = this.#nowMs()
    const job = this.#findDueJob()
    const pauseMs = this.#pausedUntilMs - nowMs
    if (job === undefined && pauseMs > 0) return Math.min(pauseMs, this.#nextJobDelayMs(nowMs))
    const rateLimitDelayMs = this.#rateLimitDelayMs()
    if (rateLimitDelayMs > 0) return rateLimitDelayMs
    if (job === undefined) return Math.min(await this.#deliver(), this.#nextJobDelayMs(this.#nowMs()))
    await this.#runJob(job)
    return 0
  }

  #findDueJob(): DirectJob | undefined {
    const nowMs = this.#nowMs()
    return this.#jobs.find(({ notBeforeMs }) => notBeforeMs <= nowMs)
  }

  async #runJob(job: DirectJob): Promise<void> {
    this.#jobs = this.#jobs.filter((queuedJob) => queuedJob !== job)
    this.#isRunningJob = true
    try {
      await job.run(this.#directSender())
    } catch (error) {
      this.#reportInternalError(error, `A message to ${this.#channel.name} was not sent because of an internal error.`)
      job.cancel()
    }
    this.#isRunningJob = false
  }

  async #deliver(): Promise<number> {
    if (!this.#isOutboxOpen) return MAX_IDLE_SLEEP_MS
    const prepared = await this.#outbox.claimNext()
    if (prepared === 'unwritable') return STORE_RETRY_MS
    if (prepared === 'internal-error') return ERROR_PAUSE_MS
    switch (prepared.kind) {
      case 'idle':
        return prepared.dueMs === undefined
          ? MAX_IDLE_SLEEP_MS
          : Math.max(1, prepared.dueMs - this.#deps.transactions.nowMs())
      case 'again':
        return 0
      case 'ask':
        await this.#deps.otherDeliveryPaths.relay.queryPeer(prepared.eventKeys)
        return 0
      case 'send':
        if (this.#closed) this.#outbox.requeue(prepared.delivery, prepared.outgoing, prepared.delivery.progress)
        else await this.#send(prepared.delivery, prepared.outgoing)
        return 0
    }
  }

  async #send(delivery: Delivery, outgoing: OutgoingMessage): Promise<void> {
    const { message, edit, update: isSilentEdit } = outgoing
    const { plain: isPlainText, progress } = delivery
    this.#resender.beforeSend(message.alerts)
    const outcome = await this.#call({
      ...this.#deps.issueButtons(this.#channel.name, outgoing),
      isPlainText,
      progress,
      edit,
      ...(isSilentEdit === true ? { isSilentEdit } : {}),
    })
    if (!outcome.ok && this.#stopping.signal.aborted) {
      return this.#outbox.requeue(delivery, outgoing, outcome.progress ?? progress)
    }
    if (outcome.ok) this.#resender.afterDelivery(message.alerts)
    for (;;) {
      const shouldPrefetch = !this.#closed && this.#jobs.length === 0 && this.#rateLimitDelayMs() === 0
      const attemptResult = await this.#outbox.recordAttempt(delivery, outgoing, outcome, shouldPrefetch)
      if (attemptResult !== undefined) {
        this.#pausedUntilMs =
          attemptResult.pauseMs > 0 ? this.#nowMs() + attemptResult.pauseMs : Number.NEGATIVE_INFINITY
        this.#pauseRequestedByService = attemptResult.isPauseRequested
        return
      }
      // The attempt's result could not be stored. Keep retrying the write, and run only direct jobs until it succeeds.
      if (this.#closed) return
      this.#sleeper.arm()
      const job = this.#findDueJob()
      if (job !== undefined && this.#rateLimitDelayMs() === 0) await this.#runJob(job)
      else await this.#sleeper.sleep(STORE_RETRY_MS)
    }
  }

  #directSender(): DirectSender {
    const { clock } = this.#deps
    const notifier = this.#notifier
    return {
      send: (request) => this.#call(request),
      readBack:
        notifier.readBack === undefined
          ? undefined
          : (ref) => callReadBack(notifier, ref, clock, this.#stopping.signal),
    }
  }

  async #call(request: SendRequest): Promise<SendOutcome> {
    const nowMs = this.#nowMs()
    this.#tokenBucket = takeToken(this.#tokenBucket, this.#channel.rate, nowMs)
    this.#lastAttemptMs = nowMs
    const call = callNotifier(this.#notifier, request, this.#deps.clock, this.#stopping.signal)
    this.#callInFlight = call
    const outcome = await call
    if (outcome.ok) this.#deliveredCount += 1
    else this.#failures.set(outcome.code, (this.#failures.get(outcome.code) ?? 0) + 1)
    this.#deps.onOutcome(this.#channel, outcome)
    return outcome
  }

  #reportInternalError(error: unknown, sentence: string): void {
    const details = error instanceof Error ? (error.stack ?? error.message) : String(error)
    this.#deps.log('error', `Internal error in alert processing (${this.#channel.name}): ${details}`)
    this.#deps.observe({ code: 'alert-path-mistake', channel: this.#channel.name, sentence })
  }

  #rateLimitDelayMs(): number {
    return msUntilNextToken(this.#tokenBucket, this.#channel.rate, this.#nowMs())
  }

  #nextJobDelayMs(nowMs: number): number {
    return this.#jobs.reduce(
      (minDelayMs, { notBeforeMs }) => Math.min(minDelayMs, Math.max(1, notBeforeMs - nowMs)),
      MAX_IDLE_SLEEP_MS,
    )
  }

  #nowMs(): number {
    return this.#deps.clock.now().monoMs
  }
}

/** The timeout for one call to a notifier. */
const CALL_TIMEOUT_MS = 30_000
/** How long to wait for a notifier call to return after it has been aborted. */
const ABORT_GRACE_MS = 5_000

type SendFailure = Extract<SendOutcome, { ok: false }>

/**
 * Calls a notifier with a timeout. The promise always resolves and never rejects, so a hanging notifier cannot block
 * its channel. Aborting `stopSignal` cancels the call immediately.
 */
export async function callNotifier(
  notifier: Notifier,
  request: SendRequest,
  clock: Clock,
  stopSignal: AbortSignal,
): Promise<SendOutcome> {
  const outcome = await callWithDeadline(clock, stopSignal, (signal) => notifier.send(request, signal))
  if (outcome === 'stopped')
    return unconfirmedSendFailure('aborted', 'Sending was cancelled: the watchdog is stopping.')
  if (outcome === 'overdue')
    return unconfirmedSendFailure('timeout', `No reply within ${formatDurationText(CALL_TIMEOUT_MS)}.`)
  if ('failed' in outcome) return unconfirmedSendFailure('agent-failed', `The integration failed: ${outcome.failed}`)
  // A notifier returns `aborted` for both a shutdown and a timeout. Change the code to `timeout` unless the worker is
  // stopping.
  if (!outcome.ok && outcome.code === 'aborted') {
    return stopSignal.aborted
      ? outcome
      : { ...outcome, code: 'timeout', sentence: `No reply within ${formatDurationText(CALL_TIMEOUT_MS)}.` }
  }
  return outcome
}

async function callReadBack(
  notifier: Notifier,
  ref: string,
  clock: Clock,
  stopSignal: AbortSignal,
): Promise<ReadBackResult> {
  const result = await callWithDeadline(clock, stopSignal, async (signal): Promise<ReadBackResult> => {
    return (await notifier.readBack?.(ref, signal)) ?? { ok: false, sentence: 'This channel cannot verify delivery.' }
  })
  if (typeof result === 'string') return { ok: false, sentence: 'Delivery verification timed out.' }
  return 'failed' in result ? { ok: false, sentence: `The delivery could not be verified: ${result.failed}` } : result
}

type DeadlineResult<T> = T | 'stopped' | 'overdue' | { readonly failed: string }

async function callWithDeadline<T>(
  clock: Clock,
  stopSignal: AbortSignal,
  call: (signal: AbortSignal) => Promise<T>,
): Promise<DeadlineResult<T>> {
  const cleanup = new AbortController()
  const timeoutController = new AbortController()
  const overdue = clock.sleep(CALL_TIMEOUT_MS * clock.pace, cleanup.signal).then(async (): Promise<'overdue'> => {
    timeoutController.abort()
    await clock.sleep(ABORT_GRACE_MS * clock.pace, cleanup.signal)
    return 'overdue'
  })
  const stopped = new Promise<'stopped'>((resolve) => {
    const onStop = () => resolve('stopped')
    if (stopSignal.aborted) onStop()
    else stopSignal.addEventListener('abort', onStop, { once: true, signal: cleanup.signal })
  })
  try {
    return await Promise.race([call(AbortSignal.any([timeoutController.signal, stopSignal])), overdue, stopped])
  } catch (error) {
    // An exception from a notifier is an internal error. Only the error's name is reported, because its message may
    // contain request data.
    return { failed: error instanceof Error ? error.name : 'unknown' }
  } finally {
    cleanup.abort('ended')
  }
}

/** Returns a failure for a message that may or may not have arrived. */
function unconfirmedSendFailure(code: SendFailure['code'], sentence: string): SendFailure {
  return { ok: false, code, sentence, retryAdvice: 'later', mayHaveArrived: true }
}
