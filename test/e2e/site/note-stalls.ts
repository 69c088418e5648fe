// Preloaded into the program. It appends to STALL_FILE each long stretch in which the main thread ran no timer. The stretch
// is measured in the thread's own CPU time, which other work on the machine does not lengthen.
import { appendFileSync } from 'node:fs'

const LONG_MS = 20
let before = process.threadCpuUsage()

setInterval(() => {
  const { user, system } = process.threadCpuUsage(before)
  const usedMs = Math.round((user + system) / 1000)
  if (usedMs > LONG_MS) appendFileSync(process.env.STALL_FILE ?? '', `${usedMs}\n`)
  before = process.threadCpuUsage()
}, 5).unref()
