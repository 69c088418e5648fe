import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import type { Edit } from '../../mutant.ts'
import type { Comparison } from '../ordinary/measure.ts'
import type { OrdinaryNight } from '../ordinary/nights.ts'
import type { Night } from './night.ts'
import type { PressedNight } from './presses/night.ts'
import type { Story } from './story.ts'

export const ROOT = join(import.meta.dirname, '../../../..')

export type Play = (story: Story) => Promise<Night>
export type Job =
  | { readonly kind: 'play'; readonly story: Story }
  | { readonly kind: 'measure'; readonly night: OrdinaryNight }
  | { readonly kind: 'press'; readonly seed: number }

/** Plays nights in a process of its own, because a night replaces global state, and needs a whole core. */
export class Player implements Disposable {
  readonly #child: ChildProcess
  readonly #ended = new AbortController()

  /** The process loads the source of the tree at `root`, with these edits. */
  constructor(edits: readonly Edit[] = [], root = ROOT) {
    const env = { ...process.env, TZ: 'UTC', SOURCE_EDITS: JSON.stringify(edits) }
    this.#child = fork(join(root, 'test/sim/together/sites/player-process.ts'), { env, execArgv: [] })
    this.#child.once('exit', (code, signal) => this.#ended.abort(`The simulation ended with ${signal ?? code}.`))
  }

  readonly play: Play = (story) => this.#run({ kind: 'play', story })

  measure(night: OrdinaryNight): Promise<Comparison> {
    return this.#run({ kind: 'measure', night })
  }

  press(seed: number): Promise<PressedNight> {
    return this.#run({ kind: 'press', seed })
  }

  async #run<Result>(job: Job): Promise<Result> {
    this.#child.send(job)
    const [result] = await once(this.#child, 'message', { signal: this.#ended.signal })
    return result
  }

  [Symbol.dispose](): void {
    this.#child.kill()
  }
}

/** Runs `work` for each item, on as many cores as there are. Each core keeps its player, which is faster once warm. */
export async function onEveryCore<Item>(items: readonly Item[], work: (item: Item, player: Player) => Promise<void>) {
  const queue = items.values()
  const runCore = async () => {
    using player = new Player()
    for (const item of queue) await work(item, player)
  }
  await Promise.all(Array.from({ length: Math.min(availableParallelism(), items.length) }, runCore))
}
