import { followDown, isWorthStoring, parseDownList } from '../../../core/problems/down/records.ts'
import type { DownList, DownRecord } from '../../../core/problems/down/types.ts'
import type { ProblemAlert, Site } from '../../../core/problems/types.ts'
import type { AlertRows } from '../../../ports/alert-store.ts'
import type { AlertTransaction } from '../transaction-runner.ts'

// This file stores the list of the things that are down.

const ROW_KEY = 'list'

/** Caches the list per transaction, so that a change that was rolled back cannot remain in the cache. */
const caches = new WeakMap<AlertTransaction, DownList | undefined>()

export function readDownList(rows: AlertRows): DownList | undefined {
  return parseDownList(rows.listRecords('down').find(([key]) => key === ROW_KEY)?.[1])
}

function getDownList(tx: AlertTransaction): DownList | undefined {
  if (!caches.has(tx)) caches.set(tx, readDownList(tx.rows))
  return caches.get(tx)
}

function saveDownList(tx: AlertTransaction, list: DownList): void {
  caches.set(tx, list)
  tx.rows.putRecord('down', ROW_KEY, list)
}

export function listDown(tx: AlertTransaction): readonly DownRecord[] {
  return getDownList(tx)?.records ?? []
}

export function refreshDownList(tx: AlertTransaction, site: Site, alerts: readonly ProblemAlert[]): DownList {
  const stored = getDownList(tx)
  const list = followDown(site, alerts, stored)
  if (isWorthStoring(list, stored)) saveDownList(tx, list)
  return list
}

/** Records that a ring has said that the start of a guest has not helped, so that its stuck boot does not ring too. */
export function markRetryRung(tx: AlertTransaction, key: string): void {
  const list = getDownList(tx)
  if (list?.records.some((record) => record.key === key && record.retry !== undefined) !== true) return
  const records = list.records.map((record) => (record.key === key ? { ...record, retry: undefined } : record))
  saveDownList(tx, { ...list, records })
}

/** Records that a channel has accepted a ring for the things with these keys. */
export function markWoken(tx: AlertTransaction, channel: string, keys: ReadonlySet<string>): void {
  updateWoken(tx, keys, (woken) => [...new Set([...woken, channel])])
}

/** Lets the things with these keys ring again. */
export function forgetRings(tx: AlertTransaction, keys: ReadonlySet<string>): void {
  updateWoken(tx, keys, () => [])
}

function updateWoken(
  tx: AlertTransaction,
  keys: ReadonlySet<string>,
  update: (woken: DownRecord['woken']) => DownRecord['woken'],
): void {
  const list = keys.size === 0 ? undefined : getDownList(tx)
  if (list === undefined) return
  const records = list.records.map((record) =>
    keys.has(record.key) ? { ...record, woken: update(record.woken) } : record,
  )
  saveDownList(tx, { ...list, records })
}
