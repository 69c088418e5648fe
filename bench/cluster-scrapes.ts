import { Agent, get } from 'node:http'
import { largeViews } from '../test/faces/cluster-situation.ts'
import { FakeCluster } from '../test/faces/fake-cluster.ts'
import { startTestServer } from '../test/faces/serving.ts'
import { rowWithCalibratedLimit } from './calibration.ts'
import type { BenchModule, BenchRow } from './row.ts'

const NODES = 5
const GUESTS = 500
const SCRAPES = 100
/**
 * Scrapes run in this many batches. The scrape duration is taken from the fastest batch, to reduce noise from other
 * programs.
 */
const BATCHES = 3
const WARM_UP_SCRAPES = 100
const MAX_RATIOS = { '/metrics': { p99: 2.05, mean: 0.9 }, '/pve': { p99: 3.2, mean: 1.5 } }

/**
 * Measures complete HTTP scrapes over loopback. The cluster data is replaced before each scrape, so no cached result is
 * reused. The server and the client share this thread, so the CPU time covers both.
 */
export const benchClusterScrapes: BenchModule = async () => {
  const cluster = new FakeCluster(largeViews(NODES, GUESTS))
  const server = await startTestServer()
  server.daemon.watched = [cluster]
  const agent = new Agent({ keepAlive: true, maxSockets: 1 })
  const scrape = async (path: string) => {
    cluster.known = { ...cluster.known }
    return fetchResponseSize(`${server.url}${path}`, agent)
  }
  try {
    const rows: BenchRow[] = []
    for (const path of ['/metrics', '/pve'] as const) rows.push(...(await measureScrapes(path, () => scrape(path))))
    return rows
  } finally {
    agent.destroy()
    await server.close()
  }
}

async function measureScrapes(path: keyof typeof MAX_RATIOS, scrape: () => Promise<number>): Promise<BenchRow[]> {
  let bytes = 0
  for (let index = 0; index < WARM_UP_SCRAPES; index += 1) bytes = await scrape()
  const cpuBefore = process.cpuUsage()
  let bestMs = Number.POSITIVE_INFINITY
  for (let batch = 0; batch < BATCHES; batch += 1) {
    const durations: number[] = []
    for (let index = 0; index < SCRAPES; index += 1) {
      const startedMs = performance.now()
      await scrape()
      durations.push(performance.now() - startedMs)
    }
    bestMs = Math.min(bestMs, percentile99(durations))
  }
  const { user, system } = process.cpuUsage(cpuBefore)
  const label = `${path} of ${NODES} nodes and ${GUESTS} guests, ${Math.round(bytes / 1024)} KiB`
  return [
    rowWithCalibratedLimit(`${label}, p99 of the quietest ${SCRAPES}`, bestMs, MAX_RATIOS[path].p99),
    rowWithCalibratedLimit(
      `${label}, mean`,
      (user + system) / 1000 / (BATCHES * SCRAPES),
      MAX_RATIOS[path].mean,
      'CPU ms',
    ),
  ]
}

function percentile99(durations: readonly number[]): number {
  return durations.toSorted((a, b) => a - b)[Math.ceil(durations.length * 0.99) - 1] ?? Number.NaN
}

function fetchResponseSize(url: string, agent: Agent): Promise<number> {
  return new Promise((resolve, reject) => {
    get(url, { agent }, (response) => {
      let bytes = 0
      response.on('data', (chunk: Buffer) => {
        bytes += chunk.length
      })
      response.on('end', () => resolve(bytes))
      response.on('error', reject)
    }).on('error', reject)
  })
}
