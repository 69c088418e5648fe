// `npm run bench` prints each measurement next to its baseline, and exits with 1 if a limit is exceeded. `npm run bench
// -- probing` runs only the named benchmarks. docs/benchmarks.md describes them.
import { delimiter, dirname } from 'node:path'
import { installPeers } from '../scripts/peers.ts'
import { peer } from '../test/peers/find-peer.ts'
import { alertAcks } from './alert-acks.ts'
import { alertChain } from './alert-chain.ts'
import { alertOutbox } from './alert-outbox.ts'
import { alertStore } from './alert-store.ts'
import { clusterScrapes } from './cluster-faces.ts'
import { daemonMemory } from './daemon-memory.ts'
import { firstByte } from './first-byte.ts'
import { growing } from './growth/growing.ts'
import { overdueOn } from './overdue-on.ts'
import { pageLoad } from './page-load.ts'
import { pair } from './pair.ts'
import { probing } from './probing.ts'
import { proxmox, proxmoxMemory } from './proxmox.ts'
import type { BenchModule, BenchRow, BenchSkip } from './row.ts'
import { benchStore } from './store.ts'
import { ups } from './ups.ts'

const MODULES: Record<string, BenchModule> = {
  probing,
  'daemon-memory': daemonMemory,
  'first-byte': firstByte,
  'overdue-on': overdueOn,
  'growing-hosts': growing('hosts'),
  'growing-clusters': growing('clusters'),
  'growing-alerts': growing('alerts'),
  'growing-files': growing('files'),
  store: async () => benchStore(),
  'alert-store': alertStore,
  'alert-acks': alertAcks,
  'alert-outbox': alertOutbox,
  'alert-chain': alertChain,
  proxmox,
  'proxmox-memory': proxmoxMemory,
  'cluster-faces': clusterScrapes,
  ups,
  pair,
  'page-load': pageLoad,
  // The browser driver is loaded on demand, because its size would distort the benchmarks that measure this process.
  page: async () => (await import('./page.ts')).page(),
}

/** These benchmarks run only if they are named on the command line. */
const LONG: ReadonlySet<string> = new Set(['proxmox-memory'])

/** These benchmarks are mostly idle and measure only other processes, so they can run concurrently. */
const WAITING: ReadonlySet<string> = new Set(['daemon-memory', 'pair', 'page-load'])

const wanted = process.argv.slice(2)
const unknown = wanted.filter((name) => !(name in MODULES))
if (unknown.length > 0) {
  console.error(`Unknown benchmark '${unknown.join("', '")}'. Choose from: ${Object.keys(MODULES).join(', ')}.`)
  process.exit(64)
}

await usePeers()
console.log(line(['ours', 'peer', 'ratio', 'unit', 'limit', '', '']))
let missed = 0
const parts = Object.entries(MODULES).filter(([name]) => (wanted.length > 0 ? wanted.includes(name) : !LONG.has(name)))
await Promise.all(parts.filter(([name]) => WAITING.has(name)).map(measure))
for (const part of parts.filter(([name]) => !WAITING.has(name))) await measure(part)
console.error(`The benchmarks took ${Math.round(process.uptime())} s.`)
process.exitCode = missed > 0 ? 1 : 0

async function measure([name, run]: readonly [string, BenchModule]): Promise<void> {
  console.error(`measuring: ${name} ...`)
  const startedMs = performance.now()
  const rows = await run().catch((error: unknown) => failed(name, error))
  for (const row of rows) console.log('skipped' in row ? `skipped: ${row.name}: ${row.skipped}` : line(cells(row)))
  missed += rows.filter((row) => 'ok' in row && !row.ok).length
  console.error(`${name} took ${Math.round((performance.now() - startedMs) / 1000)} s.`)
}

/** Adds the fping that was downloaded for the tests to PATH, so that the daemon finds it as if it were installed. */
async function usePeers(): Promise<void> {
  if ('missing' in peer('fping')) await installPeers((line) => console.error(line))
  const fping = peer('fping')
  if ('path' in fping) process.env.PATH = `${process.env.PATH ?? ''}${delimiter}${dirname(fping.path)}`
}

/** Records a failed benchmark without stopping the others. */
function failed(name: string, error: unknown): readonly (BenchRow | BenchSkip)[] {
  missed += 1
  return [{ name, skipped: `it failed: ${error instanceof Error ? error.message : String(error)}` }]
}

function cells(row: BenchRow): string[] {
  const verdict = row.limit === 'none' ? '' : row.ok ? 'met' : 'MISSED'
  return [figure(row.ours), figure(row.peer), row.ratio.toFixed(2), row.unit, row.limit, verdict, row.name]
}

/** Formats a table row. Numbers are right-aligned, and the name comes last because it may be long. */
function line([ours = '', peerOf = '', ratio = '', unit = '', limit = '', verdict = '', name = '']: string[]): string {
  const numbers = `${ours.padStart(9)} ${peerOf.padStart(9)} ${ratio.padStart(7)}`
  return `${numbers}  ${unit.padEnd(9)}  ${limit.padEnd(13)}  ${verdict.padEnd(6)}  ${name}`.trimEnd()
}

function figure(value: number): string {
  return value >= 100 ? Math.round(value).toLocaleString('en') : value.toPrecision(3)
}
