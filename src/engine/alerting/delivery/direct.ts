import type { AlertEventKind, AlertUpdate, InboxItem, Incident } from '../../../core/alert-catalog/types.ts'
import { fallbackAlertmanagerState, withRoutingLabels } from '../../../core/alerts/delivery/alertmanager-state.ts'
import { buildThreadId, composeAlertMessage } from '../../../core/alerts/delivery/compose.ts'
import {
  lastImmediateEscalationStep,
  listEscalationTargets,
  nextEscalationStep,
} from '../../../core/alerts/delivery/escalation.ts'
import { retryBackoffMs } from '../../../core/alerts/delivery/outcome.ts'
import { newIncident } from '../../../core/alerts/incidents/incident.ts'
import type { ReceiverPolicy } from '../../../core/alerts/policy.ts'
import { isDeferredByQuietHours, selectReceivers } from '../../../core/alerts/routing/routing.ts'
import { markNewRing } from '../../../core/problems/posting/ring-modes.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Message, ReadBackResult, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import type { AlertingSetup, LogLevel } from '../deps.ts'

/**
 * A job that bypasses a channel's persistent queue. Direct jobs are used for test messages and for alerts that could
 * not be stored.
 */
export type DirectJob = {
  /** The earliest time to run the job, on the monotonic clock. */
  readonly notBeforeMs: number
  readonly run: (sender: DirectSender) => Promise<void>
  /** Called if the worker stops before the job has run, or if `run` throws. */
  readonly cancel: () => void
}

export type DirectSender = {
  readonly send: (request: SendRequest) => Promise<SendOutcome>
  /** Undefined if the channel does not support reading messages back. */
  readonly readBack: ((ref: string) => Promise<ReadBackResult>) | undefined
}

export type DirectDeliveryDeps = {
  readonly clock: Clock
  readonly setup: () => AlertingSetup
  readonly random: () => number
  readonly log: (level: LogLevel, sentence: string) => void
  /** Queues a job for a channel. Returns false if the channel's queue is full. */
  readonly queueJob: (channel: string, job: DirectJob) => boolean
  /** Reports whether the store works, so that the regular delivery can take over. */
  readonly canStore: () => boolean
}

/** After this many attempts, the backoff stops growing, and only an alert that has no other way out is tried again. */
const MAX_ATTEMPTS = 6
const MAX_TRACKED_DELIVERIES = 2_000

/** Identifies an alert event that has no incident ID yet. All fields are derived from the incoming alert. */
export type AlertEventIdentity = Pick<Incident, 'fingerprint' | 'startsMs'> & { readonly kind: AlertEventKind }

type DirectDeliveryState = 'waiting' | 'sent' | 'left'

type Delivery = {
  readonly channel: string
  readonly event: AlertEventIdentity
  readonly message: Message
  /** Called after each failed attempt. */
  readonly onFailure: () => void
}

/**
 * Sends the watchdog's own alerts from memory while the store is not writable. It remembers what it sent, so that the
 * regular delivery does not repeat the message once the store recovers.
 */
export class DirectDelivery {
  readonly #deps: DirectDeliveryDeps
  /** The state of each direct delivery, keyed by channel and event. */
  readonly #states = new Map<string, DirectDeliveryState>()

  constructor(deps: DirectDeliveryDeps) {
    this.#deps = deps
  }

  report(incoming: readonly InboxItem[]): void {
    for (const update of incoming) if (update.kind === 'alert' && !update.isWorse) this.#report(update)
  }

  /**
   * Reports whether an event was already sent to a channel from memory. Call this before sending the event from the
   * store. If the in-memory copy has not been sent yet, this call cancels it, and the caller must send the event.
   */
  wasSent(channel: string, event: AlertEventIdentity): boolean {
    if (this.#states.size === 0) return false
    const id = directDeliveryKey(channel, event)
    const state = this.#states.get(id)
    if (state === 'waiting') this.#states.set(id, 'left')
    return state === 'sent'
  }

  #report(update: AlertUpdate): void {
    const { setup, clock } = this.#deps
    const currentSetup = setup()
    const { policy, routing } = currentSetup
    if (update.source === 'own' && policy.disabled.includes(update.labels.alertname ?? '')) return
    const wallMs = clock.now().wallMs
    // During quiet hours the alert is not sent from memory. It is stored once the database is writable again, and sent
    // when quiet hours end.
    if (isDeferredByQuietHours(policy.quietHours, update.severity, currentSetup.getQuietHoursMinuteOfDay(wallMs)))
      return
    const wasNotified = (channel: string) =>
      update.status === 'resolved' && this.#states.has(directDeliveryKey(channel, { ...update, kind: 'firing' }))
    for (const name of selectReceivers(routing, update)) {
      const receiver = currentSetup.receiver(name)
      if (receiver === undefined) continue
      const reachedStep = receiver.chain.findLastIndex((channels) => channels.some(wasNotified))
      this.#notifySteps(update, receiver, lastImmediateEscalationStep(receiver, update.severity, reachedStep))
    }
  }

  /** Sends an alert to a chain's steps up to `lastStep`, and to the next one if none of their channels delivers it. */
  #notifySteps(update: AlertUpdate, receiver: ReceiverPolicy, lastStep: number): void {
    const { clock } = this.#deps
    const setup = this.#deps.setup()
    const { wallMs, monoMs } = clock.now()
    const event = { fingerprint: update.fingerprint, startsMs: update.startsMs, kind: update.status }
    const targets = listEscalationTargets(receiver, 0, lastStep, setup.isPresent)
    const nextStep = nextEscalationStep(receiver, lastStep, setup.isPresent)
    const getState = (channel: string) => this.#states.get(directDeliveryKey(channel, event))
    const onFailure = () => {
      if (nextStep === undefined || targets.some(({ channel }) => getState(channel) === 'sent')) return
      const isOverdue = clock.now().monoMs - monoMs >= receiver.escalateAfterMs
      const isTrying = receiver.chain[lastStep]?.some((channel) => getState(channel) === 'waiting')
      if (isOverdue || !isTrying) this.#notifySteps(update, receiver, nextStep)
    }
    for (const { channel } of targets) {
      const composed = composeDirectMessage(update, setup, wallMs, setup.requiresResend(channel))
      const message = markNewRing(setup.policy, composed, update.source === 'own')
      this.#enqueue({ channel, event, message, onFailure }, 1, 0)
    }
  }

  #enqueue(delivery: Delivery, attempt: number, delayMs: number): void {
    const { channel, event, message } = delivery
    const id = directDeliveryKey(channel, event)
    if (attempt === 1 && this.#states.has(id)) return
    this.#recordState(id, 'waiting')
    const isQueued = this.#deps.queueJob(channel, {
      notBeforeMs: this.#deps.clock.now().monoMs + delayMs,
      run: (sender) => this.#send(delivery, attempt, sender),
      cancel: () => undefined,
    })
    if (isQueued) return
    this.#states.delete(id)
    this.#deps.log(
      'error',
      `${message.title}: the message could not be stored, and could not be delivered via ${channel}.`,
    )
  }

  async #send(delivery: Delivery, attempt: number, sender: DirectSender): Promise<void> {
    const { channel, event, message } = delivery
    const id = directDeliveryKey(channel, event)
    if (this.#states.get(id) !== 'waiting') return
    // A late retry must not arrive after the all-clear.
    if (
      attempt > 1 &&
      event.kind === 'firing' &&
      this.#states.has(directDeliveryKey(channel, { ...event, kind: 'resolved' }))
    )
      return this.#recordState(id, 'left')
    const outcome = await sender.send({ message, isPlainText: attempt > 1 && attempt % 2 === 0 })
    if (outcome.ok) return this.#recordState(id, 'sent')
    if (this.#states.get(id) !== 'waiting') return
    const mayRetry = attempt < MAX_ATTEMPTS || (event.kind === 'firing' && !this.#deps.canStore())
    if (outcome.retryAdvice === 'never' || !mayRetry) {
      this.#recordState(id, 'left')
      this.#deps.log(
        'error',
        `${message.title}: the message could not be delivered via ${channel}: ${outcome.sentence}`,
      )
    } else {
      const delayMs = retryBackoffMs(Math.min(attempt, MAX_ATTEMPTS - 1), this.#deps.random(), outcome.retryAfterMs)
      this.#enqueue(delivery, attempt + 1, delayMs)
    }
    if (!this.#deps.canStore()) delivery.onFailure()
  }

  #recordState(id: string, state: DirectDeliveryState): void {
    this.#states.delete(id)
    this.#states.set(id, state)
    for (const oldest of this.#states.keys()) {
      if (this.#states.size <= MAX_TRACKED_DELIVERIES) break
      this.#states.delete(oldest)
    }
  }
}

function composeDirectMessage(
  update: AlertUpdate,
  { senderInfo }: AlertingSetup,
  wallMs: number,
  isStatefulChannel: boolean,
): Message {
  const { endsMs } = update
  const incident: Incident = {
    ...newIncident(update, update.status, wallMs),
    endsMs,
    id: 0,
  }
  const state = isStatefulChannel ? fallbackAlertmanagerState(update.status) : undefined
  const outgoingIncident = isStatefulChannel ? withRoutingLabels(incident) : incident
  const message = composeAlertMessage(
    { id: 0, createdMs: wallMs, digest: false },
    [{ incident: outgoingIncident, event: update.status, timeline: [], inhibitedCount: 0, state }],
    { thread: buildThreadId(incident), delayNotice: undefined },
    senderInfo,
  )
  return { ...message, key: `m-${update.fingerprint}-${update.status}-${Math.round(update.startsMs).toString(36)}` }
}

/** Builds a key without the incident ID, because the incident has not been stored yet. */
function directDeliveryKey(channel: string, { fingerprint, kind, startsMs }: AlertEventIdentity): string {
  return JSON.stringify([channel, fingerprint, kind, startsMs])
}
