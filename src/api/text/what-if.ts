import { sanitizeLine } from '../../core/escape.ts'
import type { Quorum } from '../cluster.ts'

/**
 * Returns a warning if there are guests that HA would be unable to restart after a node failure. It is shown next to the number
 * of failures that the cluster can survive, because that number is based only on quorum votes.
 */
export function describeUnrecoverableGuests({ unrecoverableGuests: names = [] }: Quorum): string | undefined {
  const [first] = names
  if (first === undefined) return undefined
  return `HA could not restart ${names.length === 1 ? sanitizeLine(first) : `${names.length} guests`}`
}
