// This program runs the daemon on an accelerated clock, and prints its API calls and CPU time per minute and its peak
// memory. Its arguments are the configuration file, the speed factor of the clock, the simulated minutes of the
// warm-up and of the measurement, and any URLs of the daemon whose longest stall is to be measured afterwards.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { get } from 'node:http'
import { setTimeout } from 'node:timers/promises'
import { loadConfiguration } from '../src/app/configuration/load.ts'
import { createLog } from '../src/app/log.ts'
import { startDaemon } from '../src/app/start.ts'
import { PacedClock } from '../src/app/system-clock.ts'
import { median } from './median.ts'

const [file = '', ...args] = process.argv.slice(2)
const [pace = 1, warmUpMinutes = 0, minutes = 1] = args.map(Number)
const urls = args.slice(3)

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

/** Returns the most CPU time that this thread spent without running a timer, while it answered a request. */
async function measureStallMs(url: string): Promise<number> {
  // The pause lets cached results expire.
  await setTimeout(1_100)
  let [longestMs, before] = [0, process.threadCpuUsage()]
  const look = () => {
    const { user, system } = process.threadCpuUsage(before)
    longestMs = Math.max(longestMs, (user + system) / 1_000)
    before = process.threadCpuUsage()
  }
  const timer = setInterval(look, 1)
  const [response] = await once(get(url), 'response')
  await once(response.resume(), 'end')
  look()
  clearInterval(timer)
  if (response.statusCode !== 200) throw new Error(`${url} responded with status ${response.statusCode}.`)
  return longestMs
}

await clock.sleep(warmUpMinutes * 60_000)
const before = readTotals()
await clock.sleep(minutes * 60_000)
const after = readTotals()
const perMinute = (key: keyof typeof before) => (after[key] - before[key]) / minutes
// Polling goes on meanwhile, and the median leaves out the requests that met one of its long steps.
const stallsMs: number[] = []
for (const url of urls) {
  const samples: number[] = []
  while (samples.length < 5) samples.push(await measureStallMs(url))
  stallsMs.push(median(samples))
}
console.log(
  JSON.stringify({
    calls: perMinute('calls'),
    polls: perMinute('polls'),
    cpuMs: perMinute('cpuMs'),
    stallsMs,
    peakMb: process.resourceUsage().maxRSS / 1024,
  }),
)
process.exit(0)
