import type {
  AlertFacts,
  ClusterSubjectKind,
  FlapDamping,
  Gravity,
  Naming,
} from '../../alert-catalog/built-in-types.ts'
import type { CheckAlertName } from '../../alert-catalog/names.ts'
import type { Present } from '../../alert-catalog/text.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import type { BootsByNode } from '../../cluster/boots.ts'
import type { CleanStopIndicators } from '../../cluster/clean-stops.ts'
import type { ExternalFacts } from '../../cluster/external-facts.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'
import type { RequiredPrivilege } from '../../cluster/sections.ts'
import type { Section } from '../../cluster/types.ts'
import type { Instant } from '../../time.ts'
import type { Words } from '../../words.ts'
import type { NodePresence } from './node-presence.ts'
import type { JournalReading, Reading, ReadingState } from './reading.ts'
import type { Threshold, ThresholdTarget } from './thresholds.ts'

export { DAY_MS as DAY, HOUR_MS as HOUR, MINUTE_MS as MINUTE, SECOND_MS as SECOND } from '../../time.ts'

/** The headings under which the results of checks are shown. */
export const CHECK_AREAS = ['cluster', 'nodes', 'guests', 'storage', 'backups'] as const
export type CheckArea = (typeof CHECK_AREAS)[number]

export const CHECK_STATES = ['ok', 'failing', 'unknown', 'not-applicable'] as const
export type CheckState = (typeof CHECK_STATES)[number]

/** An alert that has been raised and not yet cleared. It may have been raised before the watchdog last restarted. */
export type OpenAlert = {
  readonly name: string
  readonly subject: string
  readonly firing: boolean
  /** When the alert was first raised. */
  readonly since?: Instant
  readonly sentence?: Words
  readonly labels?: Labels
  readonly facts?: AlertFacts
}

/** The inputs available to every check, whether it runs on a cluster or a Backup Server. */
export type CheckContext = {
  /** The configured name of the cluster or Backup Server. */
  readonly source: string
  readonly now: Instant
  /** Returns the result of a polled API query. Omit `node` if the query is for the whole cluster or server. */
  read<T>(reading: Reading<T>, node?: string): ReadingState<T>
  /** Returns a reading's current value for each node. Skips nodes whose value is unknown or not applicable. */
  listKnownValues<T>(reading: Reading<T>): readonly { readonly node: string; readonly value: T; readonly at: Instant }[]
  threshold(threshold: Threshold, target?: ThresholdTarget): number
  /** Returns the open alerts with this name. Their subjects omit the cluster or server name. */
  open(alert: CheckAlertName): readonly OpenAlert[]
  /** The errors thrown by checks during this evaluation, keyed by check name. */
  readonly internalErrors: Map<string, string>
  /** True if the cluster or server is sometimes switched off on purpose. */
  readonly mayBeOff: boolean
  /** Returns a sentence with the command that grants these privileges to the watchdog's token. */
  readonly grantCommand?: (needs: readonly RequiredPrivilege[]) => string
}

/** The cluster data that is available to every check, without any additional API queries. */
export type ClusterFacts = {
  readonly model: ClusterModel
  readonly boots: BootsByNode
  readonly cleanStops: CleanStopIndicators
  readonly evidence: ExternalFacts
}

export type ClusterContext = CheckContext &
  Omit<ClusterFacts, 'cleanStops'> & {
    presence(node: string): NodePresence
    journal<T>(reading: JournalReading<T>, node: string): T | undefined
  }

export type BackupServerContext = CheckContext & { readonly clusters: readonly ClusterModel[] }

/** A problem that a check has found. */
export type Finding = {
  /** The affected object, such as `pve1/tank`. It is empty for the cluster or server itself. */
  readonly subject: string
  /**
   * The description shown to users. It must not contain elapsed times, because the text should change only when the
   * problem changes. A finding about one guest names it with `markGuest`.
   */
  readonly sentence: Words
  /** Additional labels that cannot be derived from the subject. */
  readonly labels?: Labels
  /** Stored with the alert, and returned by `open`. `guestTitle` is added automatically. */
  readonly facts?: AlertFacts
  /** Additional label sets for this finding's Prometheus metric. One series is exported per label set. */
  readonly series?: readonly Labels[]
  /** The reason to suppress a new alert, such as a running backup. An alert that is already firing continues. */
  readonly suppressedBy?: string
  /** Keeps a suppressed finding in the metric, because no Prometheus rule has the alert that reports it instead. */
  readonly isExported?: boolean
  /** Identifies this occurrence of the problem. If the ID changes, the alert fires again even if it never resolved. */
  readonly occurrenceId?: string
}

/** The definition of one alert of a check, including the functions that evaluate it. */
export type CheckAlert<Context = ClusterContext> = Gravity & {
  /** The kind of subject, or a label name for each part of the subject, such as `['node', 'pool']` for `pve1/tank`. */
  readonly subjectKind: ClusterSubjectKind | 'cluster' | readonly string[]
  /** The description of the alert in the runbook and in its Prometheus rule. */
  readonly description: string
  /** The first step for the operator, as a full sentence. */
  readonly firstStep: Words
  /** Set if the first step prevents the next failure, and so is given even while this one is being repaired. */
  readonly keepsAdvice?: true
  /** How long a finding must last before the alert fires. */
  readonly forMs: number
  /** How long a finding must be absent before the alert resolves. */
  readonly keepFiringMs: number
  /** Disables flap damping, so that every occurrence is reported. */
  readonly everyTime?: boolean
  /** Replaces the usual flap damping. The cooldown then starts again if `isKnown` is false towards its end. */
  readonly flapDamping?: FlapDamping
  /** Disables reminders. */
  readonly isReportedOnce?: boolean
  /** Suppresses new alerts while the power failure plan shuts the cluster down and starts it again. */
  readonly isExpectedInPowerFailure?: boolean
  /**
   * A custom Prometheus rule that replaces the generated rule for this alert. The custom rule works even if Prometheus
   * scrapes only prometheus-pve-exporter.
   */
  readonly exporterRule?: {
    readonly expr: string
    readonly forMs: number
    readonly summary: string
    readonly description: string
  }
  /**
   * Returns the alert's title. `subjectName` is a phrase such as `pve1/tank in cluster home`, and `labels` are derived
   * from the subject.
   */
  summary(subjectName: string, labels: Labels, naming: Naming): string
  /** Returns all current problems. It is called every few seconds. */
  findProblems(context: Context): readonly Finding[]
  /**
   * Reports whether current data confirms that a problem is gone. It is called for each open alert that `findProblems`
   * no longer returns, and the alert stays open until it returns true. By default, all polled data that the check uses
   * must be current for the subject's node.
   */
  isKnown?(context: Context, subject: string): boolean
  /**
   * Says what is true of a finding's subject now, such as a lock or the reason against a restart. It is asked whenever the
   * alert is read, also while the finding is suppressed or gone. Returns undefined if the subject is fine or unknown.
   */
  describePresent?(subject: string, context: Context): Present | undefined
  /** Returns the message for a resolved alert. It says that the subject has recovered or is no longer checked. */
  describeResolution(subject: string, context: Context): Words
}

export type Sample = { readonly labels?: Labels; readonly value: number }

/** A gauge. The label `cluster` (`server` for a Backup Server) is added to the declared labels automatically. */
export type CheckMetric<Context = ClusterContext> = {
  readonly help: string
  readonly labels: readonly string[]
  samples(context: Context): readonly Sample[]
}

/** One value in a row. The web page and the CLI format it according to its kind. */
export type RowValue = { readonly label: string } & (
  | { readonly text: string }
  | { readonly ratio: number }
  | { readonly bytes: number }
  | { readonly timeMs: number }
)

/**
 * A table row for one object that a check examines. The row's state reflects the findings for its subject and for
 * nested subjects. For example, the row for `pve1` includes the findings for `pve1/tank`.
 */
export type CheckRow = {
  readonly subject: string
  /** The display name, such as `tank on pve1`. */
  readonly name: string
  readonly values: readonly RowValue[]
  /** `unknown` if the values are not current, or `not-applicable` if the check skips this object. */
  readonly state?: 'unknown' | 'not-applicable'
}

/** Something that a check cannot evaluate even though the data was read successfully. */
export type UncheckedItem = {
  readonly node?: string
  /** The data that cannot be checked, such as `the schedule of backup job daily`. */
  readonly description: string
  /** The reason, as a full sentence. */
  readonly why: string
  /** True if the data has never been readable, so that the watchdog reports it once instead of warning about it. */
  readonly isNeverRead?: boolean
}

type BaseCheck<Context> = {
  /** A stable name for the API, such as `zfs-pools`. */
  readonly name: string
  readonly title: string
  readonly area: CheckArea
  readonly readings?: readonly Reading[]
  readonly thresholds?: readonly Threshold[]
  readonly alerts: Readonly<Partial<Record<CheckAlertName, CheckAlert<Context>>>>
  readonly metrics?: Readonly<Record<string, CheckMetric<Context>>>
  /**
   * Reports whether there is anything to check. By default, a check is skipped if all of its readings return
   * `NOT_APPLICABLE` on every node.
   */
  applies?(context: Context): boolean
  /**
   * Returns the items that the check cannot evaluate. There is no need to include data that could not be fetched,
   * because fetch errors are reported automatically.
   */
  listUncheckedItems?(context: Context): readonly UncheckedItem[]
  /** Returns the rows that the web page and the API show. It is called only on request. */
  rows?(context: Context): readonly CheckRow[]
}

/** A check of a Proxmox VE cluster. See CONTRIBUTING.md for how to add one. */
export type Check = BaseCheck<ClusterContext> & {
  readonly source?: 'cluster'
  /** The parts of the cluster model that the check depends on. */
  readonly sections?: readonly Section[]
  readonly journals?: readonly JournalReading[]
  /** The journal lines that only add detail to a finding. The check's result is known without them. */
  readonly quotedJournals?: readonly JournalReading[]
}

export type BackupServerCheck = BaseCheck<BackupServerContext> & { readonly source: 'backup-server' }

/** A cluster check or a Backup Server check. Use this type in code that passes the context on without inspecting it. */
export type AnyCheck = BaseCheck<CheckContext> &
  Pick<Check, 'sections' | 'journals' | 'quotedJournals'> & { readonly source?: SourceKind }
export type SourceKind = 'cluster' | 'backup-server'
