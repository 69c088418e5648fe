import { incidentsOf } from '../../core/alerts/delivery/worth-telling.ts'
import { announce } from './announce.ts'
import { NO_CHANNEL } from './bury.ts'
import type { Work } from './work.ts'

const PAGE = 50

/** While no channel is configured nobody hears anything. Whoever is the first to can be told hears at once what still fires. */
export class FirstChannel {
  /** Since when it is looked for; what is announced then has one key, however many letters it left. */
  #sinceMs: number | undefined = 0

  /** Channels may have been configured. */
  look(): void {
    this.#sinceMs = 0
  }

  /** Takes up a page of what reached nobody; answers whether more may be left. */
  report(work: Work): boolean {
    if (this.#sinceMs === undefined) return false
    const { rows, setup, nowMs } = work
    const isThere = setup.policy.channels.some(({ name }) => setup.isThere(name))
    const letters = isThere ? work.listDeliveries({ channel: NO_CHANNEL, states: ['dead'], limit: PAGE }) : []
    const sinceMs = this.#sinceMs || nowMs
    const ids = letters.flatMap(({ id }) => incidentsOf(rows.deliveryEvents(id)))
    for (const letter of letters) rows.updateDelivery({ ...letter, state: 'dropped' })
    for (const incident of rows.incidents([...new Set(ids)])) {
      const isHeard =
        incident.status !== 'firing' || incident.muted !== undefined || incident.acknowledged !== undefined
      if (!isHeard) announce(work, incident, 'reminder', sinceMs)
    }
    const more = letters.length === PAGE
    work.after(() => {
      this.#sinceMs = more ? sinceMs : undefined
    })
    return more
  }
}
