import { isIP } from 'node:net'
import { z } from 'zod'
import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS } from '../core/time.ts'
import { Secret, type SecretKind } from './secret.ts'

const UNIT_MS: Record<string, number> = { ms: 1, s: SECOND_MS, m: MINUTE_MS, h: HOUR_MS, d: DAY_MS }
const DURATION_PATTERN = /^(?:\d+(?:\.\d+)?(?:ms|s|m|h|d))+$/

/** Parses a duration such as `90s`, `10m` or `1h30m` into milliseconds. Returns undefined if it is invalid. */
export function parseDuration(text: string): number | undefined {
  if (!DURATION_PATTERN.test(text)) return undefined
  let total = 0
  for (const [, amount, unit] of text.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h|d)/g)) {
    total += Number(amount) * (UNIT_MS[unit as string] as number)
  }
  return total
}

/** Formats milliseconds in the syntax of the configuration file. For example, 90000 becomes `1m30s`. */
export function formatDuration(ms: number): string {
  if (ms === 0) return '0s'
  let rest = ms
  let text = ''
  for (const unit of ['d', 'h', 'm', 's', 'ms']) {
    const size = UNIT_MS[unit] as number
    const amount = unit === 'ms' ? Math.round(rest) : Math.floor(rest / size)
    if (amount > 0) text += `${amount}${unit}`
    rest -= amount * size
  }
  return text
}

/** The error message for an invalid duration. */
export const INVALID_DURATION_MESSAGE = 'expected a duration such as 30s, 10m or 1h30m'

const TEN_YEARS_MS = 3650 * DAY_MS

/** The schema of a duration such as `30s`, `10m` or `1h30m`. The parsed value is in milliseconds. */
export const duration = (minMs = 0, maxMs = TEN_YEARS_MS) =>
  z
    .string({ error: INVALID_DURATION_MESSAGE })
    .regex(DURATION_PATTERN, INVALID_DURATION_MESSAGE)
    .transform((text) => parseDuration(text) as number)
    .refine((ms) => ms >= minMs, `expected at least ${formatDuration(minMs)}`)
    .refine((ms) => ms <= maxMs, `expected at most ${formatDuration(maxMs)}`)

/** The error message for a secret that was given inline. The value itself is never shown. */
export const INLINE_SECRET_MESSAGE = 'secrets cannot be written inline; use { env: NAME } or { file: PATH }'

/**
 * Matches the environment variable names that are valid in a container. If the text does not match, the user probably
 * entered the secret instead of the variable name.
 */
const VARIABLE_NAME_PATTERN = /^[A-Za-z_.-][\w.-]*$/
export const INVALID_VARIABLE_MESSAGE = 'expected the name of an environment variable, not the secret itself'

/**
 * The schema of a secret reference: `{ env: NAME }` or `{ file: PATH }`. Inline secrets are rejected. `form` determines
 * whether the secret may contain spaces.
 */
export const secret = (form: SecretKind = 'text') =>
  z
    .union(
      [
        z.strictObject({ env: z.string().regex(VARIABLE_NAME_PATTERN, INVALID_VARIABLE_MESSAGE) }),
        z.strictObject({ file: z.string().min(1) }),
      ],
      {
        error: INLINE_SECRET_MESSAGE,
      },
    )
    .transform((source) => new Secret(source, form))

const INVALID_TIME_MESSAGE = 'expected a time of day such as "22:00"'

/** The schema of a time of day such as `"22:00"`. The parsed value is in minutes since midnight. */
export const timeOfDay = () =>
  z
    .string({ error: INVALID_TIME_MESSAGE })
    .regex(/^(?:[01]?\d|2[0-3]):[0-5]\d$/, INVALID_TIME_MESSAGE)
    .transform((text) => {
      const [hours = 0, minutes = 0] = text.split(':').map(Number)
      return hours * 60 + minutes
    })

/** The schema of a time zone name that this machine knows, such as `Europe/Berlin`. */
export const timeZone = () =>
  z.string().refine((name) => {
    try {
      new Intl.DateTimeFormat('en', { timeZone: name })
      return true
    } catch {
      return false
    }
  }, 'expected a time zone name such as Europe/Berlin')

export const macAddress = () =>
  z.string().regex(/^[0-9a-fA-F]{2}(?:[:-][0-9a-fA-F]{2}){5}$/, 'expected a MAC address such as bc:24:11:00:00:01')

export const port = () => z.int().min(1).max(65_535)

/** The start of the error message for an invalid address. */
export const INVALID_ADDRESS_PREFIX = 'expected a hostname or IP address'
const INVALID_ADDRESS_MESSAGE = `${INVALID_ADDRESS_PREFIX}, without a scheme or port`
const HOST_NAME_PATTERN = /^(?=.{1,253}$)[A-Za-z0-9](?:[A-Za-z0-9_-]{0,62})(?:\.[A-Za-z0-9_-]{1,63})*\.?$/

/** Reports whether `text` is an IP address or a host name. A mistyped address such as `192.168.1.300` is neither. */
export function isNetworkAddress(text: string): boolean {
  return isIP(text) !== 0 || (HOST_NAME_PATTERN.test(text) && !/^[\d.]+$/.test(text))
}

/** `init` writes this placeholder for addresses that it does not know. */
const ADDRESS_PLACEHOLDER = 'ADDRESS'
const PLACEHOLDER_MESSAGE = `${ADDRESS_PLACEHOLDER} is a placeholder; replace it with the machine’s IP address or hostname`

export const networkAddress = () =>
  z
    .string({ error: INVALID_ADDRESS_MESSAGE })
    .refine((text) => text !== ADDRESS_PLACEHOLDER, { error: PLACEHOLDER_MESSAGE, abort: true })
    .refine(isNetworkAddress, INVALID_ADDRESS_MESSAGE)

/**
 * Reports whether a name is safe as an object key. Names such as `constructor` are not, because they exist on every
 * JavaScript object.
 */
export function isSafeObjectKey(name: string): boolean {
  return !(name in Object.prototype)
}

export const RESERVED_NAME_MESSAGE = 'this name is reserved; choose another'

/** The error message for a name with invalid characters. */
export const INVALID_NAME_MESSAGE =
  'expected a name that starts with a letter or digit and contains only letters (a to z), digits, dots, dashes and underscores'

/**
 * The schema of a host, device or reference name. Names appear in metric labels and in keys such as `HOST/PROBE` and
 * `outlet:DEVICE/OUTLET`, so they may not contain those separators.
 */
export const entryName = () =>
  z
    .string({ error: 'expected a name' })
    .regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/, INVALID_NAME_MESSAGE)
    .refine(isSafeObjectKey, RESERVED_NAME_MESSAGE)
