import type { Naming } from '../alert-catalog/built-in-types.ts'
import type { CheckAlertName } from '../alert-catalog/names.ts'
import type { Labels } from '../alert-catalog/types.ts'
import * as declared from './all.ts'
import { createBlindSpotCheck } from './frame/blind-spots.ts'
import { type AnyCheck, CHECK_AREAS, type CheckAlert, type CheckContext, type SourceKind } from './frame/check.ts'
import { listCheckAlerts } from './frame/evaluate.ts'
import { formatCheckAlertSummary, subjectLabels } from './frame/labels.ts'

function listChecksByKind(kind: SourceKind): readonly AnyCheck[] {
  const checks = Object.values<AnyCheck>(declared)
    .filter(({ source = 'cluster' }) => source === kind)
    .sort((a, b) => CHECK_AREAS.indexOf(a.area) - CHECK_AREAS.indexOf(b.area) || (a.name < b.name ? -1 : 1))
  return [...checks, createBlindSpotCheck(kind, checks)]
}

/** The checks for clusters and for Backup Servers, in display order. */
export const CHECKS = {
  cluster: listChecksByKind('cluster'),
  'backup-server': listChecksByKind('backup-server'),
} as const

export const ALL_CHECKS: readonly AnyCheck[] = Object.values(CHECKS).flat()

/** Calls `getItems` for each check and returns the combined results without duplicates. */
export function collectDeclarations<T>(
  checks: readonly AnyCheck[],
  getItems: (check: AnyCheck) => readonly T[] | undefined,
): T[] {
  return [...new Set(checks.flatMap((check) => getItems(check) ?? []))]
}

export type DeclaredAlert = CheckAlert<CheckContext> & { readonly source: SourceKind }

export const CHECK_ALERTS: ReadonlyMap<string, DeclaredAlert> = new Map(
  ALL_CHECKS.flatMap((check) =>
    listCheckAlerts(check).map(([name, alert]) => [name, { ...alert, source: check.source ?? 'cluster' }] as const),
  ),
)

export function isCheckAlert(name: string): name is CheckAlertName {
  return CHECK_ALERTS.has(name)
}

/** Derives an alert's labels from its subject, such as `home/pve1/tank`. */
export function checkAlertLabels(name: string, subject: string): Labels {
  const alert = CHECK_ALERTS.get(name)
  return alert === undefined ? {} : subjectLabels(alert.subjectKind, subject, alert.source)
}

export function checkAlertSummary(name: string, subject: string, naming: Naming = {}, onlyNode?: string): string {
  const alert = CHECK_ALERTS.get(name)
  return alert === undefined ? name : formatCheckAlertSummary(alert, alert.source, subject, naming, onlyNode)
}
