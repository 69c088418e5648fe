import type { ImageCheck } from '../core/images/types.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { Risk } from '../core/risk-catalog/risk.ts'
import type { ProbeOutcome, Verdict } from '../core/state/features/evidence.ts'
import type { Event, OperatorRequest, State } from '../core/state/types.ts'
import type { Instant } from '../core/time.ts'
import type { WhatIfResult } from '../core/what-if/types.ts'
import type { WeeklyReport } from '../core/what-if/weekly-report.ts'
import type { Alerting, ReportedHealth } from './alerting.ts'
import type { ApplicationChoices } from './applications.ts'
import type { CheckDataProvider } from './check-source.ts'
import type { ClusterWatch } from './cluster.ts'
import type { GuestOrders } from './guest-orders.ts'
import type { GuestWatchdogs } from './guest-watchdog.ts'
import type { HostArchiveSource } from './host-archive.ts'
import type { NodeWatchdogs } from './node-watchdog.ts'
import type { PairControl } from './pair.ts'
import type { Patching, PatchRuns } from './patching.ts'
import type { RebootListResult } from './reboots.ts'
import type { OrderResponse, UpdatesControl } from './updates.ts'
import type { UpsControl } from './ups.ts'

/** The interface through which the HTTP API, the command line and the web UI access the running watchdog. */
export interface Daemon {
  readonly info: DaemonInfo
  /** The alerting service. Undefined if it is not running. */
  readonly alerting?: Alerting
  /** The recent probe results of each host. Undefined if no history is kept. */
  readonly hostHistories?: HostHistorySource
  /** The history of each host over the last 30 days. Undefined if no history is kept. */
  readonly archive?: HostArchiveSource
  /** Provides access to the leader election. Undefined on a standalone instance. */
  readonly pair?: PairControl
  /** Returns an immutable snapshot of the whole state as of the last commit. */
  state(): State
  now(): Instant
  /**
   * Explains a host's current status and what the watchdog will do next. Returns undefined if the host is not
   * monitored.
   */
  explain(host: string): HostExplanation | undefined
  events(query: EventQuery): readonly StoredEvent[] | Promise<readonly StoredEvent[]>
  /**
   * Submits an operator's request to the decision logic. Resolves with the response once the resulting changes are
   * committed. Never rejects.
   */
  order(order: OperatorRequest): Promise<OrderResponse>
  health(): DaemonHealth
  /** Returns the health status that is reported in outgoing heartbeats. */
  checkHealth?(): ReportedHealth
  /** Returns statistics for each probe. This covers monitored hosts, reference hosts and the loopback self-test. */
  probeStats(): readonly ProbeStats[]
  /** Returns the result of the last container image check, or undefined if none has run or no images are configured. */
  images?(): ImageCheck | undefined
  /** Returns the monitored Proxmox clusters. Undefined if none is configured. */
  clusters?(): readonly ClusterWatch[]
  /** Returns the data collected for the health checks, or undefined if no cluster is monitored. */
  checkDataProvider?(): CheckDataProvider | undefined
  /**
   * Returns the known reboots of a Proxmox node with their causes. `node` is a node name, `CLUSTER/NODE` or a host
   * name. `boot` selects a single reboot, where -1 is the newest. Fails with `no-such-node` if no cluster is
   * configured.
   */
  reboots?(node: string, boot?: number): Promise<RebootListResult>
  /**
   * Fetches fresh data and runs an audit. Never rejects. The findings cover:
   * - conditions that could reset a node
   * - the impact of the next failure
   * - the systems that alert delivery depends on
   */
  audit?(): Promise<readonly Risk[]>
  /**
   * Predicts what would happen if the given host failed. If no host is given, returns a prediction for every host, most
   * severe first. Returns an empty list for an unknown host.
   */
  whatIf?(request: WhatIfRequest): Promise<readonly WhatIfResult[]>
  /** Builds the weekly report as of now, without sending it. */
  weeklyReport?(): Promise<WeeklyReport>
  /** Returns the service that Ansible uses while patching guests. The service is loaded on the first call. */
  patching?(): Promise<Patching>
  patchRuns?(): PatchRuns
  /** Returns the service that disarms and arms node watchdogs, or undefined if no cluster is configured. */
  nodeWatchdogs?(): NodeWatchdogs | undefined
  guestWatchdogs?(): GuestWatchdogs | undefined
  /** Returns the service that starts and resumes guests, or undefined if no cluster is configured. */
  guestOrderService?(): GuestOrders | undefined
  /** Returns the service that stores choices about applications, or undefined if no cluster is configured. */
  applicationChoices?(): ApplicationChoices | undefined
  /** Returns the UPS controls, or undefined if no UPS is configured. */
  upsControl?(): UpsControl | undefined
  /** Returns the controls for rolling updates, or undefined if those are not configured. */
  updates?(): UpdatesControl | undefined
  /** Reloads the configuration, as SIGHUP does. If the new configuration is rejected, the old one stays in effect. */
  reload(): Promise<ReloadResult>
  /** Lists what would go wrong in a failure, the gravest first. It includes the risks that the owner has accepted. */
  risks?(): readonly Risk[]
  /** Lists what the latest audit, report and check of the configuration have found. These may have been fixed since. */
  inspectedRisks?(): readonly Risk[]
  /** Lists the risks that can be accepted, which are those of `risks` and `inspectedRisks`. */
  knownRisks?(): readonly Risk[]
  /** Writes a consistent copy of the database to `file`. The path must be absolute, and the file must not exist yet. */
  backup(file: string): Promise<BackupOutcome>
  /** Exports the current state, without secrets, in the format that the `plan FILE` command reads. */
  exportState(): unknown
  /** Builds a support file as JSON, in which names and addresses are replaced. */
  supportFile?(request: SupportRequest): Promise<Uint8Array>
  /**
   * Calls `listener` for each new event, after attempting to write the event to the database. The listener is called
   * even if the write fails. Returns a function that unsubscribes.
   */
  subscribe(listener: (event: Event) => void): () => void
}

/**
 * A request to predict the effects of a host failure. Set `fresh` to bypass the cache for Proxmox data that rarely
 * changes.
 */
export type WhatIfRequest = { readonly host?: string; readonly fresh: boolean }

/** The period of a support file, in Unix milliseconds. */
export type SupportRequest = {
  readonly sinceMs: number
  readonly untilMs: number
  readonly withJournals?: boolean
  readonly withSentences?: boolean
}

export type ContainerKind = 'lxc' | 'docker' | 'podman' | 'kubernetes'

export type DaemonInfo = {
  readonly version: string
  readonly startedAt: Instant
  readonly pid: number
  /** The source of the configuration: an absolute path, or `environment`. */
  readonly configuration: string
  readonly stateDirectory: string
  /** The innermost container in which the process runs, if any. */
  readonly container?: ContainerKind
}

export type HostExplanation = {
  readonly host: string
  readonly verdict: Verdict
  /** The host's status in one sentence. */
  readonly sentence?: string
  /**
   * The safety guards that apply to this host. `holds` is true if a guard currently prevents the watchdog from acting,
   * and `sentence` explains why.
   */
  readonly guards: readonly { readonly code: string; readonly holds: boolean; readonly sentence: string }[]
  /** The watchdog's next action for this host, and its time if known. */
  readonly next: { readonly sentence: string; readonly at?: Instant }
}

/** An event with its `id`, which increases by one for each event and is never reused. */
export type StoredEvent = Event & { readonly id: number }

/**
 * A filter for stored events. It selects the newest `limit` matching events, ordered by ID. If `afterId` is set, it
 * selects the first `limit` matching events after that ID instead.
 */
export type EventQuery = {
  readonly host?: string
  /** Whether the events of a guest count as those of `host` if the guest was on it at the time. */
  readonly includesGuests?: boolean
  readonly code?: string
  readonly operation?: string
  /** The earliest wall clock time to include. */
  readonly sinceWallMs?: number
  readonly untilWallMs?: number
  readonly afterId?: number
  readonly limit: number
}

/**
 * The health of the daemon. `live` means that the main loop is running and the store is writable. `ready` means that
 * the first round of probes has also finished.
 */
export type DaemonHealth = {
  readonly live: boolean
  readonly ready: boolean
  /** One sentence per problem. The list is empty if the daemon is live and ready. */
  readonly reasons: readonly string[]
  /** How late the last round of probes started, in milliseconds. */
  readonly loopLagMs: number
  readonly lastRoundAt?: Instant
  readonly rounds: number
  /** The number of probe rounds that started late or were skipped. */
  readonly lateRounds: number
}

/** The statistics for one probe, accumulated since the process started. */
export type ProbeStats = {
  readonly targetKind: 'host' | 'reference' | 'canary'
  /** The name of the monitored host or reference host, or `loopback` for the self-test. */
  readonly target: string
  /** The probe's name, such as `icmp` or `https:8006`. It is unique among the target's probes. */
  readonly channel: string
  /** The kind of the probe, such as `icmp` or `https`. */
  readonly kind: string
  readonly last?: {
    readonly at: Instant
    readonly outcome: ProbeOutcome
    readonly durationMs: number
    readonly detail: string
  }
  /**
   * The number of probes that got a reply (`replyCount`), got no reply (`silence`), or could not run (`errorCount`).
   */
  readonly replyCount: number
  readonly silence: number
  readonly errorCount: number
}

/**
 * Summarizes how many of a host's probes got a reply in one probe round. `unknown` means that no probe got a reply and
 * at least one probe could not run.
 */
export type ReplyStatus = 'all' | 'some' | 'none' | 'unknown'

/** The measurements of one host in one probe round. `responseTimeMs` is the response time of the fastest probe. */
export type HostSample = { readonly at: Instant; readonly responseTimeMs?: number; readonly watts?: number }

/**
 * Provides the recent probe history of each host, oldest first. The lists are empty for a host that is not monitored.
 */
export interface HostHistorySource {
  replies(host: string, rounds: number): readonly ReplyStatus[]
  samples(host: string): readonly HostSample[]
}

export type ReloadResult = {
  readonly ok: boolean
  readonly sentence: string
  /** The changed configuration sections that are now in effect. */
  readonly applied?: readonly string[]
  readonly needsRestart?: readonly string[]
}

export type BackupOutcome = Result<unknown, CodedFailure>
