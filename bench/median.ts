export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  const middle = Math.floor(sorted.length / 2)
  const upper = sorted[middle] ?? Number.NaN
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? Number.NaN) + upper) / 2
}

/** Two measurements that were taken one right after the other. */
export type MeasurementPair = { readonly measured: number; readonly baseline: number }

/**
 * Returns the pair with the median ratio. The speed of a shared machine drifts, so only consecutive measurements are
 * comparable.
 */
export function selectMedianByRatio(pairs: readonly MeasurementPair[]): MeasurementPair {
  return pairs.toSorted((a, b) => a.measured / a.baseline - b.measured / b.baseline)[
    Math.floor(pairs.length / 2)
  ] as MeasurementPair
}
