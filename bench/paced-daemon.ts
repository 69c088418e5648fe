// This program runs the daemon on an accelerated clock, and prints its API calls and CPU time per minute. It takes
// these arguments:
// 1. The source tree to run the daemon from.
// 2. The configuration file.
// 3. The speed factor of the clock.
// 4. The warm-up time, in simulated minutes.
// 5. The measurement time, in simulated minutes.
import { readFileSync } from 'node:fs'

const [root = '', file = '', ...numericArgs] = process.argv.slice(2)
const [pace = 1, warmUpMinutes = 0, minutes = 1] = numericArgs.map(Number)

const { startDaemon }: typeof import('../src/app/start.ts') = await import(`${root}/src/app/start.ts`)
const { createLog }: typeof import('../src/app/log.ts') = await import(`${root}/src/app/log.ts`)
const { PacedClock }: typeof import('../src/app/system-clock.ts') = await import(`${root}/src/app/system-clock.ts`)
const { loadConfiguration }: typeof import('../src/app/configuration/load.ts') = await import(
  `${root}/src/app/configuration/load.ts`
)

const clock = new PacedClock(pace)
const started = await startDaemon({
  load: () => loadConfiguration({ file, text: readFileSync(file, 'utf8'), env: { TOKEN: process.env.TOKEN } }),
  clock,
  log: createLog('silent'),
  onFatal: () => process.exit(1),
})
if (!started.ok) throw new Error(JSON.stringify(started))
const { daemon } = started

function readTotals() {
  const stats = daemon.clusters().flatMap((watch) => watch.stats())
  const { user, system } = process.cpuUsage()
  const sumCalls = (section?: string) =>
    stats.reduce((total, entry) => total + ((section ?? entry.section) === entry.section ? entry.calls : 0), 0)
  return { calls: sumCalls(), polls: sumCalls('status'), cpuMs: (user + system) / 1_000 }
}

await clock.sleep(warmUpMinutes * 60_000)
const before = readTotals()
await clock.sleep(minutes * 60_000)
const after = readTotals()
const perMinute = (key: keyof typeof before) => (after[key] - before[key]) / minutes
console.log(JSON.stringify({ calls: perMinute('calls'), polls: perMinute('polls'), cpuMs: perMinute('cpuMs') }))
process.exit(0)
