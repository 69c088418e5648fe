import type { AlertSeverity, Delivery, Notification } from '../../alert-catalog/types.ts'
import type { ReceiverPolicy } from '../policy.ts'

/** A channel that should receive a message, and its step in the escalation chain. */
export type EscalationTarget = { readonly channel: string; readonly step: number }

/**
 * Returns the channels in the escalation steps `from` through `to`. Each channel appears once, with its earliest step.
 * Channels that are not configured are skipped.
 */
export function listEscalationTargets(
  receiver: ReceiverPolicy,
  from: number,
  to: number,
  isConfigured: (channel: string) => boolean,
): readonly EscalationTarget[] {
  const targets: EscalationTarget[] = []
  for (let step = from; step <= to; step += 1) {
    for (const channel of receiver.chain[step] ?? []) {
      if (isConfigured(channel) && !targets.some((target) => target.channel === channel))
        targets.push({ channel, step })
    }
  }
  return targets
}

/**
 * Returns the highest escalation step to notify immediately. Normally this is the first step. Emergencies are sent to
 * all steps at once, and so are critical alerts if `criticalAllAtOnce` is set. When an alert resolves, all steps up to
 * `reachedStep` are notified, because they were notified when it fired.
 */
export function lastImmediateEscalationStep(
  receiver: ReceiverPolicy,
  severity: AlertSeverity,
  reachedStep: number,
): number {
  const last = receiver.chain.length - 1
  if (severity === 'emergency') return last
  if (severity === 'critical' && receiver.criticalAllAtOnce) return last
  return Math.min(last, Math.max(0, reachedStep))
}

/** Returns the next escalation step that has a configured channel, or undefined if there is none. */
export function nextEscalationStep(
  receiver: ReceiverPolicy | undefined,
  step: number,
  isConfigured: (channel: string) => boolean,
): number | undefined {
  if (receiver === undefined) return undefined
  for (let next = step + 1; next < receiver.chain.length; next += 1) {
    if (receiver.chain[next]?.some(isConfigured)) return next
  }
  return undefined
}

export type EscalationContext = {
  readonly notification: Notification
  /** All deliveries that were created for the notification. */
  readonly deliveries: readonly Delivery[]
  /** The next escalation step, if there is one. */
  readonly nextStep: number | undefined
  /**
   * Reports whether a channel just forwards alerts to Alertmanager. A successful delivery on such a channel does not
   * prove that a user was notified.
   */
  readonly forwardsToWatchdog: (channel: string) => boolean
  /** True if another receiver has already delivered the same events to one of this receiver's channels. */
  readonly isDeliveredElsewhere: boolean
  /**
   * True if escalation must continue because a firing alert is unacknowledged. This applies only to receivers that
   * require an acknowledgement.
   */
  readonly awaitsAcknowledgement: boolean
  /** True if the notification has firing alerts and all of them have been acknowledged. */
  readonly isAcknowledged: boolean
  readonly nowMs: number
}

export type EscalationAction = 'wait' | 'confirmed' | 'next-step' | 'exhausted'

/** Decides whether an open notification should wait, escalate to the next step, or be closed. */
export function nextEscalationAction(context: EscalationContext): EscalationAction {
  const { notification, deliveries, nextStep, forwardsToWatchdog, nowMs } = context
  const isDelivered =
    context.isDeliveredElsewhere ||
    deliveries.some((delivery) => countsAsDelivered(delivery) && !forwardsToWatchdog(delivery.channel))
  if (context.isAcknowledged || (isDelivered && !context.awaitsAcknowledgement)) return 'confirmed'
  if (nextStep === undefined) return isDelivered || deliveries.some(isDeliveryPending) ? 'wait' : 'exhausted'
  if (notification.nextStepMs !== undefined && notification.nextStepMs <= nowMs) return 'next-step'
  const current = deliveries.filter(({ step }) => step === notification.step)
  const isStepUndelivered = current.every(
    ({ state, channel }) => state === 'dead' || (forwardsToWatchdog(channel) && state === 'delivered'),
  )
  return isStepUndelivered && current.some(({ state }) => state === 'dead') ? 'next-step' : 'wait'
}

/**
 * Reports whether a message is treated as delivered. Dropped messages are included. A message is dropped if the other
 * watchdog instance (the peer relay) delivered it, or if it is no longer needed.
 */
export function countsAsDelivered({ state }: Delivery): boolean {
  return state === 'delivered' || state === 'merged' || state === 'dropped'
}

export function isDeliveryPending({ state }: Delivery): boolean {
  return state === 'queued' || state === 'sending'
}
