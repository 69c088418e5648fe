import type { ClusterInputs } from '../core/checks/frame/context.ts'
import type { SourceCheckResults } from '../core/checks/frame/evaluate.ts'
import type { ReadRequest, ReadResponse } from '../core/checks/frame/reading.ts'
import type { RequiredPrivilege } from '../core/cluster/sections.ts'
import type { BackupServerIdentity } from '../core/cluster/server-storages.ts'

export type ReadOptions = {
  /** The name of the reading (the data being fetched). It labels the request in the API call statistics. */
  readonly section: string
  /** The node that the request is about, if any. */
  readonly node?: string
  /** True if the response may take half a minute, so that the request needs a longer timeout. */
  readonly isSlow?: boolean
  readonly signal: AbortSignal
}

/** A system that the health checks query, such as a Proxmox cluster or a Proxmox Backup Server. */
export interface CheckSource {
  /** Sends one request without retrying, and returns the `data` field of the response. Never throws. */
  get(request: ReadRequest, options: ReadOptions): Promise<ReadResponse>
  /** Returns a hint for users with the command that grants these privileges to the watchdog's API token. */
  grantCommand(privileges: readonly RequiredPrivilege[]): string
}

/** A client for a Proxmox Backup Server. The code that creates the client is responsible for closing it. */
export interface BackupServer extends CheckSource {
  readonly name: string
  /** True if the server is sometimes switched off on purpose, so that being unreachable is not a problem. */
  readonly mayBeOff: boolean
  readonly identity?: BackupServerIdentity
}

/** Stores the health check readings that must survive a restart. Neither method throws. */
export interface ReadingStore {
  load(key: string): unknown
  save(key: string, value: unknown): void
}

/**
 * The data that the daemon has collected for the health checks. API views and metrics are built from the same data as
 * the alerts, so that they are consistent with the alerts.
 */
export interface CheckData {
  getCheckInputs(cluster: string): ClusterInputs | undefined
  backupServers(): readonly SourceCheckResults[]
}
