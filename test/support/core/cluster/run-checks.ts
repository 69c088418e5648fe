import { CHECKS } from '../../../../src/core/checks/catalog.ts'
import type { ClusterFacts, OpenAlert } from '../../../../src/core/checks/frame/check.ts'
import { createClusterContext } from '../../../../src/core/checks/frame/context.ts'
import { type AlertObservation, type OccurrenceIds, runChecks } from '../../../../src/core/checks/frame/evaluate.ts'
import { updateBootRecords } from '../../../../src/core/cluster/boots.ts'
import { updateCleanStopIndicators } from '../../../../src/core/cluster/clean-stops.ts'
import type { ExternalFacts } from '../../../../src/core/cluster/external-facts.ts'
import { buildClusterModel } from '../../../../src/core/cluster/model.ts'
import type { ClusterViews } from '../../../../src/core/cluster/types.ts'
import { printObservations } from '../checks/observations.ts'
import { buildClusterViews, NOW, type TestClusterSpec } from './lab.ts'

export function buildClusterFacts(
  views: ClusterViews,
  evidence: ExternalFacts = {},
  before: Partial<ClusterFacts> = {},
): ClusterFacts {
  const model = buildClusterModel(views, before.model?.at ?? NOW)
  return {
    model,
    boots: updateBootRecords(before.boots ?? {}, model),
    cleanStops: updateCleanStopIndicators(before.cleanStops ?? {}, model),
    evidence,
  }
}

/** Runs the cluster checks on `facts`, without fetching any additional readings. */
export function evaluateClusterRules(
  facts: ClusterFacts,
  open: readonly OpenAlert[],
  occurrenceIds: OccurrenceIds = {},
) {
  return printObservations(
    runChecks('cluster', CHECKS.cluster, createClusterContext(facts.model, { ...facts, open })),
    occurrenceIds,
  )
}

export function evaluateClusterFindings(
  spec: TestClusterSpec,
  open: readonly OpenAlert[] = [],
  externalFacts: ExternalFacts = {},
  occurrenceIds: OccurrenceIds = {},
) {
  return evaluateClusterRules(buildClusterFacts(buildClusterViews(spec), externalFacts), open, occurrenceIds).findings
}

/** Returns a `NAME SUBJECT` string for each finding whose alert condition is true. */
export function activeAlertKeys(findings: readonly AlertObservation[]): string[] {
  return findings.filter(({ holds }) => holds).map(({ name, subject }) => `${name} ${subject}`)
}

export function clearedAlertKeys(findings: readonly AlertObservation[]): string[] {
  return findings.filter(({ holds }) => !holds).map(({ name, subject }) => `${name} ${subject}`)
}

export const buildOpenAlert = (name: string, subject: string, firing = true): OpenAlert => ({ name, subject, firing })
