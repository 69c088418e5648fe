import type { Stake } from '../alert-catalog/built-in-types.ts'
import type { BuiltInAlertName } from '../alert-catalog/names.ts'
import type { AlertText } from '../alert-catalog/text.ts'
import type { AlertSeverity, Incident, Labels } from '../alert-catalog/types.ts'
import type { Excuse } from '../assessment/types.ts'
import type { ClusterContext } from '../checks/frame/check.ts'
import type { ClusterModel } from '../cluster/model-types.ts'
import type { AbsenceKind } from '../cluster/storage-absences.ts'
import type { AdvisedOrder } from '../guards/advice.ts'
import type { RebootVerdict } from '../reboots/types.ts'
import type { State } from '../state/types.ts'
import type { Instant } from '../time.ts'
import type { Words } from '../words.ts'

/**
 * The kinds of problem. The less obvious ones are:
 * - `storm`: a mass outage.
 * - `host`: a failure of a single host, or planned work on it.
 * - `alert`: an alert that has no known cause.
 */
export const PROBLEM_KINDS = ['power', 'storm', 'host', 'update', 'storage', 'unknown', 'pause', 'alert'] as const
export type ProblemKind = (typeof PROBLEM_KINDS)[number]

/** A problem is `handled` if the watchdog or Proxmox will act unaided, or if the owner has caused it on purpose. */
export const PROBLEM_STATUSES = ['handled', 'needs-you', 'over'] as const
export type ProblemStatus = (typeof PROBLEM_STATUSES)[number]

/**
 * What has become of a guest that an alert reports as stopped.
 * - `returning`: the watchdog or HA will start it.
 * - `lost`: a failure has stopped it, and nothing will start it.
 * - `intended`: a task proves that a person has stopped it.
 * - `unexplained`: it was shut down from inside, or has crashed.
 */
export type GuestState = 'back' | 'returning' | 'lost' | 'intended' | 'unexplained'

/** Formats a wall clock time with its preposition, such as `at 03:12` or `on 2025-03-01 at 03:12`. */
export type TimeFormatter = (wallMs: number) => string

/** A `Site` holds the current state and readings, without the alerts and problems. */
export type Site = {
  readonly state: State
  readonly now: Instant
  readonly clusters: readonly ClusterModel[]
  /** Formats a time in the local time zone. Without it, times are given in UTC. */
  readonly formatTime?: TimeFormatter
  /** Returns what the checks know about a cluster beyond its model, such as its HA rules and disks. */
  readonly getCheckContext?: (model: ClusterModel) => ClusterContext
  /** Returns the time of a node's last reboot and its cause, as the `why` command determines it. */
  readonly lastReboot?: (
    cluster: string,
    node: string,
  ) => { readonly at: Instant; readonly verdict: RebootVerdict } | undefined
}

/** The fields of an alert that are needed to build problems. */
export type ProblemAlert = {
  /**
   * The incident ID. It is undefined if the alert has not fired yet, or if the incident is stored on another instance.
   */
  readonly id?: number
  readonly fingerprint: string
  /** The name of a built-in alert. It is undefined for alerts from other sources. */
  readonly name?: BuiltInAlertName
  readonly labels: Labels
  readonly severity: AlertSeverity
  /** The alert's stake. It is undefined unless the alert is declared as critical. */
  readonly stake?: Stake
  /** Set if the alert gets worse by its `Extent`. */
  readonly hasExtent?: true
  /** Set if the alert's storage is on a server such as a NAS, and is away on every node. */
  readonly serverAbsence?: AbsenceKind
  readonly status: Incident['status']
  readonly summary: string
  readonly text: AlertText
  /** The display name of the alert's guest, such as `web1 (100)`. */
  readonly guestTitle?: string
  readonly guestState?: GuestState
  /** True if the guest's start waits for something that the owner may be able to change, such as a share. */
  readonly isHeldUp?: boolean
  /** Whether the guest has been started again, but has not shown a sign of life yet. */
  readonly isBooting?: boolean
  /** This excuse, from the assessment of its guest, keeps the alert from ringing for now. */
  readonly quiet?: Excuse
  /** The number of its guest's failures within a day, while the latest one lasts. */
  readonly failureCount?: number
  /** Set while a failure would not count as its guest's own, as under a mute. */
  readonly isUncounted?: true
  /** When its guest has stopped again, after a start that the alert has outlasted. */
  readonly stoppedAgainMs?: number
  /** Set if a flapping application has stayed down, which makes its alert worse. */
  readonly isLastingRelapse?: boolean
  /** The names of the applications that it reports. */
  readonly applicationNames?: readonly string[]
  /** Set if the owner has allowed a restart of the application's guest, and the watchdog sees a reason against it. */
  readonly isRestartWithheld?: true
  /** Set while the alert announces an action that the owner can still cancel. */
  readonly isAnnouncement?: true
  readonly restartProgress?: RestartProgress
  /** When a failure stopped the alert's guest. */
  readonly downMs?: number
  readonly startsMs: number
  readonly endsMs?: number
  /** True if the alert's condition is met but the alert has not fired yet. It may clear without ever firing. */
  readonly isPending?: boolean
  /** True if the alert's condition has cleared, and the alert keeps firing only in case it returns. */
  readonly isLingering?: boolean
  readonly muted?: Incident['muted']
  readonly acknowledgedBy?: string
}

/** How far the restart of an alert's guest is. Only the list of problems shows this, so that no message is edited for it. */
export type RestartProgress = {
  /** The alert's words without the fixed time that its message names. */
  readonly listed?: { readonly summary: string; readonly text: AlertText }
  readonly doing?: string
  readonly due?: ExpectedEvent
}

export type Consequence = { readonly sentence: string; readonly severity: AlertSeverity; readonly alert?: number }

/** The next expected event and its time. `what` selects the wording, such as `back` in "back in about 12 min". */
export type ExpectedEvent = { readonly what: 'back' | 'ends' | 'done' | 'starting' | 'restart'; readonly atMs: number }

/**
 * The fields shared by `Cause` and `Problem`. The texts in `title` and `doing` do not end with a period. All timestamps
 * use the wall clock.
 */
export type ProblemBase = {
  /** An ID such as `host/pve3` that does not change while the problem lasts. */
  readonly id: string
  /** The severity to display, which may differ from the severity of the alerts. Planned work is always `info`. */
  readonly severity: AlertSeverity
  readonly planned: boolean
  readonly title: string
  readonly detail?: string | AlertText
  readonly doing?: string
  readonly due?: ExpectedEvent
  /** Tells the operator what to do, or why the watchdog will not act. If set, the problem needs an operator. */
  readonly action?: Words
  readonly sinceMs: number
  readonly host?: string
  readonly cluster?: string
  readonly guest?: string
  readonly storage?: string
}

/**
 * A failure or planned work as it is shown to the user. It includes the consequences, the action being taken, and
 * whether an operator is needed.
 */
export type Problem = ProblemBase & {
  readonly kind: ProblemKind
  readonly status: ProblemStatus
  readonly needsPerson: boolean
  /** The order with which `action` ends, if the problem has a button for it, and the words before that. */
  readonly advice?: { readonly text: string; readonly order: AdvisedOrder }
  readonly consequences: readonly Consequence[]
  /** The guests that the problem reports as down, such as `main/qemu/100`. */
  readonly downGuests?: string[]
  /** The IDs of the problem's incidents. Links and acknowledgements refer to the first one. */
  readonly alerts: readonly number[]
  readonly acknowledgedBy?: string
  readonly silenced: boolean
  /** The anchor of the runbook section that applies. */
  readonly runbook?: string
}
