import { highestSeverity } from '../../alert-catalog/severity.ts'
import { formatFinding } from '../../alert-catalog/text.ts'
import type { AlertSeverity } from '../../alert-catalog/types.ts'
import { formatWords } from '../../words.ts'
import { findBlindSpots } from './blind-spots.ts'
import type { AnyCheck, CheckContext, CheckRow, CheckState } from './check.ts'
import { asClusterContext } from './context.ts'
import { isDataCurrent, listActiveFindings, type SourceCheckResults } from './evaluate.ts'

type FindingView = {
  readonly alert: string
  readonly severity: AlertSeverity
  readonly subject: string
  readonly sentence: string
  readonly firstStep: string
  readonly suppressedBy?: string
}

/** Returns the result of one check, including the objects that it examined. */
export function buildCheckResult({ kind, context, alerts }: SourceCheckResults, check: AnyCheck) {
  const findings = alerts
    .filter((evaluated) => evaluated.check === check)
    .flatMap((evaluated) => {
      const { name: alert, alert: definition } = evaluated
      const activeFindings = listActiveFindings(evaluated, context)
      const activeSet = new Set(activeFindings)
      const suppressedFindings = evaluated.findings.filter((finding) => !activeSet.has(finding))
      return [...activeFindings.map((finding) => ({ ...finding, suppressedBy: undefined })), ...suppressedFindings].map(
        (finding): FindingView => {
          const { subject, suppressedBy } = finding
          const present = definition.describePresent?.(subject, context)
          const advice = present?.firstStep ?? finding.facts?.firstStep ?? definition.firstStep
          return {
            ...{ alert, subject, suppressedBy, severity: definition.severity },
            sentence: formatFinding({ ...finding, present }),
            firstStep: formatWords(advice),
          }
        },
      )
    })
  const failing = findings.filter(({ suppressedBy }) => suppressedBy === undefined)
  const blindSpots = findBlindSpots(check, context)
  const hasLostData = blindSpots.some(({ isNeverRead }) => isNeverRead !== true)
  const unwatched = blindSpots.map(({ node, description, why }) => ({
    node,
    what: description,
    why,
  }))
  const severities = worstSeverities(failing)
  const { name, title, area } = check
  return {
    ...{ source: context.source, sourceKind: kind, name, title, area, findings, unwatched },
    state: failing.length > 0 ? 'failing' : computeBaseCheckState(check, context, hasLostData),
    rows: (check.rows?.(context) ?? []).map((row) => toResultRow(row, severities.get(row.subject))),
  } as const
}

function computeBaseCheckState(check: AnyCheck, context: CheckContext, hasBlindSpot: boolean): CheckState {
  if (hasBlindSpot) return 'unknown'
  const isFromJournals = check.journals !== undefined && check.readings === undefined
  if (isFromJournals && asClusterContext(context)?.evidence.ignoresJournals === true) return 'not-applicable'
  const applies = check.applies?.(context)
  // If the check does not apply, ignore its sections. An unsupported section, such as `ceph` on a cluster without Ceph,
  // never has current data, so the state would always be `unknown`.
  const isCurrent = isDataCurrent(applies === false ? { ...check, sections: [] } : check, context)
  if (!isCurrent) return 'unknown'
  return (applies ?? hasAnyReading(check, context)) ? 'ok' : 'not-applicable'
}

function hasAnyReading({ readings = [], sections = [], journals = [] }: AnyCheck, context: CheckContext): boolean {
  const hasOtherInput = asClusterContext(context) !== undefined && sections.length + journals.length > 0
  return (
    readings.length === 0 || hasOtherInput || readings.some((reading) => context.listKnownValues(reading).length > 0)
  )
}

/** Returns the worst severity for each subject and for its parents, such as `pve1` for `pve1/tank`. */
function worstSeverities(findings: readonly FindingView[]): ReadonlyMap<string, AlertSeverity> {
  const worst = new Map<string, AlertSeverity>()
  for (const { subject, severity } of findings) {
    const parts = subject.split('/')
    for (const subjectPrefix of parts.map((_, index) => parts.slice(0, index + 1).join('/'))) {
      worst.set(subjectPrefix, highestSeverity([severity, worst.get(subjectPrefix) ?? severity]))
    }
  }
  return worst
}

function toResultRow({ subject, name, values, state }: CheckRow, severity: AlertSeverity | undefined) {
  const rowState: CheckState = severity === undefined ? (state ?? 'ok') : 'failing'
  return { subject, name, state: rowState, severity, values: [...values] }
}
