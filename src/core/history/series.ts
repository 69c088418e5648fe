import type { HistoryUnit, RrdPoint, SeriesDefinition } from './metrics.ts'

/** A point of a time series. `value` is undefined if nothing was recorded. */
export type HistorySample = { readonly timeS: number; readonly value?: number }
export type HistorySeries = {
  readonly name: string
  readonly unit: HistoryUnit
  readonly samples: readonly HistorySample[]
}
export type SeriesSummary = { readonly min: number; readonly avg: number; readonly max: number }

/**
 * Combines the data of one or more sources, such as the nodes of a cluster, into one time series. Each sample is
 * computed from the sources that have data at that time.
 */
export function combineSeries(definition: SeriesDefinition, sources: readonly (readonly RrdPoint[])[]): HistorySeries {
  const sums = new Map<number, { value: number; total: number; hasSamples: boolean }>()
  for (const { timeS, values } of sources.flat()) {
    const sum = sums.getOrInsertComputed(timeS, () => ({ value: 0, total: 0, hasSamples: false }))
    const value = definition.value(values)
    const of = definition.readTotal === undefined ? 1 : definition.readTotal(values)
    if (value === undefined || of === undefined || of <= 0) continue
    sum.value += value
    sum.total += of
    sum.hasSamples = true
  }
  const samples = [...sums]
    .sort(([a], [b]) => a - b)
    .map(([timeS, { value, total, hasSamples }]): HistorySample => {
      if (!hasSamples) return { timeS }
      return { timeS, value: definition.readTotal === undefined ? value : value / total }
    })
  return { name: definition.name, unit: definition.unit, samples }
}

/**
 * Downsamples points to one every `stepS` seconds by averaging them. Different Proxmox versions record at different
 * resolutions, and series can only be summed if their timestamps match.
 */
export function downsample(points: readonly RrdPoint[], stepS: number): readonly RrdPoint[] {
  const currentStepS = detectResolutionS(points)
  if (currentStepS === undefined || currentStepS >= stepS) return points
  const buckets = Map.groupBy(points, ({ timeS }) => Math.floor(timeS / stepS) * stepS)
  return [...buckets].map(([timeS, bucket]) => ({ timeS, values: averageValues(bucket) }))
}

function averageValues(points: readonly RrdPoint[]): RrdPoint['values'] {
  const sums = new Map<string, { total: number; count: number }>()
  for (const { values } of points) {
    for (const [name, value] of Object.entries(values)) {
      const sum = sums.get(name) ?? { total: 0, count: 0 }
      sums.set(name, { total: sum.total + value, count: sum.count + 1 })
    }
  }
  return Object.fromEntries([...sums].map(([name, { total, count }]) => [name, total / count]))
}

/**
 * Returns the resolution of a series in seconds, or undefined if there are fewer than two points. It uses the most
 * common interval between points, so that gaps in the data do not affect the result.
 */
export function detectResolutionS(points: readonly { readonly timeS: number }[]): number | undefined {
  const counts = new Map<number, number>()
  for (let index = 1; index < points.length; index += 1) {
    const step = (points[index]?.timeS ?? 0) - (points[index - 1]?.timeS ?? 0)
    if (step > 0) counts.set(step, (counts.get(step) ?? 0) + 1)
  }
  return [...counts].sort(([stepA, a], [stepB, b]) => b - a || stepA - stepB)[0]?.[0]
}

/** Returns the points from `fromS` to `toS`, including the point whose time step contains `fromS`. */
export function pointsInRange<T extends { readonly timeS: number }>(
  points: readonly T[],
  fromS: number,
  toS: number,
  stepS: number,
): readonly T[] {
  return points.filter(({ timeS }) => timeS > fromS - stepS && timeS <= toS)
}

/** Returns the minimum, mean and maximum, or undefined if nothing was recorded. */
export function summarizeSamples(samples: readonly HistorySample[]): SeriesSummary | undefined {
  const values = samples.flatMap(({ value }) => (value === undefined ? [] : [value]))
  if (values.length === 0) return undefined
  const total = values.reduce((sum, value) => sum + value, 0)
  return {
    min: values.reduce((min, value) => Math.min(min, value)),
    avg: total / values.length,
    max: values.reduce((max, value) => Math.max(max, value)),
  }
}

/** Returns the sample whose time step contains `timeS`. */
export function sampleAt(samples: readonly HistorySample[], timeS: number, stepS: number): HistorySample | undefined {
  return samples.findLast((sample) => sample.timeS <= timeS && timeS < sample.timeS + stepS)
}
