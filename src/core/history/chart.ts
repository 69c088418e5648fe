import type { HistorySample } from './series.ts'

/** Returns one value for each column of a chart, or undefined for columns without data. */
export function chartColumnValues(
  samples: readonly HistorySample[],
  span: { readonly fromSeconds: number; readonly toSeconds: number; readonly stepSeconds: number },
  width: number,
): readonly (number | undefined)[] {
  const { fromSeconds, toSeconds, stepSeconds } = span
  const columnS = (toSeconds - fromSeconds) / width
  return Array.from({ length: width }, (_, index) => {
    const beginS = fromSeconds + index * columnS
    // A sample applies to its whole time step, so a low-resolution sample fills several columns.
    const columnSamples = samples.filter(({ timeS }) => timeS < beginS + columnS && timeS + stepSeconds > beginS)
    const values = columnSamples.flatMap(({ value }) => (value === undefined ? [] : [value]))
    return values.length === 0 ? undefined : values.reduce((sum, value) => sum + value, 0) / values.length
  })
}

/**
 * Rounds the maximum of an axis up to 1, 2 or 5 times a power of ten. Byte rates are first converted to a suitable
 * binary unit, such as KiB/s or MiB/s.
 */
export function niceAxisMaximum(max: number, unit: 'ratio' | 'bytes-per-second' | 'load'): number {
  if (unit === 'ratio') return [0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1].find((axisMax) => max <= axisMax) ?? Math.ceil(max)
  if (!(max > 0)) return 1
  const base = unit === 'load' ? 1 : 1024 ** Math.max(0, Math.floor(Math.log(max) / Math.log(1024)))
  const magnitude = 10 ** Math.floor(Math.log10(max / base))
  return ([1, 2, 5, 10].find((step) => max <= step * magnitude * base) ?? 10) * magnitude * base
}

/**
 * Renders a chart as rows of text, from top to bottom. `levels` lists the characters for a cell, from empty to full.
 * Values near zero are drawn as the smallest visible bar, to distinguish them from missing data.
 */
export function renderChartRows(
  columns: readonly (number | undefined)[],
  axisMax: number,
  height: number,
  levels: readonly string[],
): readonly string[] {
  const steps = levels.length - 1
  const barHeights = columns.map((value) => {
    if (value === undefined) return 0
    return Math.max(1, Math.min(height * steps, Math.round((value / axisMax) * height * steps)))
  })
  return Array.from({ length: height }, (_, row) => {
    const stepsBelow = (height - 1 - row) * steps
    return barHeights.map((barHeight) => levels[Math.max(0, Math.min(steps, barHeight - stepsBelow))] ?? ' ').join('')
  })
}
