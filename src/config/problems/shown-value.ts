import type { Path } from '../path.ts'

const MAX = 60
const SECRET_WORD = /pass|secret|token|credential|community/i
const SECRET_KEY = /pass|secret|token|credential|community|private|api[-_]?key|auth[-_]?key|^key$/i

/** Whether something at `path` could be a secret by its name. Errs on the side of silence. */
export function mayBeSecret(path: Path): boolean {
  return path.some((step) => typeof step === 'string' && SECRET_KEY.test(step))
}

/** A value as it may be shown in a message: one line, short, without the password in an address. */
export function shownValue(value: unknown): string | undefined {
  if (value === null || value === undefined) return undefined
  if (Array.isArray(value)) return 'a list'
  if (typeof value === 'object') return 'a map'
  // A forgotten colon makes a password part of the text before it.
  if (typeof value === 'string' && SECRET_WORD.test(value)) return undefined
  const text = String(value)
    .replaceAll(/\/\/[^/@\s]*@/g, '//***@')
    .replaceAll(/[\p{Cc}\p{Cf}]/gu, ' ')
  const short = text.length > MAX ? `${text.slice(0, MAX)}…` : text
  const needsQuotes = short === '' || short.trim() !== short || /^(?:[-+]?\d+(?:\.\d+)?|true|false|null)$/.test(short)
  return typeof value === 'string' && needsQuotes ? `"${short}"` : short
}

const UNITS: readonly [RegExp, string][] = [
  [/^(?:ms|millis(?:econds?)?)$/, 'ms'],
  [/^(?:s|secs?|seconds?|sek(?:unden?)?)$/, 's'],
  [/^(?:m|mins?|minut(?:es?|en?))$/, 'm'],
  [/^(?:h|hrs?|hours?|std|stunden?)$/, 'h'],
  [/^(?:d|days?|tage?n?)$/, 'd'],
  [/^(?:w|weeks?|wochen?)$/, 'w'],
]
const AMOUNT = /(\d{1,9}(?:\.\d{1,3})?)\s*([a-z]+)\.?/gi

/** `10 minutes` as `10m`, `1 hour and 30 min` as `1h30m`; undefined where it could be anything else. */
export function clearDuration(text: string): string | undefined {
  // A capital alone may be months, or millions.
  if (/\d\s*M(?![A-Za-z])/.test(text)) return undefined
  if (text.replaceAll(AMOUNT, '').replaceAll(/\b(?:and|und)\b|[\s,]/gi, '') !== '') return undefined
  const parts = [...text.matchAll(AMOUNT)].map(([, amount, word = '']) => {
    const unit = UNITS.find(([pattern]) => pattern.test(word.toLowerCase()))?.[1]
    // The longest unit that the configuration knows is a day.
    return unit === 'w' ? `${7 * Number(amount)}d` : unit === undefined ? undefined : `${amount}${unit}`
  })
  return parts.length === 0 || parts.includes(undefined) ? undefined : parts.join('')
}

/** What was probably meant by a malformed duration: `30` as `30s`, `1,5 h` as `1.5h`, `PT10M` as `10m`. */
export function nearestDuration(value: unknown): string | undefined {
  if (typeof value !== 'string' && typeof value !== 'number') return undefined
  const text = String(value).trim()
  if (/^\d{1,9}(?:\.\d{1,3})?$/.test(text)) return `${text}s`
  const iso = /^P(?=.)(?:\d+[WD])?(?:T(?=.)(?:\d+H)?(?:\d+M)?(?:\d+S)?)?$/.test(text)
  return clearDuration(
    (iso ? text.replaceAll(/[PT]/g, '') : text).replace(/^(\d{1,9}),(\d{1,2})(?!\d)/, '$1.$2').toLowerCase(),
  )
}

/** `yes` and `on` are text in YAML 1.2; what was meant is plain. */
export function nearestBoolean(value: unknown): string | undefined {
  if (typeof value !== 'string') return undefined
  if (/^(?:y|yes|on|true|1|ja|enabled?)$/i.test(value)) return 'true'
  return /^(?:n|no|off|false|0|nein|disabled?)$/i.test(value) ? 'false' : undefined
}
