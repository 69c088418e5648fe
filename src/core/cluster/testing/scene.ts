import { watchBoots } from '../boots.ts'
import { watchStops } from '../clean-stops.ts'
import { type AlertObservation, type Episodes, judgeConditions, type OpenAlert } from '../conditions/judge.ts'
import type { ExternalFacts, RuleContext } from '../conditions/rule.ts'
import { judgeCluster } from '../model.ts'
import type { ClusterViews } from '../types.ts'
import { type LabSpec, lab, NOW } from './lab.ts'

export function contextOf(
  views: ClusterViews,
  clues: ExternalFacts = {},
  before: Partial<RuleContext> = {},
): RuleContext {
  const model = judgeCluster(views, before.model?.at ?? NOW)
  return { model, boots: watchBoots(before.boots ?? {}, model), stops: watchStops(before.stops ?? {}, model), clues }
}

export function findingsIn(
  spec: LabSpec,
  open: readonly OpenAlert[] = [],
  clues: ExternalFacts = {},
  episodes: Episodes = {},
) {
  return judgeConditions(contextOf(lab(spec), clues), open, episodes).findings
}

/** Returns `NAME SUBJECT` for each condition that is true. */
export function held(findings: readonly AlertObservation[]): string[] {
  return findings.filter(({ holds }) => holds).map(({ name, subject }) => `${name} ${subject}`)
}

export function over(findings: readonly AlertObservation[]): string[] {
  return findings.filter(({ holds }) => !holds).map(({ name, subject }) => `${name} ${subject}`)
}

export const open = (name: string, subject: string, firing = true): OpenAlert => ({ name, subject, firing })
