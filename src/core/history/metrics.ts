/** One point of RRD data. Values that were not recorded are omitted. */
export type Point = { readonly timeS: number; readonly values: Readonly<Record<string, number>> }

export const HISTORY_METRICS = ['cpu', 'mem', 'disk', 'net', 'load'] as const
export type HistoryMetric = (typeof HISTORY_METRICS)[number]

export type Subject = 'node' | 'guest' | 'storage'
export type HistoryUnit = 'ratio' | 'bytes-per-second' | 'load'

/** Describes how to compute one series from the fields of Proxmox's RRD data. */
export type SeriesDefinition = {
  readonly name: string
  readonly unit: HistoryUnit
  /**
   * Returns the value of a data point. The values of several nodes or guests are summed, and then divided by the sum of
   * their `of` values if that function is defined.
   */
  readonly value: (values: Point['values']) => number | undefined
  readonly of?: (values: Point['values']) => number | undefined
}

const plain = (key: string) => (values: Point['values']) => values[key]
const share = (name: string, part: string, whole: string): SeriesDefinition => ({
  name,
  unit: 'ratio',
  value: plain(part),
  of: plain(whole),
})
/** Builds a series whose mean is weighted by the number of CPU cores. */
const byCores = (name: string, unit: HistoryUnit, key: string): SeriesDefinition => ({
  name,
  unit,
  value: ({ [key]: value, maxcpu }) => (value === undefined || maxcpu === undefined ? undefined : value * maxcpu),
  of: plain('maxcpu'),
})
const flow = (name: string, key: string): SeriesDefinition => ({ name, unit: 'bytes-per-second', value: plain(key) })

const NETWORK = [flow('in', 'netin'), flow('out', 'netout')]

const RECIPES: Readonly<Record<Subject, Partial<Record<HistoryMetric, readonly SeriesDefinition[]>>>> = {
  node: {
    cpu: [byCores('cpu', 'ratio', 'cpu')],
    mem: [share('memory', 'memused', 'memtotal')],
    disk: [share('root disk', 'rootused', 'roottotal')],
    net: NETWORK,
    load: [byCores('load', 'load', 'loadavg')],
  },
  guest: {
    cpu: [byCores('cpu', 'ratio', 'cpu')],
    mem: [share('memory', 'mem', 'maxmem')],
    // The disk usage of a VM is not visible from outside, so its I/O is shown instead.
    disk: [flow('read', 'diskread'), flow('written', 'diskwrite')],
    net: NETWORK,
  },
  storage: { disk: [share('used', 'used', 'total')] },
}

/** Returns the series that make up a metric for a subject, or undefined if Proxmox does not record that metric. */
export function seriesDefinitionsFor(subject: Subject, metric: HistoryMetric): readonly SeriesDefinition[] | undefined {
  return RECIPES[subject][metric]
}
