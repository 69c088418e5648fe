import type { NetconsoleLine } from './settings.ts'

const MAX_LINES = 1_000
const MAX_CHARACTERS = 256 * 1024
/**
 * The rate limit per host. Lines beyond the limit are dropped. The limit is high because a kernel panic can print the
 * stack of every CPU, which takes a few thousand lines.
 */
const MAX_LINES_PER_SECOND = 5_000

/** Buffers the most recent lines of one host, with limits on their number, size and rate. */
export class HostLineBuffer {
  #lines: NetconsoleLine[] = []
  #characterCount = 0
  #acceptedCount = 0
  #droppedCount = 0
  #rateWindowStartMs = 0
  #linesInRateWindow = 0

  get stats(): { readonly lines: number; readonly dropped: number; readonly lastAtMs?: number } {
    const lastAtMs = this.#lines.at(-1)?.atMs
    return { lines: this.#acceptedCount, dropped: this.#droppedCount, lastAtMs }
  }

  /** Adds a line. Returns false if the rate limit dropped it. */
  add(line: NetconsoleLine, monoMs: number): boolean {
    if (monoMs - this.#rateWindowStartMs >= 1_000) {
      this.#rateWindowStartMs = monoMs
      this.#linesInRateWindow = 0
    }
    this.#linesInRateWindow += 1
    if (this.#linesInRateWindow > MAX_LINES_PER_SECOND) {
      this.#droppedCount += 1
      return false
    }
    this.#acceptedCount += 1
    this.#lines.push(line)
    this.#characterCount += line.text.length
    // The buffer is pruned in batches, because shifting a thousand entries for every line would be too slow.
    if (this.#lines.length >= 2 * MAX_LINES || this.#characterCount > 2 * MAX_CHARACTERS) this.#prune()
    return true
  }

  linesSince(atMs: number): readonly NetconsoleLine[] {
    this.#prune()
    return this.#lines.filter((line) => line.atMs >= atMs)
  }

  #prune(): void {
    let from = Math.max(0, this.#lines.length - MAX_LINES)
    let characters = this.#lines.slice(from).reduce((sum, { text }) => sum + text.length, 0)
    while (characters > MAX_CHARACTERS) {
      characters -= this.#lines[from]?.text.length ?? 0
      from += 1
    }
    this.#lines = this.#lines.slice(from)
    this.#characterCount = characters
  }
}
