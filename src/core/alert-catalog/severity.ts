import { ALERT_SEVERITIES, type AlertSeverity } from './types.ts'

export const SEVERITIES_BY_URGENCY: readonly AlertSeverity[] = ALERT_SEVERITIES.toReversed()

/** Returns the rank of a severity, where 0 is the lowest. */
export const severityRank = (severity: AlertSeverity) => ALERT_SEVERITIES.indexOf(severity)

/** Sorts the most severe item first. */
export function compareSeverity(a: { severity: AlertSeverity }, b: { severity: AlertSeverity }): number {
  return severityRank(b.severity) - severityRank(a.severity)
}

export function highestSeverity(severities: readonly AlertSeverity[]): AlertSeverity {
  return SEVERITIES_BY_URGENCY.find((severity) => severities.includes(severity)) ?? 'info'
}

export function isCriticalOrWorse(severity: AlertSeverity): boolean {
  return severityRank(severity) >= severityRank('critical')
}
