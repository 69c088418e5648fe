import { SystemClock } from '../src/app/system-clock.ts'
import { InProcess } from '../test/e2e/site/in-process.ts'
import { LabSite } from '../test/e2e/site/lab-site.ts'
import { until } from '../test/e2e/site/until.ts'
import { measureWorkloadMs, rowWithCalibratedPair } from './calibration.ts'
import { type MeasurementPair, selectMedianByRatio } from './median.ts'
import type { BenchRow } from './row.ts'

const RUNS = 5
const HUNG_HOST = 'pve2'

/**
 * Measures how quickly the watchdog starts a power cycle. Timing starts when a probe result marks the host as down, and
 * stops when the power strip receives the first byte. In between, the watchdog commits the decision to disk, queues the
 * power operation, connects and sends the request. The benchmark uses real sockets and an in-process emulator of the
 * power strip.
 */
export async function benchTimeToFirstByte(): Promise<readonly BenchRow[]> {
  const pairs: MeasurementPair[] = []
  while (pairs.length < RUNS) pairs.push({ measured: await measureOnce(), baseline: measureWorkloadMs() })
  const slowest = pairs.reduce((a, b) => (b.measured > a.measured ? b : a))
  const row = (name: string, pair: MeasurementPair, maxRatio: number) =>
    rowWithCalibratedPair(`first byte to the strip after the deciding probe, ${name} of ${RUNS}`, pair, maxRatio)
  return [row('median', selectMedianByRatio(pairs), 1.15), row('slowest', slowest, 4.5)]
}

async function measureOnce(): Promise<number> {
  const clock = new SystemClock()
  const site = await LabSite.open({ realNowMs: () => clock.now().monoMs })
  site.configure((configuration) => ({
    ...configuration,
    recovery: { ...configuration.recovery, startupGrace: '0s' },
    // The power strip is polled only at startup, so that any later traffic to it comes from the power cycle that is
    // being measured.
    deviceCheck: '1h',
  }))
  const instance = await InProcess.start(site, clock)
  try {
    await instance.seesAllUp()
    const { daemon } = instance
    let decidedMs = 0
    daemon.subscribe(({ code }) => {
      if (code !== 'host-down') return
      const evidence = Object.values(daemon.state().liveHosts[HUNG_HOST]?.latest ?? {})
      decidedMs = Math.max(...evidence.map(({ receivedAt }) => receivedAt.monoMs))
    })
    await site.lab.applyAction({ kind: 'hang', host: HUNG_HOST })
    const strip = site.lab.strip('strip')
    const findFirstByteMs = () =>
      decidedMs === 0 ? undefined : strip.getRequestStartTimes().find((atMs) => atMs >= decidedMs)
    await until(() => findFirstByteMs() !== undefined, 30_000)
    return (findFirstByteMs() ?? Number.POSITIVE_INFINITY) - decidedMs
  } finally {
    await instance.stop()
    await site.close()
  }
}
