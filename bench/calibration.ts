import { atMost, type BenchRow } from './row.ts'

/** The CPU time of the workload on the machine for which the limits were set. */
const REFERENCE_MS = 10
const ROWS = 10_000
/** The runs are timed together, since the kernel counts CPU time in steps of some milliseconds. */
const RUNS = 10

/**
 * Returns the row of a time that has no peer. `referenceLimitMs` is its limit on the reference machine, and grows in
 * proportion if the calibration workload is slower here. It never shrinks, because some times include fixed waits.
 */
export function calibrated(name: string, ms: number, referenceLimitMs: number, unit = 'ms'): BenchRow {
  const peer = Math.max(REFERENCE_MS, workloadMs())
  return atMost(referenceLimitMs / REFERENCE_MS, { name: `${name} (peer: calibration)`, ours: ms, peer, unit })
}

function workloadMs(): number {
  const before = process.threadCpuUsage()
  for (let run = 0; run < RUNS; run += 1) workload()
  const { user, system } = process.threadCpuUsage(before)
  return (user + system) / 1_000 / RUNS
}

/** Builds, serializes, parses and sorts rows, as the daemon does all day, but without any of its code. */
function workload(): string[] {
  const rows = Array.from({ length: ROWS }, (_, index) => [`host${index}`, { index, probes: ['icmp', 'https'] }])
  return Object.keys(JSON.parse(JSON.stringify(Object.fromEntries(rows)))).sort()
}
