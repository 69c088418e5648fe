import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { fileURLToPath } from 'node:url'
import { https } from '../src/drivers/probes/https.ts'
import { icmp } from '../src/drivers/probes/icmp.ts'
import { runChild } from '../src/io/process/run-child.ts'
import type { Probe, ProbeTarget } from '../src/ports/probe.ts'
import { missingPeers } from '../test/peers/find-peer.ts'
import { measureCpuMs, measureCpuSeconds } from './cpu.ts'
import { type MeasurementPair, selectMedianByRatio } from './median.ts'
import { httpsTargets, icmpTargets, loopbackAddresses } from './probing-targets.ts'
import { type BenchRow, type BenchSkip, rowWithAbsoluteLimit, rowWithMaxRatio } from './row.ts'

const ICMP_TARGETS = 10_000
const HTTPS_TARGETS = 1_000
const HTTPS_BATCH = 200
/** The number of measurement pairs is odd, so that there is a single median. */
const HTTPS_MEASUREMENT_PAIRS = 9
const ROUND_MS = 30_000
const MAX_ICMP_RATIO = 1.8
const MAX_HTTPS_RATIO = 2
const MAX_MEMORY_MB = 140

/** Runs the probing benchmarks, which send traffic only to loopback addresses. */
export async function benchProbing(): Promise<(BenchRow | BenchSkip)[]> {
  const server = await startServer()
  try {
    const missing = missingPeers('fping')
    const skippedRow = (name: string): BenchSkip => ({ name, skipped: missing ?? '' })
    return [
      missing ? skippedRow('10,000 ICMP targets') : await measureIcmpCpu(),
      await measureHttpsCpu(server.port),
      missing ? skippedRow('memory with 1,000 targets on ICMP and HTTPS') : measureProbeMemory(server.port),
    ]
  } finally {
    server.child.stdin?.end()
    await once(server.child, 'exit')
  }
}

async function measureIcmpCpu(): Promise<BenchRow> {
  const probe = await icmp.create()
  const targets = icmpTargets(ICMP_TARGETS)
  await expectAllAlive(probe, targets.slice(0, 100))
  const { self, children } = await measureCpuSeconds(() => expectAllAlive(probe, targets))
  const baseline = (await measureCpuSeconds(runBaselineFping)).children
  const name = `${ICMP_TARGETS.toLocaleString('en')} ICMP targets, one round (peer: fping alone)`
  return rowWithMaxRatio(MAX_ICMP_RATIO, { name, measured: self + children, baseline, unit: 'CPU s' })
}

/** Runs fping by itself with the same arguments as the ICMP probe, and discards its output. */
async function runBaselineFping(): Promise<void> {
  const stdin = `127.0.0.1\n${loopbackAddresses(ICMP_TARGETS).join('\n')}\n`
  const args = ['-q', '-C', '1', '-p', '1500', '-t', '1500', '-i', '1']
  const command = ['-c', 'exec fping "$@" 2> /dev/null', 'sh', ...args]
  const { termination } = await runChild({ command: '/bin/sh', args: command, stdin, timeoutMs: 60_000 })
  if (termination.kind !== 'exited' || termination.exitCode !== 0)
    throw new Error(`fping alone: ${JSON.stringify(termination)}`)
}

async function measureHttpsCpu(port: number): Promise<BenchRow> {
  const probe = await https.create()
  const targets = httpsTargets(HTTPS_BATCH, port)
  const measurePair = async () => ({
    measured: (await measureCpuMs(() => expectAllAlive(probe, targets))) / HTTPS_BATCH,
    baseline: (await measureCpuMs(() => runBaselineTlsRequests(port, HTTPS_BATCH))) / HTTPS_BATCH,
  })
  // The first measurement is a warm-up, so that JIT compilation is not measured.
  await measurePair()
  const pairs: MeasurementPair[] = []
  while (pairs.length < HTTPS_MEASUREMENT_PAIRS) pairs.push(await measurePair())
  await probe.close()
  const name = 'a fresh HTTPS probe (peer: bare tls.connect, request, answer)'
  return rowWithMaxRatio(MAX_HTTPS_RATIO, { name, ...selectMedianByRatio(pairs), unit: 'CPU ms' })
}

async function runBaselineTlsRequests(port: number, count: number): Promise<void> {
  const request = 'GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n'
  let remaining = count
  const sendRequest = () =>
    new Promise<void>((resolve, reject) => {
      const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false }, () => socket.write(request))
      socket.on('error', reject)
      socket.once('data', () => {
        socket.destroy()
        resolve()
      })
    })
  const worker = async () => {
    while (remaining-- > 0) await sendRequest()
  }
  await Promise.all(Array.from({ length: 64 }, worker))
}

/**
 * Measures the peak memory of the probes in a child process. Like the daemon, the child runs with a small young
 * generation and a compile cache. Otherwise V8's young generation would grow to 48 MB, most of it unused, and Node's
 * TypeScript stripper would take another 20 MB.
 */
function measureProbeMemory(port: number): BenchRow {
  const program = fileURLToPath(new URL('./probing-memory.ts', import.meta.url))
  const cache = mkdtempSync(join(tmpdir(), 'bench-cache-'))
  const run = (...args: readonly string[]) => {
    const output = execFileSync(process.execPath, ['--max-semi-space-size=4', program, ...args], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, NODE_COMPILE_CACHE: cache },
    })
    return Number(output)
  }
  try {
    run('0')
    const baseline = run('0')
    const measured = run(`${HTTPS_TARGETS}`, `${port}`)
    const name = 'most memory, 1,000 targets on ICMP and HTTPS, probes only (peer: the same program, idle)'
    return rowWithAbsoluteLimit(MAX_MEMORY_MB, { name, measured, baseline, unit: 'MB' })
  } finally {
    rmSync(cache, { recursive: true, force: true })
  }
}

async function expectAllAlive<Settings>(
  probe: Probe<Settings>,
  targets: readonly ProbeTarget<Settings>[],
): Promise<void> {
  const results = await probe.round(targets, ROUND_MS, new AbortController().signal)
  const failures = results.filter(({ outcome }) => outcome !== 'life')
  const [first] = failures
  if (first) throw new Error(`${failures.length} of ${targets.length} did not answer; ${first.id}: ${first.detail}`)
}

async function startServer(): Promise<{ readonly child: ChildProcess; readonly port: number }> {
  const program = fileURLToPath(new URL('./https-server.ts', import.meta.url))
  const child = spawn(process.execPath, [program], { stdio: ['pipe', 'pipe', 'inherit'] })
  const [output] = await once(child.stdout, 'data')
  return { child, port: Number(String(output)) }
}
