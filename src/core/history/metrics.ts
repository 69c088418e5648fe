/** One point of RRD data. Values that were not recorded are omitted. */
export type RrdPoint = { readonly timeS: number; readonly values: Readonly<Record<string, number>> }

export const HISTORY_METRICS = ['cpu', 'mem', 'disk', 'net', 'load'] as const
export type HistoryMetric = (typeof HISTORY_METRICS)[number]

export type HistorySubjectKind = 'node' | 'guest' | 'storage'
export type HistoryUnit = 'ratio' | 'bytes-per-second' | 'load'

/** Describes how to compute one series from the fields of Proxmox's RRD data. */
export type SeriesDefinition = {
  readonly name: string
  readonly unit: HistoryUnit
  /**
   * Extracts the value from a data point. The values of several nodes or guests are summed. If `readTotal` is defined,
   * the series is a ratio: the sum of `value` divided by the sum of `readTotal`.
   */
  readonly value: (values: RrdPoint['values']) => number | undefined
  readonly readTotal?: (values: RrdPoint['values']) => number | undefined
}

const createFieldGetter = (key: string) => (values: RrdPoint['values']) => values[key]
const ratioSeries = (name: string, usedKey: string, totalKey: string): SeriesDefinition => ({
  name,
  unit: 'ratio',
  value: createFieldGetter(usedKey),
  readTotal: createFieldGetter(totalKey),
})
/** Builds a series whose mean is weighted by the number of CPU cores. */
const coreWeightedSeries = (name: string, unit: HistoryUnit, key: string): SeriesDefinition => ({
  name,
  unit,
  value: ({ [key]: value, maxcpu }) => (value === undefined || maxcpu === undefined ? undefined : value * maxcpu),
  readTotal: createFieldGetter('maxcpu'),
})
const byteRateSeries = (name: string, key: string): SeriesDefinition => ({
  name,
  unit: 'bytes-per-second',
  value: createFieldGetter(key),
})

const NETWORK_SERIES = [byteRateSeries('in', 'netin'), byteRateSeries('out', 'netout')]

const SERIES_DEFINITIONS: Readonly<
  Record<HistorySubjectKind, Partial<Record<HistoryMetric, readonly SeriesDefinition[]>>>
> = {
  node: {
    cpu: [coreWeightedSeries('cpu', 'ratio', 'cpu')],
    mem: [ratioSeries('memory', 'memused', 'memtotal')],
    disk: [ratioSeries('root disk', 'rootused', 'roottotal')],
    net: NETWORK_SERIES,
    load: [coreWeightedSeries('load', 'load', 'loadavg')],
  },
  guest: {
    cpu: [coreWeightedSeries('cpu', 'ratio', 'cpu')],
    mem: [ratioSeries('memory', 'mem', 'maxmem')],
    // The disk usage of a VM is not visible from outside, so its I/O is shown instead.
    disk: [byteRateSeries('read', 'diskread'), byteRateSeries('written', 'diskwrite')],
    net: NETWORK_SERIES,
  },
  storage: { disk: [ratioSeries('used', 'used', 'total')] },
}

/**
 * Returns the series that make up a metric of a node, guest or storage, or undefined if Proxmox does not record that
 * metric.
 */
export function getSeriesDefinitions(
  subject: HistorySubjectKind,
  metric: HistoryMetric,
): readonly SeriesDefinition[] | undefined {
  return SERIES_DEFINITIONS[subject][metric]
}
