import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { SystemClock } from '../src/app/system-clock.ts'
import { LAB_UPSD_USER } from '../src/lab/servers/index.ts'
import { InProcess } from '../test/e2e/site/in-process.ts'
import { LabSite, smallLab } from '../test/e2e/site/lab-site.ts'
import { rowWithCalibratedLimit } from './calibration.ts'
import { readCpuSeconds } from './cpu.ts'
import { median } from './median.ts'
import { type BenchRow, rowWithMaxRatio } from './row.ts'

const RUNS = 5
const POLL_MS = 1_000
const MAX_LATENCY_IN_POLLS = 2
const UPS_COUNT = 50
/** Until then, the optimizing compiler adds to the cost of the polls. */
const WARM_UP_MS = 15_000
/** This covers two of the polls that read all variables. */
const MEASUREMENT_MS = 20_000
const MAX_CPU_RATIO = 1.6

/** Measures how quickly a power failure is detected, and the CPU cost of polling many UPSes. */
export async function benchUps(): Promise<readonly BenchRow[]> {
  return [...(await measureDetectionLatency()), await measurePollingCpu()]
}

/**
 * Measures how long the daemon takes to record and report a mains failure. The UPS is polled at the default interval of
 * one second.
 */
async function measureDetectionLatency(): Promise<readonly BenchRow[]> {
  const spec = { ...smallLab(), upses: [{ name: 'ups', strips: ['strip'], capacityWattHours: 165 }] }
  const site = await LabSite.open({ spec })
  const { upsd } = site.lab.state()
  const units = [{ name: 'ups', server: upsd?.address, port: upsd?.port }]
  // The long debounce time keeps the watchdog from reacting to the short power failures in this benchmark.
  site.configure((configuration) => ({ ...configuration, ups: { units, debounce: '10m' } }))
  const instance = await InProcess.start(site, new SystemClock())
  try {
    await instance.seesAllUp()
    const pollLatencies = await measurePowerFailureLatencies(site, instance, () => {})
    // Simulate upsmon's NOTIFYCMD running `ups notify`, which triggers an immediate poll.
    const notifyLatencies = await measurePowerFailureLatencies(site, instance, () =>
      instance.daemon.upsControl()?.inspect(),
    )
    return [
      latencyRow('a UPS on battery is reported, by poll, slowest', Math.max(...pollLatencies)),
      latencyRow('by poll, median', median(pollLatencies)),
      latencyRow('by a notification, slowest', Math.max(...notifyLatencies)),
    ]
  } finally {
    await instance.stop()
    await site.close()
  }
}

async function measurePowerFailureLatencies(site: LabSite, instance: InProcess, notify: () => void): Promise<number[]> {
  const latencies: number[] = []
  for (let run = 0; run < RUNS; run += 1) {
    // Start each power failure at a different point in the poll interval.
    await sleep((run * POLL_MS) / RUNS)
    instance.reported.length = 0
    const startMs = performance.now()
    await site.lab.applyAction({ kind: 'mains-off' })
    notify()
    await instance.reports('ups-on-battery')
    latencies.push(performance.now() - startMs)
    await site.lab.applyAction({ kind: 'mains-on' })
    await instance.reports('ups-on-mains')
  }
  return latencies
}

function latencyRow(name: string, measured: number): BenchRow {
  return rowWithMaxRatio(MAX_LATENCY_IN_POLLS, {
    name: `${name} of ${RUNS} (peer: the poll interval)`,
    measured,
    baseline: POLL_MS,
    unit: 'ms',
  })
}

/** Measures the daemon's CPU time with 50 UPSes polled every second, minus its CPU time without any. */
async function measurePollingCpu(): Promise<BenchRow> {
  const child = spawn(
    process.execPath,
    [fileURLToPath(new URL('upsd-server.ts', import.meta.url)), String(UPS_COUNT)],
    {
      stdio: ['pipe', 'pipe', 'inherit'],
    },
  )
  try {
    const [output] = (await once(child.stdout as NonNullable<ChildProcess['stdout']>, 'data')) as [Buffer]
    const port = Number(output.toString())
    const baselineSeconds = await measureDaemonCpu(undefined)
    const ours = (await measureDaemonCpu(port)) - baselineSeconds
    return rowWithCalibratedLimit(
      `one second of polling ${UPS_COUNT} UPSes`,
      (ours * 1e6) / MEASUREMENT_MS,
      MAX_CPU_RATIO,
      'CPU ms',
    )
  } finally {
    child.stdin?.end()
    await once(child, 'exit')
  }
}

async function measureDaemonCpu(port: number | undefined): Promise<number> {
  const site = await LabSite.open()
  if (port !== undefined) {
    const units = Array.from({ length: UPS_COUNT }, (_, index) => ({
      name: `ups${index}`,
      server: '127.0.0.1',
      port,
      upsName: `ups${index}`,
      ...(index === 0 ? { login: { username: LAB_UPSD_USER.username, password: { file: site.passwordFile } } } : {}),
    }))
    site.configure((configuration) => ({ ...configuration, ups: { units } }))
  }
  const instance = await InProcess.start(site, new SystemClock())
  try {
    await instance.seesAllUp()
    await sleep(WARM_UP_MS)
    const before = readCpuSeconds().self
    await sleep(MEASUREMENT_MS)
    return readCpuSeconds().self - before
  } finally {
    await instance.stop()
    await site.close()
  }
}
