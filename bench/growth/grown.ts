import { collectGarbage } from '../collect.ts'
import type { BenchRow } from '../row.ts'

/** Ten times as much may take so many times as long; with its square it would be a hundred. */
const MAX_GROWTH = 12
const TIMES = 10
/** The quickest counts: others use the machine, code is slow when it runs first, and some runs meet the whole garbage. */
const RUNS = 3
const RUNS_OF_SHORT = 9
const SHORT_MS = 400
const MIN_MS = 50
const MAX_TOGETHER = 16

/** Something that is done at a size. `prepare` makes ready for one run of it, and answers what is measured. */
export type Sized = {
  readonly name: string
  /** Of what, and how many there usually are. */
  readonly of: string
  readonly usual: number
  /** `index` tells apart those that are prepared together. */
  readonly prepare: (size: number, index: number) => Work | Promise<Work>
}

export type Work = { readonly run: () => unknown; readonly close?: () => unknown }

/**
 * How long a site of ten times the usual size takes, beside one of the usual size. In CPU time of this thread, which is the
 * one that keeps the rounds on time. One large site is measured in turn with ten usual ones, each with data of its own:
 * memory and garbage are the same then, and what is left is how the work grows.
 */
export async function grown({ name, of, usual, prepare }: Sized): Promise<BenchRow> {
  const best = { ours: Number.POSITIVE_INFINITY, peer: Number.POSITIVE_INFINITY }
  let count = 1
  let runs = RUNS
  for (let run = 0; run < runs; ) {
    const largeMs = await together(prepare, usual * TIMES, count)
    // The system counts in steps of some milliseconds.
    if (largeMs < MIN_MS && count < MAX_TOGETHER) {
      count *= 4
      continue
    }
    best.ours = Math.min(best.ours, largeMs / count)
    best.peer = Math.min(best.peer, (await together(prepare, usual, count * TIMES)) / (count * TIMES))
    if (largeMs < SHORT_MS) runs = RUNS_OF_SHORT
    run += 1
  }
  const { ours, peer } = best
  return {
    name: `${name}, ${(usual * TIMES).toLocaleString('en')} ${of} (peer: ${usual.toLocaleString('en')})`,
    ours,
    peer,
    ratio: ours / peer,
    limit: `${MAX_GROWTH} x peer`,
    unit: 'CPU ms',
    ok: ours <= MAX_GROWTH * peer,
  }
}

async function together(prepare: Sized['prepare'], size: number, count: number): Promise<number> {
  const works: Work[] = []
  for (let index = 0; index < count; index += 1) works.push(await prepare(size, index))
  collectGarbage()
  const before = process.threadCpuUsage()
  for (const work of works) await work.run()
  const { user, system } = process.threadCpuUsage(before)
  for (const work of works) await work.close?.()
  return (user + system) / 1_000
}

/** Made once for each size and index, of which the first ten are kept apart. */
export function once<T>(make: (size: number) => T): (size: number, index?: number) => T {
  const known = new Map<string, T>()
  return (size, index = 0) => {
    const key = `${size}/${index % TIMES}`
    if (!known.has(key)) known.set(key, make(size))
    return known.get(key) as T
  }
}
