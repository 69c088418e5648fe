import { hostname } from 'node:os'
import type { AlertingConfiguration } from '../../config/alerting.ts'
import { toAlertPolicy } from '../../config/alerting.ts'
import type { InboxItem } from '../../core/alert-catalog/types.ts'
import { evaluateHealth, type HealthResult } from '../../core/alerts/heartbeats/health-checks.ts'
import { getRingMode } from '../../core/problems/posting/ring-modes.ts'
import { countNetworkFaults } from '../../core/queries/network-faults.ts'
import type { Input, State } from '../../core/state/types.ts'
import { AlertPath } from '../../engine/alerting/alert-path.ts'
import type { AlertingObservation, AlertPathDeps, DrillSettings, LogLevel } from '../../engine/alerting/deps.ts'
import { HeartbeatMonitor } from '../../engine/alerting/heartbeats/heartbeats-in.ts'
import { HeartbeatScheduler, type OutgoingHeartbeat } from '../../engine/alerting/heartbeats/heartbeats-out.ts'
import type { AlertStore } from '../../ports/alert-store.ts'
import type { WebhookAuth } from '../../ports/alerting.ts'
import type { Clock } from '../../ports/clock.ts'
import type { RelayPeer } from '../../ports/relay-peer.ts'
import { lookUpDriver, REGISTRIES } from '../registry.ts'
import { withRecording } from '../support/record-messages.ts'
import type { Recorder } from '../support/recorder.ts'
import { type Channels, createChannels } from './create-channels.ts'
import { collectHealthFacts } from './health-facts.ts'
import { localTimeZone, minuteOfDay } from './local-time.ts'
import { buildDeadLettersResolvedInput, toStateMachineInput } from './observations.ts'
import { createWebhookAuth } from './webhook-auth.ts'

export type AlertServiceDeps = {
  readonly clock: Clock
  readonly store: AlertStore
  readonly configuration: AlertingConfiguration
  readonly senders: AlertSenders
  /** Receives the messages that are sent, for support files. */
  readonly recorder?: Recorder
  /** The base URL of the status page, which notifications link to. */
  readonly pageUrl?: string
  readonly shouldRemind?: AlertPathDeps['shouldRemind']
  readonly site?: AlertPathDeps['site']
  readonly isLeader?: AlertPathDeps['isLeader']
  readonly remedies?: AlertPathDeps['remedies']
  readonly lacksAddress?: AlertPathDeps['lacksAddress']
  readonly onTestRing?: AlertPathDeps['onTestRing']
  /** Sends an input to the core state machine. */
  readonly dispatch: (input: Input) => void
  readonly state: () => State
  readonly health: () => { readonly missedProbeRounds: number; readonly storeOk: boolean }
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
    relay && import('../../clients/relay/relay-peer.ts').then(({ createRelayPeer }) => createRelayPeer(relay)),
  ])
  return { channels, heartbeats, peer }
}

/**
 * How often to check for undeliverable notifications (dead letters). The check resolves the WatchdogDeadLetters alert
 * for channels that no longer have any.
 */
const DEAD_LETTER_CHECK_MS = 60_000

/** Sets up alert delivery and heartbeats from the configuration, and updates them on each reload. */
export class AlertService {
  readonly path: AlertPath
  readonly #deps: AlertServiceDeps
  readonly #incomingHeartbeats: HeartbeatMonitor
  readonly #outgoingHeartbeats: HeartbeatScheduler
  readonly #channelsWithDeadLetters = new Set<string>()
  #configuration: AlertingConfiguration
  #webhookAuth: WebhookAuth
  #drillsEnabledAtMs: number
  #deadLetterTimer: NodeJS.Timeout | undefined

  constructor(deps: AlertServiceDeps) {
    const { clock, store, configuration, senders, log } = deps
    this.#deps = deps
    this.#configuration = configuration
    this.#webhookAuth = createWebhookAuth(configuration)
    this.#drillsEnabledAtMs = clock.now().wallMs
    this.#incomingHeartbeats = new HeartbeatMonitor({
      clock,
      store,
      expectations: listExpectedHeartbeats(configuration),
      emit: (updates) => this.path.accept(updates),
    })
    this.#outgoingHeartbeats = new HeartbeatScheduler({
      clock,
      senders: senders.heartbeats,
      checkHealth: () => this.checkHealth(),
      countNetworkFaults: () => countNetworkFaults(deps.state()),
      name: getSenderName(configuration),
      onFailureChange: (name, failure) => {
        if (failure === undefined) log('info', `Heartbeat ${name} is working again.`)
        else log('warn', `Could not send heartbeat ${name}: ${failure.sentence}`)
      },
    })
    this.path = new AlertPath({
      clock,
      store,
      random: Math.random,
      shouldRemind: deps.shouldRemind,
      site: deps.site,
      isLeader: deps.isLeader,
      remedies: deps.remedies,
      lacksAddress: deps.lacksAddress,
      onTestRing: deps.onTestRing,
      minuteOfDay,
      heartbeatsIn: this.#incomingHeartbeats,
      heartbeatsOut: () => this.#outgoingHeartbeats.status(),
      onOrder: (sentence, subject) => deps.dispatch({ kind: 'noted', code: 'alert-order', sentence, ...subject }),
      onObservation: (observation) => this.#handleObservation(observation),
      log,
      ...buildDeliverySettings(configuration, this.#withRecording(senders), deps.pageUrl),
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
    if (getDrillSettings(this.#configuration) === undefined) this.#drillsEnabledAtMs = this.#deps.clock.now().wallMs
    this.#configuration = configuration
    this.#webhookAuth = createWebhookAuth(configuration)
    this.path.reconfigure(buildDeliverySettings(configuration, this.#withRecording(senders), pageUrl))
    this.#incomingHeartbeats.reconfigure(listExpectedHeartbeats(configuration))
    this.#outgoingHeartbeats.reconfigure(senders.heartbeats)
  }

  #withRecording(senders: AlertSenders): AlertSenders {
    const { recorder, clock } = this.#deps
    if (recorder === undefined) return senders
    const notifiers = senders.channels.notifiers.map((notifier) => withRecording(notifier, recorder, clock))
    return { ...senders, channels: { ...senders.channels, notifiers } }
  }

  getWebhookAuth(): WebhookAuth {
    return this.#webhookAuth
  }

  /**
   * Delivers the alerts that the core state machine raised. If they could not be saved to the database (`committed` is
   * false), they bypass the delivery queue and are sent directly.
   */
  handleCoreAlerts(incoming: readonly InboxItem[], committed: boolean): void {
    if (committed) this.path.wake()
    else this.path.notifyDirectly(incoming)
  }

  scheduleHealthCheck(): void {
    this.#outgoingHeartbeats.scheduleHealthCheck()
  }

  checkHealth(): HealthResult {
    const { clock, store, state, health } = this.#deps
    const now = clock.now()
    const facts = collectHealthFacts({
      state: state(),
      now,
      ...health(),
      status: this.path.status(),
      oldestPendingTimes: store.oldestPendingTimes(),
      drillIntervalMs: getDrillSettings(this.#configuration)?.everyMs ?? 0,
      drillsEnabledAtMs: this.#drillsEnabledAtMs,
    })
    // The service behind a heartbeat would wake the owner for a plug that costs only protection.
    const { weighsStakes } = getRingMode(this.path.policy)
    return evaluateHealth(weighsStakes ? { ...facts, devices: [] } : facts, now.monoMs)
  }

  #handleObservation(observation: AlertingObservation): void {
    const { dispatch, log } = this.#deps
    const input = toStateMachineInput(observation)
    if (input === undefined) log('error', observation.sentence)
    else dispatch(input)
    if (observation.code === 'dead-letter') this.#channelsWithDeadLetters.add(observation.channel ?? '')
    this.scheduleHealthCheck()
  }

  /**
   * Resolves the WatchdogDeadLetters alert for each channel that no longer has undeliverable notifications (dead
   * letters). This also works for alerts that fired before a restart. This method never fires the alert.
   */
  #checkDeadLetters(): void {
    for (const { channel, dead } of this.path.status().channels) {
      if (dead > 0) this.#channelsWithDeadLetters.add(channel)
      else if (this.#channelsWithDeadLetters.delete(channel))
        this.#deps.dispatch(buildDeadLettersResolvedInput(channel))
    }
  }
}

/** Returns the alert delivery settings that can change on a reload. */
function buildDeliverySettings(
  configuration: AlertingConfiguration,
  { channels, peer }: AlertSenders,
  pageUrl: string | undefined,
) {
  const { notifiers, policies } = channels
  return {
    policy: { ...toAlertPolicy(configuration, policies), pageUrl },
    channels: notifiers,
    sender: getSenderName(configuration),
    timeZone: localTimeZone(),
    drill: getDrillSettings(configuration),
    peer,
  }
}

function getSenderName({ alerts }: AlertingConfiguration): string {
  return alerts.sender ?? hostname()
}

/** Returns the settings for alert delivery drills, or undefined if drills are disabled or no channel is configured. */
function getDrillSettings({ alerts, channels }: AlertingConfiguration): DrillSettings | undefined {
  return alerts.drill.everyMs === 0 || channels.length === 0 ? undefined : alerts.drill
}

async function createHeartbeat(heartbeat: AlertingConfiguration['heartbeats'][number]): Promise<OutgoingHeartbeat> {
  const { name, type, everyMs, settings } = heartbeat
  const driver = lookUpDriver(REGISTRIES.heartbeats, type)
  const { heartbeatsPerPeriod = 1, maxPerMinute } = driver
  return { sender: await driver.create(name, settings), intervalMs: everyMs / heartbeatsPerPeriod, maxPerMinute }
}

function listExpectedHeartbeats({ expectations }: AlertingConfiguration) {
  return expectations.map(({ name, everyMs: intervalMs, graceMs, alert }) => ({
    name,
    intervalMs,
    graceMs,
    alertMatchers: alert,
  }))
}
