import type { Incident } from '../../core/alert-catalog/types.ts'
import type { SenderInfo } from '../../core/alerts/delivery/compose.ts'
import type { EventSubject } from '../../core/alerts/event-subject.ts'
import { type AlertPolicy, type ChannelPolicy, isHumanFacing, type ReceiverPolicy } from '../../core/alerts/policy.ts'
import { compileRouting, type Routing } from '../../core/alerts/routing/routing.ts'
import type { ProblemContext } from '../../core/problems/grouping/types.ts'
import type { AlertStore } from '../../ports/alert-store.ts'
import type { HeartbeatReceiver, OutgoingHeartbeatStatus } from '../../ports/alerting.ts'
import type { Clock } from '../../ports/clock.ts'
import type { GuestRemedies } from '../../ports/guest-orders.ts'
import type { Notifier } from '../../ports/notifier.ts'
import type { RelayPeer } from '../../ports/relay-peer.ts'

/**
 * The alert pipeline reports its own failures and recoveries with these codes, which the core turns into alerts.
 * - `dead-letter`: a message could not be delivered. This is reported at most once an hour per channel.
 * - `dead-letter-gone`: the channel has no undelivered messages left.
 */
export const ALERT_OBSERVATION_CODES = [
  'channel-failing',
  'channel-works',
  'dead-letter',
  'dead-letter-gone',
  'uplink-down',
  'uplink-back',
  'drill-failed',
  'drill-passed',
  'alert-path-mistake',
] as const
export type AlertingObservation = {
  readonly code: (typeof ALERT_OBSERVATION_CODES)[number]
  readonly sentence: string
  /** The affected channel, if the observation concerns one. */
  readonly channel?: string
}

export type DrillSettings = {
  readonly everyMs: number
  /**
   * The local time of day, in minutes since midnight, at which the scheduled delivery test runs. If it is undefined,
   * the test can run at any time.
   */
  readonly atMinute?: number
}

export type LogLevel = 'info' | 'warn' | 'error'

export type AlertPathDeps = {
  readonly clock: Clock
  readonly store: AlertStore
  readonly policy: AlertPolicy
  /** One notifier for each channel of the policy, matched by name. */
  readonly channels: readonly Notifier[]
  /** Returns the minutes since local midnight, from 0 to 1439. Uses UTC if `timeZone` is undefined. */
  readonly minuteOfDay: (wallMs: number, timeZone: string | undefined) => number
  /** Returns a random number in the range [0, 1). */
  readonly random: () => number
  readonly sender: string
  readonly timeZone?: string
  /** The client for the other watchdog instance that relays the same alerts. */
  readonly peer?: RelayPeer
  readonly heartbeatsIn?: HeartbeatReceiver
  readonly heartbeatsOut?: () => readonly OutgoingHeartbeatStatus[]
  readonly drill?: DrillSettings
  /** Returns false if another instance is currently responsible for the incident's reminders. */
  readonly shouldRemind?: (incident: Incident) => boolean
  /**
   * Returns the current state of the site, which is used to group alerts with a common cause into problems. If this
   * function is not set, alerts are not grouped into problems.
   */
  readonly site?: () => ProblemContext
  /** Only the leader of a pair offers buttons and listens for them. */
  readonly isLeader?: () => boolean
  readonly remedies?: () => GuestRemedies | undefined
  /** Reports whether a channel's name cannot be resolved. Its failures then say nothing about the internet uplink. */
  readonly lacksAddress?: (channel: string) => boolean
  /** Is called when a channel has accepted a test ring. */
  readonly onTestRing?: (channel: string) => void
  /** Is called with a sentence for the event history when an operator's order has been committed. */
  readonly onOrder?: (sentence: string, subject?: EventSubject) => void
  readonly onObservation: (observation: AlertingObservation) => void
  readonly log: (level: LogLevel, sentence: string) => void
}

/** The settings that a reload may change. */
export type ReloadableAlertDeps = Pick<AlertPathDeps, 'policy' | 'channels'> &
  Partial<Pick<AlertPathDeps, 'sender' | 'timeZone' | 'peer' | 'drill' | 'heartbeatsIn' | 'heartbeatsOut'>>

/** The current alerting configuration, indexed for lookups. */
export type AlertingSetup = {
  readonly policy: AlertPolicy
  readonly routing: Routing
  readonly senderInfo: SenderInfo
  readonly relayWaitMs: number
  readonly shouldRemind: AlertPathDeps['shouldRemind']
  readonly site: AlertPathDeps['site']
  /**
   * Reports whether a channel is read by humans. Such channels receive one message per problem (a group of alerts with
   * a common cause) instead of individual alerts.
   */
  readonly isHumanFacing: (channel: string) => boolean
  readonly receiver: (name: string) => ReceiverPolicy | undefined
  readonly channel: (name: string) => ChannelPolicy | undefined
  readonly notifier: (name: string) => Notifier | undefined
  /** Reports whether a channel is configured and has a notifier. */
  readonly isPresent: (channel: string) => boolean
  readonly forwardsToWatchdog: (channel: string) => boolean
  readonly getEditSupport: (channel: string) => Notifier['edits']
  /** Reports whether a channel expires alerts unless they are resent, as Alertmanager does. */
  readonly requiresResend: (channel: string) => boolean
  /** Returns the minutes since midnight in the time zone that is configured for quiet hours. */
  readonly getQuietHoursMinuteOfDay: (nowMs: number) => number
}

export function buildAlertingSetup(
  deps: Pick<
    AlertPathDeps,
    'policy' | 'channels' | 'minuteOfDay' | 'sender' | 'timeZone' | 'peer' | 'shouldRemind' | 'site'
  >,
): AlertingSetup {
  const { policy, minuteOfDay, sender, timeZone } = deps
  const receivers = new Map(policy.receivers.map((receiver) => [receiver.name, receiver]))
  const channels = new Map(policy.channels.map((channel) => [channel.name, channel]))
  const notifiers = new Map(
    deps.channels.filter(({ name }) => channels.has(name)).map((notifier) => [notifier.name, notifier]),
  )
  return {
    policy,
    routing: compileRouting(policy),
    shouldRemind: deps.shouldRemind,
    site: deps.site,
    isHumanFacing: (name) => isHumanFacing(notifiers.get(name)?.type ?? '', channels.get(name)?.sends),
    senderInfo: {
      sender,
      timeZone,
      runbookUrl: policy.runbookUrl,
      pageUrl: policy.pageUrl,
    },
    relayWaitMs: deps.peer === undefined ? 0 : (policy.relayWaitMs ?? 0),
    receiver: (name) => receivers.get(name),
    channel: (name) => channels.get(name),
    notifier: (name) => notifiers.get(name),
    isPresent: (name) => notifiers.has(name),
    forwardsToWatchdog: (name) => channels.get(name)?.forwardsToWatchdog === true,
    getEditSupport: (name) => notifiers.get(name)?.edits ?? false,
    requiresResend: (name) => notifiers.get(name)?.servers !== undefined,
    getQuietHoursMinuteOfDay: (nowMs) => minuteOfDay(nowMs, policy.quietHours?.timeZone ?? timeZone),
  }
}
