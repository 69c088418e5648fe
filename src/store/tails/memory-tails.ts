import type { CommitOutcome } from '../../ports/journal.ts'
import type {
  JournalTailStore,
  KernelLine,
  NodeKey,
  NodeObservation,
  RebootRecord,
  TailSelector,
} from '../../ports/journal-tails.ts'
import { TAIL_LIMITS, trimToNewestLines } from './limits.ts'

export type BootLines = NodeKey & { readonly boot: string; readonly lines: readonly string[] }

/**
 * Keeps the most recent lines of each node's system journal in memory, with the same limits as on disk. It serves as
 * the write buffer, and as a fallback if there is no database.
 */
export class MemoryJournalTailStore implements JournalTailStore {
  readonly #flushOutcome: CommitOutcome
  /** The journal lines, keyed by node and then by boot ID. The newest boot comes last. */
  readonly #tails = new Map<string, Map<string, BootLines>>()
  readonly #kernelLines = new Map<string, KernelLine[]>()
  readonly #observations = new Map<string, NodeObservation>()
  readonly #reboots = new Map<string, RebootRecord[]>()

  constructor(outcome: CommitOutcome = { ok: true }) {
    this.#flushOutcome = outcome
  }

  add(node: NodeKey, boot: string, lines: readonly string[]): void {
    const sanitizedLines = lines.map((line) => line.replaceAll(/[\r\n]+/g, ' '))
    const boots = getOrCreateEntry(
      this.#tails,
      toNodeMapKey(node),
      TAIL_LIMITS.nodes,
      () => new Map<string, BootLines>(),
    )
    const previousLines = boots.get(boot)?.lines ?? []
    boots.delete(boot)
    boots.set(boot, {
      cluster: node.cluster,
      node: node.node,
      boot,
      lines: trimToNewestLines([...previousLines, ...sanitizedLines], TAIL_LIMITS),
    })
    for (const oldKey of [...boots.keys()].slice(0, -TAIL_LIMITS.boots)) boots.delete(oldKey)
  }

  tail(node: NodeKey, boot: string): readonly string[] {
    return this.#tails.get(toNodeMapKey(node))?.get(boot)?.lines ?? []
  }

  addKernelLine(host: string, line: KernelLine): void {
    const lines = getOrCreateEntry(this.#kernelLines, host, TAIL_LIMITS.hosts, (): KernelLine[] => [])
    lines.push({ ...line, text: line.text.replaceAll(/[\r\n]+/g, ' ') })
    if (lines.length >= 2 * TAIL_LIMITS.kernelLines) lines.splice(0, lines.length - TAIL_LIMITS.kernelLines)
  }

  kernelLines(host: string, sinceMs: number): readonly KernelLine[] | undefined {
    return this.#kernelLines
      .get(host)
      ?.slice(-TAIL_LIMITS.kernelLines)
      .filter(({ atMs }) => atMs >= sinceMs)
  }

  recordObservation(node: NodeObservation): void {
    this.#observations.delete(toNodeMapKey(node))
    this.#observations.set(toNodeMapKey(node), node)
    for (const oldKey of [...this.#observations.keys()].slice(0, -TAIL_LIMITS.nodes)) this.#observations.delete(oldKey)
  }

  getObservation(node: NodeKey): NodeObservation | undefined {
    return this.#observations.get(toNodeMapKey(node))
  }

  addReboot(reboot: RebootRecord): void {
    const reboots = getOrCreateEntry(this.#reboots, toNodeMapKey(reboot), TAIL_LIMITS.nodes, (): RebootRecord[] => [])
    reboots.push(reboot)
    if (reboots.length > TAIL_LIMITS.reboots) reboots.shift()
  }

  listReboots(node: NodeKey, limit: number): readonly RebootRecord[] {
    return (this.#reboots.get(toNodeMapKey(node)) ?? [])
      .slice(-Math.max(0, limit))
      .toReversed()
      .slice(0, Math.max(0, limit))
  }

  forget({ node: isNodeSelected, host: isHostSelected }: TailSelector): CommitOutcome {
    for (const byNode of [this.#tails, this.#observations, this.#reboots]) {
      for (const key of byNode.keys()) if (isNodeSelected?.(fromNodeMapKey(key))) byNode.delete(key)
    }
    for (const host of this.#kernelLines.keys()) if (isHostSelected?.(host)) this.#kernelLines.delete(host)
    return { ok: true }
  }

  get hasPendingRecords(): boolean {
    return this.#kernelLines.size + this.#reboots.size > 0
  }

  flush(): CommitOutcome {
    return this.#flushOutcome
  }

  /**
   * Removes the next batch of data from the buffer and returns it. `characters` is the approximate size limit for the
   * batch's journal lines.
   */
  dequeueBatch(characters: number): JournalTailBatch {
    const journals: BootLines[] = []
    let remainingCharacters = characters
    for (const boots of this.#tails.values()) {
      for (const [boot, lines] of boots) {
        if (remainingCharacters <= 0) break
        boots.delete(boot)
        journals.push(lines)
        remainingCharacters -= lines.lines.reduce((sum, line) => sum + line.length, 0)
      }
    }
    const kernelLines = [...this.#kernelLines].flatMap(([host, lines]) => lines.map((line) => ({ host, ...line })))
    const batch = {
      journals,
      kernelLines,
      observations: [...this.#observations.values()],
      reboots: [...this.#reboots.values()].flat(),
    }
    this.#kernelLines.clear()
    this.#observations.clear()
    this.#reboots.clear()
    return { ...batch, hasMore: [...this.#tails.values()].some((boots) => boots.size > 0) }
  }

  /** Puts back a batch that could not be written, ahead of any data that has arrived since. */
  restoreBatch({ journals, kernelLines, observations, reboots }: JournalTailBatch): void {
    for (const { boot, lines, ...node } of journals) {
      const newerLines = this.tail(node, boot)
      this.#tails.get(toNodeMapKey(node))?.delete(boot)
      this.add(node, boot, [...lines, ...newerLines])
    }
    const newerKernelLines = [...this.#kernelLines].flatMap(([host, lines]) => lines.map((line) => ({ host, ...line })))
    this.#kernelLines.clear()
    for (const { host, ...line } of [...kernelLines, ...newerKernelLines]) this.addKernelLine(host, line)
    for (const node of observations) if (!this.#observations.has(toNodeMapKey(node))) this.recordObservation(node)
    const newerReboots = [...this.#reboots.values()].flat()
    this.#reboots.clear()
    for (const reboot of [...reboots, ...newerReboots]) this.addReboot(reboot)
  }
}

export type JournalTailBatch = {
  readonly journals: readonly BootLines[]
  readonly kernelLines: readonly (KernelLine & { readonly host: string })[]
  readonly observations: readonly NodeObservation[]
  readonly reboots: readonly RebootRecord[]
  readonly hasMore: boolean
}

export function toNodeMapKey({ cluster, node }: NodeKey): string {
  return JSON.stringify([cluster, node])
}

function fromNodeMapKey(key: string): NodeKey {
  const [cluster, node] = JSON.parse(key) as [string, string]
  return { cluster, node }
}

/** Returns the entry for a key and creates it if necessary. If the map is full, the oldest key is evicted. */
function getOrCreateEntry<T>(map: Map<string, T>, key: string, max: number, create: () => T): T {
  const existing = map.get(key)
  if (existing !== undefined) return existing
  const [oldest] = map.keys()
  if (map.size >= max && oldest !== undefined) map.delete(oldest)
  const created = create()
  map.set(key, created)
  return created
}
