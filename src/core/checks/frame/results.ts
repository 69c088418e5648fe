import type { AlertSeverity } from '../../alert-catalog/types.ts'
import { ALERT_SEVERITIES } from '../../alert-catalog/types.ts'
import { blindSpotsOf } from './blind-spots.ts'
import type { AnyCheck, CheckContext, CheckRow, CheckState } from './check.ts'
import { clusterOfContext } from './context.ts'
import { type CheckedSource, isDataCurrent, standingFindings } from './judge.ts'

type ShownFinding = {
  readonly alert: string
  readonly severity: AlertSeverity
  readonly subject: string
  readonly sentence: string
  readonly firstStep: string
  readonly suppressedBy?: string
}

/** Returns the result of one check, including the objects that it examined. */
export function resultOf({ kind, context, alerts }: CheckedSource, check: AnyCheck) {
  const findings = alerts
    .filter((judged) => judged.check === check)
    .flatMap((judged) => {
      const { name: alert, alert: declared } = judged
      const standing = standingFindings(judged, context)
      const isStanding = new Set(standing)
      const excused = judged.findings.filter((each) => !isStanding.has(each))
      return [...standing.map((each) => ({ ...each, suppressedBy: undefined })), ...excused].map(
        ({ subject, sentence, suppressedBy }): ShownFinding => ({
          ...{ alert, subject, sentence, suppressedBy },
          ...{ severity: declared.severity, firstStep: declared.firstStep },
        }),
      )
    })
  const failing = findings.filter(({ suppressedBy }) => suppressedBy === undefined)
  const unwatched = blindSpotsOf(check, context).map(({ node, what, why }) => ({ node, what, why }))
  const severities = worstSeverities(failing)
  const { name, title, area } = check
  return {
    ...{ source: context.source, sourceKind: kind, name, title, area, findings, unwatched },
    state: failing.length > 0 ? 'failing' : stateWithoutFindings(check, context, unwatched.length > 0),
    rows: (check.rows?.(context) ?? []).map((row) => judgedRow(row, severities.get(row.subject))),
  } as const
}

function stateWithoutFindings(check: AnyCheck, context: CheckContext, hasBlindSpot: boolean): CheckState {
  if (hasBlindSpot) return 'unknown'
  const isFromJournals = check.journals !== undefined && check.readings === undefined
  if (isFromJournals && clusterOfContext(context)?.clues.ignoresJournals === true) return 'not-applicable'
  const applies = check.applies?.(context)
  // A section that Proxmox does not support, such as Ceph, is never current.
  const isCurrent = isDataCurrent(applies === false ? { ...check, sections: [] } : check, context)
  if (!isCurrent) return 'unknown'
  return (applies ?? hasAnyReading(check, context)) ? 'ok' : 'not-applicable'
}

function hasAnyReading({ readings = [], sections = [], journals = [] }: AnyCheck, context: CheckContext): boolean {
  const hasOtherInput = clusterOfContext(context) !== undefined && sections.length + journals.length > 0
  return readings.length === 0 || hasOtherInput || readings.some((reading) => context.known(reading).length > 0)
}

/** Returns the worst severity for each subject and for its parents, such as `pve1` for `pve1/tank`. */
function worstSeverities(findings: readonly ShownFinding[]): ReadonlyMap<string, AlertSeverity> {
  const worst = new Map<string, AlertSeverity>()
  for (const { subject, severity } of findings) {
    const parts = subject.split('/')
    for (const above of parts.map((_, index) => parts.slice(0, index + 1).join('/'))) {
      const known = worst.get(above) ?? severity
      worst.set(above, ALERT_SEVERITIES.indexOf(severity) > ALERT_SEVERITIES.indexOf(known) ? severity : known)
    }
  }
  return worst
}

function judgedRow({ subject, name, values, state }: CheckRow, severity: AlertSeverity | undefined) {
  const judged: CheckState = severity === undefined ? (state ?? 'ok') : 'failing'
  return { subject, name, state: judged, severity, values: [...values] }
}
