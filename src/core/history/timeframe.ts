/**
 * The timeframes that Proxmox keeps, finest first, with the minimum span of each. The resolution is derived from the
 * points, because it depends on the version (for `day`, 30 min up to version 8 and 1 min from version 9).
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
 * The tolerance at both ends of a timeframe, because the newest data point is incomplete and the oldest covers a whole
 * interval.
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
