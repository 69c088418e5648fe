import type { Severity } from '../codes.ts'
import type { RebootCause, RebootVerdict } from './types.ts'

const EXPECTED_CAUSES: ReadonlySet<RebootCause> = new Set([
  'clean-reboot',
  'clean-shutdown',
  'update',
  'own-cycle',
  'timer-test',
])
/**
 * The reboot causes that are reported as `warning` rather than `critical`, because they do not indicate a fault in the
 * machine itself.
 */
const WARNING_CAUSES: ReadonlySet<RebootCause> = new Set(['power-loss', 'hard-reset', 'cannot-tell'])

/**
 * Reports whether a reboot was expected. This covers intentional reboots and the watchdog's own power cycles, which are
 * reported separately.
 */
export function isExpectedReboot({ cause }: Pick<RebootVerdict, 'cause'>): boolean {
  return EXPECTED_CAUSES.has(cause)
}

/** Returns why a node was away before a reboot. A power cycle that recovers it ends a failure. */
export function classifyAbsence({ cause, plannedAs }: RebootVerdict): 'failure' | 'planned' | 'unknown' {
  if (cause === 'cannot-tell') return 'unknown'
  const isRecovery = cause === 'own-cycle' && plannedAs === undefined
  return isExpectedReboot({ cause }) && !isRecovery ? 'planned' : 'failure'
}

/** Returns the severity with which a reboot is reported. */
export function getRebootSeverity({ cause }: Pick<RebootVerdict, 'cause'>): Severity {
  if (EXPECTED_CAUSES.has(cause)) return 'info'
  return WARNING_CAUSES.has(cause) ? 'warning' : 'critical'
}
