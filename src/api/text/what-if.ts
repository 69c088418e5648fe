import { sanitizeLine } from '../../core/escape.ts'
import type { Quorum } from '../cluster.ts'

/**
 * Returns a warning if HA would be unable to restart some guests after a node failure. The warning is shown next to
 * "survives N more failures", because that number considers only quorum votes.
 */
export function describeUnrecoverableGuests({ unrecoverableGuests: names = [] }: Quorum): string | undefined {
  const [first] = names
  if (first === undefined) return undefined
  return `HA would be unable to restart ${names.length === 1 ? sanitizeLine(first) : `${names.length} guests`}`
}
