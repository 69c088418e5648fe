import { spawn } from 'node:child_process'
import { once as event } from 'node:events'
import { setTimeout } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { LabSite } from '../test/e2e/site/lab-site.ts'
import { median } from './median.ts'
import { programs } from './programs.ts'
import type { BenchRow } from './row.ts'

const RUNS = 4
const LIMIT_MS = 1_000
const HOLD_MS = 1_000
const NODE = fileURLToPath(new URL('../bin/node', import.meta.url))

/**
 * How long after the start of the process an outlet that should have been on for long is on: the watchdog was killed in
 * mid-hold and is started when the hold is over. Beside it a Node that starts and does nothing.
 */
export async function overdueOn(): Promise<readonly BenchRow[]> {
  const took = new Map(programs().map(({ name }) => [name, [] as number[]]))
  const bare: number[] = []
  const site = await LabSite.open()
  try {
    site.configure((configuration) => ({
      ...configuration,
      recovery: { ...configuration.recovery, offHold: `${HOLD_MS}ms`, maxCyclesPerOutage: 100, maxCyclesPerDay: 100 },
    }))
    for (let run = 0; run < RUNS; run += 1) {
      for (const { name, path } of programs()) took.get(name)?.push(await oneOverdue(site, path))
      bare.push(await bareStart())
    }
  } finally {
    await site.close()
  }
  const peer = Math.min(...bare)
  return [...took].map(([name, all]): BenchRow => {
    const ours = Math.min(...all)
    return {
      name: `overdue ON after the process starts, ${name}, quickest of ${RUNS} (median ${Math.round(median(all))} ms; peer: bare node)`,
      ours,
      peer,
      ratio: ours / peer,
      limit: name === 'built' ? `${LIMIT_MS} ms` : 'none',
      unit: 'ms',
      ok: name !== 'built' || ours <= LIMIT_MS,
    }
  })
}

async function oneOverdue(site: LabSite, program: string): Promise<number> {
  const { lab } = site
  const first = await site.startWatching({ program })
  await lab.act({ kind: 'hang', host: 'pve2' })
  await first.sees(({ operations }) => operations[0]?.barrier === 'holding', 'the hold')
  await first.kill()
  await setTimeout(HOLD_MS)
  const startMs = performance.now()
  const next = site.start({ program })
  const on = await lab.until(({ strips }) => strips[0]?.outlets[1]?.on === true, 30_000)
  const tookMs = on ? performance.now() - startMs : Number.POSITIVE_INFINITY
  await next.sees(({ operations, hosts }) => operations.length === 0 && hosts[1]?.verdict === 'up', 'rest')
  await next.stop()
  return tookMs
}

async function bareStart(): Promise<number> {
  const startMs = performance.now()
  await event(spawn(NODE, ['-e', '0'], { stdio: 'ignore' }), 'exit')
  return performance.now() - startMs
}
