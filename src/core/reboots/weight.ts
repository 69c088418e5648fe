import type { Severity } from '../codes.ts'
import type { RebootCause, RebootVerdict } from './types.ts'

const IN_ORDER: ReadonlySet<RebootCause> = new Set(['clean-reboot', 'clean-shutdown', 'update', 'own-cycle'])
/** The causes that do not indicate a fault of the machine: its power was cut, it was reset, or there are no logs. */
const WORTH_A_LOOK: ReadonlySet<RebootCause> = new Set(['power-loss', 'hard-reset', 'cannot-tell'])

/** Reports whether the reboot was intentional, or was caused and already reported by the watchdog. */
export function isExpected({ cause }: Pick<RebootVerdict, 'cause'>): boolean {
  return IN_ORDER.has(cause)
}

/** Returns the severity of the event for a reboot. */
export function severityOf({ cause }: Pick<RebootVerdict, 'cause'>): Severity {
  if (IN_ORDER.has(cause)) return 'info'
  return WORTH_A_LOOK.has(cause) ? 'warning' : 'critical'
}
