import type { AlertText } from './text.ts'

/** The severities in ascending order. An `emergency` goes to all receivers immediately, even during quiet hours. */
export const ALERT_SEVERITIES = ['info', 'warning', 'critical', 'emergency'] as const
export type AlertSeverity = (typeof ALERT_SEVERITIES)[number]

export type Labels = Readonly<Record<string, string>>

/**
 * The sources of alerts. `own` is for built-in alerts and `deadman` for heartbeat monitoring. `alertmanager`, `proxmox`
 * and `generic` alerts arrive by webhook.
 */
export const ALERT_SOURCES = ['own', 'alertmanager', 'proxmox', 'generic', 'deadman', 'drill', 'test'] as const
export type AlertSource = (typeof ALERT_SOURCES)[number]

/**
 * A status update for one alert. All alert sources use this format. The watchdog stores the update in its inbox before
 * responding to the sender. Timestamps are wall-clock milliseconds, because they are exchanged with other machines.
 */
export type AlertUpdate = {
  readonly kind: 'alert'
  readonly source: AlertSource
  /** The status of the alert. A `notice` is a one-time event that is reported once and never resolves. */
  readonly status: 'firing' | 'resolved' | 'notice'
  /** A hash of the labels as 16 hex digits, computed as Prometheus does. See `computeFingerprint`. */
  readonly fingerprint: string
  /** The labels always include `alertname`, and include `severity` if the source provided one. */
  readonly labels: Labels
  /** Messages show `summary`, `description` and `runbook_url`. Other annotations are only stored. */
  readonly annotations: Labels
  /** The parts of a built-in alert's `description`, unless that is a plain finding. */
  readonly text?: AlertText
  readonly severity: AlertSeverity
  readonly startsMs: number
  /** The end time, which is set only if the status is `resolved`. */
  readonly endsMs?: number
  /** The URL of a page about the alert, if the source provided one. */
  readonly link?: string
  /** Set if a built-in alert that is already firing has become worse, although its severity is the same. */
  readonly isWorse?: true
  /** Any unknown fields of the source's payload, stored unchanged. */
  readonly extra?: Readonly<Record<string, unknown>>
}

/**
 * A note about a host or device. It is added to the timeline of each active built-in alert for that host or device. It
 * is never sent as a separate message.
 */
export type AlertNote = {
  readonly kind: 'note'
  readonly host?: string
  readonly device?: string
  readonly code: string
  readonly sentence: string
  readonly atMs: number
}

/** An alert update or note that has been received and is waiting to be processed. */
export type InboxItem = AlertUpdate | AlertNote

/** One occurrence of an alert, from firing to resolution. Incidents are stored on disk and loaded on demand. */
export type Incident = {
  readonly id: number
  readonly fingerprint: string
  readonly source: AlertSource
  readonly status: 'firing' | 'resolved' | 'notice'
  readonly severity: AlertSeverity
  readonly labels: Labels
  readonly annotations: Labels
  readonly text?: AlertText
  readonly link?: string
  readonly extra?: Readonly<Record<string, unknown>>
  readonly startsMs: number
  readonly endsMs?: number
  /** The time of the last update. */
  readonly updatedMs: number
  readonly acknowledged?: { readonly by: string; readonly atMs: number; readonly comment: string }
  /** Set while notifications are suppressed. `id` identifies the silence or the inhibiting incident. */
  readonly muted?: {
    readonly by: 'silence' | 'inhibition'
    readonly id: number
    readonly sinceMs: number
    /** Set if the silence is an ignore rule. The alert then still blocks updates. */
    readonly ignored?: true
  }
  /**
   * Whether a notification was ever queued for the incident. If not, its resolution does not need to be sent either.
   */
  readonly told: boolean
  /** The time of the next reminder, which is sent if the incident is still firing. */
  readonly remindAtMs?: number
}

/** A `filed` entry says how the watchdog has sorted the alert, which no message repeats. */
export type TimelineKind =
  | 'fired'
  | 'changed'
  | 'escalated'
  | 'note'
  | 'filed'
  | 'muted'
  | 'unmuted'
  | 'acknowledged'
  | 'sent'
  | 'failed'
  | 'resolved'
export type TimelineEntry = {
  readonly incident: number
  readonly atMs: number
  readonly kind: TimelineKind
  readonly sentence: string
  /** Set on a `sent` entry that reports a post to a person, and says why it was as loud as it was. */
  readonly isPost?: true
}

/** A silence suppresses notifications for alerts with matching labels until `endsMs`. The alerts are still recorded. */
export type Silence = {
  readonly id: number
  /** An alert is silenced only if all matchers match. */
  readonly matchers: readonly string[]
  readonly startsMs: number
  readonly endsMs: number
  readonly by: string
  readonly comment: string
  /** Set for an ignore rule, which has no end, and does not let an update pass its alert. */
  readonly isIgnoreRule?: true
  /** The risk that an ignore rule accepts. Such a rule has no matchers. */
  readonly risk?: AcceptedRisk
  /** The problem that is silenced. Such a silence has no matchers. */
  readonly problem?: SilencedProblem
}

/** The scope of a silence on a problem. It holds no row IDs, because the instances of a pair share it. */
export type SilencedProblem = {
  readonly title: string
  readonly causeId: string
  /** The problem's severity when it was silenced. */
  readonly severity: AlertSeverity
  /** The fingerprints of the alerts that are covered for the whole time. */
  readonly subjects: readonly string[]
  /** The fingerprints of the alerts that are covered while the cause lasts. */
  readonly consequences: readonly string[]
  /** The host whose failure is covered for the whole time, whichever alert reports it. */
  readonly host?: string
  /** The guests, such as `main/lxc/105`, whose dead applications only an announced restart has reported so far. */
  readonly announcedGuests: readonly string[]
  /** Set if a power failure was calling its owner to bring the site back. Any other such call is not covered. */
  readonly knownCall?: string
}

/** `alerts` has the labels of the alerts that report the risk. */
export type AcceptedRisk = {
  readonly id: string
  /** What the risk said when it was accepted. It names the acceptance, even after the risk has gone. */
  readonly title: string
  readonly severity: 'info' | 'warning' | 'critical'
  readonly subjects: readonly string[]
  readonly alerts: readonly Labels[]
}

/** The kinds of change to an incident that trigger a notification. */
export const ALERT_EVENT_KINDS = ['firing', 'escalated', 'reminder', 'resolved', 'notice', 'update'] as const
export type AlertEventKind = (typeof ALERT_EVENT_KINDS)[number]

export type AlertEvent = {
  readonly incident: number
  /** The kind of event. An `update` only edits an existing message, so channels that cannot edit messages ignore it. */
  readonly kind: AlertEventKind
  readonly atMs: number
  /**
   * The deduplication key, built from the fingerprint, event kind and start time. Each key is sent to a channel at most
   * once. If two watchdog instances (relays) receive the same webhook, they compute the same key.
   */
  readonly key: string
}

/**
 * An alert event whose delivery is delayed. `why` gives the reason:
 * - `group`: the event is waiting to be grouped with other events.
 * - `quiet-hours`: the event is waiting for quiet hours to end.
 * - `relay`: the primary watchdog instance gets a chance to send the event first.
 */
export type DeferredAlertEvent = AlertEvent & {
  readonly id: number
  readonly receiver: string
  readonly group: string
  readonly severity: AlertSeverity
  readonly why: 'group' | 'quiet-hours' | 'relay'
  readonly heldAtMs: number
  readonly dueMs: number
}

/**
 * A group of alert events for one receiver. The events are sent to the receiver's channels, one escalation step after
 * another.
 */
export type Notification = {
  readonly id: number
  readonly receiver: string
  readonly group: string
  /** The current step of the escalation chain. */
  readonly step: number
  readonly severity: AlertSeverity
  readonly digest: boolean
  readonly createdMs: number
  /**
   * The time at which the notification escalates unless delivery is confirmed. Undefined on the last escalation step.
   */
  readonly nextStepMs?: number
  readonly state: 'open' | 'confirmed' | 'exhausted'
}

export const DELIVERY_STATES = ['queued', 'sending', 'delivered', 'merged', 'dropped', 'dead'] as const
/**
 * The state of a delivery.
 * - `sending`: an attempt is in progress. After a restart, this state means that the outcome is unknown.
 * - `merged`: another message on the same channel already included the delivery's alerts.
 * - `dropped`: the other watchdog instance (the peer relay) delivered the message, or it is no longer needed.
 * - `dead`: the message was rejected permanently or has expired.
 */
export type DeliveryState = (typeof DELIVERY_STATES)[number]

export type Delivery = {
  readonly id: number
  readonly notification: number
  readonly channel: string
  readonly receiver: string
  readonly step: number
  readonly severity: AlertSeverity
  /** Deliveries with a lower value are sent first. */
  readonly priority: number
  readonly state: DeliveryState
  readonly createdMs: number
  readonly dueMs: number
  readonly expiresMs: number
  readonly attempts: number
  /** True if the channel rejected the formatted message. Retries then use plain text. */
  readonly plain: boolean
  readonly digest: boolean
  /** Records which parts of a multi-part message were already sent. Only the notifier interprets the value. */
  readonly progress?: string
  /**
   * A copy of the message, saved when its first part was sent. Retries use this copy so that the text does not change.
   */
  readonly frozen?: string
  readonly lastError?: { readonly code: string; readonly sentence: string }
  readonly deliveredMs?: number
}
