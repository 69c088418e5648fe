import { checkCriticalDelivery, checkInhibitScope } from './checks/critical.ts'
import { checkDeadMansSwitch, checkDeadMansSwitchInhibition } from './checks/dead-mans-switch.ts'
import { checkReceivers, checkRouteReceivers } from './checks/receivers.ts'
import { checkRelayRedundancy } from './checks/relays.ts'
import { checkRepeatInterval, checkRootRoute, checkTimeIntervals, checkUnreachableRoutes } from './checks/structure.ts'
import { checkFollowRedirects, checkMaxAlerts, checkSendResolved, checkWebhookUrls } from './checks/webhooks.ts'
import type { YamlSource } from './entry.ts'
import type { AlertmanagerFinding } from './finding.ts'
import type { Labels } from './matcher-types.ts'
import {
  type AlertmanagerCheck,
  type AlertmanagerModel,
  buildModel,
  type CheckOptions,
  deadMansSwitchLabels,
  findMatchingRoutes,
  SAMPLE_CRITICAL_LABELS,
} from './model.ts'
import { effectiveRepeatIntervalMs } from './routes.ts'

const CHECKS: readonly AlertmanagerCheck[] = [
  checkRootRoute,
  checkRouteReceivers,
  checkReceivers,
  checkUnreachableRoutes,
  checkTimeIntervals,
  checkDeadMansSwitch,
  checkDeadMansSwitchInhibition,
  checkCriticalDelivery,
  checkInhibitScope,
  checkRepeatInterval,
  checkRelayRedundancy,
  checkSendResolved,
  checkMaxAlerts,
  checkWebhookUrls,
  checkFollowRedirects,
]

export type FindingWithPosition = AlertmanagerFinding & { readonly line?: number; readonly column?: number }

/** A receiver that an alert is routed to, and how often the notification repeats while the alert keeps firing. */
export type AlertDestination = { readonly receiver: string; readonly notifies: boolean; readonly everyMs: number }

export type AlertmanagerReport = {
  /** The findings, sorted by their position in the file. */
  readonly findings: readonly FindingWithPosition[]
  readonly deadMan: readonly AlertDestination[]
  readonly critical: readonly AlertDestination[]
  readonly model: AlertmanagerModel
}

/**
 * Checks a parsed alertmanager.yml for errors and risky settings. The file is interpreted the same way as in
 * Alertmanager. This function never throws.
 */
export function checkAlertmanager(source: YamlSource, options: CheckOptions): AlertmanagerReport {
  const findings: AlertmanagerFinding[] = []
  const model = buildModel(source, options, findings)
  for (const check of CHECKS) findings.push(...check(model))
  return {
    findings: locateFindings(findings, source),
    deadMan: findDestinations(model, deadMansSwitchLabels(options)),
    critical: findDestinations(model, SAMPLE_CRITICAL_LABELS),
    model,
  }
}

/** Adds a line and column to each finding, removes duplicates and sorts the findings by position. */
export function locateFindings(
  findings: readonly AlertmanagerFinding[],
  source: YamlSource,
): readonly FindingWithPosition[] {
  const seen = new Set<string>()
  return findings
    .map((finding): FindingWithPosition => ({ ...finding, ...source.position(finding.path, finding.at) }))
    .filter(({ line, column, code, sentence }) => {
      const key = `${line}:${column} ${code} ${sentence}`
      return !seen.has(key) && seen.add(key)
    })
    .sort((a, b) => (a.line ?? 0) - (b.line ?? 0) || (a.column ?? 0) - (b.column ?? 0))
}

function findDestinations(model: AlertmanagerModel, labels: Labels): readonly AlertDestination[] {
  const { all, notifyingRoutes } = findMatchingRoutes(model, labels)
  return all.map((route) => ({
    receiver: route.receiver,
    notifies: notifyingRoutes.includes(route),
    everyMs: effectiveRepeatIntervalMs(route),
  }))
}
