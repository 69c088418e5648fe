import type { BuiltInAlertName } from '../alert-catalog/names.ts'
import { isDurable } from '../state/apply.ts'
import { type Change, DURABLE_COLLECTION_NAMES, type DurableCollectionName, type State } from '../state/types.ts'
import { type EtcdEntries, ROWS_KEY_PREFIX } from './records.ts'

/** Alerts that concern a single instance. Each instance raises its own, and their rows are not replicated. */
export const LOCAL_ALERTS: ReadonlySet<string> = new Set<BuiltInAlertName>([
  // Ansible sends its reports to the local watchdog instance, which may not be the leader.
  'GuestPatchingFailed',
  'GuestPatchingFinished',
  'WatchdogChannelFailing',
  'WatchdogConfigurationRefused',
  'WatchdogDeadLetters',
  'WatchdogDnsFailing',
  'WatchdogDrillFailed',
  'WatchdogEtcdUnavailable',
  'WatchdogHttpUnavailable',
  'WatchdogStateLost',
  'WatchdogStateStore',
  'WatchdogUplinkDown',
])

/**
 * The maximum number of rows per transaction. By default, etcd accepts 128 operations and 1.5 MiB per transaction
 * (`--max-txn-ops`, `--max-request-bytes`).
 */
export const MAX_BATCH_ROWS = 100
/**
 * The maximum number of characters per transaction. A character takes up to three bytes in UTF-8, so a batch stays
 * below etcd's request size limit.
 */
const MAX_BATCH_CHARACTERS = 400_000

/** Rows indexed by their etcd keys. */
export type RowsByEtcdKey = ReadonlyMap<string, unknown>
export type RowValidator = (collection: DurableCollectionName, value: unknown) => string | undefined

export function rowKey(collection: string, key: string): string {
  return `${ROWS_KEY_PREFIX}${collection}/${key}`
}

/**
 * Converts an etcd key and value to a state change. The change may refer to a collection that this version does not
 * know.
 */
function changeFromEtcdEntry(path: string, value: unknown): Change {
  const [collection = '', ...key] = path.slice(ROWS_KEY_PREFIX.length).split('/')
  return { collection, key: key.join('/'), value } as Change
}

export function isReplicatedChange(change: Change): boolean {
  if (change.collection === 'alerts') return !LOCAL_ALERTS.has(change.key.split('/', 1)[0] as string)
  // Each instance has its own location, gateway and name servers, so it keeps its own dependency map.
  return isDurable(change) && change.collection !== 'dependencies' && !(change.key in Object.prototype)
}

export function isSharedKey(path: string): boolean {
  return path.startsWith(ROWS_KEY_PREFIX) && isReplicatedChange(changeFromEtcdEntry(path, undefined))
}

export function sharedRows(state: State): RowsByEtcdKey {
  const rows = DURABLE_COLLECTION_NAMES.flatMap((name) =>
    Object.entries(state[name]).map(([key, row]) => [rowKey(name, key), row] as const),
  )
  return new Map(rows.filter(([path]) => isSharedKey(path)))
}

/**
 * Returns the changes that make the replicated rows in `state` match `entries`. Also returns the keys of any unreadable
 * rows. A row from etcd replaces the local copy rather than being merged with it. Rows are skipped if they are
 * unchanged since `previousEntries`, or if this version does not know their collection.
 */
export function diffAgainstEtcdRows(
  state: State,
  entries: EtcdEntries,
  previousEntries: EtcdEntries,
  decode: (text: string) => unknown,
  validateRow: RowValidator,
): { readonly changes: Change[]; readonly unreadable: string[] } {
  const changes = [...sharedRows(state).keys()]
    .filter((path) => !entries.has(path))
    .map((path) => changeFromEtcdEntry(path, undefined))
  const unreadable: string[] = []
  for (const [path, text] of entries) {
    if (previousEntries.get(path) === text || !isSharedKey(path)) continue
    const change = changeFromEtcdEntry(path, decode(text))
    if (validateRow(change.collection as DurableCollectionName, change.value) === undefined) changes.push(change)
    else unreadable.push(path)
  }
  return { changes, unreadable }
}

/**
 * Returns the write priority of a row. Lower values are written first. The order matters because a leader may die
 * between two transactions.
 *
 * The `meta` row comes first, because it reserves IDs. Power operations come last, after the rows that they depend on.
 * For example, the cycle count must be stored before a power cycle begins. Likewise, the host's boot deadline must be
 * stored before the cycle ends.
 */
function getWritePriority(path: string): number {
  if (path.startsWith(rowKey('meta', ''))) return 0
  return path.startsWith(rowKey('operations', '')) || path.startsWith(rowKey('commands', '')) ? 2 : 1
}

/** Selects the pending rows for the next transaction. A value of undefined means that the row is to be deleted. */
export function nextBatch(pendingRows: ReadonlyMap<string, string | undefined>): [string, string | undefined][] {
  const batch: [string, string | undefined][] = []
  let characters = 0
  for (const priority of [0, 1, 2]) {
    for (const [path, text] of pendingRows) {
      if (getWritePriority(path) !== priority) continue
      characters += path.length + (text?.length ?? 0)
      if (batch.length === MAX_BATCH_ROWS || (batch.length > 0 && characters > MAX_BATCH_CHARACTERS)) return batch
      batch.push([path, text])
    }
  }
  return batch
}
