import { incidentsOf } from '../../../core/alerts/delivery/events.ts'
import { durationText } from '../../../core/phrase.ts'
import { queueEventForReceivers } from '../grouping/groups.ts'
import { hadNoChannel, moveToDeadLetters, NO_CHANNEL } from '../grouping/notifications.ts'
import type { AlertTransaction } from '../ledger.ts'

// This file handles deliveries that no worker will send, because they expired or their channel was removed or never
// existed.

const EXPIRY_BATCH_SIZE = 50

/** Turns expired deliveries into dead letters. Returns true if more may be left. */
export function expireDeliveries(work: AlertTransaction): boolean {
  const expired = work.rows.expiredDeliveries(work.nowMs, EXPIRY_BATCH_SIZE)
  for (const delivery of expired) {
    const { lastError, expiresMs, createdMs } = delivery
    const why = lastError === undefined ? 'The message was still waiting in the queue.' : lastError.sentence
    moveToDeadLetters(work, delivery, 'expired', `Not delivered within ${durationText(expiresMs - createdMs)}: ${why}`)
  }
  return expired.length === EXPIRY_BATCH_SIZE
}

const DEAD_LETTER_BATCH_SIZE = 50
/**
 * Tracks channels that were removed from the configuration. Their queued deliveries become dead letters, and the next
 * escalation step takes over.
 */
export class RemovedChannels {
  readonly #names = new Set<string>()

  add(channel: string): void {
    this.#names.add(channel)
  }

  /** Forgets a channel that is configured again. */
  remove(channel: string): void {
    this.#names.delete(channel)
  }

  /** Turns one batch of deliveries into dead letters. Returns true if more may be left. */
  deadLetterNextBatch(work: AlertTransaction): boolean {
    const [channel] = this.#names
    if (channel === undefined) return false
    for (let count = 0; count < DEAD_LETTER_BATCH_SIZE; count += 1) {
      const delivery = work.rows.nextDelivery(channel, Number.MAX_SAFE_INTEGER)
      if (delivery === undefined) {
        work.after(() => this.#names.delete(channel))
        break
      }
      moveToDeadLetters(work, delivery, 'channel-gone', `The channel ${channel} is no longer configured.`)
    }
    return true
  }
}

const BACKFILL_PAGE_SIZE = 50

/**
 * Sends the alerts that fired while no channel was configured and are still firing, as soon as the first channel is
 * added.
 */
export class FirstChannelBackfill {
  /**
   * The start time of the current scan. It is part of the deduplication key, so an incident with several dead letters
   * causes only one notification.
   */
  #scanStartMs: number | undefined = 0
  /** The pagination cursor: the next page starts below this delivery ID. */
  #beforeId: number | undefined

  /** Restarts the scan of undelivered messages, because channels may have been added. */
  look(): void {
    this.#scanStartMs = 0
    this.#beforeId = undefined
  }

  /**
   * Processes one page of the messages that were not delivered because no channel was configured. Returns true if more
   * may be left.
   */
  report(work: AlertTransaction): boolean {
    if (this.#scanStartMs === undefined) return false
    const { rows, setup, nowMs } = work
    const isThere = setup.policy.channels.some(({ name }) => setup.isThere(name))
    const page = isThere
      ? work.listDeliveries({
          channel: NO_CHANNEL,
          states: ['dead'],
          limit: BACKFILL_PAGE_SIZE,
          beforeId: this.#beforeId,
        })
      : []
    const letters = page.filter(hadNoChannel)
    const sinceMs = this.#scanStartMs || nowMs
    const ids = letters.flatMap(({ id }) => incidentsOf(rows.deliveryEvents(id)))
    for (const letter of letters) rows.updateDelivery({ ...letter, state: 'dropped' })
    for (const incident of rows.incidents([...new Set(ids)])) {
      const isHeard =
        incident.status !== 'firing' || incident.muted !== undefined || incident.acknowledged !== undefined
      if (!isHeard) queueEventForReceivers(work, incident, 'reminder', sinceMs)
    }
    const more = page.length === BACKFILL_PAGE_SIZE
    work.after(() => {
      this.#scanStartMs = more ? sinceMs : undefined
      this.#beforeId = page.at(-1)?.id
    })
    return more
  }
}
