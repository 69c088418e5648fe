import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { get, type IncomingMessage } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { PAGE_PATHS } from '../src/api/page.ts'
import type { Health } from '../src/api/status.ts'
import { until } from '../test/e2e/site/until.ts'
import { peer } from '../test/peers/find-peer.ts'
import { readCpuSeconds } from './cpu.ts'
import { loopbackAddresses } from './probing-targets.ts'
import { type BenchModule, type BenchRow, rowWithMaxRatio } from './row.ts'

const HOSTS = 1_000
const OPEN_PAGES = 50
const INTERVAL_S = 25
const MEASUREMENT_SECONDS = INTERVAL_S
/** The work that a daemon does once after its start costs several times as much as the baseline. */
const WARM_UP_SECONDS = 2 * INTERVAL_S
const MAX_RATIO = 13.8
const PORT = 18_987
const BASE_URL = `http://127.0.0.1:${PORT}`
const BENCHMARK_NAME = `CPU of the daemon, ${HOSTS.toLocaleString('en')} hosts and ${OPEN_PAGES} open pages, no late round (peer: no page)`

/**
 * Measures the daemon's CPU use while many browsers have the status page open. The measurement is taken soon after
 * startup, which is the worst case. At that point, each probe round changes every host's probe history, so the daemon
 * must resend all hosts to every browser.
 */
export const benchOpenPages: BenchModule = async () => {
  const fping = peer('fping')
  if ('missing' in fping) return [{ name: BENCHMARK_NAME, skipped: fping.missing }]
  const directory = mkdtempSync(join(tmpdir(), 'bench-pages-'))
  const file = join(directory, 'config.yaml')
  const configuration = {
    stateDirectory: join(directory, 'state'),
    http: { listen: '127.0.0.1', port: PORT },
    rounds: { interval: `${INTERVAL_S}s` },
    references: [{ name: 'loopback', address: '127.0.0.1' }],
    hosts: loopbackAddresses(HOSTS).map((address, index) => ({ name: `h${index}`, address, probes: ['icmp'] })),
  }
  writeFileSync(file, JSON.stringify(configuration, null, 1))
  const program = fileURLToPath(new URL('../bin/proxmox-watchdog', import.meta.url))
  const daemon = spawn(program, ['run', '--config', file], { cwd: directory, stdio: 'ignore' })
  const exited = once(daemon, 'exit')
  try {
    if (
      !(await until(() =>
        fetchHealth().then(
          ({ ready }) => ready,
          () => false,
        ),
      ))
    )
      throw new Error('the daemon is not ready')
    return [await measureOpenPageCpu(daemon.pid)]
  } finally {
    daemon.kill()
    await exited
    rmSync(directory, { recursive: true, force: true })
  }
}

async function measureOpenPageCpu(pid: number | undefined): Promise<BenchRow> {
  await sleep(WARM_UP_SECONDS * 1000)
  const baselinePercent = await measureCpuPercent(pid)
  const pages = await Promise.all(Array.from({ length: OPEN_PAGES }, openPage))
  const measured = await measureCpuPercent(pid)
  if (pages.some(({ statusCode, destroyed }) => statusCode !== 200 || destroyed))
    throw new Error('a stream was refused or cut')
  const row = rowWithMaxRatio(MAX_RATIO, { name: BENCHMARK_NAME, measured, baseline: baselinePercent, unit: '% core' })
  return { ...row, ok: row.ok && (await fetchHealth()).lateRounds === 0 }
}

async function measureCpuPercent(pid: number | undefined): Promise<number> {
  const before = readCpuSeconds(pid).self
  await sleep(MEASUREMENT_SECONDS * 1000)
  return (100 * (readCpuSeconds(pid).self - before)) / MEASUREMENT_SECONDS
}

function openPage(): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    get(`${BASE_URL}${PAGE_PATHS.stream}`, (response) => resolve(response.resume())).on('error', reject)
  })
}

async function fetchHealth(): Promise<Health> {
  return (await fetch(`${BASE_URL}/api/v1/health`)).json() as Promise<Health>
}
