import { setImmediate } from 'node:timers/promises'
import type { Delivery, Incident } from '../../../core/alert-catalog/types.ts'
import {
  ALERT_RESEND_INTERVAL_MS,
  isResentPeriodically,
  ONE_TIME_ALERT_MS,
  RESOLVED_RETENTION_MS,
  withRoutingLabels,
} from '../../../core/alerts/delivery/alertmanager-state.ts'
import { composeAlertMessage, type NotifiedIncident } from '../../../core/alerts/delivery/compose.ts'
import { retryBackoffMs } from '../../../core/alerts/delivery/outcome.ts'
import type { MessageAlert } from '../../../core/alerts/message.ts'
import { selectReceivers } from '../../../core/alerts/routing/routing.ts'
import type { AlertStore } from '../../../ports/alert-store.ts'
import type { ServerStatus } from '../../../ports/alerting.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Notifier, StatefulAlertServer } from '../../../ports/notifier.ts'
import type { AlertingSetup, LogLevel } from '../deps.ts'
import { withCurrentTexts } from '../descriptions.ts'
import { Sleeper } from '../sleeper.ts'
import type { TransactionRunner } from '../transaction-runner.ts'

export type AlertResenderDeps = TrackedAlertsDeps & {
  readonly transactions: TransactionRunner
  readonly random: () => number
  readonly log: (level: LogLevel, sentence: string) => void
}

/** The resend state of one server. All times are monotonic except `unreachableSinceMs`. */
type ServerResendState = {
  isBusy: boolean
  dueMs: number
  failures: number
  missedCount: number
  unreachableSinceMs: number | undefined
}

/**
 * How often to check whether a server failed to accept a message. After a message is sent, the checks continue at this
 * interval for `MAX_RESPONSE_TIME_MS`, because the request may be in flight for that long.
 */
const CHECK_INTERVAL_MS = 5_000
const MAX_RESPONSE_TIME_MS = 90_000
/** The number of alerts per request. Prometheus' notifier uses 256 (`DefaultMaxBatchSize`). */
const ALERTS_PER_REQUEST = 200
/**
 * How often firing alerts are reloaded from the store, to pick up alerts that the other relay instance sent. The
 * interval must be short enough that this instance resends those alerts before Alertmanager expires them.
 */
const RELOAD_INTERVAL_MS = 4 * ALERT_RESEND_INTERVAL_MS

/**
 * Resends the current alerts to channels that would otherwise expire them, such as Alertmanager. Other channels are not
 * affected. Each server of the channel receives the alerts every minute, and immediately after it recovers. The servers
 * have separate schedules, so a slow or unreachable server does not delay the others.
 */
export class AlertResender {
  readonly #channel: string
  readonly #deps: AlertResenderDeps
  readonly #notifier: () => Notifier
  readonly #onServerRecovered: () => void
  readonly #trackedAlerts: TrackedAlerts
  readonly #sleeper: Sleeper
  readonly #serverStates = new WeakMap<StatefulAlertServer, ServerResendState>()
  readonly #stopping = new AbortController()
  #running: Promise<void> | undefined
  #lastSentMs = Number.NEGATIVE_INFINITY

  /** `onServerRecovered` is called when a failing server accepts alerts again. */
  constructor(channel: string, deps: AlertResenderDeps, notifier: () => Notifier, onServerRecovered: () => void) {
    this.#channel = channel
    this.#deps = deps
    this.#notifier = notifier
    this.#onServerRecovered = onServerRecovered
    this.#trackedAlerts = new TrackedAlerts(channel, deps)
    this.#sleeper = new Sleeper(deps.clock)
  }

  /**
   * Starts the resend loop if the channel requires periodic resends. Call this again whenever the channel's type may
   * have changed.
   */
  begin(): void {
    if (this.#running === undefined && this.#servers.length > 0 && !this.#stopping.signal.aborted)
      this.#running = this.#run()
    this.#sleeper.wake()
  }

  beforeSend(alerts: readonly MessageAlert[]): void {
    this.#lastSentMs = this.#deps.clock.now().monoMs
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
      const unreachableSinceMs = this.#serverStates.get(server)?.unreachableSinceMs
      const { name, trouble: error } = server
      return {
        name,
        error,
        unreachableSinceMs,
      }
    })
  }

  /** Stops the loop without waiting for requests in flight, which may be stuck on an unresponsive server. */
  async stop(): Promise<void> {
    this.#stopping.abort()
    this.#sleeper.wake()
    await this.#running
  }

  get #servers(): readonly StatefulAlertServer[] {
    return this.#notifier().servers ?? []
  }

  async #run(): Promise<void> {
    const { clock, transactions } = this.#deps
    const { signal } = this.#stopping
    const loadIncidents = (delivery: number) => {
      const result = transactions.run(({ rows }) =>
        rows.incidents([...new Set(rows.listDeliveryEvents(delivery).map(({ incident }) => incident))]),
      )
      return result.ok ? result.value : []
    }
    await this.#logErrors(() => this.#trackedAlerts.trackRecentlySent(loadIncidents, signal))
    let lastReloadMs = Number.NEGATIVE_INFINITY
    while (!signal.aborted) {
      this.#sleeper.arm()
      if (clock.now().monoMs - lastReloadMs >= RELOAD_INTERVAL_MS) {
        lastReloadMs = clock.now().monoMs
        await this.#logErrors(() => this.#trackedAlerts.trackStoredFiringAlerts(signal))
      }
      const dueMs = this.#servers.map((server) => this.#checkServer(server))
      const { monoMs } = clock.now()
      const isIdle = monoMs - this.#lastSentMs > MAX_RESPONSE_TIME_MS
      await this.#sleeper.sleep(
        isIdle
          ? Math.max(CHECK_INTERVAL_MS, Math.min(monoMs + ALERT_RESEND_INTERVAL_MS, ...dueMs) - monoMs)
          : CHECK_INTERVAL_MS,
      )
    }
  }

  /** Starts a resend to `server` if one is due. Returns the time by which the server must be checked again. */
  #checkServer(server: StatefulAlertServer): number {
    const { monoMs: nowMs, wallMs } = this.#deps.clock.now()
    const state = this.#serverStates.get(server) ?? {
      isBusy: false,
      dueMs: nowMs,
      failures: 0,
      missedCount: 0,
      unreachableSinceMs: undefined,
    }
    this.#serverStates.set(server, state)
    if (server.trouble !== undefined) this.#recordAvailability(server, state, wallMs)
    const isBehind = server.missed !== state.missedCount && state.failures === 0
    if (state.isBusy || (state.dueMs > nowMs && !isBehind)) return state.dueMs
    state.isBusy = true
    void this.#resendAll(server, state).finally(() => {
      state.isBusy = false
    })
    return state.dueMs
  }

  /** Resends all alerts to one server. */
  async #resendAll(server: StatefulAlertServer, state: ServerResendState): Promise<void> {
    const { clock, random } = this.#deps
    const startedMs = clock.now().monoMs
    const { missed } = server
    const wasUnavailable = state.failures > 0 || server.trouble !== undefined
    if (await this.#logErrors(() => this.#pushAll(server))) {
      state.missedCount = missed
      state.failures = 0
      state.dueMs = startedMs + Math.min(ALERT_RESEND_INTERVAL_MS, server.forgetsMs / 4)
      this.#recordAvailability(server, state, clock.now().wallMs)
      if (wasUnavailable) this.#onServerRecovered()
    } else {
      state.failures += 1
      state.dueMs = clock.now().monoMs + Math.min(ALERT_RESEND_INTERVAL_MS, retryBackoffMs(state.failures, random()))
    }
  }

  async #pushAll(server: StatefulAlertServer): Promise<boolean> {
    const resolvedRetentionMs = Math.max(RESOLVED_RETENTION_MS, server.forgetsMs)
    const { keys } = this.#trackedAlerts
    for (let offset = 0; offset < keys.length; offset += ALERTS_PER_REQUEST) {
      const alerts = this.#trackedAlerts.read(keys.slice(offset, offset + ALERTS_PER_REQUEST), resolvedRetentionMs)
      if (alerts.length > 0 && !(await this.#push(server, alerts))) return false
    }
    return server.trouble === undefined || this.#push(server, [])
  }

  /**
   * Sends a batch of alerts and reports whether the server is accepting alerts. A rejected batch is split, so that one
   * invalid alert does not block the others.
   */
  async #push(server: StatefulAlertServer, alerts: readonly NotifiedIncident[], isPlainText = false): Promise<boolean> {
    const { clock, setup } = this.#deps
    const delivery = { id: 0, createdMs: clock.now().wallMs, digest: false }
    const message = composeAlertMessage(
      delivery,
      alerts,
      { thread: 'states', delayNotice: undefined },
      setup().senderInfo,
    )
    const outcome = await server.send({ message, isPlainText }, this.#stopping.signal)
    if (outcome.ok) return true
    if (outcome.retryAdvice !== 'plain') return isPlainText && outcome.retryAdvice === 'never'
    if (alerts.length <= 1) return this.#push(server, alerts, true)
    const half = Math.ceil(alerts.length / 2)
    return (await this.#push(server, alerts.slice(0, half))) && this.#push(server, alerts.slice(half))
  }

  /**
   * Runs `task` and logs any error instead of rejecting. Tasks run in the background, where an unhandled rejection
   * would terminate the process.
   */
  async #logErrors<T>(task: () => Promise<T>): Promise<T | undefined> {
    try {
      return await task()
    } catch (error) {
      const details = error instanceof Error ? error.stack : String(error)
      this.#deps.log('error', `Internal error in alert processing (${this.#channel}): ${details}`)
      return undefined
    }
  }

  #recordAvailability({ name, trouble }: StatefulAlertServer, state: ServerResendState, wallMs: number): void {
    if ((trouble === undefined) === (state.unreachableSinceMs === undefined)) return
    state.unreachableSinceMs = trouble === undefined ? undefined : wallMs
    const { log } = this.#deps
    if (trouble === undefined) log('info', `${this.#channel}: ${name} is accepting alerts again and is up to date.`)
    else
      log(
        'warn',
        `${this.#channel}: ${name} is not accepting alerts: ${trouble.sentence}. All alerts will be sent again when it is back.`,
      )
  }
}

type TrackedAlertsDeps = {
  readonly clock: Clock
  readonly store: AlertStore
  readonly setup: () => AlertingSetup
}

/**
 * An alert that is being resent. `expiresAtMs` is the time at which a one-off alert expires, and `resolvedAtMs` is the
 * time at which the resender first noticed that the alert was resolved. Both use the monotonic clock.
 */
type TrackedAlert = { readonly incident: number; readonly expiresAtMs?: number; readonly resolvedAtMs?: number }

const PAGE_SIZE = 100
const MAX_DELIVERIES = 100
const COMPLETED_STATES: readonly Delivery['state'][] = ['delivered', 'merged', 'dropped']

/**
 * Tracks which alerts must be resent to a stateful channel such as Alertmanager, and for how long.
 *
 * An alert's content is read from the store each time the alert is sent, so even ten thousand alerts use little memory.
 * The reads use no transaction, so they still work if the disk is full. If they failed, the channel would expire alerts
 * that are still firing.
 */
class TrackedAlerts {
  readonly #channel: string
  readonly #deps: TrackedAlertsDeps
  /** The tracked alerts, keyed by fingerprint as in Alertmanager. One-off alerts are keyed by incident ID instead. */
  readonly #alerts = new Map<string, TrackedAlert>()

  constructor(channel: string, deps: TrackedAlertsDeps) {
    this.#channel = channel
    this.#deps = deps
  }

  /** The keys of all alerts, in sending order. */
  get keys(): readonly string[] {
    return [...this.#alerts.keys()]
  }

  /**
   * Stops tracking earlier occurrences of the alerts that are about to be sent. Otherwise the resolution of an earlier
   * occurrence could be resent after the new firing alert.
   */
  replace(alerts: readonly MessageAlert[]): void {
    for (const { fingerprint, incident, state } of alerts) {
      if (state?.isMoment !== true && this.#isNewer(fingerprint, incident)) this.#alerts.delete(fingerprint)
    }
  }

  /** Records alerts that the channel has accepted. */
  add(alerts: readonly MessageAlert[]): void {
    const nowMs = this.#nowMs()
    for (const { fingerprint, incident, state } of alerts) {
      if (state?.isMoment === true) this.#alerts.set(`#${incident}`, { incident, expiresAtMs: nowMs + state.forMs })
      else if (this.#isNewer(fingerprint, incident)) this.#alerts.set(fingerprint, { incident })
    }
  }

  /**
   * Returns the current state of the alerts in `keys`, with firing alerts first. The order matters for a server that
   * has lost its state. If a resolved alert arrived first, the server would not know that other alerts in the group are
   * still firing.
   */
  read(keys: readonly string[], resolvedRetentionMs: number): readonly NotifiedIncident[] {
    const alerts = keys.flatMap((key) => this.#read(key, resolvedRetentionMs))
    return alerts.sort((a, b) => Number(a.incident.status !== 'firing') - Number(b.incident.status !== 'firing'))
  }

  /**
   * Starts tracking the stored firing alerts that were sent to this channel. This runs at startup and then
   * periodically, because alerts may also be sent by the other relay instance or directly from memory.
   */
  async trackStoredFiringAlerts(signal: AbortSignal): Promise<void> {
    const { store } = this.#deps
    let beforeId = Number.MAX_SAFE_INTEGER
    while (!signal.aborted) {
      const page = store.listIncidents({ status: 'firing', limit: PAGE_SIZE, beforeId })
      for (const incident of page) {
        const { fingerprint, id } = incident
        if (this.#isNewer(fingerprint, id) && this.#belongsOnChannel(incident))
          this.#alerts.set(fingerprint, { incident: id })
      }
      const last = page.at(-1)
      if (last === undefined || page.length < PAGE_SIZE) return
      beforeId = last.id
      await setImmediate()
    }
  }

  /**
   * Starts tracking the alerts that the previous process sent recently, including those that have since been resolved.
   * `loadIncidents` returns the incidents of a delivery.
   */
  async trackRecentlySent(
    loadIncidents: (delivery: number) => readonly Incident[],
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, store } = this.#deps
    const { wallMs, monoMs } = clock.now()
    let beforeId = Number.MAX_SAFE_INTEGER
    while (!signal.aborted) {
      const page = store.listDeliveries({ channel: this.#channel, states: ['delivered'], limit: PAGE_SIZE, beforeId })
      for (const { id, deliveredMs = 0 } of page) {
        const ageMs = wallMs - deliveredMs
        if (ageMs > ONE_TIME_ALERT_MS + RESOLVED_RETENTION_MS) return
        for (const incident of loadIncidents(id)) this.#addRecent(incident, monoMs + ONE_TIME_ALERT_MS - ageMs)
      }
      const last = page.at(-1)
      if (last === undefined || page.length < PAGE_SIZE) return
      beforeId = last.id
      await setImmediate()
    }
  }

  /** Reports whether `incident` is newer than the incident that is tracked for `fingerprint`, or none is tracked. */
  #isNewer(fingerprint: string, incident: number): boolean {
    return (this.#alerts.get(fingerprint)?.incident ?? 0) < incident
  }

  #addRecent({ id, status, fingerprint, updatedMs }: Incident, expiresAtMs: number): void {
    if (status === 'notice') this.#alerts.set(`#${id}`, { incident: id, expiresAtMs })
    // Skip an alert that was resolved before its first delivery. It was sent as a one-off alert, which expires by
    // itself.
    else if (
      status === 'resolved' &&
      this.#listDeliveries(id).every(({ deliveredMs = updatedMs }) => deliveredMs >= updatedMs)
    )
      return
    else if (this.#isNewer(fingerprint, id)) this.#alerts.set(fingerprint, { incident: id })
  }

  #read(key: string, resolvedRetentionMs: number): readonly NotifiedIncident[] {
    const tracked = this.#alerts.get(key)
    if (tracked === undefined) return []
    const stored = this.#deps.store.listIncidents({ limit: 1, beforeId: tracked.incident + 1 })
    const [incident] = withCurrentTexts(this.#deps.setup(), stored)
    // If the incident could not be read, skip the alert but keep tracking it, because it may still be firing.
    if (incident?.id !== tracked.incident) return []
    const nowMs = this.#nowMs()
    const { expiresAtMs, resolvedAtMs = nowMs } = tracked
    const hasEnded = expiresAtMs === undefined ? incident.status !== 'firing' : expiresAtMs <= nowMs
    const endMs = expiresAtMs ?? resolvedAtMs
    if (!isResentPeriodically(incident) || (hasEnded && nowMs - endMs > resolvedRetentionMs)) {
      this.#alerts.delete(key)
      return []
    }
    if (hasEnded && expiresAtMs === undefined) this.#alerts.set(key, { ...tracked, resolvedAtMs })
    const state = expiresAtMs === undefined ? undefined : { isMoment: true, forMs: expiresAtMs - nowMs }
    const event = incident.status
    return [{ incident: withRoutingLabels(incident), event, timeline: [], inhibitedCount: 0, state }]
  }

  /**
   * Reports whether an incident should be resent to this channel. A new or renamed channel has no deliveries for older
   * incidents. Such an incident is resent if the channel is in the first step of the incident's escalation chain.
   */
  #belongsOnChannel(incident: Incident): boolean {
    if (!isResentPeriodically(incident)) return false
    const deliveries = this.#listDeliveries(incident.id)
    if (deliveries.length > 0) return deliveries.some(({ state }) => COMPLETED_STATES.includes(state))
    if (!incident.told || incident.muted !== undefined) return false
    const { routing, receiver } = this.#deps.setup()
    return selectReceivers(routing, incident).some((name) => receiver(name)?.chain[0]?.includes(this.#channel))
  }

  #listDeliveries(incident: number): readonly Delivery[] {
    return this.#deps.store.listDeliveries({ incident, channel: this.#channel, limit: MAX_DELIVERIES })
  }

  #nowMs(): number {
    return this.#deps.clock.now().monoMs
  }
}
