import { setImmediate } from 'node:timers/promises'
import type { NotifiedIncident } from '../../../core/alerts/delivery/compose.ts'
import { asState, isRepeated, MOMENT_MS, RESEND_END_MS } from '../../../core/alerts/delivery/states.ts'
import type { MessageAlert } from '../../../core/alerts/message.ts'
import { receiversFor } from '../../../core/alerts/routing/routing.ts'
import type { Delivery, Incident } from '../../../core/alerts/types.ts'
import type { AlertStore } from '../../../ports/alert-store.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Setup } from '../setup.ts'

export type HeldParts = {
  readonly clock: Clock
  readonly store: AlertStore
  readonly setup: () => Setup
}

/** Times are monotonic. `shownUntilMs`: it is a moment. `overSinceMs`: since when it was seen to be over. */
type Held = { readonly incident: number; readonly shownUntilMs?: number; readonly overSinceMs?: number }

const PAGE = 100
const MAX_DELIVERIES = 100
const HAS: readonly Delivery['state'][] = ['delivered', 'merged', 'dropped']

/**
 * The alerts that a channel holds as states: which they are, and for how much longer. How each of them is now is read when it
 * is told, so that ten thousand cost little memory; and read without a transaction, since what fires must not be taken for
 * resolved because a disk is full.
 */
export class HeldAlerts {
  readonly #channel: string
  readonly #parts: HeldParts
  /** By what tells one state from the other there: the labels, or for a moment the incident. */
  readonly #held = new Map<string, Held>()

  constructor(channel: string, parts: HeldParts) {
    this.#channel = channel
    this.#parts = parts
  }

  /** In the order in which they are told. */
  get keys(): readonly string[] {
    return [...this.#held.keys()]
  }

  /** These are about to leave: the end of an alert that fires anew must not follow its new begin. */
  replace(alerts: readonly MessageAlert[]): void {
    for (const { fingerprint, incident, state } of alerts) {
      if (state?.isMoment !== true && this.#isNewer(fingerprint, incident)) this.#held.delete(fingerprint)
    }
  }

  /** The channel has them. */
  add(alerts: readonly MessageAlert[]): void {
    const nowMs = this.#nowMs()
    for (const { fingerprint, incident, state } of alerts) {
      if (state?.isMoment === true) this.#held.set(`#${incident}`, { incident, shownUntilMs: nowMs + state.forMs })
      else if (this.#isNewer(fingerprint, incident)) this.#held.set(fingerprint, { incident })
    }
  }

  /**
   * These of them as they are now, what fires first: where a server has lost them all, the end of one alert would else be
   * told before it is known that others of its group go on.
   */
  read(keys: readonly string[], keepEndMs: number): readonly NotifiedIncident[] {
    const told = keys.flatMap((key) => this.#read(key, keepEndMs))
    return told.sort((a, b) => Number(a.incident.status !== 'firing') - Number(b.incident.status !== 'firing'))
  }

  /**
   * What fires and was told here, by us or by somebody for us: after a start, and now and then, since the other relay or a
   * message from memory may have told it.
   */
  async readFiring(signal: AbortSignal): Promise<void> {
    const { store } = this.#parts
    let beforeId = Number.MAX_SAFE_INTEGER
    while (!signal.aborted) {
      const page = store.listIncidents({ status: 'firing', limit: PAGE, beforeId })
      for (const incident of page) {
        const { fingerprint, id } = incident
        if (this.#isNewer(fingerprint, id) && this.#isHere(incident)) this.#held.set(fingerprint, { incident: id })
      }
      const last = page.at(-1)
      if (last === undefined || page.length < PAGE) return
      beforeId = last.id
      await setImmediate()
    }
  }

  /** What an earlier process told of a short while ago, and what ended since. `about`: the incidents of a delivery. */
  async readRecent(about: (delivery: number) => readonly Incident[], signal: AbortSignal): Promise<void> {
    const { clock, store } = this.#parts
    const { wallMs, monoMs } = clock.now()
    let beforeId = Number.MAX_SAFE_INTEGER
    while (!signal.aborted) {
      const page = store.listDeliveries({ channel: this.#channel, states: ['delivered'], limit: PAGE, beforeId })
      for (const { id, deliveredMs = 0 } of page) {
        const ageMs = wallMs - deliveredMs
        if (ageMs > MOMENT_MS + RESEND_END_MS) return
        for (const incident of about(id)) this.#addRecent(incident, monoMs + MOMENT_MS - ageMs)
      }
      const last = page.at(-1)
      if (last === undefined || page.length < PAGE) return
      beforeId = last.id
      await setImmediate()
    }
  }

  /** Of the same alert at another time. */
  #isNewer(fingerprint: string, incident: number): boolean {
    return (this.#held.get(fingerprint)?.incident ?? 0) < incident
  }

  #addRecent({ id, status, fingerprint, updatedMs }: Incident, shownUntilMs: number): void {
    if (status === 'notice') this.#held.set(`#${id}`, { incident: id, shownUntilMs })
    // One that was over before it was told was shown as a moment, and ends by itself.
    else if (
      status === 'resolved' &&
      this.#deliveriesOf(id).every(({ deliveredMs = updatedMs }) => deliveredMs >= updatedMs)
    )
      return
    else if (this.#isNewer(fingerprint, id)) this.#held.set(fingerprint, { incident: id })
  }

  #read(key: string, keepEndMs: number): readonly NotifiedIncident[] {
    const held = this.#held.get(key)
    if (held === undefined) return []
    const [incident] = this.#parts.store.listIncidents({ limit: 1, beforeId: held.incident + 1 })
    // It cannot be read now, which says nothing of it.
    if (incident?.id !== held.incident) return []
    const nowMs = this.#nowMs()
    const { shownUntilMs, overSinceMs = nowMs } = held
    const isOver = shownUntilMs === undefined ? incident.status !== 'firing' : shownUntilMs <= nowMs
    const endMs = shownUntilMs ?? overSinceMs
    if (!isRepeated(incident) || (isOver && nowMs - endMs > keepEndMs)) {
      this.#held.delete(key)
      return []
    }
    if (isOver && shownUntilMs === undefined) this.#held.set(key, { ...held, overSinceMs })
    const state = shownUntilMs === undefined ? undefined : { isMoment: true, forMs: shownUntilMs - nowMs }
    const event = incident.status
    return [{ incident: asState(incident), event, story: [], folded: 0, state }]
  }

  /**
   * Where the channel never had a message about it and is the first to be told by now, it is told as well: the channel may
   * be new, or have another name.
   */
  #isHere(incident: Incident): boolean {
    if (!isRepeated(incident)) return false
    const deliveries = this.#deliveriesOf(incident.id)
    if (deliveries.length > 0) return deliveries.some(({ state }) => HAS.includes(state))
    if (!incident.told || incident.muted !== undefined) return false
    const { routing, receiver } = this.#parts.setup()
    return receiversFor(routing, incident).some((name) => receiver(name)?.chain[0]?.includes(this.#channel))
  }

  #deliveriesOf(incident: number): readonly Delivery[] {
    return this.#parts.store.listDeliveries({ incident, channel: this.#channel, limit: MAX_DELIVERIES })
  }

  #nowMs(): number {
    return this.#parts.clock.now().monoMs
  }
}
