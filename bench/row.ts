/**
 * One row of the results table. It compares a measurement with either a baseline from the same run or a fixed limit.
 */
export type BenchRow = {
  readonly name: string
  readonly measured: number
  readonly baseline: number
  /** The measurement divided by the baseline. */
  readonly ratio: number
  /** The limit as text, such as `<= 1.5 x` or `110 MB`. */
  readonly limit: string
  readonly unit: string
  readonly ok: boolean
}

/**
 * A benchmark that was skipped because it cannot run on this machine. `skipped` holds the reason. A skipped benchmark
 * is listed in the results but is not a failure.
 */
export type BenchSkip = { readonly name: string; readonly skipped: string }

export type BenchModule = () => Promise<readonly (BenchRow | BenchSkip)[]>

type Measurement = Pick<BenchRow, 'name' | 'measured' | 'baseline' | 'unit'>

/** Returns a row that has no limit. */
export function rowWithoutLimit(measurement: Measurement): BenchRow {
  return { ...measurement, ratio: measurement.measured / measurement.baseline, limit: 'none', ok: true }
}

/** Returns a result row that passes if the measurement is at most `maxRatio` times the baseline. */
export function rowWithMaxRatio(maxRatio: number, measurement: Measurement): BenchRow {
  return {
    ...rowWithoutLimit(measurement),
    limit: `<= ${maxRatio} x`,
    ok: measurement.measured <= maxRatio * measurement.baseline,
  }
}

export function rowWithMinRatio(minRatio: number, measurement: Measurement): BenchRow {
  return {
    ...rowWithoutLimit(measurement),
    limit: `>= ${minRatio} x`,
    ok: measurement.measured >= minRatio * measurement.baseline,
  }
}

/**
 * Returns a result row with an absolute limit. It is meant for sizes and counts, which do not depend on the speed of
 * the machine.
 */
export function rowWithAbsoluteLimit(
  max: number,
  { baseline = max, ...measurement }: Omit<Measurement, 'baseline'> & { baseline?: number },
): BenchRow {
  return {
    ...rowWithoutLimit({ ...measurement, baseline }),
    limit: `${max} ${measurement.unit}`,
    ok: measurement.measured <= max,
  }
}
