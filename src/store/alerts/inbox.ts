import { z } from 'zod'
import { ALERT_SEVERITIES, ALERT_SOURCES, type InboxItem, type Labels } from '../../core/alert-catalog/types.ts'
import { isRecord } from '../../core/json.ts'
import { failure } from '../../core/result.ts'
import type { AlertRows, InboxRow } from '../../ports/alert-store.ts'
import type { CommitOutcome } from '../../ports/journal.ts'
import { alertTextSchema } from '../words-schema.ts'
import { type AlertSql, clampPageSize, type DecodeFailure, isStringRecord, parseJsonColumn, type Row } from './sql.ts'

/** Adds one row to the inbox inside the caller's transaction. `json` must come from `encodeInboxItems`. */
export function insertInboxRow(sql: AlertSql, json: string, receivedMs: number): void {
  sql.run('insert into inbox (received_ms, incoming) values (?, ?)', receivedMs, json)
}

export function inboxSize(sql: AlertSql): number {
  return sql.selectNumber('select count(*) from inbox indexed by inbox_ids') ?? 0
}

export function createInboxAccessors(sql: AlertSql): Pick<AlertRows, 'inbox' | 'removeInboxRows'> {
  return {
    inbox: (limit) =>
      sql.readable(
        'inbox',
        decodeInboxRow,
        'select * from inbox where id > 0 order by id limit +?',
        clampPageSize(limit),
      ),
    removeInboxRows(ids) {
      for (const id of ids) sql.run('delete from inbox where id = ?', id)
    },
  }
}

function decodeInboxRow(row: Row): InboxRow | DecodeFailure {
  const decoded = decodeInboxItems(row.incoming)
  if ('unreadable' in decoded) return decoded
  return { id: row.id as number, receivedAtMs: row.received_ms as number, incoming: decoded.incoming }
}

/** These schemas check the fields that the dispatcher relies on. Only their verdict is used, so other fields stay. */
const labelsSchema = z.custom<Labels>(isStringRecord)
const inboxItemsSchema = z.array(
  z.discriminatedUnion('kind', [
    z.object({
      kind: z.literal('alert'),
      source: z.enum(ALERT_SOURCES),
      status: z.enum(['firing', 'resolved', 'notice']),
      fingerprint: z.string(),
      labels: labelsSchema,
      annotations: labelsSchema,
      text: alertTextSchema.optional(),
      severity: z.enum(ALERT_SEVERITIES),
      startsMs: z.number(),
      endsMs: z.number().optional(),
      link: z.string().optional(),
      isWorse: z.literal(true).optional(),
      extra: z.custom<Readonly<Record<string, unknown>>>(isRecord).optional(),
    }),
    z.object({
      kind: z.literal('note'),
      host: z.string().optional(),
      device: z.string().optional(),
      code: z.string(),
      sentence: z.string(),
      atMs: z.number(),
    }),
  ]),
)

/** A compile-time check that the schema accepts every value that the core can produce. */
const schemaTypeCheck: InboxItem[] extends z.input<typeof inboxItemsSchema> ? true : false = true
void schemaTypeCheck

/**
 * Encodes alerts as one inbox row. Returns `invalid` if an item fails validation or cannot be serialized. The sender
 * therefore never gets an acknowledgement for an alert that cannot be read back.
 */
export function encodeInboxItems(
  items: readonly InboxItem[],
): { readonly json: string } | { readonly invalid: string } {
  const reason = validationError(items)
  if (reason !== undefined) return { invalid: reason }
  try {
    return { json: JSON.stringify(items) }
  } catch (error) {
    // The value is nested too deeply or cannot be serialized as JSON.
    return { invalid: error instanceof Error ? error.message : String(error) }
  }
}

function decodeInboxItems(text: unknown): { readonly incoming: readonly InboxItem[] } | DecodeFailure {
  const json = parseJsonColumn(text as string)
  if ('unreadable' in json) return json
  const reason = validationError(json.value)
  return reason === undefined ? { incoming: json.value as readonly InboxItem[] } : { unreadable: reason }
}

/** Every alert is checked twice, and the compiled schema does that without building a copy. */
const compiledItemsSchema = z.compile(inboxItemsSchema)

function validationError(value: unknown): string | undefined {
  if (compiledItemsSchema.validate(value)) return undefined
  const issue = inboxItemsSchema.safeParse(value).error?.issues[0]
  return issue === undefined ? undefined : `${issue.path.join('.')}: ${issue.message}`
}

/** A row that is waiting to be written, and the callback that receives the result of the write. */
type PendingRow = {
  readonly json: string
  readonly receivedAtMs: number
  readonly resolve: (outcome: CommitOutcome) => void
}

/**
 * The size limits of one inbox transaction. They keep transactions short, so that the engine's commits are not delayed.
 */
const MAX_BATCH_ROWS = 1_000
const MAX_BATCH_CHARACTERS = 4_000_000
/**
 * The size limits of the write queue. When the queue is full, new rows are rejected immediately, so that the sender can
 * retry instead of waiting for a long time.
 */
const MAX_PENDING_ROWS = 10_000
const MAX_PENDING_CHARACTERS = 64_000_000

/**
 * Batches inbox writes: rows that arrive in the same event loop iteration share one transaction. Syncing each row
 * separately would limit throughput to a few thousand rows per second. `add` resolves once the row is on disk or the
 * write has failed.
 */
export class GroupCommit {
  readonly #write: (rows: readonly PendingRow[]) => CommitOutcome
  #pendingRows: PendingRow[] = []
  #pendingCharacters = 0
  #scheduled = false

  constructor(write: (rows: readonly { readonly json: string; readonly receivedAtMs: number }[]) => CommitOutcome) {
    this.#write = write
  }

  add(json: string, receivedAtMs: number): Promise<CommitOutcome> {
    if (
      this.#pendingRows.length >= MAX_PENDING_ROWS ||
      this.#pendingCharacters + json.length > MAX_PENDING_CHARACTERS
    ) {
      const backlogText = `${this.#pendingRows.length} requests (${this.#pendingCharacters} characters) are waiting to be written`
      return Promise.resolve(failure('busy', `The alert queue is full: ${backlogText}. Try again later.`))
    }
    const { promise, resolve } = Promise.withResolvers<CommitOutcome>()
    this.#pendingRows.push({ json, receivedAtMs, resolve })
    this.#pendingCharacters += json.length
    this.#schedule()
    return promise
  }

  /** Writes all pending rows immediately. */
  flush(): void {
    while (this.#pendingRows.length > 0) this.#writeGroup()
  }

  #schedule(): void {
    if (this.#scheduled) return
    this.#scheduled = true
    setImmediate(() => {
      this.#scheduled = false
      if (this.#pendingRows.length > 0) this.#writeGroup()
      if (this.#pendingRows.length > 0) this.#schedule()
    })
  }

  #writeGroup(): void {
    const group = this.#takeGroup()
    const outcome = this.#write(group)
    for (const { resolve } of group) resolve(outcome)
  }

  #takeGroup(): readonly PendingRow[] {
    let count = 0
    let characters = 0
    for (const { json } of this.#pendingRows) {
      if (count === MAX_BATCH_ROWS || (count > 0 && characters + json.length > MAX_BATCH_CHARACTERS)) break
      count += 1
      characters += json.length
    }
    this.#pendingCharacters -= characters
    return this.#pendingRows.splice(0, count)
  }
}
