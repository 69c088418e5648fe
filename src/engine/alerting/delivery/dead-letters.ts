import { incidentsOf } from '../../../core/alerts/delivery/events.ts'
import { spell } from '../../../core/phrase.ts'
import { announce } from '../grouping/groups.ts'
import { bury, hadNoChannel, NO_CHANNEL } from '../grouping/notifications.ts'
import type { Work } from '../ledger.ts'

// What becomes of deliveries that no worker will send: they expired, their channel is gone, or there never was one.

const MAX_EXPIRED = 50

/** What has waited too long becomes a dead letter. Answers whether more may be left. */
export function expire(work: Work): boolean {
  const expired = work.rows.expiredDeliveries(work.nowMs, MAX_EXPIRED)
  for (const delivery of expired) {
    const { lastError, expiresMs, createdMs } = delivery
    const why = lastError === undefined ? 'It was still waiting in the queue.' : lastError.sentence
    bury(work, delivery, 'expired', `Not delivered within ${spell(expiresMs - createdMs)}: ${why}`)
  }
  return expired.length === MAX_EXPIRED
}

const MAX_BURIED = 50
/** Channels that are not configured any more: what waited for them goes on to the next step, or to the dead letters. */
export class GoneChannels {
  readonly #names = new Set<string>()

  add(channel: string): void {
    this.#names.add(channel)
  }

  /** It is configured again. */
  back(channel: string): void {
    this.#names.delete(channel)
  }

  /** Answers whether more may be left. */
  clear(work: Work): boolean {
    const [channel] = this.#names
    if (channel === undefined) return false
    for (let count = 0; count < MAX_BURIED; count += 1) {
      const delivery = work.rows.nextDelivery(channel, Number.MAX_SAFE_INTEGER)
      if (delivery === undefined) {
        work.after(() => this.#names.delete(channel))
        break
      }
      bury(work, delivery, 'channel-gone', `The channel ${channel} is not configured any more.`)
    }
    return true
  }
}

const MAX_TAKEN_UP = 50

/** While no channel is configured nobody is notified. The first channel to be added gets at once what still fires. */
export class FirstChannel {
  /** Since when it is looked for; what is announced then has one key, however many letters it left. */
  #sinceMs: number | undefined = 0
  /** Where the next page begins. */
  #beforeId: number | undefined

  /** Channels may have been configured. */
  look(): void {
    this.#sinceMs = 0
    this.#beforeId = undefined
  }

  /** Takes up a page of what reached nobody; answers whether more may be left. */
  report(work: Work): boolean {
    if (this.#sinceMs === undefined) return false
    const { rows, setup, nowMs } = work
    const isThere = setup.policy.channels.some(({ name }) => setup.isThere(name))
    const page = isThere
      ? work.listDeliveries({ channel: NO_CHANNEL, states: ['dead'], limit: MAX_TAKEN_UP, beforeId: this.#beforeId })
      : []
    const letters = page.filter(hadNoChannel)
    const sinceMs = this.#sinceMs || nowMs
    const ids = letters.flatMap(({ id }) => incidentsOf(rows.deliveryEvents(id)))
    for (const letter of letters) rows.updateDelivery({ ...letter, state: 'dropped' })
    for (const incident of rows.incidents([...new Set(ids)])) {
      const isHeard =
        incident.status !== 'firing' || incident.muted !== undefined || incident.acknowledged !== undefined
      if (!isHeard) announce(work, incident, 'reminder', sinceMs)
    }
    const more = page.length === MAX_TAKEN_UP
    work.after(() => {
      this.#sinceMs = more ? sinceMs : undefined
      this.#beforeId = page.at(-1)?.id
    })
    return more
  }
}
