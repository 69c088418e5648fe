import { collectGarbage } from '../collect.ts'
import type { BenchRow } from '../row.ts'

/** Ten times as much may take so many times as long; with its square it would be a hundred. */
const MAX_GROWTH = 12
const TIMES = 10
/** Odd, so that one pair is the median. */
const PAIRS = 5
const PAIRS_OF_SHORT = 21
const SHORT_MS = 1_000
const MIN_MS = 100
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

type Pair = Pick<BenchRow, 'ours' | 'peer'>

export type Work = { readonly run: () => unknown; readonly close?: () => unknown }

/**
 * How long a site of ten times the usual size takes, beside one of the usual size. In CPU time of this thread, which is the
 * one that keeps the rounds on time. One large site is measured in turn with ten usual ones, each with data of its own:
 * memory and garbage are the same then, and what is left is how the work grows. The pair with the median ratio counts: a
 * shared machine changes its speed by a third within seconds, so only runs that follow each other can be compared.
 */
export async function grown({ name, of, usual, prepare }: Sized): Promise<BenchRow> {
  const pairs: Pair[] = []
  let count = 1
  let wanted = PAIRS
  while (pairs.length < wanted) {
    const largeMs = await together(prepare, usual * TIMES, count)
    // The system counts in steps of some milliseconds, and one collection of garbage must not decide a pair.
    if (largeMs < MIN_MS && count < MAX_TOGETHER) {
      count *= 4
      continue
    }
    pairs.push({ ours: largeMs / count, peer: (await together(prepare, usual, count * TIMES)) / (count * TIMES) })
    if (largeMs < SHORT_MS) wanted = PAIRS_OF_SHORT
  }
  const { ours, peer } = pairs.toSorted((a, b) => a.ours / a.peer - b.ours / b.peer)[(wanted - 1) / 2] as Pair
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
