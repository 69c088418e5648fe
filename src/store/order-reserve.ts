import { closeSync, constants, fdatasyncSync, fstatSync, openSync, readFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import { z } from 'zod'
import type { InboxItem } from '../core/alert-catalog/types.ts'
import { convertReserveSlot } from '../core/migration/files.ts'
import { failure } from '../core/result.ts'
import { type Change, DURABLE_COLLECTION_NAMES, type Event, type Snapshot } from '../core/state/types.ts'
import type { CommitOutcome, Journal } from '../ports/journal.ts'
import { toStoreFailure } from './failure.ts'
import { rowValidationError } from './rows.ts'
import { syncDirectory } from './state-directory.ts'

const SLOT_BYTES = 128 * 1024
const LENGTH_BYTES = 4
const SLOT_VERSION = 2

const slotSchema = z.object({
  version: z.literal(SLOT_VERSION),
  sequence: z.number(),
  changes: z.array(
    z
      .object({ collection: z.enum(DURABLE_COLLECTION_NAMES), key: z.string(), value: z.unknown().optional() })
      .refine(({ collection, value }) => value === undefined || rowValidationError(collection, value) === undefined),
  ),
})

type Slot = { readonly sequence: number; readonly changes: readonly Change[] }

/**
 * A journal that can store operator commands even when the disk is full. It falls back to the preallocated file
 * `orders.reserve`. Overwriting that file needs no free space, unless the file system is copy-on-write. `load` includes
 * the rows from the file, and the next successful commit moves them into the underlying journal.
 *
 * The file has two slots that are written alternately, so an interrupted write leaves the other slot intact. Each slot
 * holds gzipped JSON with a length prefix. The gzip checksum detects an incomplete write.
 */
export class DiskFullFallbackJournal implements Journal {
  readonly #journal: Journal
  readonly #directory: string
  readonly #file: string
  #sequence: number
  /** The rows that are in the reserve file but not yet in the journal. */
  #rows: readonly Change[]
  /** True if the reserve file is fully allocated and contains no rows that are already in the journal. */
  #isReady = false

  constructor(journal: Journal, directory: string) {
    this.#journal = journal
    this.#directory = directory
    this.#file = join(directory, 'orders.reserve')
    const newest = readSlots(this.#file).sort((a, b) => b.sequence - a.sequence)[0]
    this.#sequence = newest?.sequence ?? 0
    this.#rows = newest?.changes ?? []
  }

  load(): Snapshot {
    const stored = this.#journal.load()
    const loaded: Record<string, Record<string, unknown>> = { ...stored }
    for (const { collection, key, value } of this.#rows) {
      const { [key]: _, ...others } = loaded[collection] ?? {}
      loaded[collection] = value === undefined ? others : { ...others, [key]: value }
    }
    const snapshot = loaded as Snapshot
    // Use the ID counter from the database if it is higher. The counter in the reserve file is outdated if the process
    // crashed between committing and clearing the file.
    const [storedMeta, mergedMeta] = [stored.meta.meta, snapshot.meta.meta]
    return storedMeta !== undefined && storedMeta.nextId > (mergedMeta?.nextId ?? 0)
      ? { ...snapshot, meta: stored.meta }
      : snapshot
  }

  commit(changes: readonly Change[], events: readonly Event[], incoming?: readonly InboxItem[]): CommitOutcome {
    const hasRows = this.#rows.length > 0
    const outcome = this.#journal.commit(hasRows ? [...this.#rows, ...changes] : changes, events, incoming)
    if (outcome.ok && (hasRows || !this.#isReady)) {
      this.#rows = []
      this.#isReady = this.#write([]).ok
    }
    return outcome
  }

  commitToReservedSpace(changes: readonly Change[]): CommitOutcome {
    // Use an empty commit to test whether the database was opened. If it was not, `changes` was computed from an empty
    // state. Saving such changes would later overwrite the real rows.
    const opened = this.#journal.commit([], [])
    if (!opened.ok) return opened
    const rowsByKey = new Map([...this.#rows, ...changes].map((row) => [`${row.collection}/${row.key}`, row]))
    const rows = [...rowsByKey.values()]
    const written = this.#write(rows)
    if (written.ok) this.#rows = rows
    else this.#isReady = false
    return written
  }

  close(): void {
    this.#journal.close()
  }

  #write(rows: readonly Change[]): CommitOutcome {
    const context = `Could not write the fallback state file ${this.#file}`
    const sequence = this.#sequence + 1
    const compressed = gzipSync(JSON.stringify({ version: SLOT_VERSION, sequence, changes: rows }))
    if (LENGTH_BYTES + compressed.length > SLOT_BYTES)
      return failure('full', `${context}: the data does not fit in the file.`)
    const slot = Buffer.concat([Buffer.alloc(LENGTH_BYTES), compressed])
    slot.writeUInt32BE(compressed.length)
    try {
      const fd = openSync(this.#file, constants.O_RDWR | constants.O_CREAT, 0o640)
      try {
        const { size } = fstatSync(fd)
        if (size < 2 * SLOT_BYTES) {
          // Fill the file with zeros to allocate its blocks. Extending it with ftruncate would only create a sparse
          // file.
          writeAt(fd, Buffer.alloc(2 * SLOT_BYTES - size), size)
          syncDirectory(this.#directory)
        }
        writeAt(fd, slot, (sequence % 2) * SLOT_BYTES)
        fdatasyncSync(fd)
      } finally {
        closeSync(fd)
      }
    } catch (error) {
      return toStoreFailure(error, context)
    }
    this.#sequence = sequence
    return { ok: true }
  }
}

function writeAt(fd: number, bytes: Buffer, position: number): void {
  for (let offset = 0; offset < bytes.length;)
    offset += writeSync(fd, bytes, offset, bytes.length - offset, position + offset)
}

/**
 * Returns the slots of the reserve file that hold valid data, or an empty array if the file is missing or unreadable.
 */
function readSlots(file: string): Slot[] {
  return [0, SLOT_BYTES].flatMap((position) => {
    try {
      const slot = readFileSync(file).subarray(position)
      const compressed = slot.subarray(LENGTH_BYTES, LENGTH_BYTES + slot.readUInt32BE())
      return [slotSchema.parse(convertReserveSlot(JSON.parse(gunzipSync(compressed).toString()))) as Slot]
    } catch {
      return []
    }
  })
}
