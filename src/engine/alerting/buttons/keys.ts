import { createHash } from 'node:crypto'
import type { Incident } from '../../../core/alert-catalog/types.ts'
import type { FollowUp } from '../../../core/alerts/delivery/events.ts'
import { isKeyRecord, isUsedUpBy, type KeyRecord } from '../../../core/buttons/keys.ts'
import type { AlertTransaction } from '../transaction-runner.ts'

// This file stores the hashes of the keys that buttons carry.

export const hashKey = (key: string) => createHash('sha256').update(key).digest('hex')

/** Lists the keys, oldest first. */
export function listKeys({ rows }: AlertTransaction): readonly KeyRecord[] {
  const values = rows.listRecords('button').map(([, value]) => value)
  return values.filter(isKeyRecord).sort((a, b) => a.madeMs - b.madeMs)
}

export function saveKey({ rows }: AlertTransaction, record: KeyRecord): void {
  rows.putRecord('button', record.hash, record)
}

export function listFiring({ rows }: AlertTransaction, ids: readonly number[]): readonly Incident[] {
  return rows.incidents(ids).filter(({ status }) => status === 'firing')
}

export function findLiveKey(tx: AlertTransaction, hash: string): KeyRecord | undefined {
  return listKeys(tx).find((record) => record.hash === hash && listFiring(tx, record.offer.incidents).length > 0)
}

/** Deletes the keys whose incidents have ended, and returns the others. */
export function pruneKeys(tx: AlertTransaction): readonly KeyRecord[] {
  const keys = listKeys(tx)
  const ended = keys.filter(({ offer }) => listFiring(tx, offer.incidents).length === 0)
  for (const { hash } of ended) tx.rows.deleteRecord('button', hash)
  return keys.filter((record) => !ended.includes(record))
}

/** Uses up a key, and with it those of other messages and channels for the same order. */
export function useKey(tx: AlertTransaction, pressed: KeyRecord): void {
  const owed: FollowUp[] = pressed.offer.target === undefined ? ['lasting'] : ['unhelped', 'lasting']
  for (const record of listKeys(tx)) {
    if (record.usedMs !== undefined || !isUsedUpBy(record.offer, pressed.offer)) continue
    saveKey(tx, { ...record, usedMs: tx.nowMs, owed: record.hash === pressed.hash ? owed : undefined })
  }
}
