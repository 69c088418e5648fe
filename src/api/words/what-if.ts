import { sanitizeLine } from '../../core/visible.ts'
import type { Quorum } from '../cluster.ts'

/** Returns the words that go beside the quorum margin if HA could not restart a guest, because the margin only counts votes. */
export function describeUnrecoverable({ unrecoverableGuests: names = [] }: Quorum): string | undefined {
  const [first] = names
  if (first === undefined) return undefined
  return `HA could not restart ${names.length === 1 ? sanitizeLine(first) : `${names.length} guests`}`
}
