import type { AlertFacts } from '../../alert-catalog/built-in-types.ts'
import type { CheckAlertName } from '../../alert-catalog/names.ts'
import type { Present } from '../../alert-catalog/text.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import { maxSectionAgeMs } from '../../cluster/freshness.ts'
import { indexGuestsById } from '../../cluster/guest-state.ts'
import { SECTION_TABLE } from '../../cluster/sections.ts'
import { formatGuestName } from '../../format.ts'
import type { PowerPlanImpact } from '../../queries/plan-impact.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../../time.ts'
import type { Words } from '../../words.ts'
import { plannedAbsenceReason } from '../nodes/planned-downtime.ts'
import type { AnyCheck, CheckAlert, CheckContext, ClusterContext, Finding, OpenAlert, SourceKind } from './check.ts'
import { asClusterContext, qualifySubject } from './context.ts'
import { formatCheckAlertSummary } from './labels.ts'

/** An alert with a cooldown of its own must be known to be over for this last part of it. */
const LAST_PROOF_MS = 2 * MINUTE_MS

/** The current status of one alert, as it is passed to the alerting code. */
export type AlertObservation = {
  readonly name: CheckAlertName
  /** The subject, as `SOURCE` or `SOURCE/NAME`. */
  readonly subject: string
  readonly holds: boolean
  readonly sentence: Words
  readonly labels?: Labels
  readonly facts?: AlertFacts
  readonly present?: Present
}

/** A flapping alert whose problem has gone, as the observation that would renew it. */
export type CoolingAlert = AlertObservation & { readonly overSince?: Instant }

export type EvaluatedCheckAlert = {
  readonly check: AnyCheck
  readonly name: CheckAlertName
  readonly alert: CheckAlert<CheckContext>
  readonly findings: readonly Finding[]
  /** The open alerts whose problem is gone, as confirmed by current data. */
  readonly ended: readonly OpenAlert[]
  /** The open alerts that the check no longer reports. They stay open until current data confirms the recovery. */
  readonly unconfirmedAlerts: readonly OpenAlert[]
}

/** The results of all checks for one cluster or Backup Server. */
export type SourceCheckResults = {
  readonly kind: SourceKind
  readonly checks: readonly AnyCheck[]
  readonly context: CheckContext
  readonly alerts: readonly EvaluatedCheckAlert[]
}

export function runChecks(kind: SourceKind, checks: readonly AnyCheck[], context: CheckContext): SourceCheckResults {
  const alerts: EvaluatedCheckAlert[] = []
  for (const check of checks) {
    for (const [name, alert] of listCheckAlerts(check)) {
      try {
        alerts.push(evaluateCheckAlert(check, name, alert, context))
      } catch (error) {
        // Record the error and continue. A bug in one check must not abort the cluster evaluation, which also computes
        // the safety guards for power cycles.
        context.internalErrors.set(check.name, String(error))
        alerts.push({ check, name, alert, findings: [], ended: [], unconfirmedAlerts: context.open(name) })
      }
    }
  }
  return { kind, checks, context, alerts }
}

export function listCheckAlerts({ alerts }: AnyCheck): readonly [CheckAlertName, CheckAlert<CheckContext>][] {
  return Object.entries(alerts) as [CheckAlertName, CheckAlert<CheckContext>][]
}

function evaluateCheckAlert(
  check: AnyCheck,
  name: CheckAlertName,
  alert: CheckAlert<CheckContext>,
  context: CheckContext,
): EvaluatedCheckAlert {
  const impact = alert.isExpectedInPowerFailure === true ? asClusterContext(context)?.evidence.powerFailure : undefined
  const found = alert.findProblems(context)
  const findings: Finding[] =
    impact === undefined
      ? [...found]
      : found.map((entry) =>
          entry.suppressedBy === undefined && isExplainedByPlan(impact, check, alert, entry)
            ? { ...entry, suppressedBy: 'A power failure is in progress.' }
            : entry,
        )
  const ended: OpenAlert[] = []
  const unconfirmedAlerts: OpenAlert[] = []
  const open = context.open(name)
  const failing = open.length === 0 ? undefined : new Set(findings.map(({ subject }) => subject))
  for (const entry of open) {
    if (failing?.has(entry.subject) === true) continue
    const isKnown = alert.isKnown?.(context, entry.subject) ?? isDataCurrent(check, context, entry.subject)
    const suppressedBy = isKnown || entry.firing ? undefined : explainByAbsence(alert, context, entry.subject)
    if (suppressedBy !== undefined) findings.push({ subject: entry.subject, sentence: suppressedBy, suppressedBy })
    else (isKnown ? ended : unconfirmedAlerts).push(entry)
  }
  return { check, name, alert, findings, ended, unconfirmedAlerts }
}

/**
 * A poll can catch a node in the middle of its shutdown, and nothing confirms or ends that finding once the node is
 * gone. Returns why the subject's node is away on purpose, if the alert is one that a shutdown causes.
 */
function explainByAbsence(alert: CheckAlert<CheckContext>, context: CheckContext, subject: string): string | undefined {
  const cluster = alert.isExpectedInPowerFailure === true ? asClusterContext(context) : undefined
  if (cluster === undefined) return undefined
  const name = indexGuestsById(cluster.model.guests).get(subject)?.node ?? subject.split('/')[0]
  const node = cluster.model.nodes.find((each) => each.name === name)
  return node && plannedAbsenceReason(node, cluster)
}

/** The plan explains the state of a guest only if it has stopped that guest itself. */
function isExplainedByPlan(
  { isClusterDisturbed, nodes, guests }: PowerPlanImpact,
  { area }: AnyCheck,
  { subjectKind }: CheckAlert<CheckContext>,
  { subject }: Finding,
): boolean {
  if (guests.has(subject) || nodes.has(subject.split('/')[0] ?? '')) return true
  return isClusterDisturbed && !(area === 'guests' && subjectKind === 'guest')
}

/**
 * Reports whether all the polled data that a check uses (its sections and readings) is up to date. If `subject` begins
 * with a node name, only that node is considered. Otherwise all online nodes are considered.
 */
export function isDataCurrent(check: AnyCheck, context: CheckContext, subject = ''): boolean {
  const cluster = asClusterContext(context)
  const nodes = cluster === undefined ? [] : listSubjectNodes(cluster, subject)
  if (cluster !== undefined && !areSectionsCurrent(check, cluster, subject)) return false
  return (check.readings ?? []).every((reading) =>
    (reading.scope === 'node' ? nodes : ['']).every((node) => context.read(reading, node).state !== 'unknown'),
  )
}

function listSubjectNodes({ model }: ClusterContext, subject: string): readonly string[] {
  const [first] = subject.split('/')
  const matchingNodes = model.nodes.filter(({ name }) => name === first)
  return (matchingNodes.length > 0 ? matchingNodes : model.nodes.filter(({ online }) => online === true)).map(
    ({ name }) => name,
  )
}

function areSectionsCurrent({ sections = [] }: AnyCheck, { model }: ClusterContext, subject: string): boolean {
  if (!model.trusted) return false
  const [first] = subject.split('/')
  const node = model.nodes.find(({ name }) => name === first)
  return sections.every((section) =>
    node !== undefined && SECTION_TABLE[section].dataScope === 'node'
      ? (node.sectionAgesMs[section] ?? Number.POSITIVE_INFINITY) <= maxSectionAgeMs(section, model.pollMs)
      : model.sections[section]?.fresh === true,
  )
}

/**
 * Returns the active problems. A suppressed finding is included only if its alert is already firing. Open alerts are
 * included until their problem is confirmed to be gone. Views and metrics use this list so that they agree with the
 * alerts.
 */
export function listActiveFindings(
  { name, alert, check, findings, unconfirmedAlerts }: EvaluatedCheckAlert,
  context: CheckContext,
): Finding[] {
  const firing = new Set(context.open(name).flatMap((openAlert) => (openAlert.firing ? [openAlert.subject] : [])))
  const summarize = (subject: string) => {
    const { model, evidence } = asClusterContext(context) ?? {}
    const guest = indexGuestsById(model?.guests ?? []).get(subject)
    const naming = { guestTitle: guest && formatGuestName(guest) }
    return `${formatCheckAlertSummary(alert, check.source ?? 'cluster', qualifySubject(context.source, subject), naming, evidence?.onlyNode)}.`
  }
  return [
    ...findings.filter(({ subject, suppressedBy }) => suppressedBy === undefined || firing.has(subject)),
    ...unconfirmedAlerts.map(({ subject, sentence, labels, facts }) => ({
      subject,
      sentence: sentence || summarize(subject),
      labels,
      facts: { details: facts?.details },
    })),
  ]
}

/** The latest `occurrenceId` of each alert, keyed by `NAME/SUBJECT`. An alert fires again when its ID changes. */
export type OccurrenceIds = Readonly<Record<string, string>>

export type Observations = { readonly findings: readonly AlertObservation[]; readonly occurrenceIds: OccurrenceIds }

/**
 * Converts check results to alert observations. The result contains each current problem, and each open alert whose
 * problem is confirmed to be gone. Alerts with stale data are omitted, so their state does not change.
 */
export function toAlertObservations(
  { context, alerts }: SourceCheckResults,
  previousIds: OccurrenceIds = {},
  coolingDown: readonly CoolingAlert[] = [],
): Observations {
  const findings: AlertObservation[] = []
  const occurrenceIds: Record<string, string> = {}
  const guests = asClusterContext(context)?.model.guests ?? []
  for (const { name, alert, findings: found, ended } of alerts) {
    const open = new Map(
      found.length === 0 ? [] : context.open(name).map((openAlert) => [openAlert.subject, openAlert]),
    )
    for (const finding of found) {
      const subject = qualifySubject(context.source, finding.subject)
      const key = `${name}/${subject}`
      const { occurrenceId, suppressedBy } = finding
      const openAlert = open.get(finding.subject)
      // The stored ID is only a fallback, because another instance of a pair may have chosen it.
      const previousId = previousIds[key] ?? openAlert?.facts?.occurrenceId
      const reportedId = suppressedBy === undefined ? occurrenceId : previousId
      if (reportedId !== undefined) occurrenceIds[key] = reportedId
      const guest = indexGuestsById(guests).get(finding.subject)
      const facts = {
        ...(guest && { guestTitle: formatGuestName(guest) }),
        ...(occurrenceId && { occurrenceId }),
        ...finding.facts,
      }
      // Only the event of an alert that fires records what was true then.
      const present =
        openAlert?.firing || suppressedBy !== undefined ? undefined : alert.describePresent?.(finding.subject, context)
      findings.push(...findingToObservations(name, subject, { ...finding, facts, present }, openAlert, previousId))
    }
    for (const { subject } of ended) {
      const sentence = alert.describeResolution(subject, context)
      findings.push({ name, subject: qualifySubject(context.source, subject), holds: false, sentence })
    }
  }
  const outdated = coolingDown.filter((cooling) => isAllClearOutdated(cooling, alerts, context))
  findings.push(...outdated.map(({ overSince: _, ...renewal }) => renewal))
  return { findings, occurrenceIds }
}

/**
 * A flapping alert ends long after its problem has gone. It must not end if the problem is back by then, even as an
 * expected one, or if nothing is known about it any more.
 */
function isAllClearOutdated(
  { name, subject: qualified, overSince }: CoolingAlert,
  alerts: readonly EvaluatedCheckAlert[],
  context: CheckContext,
): boolean {
  const evaluated = alerts.find((each) => each.name === name)
  if (evaluated === undefined || qualified.split('/')[0] !== context.source) return false
  const subject = qualified.slice(context.source.length + 1)
  const finding = evaluated.findings.find((each) => each.subject === subject)
  if (finding !== undefined) return finding.suppressedBy !== undefined
  const { check, alert } = evaluated
  const { cooldownMs } = alert.flapDamping ?? {}
  const needsProof =
    cooldownMs === undefined
      ? !isDataCurrent(check, context, subject)
      : overSince === undefined || elapsedMs(overSince, context.now) >= cooldownMs - LAST_PROOF_MS
  return needsProof && alert.isKnown?.(context, subject) !== true
}

function findingToObservations(
  name: CheckAlertName,
  subject: string,
  { suppressedBy, sentence, labels, facts, occurrenceId, present }: Finding & Pick<AlertObservation, 'present'>,
  open: OpenAlert | undefined,
  previousEpisode: string | undefined,
): AlertObservation[] {
  if (suppressedBy !== undefined) {
    // A suppressed finding clears its alert if the alert is still pending. A firing alert is left unchanged, because
    // the problem existed before it was suppressed.
    return open === undefined || open.firing ? [] : [{ name, subject, holds: false, sentence: suppressedBy }]
  }
  const activeObservation: AlertObservation = {
    name,
    subject,
    holds: true,
    sentence,
    facts,
    ...(labels && { labels }),
    ...(present && { present }),
  }
  const isNewOccurrence =
    open !== undefined &&
    occurrenceId !== undefined &&
    previousEpisode !== undefined &&
    previousEpisode !== occurrenceId
  return isNewOccurrence
    ? [{ name, subject, holds: false, sentence: 'It has happened again since.' }, activeObservation]
    : [activeObservation]
}
