import type { Severity } from '../codes.ts'
import type { RebootCause, RebootVerdict } from './types.ts'

const EXPECTED_CAUSES: ReadonlySet<RebootCause> = new Set(['clean-reboot', 'clean-shutdown', 'update', 'own-cycle'])
/**
 * The reboot causes that are reported only as a warning, because they do not indicate a fault in the machine: its power
 * was cut, it was reset, or there are no logs.
 */
const WARNING_CAUSES: ReadonlySet<RebootCause> = new Set(['power-loss', 'hard-reset', 'cannot-tell'])

/** Reports whether the reboot was intentional, or was caused and already reported by the watchdog. */
export function isExpectedReboot({ cause }: Pick<RebootVerdict, 'cause'>): boolean {
  return EXPECTED_CAUSES.has(cause)
}

/** Returns the severity with which a reboot is reported. */
export function getRebootSeverity({ cause }: Pick<RebootVerdict, 'cause'>): Severity {
  if (EXPECTED_CAUSES.has(cause)) return 'info'
  return WARNING_CAUSES.has(cause) ? 'warning' : 'critical'
}
