import type { Instant } from '../time.ts'
import type { Words } from '../words.ts'
import type { Present } from './text.ts'
import type { AlertSeverity, Labels } from './types.ts'

/**
 * The kind of object that an alert is about. The kind determines the alert's labels. A `target` is either a host name
 * or, for an outlet without a host, `outlet:DEVICE/OUTLET`.
 */
export type AlertSubjectKind =
  | 'host'
  | 'target'
  | 'device'
  | 'outlet'
  | 'cluster'
  | 'probe'
  | 'channel'
  | 'ups'
  | 'instance'
  | 'watchdog'
  | 'node'
  | 'guest'
  /** The alert comes from a Proxmox health check (see src/core/checks). The check defines the alert's labels. */
  | 'checked'

/** A kind of object in a Proxmox cluster. Alerts about such objects have the subject `CLUSTER/NAME` or `CLUSTER`. */
export type ClusterSubjectKind = 'node' | 'guest' | 'guest-or-node' | 'storage' | 'job'

/**
 * What the owner stands to lose while a critical alert fires. It decides how loud the alert's messages are.
 * - `availability`: something is down or about to be, or the watchdog cannot watch. Choose this when in doubt.
 * - `data`: everything runs, but the next fault may lose data.
 * - `protection`: nothing is harmed unless something else fails.
 */
export type Stake = 'availability' | 'data' | 'protection'

/** The severity of a built-in alert, and the stake that each critical one must declare. */
export type Gravity =
  | { readonly severity: Exclude<AlertSeverity, 'critical'>; readonly stake?: undefined }
  | {
      readonly severity: 'critical'
      readonly stake: Stake
      /** For the runbook, the case in which availability is at stake after all. See `AlertFacts.isDisruptive`. */
      readonly disruptiveIf?: string
    }

/**
 * An alert that fires after it has ended `afterEnds` times within an hour keeps firing until its condition has been
 * false for `cooldownMs`.
 */
export type FlapDamping = { readonly afterEnds: number; readonly cooldownMs: number }

/** The definition of a built-in alert. The facts in the runbook are generated from these definitions. */
export type AlertDefinition = Gravity & {
  readonly about: AlertSubjectKind
  /**
   * How the alert fires and resolves.
   * - `condition`: the alert fires while a condition on the watchdog's state is true.
   * - `raised`: an event triggers the alert. It resolves based on the watchdog's state.
   * - `observed`: another component fires and resolves the alert.
   * - `notice`: the alert describes a one-time event and is reported once.
   */
  readonly kind: 'condition' | 'raised' | 'observed' | 'notice'
  /** A description of the alert for users. */
  readonly means: string
  /** The first thing that an operator should do when the alert fires. */
  readonly firstStep?: Words
  /** How long the condition must be true before the alert fires. */
  readonly forMs: number
  /**
   * How long the condition must be false before the alert resolves. For a one-time notice, this is the minimum time
   * between repeats.
   */
  readonly keepFiringMs: number
  /**
   * Disables flap damping, so that every occurrence is reported. This is set, for example, on alerts that report the
   * watchdog's own actions.
   */
  readonly everyTime?: boolean
  readonly flapDamping?: FlapDamping
  /** Set if the component that observes the alert also reports an event, which the history then does not repeat. */
  readonly hasOwnEvent?: boolean
  /** Disables reminders, and the repetition by a new leader. */
  readonly isReportedOnce?: boolean
  /**
   * Returns the message with which a start of the watchdog clears a raised alert, or undefined to keep the alert. If
   * the problem still exists, the new process raises the alert again.
   */
  resolveAtStart?(isTakeover: boolean, subject: string): string | undefined
}

export type ObservedAlert = AlertDefinition & {
  readonly kind: 'observed'
  /** `onlyNode` is set if the site has only one node, whose titles name no cluster. */
  summary(subject: string, facts: AlertFacts, labels: Labels, onlyNode?: string): string
  /** Describes how the alert ended, unless the input that clears it does. */
  readonly resolution: string
}

/** The stored state of a built-in alert. Only pending, firing and recently resolved alerts have a record. */
export type AlertRecord = {
  /** The key, in the form `NAME/SUBJECT`. */
  readonly key: string
  /** The alert name. A record written by another version may have a name that is not in the catalog. */
  readonly name: string
  /** The host, device, outlet or other object that the alert is about. It is empty for the watchdog itself. */
  readonly subject: string
  /**
   * The state of the alert. `quiet` means that it resolved recently, and that its record is kept to detect flapping.
   */
  readonly state: 'pending' | 'firing' | 'quiet'
  /** The time when the alert entered this state. */
  readonly since: Instant
  /**
   * The time when the alert's condition became false. It is set only during the delay before the alert is resolved or
   * discarded.
   */
  readonly overSince?: Instant
  /**
   * A snapshot of the alert, taken when it fired. The alert must resolve with the same labels, even if the
   * configuration has changed in the meantime.
   */
  readonly fired?: {
    readonly labels: Labels
    readonly fingerprint: string
    readonly summary: string
    /** The names in `summary`, if it has that of a guest. */
    readonly naming?: Naming
    readonly startsMs: number
  }
  /** True if the alert fired and resolved too often. It then keeps firing until it has been stable for a while. */
  readonly flapping?: boolean
  /** The times when the alert recently resolved, newest last. */
  readonly resolvedAt?: readonly Instant[]
  /** The status and description that were last passed to `raiseAlert` or `clearAlert`. */
  readonly raised?: {
    readonly holds: boolean
    readonly sentence: Words
    readonly labels?: Labels
    readonly facts?: AlertFacts
    /** Kept only until the alert fires, for the event that records that. */
    readonly present?: Present
  }
}

/**
 * How far a fault has gone. It only rises while its alert fires, and each rise is posted without a ring. A count has
 * risen when it has doubled, and a list of faults when it has had a further one for five minutes.
 */
export type Extent = number | readonly string[]

/** The facts that go into the title of an alert. */
export type Naming = {
  /** The display name of the alert's guest, such as `web1 (100)`. */
  readonly guestTitle?: string
  /** The name of the alert's subject, such as an application, if that is not a whole guest. */
  readonly partTitle?: string
  /** Set if a disk that was reported as nearly full has no space left now. */
  readonly isFull?: boolean
}

/** The fields of an alert that other code reads. Unlike labels, facts are not sent and do not identify the alert. */
export type AlertFacts = Naming & {
  /** The hosts that an alert about several hosts covers. */
  readonly hosts?: readonly string[]
  /** Replaces the `forMs` of the alert, for a finding that is certain sooner or later than usual. */
  readonly forMs?: number
  /** The technical part of a finding, which a long message leaves out. */
  readonly details?: Words
  /** Replaces the `firstStep` of the alert, for a finding whose remedy is known. */
  readonly firstStep?: Words
  /** Set if the alert's VM is frozen because its own system has gone to sleep. */
  readonly isAsleep?: true
  /** The serial number of the alert's disk. */
  readonly serial?: string
  /** The messages of smartd that raised the alert. */
  readonly smartdMessages?: readonly string[]
  /** The sentence without the details that differ between guests, for a message that is about several. */
  readonly sharedSentence?: Words
  /** The occurrence that the alert reports, so that a restarted watchdog recognizes the next one. */
  readonly occurrenceId?: string
  /** The start of the outage of a hung VM, or of the applications that failed together. */
  readonly outageMs?: number
  /**
   * Set for a hang that is not the usual one.
   * - `of-process`: the VM's QEMU process does not respond, so only a stop and a start can reset it.
   * - `in-boot`: its agent has not answered since it was started.
   * - `awaits-reset`: its automatic reset only waits for some time to pass.
   */
  readonly hang?: 'of-process' | 'in-boot' | 'awaits-reset'
  /** The applications that were down when a restart was announced, or the URLs that have shown a certificate. */
  readonly applicationIds?: readonly string[]
  /** True if availability is at stake, whatever the alert declares. */
  readonly isDisruptive?: boolean
  /** True if the owner has probably caused this on purpose, so that only a protection is at stake. */
  readonly isIntended?: true
  /** The only faulty disk of a pool when its alert fired. It is empty if there was no such disk. */
  readonly firstDisk?: string
  readonly extent?: Extent
  /** The fraction of the space that is free. A firing alert keeps the value from which the next halving counts. */
  readonly freeRatio?: number
  /** The number of disks that a pool or an array has lost. */
  readonly failedMembers?: number
  /** When the restart that an operator ordered for a dead application failed, or 0 if none has. */
  readonly orderFailedMs?: number
  /** When a flapping application went down to stay down, or 0 if it has not. */
  readonly relapsedMs?: number
  /** The names of the applications that are down, for the list of past problems. */
  readonly applicationNames?: readonly string[]
}

/**
 * The result of evaluating an alert's condition.
 * - `holds`: the condition is true.
 * - `over`: the condition is false.
 * - `ended`: the alert no longer applies, so it resolves immediately, without waiting for `keepFiringMs`.
 * - `unsure`: the alert is left unchanged, for example because a host's health is not known yet.
 */
export type ConditionResult = 'holds' | 'over' | 'ended' | 'unsure'
