import { median } from './median.ts'
import { atMost, type BenchRow } from './row.ts'

/** The CPU time of the workload on the machine for which the limits were set. */
const REFERENCE_MS = 10
const ROWS = 10_000
const RUNS = 7

/**
 * Returns the row of a time that has no peer. `referenceLimitMs` is its limit on the reference machine, and grows in
 * proportion if the calibration workload is slower here. It never shrinks, because some times include fixed waits.
 */
export function calibrated(name: string, ms: number, referenceLimitMs: number, unit = 'ms'): BenchRow {
  const peer = Math.max(REFERENCE_MS, median(Array.from({ length: RUNS }, workloadMs)))
  return atMost(referenceLimitMs / REFERENCE_MS, { name: `${name} (peer: calibration)`, ours: ms, peer, unit })
}

/** Builds, serializes, parses and sorts rows, as the daemon does all day, but without any of its code. */
function workloadMs(): number {
  const before = process.threadCpuUsage()
  const rows = Array.from({ length: ROWS }, (_, index) => [`host${index}`, { index, probes: ['icmp', 'https'] }])
  const parsed = JSON.parse(JSON.stringify(Object.fromEntries(rows)))
  if (Object.keys(parsed).sort().length !== ROWS) throw new Error('the calibration workload lost rows')
  const { user, system } = process.threadCpuUsage(before)
  return (user + system) / 1_000
}
