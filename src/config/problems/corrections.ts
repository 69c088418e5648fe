import type { z } from 'zod'
import { isRecord } from '../../core/json.ts'
import { type Path, valueAt } from '../path.ts'
import { normalizeWord } from '../typos/normalize.ts'
import { INVALID_DURATION_MESSAGE, INVALID_VARIABLE_MESSAGE } from '../values.ts'
import { normalizeBooleanWord, normalizeDuration } from './value-format.ts'

type Issue = z.core.$ZodIssue

/**
 * Returns a copy of `data` in which invalid values with an unambiguous meaning are corrected, such as `10 minutes`,
 * `yes`, `Kasa` or a name in typographic quotes. Returns undefined if there is nothing to correct. Only values that the
 * schema rejected are changed, so a valid file is never affected.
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
  const rawValue = valueAt(data, path)
  const channelValue = path[0] === 'channels' ? correctChannelValue(path.at(-1), rawValue) : undefined
  if (channelValue !== undefined) return [{ path, value: channelValue }]
  if (issue.code === 'invalid_union' && !('discriminator' in issue)) {
    const found = issue.errors.map((memberIssues) =>
      memberIssues.flatMap((nestedIssue) => correctionsForIssue(nestedIssue, path, data)),
    )
    return found.find((corrections) => corrections.length > 0) ?? []
  }
  if (typeof rawValue !== 'string') return []
  // Outlet names come from the device and may contain any character, so they are only trimmed.
  const value = path.at(-1) === 'outlet' ? rawValue.trim() : correctedValue(rawValue, issue)
  return value === undefined || value === rawValue ? [] : [{ path, value }]
}

/** Reads `buttons: off` as `none`, and Telegram's IDs with commas between them, as its URL form has them, as a list. */
function correctChannelValue(key: Path[number] | undefined, value: unknown): unknown {
  if (key === 'buttons') return normalizeBooleanWord(String(value)) === 'false' ? 'none' : undefined
  const isList = (key === 'users' || key === 'chats') && typeof value === 'string' && value.includes(',')
  return isList ? value.split(',').map(normalizeWord) : undefined
}

function correctedValue(rawValue: string, issue: Issue): unknown {
  const word = normalizeWord(rawValue)
  if (issue.message === INVALID_DURATION_MESSAGE) return normalizeDuration(word)
  if (issue.message === INVALID_VARIABLE_MESSAGE) return word.replace(/^\$(?:\{(\w+)\}|(\w+))$/, '$1$2')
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
  const normalized = normalizeBooleanWord(word)
  return normalized === undefined || /^[01]$/.test(word) ? undefined : normalized === 'true'
}

/** Returns the allowed values, or undefined if the issue is not about a fixed set of values. */
function allowedValues(issue: Issue): readonly string[] | undefined {
  if (issue.code === 'invalid_value') return issue.values.map(String)
  if (issue.code !== 'invalid_union') return undefined
  return ((issue as { options?: readonly unknown[] }).options ?? []).map(String)
}

/** Sets the value at `path`. It copies the maps and lists along the path, so the input is not modified. */
function withValueAtPath(data: unknown, path: Path, value: unknown): unknown {
  const [segment, ...rest] = path
  if (segment === undefined) return value
  if (Array.isArray(data)) return data.with(segment as number, withValueAtPath(data[segment as number], rest, value))
  if (!isRecord(data)) return data
  const copy = Object.assign(Object.create(Object.getPrototypeOf(data)), data) as Record<string, unknown>
  Object.defineProperty(copy, segment, {
    value: withValueAtPath(data[segment], rest, value),
    enumerable: true,
    configurable: true,
    writable: true,
  })
  return copy
}
