import { randomUUID } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { Overview, OverviewTables, OverviewUpdate, Row, TableUpdate } from '../../api/page.ts'

type Versioned<T> = { readonly value: T; readonly changedInVersion: number }
type Table = {
  readonly source: readonly Row[]
  readonly rows: ReadonlyMap<Row['id'], Versioned<Row>>
  readonly order: Versioned<readonly Row['id'][]>
}

const TABLES: Record<keyof OverviewTables, true> = {
  problems: true,
  hosts: true,
  guests: true,
  devices: true,
  clusters: true,
  alerts: true,
}

/**
 * Tracks changes to the web page's overview. Each section and table row stores the version in which it last changed.
 * This is enough to compute the changes since any older version, so no history is kept.
 */
export class OverviewTracker {
  readonly #epoch = randomUUID().slice(0, 8)
  readonly #sections = new Map<string, Versioned<unknown>>()
  readonly #tables = new Map<string, Table>()
  #revision = 0

  get version(): string {
    return `${this.#epoch}-${this.#revision}`
  }

  update(overview: Overview): void {
    const next = this.#revision + 1
    const stamp = <T>(previous: Versioned<T> | undefined, value: T): Versioned<T> => {
      if (previous !== undefined && isDeepStrictEqual(previous.value, value))
        return { value, changedInVersion: previous.changedInVersion }
      this.#revision = next
      return { value, changedInVersion: next }
    }
    for (const [name, value] of Object.entries(overview)) {
      const previous = this.#tables.get(name)
      if (!(name in TABLES)) this.#sections.set(name, stamp(this.#sections.get(name), value))
      else if (previous?.source !== value) {
        const source = value as readonly Row[]
        const rows = new Map(source.map((row) => [row.id, stamp(previous?.rows.get(row.id), row)]))
        this.#tables.set(name, { source, rows, order: stamp(previous?.order, [...rows.keys()]) })
      }
    }
  }

  /** Returns the changes since `version`, or the full overview if this process did not issue that version. */
  changesSince(version: string | undefined): Omit<OverviewUpdate, 'now'> {
    if (version === this.version) return { version }
    const [epoch, count] = version?.split('-') ?? []
    const clientRevision = epoch === this.#epoch && Number(count) < this.#revision ? Number(count) : 0
    const isNew = ({ changedInVersion }: Versioned<unknown>) => changedInVersion > clientRevision
    const sections = [...this.#sections].filter(([, part]) => isNew(part)).map(([name, { value }]) => [name, value])
    const tables = [...this.#tables].flatMap(([name, table]): [string, TableUpdate<Row>][] => {
      const rows = [...table.rows.values()].filter(isNew).map(({ value }) => value)
      const order = isNew(table.order) ? table.order.value : undefined
      return rows.length === 0 && order === undefined ? [] : [[name, { rows, order }]]
    })
    return { version: this.version, sections: Object.fromEntries(sections), tables: Object.fromEntries(tables) }
  }
}
