import { listExceededLimits } from './limits.ts'
import { type Comparison, listLeftDown } from './measure.ts'
import type { OrdinaryNight } from './nights.ts'

/** The faults that are still open, by night. A night fails its test if it has other breaches, or no longer has these. */
export const KNOWN_BREACHES: Readonly<Record<string, readonly string[]>> = {
  'brown-out server': ['cut while booting: pve1'],
  'crash rack': ['cut while booting: pve3'],
  'self-fence rack': ['cut while booting: pve3'],
  // The UPS turns off without a warning, so no last message rings, and the watchdog's own container still runs.
  'worn-battery lone/outside': ['left without a ring: its machine'],
  'worn-battery lone/container': ['lost power on battery: pve1', 'left without a ring: pve1'],
  // The journal missed these shutdowns, so a second post warns that the other node would not be recovered.
  'quick-shutdown two/outside no-meter +5s': ['too many posts: 2, limit 1'],
  'quick-shutdown two/outside no-meter +10s': ['too many posts: 2, limit 1'],
  'quick-shutdown two/outside 14W-off +5s': ['too many posts: 2, limit 1'],
  'quick-shutdown two/outside 14W-off +10s': ['too many posts: 2, limit 1'],
}

/** Lists what went wrong in a night. Rewriting the table accepts none of this. */
export function listBreaches(night: OrdinaryNight, comparison: Comparison): string[] {
  const { findings, idleEpisodeCount, posts } = comparison.watched
  return [
    ...(idleEpisodeCount > 0 ? ['an episode had no effect'] : []),
    ...findings.map(({ kind, subject }) => `${kind}: ${subject}`),
    ...(night.quiet === undefined ? [] : listInterference(comparison)),
    ...listExceededLimits(night, posts),
  ]
}

/** If nothing fails, the watchdog must change nothing, and none of the judge's exceptions applies. */
function listInterference({ watched, alone }: Comparison): string[] {
  const unwanted = [...watched.interventions, ...watched.laterInterventions]
  const [down, downAlone] = [new Set(listLeftDown(watched.gaps)), new Set(listLeftDown(alone.gaps))]
  const differing = [...down, ...downAlone].filter((name) => down.has(name) !== downAlone.has(name))
  return [
    ...new Set(unwanted.map(({ kind, subject }) => `unwanted ${kind === 'other' ? 'change' : kind}: ${subject}`)),
    ...(differing.length === 0 ? [] : [`not as the owner left it: ${differing.join(', ')}`]),
    ...watched.excuses.map((name) => `needs an exception: ${name}`),
  ]
}
