import type { AlertUpdate } from '../../../core/alert-catalog/types.ts'
import { composeTestMessage } from '../../../core/alerts/delivery/compose.ts'
import { retryBackoffMs } from '../../../core/alerts/delivery/outcome.ts'
import { nextTimeOfDayMs } from '../../../core/alerts/routing/routing.ts'
import { durationText, list } from '../../../core/phrase.ts'
import type { ChannelTestResult, DrillReport } from '../../../ports/alerting.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Message, ReadBackResult, SendOutcome } from '../../../ports/notifier.ts'
import type { DirectJob, DirectSender } from '../delivery/direct.ts'
import type { TransactionRunner } from '../ledger.ts'
import type { AlertingSetup, AlertObservation, DrillSettings } from '../parts.ts'
import { Sleeper } from '../sleeper.ts'

export type DrillParts = {
  readonly clock: Clock
  readonly ledger: TransactionRunner
  readonly setup: () => AlertingSetup
  readonly canaries: TestMessageSender
  readonly random: () => number
  readonly observe: (observation: AlertObservation) => void
  readonly localMinute: (wallMs: number) => number
}

type StoredDrillState = {
  readonly last?: DrillReport
  readonly okMs?: number
  readonly dueMs?: number
  readonly failed?: boolean
}

const DAY_MS = 86_400_000
/** The delay between startup and the first drill, which is a test of alert delivery. */
const STARTUP_DELAY_MS = 30_000
const MAX_SLEEP_MS = 3_600_000
const STORE_KEY = 'state'

/**
 * Runs drills, on schedule and on request. A drill verifies alert delivery by sending a test message through every
 * channel.
 */
export class Drills {
  readonly #parts: DrillParts
  readonly #sleeper: Sleeper
  #settings: DrillSettings | undefined
  #storedState: StoredDrillState = {}
  #messageCounter = 0
  #running: Promise<DrillReport> | undefined
  #loop: Promise<void> = Promise.resolve()
  #closed = false

  constructor(parts: DrillParts, settings: DrillSettings | undefined) {
    this.#parts = parts
    this.#settings = settings
    this.#sleeper = new Sleeper(parts.clock)
  }

  get last(): DrillReport | undefined {
    return this.#storedState.last
  }

  /** The start time of the last drill that succeeded on every channel. */
  get lastSuccessMs(): number | undefined {
    return this.#storedState.okMs
  }

  get dueMs(): number | undefined {
    return this.#settings === undefined ? undefined : this.#storedState.dueMs
  }

  start(kept: unknown): void {
    this.#storedState = parseDrillState(kept)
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
   * Tests delivery on one channel or on all of them. If a test of all channels is already running, a second request for
   * one shares its result. Never rejects.
   */
  drill(channel: string | undefined): Promise<DrillReport> {
    if (channel !== undefined) return this.#drillChannels([channel])
    this.#running ??= this.#runFullDrill().finally(() => {
      this.#running = undefined
    })
    return this.#running
  }

  /** Sends a test message. Unlike a drill, it is tried only once and its result is not stored. */
  async test(channel: string | undefined): Promise<readonly ChannelTestResult[]> {
    return Promise.all(
      this.#channels(channel).map((name) => this.#parts.canaries.leg(name, this.#buildMessage('test'), 1)),
    )
  }

  async #run(): Promise<void> {
    await this.#sleeper.sleep(STARTUP_DELAY_MS)
    while (!this.#closed) {
      this.#sleeper.arm()
      const nowMs = this.#parts.ledger.nowMs()
      const dueMs = this.#scheduledDrillMs(nowMs)
      if (dueMs !== undefined && dueMs <= nowMs) await this.drill(undefined)
      else await this.#sleeper.sleep(Math.min(MAX_SLEEP_MS, (dueMs ?? Number.POSITIVE_INFINITY) - nowMs))
    }
  }

  /** Returns the stored time of the next drill, or a new time if the stored one is later than the settings allow. */
  #scheduledDrillMs(nowMs: number): number | undefined {
    const settings = this.#settings
    if (settings === undefined || this.#channels(undefined).length === 0) return undefined
    const { dueMs } = this.#storedState
    const atMostMs = nowMs + settings.everyMs + (settings.atMinute === undefined ? 0 : DAY_MS)
    if (dueMs !== undefined && dueMs <= atMostMs) return dueMs
    const next = this.#nextDrillMs(settings, nowMs)
    this.#saveState({ ...this.#storedState, dueMs: next })
    return next
  }

  #nextDrillMs({ everyMs, atMinute }: DrillSettings, nowMs: number): number {
    if (atMinute === undefined) return nowMs + everyMs
    // Choose the day on which the configured time of day is closest to the current time plus the interval between
    // tests.
    const earliestMs = nowMs + Math.max(0, everyMs - DAY_MS / 2)
    return nextTimeOfDayMs(atMinute, this.#parts.localMinute(earliestMs), earliestMs)
  }

  async #runFullDrill(): Promise<DrillReport> {
    const settings = this.#settings
    const nowMs = this.#parts.ledger.nowMs()
    // The next due time is stored first, so that a drill that crashes the process does not run again right after the
    // restart.
    if (settings !== undefined) this.#saveState({ ...this.#storedState, dueMs: this.#nextDrillMs(settings, nowMs) })
    const report = await this.#drillChannels(this.#channels(undefined))
    if (this.#closed) return report
    const { failed: before } = this.#storedState
    this.#saveState({
      ...this.#storedState,
      last: report,
      failed: !report.ok,
      ...(report.ok ? { okMs: report.startedMs } : {}),
    })
    if (!report.ok) this.#parts.observe({ code: 'drill-failed', sentence: failureOf(report) })
    else if (before !== false) this.#parts.observe({ code: 'drill-passed', sentence: describeSuccess(report) })
    return report
  }

  async #drillChannels(channels: readonly string[]): Promise<DrillReport> {
    const startedMs = this.#parts.ledger.nowMs()
    const legs = await Promise.all(
      channels.map((channel) => this.#parts.canaries.leg(channel, this.#buildMessage('drill'))),
    )
    return { startedMs, ok: legs.length > 0 && legs.every(({ ok }) => ok), legs }
  }

  #buildMessage(kind: 'drill' | 'test') {
    const nowMs = this.#parts.ledger.nowMs()
    this.#messageCounter += 1
    const chance = Math.floor(this.#parts.random() * 0xffff_ffff).toString(36)
    return composeTestMessage(
      kind,
      `${Math.round(nowMs).toString(36)}-${this.#messageCounter}-${chance}`,
      this.#parts.setup().speaker,
      nowMs,
    )
  }

  #channels(channel: string | undefined): readonly string[] {
    if (channel !== undefined) return [channel]
    const { policy, isThere } = this.#parts.setup()
    return policy.channels.map(({ name }) => name).filter(isThere)
  }

  /**
   * Stores the drill state. If the write fails, the state stays in memory, and a separate alert reports the storage
   * failure.
   */
  #saveState(kept: StoredDrillState): void {
    this.#storedState = kept
    this.#parts.ledger.run((work) => work.rows.keep('drill', STORE_KEY, kept))
  }
}

function failureOf({ legs }: DrillReport): string {
  const failed = legs.filter(({ ok }) => !ok)
  if (failed.length === 0) return 'The drill failed because no channel is configured.'
  return `The drill failed: ${failed.map(({ channel, sentence }) => `${channel}: ${sentence}`).join(' ')}`
}

function describeSuccess({ legs }: DrillReport): string {
  return `The drill passed on ${list(legs.map(({ channel }) => channel))}.`
}

function parseDrillState(value: unknown): StoredDrillState {
  if (typeof value !== 'object' || value === null) return {}
  const { last, okMs, dueMs, failed } = value as StoredDrillState
  return {
    ...(typeof last === 'object' && Array.isArray(last.legs) ? { last } : {}),
    ...(typeof okMs === 'number' ? { okMs } : {}),
    ...(typeof dueMs === 'number' ? { dueMs } : {}),
    ...(typeof failed === 'boolean' ? { failed } : {}),
  }
}

export type TestMessageSenderParts = {
  readonly clock: Clock
  readonly random: () => number
  /** Queues a job for a channel. Returns false if its queue is full, and undefined if there is no such channel. */
  readonly give: (channel: string, job: DirectJob) => boolean | undefined
  readonly loops: (channel: string) => boolean
  readonly closing: AbortSignal
}

/** A drill alert that was sent to Alertmanager must come back within this time. */
const ROUND_TRIP_TIMEOUT_MS = 120_000
const MAX_TRIES = 3
const MAX_WAIT_MS = 60_000

type TestMessageAttempt = { readonly outcome: SendOutcome; readonly found: ReadBackResult | undefined }

/** Sends drill and test messages through channels, and reports each result and how it was verified. */
export class TestMessageSender {
  readonly #parts: TestMessageSenderParts
  /** The callbacks for drill alerts that are expected back through the webhook, keyed by message key. */
  readonly #pendingRoundTrips = new Map<string, () => void>()

  constructor(parts: TestMessageSenderParts) {
    this.#parts = parts
  }

  /** Handles a drill alert that came back through the webhook. */
  handleReturnedAlert({ labels }: AlertUpdate): void {
    this.#pendingRoundTrips.get(labels.drill_id ?? '')?.()
  }

  /** Sends a message through one channel, with up to `tries` attempts if the failure is temporary. Never rejects. */
  async leg(channel: string, message: Message, tries = MAX_TRIES): Promise<ChannelTestResult> {
    const { clock, loops } = this.#parts
    const begunMs = clock.now().monoMs
    const returned = loops(channel) && message.kind === 'drill' ? this.#waitForRoundTrip(message.key) : undefined
    try {
      const sent = await this.#send(channel, message, tries)
      if (typeof sent === 'string') return { channel, ok: false, sentence: sent }
      if (!sent.outcome.ok) return { channel, ok: false, sentence: sent.outcome.sentence }
      const accepted = this.#elapsedSinceMs(begunMs)
      const { note } = sent.outcome
      if (returned === undefined) return withPartialDeliveryNote(acceptedResult(channel, sent.found, accepted), note)
      if (await returned.promise)
        return withPartialDeliveryNote(roundTripResult(channel, this.#elapsedSinceMs(begunMs)), note)
      const sentence = `The test alert was accepted but did not come back through the webhook within ${durationText(ROUND_TRIP_TIMEOUT_MS)}.`
      return { channel, ok: false, sentence }
    } finally {
      returned?.forget()
    }
  }

  /** Waits for a drill alert to come back. The promise resolves to false on timeout. */
  #waitForRoundTrip(key: string): { readonly promise: Promise<boolean>; readonly forget: () => void } {
    const ended = new AbortController()
    const promise = new Promise<boolean>((resolve) => {
      this.#pendingRoundTrips.set(key, () => resolve(true))
      void this.#parts.clock
        .sleep(ROUND_TRIP_TIMEOUT_MS, AbortSignal.any([ended.signal, this.#parts.closing]))
        .then(() => resolve(false))
    })
    const forget = () => {
      this.#pendingRoundTrips.delete(key)
      ended.abort()
    }
    return { promise, forget }
  }

  async #send(channel: string, message: Message, tries: number): Promise<TestMessageAttempt | string> {
    let last: TestMessageAttempt | string = 'The message was not sent.'
    let inMs = 0
    for (let attempt = 1; attempt <= tries; attempt += 1) {
      last = await this.#sendOnce(channel, message, inMs)
      if (typeof last === 'string' || last.outcome.ok || last.outcome.advice !== 'later') return last
      inMs = Math.min(MAX_WAIT_MS, retryBackoffMs(attempt, this.#parts.random(), last.outcome.retryAfterMs))
    }
    return last
  }

  #sendOnce(channel: string, message: Message, inMs: number): Promise<TestMessageAttempt | string> {
    return new Promise((resolve) => {
      const given = this.#parts.give(channel, {
        notBeforeMs: this.#parts.clock.now().monoMs + inMs,
        run: async (line) => resolve(await sendAndReadBack(message, line)),
        cancel: () =>
          resolve(
            'Sending was cancelled: the watchdog is stopping, or the channel was removed from the configuration.',
          ),
      })
      if (given === undefined) resolve(`There is no channel named ${channel}.`)
      else if (!given) resolve(`Too many messages are already waiting for ${channel}.`)
    })
  }

  #elapsedSinceMs(begunMs: number): number {
    return Math.round(this.#parts.clock.now().monoMs - begunMs)
  }
}

async function sendAndReadBack(message: Message, line: DirectSender): Promise<TestMessageAttempt> {
  const outcome = await line.send({ message, plain: false })
  const ref = outcome.ok ? outcome.ref : undefined
  return { outcome, found: ref === undefined ? undefined : await line.readBack?.(ref) }
}

/** Appends the note about a partial delivery to a successful result. */
function withPartialDeliveryNote(leg: ChannelTestResult, note: string | undefined): ChannelTestResult {
  return note === undefined ? leg : { ...leg, sentence: `${leg.sentence} However, ${note}.` }
}

function acceptedResult(channel: string, found: ReadBackResult | undefined, latencyMs: number): ChannelTestResult {
  if (found?.ok === true && !found.found) {
    return {
      channel,
      ok: false,
      latencyMs,
      sentence: 'The test message was accepted but could not be found in the channel.',
    }
  }
  if (found?.ok === true) {
    return {
      channel,
      ok: true,
      proof: 'read-back',
      latencyMs,
      sentence: `The test message appeared in the channel after ${latencyMs} ms.`,
    }
  }
  const unseen = found === undefined ? '' : ` ${found.sentence}`
  return {
    channel,
    ok: true,
    proof: 'accepted',
    latencyMs,
    sentence: `The test message was accepted after ${latencyMs} ms.${unseen}`,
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
