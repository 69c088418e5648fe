import { type BenchRow, rowWithMaxRatio } from './row.ts'

/**
 * The CPU time of the calibration workload on the reference machine, which is the machine that the benchmark limits
 * were chosen for.
 */
const REFERENCE_MS = 10
const WORKLOAD_ROWS = 10_000
/**
 * The number of calibration runs. They are timed together, because the kernel counts CPU time in steps of several
 * milliseconds.
 */
const RUNS = 10

/**
 * Returns the result row for a timing that has no baseline of its own. `referenceLimitMs` is the limit on the reference
 * machine. The limit is scaled up if this machine runs the calibration workload more slowly. It is never scaled down,
 * because some timings include fixed waits.
 */
export function calibratedRow(name: string, ms: number, referenceLimitMs: number, unit = 'ms'): BenchRow {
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
