import type { PreStartReading } from '../core/cluster/missed-starts.ts'
import type { ApiFailure, ClusterViews, Section, StorageStatus } from '../core/cluster/types.ts'
import type { GuestSnapshot, StoredBackup } from '../core/patching/restore-point.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { MigrationConstraints } from '../core/state/features/update-observation.ts'
import type { CheckSource } from './check-source.ts'
import type { VmApi } from './vms.ts'

/** The result of an API call. The error message is shown to users and contains no secrets. */
export type ApiOutcome<T> = Result<{ value: T }, CodedFailure<ApiFailure>>

/**
 * Journal lines as the API returns them (`Nov 20 18:47:14 pve1 pvestatd[128]: ...`), with their start and end cursors.
 */
export type JournalExcerpt = {
  readonly lines: readonly string[]
  readonly startCursor?: string
  readonly endCursor?: string
  /** The boot ID from the `b=` field of the end cursor. */
  readonly bootId?: string
  /** True if the journal had more lines than were read. */
  readonly truncated: boolean
}
export type JournalQuery = {
  readonly sinceS?: number
  readonly untilS?: number
  readonly lastEntries?: number
  readonly startCursor?: string
  readonly maxBytes?: number
}

/** One data point from Proxmox's round-robin database (RRD). Metrics without a value at that time are omitted. */
export type HistoryPoint = { readonly timeS: number; readonly values: Readonly<Record<string, number>> }
export type HistoryQuery = {
  /** The resource to query, such as `node/pve1`, `qemu/100` or `storage/pve1/local`. */
  readonly target: string
  readonly timeframe: 'hour' | 'day' | 'week' | 'month' | 'year'
  readonly cf: 'AVERAGE' | 'MAX'
}

export type TaskOutcome = { readonly upid: string; readonly exitStatus: string; readonly ok: boolean }

export type GuestLocation = { readonly type: 'qemu' | 'lxc'; readonly vmid: number; readonly node: string }

/** The snapshots and backups of one guest. */
export interface RestorePoints {
  snapshots(): Promise<ApiOutcome<readonly GuestSnapshot[]>>
  backups(): Promise<ApiOutcome<readonly StoredBackup[]>>
}

export type ApiCallStats = {
  readonly endpoint: string
  readonly section: string
  readonly calls: number
  readonly bytes: number
  readonly errors: Readonly<Partial<Record<ApiFailure, number>>>
  readonly lastDurationMs: number
}

export type EndpointState = {
  readonly endpoint: string
  readonly node?: string
  readonly ok: boolean
  readonly lastError?: { readonly code: ApiFailure; readonly sentence: string }
}

/** Provides read-only access to one Proxmox cluster and caches its polled state. No method throws. */
export interface ClusterWatch {
  readonly cluster: string
  /**
   * The poll interval for fast-changing data. Callers use the interval to decide whether data is stale. Defaults to 15
   * s.
   */
  readonly pollMs?: number
  /** Returns an immutable snapshot of the most recent API responses. */
  views(): ClusterViews
  /** Calls `listener` whenever the cached cluster state changes. Returns a function that unsubscribes. */
  subscribe(listener: () => void): () => void
  stats(): readonly ApiCallStats[]
  endpoints(): readonly EndpointState[]
  /** Polls the given sections of the cluster state immediately, for example after an action or to serve a request. */
  refresh(sections: readonly Section[]): Promise<void>
  /**
   * Shortens a delay so that it ends with a poll of `node`, whose connection a request then shares. A delay that is no
   * multiple of the poll interval is kept, because its requests would become more frequent.
   */
  alignDelayMs?(node: string, delayMs: number): number

  /** Sends the additional API requests that the health checks need. */
  readonly checkSource?: CheckSource

  journal(node: string, query: JournalQuery, signal?: AbortSignal): Promise<ApiOutcome<JournalExcerpt>>
  history(query: HistoryQuery, signal?: AbortSignal): Promise<ApiOutcome<readonly HistoryPoint[]>>
  /** Returns the token's privileges, keyed by path. */
  permissions(signal?: AbortSignal): Promise<ApiOutcome<Readonly<Record<string, readonly string[]>>>>

  /** Returns the MAC address that Proxmox uses to wake a node, or undefined if none is configured. */
  wakeAddress(node: string, signal?: AbortSignal): Promise<ApiOutcome<string | undefined>>

  /** Returns a client for the cluster's VMs and their guest agents. The client stops working when `signal` aborts. */
  vms?(signal: AbortSignal): VmApi

  /**
   * Fetches a guest's current configuration and the recent tasks on its node. `sinceS` is the earliest task time to
   * include, in seconds on the node's clock.
   */
  inspectGuest(guest: string, node: string, sinceS: number, signal?: AbortSignal): Promise<ApiOutcome<PreStartReading>>

  /**
   * Fetches the constraints that currently prevent a guest from being migrated. To fetch the cluster's HA rules only
   * once for several guests, pass the same `batch` object to each call.
   */
  migrationConstraints(
    guest: string,
    node: string,
    signal?: AbortSignal,
    batch?: object,
  ): Promise<ApiOutcome<MigrationConstraints>>
  /**
   * Fetches the current status of a node's storages. If the node has no API endpoint configured, the request goes
   * through another node.
   */
  storages?(node: string, signal?: AbortSignal): Promise<ApiOutcome<readonly StorageStatus[]>>
  /**
   * Returns the exit status of a failed Proxmox task together with the failure reason from the task log. Returns only
   * the status if the log cannot be read.
   */
  explainTask?(upid: string, status: string, signal?: AbortSignal): Promise<string>
  getRestorePoints?(guest: GuestLocation, signal?: AbortSignal): RestorePoints

  close(): Promise<void>
}
