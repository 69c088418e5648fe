import type { CommitOutcome } from '../../ports/journal.ts'
import type {
  JournalTailStore,
  KernelLine,
  NodeKey,
  NodeObservation,
  RebootRecord,
  TailSelector,
} from '../../ports/journal-tails.ts'
import { toStoreFailure } from '../failure.ts'
import type { Writer } from '../writer.ts'
import { MAX_CHARACTERS_PER_FLUSH, TAIL_LIMITS, trimToNewestLines } from './limits.ts'
import { type JournalTailBatch, MemoryJournalTailStore } from './memory-tails.ts'
import { JournalTailTables } from './tail-rows.ts'

const WRITE_FAILURE_MESSAGE = 'Could not save the journal entries collected from the nodes'

/**
 * Stores the most recent lines of each node's system journal in the state database, through the shared `Writer`. New
 * data is buffered in memory until it is flushed.
 */
export class SqliteJournalTailStore implements JournalTailStore {
  readonly #writer: Writer
  readonly #rows: JournalTailTables
  readonly #writeBuffer = new MemoryJournalTailStore()

  constructor(writer: Writer) {
    this.#writer = writer
    this.#rows = new JournalTailTables(writer.database)
  }

  add(node: NodeKey, boot: string, lines: readonly string[]): void {
    if (lines.length > 0) this.#writeBuffer.add(node, boot, lines)
  }

  tail(node: NodeKey, boot: string): readonly string[] {
    const written = this.#read([], () => this.#rows.lines(node, boot))
    return trimToNewestLines([...written, ...this.#writeBuffer.tail(node, boot)], TAIL_LIMITS)
  }

  addKernelLine(host: string, line: KernelLine): void {
    this.#writeBuffer.addKernelLine(host, line)
  }

  kernelLines(host: string, sinceMs: number): readonly KernelLine[] | undefined {
    const written = this.#read(undefined, () => this.#rows.kernelLines(host, sinceMs))
    const buffered = this.#writeBuffer.kernelLines(host, sinceMs)
    if (written === undefined) return buffered
    return [...written, ...(buffered ?? [])].slice(-TAIL_LIMITS.kernelLines)
  }

  recordObservation(node: NodeObservation): void {
    this.#writeBuffer.recordObservation(node)
  }

  getObservation(node: NodeKey): NodeObservation | undefined {
    return this.#writeBuffer.getObservation(node) ?? this.#read(undefined, () => this.#rows.getObservation(node))
  }

  addReboot(reboot: RebootRecord): void {
    this.#writeBuffer.addReboot(reboot)
  }

  listReboots(node: NodeKey, limit: number): readonly RebootRecord[] {
    const buffered = this.#writeBuffer.listReboots(node, limit)
    const written = this.#read([], () => this.#rows.listReboots(node, limit))
    return [...buffered, ...written].slice(0, Math.max(0, limit))
  }

  forget(selector: TailSelector): CommitOutcome {
    this.#writeBuffer.forget(selector)
    const nodes = this.#read([], () => this.#rows.listNodes()).filter((key) => selector.node?.(key))
    const hosts = this.#read([], () => this.#rows.listHosts()).filter((name) => selector.host?.(name))
    if (nodes.length + hosts.length === 0) return { ok: true }
    return this.#writer.write('Could not remove the journal entries of a former node', () => {
      for (const node of nodes) this.#rows.deleteNode(node)
      for (const host of hosts) this.#rows.deleteHost(host)
    })
  }

  get hasPendingRecords(): boolean {
    return this.#writeBuffer.hasPendingRecords
  }

  flush(): CommitOutcome & { readonly hasMore?: boolean } {
    const batch = this.#writeBuffer.dequeueBatch(MAX_CHARACTERS_PER_FLUSH)
    if (isEmpty(batch)) return { ok: true, hasMore: false }
    const written = this.#write(batch)
    if (written.ok) return { ok: true, hasMore: batch.hasMore }
    this.#writeBuffer.restoreBatch(batch)
    return written
  }

  #write({ journals, kernelLines, observations, reboots }: JournalTailBatch): CommitOutcome {
    try {
      return this.#writer.write(WRITE_FAILURE_MESSAGE, () => {
        for (const boot of journals) this.#rows.addLines(boot)
        for (const [host, lines] of Map.groupBy(kernelLines, ({ host }) => host)) this.#rows.addKernelLines(host, lines)
        for (const node of observations) this.#rows.recordObservation(node)
        for (const reboot of reboots) this.#rows.addReboot(reboot)
      })
    } catch (error) {
      // SQLite rejected one of the values.
      return toStoreFailure(error, WRITE_FAILURE_MESSAGE)
    }
  }

  /** Returns `fallback` if the disk cannot be read, so that the data in memory is still usable. */
  #read<T>(fallback: T, read: () => T): T {
    if (this.#writer.closed) return fallback
    try {
      return read()
    } catch {
      return fallback
    }
  }
}

function isEmpty({ journals, kernelLines, observations, reboots }: JournalTailBatch): boolean {
  return journals.length + kernelLines.length + observations.length + reboots.length === 0
}
