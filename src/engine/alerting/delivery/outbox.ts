import type { Delivery } from '../../../core/alert-catalog/types.ts'
import { afterTry, keptParts, waitMs, withoutParts } from '../../../core/alerts/delivery/outcome.ts'
import { eventOf } from '../../../core/alerts/incidents/incident.ts'
import type { Notifier, SendOutcome } from '../../../ports/notifier.ts'
import { announceUpdate, bury, reviewNotification } from '../grouping/notifications.ts'
import { addLines, type Ledger, type Work } from '../ledger.ts'
import { afterOutcome, type ChannelHealth, UNTRIED } from '../proof/channel-health.ts'
import {
  bringForward,
  type Merged,
  type NotifiedElsewhere,
  type Prepared,
  prepareDelivery,
  type Sent,
} from './prepare.ts'

export type OutboxParts = {
  readonly ledger: Ledger
  readonly elsewhere: NotifiedElsewhere
  readonly random: () => number
  /** An internal error, in words for people; the log has the rest. */
  readonly onInternalError: (error: unknown, sentence: string) => void
}

type ReadyToSend = Extract<Prepared, { readonly kind: 'send' }>

/** After an internal error with one message it is left alone for so long. */
const ERROR_PAUSE_MS = 60_000

/** The durable queue of one channel: what is taken out of it is written down as being sent, and then what came of that. */
export class Outbox {
  readonly #channel: string
  readonly #parts: OutboxParts
  #health: ChannelHealth = UNTRIED
  /** Taken in the transaction that wrote down what came of the one before. */
  #next: ReadyToSend | undefined
  #hurry = false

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

  /** The next message is taken now, whenever it is due. */
  hurry(): void {
    this.#hurry = true
  }

  async take(): Promise<Prepared | 'unwritable' | 'internal-error'> {
    const next = this.#next
    this.#next = undefined
    if (next !== undefined) return next
    try {
      const done = await this.#parts.ledger.together((work) => this.#prepare(work))
      if (!done.ok) return 'unwritable'
      this.#hurry = false
      return done.value
    } catch (error) {
      return this.#putAside(error)
    }
  }

  /** `goOn`: the next message may be taken with it. Undefined where it could not be written. */
  async settle(delivery: Delivery, sent: Sent, outcome: SendOutcome, goOn: boolean): Promise<Settled | undefined> {
    const { ledger, onInternalError } = this.#parts
    try {
      const done = await ledger.together((work) => this.#settle(work, delivery, sent, outcome, goOn))
      return done.ok ? done.value : undefined
    } catch (error) {
      // The next one may be what fails.
      if (goOn) return this.settle(delivery, sent, outcome, false)
      onInternalError(error, `The result of a message to ${this.#channel} could not be recorded.`)
      return this.#noteOnly(delivery, outcome)
    }
  }

  /** It was not sent, or nobody can tell: the next process sends it. */
  giveBack(delivery: Delivery, sent: Sent, progress: string | undefined): void {
    this.#parts.ledger.run((work) => {
      const back: Delivery = { ...delivery, state: 'queued', dueMs: work.nowMs }
      work.rows.updateDelivery(keptParts(back, progress, JSON.stringify(sent)))
    })
  }

  /** What was taken and not sent yet. */
  release(): void {
    const next = this.#next
    this.#next = undefined
    if (next !== undefined) this.giveBack(next.delivery, next.sent, next.delivery.progress)
  }

  #prepare(work: Work): Prepared {
    if (this.#hurry) bringForward(work, this.#channel)
    return prepareDelivery(work, this.#channel, this.#parts.elsewhere)
  }

  #settle(work: Work, delivery: Delivery, sent: Sent, outcome: SendOutcome, goOn: boolean): Settled {
    const context = { failures: this.#health.failures, random: this.#parts.random() }
    const settled = settleDelivery(work, delivery, sent, outcome, context)
    const fared = afterOutcome(this.#channel, this.#health, outcome, { nowMs: work.nowMs, ...settled })
    work.rows.keep('channel', this.#channel, fared.health)
    const next = goOn && settled.pauseMs === 0 ? this.#prepare(work) : undefined
    work.after(() => {
      this.#health = fared.health
      // That there was nothing to send is not kept: something may have been queued since, and whoever did that woke us then.
      this.#next = next?.kind === 'send' ? next : undefined
      if (fared.observation !== undefined) work.effects.observe(fared.observation)
    })
    return settled
  }

  /** Without anything that follows from it: rather a second time than never. */
  #noteOnly(delivery: Delivery, outcome: SendOutcome): Settled | undefined {
    const { ledger } = this.#parts
    const nowMs = ledger.nowMs()
    const next: Delivery = outcome.ok
      ? { ...delivery, state: 'delivered', deliveredMs: nowMs }
      : { ...delivery, state: 'queued', dueMs: nowMs + ERROR_PAUSE_MS }
    const done = ledger.run((work) => work.rows.updateDelivery(next))
    return done.ok ? { failures: this.#health.failures, pauseMs: 0, asked: false } : undefined
  }

  /** A delivery that cannot even be composed must not keep the others waiting. */
  #putAside(error: unknown): Prepared | 'internal-error' {
    const { ledger, onInternalError } = this.#parts
    onInternalError(error, `A message for ${this.#channel} could not be composed.`)
    try {
      const done = ledger.run((work) => {
        const delivery = work.rows.nextDelivery(this.#channel, work.nowMs)
        if (delivery !== undefined)
          bury(work, delivery, 'mistake', 'It could not be composed because of an internal error.')
      })
      return done.ok ? { kind: 'again' } : 'internal-error'
    } catch {
      return 'internal-error'
    }
  }
}

type Settled = {
  /** Tries in a row that have failed now. */
  readonly failures: number
  readonly pauseMs: number
  /** The service itself asked for the pause. */
  readonly asked: boolean
}

/** Writes down what came of a try. */
function settleDelivery(
  work: Work,
  delivery: Delivery,
  sent: Sent,
  outcome: SendOutcome,
  channel: { readonly failures: number; readonly random: number },
): Settled {
  const { rows, nowMs } = work
  const after = afterTry(delivery, outcome, { ...channel, nowMs, sent: JSON.stringify(sent) })
  if (outcome.ok && after.delivery.state === 'queued') rows.updateDelivery(after.delivery)
  else if (outcome.ok) {
    arrived(work, after.delivery, sent, outcome)
    if (outcome.rest !== undefined) keepRest(work, after.delivery, sent, outcome.rest, channel.random)
  } else {
    if (outcome.advice === 'anew' && sent.edit !== undefined) rows.forgetMessage(delivery.channel, sent.edit)
    if (after.delivery.state === 'dead') bury(work, after.delivery, outcome.code, outcome.sentence)
    else {
      rows.updateDelivery(after.delivery)
      // The first failure only: what is tried for three days would fill the story.
      if (delivery.attempts === 1) {
        const sentence = `It could not be delivered by ${delivery.channel} yet: ${outcome.sentence}`
        addLines(work, sent.incidents, [{ kind: 'failed', sentence }])
      }
    }
  }
  return { failures: after.failures, pauseMs: after.pauseMs, asked: after.asked }
}

function arrived(work: Work, delivery: Delivery, sent: Sent, outcome: Extract<SendOutcome, { ok: true }>): void {
  const { rows, setup } = work
  const { channel } = delivery
  rows.updateDelivery(withoutParts(delivery))
  const isDone = isDoneWith(sent, setup.edits(channel))
  remember(work, channel, sent, isDone ? undefined : (outcome.ref ?? sent.edit))
  const note = outcome.note === undefined ? '.' : `, but only in part: ${outcome.note}`
  addLines(work, sent.incidents, [
    { kind: 'sent', sentence: `${howSent(sent, setup.edits(channel))} ${channel}${note}` },
  ])
  for (const merged of sent.merged) merge(work, merged, delivery.id)
  // A reminder, or an alert that came with others, has left an older message that still says that it fires.
  if (isDone) for (const incident of rows.incidents(sent.incidents)) announceUpdate(work, incident, channel)
  reviewNotification(work, delivery.notification)
}

/** Nothing about it will ever have to be changed: it reports the end of all that it shows, or was taken back. */
function isDoneWith({ message, update }: Sent, edits: Notifier['edits']): boolean {
  if (edits === false) return false
  return (edits === 'end' && update === true) || message.alerts.every(({ status }) => status === 'resolved')
}

function remember({ rows, nowMs }: Work, channel: string, { edit, incidents }: Sent, ref: string | undefined): void {
  if (edit !== undefined && edit !== ref) rows.forgetMessage(channel, edit)
  if (ref !== undefined) rows.putMessage(channel, ref, incidents, nowMs)
}

function howSent({ edit, update }: Sent, edits: Notifier['edits']): string {
  if (edit === undefined || (edits === 'end' && update !== true)) return 'Delivered by'
  return edits === 'end' ? 'Its message was withdrawn on' : 'Its message was updated on'
}

/**
 * Some of those behind the channel have it, which is enough for the chain; the others get a delivery of their own. Its
 * events are updates, since the channel has the keys of all others already.
 */
function keepRest(work: Work, delivery: Delivery, sent: Sent, progress: string, random: number): void {
  const { rows, nowMs } = work
  const { id: _, lastError: __, ...made } = withoutParts(delivery)
  const frozen = JSON.stringify({ ...sent, merged: [] } satisfies Sent)
  const rest = { ...made, state: 'queued', attempts: 0, dueMs: nowMs + waitMs(1, random), progress, frozen } as const
  rows.insertDelivery(
    rest,
    rows.incidents(sent.incidents).map((incident) => eventOf(incident, 'update', nowMs)),
  )
}

/** Another delivery of the channel whose incidents were sent with this one. */
function merge(work: Work, { delivery: id, incidents }: Merged, into: number): void {
  const { rows } = work
  const [other] = rows.deliveries([id])
  if (other?.state !== 'queued' || other.progress !== undefined) return
  if (rows.removeDeliveryEvents(id, incidents, into) > 0) return
  rows.updateDelivery({ ...other, state: 'merged', deliveredMs: work.nowMs })
  reviewNotification(work, other.notification)
}
