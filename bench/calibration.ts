import { type BenchRow, rowWithMaxRatio } from './row.ts'

/** The CPU time of the calibration workload on the reference machine. Benchmark limits are chosen for that machine. */
const REFERENCE_MS = 10
const WORKLOAD_ROWS = 10_000
/**
 * The number of calibration runs. They are timed together, because the kernel counts CPU time in steps of several
 * milliseconds.
 */
const RUNS = 10

/**
 * Returns a result row that checks a duration against a limit. `referenceLimitMs` is the limit on the reference
 * machine. On a slower machine, the limit is raised in proportion. On a faster machine it is not lowered, because some
 * durations include fixed delays.
 */
export function rowWithCalibratedLimit(name: string, ms: number, referenceLimitMs: number, unit = 'ms'): BenchRow {
  const baseline = Math.max(REFERENCE_MS, measureWorkloadMs())
  return rowWithMaxRatio(referenceLimitMs / REFERENCE_MS, {
    name: `${name} (peer: calibration)`,
    measured: ms,
    baseline,
    unit,
  })
}

function measureWorkloadMs(): number {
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
