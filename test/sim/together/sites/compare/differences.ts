import { MINUTE_MS } from '../../../../../src/core/time.ts'
import { isRing } from '../arrivals.ts'
import type { Night } from '../night.ts'

export type Difference = {
  readonly verdict: 'worse' | 'different' | 'better'
  /** The list is sorted by this number, with the gravest setback first. */
  readonly rank: number
  readonly lines: readonly string[]
}

/** Polls drift between two versions, so a ring has moved only if it is further off than this. */
const RING_TOLERANCE_MS = 2 * MINUTE_MS

const listRings = ({ posts }: Night) => posts.filter(isRing)
const listFindings = ({ findings }: Night) => findings.map(({ kind, subject }) => `${kind} (${subject})`)
const isWhole = ({ outcome }: Night) => outcome.kind === 'whole'
const hasOthers = (items: readonly string[], known: readonly string[]) => items.some((item) => !known.includes(item))
const ringsMoreOften = (night: Night, other: Night) => listRings(night).length > listRings(other).length
const leavesMoreDown = (night: Night, other: Night) =>
  !isWhole(night) && (isWhole(other) || hasOthers(night.stillDown, other.stillDown))

function ringsLater(night: Night, other: Night): boolean {
  const otherRings = listRings(other)
  return listRings(night).some(({ atMs }, index) => atMs > (otherRings[index]?.atMs ?? atMs) + RING_TOLERANCE_MS)
}

/** The ways in which one night can be worse than another, with the gravest first. */
const SETBACKS = Object.entries<(night: Night, other: Night) => boolean>({
  'it breaks a rule': (night, other) => hasOthers(listFindings(night), listFindings(other)),
  'more stays down': leavesMoreDown,
  'something stays down, and a ring is lost': (night, other) => !isWhole(night) && ringsMoreOften(other, night),
  'it cuts more, and gains nothing': (night, other) =>
    night.cuts.length > other.cuts.length && !leavesMoreDown(other, night),
  'something stays down, and a ring is later': (night, other) => !isWhole(night) && ringsLater(night, other),
  'it ends whole, but rings more': (night, other) => isWhole(night) && ringsMoreOften(night, other),
})

const formatItems = (items: readonly string[]) => items.join(', ') || 'none'

const ASPECTS = Object.entries<(night: Night) => string>({
  findings: (night) => formatItems(listFindings(night).toSorted()),
  outcome: ({ outcome }) => outcome.kind,
  down: ({ stillDown }) => formatItems(stillDown),
  cuts: ({ cuts }) => formatItems(cuts.toSorted()),
  starts: ({ starts }) => formatItems(starts.toSorted()),
})

function describeRings(night: Night): string {
  const rings = listRings(night).map(({ atMs, message }) => `"${message.title}" at ${Math.floor(atMs / MINUTE_MS)} min`)
  return formatItems(rings)
}

/** Compares two plays of a story, and returns undefined if they agree. A night that is worse in any way is `worse`. */
export function findDifference(before: Night, now: Night): Difference | undefined {
  const changed = ASPECTS.filter(([, describe]) => describe(before) !== describe(now))
  const haveRingsChanged = [ringsMoreOften, ringsLater].some((differs) => differs(now, before) || differs(before, now))
  if (haveRingsChanged) changed.push(['rings', describeRings])
  if (changed.length === 0) return undefined

  const lines = changed.map(([name, describe]) => `${name}: ${describe(before)} -> ${describe(now)}`)
  for (const [rank, [reason, isWorse]] of SETBACKS.entries())
    if (isWorse(now, before)) return { verdict: 'worse', rank, lines: [reason, ...lines] }
  if (SETBACKS.some(([, isWorse]) => isWorse(before, now)))
    return { verdict: 'better', rank: SETBACKS.length + 1, lines }
  return { verdict: 'different', rank: SETBACKS.length, lines }
}
