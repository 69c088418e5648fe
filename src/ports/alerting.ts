import type { AlertUpdate, Delivery, InboxItem, Incident, Silence, TimelineEntry } from '../core/alert-catalog/types.ts'
import type { ProblemRecord } from '../core/problems/grouping/record.ts'
import type { ProblemMemory } from '../core/problems/grouping/types.ts'
import type { ProblemSilencePlan } from '../core/problems/silences.ts'
import type { Risk } from '../core/risk-catalog/risk.ts'
import type { ChannelQueue, DeliveryQuery, IncidentQuery } from './alert-store.ts'
import type { CommitOutcome } from './journal.ts'
import type { EventDeliveryState } from './relay-peer.ts'

export type AlertingResponse = { readonly ok: boolean; readonly code: string; readonly sentence: string }

export type IncidentDetail = {
  readonly incident: Incident
  readonly timeline: readonly TimelineEntry[]
  readonly deliveries: readonly Delivery[]
  readonly inhibitedCount: number
}

export type SilenceRequest = {
  readonly matchers: readonly string[]
  readonly forMs: number
  readonly by: string
  readonly comment: string
}

export type ProblemSilenceRequest = Omit<SilenceRequest, 'matchers'>

/** With `ring`, the channels that reach a phone get a test that is as loud as a critical alert. */
export type ChannelTestOptions = { readonly ring?: boolean }

/** The result of sending a scheduled or manual test message through one channel. */
export type ChannelTestResult = {
  readonly channel: string
  readonly ok: boolean
  /**
   * How delivery was verified:
   * - `accepted`: the service accepted the message.
   * - `read-back`: the message was found in the channel.
   * - `returned`: Alertmanager sent the message back to the watchdog's webhook.
   */
  readonly proof?: 'accepted' | 'read-back' | 'returned'
  readonly latencyMs?: number
  readonly sentence: string
  /** Set only if the channel has accepted a test ring. */
  readonly ring?: { readonly advice: string }
}

export type DrillReport = {
  readonly startedMs: number
  readonly ok: boolean
  readonly legs: readonly ChannelTestResult[]
}

/**
 * The status of one of a channel's servers. Some channels, such as Alertmanager, send every alert to several servers.
 * `unreachableSinceMs` is a wall clock time.
 */
export type ServerStatus = {
  readonly name: string
  readonly unreachableSinceMs?: number
  readonly error?: { readonly code: string; readonly sentence: string }
}

export type ChannelStatus = ChannelQueue & {
  readonly type: string
  readonly local: boolean
  readonly lastDeliveredMs?: number
  readonly failingSinceMs?: number
  readonly lastError?: { readonly code: string; readonly sentence: string }
  readonly delivered: number
  readonly failures: Readonly<Record<string, number>>
  readonly servers?: readonly ServerStatus[]
  /** Why the presses of the channel's buttons cannot be read. */
  readonly buttonFailure?: string
}

/**
 * The placeholder type of a channel that was removed from the configuration. Such a channel is still shown while it has
 * queued messages or dead letters.
 */
export const REMOVED_CHANNEL_TYPE = 'gone'

/** Returns only the channels that are in the current configuration. */
export function configuredChannels({ channels }: Pick<AlertingStatus, 'channels'>): readonly ChannelStatus[] {
  return channels.filter(({ type }) => type !== REMOVED_CHANNEL_TYPE)
}

export type IncomingHeartbeatStatus = {
  readonly name: string
  readonly lastMs?: number
  readonly periodMs?: number
  readonly dueMs?: number
  readonly state: 'waiting' | 'well' | 'ill' | 'missing'
  readonly sentence: string
}

export type OutgoingHeartbeatStatus = {
  readonly name: string
  readonly type: string
  readonly lastSentAtMs?: number
  readonly lastOk?: boolean
  readonly sentence?: string
}

export type AlertingStatus = {
  readonly channels: readonly ChannelStatus[]
  readonly inbox: number
  readonly firing: Readonly<Record<string, number>>
  readonly ignored?: number
  readonly drill?: DrillReport
  /** The start time of the last delivery test that succeeded on every channel. */
  readonly lastSuccessfulDrillAtMs?: number
  readonly drillDueAtMs?: number
  readonly heartbeatsOut: readonly OutgoingHeartbeatStatus[]
  readonly heartbeatsIn: readonly IncomingHeartbeatStatus[]
  readonly hookRequestCounts: Readonly<Record<string, Readonly<Record<string, number>>>>
}

export type IncomingHeartbeat = {
  readonly isHealthy: boolean
  readonly reasons: readonly string[]
  readonly sender?: string
}

/**
 * The alerting operations that are available to the API, the command line and the web page. Expected failures are
 * returned, not thrown.
 */
export interface Alerting {
  status(): AlertingStatus
  list(query: IncidentQuery): readonly Incident[]
  recallProblems?(): ProblemMemory
  /** Returns the stored problems that an incident has been part of, oldest first, with it and their other incidents. */
  getProblems?(id: number): {
    readonly records: readonly ProblemRecord[]
    readonly incidents: readonly Incident[]
    /** The timeline's entry about the newest post that any of them has had. */
    readonly newestPost?: TimelineEntry
  }
  /** Returns the problems that have lasted beyond `sinceMs`, with their incidents and the latest others, unless the store fails. */
  getProblemsSince?(
    sinceMs: number,
  ): { readonly records: readonly ProblemRecord[]; readonly incidents: readonly Incident[] } | undefined
  getIncident(id: number): IncidentDetail | undefined
  deliveries(query: DeliveryQuery): readonly Delivery[]
  /** Lists the alerts that `acknowledge` and `unacknowledge` reach, beginning with `id`. It is empty if that is unknown. */
  listReach(id: number): readonly Incident[]
  acknowledge(id: number, by: string, comment: string): AlertingResponse
  unacknowledge(id: number, by: string): AlertingResponse
  silences(): readonly Silence[]
  /** Reports whether the routes lead such an alert to a channel. */
  hasChannelFor?(alert: Pick<Incident, 'labels' | 'severity'>): boolean
  createSilence(request: SilenceRequest): AlertingResponse & { readonly id?: number }
  /** Says what `silenceProblem` would cover. Returns undefined if the alert is in no listed problem. */
  planSilence(alertId: number): ProblemSilencePlan | undefined
  silenceProblem(alertId: number, request: ProblemSilenceRequest): AlertingResponse & { readonly id?: number }
  ignore(alertId: number, by: string, comment: string): AlertingResponse & { readonly id?: number }
  acceptRisk(
    id: string,
    risks: readonly Risk[],
    by: string,
    comment: string,
  ): AlertingResponse & { readonly id?: number }
  endSilence(id: number, by: string): AlertingResponse
  /** Requeues dead letters. `filter` selects them by ID or by channel, and an empty filter selects all of them. */
  replay(filter: { readonly ids?: readonly number[]; readonly channel?: string }, by: string): AlertingResponse
  /** Sends a test message through one channel or all of them, and resolves once every channel has a result. */
  test(channel: string | undefined, options?: ChannelTestOptions): Promise<readonly ChannelTestResult[]>
  drill(channel: string | undefined): Promise<DrillReport>
  /** Stores alerts that arrived through a webhook. Resolves after the commit. */
  accept(incoming: readonly InboxItem[]): Promise<CommitOutcome>
  /** Records an incoming heartbeat. The code is `unknown` if no heartbeat with this name is expected. */
  receiveHeartbeat(name: string, heartbeat: IncomingHeartbeat): Promise<AlertingResponse>
  /**
   * Returns the delivery states of the alert events with these keys. A second watchdog instance may relay the same
   * alerts. That instance uses the states to find out which events have already been delivered.
   */
  getEventDeliveryStates(keys: readonly string[]): Readonly<Record<string, EventDeliveryState>>
  /**
   * Counts a webhook response for the metrics. The result is `accepted`, `unauthorized`, `invalid`, `too-large` or
   * `unavailable`.
   */
  countWebhookResult(hook: string, result: string): void
}

/**
 * The configuration that the webhook handlers need. `check` compares tokens in constant time and never exposes them.
 */
export type WebhookAuth = {
  /** Verifies a webhook token. Undefined if webhooks are not configured. */
  readonly check?: (authorization: string | undefined, query: string | undefined) => boolean
  readonly checkRelay?: (authorization: string | undefined) => boolean
  /** Verifies the token for an incoming heartbeat. It applies to heartbeats that have their own token configured. */
  readonly checkHeartbeat?: (name: string, authorization: string | undefined, query: string | undefined) => boolean
  readonly maxBodyBytes: number
}

/**
 * Monitors incoming heartbeats. Raises an alert when a heartbeat is missing, reports a failure or recovers. These
 * alerts are stored through `Alerting.accept`, like any other alert.
 */
export interface HeartbeatReceiver {
  /** Records a heartbeat. Returns undefined if no heartbeat with this name is expected. */
  recordHeartbeat(name: string, heartbeat: IncomingHeartbeat, atWallMs: number): AlertingResponse | undefined
  /**
   * Reports whether the alert serves as a heartbeat, as Alertmanager's `Watchdog` alert does. If so, the heartbeat is
   * recorded and the alert is not forwarded.
   */
  consumeHeartbeatAlert(update: AlertUpdate, atWallMs: number): boolean
  status(): readonly IncomingHeartbeatStatus[]
}

/**
 * The health status that the watchdog reports about itself. If it is unhealthy, `reasons` explains why. The reasons
 * never contain secrets.
 */
export type ReportedHealth = { readonly isHealthy: boolean; readonly reasons: readonly string[] }
