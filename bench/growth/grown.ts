import { collectGarbage } from '../collect.ts'
import { medianPair, type Pair } from '../median.ts'
import { atMost, type BenchRow } from '../row.ts'

/** Ten times as much may take so many times as long; with its square it would be a hundred. */
const MAX_GROWTH = 15
const TIMES = 10
/** Pairs are measured for this long, preparation included. */
const BUDGET_MS = 1_500
/** A miss may be noise, so it is only reported after this many pairs. */
const PAIRS_OF_MISS = 5
/** Work that takes less is done several times in one measurement, so that one garbage collection does not decide it. */
const MIN_MS = 40
const REPEATS = 4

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
 * memory and garbage are the same then, and what is left is how the work grows. The pair with the median ratio counts: a
 * shared machine changes its speed by a third within seconds, so only runs that follow each other can be compared.
 */
export async function grown({ name, of, usual, prepare }: Sized): Promise<BenchRow> {
  // The first run pays for compiling the code.
  await together(prepare, usual, 1)
  const count = (await together(prepare, usual, 1)) * TIMES < MIN_MS ? REPEATS : 1
  const title = `${name}, ${(usual * TIMES).toLocaleString('en')} ${of} (peer: ${usual.toLocaleString('en')})`
  const endMs = performance.now() + BUDGET_MS
  const pairs: Pair[] = []
  for (;;) {
    const ours = (await together(prepare, usual * TIMES, count)) / count
    const peer = (await together(prepare, usual, count * TIMES)) / (count * TIMES)
    pairs.push({ ours, peer })
    const row = atMost(MAX_GROWTH, { name: title, ...medianPair(pairs), unit: 'CPU ms' })
    if (performance.now() >= endMs && (row.ok || pairs.length >= PAIRS_OF_MISS)) return row
  }
}

/**
 * What the last run has made stays alive through the collection before the next. Otherwise V8 frees its hidden classes and
 * the code that was compiled for them, and one side of a pair pays for compiling it again.
 */
const lastRun: { works?: readonly Work[] } = {}

async function together(prepare: Sized['prepare'], size: number, count: number): Promise<number> {
  const works: Work[] = []
  for (let index = 0; index < count; index += 1) works.push(await prepare(size, index))
  collectGarbage()
  const before = process.threadCpuUsage()
  for (const work of works) await work.run()
  const { user, system } = process.threadCpuUsage(before)
  for (const work of works) await work.close?.()
  lastRun.works = works
  return (user + system) / 1_000
}

/** Made once for each size and index, of which the first ten are kept apart. */
export function once<T>(make: (size: number, index: number) => T): (size: number, index?: number) => T {
  const known = new Map<string, T>()
  return (size, index = 0) => {
    const key = `${size}/${index % TIMES}`
    if (!known.has(key)) known.set(key, make(size, index))
    return known.get(key) as T
  }
}
