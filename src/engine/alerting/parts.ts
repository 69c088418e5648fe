import type { Incident } from '../../core/alert-catalog/types.ts'
import type { Speaker } from '../../core/alerts/delivery/compose.ts'
import type { AlertPolicy, ChannelPolicy, ReceiverPolicy } from '../../core/alerts/policy.ts'
import { type Routing, routingOf } from '../../core/alerts/routing/routing.ts'
import type { AlertStore } from '../../ports/alert-store.ts'
import type { HeartbeatOutStatus, HeartbeatsIn } from '../../ports/alerting.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Notifier } from '../../ports/notifier.ts'
import type { RelayPeer } from '../../ports/relay-peer.ts'

/**
 * What the alert path notices about itself, for the core to make alerts of: that something begins, and that it is over.
 * `dead-letter` comes at most once an hour for a channel; `dead-letter-gone` when none of it is left.
 */
export const ALERT_OBSERVATIONS = [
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
export type AlertObservation = {
  readonly code: (typeof ALERT_OBSERVATIONS)[number]
  readonly sentence: string
  /** Of those about a channel. */
  readonly channel?: string
}

export type DrillSettings = {
  readonly everyMs: number
  /** The minute of the local day at which it is due; any where missing. */
  readonly atMinute?: number
}

export type LogLevel = 'info' | 'warn' | 'error'

export type AlertPathParts = {
  readonly clock: Clock
  readonly store: AlertStore
  readonly policy: AlertPolicy
  /** One for each channel of the policy, by name. */
  readonly channels: readonly Notifier[]
  /** Minutes since local midnight, from 0 to 1439; UTC where the zone is missing. */
  readonly minuteOfDay: (wallMs: number, timeZone: string | undefined) => number
  /** From 0 up to 1. */
  readonly random: () => number
  readonly sender: string
  readonly timeZone?: string
  /** The other relay. */
  readonly peer?: RelayPeer
  readonly heartbeatsIn?: HeartbeatsIn
  readonly heartbeatsOut?: () => readonly HeartbeatOutStatus[]
  readonly drill?: DrillSettings
  /** False for an incident of which another instance reminds people now. */
  readonly reminds?: (incident: Incident) => boolean
  readonly onObserved: (observation: AlertObservation) => void
  readonly log: (level: LogLevel, sentence: string) => void
}

/** What a reload may change. */
export type Reconfigured = Pick<AlertPathParts, 'policy' | 'channels'> &
  Partial<Pick<AlertPathParts, 'sender' | 'timeZone' | 'peer' | 'drill' | 'heartbeatsIn' | 'heartbeatsOut'>>

/** The configuration in force, ready to be asked. */
export type Setup = {
  readonly policy: AlertPolicy
  readonly routing: Routing
  readonly speaker: Speaker
  readonly relayWaitMs: number
  readonly reminds: AlertPathParts['reminds']
  readonly receiver: (name: string) => ReceiverPolicy | undefined
  readonly channel: (name: string) => ChannelPolicy | undefined
  readonly notifier: (name: string) => Notifier | undefined
  /** It is configured and can be sent to. */
  readonly isThere: (channel: string) => boolean
  readonly loops: (channel: string) => boolean
  readonly edits: (channel: string) => Notifier['edits']
  /** It keeps alerts as states, and forgets what it is not sent again. */
  readonly keepsStates: (channel: string) => boolean
  /** Of the local day in which the quiet hours are meant. */
  readonly quietMinute: (nowMs: number) => number
}

export function setupOf(
  parts: Pick<AlertPathParts, 'policy' | 'channels' | 'minuteOfDay' | 'sender' | 'timeZone' | 'peer' | 'reminds'>,
): Setup {
  const { policy, minuteOfDay, sender, timeZone } = parts
  const receivers = new Map(policy.receivers.map((receiver) => [receiver.name, receiver]))
  const channels = new Map(policy.channels.map((channel) => [channel.name, channel]))
  const notifiers = new Map(
    parts.channels.filter(({ name }) => channels.has(name)).map((notifier) => [notifier.name, notifier]),
  )
  return {
    policy,
    routing: routingOf(policy),
    reminds: parts.reminds,
    speaker: {
      sender,
      timeZone,
      runbookUrl: policy.runbookUrl,
      pageUrl: policy.pageUrl,
    },
    relayWaitMs: parts.peer === undefined ? 0 : (policy.relayWaitMs ?? 0),
    receiver: (name) => receivers.get(name),
    channel: (name) => channels.get(name),
    notifier: (name) => notifiers.get(name),
    isThere: (name) => notifiers.has(name),
    loops: (name) => channels.get(name)?.loops === true,
    edits: (name) => notifiers.get(name)?.edits ?? false,
    keepsStates: (name) => notifiers.get(name)?.servers !== undefined,
    quietMinute: (nowMs) => minuteOfDay(nowMs, policy.quietHours?.timeZone ?? timeZone),
  }
}
