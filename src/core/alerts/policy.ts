import type { AlertSeverity } from '../alert-catalog/types.ts'

/** The placeholder channel name that is used if no channel is configured. */
export const NO_CHANNEL = 'none'

/** The part of the configuration that alerting decisions depend on. It contains no secrets. */
export type AlertPolicy = {
  /** All channels, in the order of the configuration file. */
  readonly channels: readonly ChannelPolicy[]
  readonly receivers: readonly ReceiverPolicy[]
  /**
   * The routes, in order. An alert takes the first route that matches. If that route has `goOn` set, matching continues
   * with the next route. The last route matches every alert.
   */
  readonly routes: readonly RoutePolicy[]
  readonly inhibitions: readonly InhibitionPolicy[]
  readonly groupWaitMs: number
  /** The labels by which a receiver's alerts are grouped. */
  readonly groupBy: readonly string[]
  /** The interval between reminders, or 0 to disable them. */
  readonly remindEveryMs: number
  /** If the owner has set the interval, `info` alerts of checks get reminders too, and no reminders thin out. */
  readonly isRemindEverySet?: boolean
  /** How long to keep trying to deliver a message before marking it as a dead letter (undeliverable). */
  readonly expireAfterMs: number
  readonly quietHours?: QuietHours
  /** Whether a problem rings only if it needs the owner. Otherwise, it rings if one of its alerts is critical. */
  readonly ringsWhenNeeded?: boolean
  /**
   * How long the secondary watchdog delays a relayed alert, so that the primary can deliver it first. The value is 0 on
   * the primary, and undefined if there is only one watchdog.
   */
  readonly relayWaitMs?: number
  /** The names of the built-in alerts that are disabled. */
  readonly disabled: readonly string[]
  /** The URL of the user's copy of the runbook. */
  readonly runbookUrl?: string
  /** The base URL of the web interface, without a trailing slash. */
  readonly pageUrl?: string
}

/** The mode limits what the buttons of a channel may do. `repair` includes `acknowledge`. */
export type ButtonMode = 'acknowledge' | 'repair'

/** A webhook or a command gets either each alert, which is the default, or the posts that a person gets. */
export type SendMode = 'alerts' | 'problems'

/** Reports whether a channel gets the posts for people. The other channels feed a program, and get each alert. */
export function isHumanFacing(type: string, sends: SendMode | undefined): boolean {
  if (type === 'webhook' || type === 'command') return sends === 'problems'
  return type !== 'alertmanager'
}

export type ChannelPolicy = {
  readonly name: string
  readonly type: string
  /** True if the channel works without an internet connection. */
  readonly local: boolean
  /**
   * True if the channel forwards to an Alertmanager that sends the alerts back to the watchdog. Such a channel does not
   * notify a user by itself.
   */
  readonly forwardsToWatchdog: boolean
  /** How to let a ring through "Do Not Disturb". Undefined if the channel must not get a test ring. */
  readonly ringAdvice?: string
  readonly buttons?: ButtonMode
  readonly sends?: SendMode
  readonly rate: RateLimit
}

/** A rate limit that allows `burst` messages at once, and then one every `refillMs`. */
export type RateLimit = { readonly burst: number; readonly refillMs: number }

export type ReceiverPolicy = {
  readonly name: string
  /**
   * The escalation steps, each a list of channels that are notified together. The next step follows after
   * `escalateAfterMs`.
   */
  readonly chain: readonly (readonly string[])[]
  readonly escalateAfterMs: number
  /** If true, a critical alert is sent to the channels of all escalation steps at once. */
  readonly criticalAllAtOnce: boolean
  /**
   * When escalation stops:
   * - `delivered`: when a channel accepts the message.
   * - `acknowledged`: when a user acknowledges the alert.
   */
  readonly until: 'delivered' | 'acknowledged'
}

export type RoutePolicy = {
  /**
   * Matchers in Alertmanager syntax (`=`, `!=`, `=~`, `!~`), all of which must match. An empty list matches everything.
   */
  readonly matchers: readonly string[]
  readonly severities: readonly AlertSeverity[]
  readonly receivers: readonly string[]
  readonly goOn: boolean
}

/**
 * An inhibition rule. A firing incident that matches `source` inhibits the incidents that match `target`. `equal` lists
 * the labels on which the two incidents are compared.
 */
export type InhibitionPolicy = {
  readonly source: readonly string[]
  readonly target: readonly string[]
  /**
   * The labels to compare between the source and target alerts, each written as `LABEL` or `SOURCE_LABEL=TARGET_LABEL`.
   * The rule applies if the values are equal for at least one entry.
   */
  readonly equal: readonly string[]
  /** If set, a silenced source alert does not inhibit other alerts. */
  readonly unlessSilenced?: true
}

/** Quiet hours in minutes since local midnight. `fromMinute` is greater than `toMinute` if they span midnight. */
export type QuietHours = { readonly fromMinute: number; readonly toMinute: number; readonly timeZone?: string }
