import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { createLog } from '../../src/app/log.ts'
import { startDaemon } from '../../src/app/start.ts'
import { SystemClock } from '../../src/app/system-clock.ts'
import { analyzeRebootFiles } from '../../src/cli/journal/analyze-reboot.ts'
import { formatBreadcrumb } from '../../src/store/breadcrumbs.ts'
import { sampleBreadcrumb } from '../../test/support/store/samples.ts'
import type { BenchModule } from '../row.ts'
import { measureGrowth, type PreparedRun } from './measure.ts'

/**
 * Measures how startup scales with the number of breadcrumb files, and how `why --journal` scales with the number of
 * journal lines.
 */
export const benchFileScaling: BenchModule = async () => [
  await measureGrowth({
    name: 'start, until the first ON is under way',
    itemName: 'breadcrumbs',
    typicalCount: 1_000,
    prepare: prepareStartup,
  }),
  await measureGrowth({
    name: 'why --journal',
    itemName: 'lines',
    typicalCount: 20_000,
    prepare: prepareJournalAnalysis,
  }),
]

/**
 * Prepares a daemon startup with `count` files that record unfinished power operations. The daemon reads and sorts all
 * of these files before it acts on the first one.
 */
function prepareStartup(count: number): PreparedRun {
  const directory = mkdtempSync(join(tmpdir(), 'bench-growth-'))
  mkdirSync(join(directory, 'breadcrumbs'))
  for (let index = 0; index < count; index += 1) {
    const record = sampleBreadcrumb({ operation: `plan-${index}`, device: 'strip', outlet: `${index}` })
    writeFileSync(join(directory, 'breadcrumbs', `i-plan-${index}.0.json`), formatBreadcrumb(record))
  }
  const text = [
    `stateDirectory: ${directory}`,
    'http: { listen: 127.0.0.1, port: 18994 }',
    'powerDevices: [{ name: strip, driver: kasa, address: 127.0.0.1, port: 18995, legacyPort: 18995 }]',
  ].join('\n')
  const load = () => loadConfiguration({ text, env: {} })
  return {
    async run() {
      const started = await startDaemon({ load, clock: new SystemClock(), log: createLog('silent'), onFatal: () => {} })
      if (!started.ok) throw new Error(`the watchdog does not start: ${JSON.stringify(started)}`)
      while (Object.keys(started.daemon.state().operations).length === 0) await sleep(10)
      await started.stop(AbortSignal.abort())
    },
    close: () => rmSync(directory, { recursive: true, force: true }),
  }
}

function prepareJournalAnalysis(count: number): PreparedRun {
  const directory = mkdtempSync(join(tmpdir(), 'bench-growth-'))
  const journal = join(directory, 'journal.txt')
  const lines = Array.from({ length: count }, (_, index) => {
    const time = new Date(Date.UTC(2026, 0, 1, 0, 0, index)).toISOString().replace('Z', '000+00:00')
    return `${time} pve1 pveproxy[1200]: worker ${index} started\n`
  })
  writeFileSync(journal, lines.join(''))
  return {
    async run() {
      const result = await analyzeRebootFiles({ journal }, undefined)
      if (!result.ok) throw new Error(result.sentence)
    },
    close: () => rmSync(directory, { recursive: true, force: true }),
  }
}
