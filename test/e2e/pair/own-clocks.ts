// Preloaded into a watchdog to give it the clocks of another machine. CLOCK_FILE holds their offset in milliseconds.
// Lowering the offset while the process is stopped makes the clocks stand still, as in a paused VM.
import { readFileSync } from 'node:fs'

const real = { wall: Date.now, mono: process.hrtime.bigint, performance: performance.now.bind(performance) }
let readMs = Number.NEGATIVE_INFINITY
let aheadMs = 0

function ahead(): number {
  if (real.performance() - readMs > 200) {
    readMs = real.performance()
    aheadMs = Number(readFileSync(process.env.CLOCK_FILE ?? '', 'utf8'))
  }
  return aheadMs
}

Date.now = () => real.wall() + ahead()
performance.now = () => real.performance() + ahead()
process.hrtime.bigint = () => real.mono() + BigInt(ahead()) * 1_000_000n
