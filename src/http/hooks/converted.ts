import type { Incoming, Labels } from '../../core/alerts/types.ts'

/**
 * What became of one payload. `reasons` name the field that is wrong, also where the alert was taken without it, and hold
 * no more of it than its place. `unread`: the parts that were rejected; missing where that is all of it.
 */
export type Converted = {
  readonly incoming: readonly Incoming[]
  readonly rejected: number
  readonly reasons: readonly string[]
  readonly unread?: readonly unknown[]
}

/** Where a part of a long list stands: at which of them it begins, and of how many. */
export type Part = { readonly first: number; readonly of: number }

export function rejectedWhole(...reasons: string[]): Converted {
  return { incoming: [], rejected: 1, reasons }
}

export type Fields = Readonly<Record<string, unknown>>

export function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** What a script meant as a text: `98` and `true` are words, too. Empty where there is nothing. */
export function wordOf(value: unknown): string {
  if (typeof value === 'string') return value
  return value === undefined || value === null ? '' : (JSON.stringify(value) ?? '')
}

/** An object of texts; undefined where it is no object. A missing one is empty. */
export function textsOf(value: unknown): Labels | undefined {
  if (value === undefined || value === null) return {}
  if (!isFields(value)) return undefined
  // The usual case costs nothing: a burst of an Alertmanager is thousands of posts a second.
  for (const name of Object.keys(value)) if (typeof value[name] !== 'string') return wordsOf(value)
  return value as Labels
}

function wordsOf(value: Fields): Labels {
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, wordOf(each)]))
}

const MAX_LINK_LENGTH = 2048
const LINK = /^https?:\/\/[^\s\p{Cc}]+$/iu

/** A page that can be opened; undefined for anything else, which stays among the unknown fields. */
export function linkOf(value: unknown): string | undefined {
  return typeof value === 'string' && value.length <= MAX_LINK_LENGTH && LINK.test(value) ? value : undefined
}
