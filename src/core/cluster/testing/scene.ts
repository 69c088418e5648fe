import { CHECKS } from '../../checks/catalog.ts'
import type { ClusterFacts, OpenAlert } from '../../checks/frame/check.ts'
import { clusterContext } from '../../checks/frame/context.ts'
import { type AlertObservation, type OccurrenceIds, observationsOf, runChecks } from '../../checks/frame/judge.ts'
import { updateBootRecords } from '../boots.ts'
import { updateCleanStopIndicators } from '../clean-stops.ts'
import type { ExternalFacts } from '../external-facts.ts'
import { buildClusterModel } from '../model.ts'
import type { ClusterViews } from '../types.ts'
import { buildClusterViews, NOW, type TestClusterSpec } from './lab.ts'

export function ruleContextOf(
  views: ClusterViews,
  clues: ExternalFacts = {},
  before: Partial<ClusterFacts> = {},
): ClusterFacts {
  const model = buildClusterModel(views, before.model?.at ?? NOW)
  return {
    model,
    boots: updateBootRecords(before.boots ?? {}, model),
    stops: updateCleanStopIndicators(before.stops ?? {}, model),
    clues,
  }
}

/** Runs all checks of a cluster that need no readings. */
export function evaluateClusterRules(facts: ClusterFacts, open: readonly OpenAlert[], episodes: OccurrenceIds = {}) {
  return observationsOf(runChecks('cluster', CHECKS.cluster, clusterContext(facts.model, { ...facts, open })), episodes)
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
