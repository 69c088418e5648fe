import type { MeasurementPair } from './median.ts'
import { type BenchRow, rowWithMaxRatio } from './row.ts'

const WORKLOAD_ROWS = 10_000
/**
 * The number of calibration runs. They are timed together, because the kernel counts CPU time in steps of several
 * milliseconds.
 */
const RUNS = 30

/** Returns a result row that passes if a duration is at most `maxRatio` times that of the calibration workload. */
export function rowWithCalibratedLimit(name: string, ms: number, maxRatio: number, unit = 'ms'): BenchRow {
  return rowWithCalibratedPair(name, { measured: ms, baseline: measureWorkloadMs() }, maxRatio, unit)
}

/** Returns the same row for a duration whose calibration has already been measured. */
export function rowWithCalibratedPair(name: string, pair: MeasurementPair, maxRatio: number, unit = 'ms'): BenchRow {
  return rowWithMaxRatio(maxRatio, { name: `${name} (peer: calibration)`, ...pair, unit })
}

export function measureWorkloadMs(): number {
  const before = process.threadCpuUsage()
  for (let run = 0; run < RUNS; run += 1) runWorkload()
  const { user, system } = process.threadCpuUsage(before)
  return (user + system) / 1_000 / RUNS
}

/** Builds, serializes, parses and sorts objects. This resembles the daemon's typical work but uses none of its code. */
function runWorkload(): string[] {
  const rows = Array.from({ length: WORKLOAD_ROWS }, (_, index) => [
    `host${index}`,
    { index, probes: ['icmp', 'https'] },
  ])
  return Object.keys(JSON.parse(JSON.stringify(Object.fromEntries(rows)))).sort()
}
