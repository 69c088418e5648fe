import { hostname } from 'node:os'
import type { AlertingConfiguration } from '../../config/alerting.ts'
import { toAlertPolicy } from '../../config/alerting.ts'
import type { InboxItem } from '../../core/alert-catalog/types.ts'
import { evaluateHealth, type HealthResult } from '../../core/alerts/heartbeats/proof.ts'
import type { Input, State } from '../../core/state/types.ts'
import { AlertPath } from '../../engine/alerting/alert-path.ts'
import { HeartbeatMonitor } from '../../engine/alerting/heartbeats/heartbeats-in.ts'
import { HeartbeatScheduler, type OutgoingHeartbeat } from '../../engine/alerting/heartbeats/heartbeats-out.ts'
import type { AlertObservation, AlertPathParts, DrillSettings, LogLevel } from '../../engine/alerting/parts.ts'
import type { AlertStore } from '../../ports/alert-store.ts'
import type { WebhookAuth } from '../../ports/alerting.ts'
import type { Clock } from '../../ports/clock.ts'
import type { RelayPeer } from '../../ports/relay-peer.ts'
import { lookUpDriver, REGISTRIES } from '../registry.ts'
import { type Channels, createChannels } from './create-channels.ts'
import { healthFacts } from './health-facts.ts'
import { createWebhookAuth } from './hook-gate.ts'
import { localTimeZone, minuteOfDay } from './local-time.ts'
import { deadLettersClearedInput, observationToInput } from './observed.ts'

export type AlertServiceParts = {
  readonly clock: Clock
  readonly store: AlertStore
  readonly configuration: AlertingConfiguration
  readonly senders: AlertSenders
  /** The base URL of the status page, which notifications link to. */
  readonly pageUrl?: string
  readonly reminds?: AlertPathParts['reminds']
  readonly site?: AlertPathParts['site']
  /** Sends an input to the core state machine. */
  readonly feed: (input: Input) => void
  readonly state: () => State
  readonly health: () => { readonly lostRounds: number; readonly storeOk: boolean }
  readonly log: (level: LogLevel, sentence: string) => void
}

/** The clients that send alerts and heartbeats. */
export type AlertSenders = {
  readonly channels: Channels
  readonly heartbeats: readonly OutgoingHeartbeat[]
  readonly peer: RelayPeer | undefined
}

/** Imports and creates the configured channels, heartbeat senders and relay client, without sending anything. */
export async function loadSenders(configuration: AlertingConfiguration, pace: number): Promise<AlertSenders> {
  const { relay } = configuration
  const [channels, heartbeats, peer] = await Promise.all([
    createChannels(configuration.channels, pace),
    Promise.all(configuration.heartbeats.map(createHeartbeat)),
    relay && import('../../clients/relay/relay-peer.ts').then(({ relayPeer }) => relayPeer(relay)),
  ])
  return { channels, heartbeats, peer }
}

/**
 * The interval at which undeliverable notifications are counted, so that the alert about them resolves once they are
 * gone.
 */
const DEAD_LETTER_CHECK_MS = 60_000

/** Sets up alert delivery and heartbeats from the configuration, and updates them on each reload. */
export class AlertService {
  readonly path: AlertPath
  readonly #parts: AlertServiceParts
  readonly #incomingHeartbeats: HeartbeatMonitor
  readonly #outgoingHeartbeats: HeartbeatScheduler
  readonly #channelsWithDeadLetters = new Set<string>()
  #configuration: AlertingConfiguration
  #webhookAuth: WebhookAuth
  #drillsEnabledAtMs: number
  #deadLetterTimer: NodeJS.Timeout | undefined

  constructor(parts: AlertServiceParts) {
    const { clock, store, configuration, senders, log } = parts
    this.#parts = parts
    this.#configuration = configuration
    this.#webhookAuth = createWebhookAuth(configuration)
    this.#drillsEnabledAtMs = clock.now().wallMs
    this.#incomingHeartbeats = new HeartbeatMonitor({
      clock,
      store,
      expectations: expectedHeartbeatsOf(configuration),
      emit: (updates) => this.path.accept(updates),
    })
    this.#outgoingHeartbeats = new HeartbeatScheduler({
      clock,
      senders: senders.heartbeats,
      prove: () => this.proof(),
      name: senderNameOf(configuration),
      onFailing: (name, failure) => {
        if (failure === undefined) log('info', `The heartbeat ${name} is being delivered again.`)
        else log('warn', `The heartbeat ${name} cannot be sent: ${failure.sentence}`)
      },
    })
    this.path = new AlertPath({
      clock,
      store,
      random: Math.random,
      reminds: parts.reminds,
      site: parts.site,
      minuteOfDay,
      heartbeatsIn: this.#incomingHeartbeats,
      heartbeatsOut: () => this.#outgoingHeartbeats.status(),
      onObserved: (observation) => this.#handleObservation(observation),
      log,
      ...alertDeliverySettings(configuration, senders, parts.pageUrl),
    })
  }

  start(): void {
    this.path.start()
    this.#incomingHeartbeats.start()
    this.#outgoingHeartbeats.start()
    this.#deadLetterTimer = setInterval(() => this.#checkDeadLetters(), DEAD_LETTER_CHECK_MS)
  }

  async stop(signal: AbortSignal): Promise<void> {
    clearInterval(this.#deadLetterTimer)
    await Promise.all([this.#incomingHeartbeats.close(), this.#outgoingHeartbeats.close()])
    await this.path.stop(signal)
  }

  reconfigure(configuration: AlertingConfiguration, senders: AlertSenders, pageUrl?: string): void {
    if (drillSettingsOf(this.#configuration) === undefined) this.#drillsEnabledAtMs = this.#parts.clock.now().wallMs
    this.#configuration = configuration
    this.#webhookAuth = createWebhookAuth(configuration)
    this.path.reconfigure(alertDeliverySettings(configuration, senders, pageUrl))
    this.#incomingHeartbeats.reconfigure(expectedHeartbeatsOf(configuration))
    this.#outgoingHeartbeats.reconfigure(senders.heartbeats)
  }

  gate(): WebhookAuth {
    return this.#webhookAuth
  }

  /**
   * Handles the alerts that the core state machine raised. If they could not be saved to the database, they are sent
   * directly.
   */
  take(incoming: readonly InboxItem[], committed: boolean): void {
    if (committed) this.path.wake()
    else this.path.notifyDirectly(incoming)
  }

  healthMayHaveChanged(): void {
    this.#outgoingHeartbeats.healthMayHaveChanged()
  }

  proof(): HealthResult {
    const { clock, store, state, health } = this.#parts
    const now = clock.now()
    const facts = healthFacts({
      state: state(),
      now,
      ...health(),
      status: this.path.status(),
      waiting: store.oldestWaiting(),
      drillEveryMs: drillSettingsOf(this.#configuration)?.everyMs ?? 0,
      drillsSinceMs: this.#drillsEnabledAtMs,
    })
    return evaluateHealth(facts, now.monoMs)
  }

  #handleObservation(observation: AlertObservation): void {
    const { feed, log } = this.#parts
    const input = observationToInput(observation)
    if (input === undefined) log('error', observation.sentence)
    else feed(input)
    if (observation.code === 'dead-letter') this.#channelsWithDeadLetters.add(observation.channel ?? '')
    this.healthMayHaveChanged()
  }

  /**
   * Resolves the alert about undeliverable notifications for each channel that no longer has any. Notifications left
   * over from before a restart are tracked too, but do not raise the alert again.
   */
  #checkDeadLetters(): void {
    for (const { channel, dead } of this.path.status().channels) {
      if (dead > 0) this.#channelsWithDeadLetters.add(channel)
      else if (this.#channelsWithDeadLetters.delete(channel)) this.#parts.feed(deadLettersClearedInput(channel))
    }
  }
}

/** Returns the alert delivery settings that can change on a reload. */
function alertDeliverySettings(
  configuration: AlertingConfiguration,
  { channels, peer }: AlertSenders,
  pageUrl: string | undefined,
) {
  const { notifiers, policies } = channels
  return {
    policy: { ...toAlertPolicy(configuration, policies), pageUrl },
    channels: notifiers,
    sender: senderNameOf(configuration),
    timeZone: localTimeZone(),
    drill: drillSettingsOf(configuration),
    peer,
  }
}

function senderNameOf({ alerts }: AlertingConfiguration): string {
  return alerts.sender ?? hostname()
}

/** Returns the drill settings, or undefined if drills are disabled or no channel is configured. */
function drillSettingsOf({ alerts, channels }: AlertingConfiguration): DrillSettings | undefined {
  return alerts.drill.everyMs === 0 || channels.length === 0 ? undefined : alerts.drill
}

async function createHeartbeat(heartbeat: AlertingConfiguration['heartbeats'][number]): Promise<OutgoingHeartbeat> {
  const { name, type, everyMs, settings } = heartbeat
  const driver = lookUpDriver(REGISTRIES.heartbeats, type)
  const { callsAPeriod = 1, maxPerMinute } = driver
  return { sender: await driver.create(name, settings), everyMs: everyMs / callsAPeriod, maxPerMinute }
}

function expectedHeartbeatsOf({ expectations }: AlertingConfiguration) {
  return expectations.map(({ name, everyMs, graceMs, alert }) => ({
    name,
    everyMs,
    graceMs,
    alertMatchers: alert,
  }))
}
