import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { join } from 'node:path'
import { z } from 'zod'

const addressListSchema = z.array(z.string().refine(isIP))
const entrySchema = z.object({
  addresses: addressListSchema.min(1).readonly(),
  atMs: z.number(),
  isUnconfirmed: z.literal(true).optional(),
  offered: addressListSchema.readonly().optional(),
})
type Entry = z.output<typeof entrySchema>

/**
 * The last good addresses of DNS names. They are kept outside the database, because the blackout that damages it also
 * stops a name server in a guest, and the owner must still be told.
 */
export class AddressFile {
  readonly entries: Map<string, Entry>
  readonly #file: string
  #hasChanges = false

  constructor(stateDirectory: string) {
    this.#file = join(stateDirectory, 'addresses.json')
    try {
      const stored = z.record(z.string(), entrySchema).parse(JSON.parse(readFileSync(this.#file, 'utf8')))
      this.entries = new Map(Object.entries(stored))
    } catch {
      this.entries = new Map()
    }
  }

  /** Sets or deletes the addresses of a name. They reach the disk with the next `flush`. */
  set(name: string, entry: Entry | undefined): void {
    if (entry === undefined) this.entries.delete(name)
    else this.entries.set(name, entry)
    this.#hasChanges = true
  }

  flush(): void {
    if (!this.#hasChanges) return
    try {
      writeFileSync(`${this.#file}.new`, JSON.stringify(Object.fromEntries(this.entries)), { mode: 0o600, flush: true })
      renameSync(`${this.#file}.new`, this.#file)
      this.#hasChanges = false
    } catch {
      // The store reports a disk that cannot be written, and the next call tries again.
    }
  }
}
