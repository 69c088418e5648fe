import type { HealthProof } from '../../../core/alerts/heartbeats/proof.ts'
import type { HeartbeatOutStatus } from '../../../ports/alerting.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { BeatOutcome, HeartbeatReport, HeartbeatSender } from '../../../ports/heartbeat.ts'
import { WakeTimer } from '../../wake-timer.ts'

export type HeartbeatOut = {
  readonly sender: HeartbeatSender
  readonly everyMs: number
  /** What the service takes; by default as many as the strictest of them. */
  readonly maxPerMinute?: number
}

export type HeartbeatFailure = { readonly code: string; readonly sentence: string }

type HeartbeatsOutParts = {
  readonly clock: Clock
  readonly senders: readonly HeartbeatOut[]
  /** What may be said of our health now. Cheap: it is asked every few seconds. */
  readonly prove: () => HealthProof
  /** Who says it: the name of this watchdog. */
  readonly name: string
  /** A heartbeat could not be sent, tries and all, or for another reason than before; undefined: it can be again. */
  readonly onFailing?: (heartbeat: string, failure: HeartbeatFailure | undefined) => void
}

/** News of our health within this time are one: what goes wrong seldom does so alone. */
export const GATHER_MS = 250

/** Reports to outside services regularly that the watchdog is healthy, while that is proved; and at once when it is not. */
export class HeartbeatsOut {
  readonly #parts: HeartbeatsOutParts
  readonly #gather: WakeTimer
  readonly #loops = new Map<string, HeartbeatLoop>()
  readonly #ending = new Set<Promise<void>>()
  #gathering = false
  #started = false

  constructor(parts: HeartbeatsOutParts) {
    this.#parts = parts
    this.#gather = new WakeTimer(parts.clock, () => {
      this.#gathering = false
      for (const loop of this.#loops.values()) loop.lookNow()
    })
  }

  start(): void {
    this.#started = true
    for (const out of this.#parts.senders) this.#begin(out, undefined)
  }

  /** Something has happened that may affect health: if it has changed, a heartbeat leaves now. */
  healthMayHaveChanged(): void {
    if (this.#gathering || !this.#started) return
    this.#gathering = true
    this.#gather.in(GATHER_MS)
  }

  /** One of the same name takes the place of the old one, with the count of what it sent. */
  reconfigure(senders: readonly HeartbeatOut[]): void {
    const before = new Map(this.#loops)
    this.#loops.clear()
    for (const out of senders) this.#begin(out, before.get(out.sender.name))
    for (const loop of before.values()) {
      const ending = loop.close().finally(() => this.#ending.delete(ending))
      this.#ending.add(ending)
    }
  }

  status(): readonly HeartbeatOutStatus[] {
    return [...this.#loops.values()].map((loop) => loop.status())
  }

  /** Nothing is said at the end: whoever listens notices the silence, and that is the truth. */
  async close(): Promise<void> {
    this.#gather.cancel()
    this.#started = false
    await Promise.all([...this.#ending, ...[...this.#loops.values()].map((loop) => loop.close())])
  }

  #begin(out: HeartbeatOut, before: HeartbeatLoop | undefined): void {
    const loop = new HeartbeatLoop(this.#parts, out, before)
    this.#loops.set(out.sender.name, loop)
    loop.start()
  }
}

/** How long at most until our health is looked at, though nobody said that it may have changed. */
export const LOOK_EVERY_MS = 10_000
/** Longer than any sender's own limit: one that hangs all the same costs a heartbeat, not all of them. */
export const CALL_LIMIT_MS = 90_000
/** After a heartbeat that failed, unless the next one is due before. */
export const RETRY_AFTER_MS = [2_000, 8_000] as const
/** A look that is later than this was kept from running, as everything else was. */
export const STOOD_STILL_MS = 30_000
/** So long after that, what looks bad may only be old. */
export const SETTLES_IN_MS = 45_000

type CallKind = 'start' | 'beat'

/** The heartbeats of one sender, one after the other. */
class HeartbeatLoop {
  readonly #parts: HeartbeatsOutParts
  readonly #out: HeartbeatOut
  readonly #pace: Pace
  readonly #closing = new AbortController()
  readonly #greets: boolean
  #running: Promise<void> | undefined
  #nap = new AbortController()
  /** When the next regular one is due. */
  #dueMs: number
  /** What the last one said, delivered or not. */
  #said: boolean | undefined
  /** Tries of it that failed, and when the next may be made. */
  #failed = 0
  #retryAtMs: number | undefined
  #last: { readonly wallMs: number; readonly outcome: BeatOutcome } | undefined
  #failing: string | undefined
  #settledAtMs = 0

  /** `before`: who had this name until now. */
  constructor(parts: HeartbeatsOutParts, out: HeartbeatOut, before: HeartbeatLoop | undefined) {
    this.#parts = parts
    this.#out = out
    this.#pace = before === undefined ? new Pace(out.maxPerMinute) : before.#pace
    this.#last = before === undefined ? undefined : before.#last
    this.#failing = before === undefined ? undefined : before.#failing
    this.#greets = before === undefined
    this.#dueMs = parts.clock.now().monoMs
  }

  start(): void {
    this.#running = this.#run()
  }

  /** Looks at our health now. */
  lookNow(): void {
    this.#nap.abort()
  }

  status(): HeartbeatOutStatus {
    const { name, type } = this.#out.sender
    if (this.#last === undefined) return { name, type }
    const { wallMs, outcome } = this.#last
    const words = outcome.ok ? {} : { sentence: outcome.sentence }
    return { name, type, lastSentMs: wallMs, lastOk: outcome.ok, ...words }
  }

  async close(): Promise<void> {
    this.#closing.abort()
    this.#nap.abort()
    await this.#running
  }

  async #run(): Promise<void> {
    if (this.#greets && this.#out.sender.start !== undefined) await this.#call('start', this.#parts.prove())
    while (!this.#closing.signal.aborted) {
      this.#nap = new AbortController()
      const proof = this.#parts.prove()
      const waitMs = this.#waitMs(proof)
      if (waitMs <= 0) await this.#beat(proof)
      else await this.#sleep(Math.min(waitMs, LOOK_EVERY_MS))
    }
  }

  async #sleep(ms: number): Promise<void> {
    const { clock } = this.#parts
    const dueMs = clock.now().monoMs + ms
    await clock.sleep(ms, this.#nap.signal)
    const nowMs = clock.now().monoMs
    if (nowMs - dueMs > STOOD_STILL_MS * Math.max(1, clock.pace)) this.#settledAtMs = nowMs + SETTLES_IN_MS
  }

  /** How long until something is to be sent, if our health stays as it is. */
  #waitMs(proof: HealthProof): number {
    const nowMs = this.#parts.clock.now().monoMs
    if (proof.early || (!proof.well && nowMs < this.#settledAtMs)) return LOOK_EVERY_MS
    const changed = this.#said !== proof.well
    const wantedMs = changed ? nowMs : Math.min(this.#dueMs, this.#retryAtMs ?? Number.POSITIVE_INFINITY)
    return Math.max(wantedMs, this.#pace.freeAtMs(nowMs)) - nowMs
  }

  async #beat(proof: HealthProof): Promise<void> {
    const { clock } = this.#parts
    const begunMs = clock.now().monoMs
    const retry = this.#retryAtMs !== undefined && this.#said === proof.well && begunMs < this.#dueMs
    if (!retry) {
      this.#failed = 0
      this.#dueMs = begunMs + this.#out.everyMs
    }
    this.#said = proof.well
    this.#retryAtMs = undefined
    const outcome = await this.#call('beat', proof)
    if (this.#closing.signal.aborted) return
    if (outcome.ok) return this.#delivered()
    this.#failed += 1
    const pauseMs = RETRY_AFTER_MS[this.#failed - 1]
    const nowMs = clock.now().monoMs
    if (pauseMs !== undefined && nowMs + Math.max(pauseMs, outcome.retryAfterMs ?? 0) < this.#dueMs) {
      this.#retryAtMs = nowMs + pauseMs
      return
    }
    if (this.#failing === outcome.code) return
    this.#failing = outcome.code
    this.#parts.onFailing?.(this.#out.sender.name, { code: outcome.code, sentence: outcome.sentence })
  }

  #delivered(): void {
    if (this.#failing === undefined) return
    this.#failing = undefined
    this.#parts.onFailing?.(this.#out.sender.name, undefined)
  }

  async #call(kind: CallKind, proof: HealthProof): Promise<BeatOutcome> {
    const { clock, name } = this.#parts
    const { wallMs, monoMs } = clock.now()
    const report = { well: proof.well, reasons: proof.reasons, sender: name }
    const outcome = await this.#within(kind, report)
    const nowMs = clock.now().monoMs
    if (!outcome.ok && outcome.retryAfterMs !== undefined) this.#pace.holdUntil(nowMs + outcome.retryAfterMs, nowMs)
    if (outcome.ok && outcome.skipped === true) return outcome
    this.#pace.sent(monoMs)
    this.#last = { wallMs, outcome }
    return outcome
  }

  /** One call that ends, whatever the sender does. */
  async #within(kind: CallKind, report: HeartbeatReport): Promise<BeatOutcome> {
    const { sender } = this.#out
    const call = new AbortController()
    const end = () => call.abort()
    this.#closing.signal.addEventListener('abort', end, { once: true })
    if (this.#closing.signal.aborted) end()
    const limit = this.#parts.clock
      .sleep(CALL_LIMIT_MS, call.signal)
      .then((): BeatOutcome => ({ ok: false, code: 'timeout', sentence: 'the heartbeat timed out' }))
    const sending = kind === 'start' ? sender.start?.(report, call.signal) : sender.beat(report, call.signal)
    try {
      return await Promise.race([sending ?? limit, limit])
    } catch {
      // An internal error in one sender: the others and its next try are not to suffer. What it threw may hold a secret.
      return {
        ok: false,
        code: 'sender-failed',
        sentence: `the ${sender.type} heartbeat failed with an internal error`,
      }
    } finally {
      end()
      this.#closing.signal.removeEventListener('abort', end)
    }
  }
}

/** Healthchecks drops more than five a minute. */
export const MAX_PER_MINUTE = 5
const MINUTE_MS = 60_000
/** Nobody outside may silence us for longer than this. */
const MAX_HOLD_MS = 300_000

/** When one sender may send again. Times are of the monotonic clock, in milliseconds. */
class Pace {
  readonly #max: number
  #sentMs: readonly number[] = []
  #heldUntilMs = 0

  constructor(max = MAX_PER_MINUTE) {
    this.#max = max
  }

  sent(atMs: number): void {
    this.#sentMs = [...this.#sentMs, atMs].slice(-this.#max)
  }

  /** The service said when it wants to hear of us again. */
  holdUntil(atMs: number, nowMs: number): void {
    this.#heldUntilMs = Math.min(atMs, nowMs + MAX_HOLD_MS)
  }

  freeAtMs(nowMs: number): number {
    const [oldest] = this.#sentMs
    const full = this.#sentMs.length === this.#max && oldest !== undefined
    return Math.max(nowMs, this.#heldUntilMs, full ? oldest + MINUTE_MS : 0)
  }
}
