import type { DatabaseSync } from 'node:sqlite'
import { parseJsonObject } from '../../core/json.ts'
import { REBOOT_CAUSES } from '../../core/reboots/types.ts'
import type { KernelLine, NodeKey, NodeObservation, RebootRecord } from '../../ports/journal-tails.ts'
import { TAIL_LIMITS } from './limits.ts'
import type { BootLines } from './memory-tails.ts'

const NODE_TABLES = ['journal_piece', 'seen_node', 'judged_reboot']

/**
 * Reads and writes the journal tail tables. All methods throw SQLite errors, and writes run in the caller's
 * transaction.
 */
export class JournalTailTables {
  readonly #prepare: (sql: string) => ReturnType<DatabaseSync['prepare']>

  constructor(database: DatabaseSync) {
    const statements = new Map<string, ReturnType<DatabaseSync['prepare']>>()
    this.#prepare = (sql) => {
      return statements.getOrInsertComputed(sql, () => database.prepare(sql))
    }
  }

  addLines({ cluster, node, boot, lines }: BootLines): void {
    const characters = lines.reduce((sum, line) => sum + line.length, 0)
    const isNew = this.#selectChunks({ cluster, node }, boot).length === 0
    this.#prepare(
      'insert into journal_piece (cluster, node, boot, lines, line_count, characters) values (?, ?, ?, ?, ?, ?)',
    ).run(cluster, node, boot, lines.join('\n'), lines.length, characters)
    if (isNew) this.#pruneOldBoots({ cluster, node })
    this.#trimToLimits({ cluster, node }, boot)
  }

  lines({ cluster, node }: NodeKey, boot: string): readonly string[] {
    const sql = 'select lines from journal_piece where cluster = ? and node = ? and boot = ? order by id'
    return this.#prepare(sql)
      .all(cluster, node, boot)
      .flatMap(({ lines }) => String(lines).split('\n'))
  }

  addKernelLines(host: string, lines: readonly KernelLine[]): void {
    const insert = this.#prepare('insert into kernel_line (host, at_ms, text) values (?, ?, ?)')
    for (const { atMs, text } of lines) insert.run(host, atMs, text)
    this.#prepare(
      'delete from kernel_line where host = ? and id <= (select id from kernel_line where host = ? order by id desc limit 1 offset ?)',
    ).run(host, host, TAIL_LIMITS.kernelLines)
    this.#prepare(
      'delete from kernel_line where host in (select host from kernel_line group by host order by max(id) desc limit -1 offset ?)',
    ).run(TAIL_LIMITS.hosts)
  }

  /** Returns a host's kernel log lines since `sinceMs`, or undefined if no lines at all are stored for the host. */
  kernelLines(host: string, sinceMs: number): readonly KernelLine[] | undefined {
    const rows = this.#prepare('select at_ms, text from kernel_line where host = ? order by id').all(host)
    if (rows.length === 0) return undefined
    return rows
      .map((row) => ({ atMs: Number(row.at_ms), text: String(row.text) }))
      .filter(({ atMs }) => atMs >= sinceMs)
  }

  recordObservation({ cluster, node, ...value }: NodeObservation): void {
    this.#prepare(
      'insert into seen_node (cluster, node, value) values (?, ?, ?) on conflict (cluster, node) do update set value = excluded.value',
    ).run(cluster, node, JSON.stringify(value))
    this.#prepare(
      `delete from seen_node where (select count(*) from seen_node) > ?
       and (cluster, node) in (select cluster, node from seen_node order by json_extract(value, '$.seenMs') limit 1)`,
    ).run(TAIL_LIMITS.nodes)
  }

  getObservation({ cluster, node }: NodeKey): NodeObservation | undefined {
    const row = this.#prepare('select value from seen_node where cluster = ? and node = ?').get(cluster, node)
    const value = parseJsonObject(String(row?.value))
    if (typeof value?.bootedMs !== 'number' || typeof value.seenMs !== 'number') return undefined
    return { ...(value as unknown as NodeObservation), cluster, node }
  }

  addReboot({ cluster, node, id: _, ...value }: RebootRecord): void {
    const insert = 'insert into judged_reboot (cluster, node, value) values (?, ?, ?)'
    this.#prepare(insert).run(cluster, node, JSON.stringify(value))
    this.#prepare(
      `delete from judged_reboot where cluster = ? and node = ? and id <=
       (select id from judged_reboot where cluster = ? and node = ? order by id desc limit 1 offset ?)`,
    ).run(cluster, node, cluster, node, TAIL_LIMITS.reboots)
  }

  listReboots({ cluster, node }: NodeKey, limit: number): readonly RebootRecord[] {
    const sql = 'select id, value from judged_reboot where cluster = ? and node = ? order by id desc limit ?'
    return this.#prepare(sql)
      .all(cluster, node, Math.max(0, Math.trunc(limit)))
      .flatMap((row) => {
        const value = parseJsonObject(String(row.value))
        return isRebootRecord(value) ? [{ ...value, cluster, node, id: Number(row.id) }] : []
      })
  }

  listNodes(): readonly NodeKey[] {
    const sql = NODE_TABLES.map((table) => `select cluster, node from ${table}`).join(' union ')
    return this.#prepare(sql)
      .all()
      .map(({ cluster, node }) => ({ cluster: String(cluster), node: String(node) }))
  }

  listHosts(): readonly string[] {
    return this.#prepare('select distinct host from kernel_line')
      .all()
      .map(({ host }) => String(host))
  }

  deleteNode({ cluster, node }: NodeKey): void {
    for (const table of NODE_TABLES)
      this.#prepare(`delete from ${table} where cluster = ? and node = ?`).run(cluster, node)
  }

  deleteHost(host: string): void {
    this.#prepare('delete from kernel_line where host = ?').run(host)
  }

  #selectChunks({ cluster, node }: NodeKey, boot: string) {
    const sql =
      'select id, line_count, characters from journal_piece where cluster = ? and node = ? and boot = ? order by id desc'
    return this.#prepare(sql).all(cluster, node, boot)
  }

  /**
   * Trims one boot's stored journal to `TAIL_LIMITS`. Lines are deleted in whole chunks, so the journal may end up
   * slightly below the limits.
   */
  #trimToLimits(node: NodeKey, boot: string): void {
    let lines = 0
    let characters = 0
    const firstExcessChunk = this.#selectChunks(node, boot).find((chunk, index) => {
      lines += Number(chunk.line_count)
      characters += Number(chunk.characters)
      return index > 0 && (lines > TAIL_LIMITS.lines || characters > TAIL_LIMITS.characters)
    })
    if (firstExcessChunk === undefined) return
    const sql = 'delete from journal_piece where cluster = ? and node = ? and boot = ? and id <= ?'
    this.#prepare(sql).run(node.cluster, node.node, boot, Number(firstExcessChunk.id))
  }

  #pruneOldBoots({ cluster, node }: NodeKey): void {
    this.#prepare(
      `delete from journal_piece where cluster = ? and node = ? and boot not in
       (select boot from journal_piece where cluster = ? and node = ? group by boot order by max(id) desc limit ?)`,
    ).run(cluster, node, cluster, node, TAIL_LIMITS.boots)
    this.#prepare(
      `delete from journal_piece where (cluster, node) in
       (select cluster, node from journal_piece group by cluster, node order by max(id) desc limit -1 offset ?)`,
    ).run(TAIL_LIMITS.nodes)
  }
}

function isRebootRecord(value: Readonly<Record<string, unknown>> | undefined): value is RebootRecord {
  const verdict = value?.verdict as Partial<RebootRecord['verdict']> | undefined
  return (
    typeof value?.atMs === 'number' &&
    typeof verdict?.sentence === 'string' &&
    Object.hasOwn(REBOOT_CAUSES, verdict.cause ?? '') &&
    Array.isArray(verdict.lines) &&
    Array.isArray(verdict.missing) &&
    Array.isArray(verdict.couldBe)
  )
}
