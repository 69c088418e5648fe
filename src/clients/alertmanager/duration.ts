import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS } from '../../core/time.ts'

const UNITS_MS = { y: 365 * DAY_MS, w: 7 * DAY_MS, d: DAY_MS, h: HOUR_MS, m: MINUTE_MS, s: SECOND_MS, ms: 1 } as const
const DURATION_PATTERN = /^(?:(\d+)y)?(?:(\d+)w)?(?:(\d+)d)?(?:(\d+)h)?(?:(\d+)m)?(?:(\d+)s)?(?:(\d+)ms)?$/

/** The longest duration that fits in 63 bits of nanoseconds, about 292 years. */
const MAX_DURATION_MS = 9_223_372_036_854

/** Parses a Prometheus duration (`model.ParseDuration`) such as `1d12h`, `90s` or `0` into milliseconds. */
export function parsePrometheusDuration(text: string): number | undefined {
  if (text === '0') return 0
  const found = DURATION_PATTERN.exec(text)
  if (text === '' || found === null) return undefined
  const ms = Object.values(UNITS_MS).reduce((sum, unit, index) => sum + Number(found[index + 1] ?? 0) * unit, 0)
  return ms > MAX_DURATION_MS ? undefined : ms
}

export function formatPrometheusDuration(ms: number): string {
  let rest = ms
  let text = ''
  for (const [unit, size] of Object.entries(UNITS_MS)) {
    // Format weeks and years as a number of days, which is easier to read.
    if (unit === 'y' || unit === 'w') continue
    const amount = Math.floor(rest / size)
    if (amount > 0) text += `${amount}${unit}`
    rest -= amount * size
  }
  return text === '' ? '0s' : text
}
