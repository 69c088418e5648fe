import { updateBootRecords } from '../boots.ts'
import { updateCleanStopIndicators } from '../clean-stops.ts'
import { type AlertObservation, evaluateClusterRules, type OccurrenceIds, type OpenAlert } from '../conditions/judge.ts'
import type { ExternalFacts, RuleContext } from '../conditions/rule.ts'
import { buildClusterModel } from '../model.ts'
import type { ClusterViews } from '../types.ts'
import { buildClusterViews, NOW, type TestClusterSpec } from './lab.ts'

export function ruleContextOf(
  views: ClusterViews,
  clues: ExternalFacts = {},
  before: Partial<RuleContext> = {},
): RuleContext {
  const model = buildClusterModel(views, before.model?.at ?? NOW)
  return {
    model,
    boots: updateBootRecords(before.boots ?? {}, model),
    stops: updateCleanStopIndicators(before.stops ?? {}, model),
    clues,
  }
}

export function findingsIn(
  spec: TestClusterSpec,
  open: readonly OpenAlert[] = [],
  clues: ExternalFacts = {},
  episodes: OccurrenceIds = {},
) {
  return evaluateClusterRules(ruleContextOf(buildClusterViews(spec), clues), open, episodes).findings
}

/** Returns `NAME SUBJECT` for each condition that is true. */
export function activeAlertKeys(findings: readonly AlertObservation[]): string[] {
  return findings.filter(({ holds }) => holds).map(({ name, subject }) => `${name} ${subject}`)
}

export function clearedAlertKeys(findings: readonly AlertObservation[]): string[] {
  return findings.filter(({ holds }) => !holds).map(({ name, subject }) => `${name} ${subject}`)
}

export const open = (name: string, subject: string, firing = true): OpenAlert => ({ name, subject, firing })
