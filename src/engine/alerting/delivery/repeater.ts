import { setImmediate } from 'node:timers/promises'
import type { Delivery, Incident } from '../../../core/alert-catalog/types.ts'
import { composeAlertMessage, type NotifiedIncident } from '../../../core/alerts/delivery/compose.ts'
import { retryBackoffMs } from '../../../core/alerts/delivery/outcome.ts'
import {
  isResentPeriodically,
  ONE_TIME_ALERT_MS,
  RESEND_MS,
  RESEND_RESOLVED_MS,
  withRoutingLabels,
} from '../../../core/alerts/delivery/states.ts'
import type { MessageAlert } from '../../../core/alerts/message.ts'
import { receiversFor } from '../../../core/alerts/routing/routing.ts'
import type { AlertStore } from '../../../ports/alert-store.ts'
import type { ServerStatus } from '../../../ports/alerting.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Notifier, StatefulServer } from '../../../ports/notifier.ts'
import type { TransactionRunner } from '../ledger.ts'
import type { AlertingSetup, LogLevel } from '../parts.ts'
import { Sleeper } from '../sleeper.ts'

export type AlertResenderParts = TrackedAlertsParts & {
  readonly ledger: TransactionRunner
  readonly random: () => number
  readonly log: (level: LogLevel, sentence: string) => void
}

/** The resend state of one server. All times are monotonic except `awaySinceMs`. */
type ServerResendState = {
  isBusy: boolean
  dueMs: number
  failures: number
  missed: number
  awaySinceMs: number | undefined
}

/**
 * How often to check whether a server missed a message. After each message, the checks continue for as long as its
 * request could still be in flight.
 */
const CHECK_INTERVAL_MS = 5_000
const MAX_RESPONSE_TIME_MS = 90_000
/** The number of alerts per request. Prometheus' notifier uses 256 (`DefaultMaxBatchSize`). */
const ALERTS_PER_REQUEST = 200
/**
 * The interval for reloading firing alerts from the store. It is short enough that alerts which the other relay sent
 * are resent before Alertmanager expires them.
 */
const RELOAD_INTERVAL_MS = 4 * RESEND_MS

/**
 * Resends all current alerts to each server of a stateful channel such as Alertmanager, every minute and as soon as a
 * server recovers. Each server has its own schedule, so a slow or unreachable server does not delay the others. The
 * class does nothing for other kinds of channel.
 */
export class AlertResender {
  readonly #channel: string
  readonly #parts: AlertResenderParts
  readonly #notifier: () => Notifier
  readonly #onServerRecovered: () => void
  readonly #trackedAlerts: TrackedAlerts
  readonly #sleeper: Sleeper
  readonly #serverStates = new WeakMap<StatefulServer, ServerResendState>()
  readonly #stopping = new AbortController()
  #running: Promise<void> | undefined
  #lastSentMs = Number.NEGATIVE_INFINITY

  /** `onBack` is called when a failing server accepts alerts again. */
  constructor(channel: string, parts: AlertResenderParts, notifier: () => Notifier, onBack: () => void) {
    this.#channel = channel
    this.#parts = parts
    this.#notifier = notifier
    this.#onServerRecovered = onBack
    this.#trackedAlerts = new TrackedAlerts(channel, parts)
    this.#sleeper = new Sleeper(parts.clock)
  }

  /**
   * Starts the resend loop if the channel needs one. Call this whenever the channel may have changed to a kind that
   * needs alerts to be resent.
   */
  begin(): void {
    if (this.#running === undefined && this.#servers.length > 0 && !this.#stopping.signal.aborted)
      this.#running = this.#run()
    this.#sleeper.wake()
  }

  beforeSend(alerts: readonly MessageAlert[]): void {
    this.#lastSentMs = this.#parts.clock.now().monoMs
    this.#trackedAlerts.replace(alerts)
  }

  afterDelivery(alerts: readonly MessageAlert[]): void {
    if (this.#servers.length === 0) return
    this.#trackedAlerts.add(alerts)
    this.begin()
  }

  /** The status of each server, or undefined if the channel does not need alerts to be resent. */
  get status(): readonly ServerStatus[] | undefined {
    const { servers } = this.#notifier()
    return servers?.map((server) => {
      const awaySinceMs = this.#serverStates.get(server)?.awaySinceMs
      const { name, trouble } = server
      return {
        name,
        trouble,
        awaySinceMs,
      }
    })
  }

  /** Stops the loop without waiting for requests in flight, which may be stuck on an unresponsive server. */
  async stop(): Promise<void> {
    this.#stopping.abort()
    this.#sleeper.wake()
    await this.#running
  }

  get #servers(): readonly StatefulServer[] {
    return this.#notifier().servers ?? []
  }

  async #run(): Promise<void> {
    const { clock, ledger } = this.#parts
    const { signal } = this.#stopping
    const about = (delivery: number) => {
      const read = ledger.run(({ rows }) =>
        rows.incidents([...new Set(rows.deliveryEvents(delivery).map(({ incident }) => incident))]),
      )
      return read.ok ? read.value : []
    }
    await this.#logErrors(() => this.#trackedAlerts.readRecent(about, signal))
    let readMs = Number.NEGATIVE_INFINITY
    while (!signal.aborted) {
      this.#sleeper.arm()
      if (clock.now().monoMs - readMs >= RELOAD_INTERVAL_MS) {
        readMs = clock.now().monoMs
        await this.#logErrors(() => this.#trackedAlerts.readFiring(signal))
      }
      const dueMs = this.#servers.map((server) => this.#checkServer(server))
      const { monoMs } = clock.now()
      const isQuiet = monoMs - this.#lastSentMs > MAX_RESPONSE_TIME_MS
      await this.#sleeper.sleep(
        isQuiet ? Math.max(CHECK_INTERVAL_MS, Math.min(monoMs + RESEND_MS, ...dueMs) - monoMs) : CHECK_INTERVAL_MS,
      )
    }
  }

  /** Starts a resend if one is due, and returns the latest time at which to check the server again. */
  #checkServer(server: StatefulServer): number {
    const { monoMs: nowMs, wallMs } = this.#parts.clock.now()
    const known = this.#serverStates.get(server) ?? {
      isBusy: false,
      dueMs: nowMs,
      failures: 0,
      missed: 0,
      awaySinceMs: undefined,
    }
    this.#serverStates.set(server, known)
    if (server.trouble !== undefined) this.#recordAvailability(server, known, wallMs)
    const isBehind = server.missed !== known.missed && known.failures === 0
    if (known.isBusy || (known.dueMs > nowMs && !isBehind)) return known.dueMs
    known.isBusy = true
    void this.#resendAll(server, known).finally(() => {
      known.isBusy = false
    })
    return known.dueMs
  }

  /** Resends all alerts to one server. */
  async #resendAll(server: StatefulServer, known: ServerResendState): Promise<void> {
    const { clock, random } = this.#parts
    const begunMs = clock.now().monoMs
    const { missed } = server
    const wasAway = known.failures > 0 || server.trouble !== undefined
    if (await this.#logErrors(() => this.#pushAll(server))) {
      known.missed = missed
      known.failures = 0
      known.dueMs = begunMs + Math.min(RESEND_MS, server.forgetsMs / 4)
      this.#recordAvailability(server, known, clock.now().wallMs)
      if (wasAway) this.#onServerRecovered()
    } else {
      known.failures += 1
      known.dueMs = clock.now().monoMs + Math.min(RESEND_MS, retryBackoffMs(known.failures, random()))
    }
  }

  async #pushAll(server: StatefulServer): Promise<boolean> {
    const keepEndMs = Math.max(RESEND_RESOLVED_MS, server.forgetsMs)
    const { keys } = this.#trackedAlerts
    for (let at = 0; at < keys.length; at += ALERTS_PER_REQUEST) {
      const shown = this.#trackedAlerts.read(keys.slice(at, at + ALERTS_PER_REQUEST), keepEndMs)
      if (shown.length > 0 && !(await this.#push(server, shown))) return false
    }
    return server.trouble === undefined || this.#push(server, [])
  }

  /**
   * Sends a batch and reports whether the server accepts alerts. A rejected batch is split, so that one invalid alert
   * does not block the others.
   */
  async #push(server: StatefulServer, shown: readonly NotifiedIncident[], plain = false): Promise<boolean> {
    const { clock, setup } = this.#parts
    const delivery = { id: 0, createdMs: clock.now().wallMs, digest: false }
    const message = composeAlertMessage(delivery, shown, { thread: 'states', late: undefined }, setup().speaker)
    const outcome = await server.send({ message, plain }, this.#stopping.signal)
    if (outcome.ok) return true
    if (outcome.advice !== 'plain') return plain && outcome.advice === 'never'
    if (shown.length <= 1) return this.#push(server, shown, true)
    const half = Math.ceil(shown.length / 2)
    return (await this.#push(server, shown.slice(0, half))) && this.#push(server, shown.slice(half))
  }

  /** Logs any error from `work`. These promises are not awaited, so an unhandled rejection would end the process. */
  async #logErrors<T>(work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work()
    } catch (error) {
      const words = error instanceof Error ? error.stack : String(error)
      this.#parts.log('error', `Internal error in alert processing (${this.#channel}): ${words}`)
      return undefined
    }
  }

  #recordAvailability({ name, trouble }: StatefulServer, known: ServerResendState, wallMs: number): void {
    if ((trouble === undefined) === (known.awaySinceMs === undefined)) return
    known.awaySinceMs = trouble === undefined ? undefined : wallMs
    const { log } = this.#parts
    if (trouble === undefined) log('info', `${this.#channel}: ${name} is accepting alerts again and is up to date.`)
    else
      log(
        'warn',
        `${this.#channel}: ${name} is not accepting alerts: ${trouble.sentence}. All alerts will be sent again when it is back.`,
      )
  }
}

type TrackedAlertsParts = {
  readonly clock: Clock
  readonly store: AlertStore
  readonly setup: () => AlertingSetup
}

/**
 * An alert that is being resent. `shownUntilMs` is the expiry of a one-off alert, and `overSinceMs` is the time at
 * which the alert was first seen resolved. Both use the monotonic clock.
 */
type TrackedAlert = { readonly incident: number; readonly shownUntilMs?: number; readonly overSinceMs?: number }

const PAGE_SIZE = 100
const MAX_DELIVERIES = 100
const COMPLETED_STATES: readonly Delivery['state'][] = ['delivered', 'merged', 'dropped']

/**
 * Tracks which alerts a stateful channel holds, and for how long. Their content is read from the store at send time, so
 * ten thousand alerts use little memory. The reads use no transaction, because firing alerts must not expire just
 * because the disk is full.
 */
class TrackedAlerts {
  readonly #channel: string
  readonly #parts: TrackedAlertsParts
  /** The tracked alerts, keyed by fingerprint as in Alertmanager. One-off alerts are keyed by incident ID instead. */
  readonly #held = new Map<string, TrackedAlert>()

  constructor(channel: string, parts: TrackedAlertsParts) {
    this.#channel = channel
    this.#parts = parts
  }

  /** The keys of all alerts, in sending order. */
  get keys(): readonly string[] {
    return [...this.#held.keys()]
  }

  /**
   * Drops older occurrences of alerts that are about to be sent, so that an old resolution cannot follow the new firing
   * alert.
   */
  replace(alerts: readonly MessageAlert[]): void {
    for (const { fingerprint, incident, state } of alerts) {
      if (state?.isMoment !== true && this.#isNewer(fingerprint, incident)) this.#held.delete(fingerprint)
    }
  }

  /** Records alerts that the channel has accepted. */
  add(alerts: readonly MessageAlert[]): void {
    const nowMs = this.#nowMs()
    for (const { fingerprint, incident, state } of alerts) {
      if (state?.isMoment === true) this.#held.set(`#${incident}`, { incident, shownUntilMs: nowMs + state.forMs })
      else if (this.#isNewer(fingerprint, incident)) this.#held.set(fingerprint, { incident })
    }
  }

  /**
   * Returns the current state of these alerts, firing ones first. Otherwise a server that lost its state would see one
   * alert resolve before it learns that others in the group still fire.
   */
  read(keys: readonly string[], keepEndMs: number): readonly NotifiedIncident[] {
    const shown = keys.flatMap((key) => this.#read(key, keepEndMs))
    return shown.sort((a, b) => Number(a.incident.status !== 'firing') - Number(b.incident.status !== 'firing'))
  }

  /**
   * Loads the firing alerts that were sent to this channel. It runs at startup and periodically, because the other
   * relay or a direct delivery may have sent some.
   */
  async readFiring(signal: AbortSignal): Promise<void> {
    const { store } = this.#parts
    let beforeId = Number.MAX_SAFE_INTEGER
    while (!signal.aborted) {
      const page = store.listIncidents({ status: 'firing', limit: PAGE_SIZE, beforeId })
      for (const incident of page) {
        const { fingerprint, id } = incident
        if (this.#isNewer(fingerprint, id) && this.#belongsOnChannel(incident))
          this.#held.set(fingerprint, { incident: id })
      }
      const last = page.at(-1)
      if (last === undefined || page.length < PAGE_SIZE) return
      beforeId = last.id
      await setImmediate()
    }
  }

  /**
   * Loads the alerts that the previous process sent recently, including those that have ended since. `about` returns
   * the incidents of a delivery.
   */
  async readRecent(about: (delivery: number) => readonly Incident[], signal: AbortSignal): Promise<void> {
    const { clock, store } = this.#parts
    const { wallMs, monoMs } = clock.now()
    let beforeId = Number.MAX_SAFE_INTEGER
    while (!signal.aborted) {
      const page = store.listDeliveries({ channel: this.#channel, states: ['delivered'], limit: PAGE_SIZE, beforeId })
      for (const { id, deliveredMs = 0 } of page) {
        const ageMs = wallMs - deliveredMs
        if (ageMs > ONE_TIME_ALERT_MS + RESEND_RESOLVED_MS) return
        for (const incident of about(id)) this.#addRecent(incident, monoMs + ONE_TIME_ALERT_MS - ageMs)
      }
      const last = page.at(-1)
      if (last === undefined || page.length < PAGE_SIZE) return
      beforeId = last.id
      await setImmediate()
    }
  }

  /** Reports whether this incident is a later occurrence of the alert than the tracked one. */
  #isNewer(fingerprint: string, incident: number): boolean {
    return (this.#held.get(fingerprint)?.incident ?? 0) < incident
  }

  #addRecent({ id, status, fingerprint, updatedMs }: Incident, shownUntilMs: number): void {
    if (status === 'notice') this.#held.set(`#${id}`, { incident: id, shownUntilMs })
    // An alert that was resolved before its first delivery was sent as a one-off alert. Such an alert expires by
    // itself, so it is not tracked.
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
    // Keep tracking the alert, because a failed read does not mean that it has ended.
    if (incident?.id !== held.incident) return []
    const nowMs = this.#nowMs()
    const { shownUntilMs, overSinceMs = nowMs } = held
    const isOver = shownUntilMs === undefined ? incident.status !== 'firing' : shownUntilMs <= nowMs
    const endMs = shownUntilMs ?? overSinceMs
    if (!isResentPeriodically(incident) || (isOver && nowMs - endMs > keepEndMs)) {
      this.#held.delete(key)
      return []
    }
    if (isOver && shownUntilMs === undefined) this.#held.set(key, { ...held, overSinceMs })
    const state = shownUntilMs === undefined ? undefined : { isMoment: true, forMs: shownUntilMs - nowMs }
    const event = incident.status
    return [{ incident: withRoutingLabels(incident), event, story: [], folded: 0, state }]
  }

  /**
   * Reports whether an incident should be resent to this channel. This is also true if the channel never received the
   * incident but is now its first escalation step, because the channel may be new or renamed.
   */
  #belongsOnChannel(incident: Incident): boolean {
    if (!isResentPeriodically(incident)) return false
    const deliveries = this.#deliveriesOf(incident.id)
    if (deliveries.length > 0) return deliveries.some(({ state }) => COMPLETED_STATES.includes(state))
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
