import type { CommitOutcome } from '../../ports/journal.ts'
import type { JournalTails, KernelLine, NodeKey, NodeObservation, RebootRecord } from '../../ports/journal-tails.ts'
import { LIMITS, newestLinesWithin } from './limits.ts'

export type BootLines = NodeKey & { readonly boot: string; readonly lines: readonly string[] }

/**
 * Keeps journal tails in memory, with the same limits as on disk. It serves as the write buffer, and as a fallback if
 * there is no database.
 */
export class MemoryJournalTails implements JournalTails {
  readonly #flushOutcome: CommitOutcome
  /** The tails by node and then by boot, with the newest last. */
  readonly #tails = new Map<string, Map<string, BootLines>>()
  readonly #kernelLines = new Map<string, KernelLine[]>()
  readonly #observations = new Map<string, NodeObservation>()
  readonly #reboots = new Map<string, RebootRecord[]>()

  constructor(outcome: CommitOutcome = { ok: true }) {
    this.#flushOutcome = outcome
  }

  add(node: NodeKey, boot: string, lines: readonly string[]): void {
    const clean = lines.map((line) => line.replaceAll(/[\r\n]+/g, ' '))
    const boots = entryOf(this.#tails, keyOf(node), LIMITS.nodes, () => new Map<string, BootLines>())
    const before = boots.get(boot)?.lines ?? []
    boots.delete(boot)
    boots.set(boot, {
      cluster: node.cluster,
      node: node.node,
      boot,
      lines: newestLinesWithin([...before, ...clean], LIMITS),
    })
    for (const old of [...boots.keys()].slice(0, -LIMITS.boots)) boots.delete(old)
  }

  tail(node: NodeKey, boot: string): readonly string[] {
    return this.#tails.get(keyOf(node))?.get(boot)?.lines ?? []
  }

  addKernelLine(host: string, line: KernelLine): void {
    const lines = entryOf(this.#kernelLines, host, LIMITS.hosts, (): KernelLine[] => [])
    lines.push({ ...line, text: line.text.replaceAll(/[\r\n]+/g, ' ') })
    if (lines.length >= 2 * LIMITS.kernelLines) lines.splice(0, lines.length - LIMITS.kernelLines)
  }

  kernelLines(host: string, sinceMs: number): readonly KernelLine[] | undefined {
    return this.#kernelLines
      .get(host)
      ?.slice(-LIMITS.kernelLines)
      .filter(({ atMs }) => atMs >= sinceMs)
  }

  see(node: NodeObservation): void {
    this.#observations.delete(keyOf(node))
    this.#observations.set(keyOf(node), node)
    for (const old of [...this.#observations.keys()].slice(0, -LIMITS.nodes)) this.#observations.delete(old)
  }

  seen(node: NodeKey): NodeObservation | undefined {
    return this.#observations.get(keyOf(node))
  }

  addReboot(reboot: RebootRecord): void {
    const all = entryOf(this.#reboots, keyOf(reboot), LIMITS.nodes, (): RebootRecord[] => [])
    all.push(reboot)
    if (all.length > LIMITS.reboots) all.shift()
  }

  judged(node: NodeKey, limit: number): readonly RebootRecord[] {
    return (this.#reboots.get(keyOf(node)) ?? []).slice(-Math.max(0, limit)).toReversed().slice(0, Math.max(0, limit))
  }

  flush(): CommitOutcome {
    return this.#flushOutcome
  }

  /** Removes and returns a batch to write, with about `characters` characters of journal lines. */
  take(characters: number): TailBatch {
    const journals: BootLines[] = []
    let room = characters
    for (const boots of this.#tails.values()) {
      for (const [boot, lines] of boots) {
        if (room <= 0) break
        boots.delete(boot)
        journals.push(lines)
        room -= lines.lines.reduce((sum, line) => sum + line.length, 0)
      }
    }
    const kernelLines = [...this.#kernelLines].flatMap(([host, lines]) => lines.map((line) => ({ host, ...line })))
    const part = {
      journals,
      kernelLines,
      seen: [...this.#observations.values()],
      judged: [...this.#reboots.values()].flat(),
    }
    this.#kernelLines.clear()
    this.#observations.clear()
    this.#reboots.clear()
    return { ...part, more: [...this.#tails.values()].some((boots) => boots.size > 0) }
  }

  /** Puts back a batch that could not be written, ahead of any data that has arrived since. */
  restoreBatch({ journals, kernelLines, seen, judged }: TailBatch): void {
    for (const { boot, lines, ...node } of journals) {
      const since = this.tail(node, boot)
      this.#tails.get(keyOf(node))?.delete(boot)
      this.add(node, boot, [...lines, ...since])
    }
    const later = [...this.#kernelLines].flatMap(([host, lines]) => lines.map((line) => ({ host, ...line })))
    this.#kernelLines.clear()
    for (const { host, ...line } of [...kernelLines, ...later]) this.addKernelLine(host, line)
    for (const node of seen) if (!this.#observations.has(keyOf(node))) this.see(node)
    const newer = [...this.#reboots.values()].flat()
    this.#reboots.clear()
    for (const reboot of [...judged, ...newer]) this.addReboot(reboot)
  }
}

export type TailBatch = {
  readonly journals: readonly BootLines[]
  readonly kernelLines: readonly (KernelLine & { readonly host: string })[]
  readonly seen: readonly NodeObservation[]
  readonly judged: readonly RebootRecord[]
  readonly more: boolean
}

export function keyOf({ cluster, node }: NodeKey): string {
  return JSON.stringify([cluster, node])
}

/** Returns the entry for a key and creates it if necessary. If the map is full, the oldest key is evicted. */
function entryOf<T>(map: Map<string, T>, key: string, max: number, make: () => T): T {
  const known = map.get(key)
  if (known !== undefined) return known
  const [oldest] = map.keys()
  if (map.size >= max && oldest !== undefined) map.delete(oldest)
  const made = make()
  map.set(key, made)
  return made
}
