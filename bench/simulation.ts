import { execFileSync, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { build } from 'rolldown'
import { median } from './median.ts'
import type { BenchModule, BenchRow } from './row.ts'

/** At least so many complete outages a second, on one core. */
const MIN_OUTAGES_A_SECOND = 2_000
/** It made 1,000 to 1,500 when the limit was set: its rate says how this machine compares. */
const RELEASE = '18b7c80'
const WARM_UP = 3_000
const BATCH = 2_000
const BATCHES = 5

const ROOT = join(import.meta.dirname, '..')
const WORKER = 'bench/simulation-worker.ts'

export const simulation: BenchModule = async () => {
  const folder = mkdtempSync(join(tmpdir(), 'bench-simulation-'))
  try {
    const bundle = join(folder, 'built.mjs')
    // As `npm run build` does it; `dist/` itself has no simulator.
    await build({ input: join(ROOT, WORKER), platform: 'node', output: { file: bundle } })
    const hasRelease = unpackRelease(folder)
    const [built = [], source = [], simulator = [], released] = await ratesOf([
      new Worker(bundle),
      new Worker(join(ROOT, WORKER)),
      new Worker(bundle, { workerData: 'replay' }),
      ...(hasRelease ? [new Worker(join(folder, WORKER))] : []),
    ])
    const besideRelease = `simulated outages, built (peer: ${RELEASE} from source)`
    return [
      {
        ...row('simulated outages, built (peer: from source)', best(built), best(source)),
        limit: `>= ${MIN_OUTAGES_A_SECOND.toLocaleString('en')}`,
        ok: best(built) >= MIN_OUTAGES_A_SECOND,
      },
      row('simulated outages, built (peer: its median batch)', best(built), median(built)),
      row('simulated outages, built (peer: the simulator alone, replaying decisions)', best(built), best(simulator)),
      released === undefined
        ? { name: besideRelease, skipped: 'git cannot find that commit here' }
        : row(besideRelease, best(built), best(released)),
    ]
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** The limit was set for the best batch: others who use the machine only ever slow it down. */
const best = (rates: readonly number[]) => Math.max(...rates)

function row(name: string, ours: number, peer: number): BenchRow {
  return { name, ours, peer, ratio: ours / peer, limit: 'none', unit: 'a CPU s', ok: true }
}

function unpackRelease(folder: string): boolean {
  const archive = join(folder, 'release.tar')
  const paths = ['package.json', 'src', 'test/sim']
  if (spawnSync('git', ['archive', '--output', archive, RELEASE, ...paths], { cwd: ROOT }).status !== 0) return false
  execFileSync('tar', ['-xf', archive, '-C', folder])
  cpSync(join(ROOT, WORKER), join(folder, WORKER))
  return true
}

/** The rate of each batch, for each worker. They take turns, since the speed of a shared machine drifts. */
async function ratesOf(workers: readonly Worker[]): Promise<number[][]> {
  try {
    await Promise.all(workers.map((worker) => rateOf(worker, WARM_UP)))
    const measured = workers.map((worker) => ({ worker, rates: [] as number[] }))
    for (let batch = 0; batch < BATCHES; batch += 1) {
      for (const { worker, rates } of measured) rates.push(await rateOf(worker, BATCH))
    }
    return measured.map(({ rates }) => rates)
  } finally {
    await Promise.all(workers.map((worker) => worker.terminate()))
  }
}

async function rateOf(worker: Worker, outages: number): Promise<number> {
  worker.postMessage(outages)
  const [rate] = await once(worker, 'message')
  return rate
}
