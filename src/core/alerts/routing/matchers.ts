import type { AlertSeverity, Labels } from '../../alert-catalog/types.ts'
import type { Result } from '../../result.ts'

/** A condition on one label. As in Alertmanager, a missing label counts as empty. */
export type Matcher = {
  readonly label: string
  readonly op: '=' | '!=' | '=~' | '!~'
  readonly value: string
  /** The compiled pattern for `=~` and `!~`, anchored at both ends. */
  readonly pattern?: RegExp
}

export type ParsedMatcher = Result<{ matcher: Matcher }>

const MATCHER_SYNTAX = /^\s*([^\s=!~"'{},]+)\s*(=~|!~|!=|=)\s*([\s\S]*?)\s*$/
/**
 * Label values are truncated to this length before matching. This limits the time that a regular expression can spend
 * on untrusted input.
 */
const MAX_MATCHED_VALUE_LENGTH = 4_096

/**
 * Parses a matcher in Alertmanager syntax: `name=value`, `name!=value`, `name=~regex` or `name!~regex`. The value may
 * be in double quotes, with the escapes `\"` and `\\` and the newline escape. An error message quotes the original
 * text.
 */
export function parseMatcher(text: string): ParsedMatcher {
  const match = MATCHER_SYNTAX.exec(text)
  if (match === null) {
    return matcherError(text, 'is not a matcher: expected name=value, name!=value, name=~regex or name!~regex')
  }
  const [, label = '', op = '=', raw = ''] = match
  const value = unquoteValue(raw)
  if (value === undefined) return matcherError(text, 'has an unclosed quote, or text after the closing quote')
  const matcher = { label, op: op as Matcher['op'], value }
  if (op === '=' || op === '!=') return { ok: true, matcher }
  const pattern = compileAnchoredPattern(value)
  if (pattern === undefined) return matcherError(text, `has an invalid regular expression: ${value}`)
  return { ok: true, matcher: { ...matcher, pattern } }
}

export function matches({ label, op, value, pattern }: Matcher, labels: Labels): boolean {
  const labelValue = (Object.hasOwn(labels, label) ? labels[label] : undefined) ?? ''
  switch (op) {
    case '=':
      return labelValue === value
    case '!=':
      return labelValue !== value
    case '=~':
      return pattern?.test(labelValue.slice(0, MAX_MATCHED_VALUE_LENGTH)) === true
    case '!~':
      return pattern?.test(labelValue.slice(0, MAX_MATCHED_VALUE_LENGTH)) === false
  }
}

/** Reports whether all matchers match. An empty list matches everything. */
export function matchesAll(matchers: readonly Matcher[], labels: Labels): boolean {
  return matchers.every((matcher) => matches(matcher, labels))
}

/** Returns the alert's labels for use with matchers. Adds a `severity` label if the alert has none. */
export function getMatchLabels({ labels, severity }: { labels: Labels; severity: AlertSeverity }): Labels {
  return Object.hasOwn(labels, 'severity') ? labels : { ...labels, severity }
}

function unquoteValue(raw: string): string | undefined {
  if (!raw.startsWith('"')) return raw.includes('"') ? undefined : raw
  const inner = /^"((?:[^"\\]|\\[\s\S])*)"$/.exec(raw)?.[1]
  return inner?.replace(/\\([\s\S])/g, (sequence, escaped: string) => {
    if (escaped === 'n') return '\n'
    // Other escape sequences are kept, because they are part of the regular expression.
    return escaped === '"' || escaped === '\\' ? escaped : sequence
  })
}

/** Compiles an anchored pattern. As in Alertmanager's RE2, a dot matches newlines and a leading `(?i)` ignores case. */
function compileAnchoredPattern(value: string): RegExp | undefined {
  const ignoresCase = value.startsWith('(?i)')
  try {
    return new RegExp(`^(?:${ignoresCase ? value.slice(4) : value})$`, ignoresCase ? 'si' : 's')
  } catch {
    return undefined
  }
}

function matcherError(text: string, reason: string): ParsedMatcher {
  return { ok: false, sentence: `'${text}' ${reason}.` }
}
