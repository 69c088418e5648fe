/**
 * The RRD timeframes that Proxmox keeps, finest resolution first. Each entry gives the minimum time span in seconds.
 *
 * Resolutions are detected from the data, because they depend on the Proxmox version. For example, `day` has a
 * resolution of 30 min up to version 8, and 1 min from version 9.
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
 * How far a requested range may extend beyond a timeframe, in seconds. A timeframe has no exact boundaries: its newest
 * data point is incomplete, and its oldest data point covers a whole interval.
 */
const TIMEFRAME_TOLERANCE_S = 60

/**
 * Returns the most detailed timeframe that includes `fromS`. If `fromS` is too old for all of them, returns the longest
 * timeframe with `coversRange` set to false.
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
