import { MINUTE_MS } from '../../../../../src/core/time.ts'
import { isRing } from '../arrivals.ts'
import type { Night } from '../night.ts'
import { describeFirstChange } from './first-change.ts'

export type Difference = {
  readonly verdict: 'worse' | 'different' | 'better'
  /** The list is sorted by this number, with the gravest setback first. */
  readonly rank: number
  readonly lines: readonly string[]
}

/** Polls drift between two versions, so a ring has moved only if it is further off than this. */
const RING_TOLERANCE_MS = 2 * MINUTE_MS

/** An outage has changed if it is longer or shorter by at least this much. */
const MIN_DOWNTIME_CHANGE_MS = 2 * MINUTE_MS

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

/** Two plays of a story end at different times, so what stays down counts until the later end in both. */
function measureDowntimeMs(subject: string, night: Night, other: Night): number {
  const endMs = Math.max(night.ownerUpAtMs, other.ownerUpAtMs)
  const outages = night.outages.filter((outage) => outage.subject === subject)
  return outages.reduce((sum, { fromMs, toMs = endMs }) => sum + toMs - fromMs, 0)
}

/** Lists the hosts, guests and applications that are down for longer than in the other night. */
function listLongerDown(night: Night, other: Night): string[] {
  const subjects = new Set(night.outages.map(({ subject }) => subject))
  return [...subjects].filter((subject) => {
    const addedMs = measureDowntimeMs(subject, night, other) - measureDowntimeMs(subject, other, night)
    return addedMs >= MIN_DOWNTIME_CHANGE_MS
  })
}

/** The ways in which one night can be worse than another, with the gravest first. */
const SETBACKS = Object.entries<(night: Night, other: Night) => boolean>({
  'it breaks a rule': (night, other) => hasOthers(listFindings(night), listFindings(other)),
  'more stays down': leavesMoreDown,
  'something stays down, and a ring is lost': (night, other) => !isWhole(night) && ringsMoreOften(other, night),
  'it cuts more, and gains nothing': (night, other) =>
    night.cuts.length > other.cuts.length && !leavesMoreDown(other, night),
  'something is down for longer': (night, other) => listLongerDown(night, other).length > 0,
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

function describeDowntimes(before: Night, now: Night): string[] {
  const format = (ms: number) => `${(ms / MINUTE_MS).toFixed(1)} min`
  return [...listLongerDown(now, before), ...listLongerDown(before, now)].map((subject) => {
    const [beforeMs, nowMs] = [measureDowntimeMs(subject, before, now), measureDowntimeMs(subject, now, before)]
    return `downtime of ${subject}: ${format(beforeMs)} -> ${format(nowMs)}`
  })
}

/** Compares two plays of a story, and returns undefined if they agree. A night that is worse in any way is `worse`. */
export function findDifference(before: Night, now: Night): Difference | undefined {
  const changed = ASPECTS.filter(([, describe]) => describe(before) !== describe(now))
  const haveRingsChanged = [ringsMoreOften, ringsLater].some((differs) => differs(now, before) || differs(before, now))
  if (haveRingsChanged) changed.push(['rings', describeRings])
  const lines = [
    ...changed.map(([name, describe]) => `${name}: ${describe(before)} -> ${describe(now)}`),
    ...describeDowntimes(before, now),
  ]
  if (lines.length === 0) return undefined

  for (const [rank, [reason, isWorse]] of SETBACKS.entries())
    if (isWorse(now, before)) return { verdict: 'worse', rank, lines: [reason, ...lines] }
  if (SETBACKS.some(([, isWorse]) => isWorse(before, now)))
    return { verdict: 'better', rank: SETBACKS.length + 1, lines }
  return { verdict: 'different', rank: SETBACKS.length, lines }
}

/** Compares two plays as `findDifference` does, and also every post and edit. */
export function findExactDifference(before: Night, now: Night): Difference | undefined {
  const difference = findDifference(before, now)
  const lines = describeFirstChange(before.arrivals, now.arrivals)
  if (lines.length === 0) return difference
  if (difference === undefined) return { verdict: 'different', rank: SETBACKS.length, lines }
  return { ...difference, lines: [...difference.lines, ...lines] }
}
