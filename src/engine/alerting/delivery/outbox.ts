import type { Delivery } from '../../../core/alert-catalog/types.ts'
import { applyAttempt, retryBackoffMs, withoutProgress, withProgress } from '../../../core/alerts/delivery/outcome.ts'
import { newAlertEvent } from '../../../core/alerts/incidents/incident.ts'
import type { Notifier, SendOutcome } from '../../../ports/notifier.ts'
import { moveToDeadLetters, queueMessageEdits, reviewNotification } from '../grouping/notifications.ts'
import { type AlertTransaction, addTimelineEntries, type TransactionRunner } from '../ledger.ts'
import { forgetProblemMessage, recordProblemSent } from '../problems/messages.ts'
import { type ChannelHealth, INITIAL_CHANNEL_HEALTH, updateChannelHealth } from '../proof/channel-health.ts'
import {
  type MergedDelivery,
  makeFirstDeliveryDue,
  type OtherDeliveryPaths,
  type OutgoingMessage,
  type PreparedDelivery,
  prepareDelivery,
} from './prepare.ts'

export type OutboxParts = {
  readonly ledger: TransactionRunner
  readonly elsewhere: OtherDeliveryPaths
  readonly random: () => number
  /** Reports an internal error. `sentence` is shown to users, and the details go to the log. */
  readonly onInternalError: (error: unknown, sentence: string) => void
}

type ReadyToSend = Extract<PreparedDelivery, { readonly kind: 'send' }>

/** The retry delay for a message that caused an internal error. */
const ERROR_PAUSE_MS = 60_000

/**
 * The persistent queue of one channel. It marks a delivery as being sent when it is taken, and records the result
 * afterwards.
 */
export class Outbox {
  readonly #channel: string
  readonly #parts: OutboxParts
  #health: ChannelHealth = INITIAL_CHANNEL_HEALTH
  /** The next delivery, prefetched in the transaction that recorded the previous result. */
  #prefetched: ReadyToSend | undefined
  #skipBackoff = false

  constructor(channel: string, parts: OutboxParts) {
    this.#channel = channel
    this.#parts = parts
  }

  get health(): ChannelHealth {
    return this.#health
  }

  begin(health: ChannelHealth): void {
    this.#health = health
  }

  /** Makes the next delivery due immediately. */
  makeNextDue(): void {
    this.#skipBackoff = true
  }

  async take(): Promise<PreparedDelivery | 'unwritable' | 'internal-error'> {
    const next = this.#prefetched
    this.#prefetched = undefined
    if (next !== undefined) return next
    try {
      const done = await this.#parts.ledger.runBatched((work) => this.#prepare(work))
      if (!done.ok) return 'unwritable'
      this.#skipBackoff = false
      return done.value
    } catch (error) {
      return this.#deadLetterNext(error)
    }
  }

  /**
   * Records the result of an attempt. If `goOn` is true, the same transaction may prefetch the next delivery. Returns
   * undefined if the write failed.
   */
  async recordAttempt(
    delivery: Delivery,
    sent: OutgoingMessage,
    outcome: SendOutcome,
    goOn: boolean,
  ): Promise<AttemptResult | undefined> {
    const { ledger, onInternalError } = this.#parts
    try {
      const done = await ledger.runBatched((work) => this.#recordAttempt(work, delivery, sent, outcome, goOn))
      return done.ok ? done.value : undefined
    } catch (error) {
      // Record the result again without prefetching the next delivery, because prefetching may have caused the error.
      if (goOn) return this.recordAttempt(delivery, sent, outcome, false)
      onInternalError(error, `Could not record the result of sending a message to ${this.#channel}.`)
      return this.#recordStateOnly(delivery, outcome)
    }
  }

  /** Requeues a delivery that was not sent or has an unknown outcome, so that the next process sends it. */
  requeue(delivery: Delivery, sent: OutgoingMessage, progress: string | undefined): void {
    this.#parts.ledger.run((work) => {
      const back: Delivery = { ...delivery, state: 'queued', dueMs: work.nowMs }
      work.rows.updateDelivery(withProgress(back, progress, JSON.stringify(sent)))
    })
  }

  /** Requeues the prefetched delivery, if there is one. */
  release(): void {
    const next = this.#prefetched
    this.#prefetched = undefined
    if (next !== undefined) this.requeue(next.delivery, next.sent, next.delivery.progress)
  }

  #prepare(work: AlertTransaction): PreparedDelivery {
    if (this.#skipBackoff) makeFirstDeliveryDue(work, this.#channel)
    return prepareDelivery(work, this.#channel, this.#parts.elsewhere)
  }

  #recordAttempt(
    work: AlertTransaction,
    delivery: Delivery,
    sent: OutgoingMessage,
    outcome: SendOutcome,
    goOn: boolean,
  ): AttemptResult {
    const context = { failures: this.#health.failures, random: this.#parts.random() }
    const settled = recordDeliveryAttempt(work, delivery, sent, outcome, context)
    const fared = updateChannelHealth(this.#channel, this.#health, outcome, { nowMs: work.nowMs, ...settled })
    work.rows.keep('channel', this.#channel, fared.health)
    const next = goOn && settled.pauseMs === 0 ? this.#prepare(work) : undefined
    work.after(() => {
      this.#health = fared.health
      // An empty result is not cached, because a message may be queued after this transaction and its wake-up would be
      // missed.
      this.#prefetched = next?.kind === 'send' ? next : undefined
      if (fared.observation !== undefined) work.effects.observe(fared.observation)
    })
    return settled
  }

  /**
   * Records only whether the delivery succeeded, as a fallback after an internal error. This may cause a duplicate
   * message, which is better than a lost one.
   */
  #recordStateOnly(delivery: Delivery, outcome: SendOutcome): AttemptResult | undefined {
    const { ledger } = this.#parts
    const nowMs = ledger.nowMs()
    const next: Delivery = outcome.ok
      ? { ...delivery, state: 'delivered', deliveredMs: nowMs }
      : { ...delivery, state: 'queued', dueMs: nowMs + ERROR_PAUSE_MS }
    const done = ledger.run((work) => work.rows.updateDelivery(next))
    return done.ok ? { failures: this.#health.failures, pauseMs: 0, asked: false } : undefined
  }

  /**
   * Marks the next delivery as undeliverable after its message could not be composed, so that it does not block the
   * queue.
   */
  #deadLetterNext(error: unknown): PreparedDelivery | 'internal-error' {
    const { ledger, onInternalError } = this.#parts
    onInternalError(error, `A message for ${this.#channel} could not be composed.`)
    try {
      const done = ledger.run((work) => {
        const delivery = work.rows.nextDelivery(this.#channel, work.nowMs)
        if (delivery !== undefined)
          moveToDeadLetters(
            work,
            delivery,
            'mistake',
            'The message could not be composed because of an internal error.',
          )
      })
      return done.ok ? { kind: 'again' } : 'internal-error'
    } catch {
      return 'internal-error'
    }
  }
}

type AttemptResult = {
  /** The number of consecutive failed attempts. */
  readonly failures: number
  readonly pauseMs: number
  /** True if the notification service asked for the pause, for example with Retry-After. */
  readonly asked: boolean
}

/** Records the result of a delivery attempt. */
function recordDeliveryAttempt(
  work: AlertTransaction,
  delivery: Delivery,
  sent: OutgoingMessage,
  outcome: SendOutcome,
  channel: { readonly failures: number; readonly random: number },
): AttemptResult {
  const { rows, nowMs } = work
  const after = applyAttempt(delivery, outcome, { ...channel, nowMs, sent: JSON.stringify(sent) })
  if (outcome.ok && after.delivery.state === 'queued') rows.updateDelivery(after.delivery)
  else if (outcome.ok) {
    recordDelivered(work, after.delivery, sent, outcome)
    if (outcome.rest !== undefined) queueRemainingRecipients(work, after.delivery, sent, outcome.rest, channel.random)
  } else {
    if (outcome.advice === 'anew' && sent.edit !== undefined) rows.forgetMessage(delivery.channel, sent.edit)
    if (outcome.advice === 'anew' && sent.problem !== undefined)
      forgetProblemMessage(work, delivery.channel, sent.problem)
    if (after.delivery.state === 'dead') moveToDeadLetters(work, after.delivery, outcome.code, outcome.sentence)
    else {
      rows.updateDelivery(after.delivery)
      // Only the first failure is recorded, because three days of retries would flood the timeline.
      if (delivery.attempts === 1) {
        const sentence = `Not yet delivered by ${delivery.channel}: ${outcome.sentence}`
        addTimelineEntries(work, sent.incidents, [{ kind: 'failed', sentence }])
      }
    }
  }
  return { failures: after.failures, pauseMs: after.pauseMs, asked: after.asked }
}

function recordDelivered(
  work: AlertTransaction,
  delivery: Delivery,
  sent: OutgoingMessage,
  outcome: Extract<SendOutcome, { ok: true }>,
): void {
  const { rows, setup } = work
  const { channel } = delivery
  rows.updateDelivery(withoutProgress(delivery))
  const isDone = isFinalMessage(sent, setup.edits(channel))
  if (sent.problem !== undefined) recordProblemSent(work, channel, sent.problem, outcome.ref)
  else storeMessageRef(work, channel, sent, isDone ? undefined : (outcome.ref ?? sent.edit))
  const note = outcome.note === undefined ? '.' : `, but only partially: ${outcome.note}`
  addTimelineEntries(work, sent.incidents, [
    { kind: 'sent', sentence: `${describeDelivery(sent, setup.edits(channel))} ${channel}${note}` },
  ])
  for (const merged of sent.merged) mergeCoveredDelivery(work, merged, delivery.id)
  // An older message may still show the alert as firing, for example after a reminder or a grouped notification.
  if (isDone) for (const incident of rows.incidents(sent.incidents)) queueMessageEdits(work, incident, channel)
  reviewNotification(work, delivery.notification)
}

/** Reports whether a message will never need an edit, because all its alerts are resolved or it was withdrawn. */
function isFinalMessage({ message, update }: OutgoingMessage, edits: Notifier['edits']): boolean {
  if (edits === false) return false
  return (edits === 'end' && update === true) || message.alerts.every(({ status }) => status === 'resolved')
}

function storeMessageRef(
  { rows, nowMs }: AlertTransaction,
  channel: string,
  { edit, incidents }: OutgoingMessage,
  ref: string | undefined,
): void {
  if (edit !== undefined && edit !== ref) rows.forgetMessage(channel, edit)
  if (ref !== undefined) rows.putMessage(channel, ref, incidents, nowMs)
}

function describeDelivery({ edit, update }: OutgoingMessage, edits: Notifier['edits']): string {
  if (edit === undefined || (edits === 'end' && update !== true)) return 'Delivered by'
  return edits === 'end' ? 'The message was withdrawn from' : 'The message was updated on'
}

/**
 * Queues a separate delivery for the recipients that a partly successful message did not reach. Reaching some
 * recipients is enough to stop escalation. The new delivery uses events of the kind `update`, because the original
 * events would be dropped as duplicates.
 */
function queueRemainingRecipients(
  work: AlertTransaction,
  delivery: Delivery,
  sent: OutgoingMessage,
  progress: string,
  random: number,
): void {
  const { rows, nowMs } = work
  const { id: _, lastError: __, ...made } = withoutProgress(delivery)
  const frozen = JSON.stringify({ ...sent, merged: [] } satisfies OutgoingMessage)
  const rest = {
    ...made,
    state: 'queued',
    attempts: 0,
    dueMs: nowMs + retryBackoffMs(1, random),
    progress,
    frozen,
  } as const
  rows.insertDelivery(
    rest,
    rows.incidents(sent.incidents).map((incident) => newAlertEvent(incident, 'update', nowMs)),
  )
}

/** Removes the incidents that the sent message covered from another delivery that is queued for the same channel. */
function mergeCoveredDelivery(work: AlertTransaction, { delivery: id, incidents }: MergedDelivery, into: number): void {
  const { rows } = work
  const [other] = rows.deliveries([id])
  if (other?.state !== 'queued' || other.progress !== undefined) return
  if (rows.removeDeliveryEvents(id, incidents, into) > 0) return
  rows.updateDelivery({ ...other, state: 'merged', deliveredMs: work.nowMs })
  reviewNotification(work, other.notification)
}
