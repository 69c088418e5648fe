import type { AlertSeverity } from '../alert-catalog/types.ts'

/** The part of the configuration that alerting decisions depend on. It contains no secrets. */
export type AlertPolicy = {
  /** All channels, in the order of the configuration file. */
  readonly channels: readonly ChannelPolicy[]
  readonly receivers: readonly ReceiverPolicy[]
  /**
   * The routes, in order. The first match applies, and matching continues if it has `goOn` set. The last route matches
   * everything.
   */
  readonly routes: readonly RoutePolicy[]
  readonly inhibitions: readonly InhibitionPolicy[]
  readonly groupWaitMs: number
  /** The labels by which a receiver's alerts are grouped. */
  readonly groupBy: readonly string[]
  /** The interval between reminders, or 0 to disable them. */
  readonly remindEveryMs: number
  /** A message that is still undelivered after this time becomes a dead letter. */
  readonly expireAfterMs: number
  readonly quietHours?: QuietHours
  /**
   * How long this watchdog waits for the primary one to deliver a message, if two watchdogs relay the same alerts. It
   * is 0 on the primary, and undefined if there is only one.
   */
  readonly relayWaitMs?: number
  /** The names of the built-in alerts that are disabled. */
  readonly disabled: readonly string[]
  /** The URL of the user's copy of the runbook. */
  readonly runbookUrl?: string
  /** The base URL of the web interface, without a trailing slash. */
  readonly pageUrl?: string
}

export type ChannelPolicy = {
  readonly name: string
  readonly type: string
  /** True if the channel works without the site's uplink. */
  readonly local: boolean
  /**
   * True if the channel forwards to an Alertmanager that sends the alerts back, and so does not reach a person itself.
   */
  readonly loopsBack: boolean
  readonly rate: RateLimit
}

/** A rate limit that allows `burst` messages at once, and then one every `refillMs`. */
export type RateLimit = { readonly burst: number; readonly refillMs: number }

export type ReceiverPolicy = {
  readonly name: string
  /** The escalation steps. The channels of a step are notified together, and the next step follows after a timeout. */
  readonly chain: readonly (readonly string[])[]
  readonly escalateAfterMs: number
  /** If true, critical alerts go to all steps at once. */
  readonly criticalAllAtOnce: boolean
  /** Whether escalation stops when a channel accepts the message or only when a person acknowledges it. */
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
 * While an incident that matches `source` is firing, it inhibits those that match `target` and have the same subject.
 */
export type InhibitionPolicy = {
  readonly source: readonly string[]
  readonly target: readonly string[]
  /**
   * The labels to compare, written as `LABEL` or `SOURCE_LABEL=TARGET_LABEL`. The rule applies if any one pair is
   * equal.
   */
  readonly equal: readonly string[]
  /** If set, a silenced source alert does not inhibit other alerts. */
  readonly unlessSilenced?: true
}

/** Quiet hours in minutes since local midnight. `fromMinute` is greater than `toMinute` if they span midnight. */
export type QuietHours = { readonly fromMinute: number; readonly toMinute: number; readonly timeZone?: string }
