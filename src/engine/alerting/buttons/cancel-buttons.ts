import { isCancellation, isListenedFor, type KeyRecord } from '../../../core/buttons/keys.ts'
import type { CancelButtons } from '../../../core/state/features/applications.ts'
import type { AlertTransaction } from '../transaction-runner.ts'
import { listAllKeys, listKeys, saveKey } from './keys.ts'

// A restart waits for its owner's "no". This file knows whether a press of "Cancel the restart" would have been read.

export type Hearing = {
  /** Returns for how long a channel's presses have been read without a break, or undefined if they cannot be now. */
  readonly measureHeardMs: (channel: string) => number | undefined
  /** Reports whether a press of this key has been read, and still has to be judged. */
  readonly hasUnjudgedPress: (key: KeyRecord) => boolean
}

const listCancelKeys = (tx: AlertTransaction) => listKeys(tx).filter(isCancellation)

/** Records that the cancel buttons of a channel work, so that their restarts wait once they no longer do. */
export function markHeard(tx: AlertTransaction, channel: string): void {
  for (const key of listCancelKeys(tx))
    if (key.channel === channel && !key.wasHeard) saveKey(tx, { ...key, wasHeard: true })
}

/** A button that has never been heard holds nothing back, because a wrong setting would then prevent every restart. */
export function readCancelButtons(tx: AlertTransaction, incidentId: number, hearing: Hearing): CancelButtons {
  const keys = listCancelKeys(tx).filter(({ offer }) => offer.incidents.includes(incidentId))
  // An announcement can be withdrawn and made again while its channel is not heard.
  const heard = listAllKeys(tx).filter((key) => key.wasHeard && isListenedFor(key, tx.nowMs))
  const isLost = ({ channel }: KeyRecord) =>
    heard.some((key) => key.channel === channel) && hearing.measureHeardMs(channel) === undefined
  if (keys.some((key) => isLost(key) || hearing.hasUnjudgedPress(key))) return { isUnheard: true }
  const timesMs = keys.flatMap(({ channel }) => hearing.measureHeardMs(channel) ?? [])
  return timesMs.length === 0 ? {} : { heardForMs: Math.min(...timesMs) }
}
