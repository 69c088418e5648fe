import type { Path } from '../path.ts'
import { nearest } from '../problems/nearest.ts'

/** Something that contradicts something else in the configuration. `first` is the place that it contradicts. */
export type Finding = {
  readonly path: Path
  readonly first?: Path
  readonly message: string
  readonly value?: string
  readonly suggestion?: string
  readonly instead?: readonly string[]
}

/** About a name that stands for nothing: the one that was meant, or what there is and where to add another. */
export function unknownName(
  what: string,
  name: string,
  known: readonly string[],
  section: string,
): Pick<Finding, 'message' | 'suggestion'> {
  const suggestion = nearest(name, known)
  // pve3 beside pve1 and pve2 is not a typo: it is missing.
  const isNumbered = suggestion?.replaceAll(/\d+/g, '') === name.replaceAll(/\d+/g, '')
  if (suggestion !== undefined && !isNumbered) return { message: `there is no ${what} called ${name}`, suggestion }
  const others = [...new Set(known)].slice(0, 10).join(', ')
  const there = others === '' ? 'there is none yet' : `known: ${others}`
  return { message: `there is no ${what} called ${name} (${there}); add it under \`${section}\`` }
}
