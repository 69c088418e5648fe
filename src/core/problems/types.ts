import type { AlertSeverity, Incident, Labels } from '../alert-catalog/types.ts'
import type { ClusterModel } from '../cluster/model-types.ts'
import type { RebootVerdict } from '../reboots/types.ts'
import type { State } from '../state/types.ts'
import type { At } from '../time.ts'

/** `host` also covers planned work on one host. `alert` is an alert that nothing else explains. */
export const PROBLEM_KINDS = ['power', 'storm', 'host', 'update', 'storage', 'unknown', 'pause', 'alert'] as const
export type ProblemKind = (typeof PROBLEM_KINDS)[number]

/** Everything that the problems are derived from, apart from the alerts. */
export type Site = {
  readonly state: State
  readonly now: At
  readonly clusters: readonly ClusterModel[]
  /** The guests that were on a lost host, as `main/qemu/100`, by problem ID. Proxmox does not record this. */
  readonly formerGuests?: Readonly<Record<string, readonly string[]>>
  /** Returns what `why` has found out about the last reboot of a node. */
  readonly lastReboot?: (
    cluster: string,
    node: string,
  ) => { readonly at: At; readonly verdict: RebootVerdict } | undefined
}

/** An alert, reduced to what the problems need. */
export type ProblemAlert = {
  /** The incident. It is undefined if the alert has not fired yet, or if another instance has the incident. */
  readonly id?: number
  readonly fingerprint: string
  /** The name of a built-in alert. It is undefined for alerts from other sources. */
  readonly name?: string
  readonly labels: Labels
  readonly severity: AlertSeverity
  readonly status: Incident['status']
  readonly summary: string
  readonly description: string
  readonly startsMs: number
  /** Set for a finding whose alert has not fired yet, and may never do so. */
  readonly isPending?: boolean
  readonly muted?: Incident['muted']
  readonly acknowledgedBy?: string
}

/**
 * The part that an alert plays in a problem.
 * - `cause`: it reports the problem itself.
 * - `step`: it reports what is being done.
 * - `effect`: it is a consequence, and is listed under the cause.
 * - `worse`: it is a consequence that people must hear about at once.
 * - `person`: like `worse`, and the problem will not end without a person.
 * - `why`: it explains the problem afterwards, and does not keep it open.
 */
export type Role = 'cause' | 'step' | 'effect' | 'worse' | 'person' | 'why'
export type Member = { readonly alert: ProblemAlert; readonly role: Role }

export type Consequence = { readonly sentence: string; readonly severity: AlertSeverity; readonly alert?: number }

/** The one time that people wait for. `what` completes a text such as "back in about 12 min". */
export type Due = { readonly what: 'back' | 'ends' | 'done' | 'starting' | 'restart'; readonly atMs: number }

/** What a cause and a problem have in common. Titles and `doing` have no full stop. Times are wall-clock times. */
type Account = {
  /** Stays the same while the problem lasts, such as `host/pve3`. */
  readonly id: string
  readonly kind: ProblemKind
  /** How to present it, which may differ from the severity of its alerts. Planned work is always `info`. */
  readonly severity: AlertSeverity
  readonly planned: boolean
  readonly title: string
  readonly detail?: string
  readonly doing?: string
  readonly due?: Due
  /** What a person has to know or do. */
  readonly action?: string
  readonly sinceMs: number
  readonly host?: string
  readonly cluster?: string
  readonly guest?: string
  readonly storage?: string
}

/** Something that can explain alerts: a failure or planned work. */
export type Cause = Account & {
  /** The hosts whose alerts it explains. An outlet without a host is written as `outlet:DEVICE/OUTLET`. */
  readonly hosts?: readonly string[]
  /** The start of the first of several failures in a row, whose consequences it explains too. */
  readonly firstMs?: number
  /** The alerts that are normal at this point of planned work, although they usually mean that things got worse. */
  readonly expects?: readonly string[]
  /** The clusters that have lost a node to it. */
  readonly clusters?: readonly string[]
  /** The labels of the alert that it was derived from, if the state does not show it. */
  readonly labels?: Labels
  /** Whether it is only a heading for several alerts of one kind, each of which is news. */
  readonly isGroup?: boolean
  /** The consequences that the state shows before any alert reports them. */
  readonly effects?: readonly Consequence[]
  /** Names for the turns for the worse that it has taken. People are notified once of each. */
  readonly milestones?: readonly string[]
}

/** One cause with its consequences, what is being done, and whether a person is needed. */
export type Problem = Account & {
  readonly needsPerson: boolean
  readonly consequences: readonly Consequence[]
  /** The incidents. The first is the one to open or acknowledge. */
  readonly alerts: readonly number[]
  readonly acknowledgedBy?: string
  readonly silenced: boolean
  /** The anchor of the runbook section that applies. */
  readonly runbook?: string
}
