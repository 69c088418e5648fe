import { spawn } from 'node:child_process'
import { once as event } from 'node:events'
import { setTimeout } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { LabSite } from '../test/e2e/site/lab-site.ts'
import { getBuiltProgramPath } from './built-program.ts'
import { median } from './median.ts'
import { type BenchRow, rowWithMaxRatio } from './row.ts'

const RUNS = 3
const MAX_RATIO = 14.5
const POWER_OFF_DURATION_MS = 1_000
const NODE_PATH = fileURLToPath(new URL('../bin/node', import.meta.url))

/**
 * Measures how quickly the watchdog restores power after it crashes during a power cycle. The watchdog is killed while
 * the outlet is off, and restarted once the outlet is due to be turned on. The baseline is the startup time of an empty
 * Node process.
 */
export async function benchOverduePowerOn(): Promise<readonly BenchRow[]> {
  const durations: number[] = []
  const baselineDurations: number[] = []
  const site = await LabSite.open()
  try {
    site.configure((configuration) => ({
      ...configuration,
      recovery: {
        ...configuration.recovery,
        offHold: `${POWER_OFF_DURATION_MS}ms`,
        maxCyclesPerOutage: 100,
        maxCyclesPerDay: 100,
      },
    }))
    for (let run = 0; run < RUNS; run += 1) {
      durations.push(await measureOverduePowerOn(site, getBuiltProgramPath()))
      baselineDurations.push(await measureNodeStartup())
    }
  } finally {
    await site.close()
  }
  const name = `overdue ON after the process starts, median of ${RUNS} (peer: the start of a bare Node)`
  return [
    rowWithMaxRatio(MAX_RATIO, { name, measured: median(durations), baseline: median(baselineDurations), unit: 'ms' }),
  ]
}

async function measureOverduePowerOn(site: LabSite, program: string): Promise<number> {
  const { lab } = site
  const firstDaemon = await site.startWatching({ program })
  await lab.applyAction({ kind: 'hang', host: 'pve2' })
  await firstDaemon.sees(({ operations }) => operations[0]?.barrier === 'holding', 'the hold')
  await firstDaemon.kill()
  await setTimeout(POWER_OFF_DURATION_MS)
  const startMs = performance.now()
  const restartedDaemon = site.start({ program })
  const isOn = await lab.waitUntil(({ strips }) => strips[0]?.outlets[1]?.on === true, 30_000)
  const tookMs = isOn ? performance.now() - startMs : Number.POSITIVE_INFINITY
  await restartedDaemon.sees(({ operations, hosts }) => operations.length === 0 && hosts[1]?.verdict === 'up', 'rest')
  await restartedDaemon.stop()
  return tookMs
}

async function measureNodeStartup(): Promise<number> {
  const startMs = performance.now()
  await event(spawn(NODE_PATH, ['-e', '0'], { stdio: 'ignore' }), 'exit')
  return performance.now() - startMs
}
