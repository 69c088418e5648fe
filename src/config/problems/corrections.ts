import type { z } from 'zod'
import { isRecord } from '../../core/json.ts'
import { type Path, valueAt } from '../path.ts'
import { normalizeWord } from '../slips/as-seen.ts'
import { DURATION_EXPECTED, VARIABLE_EXPECTED } from '../values.ts'
import { normalizeBooleanWord, normalizeDuration } from './shown-value.ts'

type Issue = z.core.$ZodIssue

/**
 * Returns the data with rejected but unambiguous values corrected, such as `10 minutes`, `yes`, `Kasa` or a name in
 * typographic quotes. Returns undefined if there is nothing to correct. Accepted values are never touched, so no valid
 * file changes its meaning.
 */
export function applyCorrections(data: unknown, issues: readonly Issue[]): unknown {
  let result = data
  for (const { path, value } of issues.flatMap((issue) => correctionsForIssue(issue, [], data))) {
    result = withValueAtPath(result, path, value)
  }
  return result === data ? undefined : result
}

type Correction = { readonly path: Path; readonly value: unknown }

function correctionsForIssue(issue: Issue, base: Path, data: unknown): Correction[] {
  const path = [...base, ...(issue.path as Path)]
  const given = valueAt(data, path)
  if (issue.code === 'invalid_union' && !('discriminator' in issue)) {
    const found = issue.errors.map((form) => form.flatMap((one) => correctionsForIssue(one, path, data)))
    return found.find((some) => some.length > 0) ?? []
  }
  if (typeof given !== 'string') return []
  // Outlet names come from the device and may contain any character, so they are only trimmed.
  const value = path.at(-1) === 'outlet' ? given.trim() : correctedValue(given, issue)
  return value === undefined || value === given ? [] : [{ path, value }]
}

function correctedValue(given: string, issue: Issue): unknown {
  const word = normalizeWord(given)
  if (issue.message === DURATION_EXPECTED) return normalizeDuration(word)
  if (issue.message === VARIABLE_EXPECTED) return word.replace(/^\$(?:\{(\w+)\}|(\w+))$/, '$1$2')
  if (issue.code === 'invalid_type') {
    if (issue.expected === 'boolean') return parseBooleanWord(word)
    const isNumber = ['number', 'int'].includes(issue.expected)
    return isNumber && /^\d{1,9}(?:\.\d{1,6})?$/.test(word) ? Number(word) : undefined
  }
  const options = allowedValues(issue)
  if (options === undefined) return word
  return options.includes(word) ? word : options.find((option) => option.toLowerCase() === word.toLowerCase())
}

function parseBooleanWord(word: string): boolean | undefined {
  const nearest = normalizeBooleanWord(word)
  return nearest === undefined || /^[01]$/.test(word) ? undefined : nearest === 'true'
}

/** Returns the allowed values, or undefined if the issue is not about a fixed set of values. */
function allowedValues(issue: Issue): readonly string[] | undefined {
  if (issue.code === 'invalid_value') return issue.values.map(String)
  if (issue.code !== 'invalid_union') return undefined
  return ((issue as { options?: readonly unknown[] }).options ?? []).map(String)
}

/** Sets the value at `path`. It copies the maps and lists along the path, so the input is not modified. */
function withValueAtPath(data: unknown, path: Path, value: unknown): unknown {
  const [step, ...rest] = path
  if (step === undefined) return value
  if (Array.isArray(data)) return data.with(step as number, withValueAtPath(data[step as number], rest, value))
  if (!isRecord(data)) return data
  const copy = Object.assign(Object.create(Object.getPrototypeOf(data)), data) as Record<string, unknown>
  Object.defineProperty(copy, step, {
    value: withValueAtPath(data[step], rest, value),
    enumerable: true,
    configurable: true,
    writable: true,
  })
  return copy
}
