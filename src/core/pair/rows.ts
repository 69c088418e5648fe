import { isDurable } from '../state/apply.ts'
import { type Change, DURABLE, type DurableName, type State } from '../state/types.ts'
import { type Entries, ROWS } from './records.ts'

/** Alerts that concern a single instance. Each instance raises its own, and their rows are not replicated. */
export const LOCAL_ALERTS: ReadonlySet<string> = new Set([
  // Ansible reports to the instance on its own machine, whether or not that is the leader.
  'GuestPatchingFailed',
  'GuestPatchingFinished',
  'WatchdogChannelFailing',
  'WatchdogConfigurationRefused',
  'WatchdogDeadLetters',
  'WatchdogDrillFailed',
  'WatchdogEtcdUnavailable',
  'WatchdogHttpUnavailable',
  'WatchdogStateStore',
  'WatchdogUplinkDown',
])

/** By default, etcd accepts 128 operations and 1.5 MiB per transaction (`--max-txn-ops`, `--max-request-bytes`). */
export const MAX_BATCH_ROWS = 100
/** A character takes up to three bytes, so this many characters stay below etcd's request size limit. */
const MAX_BATCH_CHARACTERS = 400_000

/** Rows, indexed by their etcd keys. */
export type Rows = ReadonlyMap<string, unknown>
export type RowCheck = (collection: DurableName, value: unknown) => string | undefined

/** The collections that are stored under a different name in etcd, for compatibility with released versions. */
const FOLDERS: ReadonlyMap<string, string> = new Map<DurableName, string>([
  ['disarms', 'node-watchdog'],
  ['guestRecords', 'guest'],
])
const COLLECTIONS = new Map([...FOLDERS].map(([collection, folder]) => [folder, collection]))

export function rowKey(collection: string, key: string): string {
  return `${ROWS}${FOLDERS.get(collection) ?? collection}/${key}`
}

/** Converts an etcd key and value to a state change. Its collection may be unknown to this version. */
function changeOf(path: string, value: unknown): Change {
  const [folder = '', ...key] = path.slice(ROWS.length).split('/')
  return { collection: COLLECTIONS.get(folder) ?? folder, key: key.join('/'), value } as Change
}

export function isShared(change: Change): boolean {
  if (change.collection === 'alerts') return !LOCAL_ALERTS.has(change.key.split('/', 1)[0] as string)
  return isDurable(change) && !(change.key in Object.prototype)
}

export function isSharedKey(path: string): boolean {
  return path.startsWith(ROWS) && isShared(changeOf(path, undefined))
}

export function sharedRows(state: State): Rows {
  const rows = DURABLE.flatMap((name) =>
    Object.entries(state[name]).map(([key, row]) => [rowKey(name, key), row] as const),
  )
  return new Map(rows.filter(([path]) => isSharedKey(path)))
}

/**
 * Returns the changes that make the shared rows of `state` equal to `entries`, without merging, and the keys of
 * unreadable rows. It skips rows that are unchanged since `before`, and collections of a later version.
 */
export function adoptRows(
  state: State,
  entries: Entries,
  before: Entries,
  decode: (text: string) => unknown,
  troubleWith: RowCheck,
): { readonly changes: Change[]; readonly unreadable: string[] } {
  const changes = [...sharedRows(state).keys()]
    .filter((path) => !entries.has(path))
    .map((path) => changeOf(path, undefined))
  const unreadable: string[] = []
  for (const [path, text] of entries) {
    if (before.get(path) === text || !isSharedKey(path)) continue
    const change = changeOf(path, decode(text))
    if (troubleWith(change.collection as DurableName, change.value) === undefined) changes.push(change)
    else unreadable.push(path)
  }
  return { changes, unreadable }
}

/**
 * Orders the writes, because a leader may die between two transactions. IDs are reserved first and power operations go
 * last: an operation must not begin before its cycle is counted, or end before the host's boot deadline is stored.
 */
function rankOf(path: string): number {
  if (path.startsWith(rowKey('meta', ''))) return 0
  return path.startsWith(rowKey('intents', '')) || path.startsWith(rowKey('commands', '')) ? 2 : 1
}

/** Selects the pending rows for the next transaction. An undefined value deletes its row. */
export function nextBatch(waiting: ReadonlyMap<string, string | undefined>): [string, string | undefined][] {
  const batch: [string, string | undefined][] = []
  let characters = 0
  for (const rank of [0, 1, 2]) {
    for (const [path, text] of waiting) {
      if (rankOf(path) !== rank) continue
      characters += path.length + (text?.length ?? 0)
      if (batch.length === MAX_BATCH_ROWS || (batch.length > 0 && characters > MAX_BATCH_CHARACTERS)) return batch
      batch.push([path, text])
    }
  }
  return batch
}
