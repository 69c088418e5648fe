import { listIncidentIds } from '../../../core/alerts/delivery/events.ts'
import { NO_CHANNEL } from '../../../core/alerts/policy.ts'
import { formatDurationText } from '../../../core/format.ts'
import { queueEventForReceivers } from '../grouping/groups.ts'
import { isNoChannelDeadLetter, moveToDeadLetters } from '../grouping/notifications.ts'
import type { AlertTransaction } from '../transaction-runner.ts'

// This file handles deliveries that no worker will send, because they expired or their channel was removed or never
// existed.

const EXPIRY_BATCH_SIZE = 50

/** Turns expired deliveries into dead letters. Returns true if more may be left. */
export function expireDeliveries(tx: AlertTransaction): boolean {
  const expired = tx.rows.listExpiredDeliveries(tx.nowMs, EXPIRY_BATCH_SIZE)
  for (const delivery of expired) {
    const { lastError, expiresMs, createdMs } = delivery
    const reason = lastError === undefined ? 'The message was still waiting in the queue.' : lastError.sentence
    moveToDeadLetters(
      tx,
      delivery,
      'expired',
      `Not delivered within ${formatDurationText(expiresMs - createdMs)}: ${reason}`,
    )
  }
  return expired.length === EXPIRY_BATCH_SIZE
}

const DEAD_LETTER_BATCH_SIZE = 50
/**
 * Tracks channels that were removed from the configuration. Their queued deliveries become dead letters, and the next
 * escalation step takes over.
 */
export class RemovedChannelTracker {
  readonly #names = new Set<string>()

  add(channel: string): void {
    this.#names.add(channel)
  }

  /** Stops tracking a removed channel after it has been added back to the configuration. */
  remove(channel: string): void {
    this.#names.delete(channel)
  }

  /** Turns one batch of deliveries into dead letters. Returns true if more may be left. */
  deadLetterNextBatch(tx: AlertTransaction): boolean {
    const [channel] = this.#names
    if (channel === undefined) return false
    for (let count = 0; count < DEAD_LETTER_BATCH_SIZE; count += 1) {
      const delivery = tx.rows.findNextDueDelivery(channel, Number.MAX_SAFE_INTEGER)
      if (delivery === undefined) {
        tx.afterCommit(() => this.#names.delete(channel))
        break
      }
      moveToDeadLetters(tx, delivery, 'channel-gone', `The channel ${channel} is no longer configured.`)
    }
    return true
  }
}

const BACKFILL_PAGE_SIZE = 50

/**
 * Sends missed alerts when the first channel is added. These are the alerts that fired while no channel was configured
 * and that are still firing.
 */
export class FirstChannelBackfill {
  /**
   * The start time of the current scan for dead letters. It is 0 before the scan starts and undefined after the scan
   * has finished.
   *
   * All events from one scan use this time in their deduplication key. An incident with several dead letters therefore
   * causes only one notification.
   */
  #scanStartMs: number | undefined = 0
  /** The pagination cursor: the next page starts below this delivery ID. */
  #beforeId: number | undefined

  /** Restarts the scan of undelivered messages, because channels may have been added. */
  inspect(): void {
    this.#scanStartMs = 0
    this.#beforeId = undefined
  }

  /**
   * Processes one page of the messages that were not delivered because no channel was configured. Returns true if more
   * may be left.
   */
  report(tx: AlertTransaction): boolean {
    if (this.#scanStartMs === undefined) return false
    const { rows, setup, nowMs } = tx
    const hasChannel = setup.policy.channels.some(({ name }) => setup.isPresent(name))
    const page = hasChannel
      ? tx.listDeliveries({
          channel: NO_CHANNEL,
          states: ['dead'],
          limit: BACKFILL_PAGE_SIZE,
          beforeId: this.#beforeId,
        })
      : []
    const deadLetters = page.filter(isNoChannelDeadLetter)
    const sinceMs = this.#scanStartMs || nowMs
    const ids = deadLetters.flatMap(({ id }) => listIncidentIds(rows.listDeliveryEvents(id)))
    for (const deadLetter of deadLetters) rows.updateDelivery({ ...deadLetter, state: 'dropped' })
    for (const incident of rows.incidents([...new Set(ids)])) {
      const isHandled =
        incident.status !== 'firing' || incident.muted !== undefined || incident.acknowledged !== undefined
      if (!isHandled) queueEventForReceivers(tx, incident, 'reminder', sinceMs)
    }
    const hasMore = page.length === BACKFILL_PAGE_SIZE
    tx.afterCommit(() => {
      this.#scanStartMs = hasMore ? sinceMs : undefined
      this.#beforeId = page.at(-1)?.id
    })
    return hasMore
  }
}
