import { compareSeverity } from '../alert-catalog/severity.ts'
import type { AcceptedRisk, Silence } from '../alert-catalog/types.ts'
import { createIgnoreFilter, NEVER_MS } from '../alerts/routing/ignoring.ts'
import { stripFinalPeriod } from '../format.ts'
import { failure } from '../result.ts'
import { getRiskId, groupRisks, type Risk } from '../risk-catalog/risk.ts'

// Accepted risks are kept with the silences and not in the state, so no guard can see them.

/**
 * Marks the risks that the owner has accepted, or whose alerts they ignore. A risk returns if it becomes graver, or comes
 * to concern another subject.
 */
export function markAccepted(risks: readonly Risk[], silences: readonly Silence[]): Risk[] {
  const accepted = silences.flatMap(({ risk }) => risk ?? [])
  const isIgnored = createIgnoreFilter(silences.filter(({ risk }) => risk === undefined))
  return risks.map((risk) => {
    const { subjects, alerts = [] } = risk
    const rules = accepted.filter((rule) => rule.id === getRiskId(risk) && compareSeverity(rule, risk) <= 0)
    const covered = new Set(rules.flatMap((rule) => rule.subjects))
    const isCovered = rules.length > 0 && subjects.every((subject) => covered.has(subject))
    return isCovered || (alerts.length > 0 && alerts.every(isIgnored)) ? { ...risk, isAccepted: true } : risk
  })
}

/** Builds the ignore rule that accepts one of `risks` for its current subjects. */
export function buildAcceptance(id: string, risks: readonly Risk[], silences: readonly Silence[]) {
  const named = risks.filter((risk) => getRiskId(risk) === id)
  if (named.length === 0)
    return failure(
      'unknown-risk',
      `No risk ${id} is listed. Run \`status --all\`, \`audit\` or \`report\` to see the current ones. \`config check\` always shows all of its risks.`,
    )
  const open = markAccepted(named, silences).filter(({ isAccepted }) => !isAccepted)
  const [risk] = groupRisks(open)
  if (risk === undefined) return failure('already-ignored', `Risk ${id} has already been accepted.`)
  const alerts = open.flatMap((each) => each.alerts ?? [])
  const { sentence, severity, subjects } = risk
  const accepted: AcceptedRisk = { id, title: stripFinalPeriod(sentence), severity, subjects, alerts }
  return { ok: true, risk, rule: { matchers: [], isIgnoreRule: true, risk: accepted, endsMs: NEVER_MS } } as const
}
