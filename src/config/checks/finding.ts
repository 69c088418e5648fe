import type { Path } from '../path.ts'
import { closestMatch } from '../problems/closest-match.ts'

/**
 * A conflict between two parts of the configuration. `path` locates one part, and `conflictingPath` locates the other.
 */
export type ConfigFinding = {
  readonly path: Path
  readonly conflictingPath?: Path
  readonly message: string
  readonly value?: string
  readonly suggestion?: string
  readonly replacementLines?: readonly string[]
}

/**
 * Builds the error message for an unknown name. The message suggests the closest match, or lists the known names and
 * the section where a new one can be added.
 */
export function describeUnknownName(
  kind: string,
  name: string,
  knownNames: readonly string[],
  section: string,
): Pick<ConfigFinding, 'message' | 'suggestion'> {
  const suggestion = closestMatch(name, knownNames)
  // If a name differs from a known name only in its digits, assume a missing entry rather than a typo. For example, do
  // not suggest pve1 for pve3.
  const differsOnlyInDigits = suggestion?.replaceAll(/\d+/g, '') === name.replaceAll(/\d+/g, '')
  if (suggestion !== undefined && !differsOnlyInDigits)
    return { message: `there is no ${kind} named ${name}`, suggestion }
  const nameList = [...new Set(knownNames)].slice(0, 10).join(', ')
  const hint = nameList === '' ? 'none are configured' : `known: ${nameList}`
  return { message: `there is no ${kind} named ${name} (${hint}); add it under \`${section}\`` }
}
