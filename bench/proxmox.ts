import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { PacedClock } from '../src/app/system-clock.ts'
import { watchCluster } from '../src/clients/proxmox/watch.ts'
import { InMemorySecret } from '../src/config/secret.ts'
import { elapsedMs } from '../src/core/time.ts'
import type { ClusterWatch } from '../src/ports/cluster.ts'
import { rowWithCalibratedLimit } from './calibration.ts'
import { readCpuSeconds } from './cpu.ts'
import { collectGarbage } from './gc.ts'
import { type BenchRow, rowWithAbsoluteLimit } from './row.ts'

const POLL_MS = 15_000
/** The clock runs this many times faster than real time, so a poll interval takes a second. */
const CLOCK_SPEEDUP = 15
/** The share of the due polls that must happen. A machine that cannot keep up would make each of them look cheaper. */
const MIN_POLLED_SHARE = 0.9
const WARM_UP_POLLS = 40
const POLLS = 40
/**
 * The clock speedup for the benchmark that measures how stale the cluster data gets while a node is dead. It is lower
 * than `CLOCK_SPEEDUP`, because a brief stall of the machine would otherwise look like a missed poll.
 */
const DEAD_NODE_CLOCK_SPEEDUP = 10
const POLLS_WITH_DEAD_NODE = 4
const MAX_CALLS_PER_POLL = 40
const MAX_KB_PER_POLL = 65
const MAX_CPU_RATIO = 12
const MAX_DATA_AGE_IN_POLLS = 2
/** The maximum heap growth. Only the `proxmox-memory` benchmark runs enough polls to reveal a small leak. */
const MAX_GROWTH_MB = 1
/** The clock speedup for the long memory benchmark. Two cores cannot keep up with a higher speedup. */
const LONG_RUN_CLOCK_SPEEDUP = 150
const LONG_RUN_POLLS = 10_000
const POLLS_PER_HEAP_SAMPLE = 250

type Server = { readonly child: ChildProcess; readonly ports: readonly number[] }

/** Measures the cost of polling five nodes with 500 guests. The nodes are emulated by another process. */
export async function benchProxmoxPolling(): Promise<readonly BenchRow[]> {
  const server = await startServer(CLOCK_SPEEDUP)
  try {
    return [
      ...(await withClusterWatch(server, CLOCK_SPEEDUP, measureSteadyState)),
      await withClusterWatch(server, DEAD_NODE_CLOCK_SPEEDUP, measureWithDeadNode),
    ]
  } finally {
    server.child.stdin?.end()
    await once(server.child, 'exit')
  }
}

/** Measures heap growth over 10,000 polls, which simulates 42 hours in about 15 minutes. */
export async function benchProxmoxMemory(): Promise<readonly BenchRow[]> {
  const server = await startServer(LONG_RUN_CLOCK_SPEEDUP)
  try {
    return [await withClusterWatch(server, LONG_RUN_CLOCK_SPEEDUP, measureHeapGrowth)]
  } finally {
    server.child.stdin?.end()
    await once(server.child, 'exit')
  }
}

async function measureHeapGrowth(watch: ClusterWatch, clock: PacedClock): Promise<BenchRow> {
  await clock.sleep(WARM_UP_POLLS * POLL_MS)
  const initialPolls = countPolls(watch)
  const samples: number[] = []
  while (countPolls(watch) - initialPolls < LONG_RUN_POLLS) {
    const next = initialPolls + (samples.length + 1) * POLLS_PER_HEAP_SAMPLE
    while (countPolls(watch) < next) await clock.sleep(POLL_MS)
    samples.push(measureHeapMb())
  }
  const quarter = Math.floor(samples.length / 4)
  const growthMb = Math.min(...samples.slice(-quarter)) - Math.min(...samples.slice(0, quarter))
  const name = `5 Proxmox nodes and 500 guests: heap grown over ${countPolls(watch) - initialPolls} polls, last quarter against first`
  return buildResultRow(name, Math.max(0, growthMb), MAX_GROWTH_MB, 'MB')
}

async function withClusterWatch<T>(
  server: Server,
  pace: number,
  measure: (watch: ClusterWatch, clock: PacedClock, server: Server) => Promise<T>,
): Promise<T> {
  const clock = new PacedClock(pace)
  const watch = watchCluster(
    {
      cluster: 'bench',
      endpoints: server.ports.map((port) => ({ url: `https://127.0.0.1:${port}` })),
      auth: { kind: 'token', id: 'watchdog@pve!bench', secret: new InMemorySecret('x') },
      tls: { verify: false },
      pollMs: POLL_MS,
      timeoutMs: 10_000,
    },
    { clock, random: Math.random },
  )
  // Rebuild the cluster state after each change, as the real daemon does.
  watch.subscribe(() => watch.views())
  try {
    return await measure(watch, clock, server)
  } finally {
    await watch.close()
  }
}

async function measureSteadyState(watch: ClusterWatch, clock: PacedClock): Promise<readonly BenchRow[]> {
  await clock.sleep(WARM_UP_POLLS * POLL_MS)
  const heapBefore = measureHeapMb()
  const before = requestTotals(watch)
  const pollsBefore = countPolls(watch)
  const cpuBefore = readCpuSeconds().self
  const startedAt = clock.now()
  await clock.sleep(POLLS * POLL_MS)
  const cpuUsedSeconds = readCpuSeconds().self - cpuBefore
  const polls = elapsedMs(startedAt, clock.now()) / POLL_MS
  const after = requestTotals(watch)
  const polled = countPolls(watch) - pollsBefore
  if (polled < MIN_POLLED_SHARE * POLLS) throw new Error(`A node was polled only ${polled} of ${POLLS} times.`)
  const views = Object.values(watch.views().views)
  const guestCount = Object.keys(views[0]?.guests?.value ?? {}).length
  if (views.length !== 5 || guestCount !== 100)
    throw new Error(`${views.length} views, ${guestCount} guests of the first node`)
  const name = '5 Proxmox nodes and 500 guests'
  return [
    buildResultRow(`${name}: calls a poll`, (after.calls - before.calls) / polls, MAX_CALLS_PER_POLL, 'calls'),
    buildResultRow(`${name}: a poll over the wire`, (after.bytes - before.bytes) / polls / 1000, MAX_KB_PER_POLL, 'kB'),
    rowWithCalibratedLimit(`${name}: a poll`, (cpuUsedSeconds * 1000) / polls, MAX_CPU_RATIO, 'CPU ms'),
    buildResultRow(
      `${name}: heap grown after ${POLLS} polls`,
      Math.max(0, measureHeapMb() - heapBefore),
      MAX_GROWTH_MB,
      'MB',
    ),
  ]
}

async function measureWithDeadNode(watch: ClusterWatch, clock: PacedClock, server: Server): Promise<BenchRow> {
  let oldestMs = 0
  await clock.sleep(2 * POLL_MS)
  server.child.stdin?.write('dead 5\n')
  // Wait for one poll interval, so that a request to the dead node has started before the measurement begins.
  await clock.sleep(POLL_MS)
  for (let i = 0; i < POLLS_WITH_DEAD_NODE * 5; i += 1) {
    await clock.sleep(POLL_MS / 5)
    const now = clock.now()
    for (const view of Object.values(watch.views().views)) {
      if (view.node === 'pve5') continue
      for (const { at } of [view.status, view.resources, view.ha].filter((reading) => reading !== undefined)) {
        oldestMs = Math.max(oldestMs, elapsedMs(at, now))
      }
    }
  }
  if (watch.views().views.pve5?.errors.status?.code !== 'timeout') throw new Error('the dead node was not noticed')
  return buildResultRow(
    'the oldest view of a living node beside a dead one',
    oldestMs / POLL_MS,
    MAX_DATA_AGE_IN_POLLS,
    'polls',
  )
}

/** Returns how often the node with the fewest polls has been polled. */
function countPolls(watch: ClusterWatch): number {
  const statusStats = watch.stats().filter(({ section }) => section === 'status')
  return Math.min(...statusStats.map(({ calls }) => calls))
}

function requestTotals(watch: ClusterWatch): { readonly calls: number; readonly bytes: number } {
  const stats = watch.stats()
  return {
    calls: stats.reduce((sum, { calls }) => sum + calls, 0),
    bytes: stats.reduce((sum, { bytes }) => sum + bytes, 0),
  }
}

/** Returns the size of the live heap after a garbage collection. */
function measureHeapMb(): number {
  collectGarbage()
  return process.memoryUsage().heapUsed / 1024 / 1024
}

function buildResultRow(name: string, measured: number, limit: number, unit: string): BenchRow {
  return rowWithAbsoluteLimit(limit, { name, measured, unit })
}

async function startServer(pace: number): Promise<Server> {
  const program = fileURLToPath(new URL('./proxmox-server.ts', import.meta.url))
  const args = [program, String(pace)]
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  const [output] = await once(child.stdout, 'data')
  return { child, ports: String(output).trim().split(' ').map(Number) }
}
