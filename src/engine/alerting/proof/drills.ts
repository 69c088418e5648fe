import type { AlertUpdate } from '../../../core/alert-catalog/types.ts'
import { composeTestMessage, toTestRing } from '../../../core/alerts/delivery/compose.ts'
import { retryBackoffMs } from '../../../core/alerts/delivery/outcome.ts'
import { isDeferredByQuietHours, nextTimeOfDayMs } from '../../../core/alerts/routing/routing.ts'
import { formatDurationText, formatList } from '../../../core/format.ts'
import { markNewRing } from '../../../core/problems/posting/ring-modes.ts'
import { DAY_MS, HOUR_MS } from '../../../core/time.ts'
import type { ChannelTestOptions, ChannelTestResult, DrillReport } from '../../../ports/alerting.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Message, ReadBackResult, SendOutcome } from '../../../ports/notifier.ts'
import type { DirectJob, DirectSender } from '../delivery/direct.ts'
import type { AlertingObservation, AlertingSetup, DrillSettings } from '../deps.ts'
import { Sleeper } from '../sleeper.ts'
import type { TransactionRunner } from '../transaction-runner.ts'

export type DrillDeps = {
  readonly clock: Clock
  readonly transactions: TransactionRunner
  readonly setup: () => AlertingSetup
  readonly testMessageSender: TestMessageSender
  readonly random: () => number
  readonly observe: (observation: AlertingObservation) => void
  readonly onTestRing?: (channel: string) => void
  readonly localMinuteOfDay: (wallMs: number) => number
}

type StoredDrillState = {
  readonly last?: DrillReport
  readonly okMs?: number
  readonly dueMs?: number
  /** When to repeat a failed drill. */
  readonly repeatMs?: number
  readonly failed?: boolean
}

/** The minimum delay between startup and the first scheduled drill (a test of alert delivery). */
const STARTUP_DELAY_MS = 30_000
const MAX_SLEEP_MS = HOUR_MS
const REPEAT_INTERVAL_MS = HOUR_MS
const STORE_KEY = 'state'

/**
 * Runs drills, on schedule and on request. A drill verifies alert delivery by sending a test message through every
 * channel. It is repeated on the channels that failed until they pass.
 */
export class DrillRunner {
  readonly #deps: DrillDeps
  readonly #sleeper: Sleeper
  #settings: DrillSettings | undefined
  #storedState: StoredDrillState = {}
  #messageCounter = 0
  #running: Promise<DrillReport> | undefined
  #loop: Promise<void> = Promise.resolve()
  #closed = false

  constructor(deps: DrillDeps, settings: DrillSettings | undefined) {
    this.#deps = deps
    this.#settings = settings
    this.#sleeper = new Sleeper(deps.clock)
  }

  get lastReport(): DrillReport | undefined {
    return this.#storedState.last
  }

  /** The start time of the last drill that succeeded on every channel. */
  get lastSuccessAtMs(): number | undefined {
    return this.#storedState.okMs
  }

  get dueMs(): number | undefined {
    return this.#settings === undefined ? undefined : this.#storedState.dueMs
  }

  start(state: unknown): void {
    this.#storedState = parseDrillState(state)
    this.#loop = this.#run()
  }

  applySettings(settings: DrillSettings | undefined): void {
    this.#settings = settings
    this.#sleeper.wake()
  }

  async stop(): Promise<void> {
    this.#closed = true
    this.#sleeper.wake()
    await this.#loop
  }

  /**
   * Runs a drill on `channel`, or on all channels if it is undefined. Concurrent requests to test all channels share a
   * single drill and its result. Never rejects.
   */
  drill(channel: string | undefined): Promise<DrillReport> {
    if (channel !== undefined) return this.#runPartialDrill([channel])
    this.#running ??= this.#runFullDrill().finally(() => {
      this.#running = undefined
    })
    return this.#running
  }

  /** Repeats a failed drill without waiting for its hour, because the reason for the failure may have gone. */
  repeatNow(): void {
    this.#storedState = { ...this.#storedState, repeatMs: undefined }
    this.#sleeper.wake()
  }

  /** Sends a test message. Unlike a drill, it is tried only once, and a failure raises no alert. */
  async test(channel: string | undefined, options: ChannelTestOptions = {}): Promise<readonly ChannelTestResult[]> {
    return Promise.all(this.#channels(channel).map((name) => this.#testChannel(name, options)))
  }

  async #testChannel(channel: string, { ring }: ChannelTestOptions): Promise<ChannelTestResult> {
    const { setup, testMessageSender } = this.#deps
    const message = this.#buildMessage('test')
    const advice = setup().policy.channels.find(({ name }) => name === channel)?.ringAdvice
    if (ring !== true || advice === undefined) return testMessageSender.sendToChannel(channel, message, 1)
    const testRing = markNewRing(setup().policy, toTestRing(message), true)
    const result = await testMessageSender.sendToChannel(channel, testRing, 1)
    if (!result.ok) return result
    this.#deps.onTestRing?.(channel)
    return { ...result, ring: { advice } }
  }

  async #run(): Promise<void> {
    await this.#sleeper.sleep(STARTUP_DELAY_MS)
    while (!this.#closed) {
      this.#sleeper.arm()
      this.#forgetRemovedChannels()
      const nowMs = this.#deps.transactions.nowMs()
      const dueMs = this.#scheduledDrillMs(nowMs) ?? Number.POSITIVE_INFINITY
      const repeatMs = this.#scheduledRepeatMs(nowMs) ?? Number.POSITIVE_INFINITY
      if (dueMs <= nowMs) await this.drill(undefined)
      else if (repeatMs <= nowMs) await this.#repeatDrill(nowMs)
      else await this.#sleeper.sleep(Math.min(MAX_SLEEP_MS, dueMs - nowMs, repeatMs - nowMs))
    }
  }

  /**
   * Returns the time of the next drill, or undefined if drills are disabled or there are no channels. The drill is
   * rescheduled if its stored time is missing or too far in the future for the configured interval.
   */
  #scheduledDrillMs(nowMs: number): number | undefined {
    const settings = this.#settings
    if (settings === undefined || this.#channels(undefined).length === 0) return undefined
    const { dueMs } = this.#storedState
    const mayBeLater = settings.atMinute !== undefined || this.#getQuietHours(settings) !== undefined
    const isKept = dueMs !== undefined && dueMs <= nowMs + settings.everyMs + (mayBeLater ? DAY_MS : 0)
    // An overdue drill does not wait for the morning, because the heartbeat may already fail for the lack of it.
    if (isKept && dueMs <= nowMs) return dueMs
    const next = isKept ? this.#skipQuietHours(settings, dueMs) : this.#nextDrillMs(settings, nowMs)
    if (next !== dueMs) this.#saveState({ ...this.#storedState, dueMs: next })
    return next
  }

  /**
   * Returns the quiet hours that drills avoid, because some channels have no silent messages. The heartbeat allows a
   * drill to be one interval late, so only an interval of at least a day can afford the wait.
   */
  #getQuietHours({ everyMs, atMinute }: DrillSettings) {
    return atMinute === undefined && everyMs >= DAY_MS ? this.#deps.setup().policy.quietHours : undefined
  }

  #skipQuietHours(settings: DrillSettings, dueMs: number): number {
    const hours = this.#getQuietHours(settings)
    if (hours === undefined) return dueMs
    const minute = this.#deps.setup().getQuietHoursMinuteOfDay(dueMs)
    return isDeferredByQuietHours(hours, 'info', minute) ? nextTimeOfDayMs(hours.toMinute, minute, dueMs) : dueMs
  }

  /** Returns the time at which a failed drill is repeated, or undefined if there is none or drills are disabled. */
  #scheduledRepeatMs(nowMs: number): number | undefined {
    const { last, repeatMs = nowMs } = this.#storedState
    if (this.#settings === undefined || last?.ok !== false || this.#channels(undefined).length === 0) return undefined
    // A time that is too far ahead was stored before the clock was set back.
    return repeatMs > nowMs + REPEAT_INTERVAL_MS ? nowMs : repeatMs
  }

  #nextDrillMs(settings: DrillSettings, nowMs: number): number {
    const { everyMs, atMinute } = settings
    if (atMinute === undefined) return this.#skipQuietHours(settings, nowMs + everyMs)
    // The drill runs at a fixed time of day. Pick the day on which that time is closest to `nowMs + everyMs`, by
    // starting the search half a day early.
    const earliestMs = nowMs + Math.max(0, everyMs - DAY_MS / 2)
    return nextTimeOfDayMs(atMinute, this.#deps.localMinuteOfDay(earliestMs), earliestMs)
  }

  #runFullDrill(): Promise<DrillReport> {
    const settings = this.#settings
    const nowMs = this.#deps.transactions.nowMs()
    // Schedule the next drill before running this one. Otherwise a drill that crashes the process would run again right
    // after the restart.
    if (settings !== undefined) this.#saveState({ ...this.#storedState, dueMs: this.#nextDrillMs(settings, nowMs) })
    return this.#drillAllChannels()
  }

  async #drillAllChannels(): Promise<DrillReport> {
    const report = await this.#drillChannels(this.#channels(undefined))
    if (this.#closed) return report
    this.#storedState = { ...this.#storedState, repeatMs: report.startedMs + REPEAT_INTERVAL_MS }
    this.#recordReport(report)
    return report
  }

  async #repeatDrill(nowMs: number): Promise<void> {
    this.#saveState({ ...this.#storedState, repeatMs: nowMs + REPEAT_INTERVAL_MS })
    const failed = listFailedChannels(this.lastReport)
    // A failed drill without a failed channel has no results for the current channels.
    if (failed.length === 0) await this.#drillAllChannels()
    else await this.#runPartialDrill(failed)
  }

  /** Runs a drill on some channels. Their results replace their failures in the last report. */
  async #runPartialDrill(channels: readonly string[]): Promise<DrillReport> {
    const last = this.lastReport
    const report = await this.#drillChannels(channels)
    // If another drill has ended in the meantime, its results may be the newer ones.
    if (this.#closed || last === undefined || last !== this.lastReport) return report
    const retried = report.legs.filter(({ channel }) => listFailedChannels(last).includes(channel))
    const legs = last.legs.map((leg) => retried.find(({ channel }) => channel === leg.channel) ?? leg)
    if (retried.length > 0) this.#recordReport(buildReport(report.startedMs, legs))
    return report
  }

  /** Drops the results of removed channels from a failed drill, because they can never pass. */
  #forgetRemovedChannels(): void {
    const last = this.lastReport
    if (last?.ok !== false) return
    const legs = last.legs.filter(({ channel }) => this.#deps.setup().isPresent(channel))
    if (legs.length === last.legs.length) return
    const report = buildReport(last.startedMs, legs)
    if (legs.length > 0) {
      this.#recordReport(report)
      return
    }
    // The alert ends with its channels. But no channel has passed either, so any new ones are tested at once.
    this.#saveState({ ...this.#storedState, last: report, failed: false, repeatMs: undefined })
    this.#deps.observe({ code: 'drill-passed', sentence: 'The channels on which the drill failed have been removed.' })
  }

  #recordReport(report: DrillReport): void {
    const { failed: previouslyFailed } = this.#storedState
    this.#saveState({
      ...this.#storedState,
      last: report,
      failed: !report.ok,
      ...(report.ok ? { okMs: report.startedMs } : {}),
    })
    if (!report.ok) this.#deps.observe({ code: 'drill-failed', sentence: describeFailure(report) })
    else if (previouslyFailed !== false) this.#deps.observe({ code: 'drill-passed', sentence: describeSuccess(report) })
    // After a drill on request, the loop may be asleep beyond the time of the repeat.
    if (!report.ok) this.#sleeper.wake()
  }

  async #drillChannels(channels: readonly string[]): Promise<DrillReport> {
    const startedMs = this.#deps.transactions.nowMs()
    const legs = await Promise.all(
      channels.map((channel) => this.#deps.testMessageSender.sendToChannel(channel, this.#buildMessage('drill'))),
    )
    return buildReport(startedMs, legs)
  }

  #buildMessage(kind: 'drill' | 'test') {
    const nowMs = this.#deps.transactions.nowMs()
    this.#messageCounter += 1
    const randomSuffix = Math.floor(this.#deps.random() * 0xffff_ffff).toString(36)
    return composeTestMessage(
      kind,
      `${Math.round(nowMs).toString(36)}-${this.#messageCounter}-${randomSuffix}`,
      this.#deps.setup().senderInfo,
      nowMs,
    )
  }

  #channels(channel: string | undefined): readonly string[] {
    if (channel !== undefined) return [channel]
    const { policy, isPresent } = this.#deps.setup()
    return policy.channels.map(({ name }) => name).filter(isPresent)
  }

  /**
   * Stores the drill state. If the write fails, the state stays in memory, and a separate alert reports the storage
   * failure.
   */
  #saveState(state: StoredDrillState): void {
    this.#storedState = state
    this.#deps.transactions.run((tx) => tx.rows.putRecord('drill', STORE_KEY, state))
  }
}

function buildReport(startedMs: number, legs: readonly ChannelTestResult[]): DrillReport {
  return { startedMs, ok: legs.length > 0 && legs.every(({ ok }) => ok), legs }
}

function listFailedChannels(report: DrillReport | undefined): string[] {
  return (report?.legs ?? []).filter(({ ok }) => !ok).map(({ channel }) => channel)
}

function describeFailure({ legs }: DrillReport): string {
  const failed = legs.filter(({ ok }) => !ok)
  if (failed.length === 0) return 'The drill failed because no channel is configured.'
  return `The drill failed: ${failed.map(({ channel, sentence }) => `${channel}: ${sentence}`).join(' ')}`
}

function describeSuccess({ legs }: DrillReport): string {
  return `The drill passed on ${formatList(legs.map(({ channel }) => channel))}.`
}

function parseDrillState(value: unknown): StoredDrillState {
  if (typeof value !== 'object' || value === null) return {}
  const { last, okMs, dueMs, repeatMs, failed } = value as StoredDrillState
  return {
    ...(typeof last === 'object' && Array.isArray(last.legs) ? { last } : {}),
    ...(typeof okMs === 'number' ? { okMs } : {}),
    ...(typeof dueMs === 'number' ? { dueMs } : {}),
    ...(typeof repeatMs === 'number' ? { repeatMs } : {}),
    ...(typeof failed === 'boolean' ? { failed } : {}),
  }
}

export type TestMessageSenderDeps = {
  readonly clock: Clock
  readonly random: () => number
  /** Queues a job for a channel. Returns false if its queue is full, and undefined if there is no such channel. */
  readonly queueJob: (channel: string, job: DirectJob) => boolean | undefined
  readonly forwardsToWatchdog: (channel: string) => boolean
  readonly closeSignal: AbortSignal
}

/** How long to wait for Alertmanager to send a drill's test alert back to the watchdog's webhook. */
const ROUND_TRIP_TIMEOUT_MS = 120_000
const MAX_ATTEMPTS = 3
const MAX_RETRY_DELAY_MS = 60_000

type TestMessageAttempt = { readonly outcome: SendOutcome; readonly found: ReadBackResult | undefined }

/** Sends drill and test messages through channels, and reports each result and how it was verified. */
export class TestMessageSender {
  readonly #deps: TestMessageSenderDeps
  /**
   * One callback per pending test alert, keyed by message key. It is called when Alertmanager sends the alert back to
   * the watchdog's webhook.
   */
  readonly #pendingRoundTrips = new Map<string, () => void>()

  constructor(deps: TestMessageSenderDeps) {
    this.#deps = deps
  }

  /** Handles a drill's test alert that Alertmanager has sent back to the watchdog's webhook. */
  handleDrillAlert({ labels }: AlertUpdate): void {
    this.#pendingRoundTrips.get(labels.drill_id ?? '')?.()
  }

  /**
   * Sends a message through one channel, with up to `maxAttempts` attempts if the failure is temporary. Never rejects.
   */
  async sendToChannel(channel: string, message: Message, maxAttempts = MAX_ATTEMPTS): Promise<ChannelTestResult> {
    const { clock, forwardsToWatchdog } = this.#deps
    const startedMs = clock.now().monoMs
    const roundTrip =
      forwardsToWatchdog(channel) && message.kind === 'drill' ? this.#waitForRoundTrip(message.key) : undefined
    try {
      const attempt = await this.#send(channel, message, maxAttempts)
      if (typeof attempt === 'string') return { channel, ok: false, sentence: attempt }
      if (!attempt.outcome.ok) return { channel, ok: false, sentence: attempt.outcome.sentence }
      const acceptLatencyMs = this.#elapsedSinceMs(startedMs)
      const { note } = attempt.outcome
      if (roundTrip === undefined)
        return withPartialDeliveryNote(acceptedResult(channel, attempt.found, acceptLatencyMs), note)
      if (await roundTrip.promise)
        return withPartialDeliveryNote(roundTripResult(channel, this.#elapsedSinceMs(startedMs)), note)
      const sentence = `The test alert was accepted but did not come back through the webhook within ${formatDurationText(ROUND_TRIP_TIMEOUT_MS)}.`
      return { channel, ok: false, sentence }
    } finally {
      roundTrip?.cancel()
    }
  }

  /**
   * Waits for Alertmanager to send a drill's test alert back to the webhook. The promise resolves to false on timeout.
   */
  #waitForRoundTrip(key: string): { readonly promise: Promise<boolean>; readonly cancel: () => void } {
    const cleanup = new AbortController()
    const promise = new Promise<boolean>((resolve) => {
      this.#pendingRoundTrips.set(key, () => resolve(true))
      void this.#deps.clock
        .sleep(ROUND_TRIP_TIMEOUT_MS, AbortSignal.any([cleanup.signal, this.#deps.closeSignal]))
        .then(() => resolve(false))
    })
    const cancel = () => {
      this.#pendingRoundTrips.delete(key)
      cleanup.abort()
    }
    return { promise, cancel }
  }

  async #send(channel: string, message: Message, maxAttempts: number): Promise<TestMessageAttempt | string> {
    let last: TestMessageAttempt | string = 'The message was not sent.'
    let delayMs = 0
    for (let attempt = 1; attempt <= maxAttempts; attempt += 1) {
      last = await this.#sendOnce(channel, message, delayMs)
      if (typeof last === 'string' || last.outcome.ok || last.outcome.retryAdvice !== 'later') return last
      delayMs = Math.min(MAX_RETRY_DELAY_MS, retryBackoffMs(attempt, this.#deps.random(), last.outcome.retryAfterMs))
    }
    return last
  }

  #sendOnce(channel: string, message: Message, delayMs: number): Promise<TestMessageAttempt | string> {
    return new Promise((resolve) => {
      const isQueued = this.#deps.queueJob(channel, {
        notBeforeMs: this.#deps.clock.now().monoMs + delayMs,
        run: async (sender) => resolve(await sendAndReadBack(message, sender)),
        cancel: () =>
          resolve(
            'Sending was cancelled: the watchdog is stopping, or the channel was removed from the configuration.',
          ),
      })
      if (isQueued === undefined) resolve(`There is no channel named ${channel}.`)
      else if (!isQueued) resolve(`Too many messages are already waiting for ${channel}.`)
    })
  }

  #elapsedSinceMs(startedMs: number): number {
    return Math.round(this.#deps.clock.now().monoMs - startedMs)
  }
}

async function sendAndReadBack(message: Message, sender: DirectSender): Promise<TestMessageAttempt> {
  const outcome = await sender.send({ message, isPlainText: false })
  const ref = outcome.ok && message.kind !== 'report' ? outcome.ref : undefined
  return { outcome, found: ref === undefined ? undefined : await sender.readBack?.(ref) }
}

/** Appends a note about a partial delivery, if there is one, to the text of a test result. */
function withPartialDeliveryNote(result: ChannelTestResult, note: string | undefined): ChannelTestResult {
  return note === undefined ? result : { ...result, sentence: `${result.sentence} However, ${note}.` }
}

function acceptedResult(channel: string, readBack: ReadBackResult | undefined, latencyMs: number): ChannelTestResult {
  if (readBack?.ok === true && !readBack.found) {
    return {
      channel,
      ok: false,
      latencyMs,
      sentence: 'The test message was accepted but could not be found in the channel.',
    }
  }
  if (readBack?.ok === true) {
    return {
      channel,
      ok: true,
      proof: 'read-back',
      latencyMs,
      sentence: `The test message appeared in the channel after ${latencyMs} ms.`,
    }
  }
  const readBackError = readBack === undefined ? '' : ` ${readBack.sentence}`
  return {
    channel,
    ok: true,
    proof: 'accepted',
    latencyMs,
    sentence: `The test message was accepted after ${latencyMs} ms.${readBackError}`,
  }
}

function roundTripResult(channel: string, latencyMs: number): ChannelTestResult {
  return {
    channel,
    ok: true,
    proof: 'returned',
    latencyMs,
    sentence: `The test alert came back through the webhook after ${latencyMs} ms.`,
  }
}
