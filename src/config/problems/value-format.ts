import type { Path } from '../path.ts'

const MAX_SHOWN_LENGTH = 60
const SECRET_WORD_PATTERN = /pass|secret|token|credential|community/i
const SECRET_KEY_PATTERN = /pass|secret|token|credential|community|private|api[-_]?key|auth[-_]?key|^key$/i

/** Reports whether any key in `path` looks like the name of a secret. The check is deliberately broad. */
export function mayBeSecret(path: Path): boolean {
  return path.some((segment) => typeof segment === 'string' && SECRET_KEY_PATTERN.test(segment))
}

/** Formats a value for a message: on one line, shortened, and without the credentials in a URL. */
export function formatValueForMessage(value: unknown): string | undefined {
  if (value === null || value === undefined) return undefined
  if (Array.isArray(value)) return 'a list'
  if (typeof value === 'object') return 'a map'
  // Hide values that contain a word such as "password". If the file lacks a colon, YAML can merge the next line into
  // this value, and that line may hold a password.
  if (typeof value === 'string' && SECRET_WORD_PATTERN.test(value)) return undefined
  const text = String(value)
    .replaceAll(/\/\/[^/@\s]*@/g, '//***@')
    .replace(/^[^/@\s:]+:[^/@\s]+@/, '***@')
    .replaceAll(/[\p{Cc}\p{Cf}]/gu, ' ')
  const truncatedText = text.length > MAX_SHOWN_LENGTH ? `${text.slice(0, MAX_SHOWN_LENGTH)}…` : text
  const needsQuotes =
    truncatedText === '' ||
    truncatedText.trim() !== truncatedText ||
    /^(?:[-+]?\d+(?:\.\d+)?|true|false|null)$/.test(truncatedText)
  return typeof value === 'string' && needsQuotes ? `"${truncatedText}"` : truncatedText
}

const DURATION_UNIT_PATTERNS: readonly [RegExp, string][] = [
  [/^(?:ms|millis(?:econds?)?)$/, 'ms'],
  [/^(?:s|secs?|seconds?|sek(?:unden?)?)$/, 's'],
  [/^(?:m|mins?|minut(?:es?|en?))$/, 'm'],
  [/^(?:h|hrs?|hours?|std|stunden?)$/, 'h'],
  [/^(?:d|days?|tage?n?)$/, 'd'],
  [/^(?:w|weeks?|wochen?)$/, 'w'],
]
const AMOUNT_WITH_UNIT = /(\d{1,9}(?:\.\d{1,3})?)\s*([a-z]+)\.?/gi

/** Converts `10 minutes` to `10m` and `1 hour and 30 min` to `1h30m`. Returns undefined if the text is ambiguous. */
export function normalizeDuration(text: string): string | undefined {
  // Reject a capital M as ambiguous, because it could mean months or millions rather than minutes.
  if (/\d\s*M(?![A-Za-z])/.test(text)) return undefined
  if (text.replaceAll(AMOUNT_WITH_UNIT, '').replaceAll(/\b(?:and|und)\b|[\s,]/gi, '') !== '') return undefined
  const parts = [...text.matchAll(AMOUNT_WITH_UNIT)].map(([, amount, word = '']) => {
    const unit = DURATION_UNIT_PATTERNS.find(([pattern]) => pattern.test(word.toLowerCase()))?.[1]
    // Weeks are converted to days, because durations in the configuration have no unit for weeks.
    return unit === 'w' ? `${7 * Number(amount)}d` : unit === undefined ? undefined : `${amount}${unit}`
  })
  return parts.length === 0 || parts.includes(undefined) ? undefined : parts.join('')
}

/** Guesses the intent of a malformed duration: `30` becomes `30s`, `1,5 h` becomes `1.5h` and `PT10M` becomes `10m`. */
export function suggestDuration(value: unknown): string | undefined {
  if (typeof value !== 'string' && typeof value !== 'number') return undefined
  const text = String(value).trim()
  if (/^\d{1,9}(?:\.\d{1,3})?$/.test(text)) return `${text}s`
  const isIsoDuration = /^P(?=.)(?:\d+[WD])?(?:T(?=.)(?:\d+H)?(?:\d+M)?(?:\d+S)?)?$/.test(text)
  return normalizeDuration(
    (isIsoDuration ? text.replaceAll(/[PT]/g, '') : text).replace(/^(\d{1,9}),(\d{1,2})(?!\d)/, '$1.$2').toLowerCase(),
  )
}

/** Maps words such as `yes` and `on`, which are strings in YAML 1.2, to `true` or `false`. */
export function normalizeBooleanWord(value: unknown): string | undefined {
  if (typeof value !== 'string') return undefined
  if (/^(?:y|yes|on|true|1|ja|enabled?)$/i.test(value)) return 'true'
  return /^(?:n|no|off|false|0|nein|disabled?)$/i.test(value) ? 'false' : undefined
}
