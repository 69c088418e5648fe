import { sanitizeLine } from '../../core/escape.ts'
import type { Quorum } from '../cluster.ts'

/**
 * Returns a note to show next to the quorum margin if HA could not restart a guest. The margin only counts votes, so it
 * does not reveal this.
 */
export function describeUnrecoverableGuests({ unrecoverableGuests: names = [] }: Quorum): string | undefined {
  const [first] = names
  if (first === undefined) return undefined
  return `HA could not restart ${names.length === 1 ? sanitizeLine(first) : `${names.length} guests`}`
}
