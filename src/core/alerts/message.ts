import type { AlertEventKind, AlertSeverity, Labels } from '../alert-catalog/types.ts'

/** One alert within a message. All text is plain, and each integration must escape it for its channel. */
export type MessageAlert = {
  readonly incident: number
  readonly fingerprint: string
  /** The event that the message reports for this alert. */
  readonly event: AlertEventKind
  readonly status: 'firing' | 'resolved' | 'notice'
  readonly severity: AlertSeverity
  /** A single line of text. */
  readonly summary: string
  readonly description: string
  readonly labels: Labels
  readonly annotations: Labels
  readonly startsMs: number
  readonly endsMs?: number
  /** The URL of the alert in the web interface, if the base URL is configured. */
  readonly pageUrl?: string
  readonly runbookUrl?: string
  readonly link?: string
  readonly acknowledgedBy?: string
  /** The most recent timeline entries, oldest first. */
  readonly timeline: readonly { readonly atMs: number; readonly sentence: string }[]
  /**
   * The number of other alerts that this alert inhibits. For example, the alert for a dead host inhibits the alerts for
   * its guests and services.
   */
  readonly folded: number
  /**
   * Set if this entry represents a problem (a group of related alerts). `lines` is shown instead of the description,
   * and describes the problem as of `asOfMs`.
   */
  readonly problem?: { readonly lines: readonly string[]; readonly asOfMs: number }
  /** True if the alert is about planned work. The message then shows the work as in progress and omits the severity. */
  readonly planned?: boolean
  /**
   * The alert's state, for channels that track state, such as Alertmanager.
   * - `isMoment`: the alert has already ended, but is sent as firing because the channel would otherwise drop it.
   * - `forMs`: how long the alert keeps firing unless it is resent. It is negative if the alert has expired.
   */
  readonly state?: { readonly isMoment: boolean; readonly forMs: number }
}

/** A message in a channel-independent form. Each integration renders it for its own channel. */
export type Message = {
  /**
   * An idempotency key that stays the same across delivery attempts. It contains only letters, digits and dashes, so it
   * can be used in an email Message-ID.
   */
  readonly key: string
  /** The thread ID, which stays the same for all messages about the same subject. */
  readonly thread: string
  readonly kind: 'alerts' | 'digest' | 'drill' | 'test' | 'report'
  /** The status is `firing` if any of the alerts is firing. */
  readonly status: 'firing' | 'resolved' | 'notice'
  /** The highest severity among the firing alerts, or among all alerts if none is firing. */
  readonly severity: AlertSeverity
  readonly planned?: boolean
  /** True if nobody has to act. The message then arrives without a sound or a mention, if its service can do that. */
  readonly isSilent?: boolean
  /** Set under `ring: when-needed` for a new ring and for the test ring. Reminders and edits do not have it. */
  readonly isNewRing?: true
  /** A short title, such as `pve3 is down`. It omits status and severity, which each channel shows in its own way. */
  readonly title: string
  readonly alerts: readonly MessageAlert[]
  /** Explains the delay if the message is late, for example `Delivered 3 h late: the connection failed.` */
  readonly late?: string
  readonly createdMs: number
  /** The name of this watchdog. */
  readonly sender: string
  /** The IANA time zone for the times in the message. The default is UTC. */
  readonly timeZone?: string
}
