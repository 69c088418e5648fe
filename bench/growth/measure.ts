import { measureWorkloadMs, rowWithCalibratedPair } from '../calibration.ts'
import { collectGarbage } from '../gc.ts'
import { type MeasurementPair, selectMedianByRatio } from '../median.ts'
import { type BenchRow, rowWithMaxRatio } from '../row.ts'

/** The maximum slowdown allowed for a tenfold larger input. Quadratic growth would cause a slowdown of 100. */
const MAX_GROWTH_RATIO = 15
const SCALE_FACTOR = 10
/** The time to spend on measuring one benchmark, including its setup. */
const BUDGET_MS = 1_500
/**
 * A benchmark is reported as failed only after at least this many measurements, because noise can push a single result
 * over the limit.
 */
const MIN_ATTEMPTS_BEFORE_FAILING = 5
/**
 * Workloads that finish faster than this are run several times per measurement. Otherwise a single garbage collection
 * could dominate the result.
 */
const MIN_MEASUREMENT_MS = 40
const REPEATS = 4
const CALIBRATED_PAIRS = 15

/** A benchmark that can run at different sizes. `prepare` sets up one run and returns the work to measure. */
export type ScalingBenchmark = {
  readonly name: string
  /** The plural noun for what the benchmark's size counts, such as `hosts`. */
  readonly itemName: string
  readonly typicalCount: number
  /** Sets up one run of the given size. Runs are prepared in batches, and `index` is the position in the batch. */
  readonly prepare: (size: number, index: number) => PreparedRun | Promise<PreparedRun>
}

export type PreparedRun = { readonly run: () => unknown; readonly close?: () => unknown }

/**
 * Measures how much more CPU time this thread needs when the input grows from `typicalCount` to ten times that size.
 *
 * Each comparison times one large run and ten typical runs. Every run has its own data, so the ten typical runs
 * together allocate as much memory as the large one. They are timed back to back, because a shared machine's speed can
 * vary by a third within seconds. The comparison is repeated, and the median ratio is reported.
 */
export async function measureGrowth({ name, itemName, typicalCount, prepare }: ScalingBenchmark): Promise<BenchRow> {
  // The first run is a warm-up, so that JIT compilation is not measured.
  await measureBatch(prepare, typicalCount, 1)
  const count = (await measureBatch(prepare, typicalCount, 1)) * SCALE_FACTOR < MIN_MEASUREMENT_MS ? REPEATS : 1
  const title = `${name}, ${(typicalCount * SCALE_FACTOR).toLocaleString('en')} ${itemName} (peer: ${typicalCount.toLocaleString('en')})`
  const endMs = performance.now() + BUDGET_MS
  const pairs: MeasurementPair[] = []
  for (;;) {
    const measured = (await measureBatch(prepare, typicalCount * SCALE_FACTOR, count)) / count
    const baseline = (await measureBatch(prepare, typicalCount, count * SCALE_FACTOR)) / (count * SCALE_FACTOR)
    pairs.push({ measured, baseline })
    const row = rowWithMaxRatio(MAX_GROWTH_RATIO, { name: title, ...selectMedianByRatio(pairs), unit: 'CPU ms' })
    if (performance.now() >= endMs && (row.ok || pairs.length >= MIN_ATTEMPTS_BEFORE_FAILING)) return row
  }
}

/**
 * Compares the CPU time of the large size with the calibration workload. The two alternate, and the pair with the median
 * ratio is reported, however long that takes. A single run may meet a full garbage collection or the compiler.
 */
export async function measureAgainstCalibration(
  { name, itemName, typicalCount, prepare }: ScalingBenchmark,
  maxRatio: number,
): Promise<BenchRow> {
  const size = typicalCount * SCALE_FACTOR
  const pairs: MeasurementPair[] = []
  while (pairs.length < CALIBRATED_PAIRS)
    pairs.push({ measured: await measureBatch(prepare, size, 1), baseline: measureWorkloadMs() })
  const title = `${name}, ${size.toLocaleString('en')} ${itemName}, median of ${CALIBRATED_PAIRS}`
  return rowWithCalibratedPair(title, selectMedianByRatio(pairs), maxRatio, 'CPU ms')
}

/**
 * Keeps the objects of the last run alive through the next garbage collection. Otherwise V8 would free their hidden
 * classes and compiled code, and the next measurement would include the time to compile that code again.
 */
const lastRun: { preparedRuns?: readonly PreparedRun[] } = {}

async function measureBatch(prepare: ScalingBenchmark['prepare'], size: number, count: number): Promise<number> {
  const preparedRuns: PreparedRun[] = []
  for (let index = 0; index < count; index += 1) preparedRuns.push(await prepare(size, index))
  collectGarbage()
  const before = process.threadCpuUsage()
  for (const preparedRun of preparedRuns) await preparedRun.run()
  const { user, system } = process.threadCpuUsage(before)
  for (const preparedRun of preparedRuns) await preparedRun.close?.()
  lastRun.preparedRuns = preparedRuns
  return (user + system) / 1_000
}

/**
 * Memoizes `create` by size and index. The index is taken modulo `SCALE_FACTOR`, so at most that many values are cached
 * for each size.
 */
export function memoizeBySize<T>(create: (size: number, index: number) => T): (size: number, index?: number) => T {
  const cache = new Map<string, T>()
  return (size, index = 0) => {
    const key = `${size}/${index % SCALE_FACTOR}`
    if (!cache.has(key)) cache.set(key, create(size, index))
    return cache.get(key) as T
  }
}
