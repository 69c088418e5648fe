import type { Path } from '../path.ts'
import { closestMatch } from '../problems/nearest.ts'

/** A conflict between two parts of the configuration. `path` locates one part, and `first` locates the other. */
export type ConfigFinding = {
  readonly path: Path
  readonly first?: Path
  readonly message: string
  readonly value?: string
  readonly suggestion?: string
  readonly instead?: readonly string[]
}

/**
 * Builds the error message for an unknown name. The message suggests the closest match, or lists the known names and
 * the section where a new one can be added.
 */
export function describeUnknownName(
  what: string,
  name: string,
  known: readonly string[],
  section: string,
): Pick<ConfigFinding, 'message' | 'suggestion'> {
  const suggestion = closestMatch(name, known)
  // Treat a name that differs from a known one only in its number (pve3 when pve1 and pve2 exist) as a missing entry
  // rather than a typo.
  const isNumbered = suggestion?.replaceAll(/\d+/g, '') === name.replaceAll(/\d+/g, '')
  if (suggestion !== undefined && !isNumbered) return { message: `there is no ${what} named ${name}`, suggestion }
  const others = [...new Set(known)].slice(0, 10).join(', ')
  const there = others === '' ? 'none are configured' : `known: ${others}`
  return { message: `there is no ${what} named ${name} (${there}); add it under \`${section}\`` }
}
