export const SECOND_MS = 1_000
export const MINUTE_MS = 60_000
export const HOUR_MS = 3_600_000
export const DAY_MS = 86_400_000
export const MINUTE_S = 60
export const HOUR_S = 3_600
export const DAY_S = 86_400

/**
 * A point in time, recorded on two clocks. `monoMs` is the monotonic clock, which is valid only within the boot
 * identified by `bootId`. `wallMs` is the wall clock, which survives a reboot but may jump.
 */
export type Instant = { readonly wallMs: number; readonly bootId: string; readonly monoMs: number }

/**
 * Returns the milliseconds from `from` to `to`. Within a boot it uses the monotonic clock. Across boots it uses the
 * wall clock, and is never negative.
 */
export function elapsedMs(from: Instant, to: Instant): number {
  if (from.bootId === to.bootId) return to.monoMs - from.monoMs
  return Math.max(0, to.wallMs - from.wallMs)
}

/** Returns the time `ms` milliseconds after `at`, on both clocks. */
export function addMs(at: Instant, ms: number): Instant {
  return { wallMs: at.wallMs + ms, bootId: at.bootId, monoMs: at.monoMs + ms }
}

/** Reports whether `due` has been reached, by the monotonic clock within a boot and by the wall clock across boots. */
export function isReached(due: Instant, now: Instant): boolean {
  return due.bootId === now.bootId ? now.monoMs >= due.monoMs : now.wallMs >= due.wallMs
}

/** A forward step of the wall clock, which showed `fromMs` just before it. */
export type ClockStep = { readonly fromMs: number; readonly byMs: number }

/**
 * Returns how far the wall clock was set forward between two instants, or back if the result is negative. It is 0 across
 * boots, and below a second, because the two clocks are not read at the same moment.
 */
export function measureStepMs(from: Instant, to: Instant): number {
  const stepMs = to.wallMs - from.wallMs - (to.monoMs - from.monoMs)
  return from.bootId === to.bootId && Math.abs(stepMs) >= SECOND_MS ? Math.round(stepMs) : 0
}

/** Moves a wall clock time from before a step by that step, so that a wait that began then does not count it. */
export function skipStep(wallMs: number, step: ClockStep | undefined): number {
  return step !== undefined && wallMs <= step.fromMs ? wallMs + step.byMs : wallMs
}

/**
 * Converts days since 1970 to a date, using Howard Hinnant's civil_from_days algorithm. Code in src/core must not use
 * `Date`.
 */
export function toCivilDate(daysSince1970: number): { year: number; month: number; day: number } {
  const shifted = daysSince1970 + 719_468
  const era = Math.floor(shifted / 146_097)
  const dayOfEra = shifted - era * 146_097
  const leapDays = Math.floor(dayOfEra / 1460) - Math.floor(dayOfEra / 36_524) + Math.floor(dayOfEra / 146_096)
  const yearOfEra = Math.floor((dayOfEra - leapDays) / 365)
  const dayOfYear = dayOfEra - (365 * yearOfEra + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100))
  const monthFromMarch = Math.floor((5 * dayOfYear + 2) / 153)
  const month = ((monthFromMarch + 2) % 12) + 1
  const day = dayOfYear - Math.floor((153 * monthFromMarch + 2) / 5) + 1
  return { year: yearOfEra + era * 400 + (month <= 2 ? 1 : 0), month, day }
}
