import type { GuestLook } from '../core/cluster/missed-starts.ts'
import type { ApiFailure, ClusterViews, Section, StorageStatus } from '../core/cluster/types.ts'
import type { GuestSnapshot, StoredBackup } from '../core/patching/restore-point.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { Mobility } from '../core/state/features/update-observation.ts'
import type { VmApi } from './vms.ts'

/** What came of a call. The sentence is for people and holds no secret. */
export type ApiOutcome<T> = Result<{ value: T }, CodedFailure<ApiFailure>>

/** Journal lines as the API gives them (`Nov 20 18:47:14 pve1 pvestatd[128]: ...`), with the cursors around them. */
export type JournalPart = {
  readonly lines: readonly string[]
  readonly startCursor?: string
  readonly endCursor?: string
  /** Of the end cursor: `b=`. */
  readonly bootId?: string
  /** There was more than was taken. */
  readonly truncated: boolean
}
export type JournalQuery = {
  readonly sinceS?: number
  readonly untilS?: number
  readonly lastEntries?: number
  readonly startCursor?: string
  readonly maxBytes?: number
}

/** One point of Proxmox's round-robin data; a value that it does not have is missing. */
export type HistoryPoint = { readonly timeS: number; readonly values: Readonly<Record<string, number>> }
export type HistoryQuery = {
  /** `node/pve1`, `qemu/100`, `storage/pve1/local`. */
  readonly target: string
  readonly timeframe: 'hour' | 'day' | 'week' | 'month' | 'year'
  readonly cf: 'AVERAGE' | 'MAX'
}

export type TaskEnd = { readonly upid: string; readonly exitStatus: string; readonly ok: boolean }

export type GuestPlace = { readonly type: 'qemu' | 'lxc'; readonly vmid: number; readonly node: string }

/** The snapshots and backups of one guest. */
export interface RestorePoints {
  snapshots(): Promise<ApiOutcome<readonly GuestSnapshot[]>>
  backups(): Promise<ApiOutcome<readonly StoredBackup[]>>
}

export type CallStat = {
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

/** One Proxmox cluster: what is seen of it, and what can be read from it. Nothing here throws. */
export interface ClusterWatch {
  readonly cluster: string
  /** How often what changes fast is read, by which others judge what is stale. 15 s where it is missing. */
  readonly pollMs?: number
  /** As of the last answers. Immutable: a later call answers another object. */
  views(): ClusterViews
  /** Called after each change of the views. Answers how to stop. */
  subscribe(listener: () => void): () => void
  stats(): readonly CallStat[]
  endpoints(): readonly EndpointState[]
  /** Polls these sections now, outside the rhythm: after an action, or for a question. */
  refresh(sections: readonly Section[]): Promise<void>

  journal(node: string, query: JournalQuery, signal?: AbortSignal): Promise<ApiOutcome<JournalPart>>
  history(query: HistoryQuery, signal?: AbortSignal): Promise<ApiOutcome<readonly HistoryPoint[]>>
  /** Path to the privileges that the token has on it. */
  permissions(signal?: AbortSignal): Promise<ApiOutcome<Readonly<Record<string, readonly string[]>>>>

  /** The hardware address by which Proxmox wakes a node; undefined where it has none. */
  wakeAddress(node: string, signal?: AbortSignal): Promise<ApiOutcome<string | undefined>>

  /** Its VMs and their agents, until `signal` aborts. */
  vms?(signal: AbortSignal): VmApi

  /** Asked at this moment: settings of a guest, and what ran on its node since then, in seconds of the node's clock. */
  lookAtGuest(guest: string, node: string, sinceS: number, signal?: AbortSignal): Promise<ApiOutcome<GuestLook>>

  /** Asked at this moment: what keeps a guest from being migrated. Calls with the same `batch` read the HA rules once. */
  mobility(guest: string, node: string, signal?: AbortSignal, batch?: object): Promise<ApiOutcome<Mobility>>
  /** Asks a node for its storages now, through another node if it has no endpoint. */
  storages?(node: string, signal?: AbortSignal): Promise<ApiOutcome<readonly StorageStatus[]>>
  /** Returns the status of a failed task with the reason from its log, or only the status if the log cannot be read. */
  explainTask?(upid: string, status: string, signal?: AbortSignal): Promise<string>
  restorePoints?(guest: GuestPlace, signal?: AbortSignal): RestorePoints

  close(): Promise<void>
}
