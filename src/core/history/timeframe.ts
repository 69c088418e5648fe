/**
 * The RRD timeframes that Proxmox keeps, each with the minimum number of seconds it covers, finest resolution first.
 * Resolutions are detected from the data rather than listed here, because they depend on the Proxmox version (for
 * `day`, 30 min up to version 8 and 1 min from version 9).
 */
export const TIMEFRAMES = [
  ['hour', 3_600],
  ['day', 86_400],
  ['week', 7 * 86_400],
  ['month', 30 * 86_400],
  ['year', 360 * 86_400],
] as const
export type Timeframe = (typeof TIMEFRAMES)[number][0]

/**
 * How far a requested range may exceed the span of a timeframe. The ends of a timeframe are not exact, because the
 * newest data point is incomplete and the oldest covers a whole interval.
 */
const TIMEFRAME_TOLERANCE_S = 60

/**
 * Returns the timeframe with the finest resolution that goes back to `fromS`. If none goes back that far, returns the
 * longest timeframe with `coversRange` set to false.
 */
export function selectTimeframe(
  fromS: number,
  nowS: number,
): { readonly timeframe: Timeframe; readonly coversRange: boolean } {
  for (const [timeframe, spanS] of TIMEFRAMES) {
    if (nowS - fromS <= spanS + TIMEFRAME_TOLERANCE_S) return { timeframe, coversRange: true }
  }
  return { timeframe: 'year', coversRange: false }
}
