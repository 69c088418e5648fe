/** Records how to undo each write, so that an in-memory transaction can be rolled back. */
export class UndoLog {
  #undo: (() => void)[] = []

  record(undo: () => void): void {
    this.#undo.push(undo)
  }

  clear(): void {
    this.#undo = []
  }

  rollBack(): void {
    for (const undo of this.#undo.reverse()) undo()
    this.#undo = []
  }
}

export class MemoryTable<Row extends { readonly id: number }> {
  readonly #log: UndoLog
  readonly #rows = new Map<number, Row>()
  #lastId = 0

  constructor(log: UndoLog) {
    this.#log = log
  }

  get lastId(): number {
    return this.#lastId
  }

  all(): Iterable<Row> {
    return this.#rows.values()
  }

  get(id: number): Row | undefined {
    return this.#rows.get(id)
  }

  insert(row: Omit<Row, 'id'>): Row {
    this.#lastId += 1
    const inserted = { ...row, id: this.#lastId } as Row
    this.put(inserted)
    return inserted
  }

  put(row: Row): void {
    const before = this.#rows.get(row.id)
    this.#rows.set(row.id, row)
    this.#log.record(() => {
      if (before === undefined) this.#rows.delete(row.id)
      else this.#rows.set(row.id, before)
    })
  }

  remove(id: number): void {
    const before = this.#rows.get(id)
    if (before === undefined) return
    this.#rows.delete(id)
    this.#log.record(() => {
      // Put the restored row back in its original position, because queries must return rows in ID order.
      const rows = [...this.#rows, [id, before] as const].sort(([a], [b]) => a - b)
      this.#rows.clear()
      for (const [rowId, row] of rows) this.#rows.set(rowId, row)
    })
  }
}

export function minOrUndefined(numbers: readonly number[]): number | undefined {
  return numbers.length === 0 ? undefined : numbers.reduce((a, b) => Math.min(a, b))
}

export function findRow<T>(rows: Iterable<T>, predicate: (row: T) => boolean): T | undefined {
  for (const row of rows) if (predicate(row)) return row
  return undefined
}

export function filterRows<T>(rows: Iterable<T>, predicate: (row: T) => boolean = () => true): T[] {
  const found: T[] = []
  for (const row of rows) if (predicate(row)) found.push(row)
  return found
}

export function takeRows<T>(rows: Iterable<T>, limit: number, predicate: (row: T) => boolean = () => true): T[] {
  const found: T[] = []
  for (const row of rows) {
    if (found.length >= limit) break
    if (predicate(row)) found.push(row)
  }
  return found
}
