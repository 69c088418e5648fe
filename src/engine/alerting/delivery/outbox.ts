import type { Delivery } from '../../../core/alert-catalog/types.ts'
import { applyAttempt, retryBackoffMs, withoutProgress, withProgress } from '../../../core/alerts/delivery/outcome.ts'
import { newAlertEvent, type TimelineLine } from '../../../core/alerts/incidents/incident.ts'
import type { Notifier, SendOutcome } from '../../../ports/notifier.ts'
import { moveToDeadLetters, queueMessageEdits, reviewNotification } from '../grouping/notifications.ts'
import { forgetProblemMessage, recordProblemSent } from '../problems/messages.ts'
import { type ChannelHealth, INITIAL_CHANNEL_HEALTH, updateChannelHealth } from '../proof/channel-health.ts'
import { type AlertTransaction, addTimelineEntries, type TransactionRunner } from '../transaction-runner.ts'
import {
  expediteNextDelivery,
  type MergedDelivery,
  type OtherDeliveryPaths,
  type OutgoingMessage,
  type PreparedDelivery,
  prepareDelivery,
} from './prepare.ts'

export type OutboxDeps = {
  readonly transactions: TransactionRunner
  readonly otherDeliveryPaths: OtherDeliveryPaths
  readonly random: () => number
  /** Reports an internal error. `sentence` is shown to users, and the details go to the log. */
  readonly onInternalError: (error: unknown, sentence: string) => void
}

type SendableDelivery = Extract<PreparedDelivery, { readonly kind: 'send' }>

/** The retry delay for a message that caused an internal error. */
const ERROR_PAUSE_MS = 60_000

/**
 * The persistent queue of one channel. It sets a delivery's state to `sending` when the worker claims the delivery, and
 * records the result of the attempt afterwards.
 */
export class Outbox {
  readonly #channel: string
  readonly #deps: OutboxDeps
  #health: ChannelHealth = INITIAL_CHANNEL_HEALTH
  /** The next delivery, prefetched in the transaction that recorded the previous result. */
  #prefetched: SendableDelivery | undefined
  #skipBackoff = false

  constructor(channel: string, deps: OutboxDeps) {
    this.#channel = channel
    this.#deps = deps
  }

  get health(): ChannelHealth {
    return this.#health
  }

  begin(health: ChannelHealth): void {
    this.#health = health
  }

  /** Makes the backoff start again from its shortest delay. */
  resetBackoff(): void {
    this.#health = { ...this.#health, failures: 0 }
  }

  /** Makes the next delivery due immediately. */
  expediteNextDelivery(): void {
    this.#skipBackoff = true
  }

  async claimNext(): Promise<PreparedDelivery | 'unwritable' | 'internal-error'> {
    const next = this.#prefetched
    this.#prefetched = undefined
    if (next !== undefined) return next
    try {
      const result = await this.#deps.transactions.runBatched((tx) => this.#prepare(tx))
      if (!result.ok) return 'unwritable'
      this.#skipBackoff = false
      return result.value
    } catch (error) {
      return this.#deadLetterNext(error)
    }
  }

  /**
   * Records the result of an attempt. If `shouldPrefetch` is true, the same transaction may prefetch the next delivery.
   * Returns undefined if the write failed.
   */
  async recordAttempt(
    delivery: Delivery,
    outgoing: OutgoingMessage,
    outcome: SendOutcome,
    shouldPrefetch: boolean,
  ): Promise<AttemptResult | undefined> {
    const { transactions, onInternalError } = this.#deps
    try {
      const result = await transactions.runBatched((tx) =>
        this.#recordAttempt(tx, delivery, outgoing, outcome, shouldPrefetch),
      )
      return result.ok ? result.value : undefined
    } catch (error) {
      // Record the result again without prefetching the next delivery, because prefetching may have caused the error.
      if (shouldPrefetch) return this.recordAttempt(delivery, outgoing, outcome, false)
      onInternalError(error, `Could not record the result of sending a message to ${this.#channel}.`)
      return this.#recordStateOnly(delivery, outcome)
    }
  }

  /** Requeues a delivery that was not sent or has an unknown outcome, so that it is sent after the next restart. */
  requeue(delivery: Delivery, outgoing: OutgoingMessage, progress: string | undefined): void {
    this.#deps.transactions.run((tx) => {
      const requeued: Delivery = { ...delivery, state: 'queued', dueMs: tx.nowMs }
      tx.rows.updateDelivery(withProgress(requeued, progress, JSON.stringify(outgoing)))
    })
  }

  /** Requeues the prefetched delivery, if there is one. */
  release(): void {
    const next = this.#prefetched
    this.#prefetched = undefined
    if (next !== undefined) this.requeue(next.delivery, next.outgoing, next.delivery.progress)
  }

  #prepare(tx: AlertTransaction): PreparedDelivery {
    if (this.#skipBackoff) expediteNextDelivery(tx, this.#channel)
    return prepareDelivery(tx, this.#channel, this.#deps.otherDeliveryPaths)
  }

  #recordAttempt(
    tx: AlertTransaction,
    delivery: Delivery,
    outgoing: OutgoingMessage,
    outcome: SendOutcome,
    shouldPrefetch: boolean,
  ): AttemptResult {
    const context = { failures: this.#health.failures, random: this.#deps.random() }
    const attemptResult = recordDeliveryAttempt(tx, delivery, outgoing, outcome, context)
    const healthUpdate = updateChannelHealth(this.#channel, this.#health, outcome, {
      nowMs: tx.nowMs,
      ...attemptResult,
    })
    tx.rows.putRecord('channel', this.#channel, healthUpdate.health)
    const next = shouldPrefetch && attemptResult.pauseMs === 0 ? this.#prepare(tx) : undefined
    tx.afterCommit(() => {
      this.#health = healthUpdate.health
      // Cache the prefetched result only if it is ready to send. A cached `idle` result would put the worker to sleep
      // even if a message was queued after this transaction.
      this.#prefetched = next?.kind === 'send' ? next : undefined
      if (healthUpdate.observation !== undefined) tx.effects.observe(healthUpdate.observation)
    })
    return attemptResult
  }

  /**
   * Records only whether the delivery succeeded, as a fallback after an internal error. This may cause a duplicate
   * message, which is better than a lost one.
   */
  #recordStateOnly(delivery: Delivery, outcome: SendOutcome): AttemptResult | undefined {
    const { transactions } = this.#deps
    const nowMs = transactions.nowMs()
    const next: Delivery = outcome.ok
      ? { ...delivery, state: 'delivered', deliveredMs: nowMs }
      : { ...delivery, state: 'queued', dueMs: nowMs + ERROR_PAUSE_MS }
    const result = transactions.run((tx) => tx.rows.updateDelivery(next))
    return result.ok ? { failures: this.#health.failures, pauseMs: 0, isPauseRequested: false } : undefined
  }

  /**
   * Marks the next delivery as undeliverable after its message could not be composed, so that it does not block the
   * queue.
   */
  #deadLetterNext(error: unknown): PreparedDelivery | 'internal-error' {
    const { transactions, onInternalError } = this.#deps
    onInternalError(error, `A message for ${this.#channel} could not be composed.`)
    try {
      const result = transactions.run((tx) => {
        const delivery = tx.rows.findNextDueDelivery(this.#channel, tx.nowMs)
        if (delivery !== undefined)
          moveToDeadLetters(tx, delivery, 'mistake', 'The message could not be composed because of an internal error.')
      })
      return result.ok ? { kind: 'again' } : 'internal-error'
    } catch {
      return 'internal-error'
    }
  }
}

type AttemptResult = {
  /** The number of consecutive failed attempts. */
  readonly failures: number
  readonly pauseMs: number
  /** True if the notification service requested the pause in sending, for example with Retry-After. */
  readonly isPauseRequested: boolean
}

/** Records the result of a delivery attempt. */
function recordDeliveryAttempt(
  tx: AlertTransaction,
  delivery: Delivery,
  outgoing: OutgoingMessage,
  outcome: SendOutcome,
  channel: { readonly failures: number; readonly random: number },
): AttemptResult {
  const { rows, nowMs } = tx
  const attempt = applyAttempt(delivery, outcome, { ...channel, nowMs, messageText: JSON.stringify(outgoing) })
  if (outcome.ok && attempt.delivery.state === 'queued') rows.updateDelivery(attempt.delivery)
  else if (outcome.ok) {
    recordDelivered(tx, attempt.delivery, outgoing, outcome)
    if (outcome.serializedRetryRecipients !== undefined)
      queueRemainingRecipients(tx, attempt.delivery, outgoing, outcome.serializedRetryRecipients, channel.random)
  } else {
    if (outcome.retryAdvice === 'anew' && outgoing.edit !== undefined)
      rows.removeMessage(delivery.channel, outgoing.edit)
    if (outcome.retryAdvice === 'anew' && outgoing.problem !== undefined)
      forgetProblemMessage(tx, delivery.channel, outgoing.problem)
    if (attempt.delivery.state === 'dead') moveToDeadLetters(tx, attempt.delivery, outcome.code, outcome.sentence)
    else {
      rows.updateDelivery(attempt.delivery)
      // Only the first failure is added to the incident's timeline, because three days of retries would flood the
      // timeline.
      if (delivery.attempts === 1) {
        const sentence = `Delivery via ${delivery.channel} failed and will be retried: ${outcome.sentence}`
        addTimelineEntries(tx, outgoing.incidents, [{ kind: 'failed', sentence }])
      }
    }
  }
  return { failures: attempt.failures, pauseMs: attempt.pauseMs, isPauseRequested: attempt.isPauseRequested }
}

function recordDelivered(
  tx: AlertTransaction,
  delivery: Delivery,
  outgoing: OutgoingMessage,
  outcome: Extract<SendOutcome, { ok: true }>,
): void {
  const { rows, setup } = tx
  const { channel } = delivery
  rows.updateDelivery(withoutProgress(delivery))
  const isFinal = isFinalMessage(outgoing, setup.getEditSupport(channel))
  if (outgoing.problem !== undefined) recordProblemSent(tx, channel, outgoing.problem, outcome.ref)
  else if (outgoing.endedProblems !== undefined)
    for (const problem of outgoing.endedProblems) recordProblemSent(tx, channel, problem)
  else storeMessageRef(tx, channel, outgoing, isFinal ? undefined : (outcome.ref ?? outgoing.edit))
  addTimelineEntries(tx, outgoing.incidents, [
    describeDelivery(outgoing, channel, setup.getEditSupport(channel), outcome.note),
  ])
  for (const merged of outgoing.merged) removeAlreadySentIncidents(tx, merged, delivery.id)
  // Update any older message that still shows the alert as firing. Reminders and grouped notifications can leave such
  // messages behind.
  if (isFinal) for (const incident of rows.incidents(outgoing.incidents)) queueMessageEdits(tx, incident, channel)
  reviewNotification(tx, delivery.notification)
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
  if (edit !== undefined && edit !== ref) rows.removeMessage(channel, edit)
  if (ref !== undefined) rows.putMessage(channel, ref, incidents, nowMs)
}

function describeDelivery(
  { edit, update, explanation }: OutgoingMessage,
  channel: string,
  edits: Notifier['edits'],
  note: string | undefined,
): TimelineLine {
  const end = note === undefined ? '.' : `, but only partially: ${note}`
  if (edit !== undefined && (edits !== 'end' || update === true)) {
    const change = edits === 'end' ? 'withdrawn from' : 'updated on'
    return { kind: 'sent', sentence: `The message was ${change} ${channel}${end}` }
  }
  const sentence = `Delivered by ${channel}${end}`
  return explanation === undefined
    ? { kind: 'sent', sentence }
    : { kind: 'sent', sentence: `${sentence} ${explanation}`, isPost: true }
}

/**
 * Queues a new delivery for the remaining recipients after a message reached only some of them. The original delivery
 * is still treated as successful, so it stops escalation. The new delivery uses `update` events, because the original
 * events would be dropped as duplicates.
 */
function queueRemainingRecipients(
  tx: AlertTransaction,
  delivery: Delivery,
  outgoing: OutgoingMessage,
  progress: string,
  random: number,
): void {
  const { rows, nowMs } = tx
  const { id: _, lastError: __, ...baseDelivery } = withoutProgress(delivery)
  const frozen = JSON.stringify({ ...outgoing, merged: [] } satisfies OutgoingMessage)
  const retryDelivery = {
    ...baseDelivery,
    state: 'queued',
    attempts: 0,
    dueMs: nowMs + retryBackoffMs(1, random),
    progress,
    frozen,
  } as const
  rows.insertDelivery(
    retryDelivery,
    rows.incidents(outgoing.incidents).map((incident) => newAlertEvent(incident, 'update', nowMs)),
  )
}

/**
 * Removes the incidents that were just sent from another queued delivery on the same channel, so that they are not sent
 * twice. If that delivery has no incidents left, it is marked as merged.
 */
function removeAlreadySentIncidents(
  tx: AlertTransaction,
  { delivery: id, incidents }: MergedDelivery,
  targetId: number,
): void {
  const { rows } = tx
  const [other] = rows.deliveries([id])
  if (other?.state !== 'queued' || other.progress !== undefined) return
  if (rows.removeDeliveryEvents(id, incidents, targetId) > 0) return
  rows.updateDelivery({ ...other, state: 'merged', deliveredMs: tx.nowMs })
  reviewNotification(tx, other.notification)
}
