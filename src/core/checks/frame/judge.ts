import type { CheckAlertName } from '../../alert-catalog/own-types.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import { maxSectionAgeMs } from '../../cluster/freshness.ts'
import { SECTION_TABLE } from '../../cluster/sections.ts'
import type { AnyCheck, CheckAlert, CheckContext, ClusterContext, Finding, OpenAlert, SourceKind } from './check.ts'
import { clusterOfContext, subjectWithSource } from './context.ts'

/** The current status of one alert, as it is passed to the alerting code. */
export type AlertObservation = {
  readonly name: CheckAlertName
  /** The subject, as `SOURCE` or `SOURCE/NAME`. */
  readonly subject: string
  readonly holds: boolean
  readonly sentence: string
  readonly labels?: Labels
}

export type JudgedAlert = {
  readonly check: AnyCheck
  readonly name: CheckAlertName
  readonly alert: CheckAlert<CheckContext>
  readonly findings: readonly Finding[]
  /** The open alerts that current data shows to have ended. */
  readonly ended: readonly OpenAlert[]
  /** The open alerts that have no current finding but are not known to have ended. */
  readonly unconfirmed: readonly OpenAlert[]
}

/** The results of all checks for one cluster or Backup Server. */
export type CheckedSource = {
  readonly kind: SourceKind
  readonly checks: readonly AnyCheck[]
  readonly context: CheckContext
  readonly alerts: readonly JudgedAlert[]
}

export function runChecks(kind: SourceKind, checks: readonly AnyCheck[], context: CheckContext): CheckedSource {
  const alerts: JudgedAlert[] = []
  for (const check of checks) {
    for (const [name, alert] of alertsOf(check)) {
      try {
        alerts.push(judgeAlert(check, name, alert, context))
      } catch (error) {
        // The power-cycle guards depend on the same evaluation, so a bug in one check must not abort it.
        context.internalErrors.set(check.name, String(error))
        alerts.push({ check, name, alert, findings: [], ended: [], unconfirmed: context.open(name) })
      }
    }
  }
  return { kind, checks, context, alerts }
}

export function alertsOf({ alerts }: AnyCheck): readonly [CheckAlertName, CheckAlert<CheckContext>][] {
  return Object.entries(alerts) as [CheckAlertName, CheckAlert<CheckContext>][]
}

function judgeAlert(
  check: AnyCheck,
  name: CheckAlertName,
  alert: CheckAlert<CheckContext>,
  context: CheckContext,
): JudgedAlert {
  const excuse = alert.expectedInPowerFailure === true ? clusterOfContext(context)?.clues.powerFailure : undefined
  const found = alert.failing(context)
  const findings =
    excuse === undefined ? found : found.map((each) => ({ ...each, suppressedBy: each.suppressedBy ?? excuse }))
  const ended: OpenAlert[] = []
  const unconfirmed: OpenAlert[] = []
  const open = context.open(name)
  const failing = open.length === 0 ? undefined : new Set(findings.map(({ subject }) => subject))
  for (const each of open) {
    if (failing?.has(each.subject) === true) continue
    const isKnown = alert.isKnown?.(context, each.subject) ?? isDataCurrent(check, context, each.subject)
    ;(isKnown ? ended : unconfirmed).push(each)
  }
  return { check, name, alert, findings, ended, unconfirmed }
}

/**
 * Reports whether all sections and readings of a check are current. If `subject` begins with a node name, only that
 * node is considered. Otherwise all online nodes are considered.
 */
export function isDataCurrent(check: AnyCheck, context: CheckContext, subject = ''): boolean {
  const cluster = clusterOfContext(context)
  const nodes = cluster === undefined ? [] : nodesOfSubject(cluster, subject)
  if (cluster !== undefined && !areSectionsCurrent(check, cluster, subject)) return false
  return (check.readings ?? []).every((reading) =>
    (reading.per === 'node' ? nodes : ['']).every((node) => context.read(reading, node).state !== 'unknown'),
  )
}

function nodesOfSubject({ model }: ClusterContext, subject: string): readonly string[] {
  const [first] = subject.split('/')
  const own = model.nodes.filter(({ name }) => name === first)
  return (own.length > 0 ? own : model.nodes.filter(({ online }) => online === true)).map(({ name }) => name)
}

function areSectionsCurrent({ sections = [] }: AnyCheck, { model }: ClusterContext, subject: string): boolean {
  if (!model.trusted) return false
  const [first] = subject.split('/')
  const node = model.nodes.find(({ name }) => name === first)
  return sections.every((section) =>
    node !== undefined && SECTION_TABLE[section].describes === 'node'
      ? (node.ages[section] ?? Number.POSITIVE_INFINITY) <= maxSectionAgeMs(section, model.pollMs)
      : model.sections[section]?.fresh === true,
  )
}

/**
 * Returns the active problems: findings that are not suppressed or are already firing, and open alerts that are not
 * known to have ended. Views and metrics use this list so that they agree with the alerts.
 */
export function standingFindings({ name, findings, unconfirmed }: JudgedAlert, context: CheckContext): Finding[] {
  const firing = new Set(context.open(name).flatMap((each) => (each.firing ? [each.subject] : [])))
  return [
    ...findings.filter(({ subject, suppressedBy }) => suppressedBy === undefined || firing.has(subject)),
    ...unconfirmed.map(({ subject, sentence = '', labels }) => ({ subject, sentence, labels })),
  ]
}

/** The ID of the latest occurrence, by alert and subject, for alerts that are reported again on each occurrence. */
export type OccurrenceIds = Readonly<Record<string, string>>

export type Observations = { readonly findings: readonly AlertObservation[]; readonly episodes: OccurrenceIds }

/**
 * Returns the alerts whose conditions are true now, and the open alerts whose conditions are known to be false. Alerts
 * that cannot be judged for lack of current data are omitted and so stay unchanged.
 */
export function observationsOf({ context, alerts }: CheckedSource, before: OccurrenceIds = {}): Observations {
  const findings: AlertObservation[] = []
  const episodes: Record<string, string> = {}
  for (const { name, alert, findings: found, ended } of alerts) {
    const open = new Map(found.length === 0 ? [] : context.open(name).map((each) => [each.subject, each]))
    for (const finding of found) {
      const subject = subjectWithSource(context.source, finding.subject)
      const key = `${name}/${subject}`
      if (finding.episode !== undefined) episodes[key] = finding.episode
      findings.push(...observeFinding(name, subject, finding, open.get(finding.subject), before[key]))
    }
    for (const { subject } of ended) {
      const sentence = alert.resolution(subject, context)
      findings.push({ name, subject: subjectWithSource(context.source, subject), holds: false, sentence })
    }
  }
  return { findings, episodes }
}

function observeFinding(
  name: CheckAlertName,
  subject: string,
  { suppressedBy, sentence, labels, episode }: Finding,
  open: OpenAlert | undefined,
  episodeBefore: string | undefined,
): AlertObservation[] {
  if (suppressedBy !== undefined) {
    // Suppression clears only a pending alert. An alert that is already firing is left unchanged, because it began
    // before the reason to suppress it arose.
    return open === undefined || open.firing ? [] : [{ name, subject, holds: false, sentence: suppressedBy }]
  }
  const holds: AlertObservation = { name, subject, holds: true, sentence, ...(labels && { labels }) }
  const isNext = open !== undefined && episode !== undefined && episodeBefore !== undefined && episodeBefore !== episode
  return isNext ? [{ name, subject, holds: false, sentence: 'The problem occurred again.' }, holds] : [holds]
}
