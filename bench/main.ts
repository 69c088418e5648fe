// `npm run bench` prints each measurement next to its baseline, and exits with 1 if a limit is exceeded. `npm run bench
// -- probing` runs only the named benchmarks. docs/benchmarks.md describes them.

import { delimiter, dirname } from 'node:path'
import { installThirdPartyPrograms } from '../scripts/peers.ts'
import { peer } from '../test/peers/find-peer.ts'
import { benchAlertAcks } from './alert-acks.ts'
import { benchAlertDelivery } from './alert-chain.ts'
import { benchAlertOutbox } from './alert-outbox.ts'
import { benchAlertStore } from './alert-store.ts'
import { benchApplications } from './applications/compare.ts'
import { benchClusterScrapes } from './cluster-scrapes.ts'
import { benchCommands } from './commands.ts'
import { benchDaemonMemory } from './daemon-memory.ts'
import { benchTimeToFirstByte } from './first-byte.ts'
import { createSubprocessBenchmark } from './growth/subprocess.ts'
import { benchIdle, benchIdleDay, benchRequestStalls } from './idle.ts'
import { benchNodePackage, benchNodeRequests } from './node-cost.ts'
import { benchOverduePowerOn } from './overdue-on.ts'
import { benchOpenPages } from './page-load.ts'
import { benchFailoverPair } from './pair.ts'
import { benchProbing } from './probing.ts'
import { benchProxmoxMemory, benchProxmoxPolling } from './proxmox.ts'
import type { BenchModule, BenchRow } from './row.ts'
import { benchStore } from './store.ts'
import { benchUps } from './ups.ts'

const BENCHMARKS: Record<string, BenchModule> = {
  probing: benchProbing,
  'daemon-memory': benchDaemonMemory,
  'first-byte': benchTimeToFirstByte,
  'overdue-on': benchOverduePowerOn,
  commands: benchCommands,
  'growing-hosts': createSubprocessBenchmark('hosts'),
  'growing-clusters': createSubprocessBenchmark('clusters'),
  'growing-alerts': createSubprocessBenchmark('alerts'),
  'growing-files': createSubprocessBenchmark('files'),
  store: async () => benchStore(),
  'alert-store': benchAlertStore,
  'alert-acks': benchAlertAcks,
  'alert-outbox': benchAlertOutbox,
  'alert-chain': benchAlertDelivery,
  proxmox: benchProxmoxPolling,
  'proxmox-memory': benchProxmoxMemory,
  idle: benchIdle,
  'idle-day': benchIdleDay,
  'node-package': benchNodePackage,
  'node-requests': benchNodeRequests,
  applications: benchApplications,
  requests: benchRequestStalls,
  'cluster-faces': benchClusterScrapes,
  ups: benchUps,
  pair: benchFailoverPair,
  'page-load': benchOpenPages,
  // The page benchmark is imported on demand, because its browser driver is large and would distort the benchmarks that
  // measure this process.
  page: async () => (await import('./page.ts')).benchPage(),
}

/** These benchmarks run only if they are named on the command line. */
const OPT_IN_BENCHMARKS: ReadonlySet<string> = new Set(['proxmox-memory'])

/** These benchmarks are mostly idle and measure only other processes, so they can run concurrently. */
const CONCURRENT_BENCHMARKS: ReadonlySet<string> = new Set(['daemon-memory', 'pair', 'page-load'])

const requestedNames = process.argv.slice(2)
const unknownNames = requestedNames.filter((name) => !(name in BENCHMARKS))
if (unknownNames.length > 0) {
  console.error(`Unknown benchmark '${unknownNames.join("', '")}'. Choose from: ${Object.keys(BENCHMARKS).join(', ')}.`)
  process.exit(64)
}

await addFpingToPath()
console.log(formatTableRow(['ours', 'peer', 'ratio', 'unit', 'limit', '', '']))
let failureCount = 0
let skipCount = 0
const selectedBenchmarks = Object.entries(BENCHMARKS).filter(([name]) =>
  requestedNames.length > 0 ? requestedNames.includes(name) : !OPT_IN_BENCHMARKS.has(name),
)
await Promise.all(selectedBenchmarks.filter(([name]) => CONCURRENT_BENCHMARKS.has(name)).map(runBenchmark))
for (const benchmark of selectedBenchmarks.filter(([name]) => !CONCURRENT_BENCHMARKS.has(name)))
  await runBenchmark(benchmark)
console.error(`The benchmarks took ${Math.round(process.uptime())} s.`)
console.log(`${failureCount} failed, ${skipCount} skipped.${skipCount > 0 ? ' Skipped limits were not checked.' : ''}`)
process.exitCode = failureCount > 0 ? 1 : 0

async function runBenchmark([name, run]: readonly [string, BenchModule]): Promise<void> {
  console.error(`measuring: ${name} ...`)
  const startedMs = performance.now()
  const rows = await run().catch((error: unknown) => recordFailure(name, error))
  for (const row of rows)
    console.log('skipped' in row ? `skipped: ${row.name}: ${row.skipped}` : formatTableRow(toTableCells(row)))
  failureCount += rows.filter((row) => 'ok' in row && !row.ok).length
  skipCount += rows.filter((row) => 'skipped' in row).length
  console.error(`${name} took ${Math.round((performance.now() - startedMs) / 1000)} s.`)
}

/** Adds the fping that was downloaded for the tests to PATH, so that the daemon finds it as if it were installed. */
async function addFpingToPath(): Promise<void> {
  if ('missing' in peer('fping')) await installThirdPartyPrograms((line) => console.error(line))
  const fping = peer('fping')
  if ('path' in fping) process.env.PATH = `${process.env.PATH ?? ''}${delimiter}${dirname(fping.path)}`
}

/** Records a failed benchmark without stopping the others. */
function recordFailure(name: string, error: unknown): readonly BenchRow[] {
  failureCount += 1
  console.log(`FAILED: ${name}: ${error instanceof Error ? error.message : String(error)}`)
  return []
}

function toTableCells(row: BenchRow): string[] {
  const verdict = row.limit === 'none' ? '' : row.ok ? 'met' : 'MISSED'
  return [
    formatNumber(row.measured),
    formatNumber(row.baseline),
    row.ratio.toFixed(2),
    row.unit,
    row.limit,
    verdict,
    row.name,
  ]
}

/** Formats a table row. Numbers are right-aligned, and the name comes last because it may be long. */
function formatTableRow([
  ours = '',
  baseline = '',
  ratio = '',
  unit = '',
  limit = '',
  verdict = '',
  name = '',
]: string[]): string {
  const numbers = `${ours.padStart(9)} ${baseline.padStart(9)} ${ratio.padStart(7)}`
  return `${numbers}  ${unit.padEnd(9)}  ${limit.padEnd(13)}  ${verdict.padEnd(6)}  ${name}`.trimEnd()
}

function formatNumber(value: number): string {
  return value >= 100 ? Math.round(value).toLocaleString('en') : value.toPrecision(3)
}
