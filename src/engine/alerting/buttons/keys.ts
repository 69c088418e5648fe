import { createHash } from 'node:crypto'
import type { Incident } from '../../../core/alert-catalog/types.ts'
import type { FollowUp } from '../../../core/alerts/delivery/events.ts'
import { isExpired, isKeyRecord, isUsedUpBy, type KeyRecord } from '../../../core/buttons/keys.ts'
import type { AlertTransaction } from '../transaction-runner.ts'

// This file stores the hashes of the keys that buttons carry.

export const hashKey = (key: string) => createHash('sha256').update(key).digest('hex')

export function listAllKeys({ rows }: AlertTransaction): readonly KeyRecord[] {
  const values = rows.listRecords('button').map(([, value]) => value)
  return values.filter(isKeyRecord).sort((a, b) => a.madeMs - b.madeMs)
}

/** Lists the keys that have not been marked as ended, oldest first. */
export function listKeys(tx: AlertTransaction): readonly KeyRecord[] {
  return listAllKeys(tx).filter(({ endedMs }) => endedMs === undefined)
}

export function saveKey({ rows }: AlertTransaction, record: KeyRecord): void {
  rows.putRecord('button', record.hash, record)
}

export function listFiring({ rows }: AlertTransaction, ids: readonly number[]): readonly Incident[] {
  return rows.incidents(ids).filter(({ status }) => status === 'firing')
}

export function isLive(tx: AlertTransaction, { endedMs, offer }: KeyRecord): boolean {
  return endedMs === undefined && listFiring(tx, offer.incidents).length > 0
}

export function findKey(tx: AlertTransaction, hash: string): KeyRecord | undefined {
  return listAllKeys(tx).find((record) => record.hash === hash)
}

export function updateKey(tx: AlertTransaction, hash: string, change: (key: KeyRecord) => KeyRecord): void {
  const key = findKey(tx, hash)
  if (key !== undefined) saveKey(tx, change(key))
}

export function findLiveKey(tx: AlertTransaction, hash: string): KeyRecord | undefined {
  const key = findKey(tx, hash)
  return key !== undefined && isLive(tx, key) ? key : undefined
}

/** Marks the keys whose incidents have ended, and deletes those that have expired. Returns all that remain. */
export function pruneKeys(tx: AlertTransaction): readonly KeyRecord[] {
  for (const key of listAllKeys(tx)) {
    if (isExpired(key, tx.nowMs)) tx.rows.deleteRecord('button', key.hash)
    else if (key.endedMs === undefined && !isLive(tx, key)) saveKey(tx, { ...key, endedMs: tx.nowMs })
  }
  return listAllKeys(tx)
}

/** Uses up a key, and with it those of other messages and channels for the same order. */
export function useKey(tx: AlertTransaction, pressed: KeyRecord): void {
  const owed: FollowUp[] = pressed.offer.target === undefined ? ['lasting'] : ['unhelped', 'lasting']
  for (const record of listKeys(tx)) {
    if (record.usedMs !== undefined || !isUsedUpBy(record.offer, pressed.offer)) continue
    saveKey(tx, { ...record, usedMs: tx.nowMs, owed: record.hash === pressed.hash ? owed : undefined })
  }
}
