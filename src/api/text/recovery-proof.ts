import type { Host } from '../status.ts'
import { formatDurationText } from './format.ts'

/**
 * Describes when and how a host's recovery was last verified, such as
 * `verified 12 d 3 h ago by a test (booted in 2 min)`.
 */
export function describeRecoveryProof({ proved, by, bootMs, readyMs }: NonNullable<Host['recoveryProof']>): string {
  const times = [
    ...(bootMs === undefined ? [] : [`booted in ${formatDurationText(bootMs)}`]),
    ...(readyMs === undefined ? [] : [`ready in ${formatDurationText(readyMs)}`]),
  ]
  const method = by === 'test' ? 'a test' : 'a real recovery'
  return `verified ${formatDurationText(proved.agoMs)} ago by ${method}${times.length === 0 ? '' : ` (${times.join(', ')})`}`
}
