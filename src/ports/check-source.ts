import type { ClusterInputs } from '../core/checks/frame/context.ts'
import type { SourceCheckResults } from '../core/checks/frame/evaluate.ts'
import type { ReadRequest, ReadResponse } from '../core/checks/frame/reading.ts'
import type { RequiredPrivilege } from '../core/cluster/sections.ts'
import type { BackupServerIdentity } from '../core/cluster/server-storages.ts'

export type ReadOptions = {
  /** The name of the data being fetched. It is used as a label in the API call statistics. */
  readonly section: string
  /** The node that the request is about, if any. */
  readonly node?: string
  /** True if the request needs a longer timeout because the response can take about 30 seconds. */
  readonly isSlow?: boolean
  readonly signal: AbortSignal
}

/** A system that the health checks query, such as a Proxmox cluster or a Proxmox Backup Server. */
export interface CheckSource {
  /** The ID of the API token that a cluster is queried with. Undefined for a login with a password. */
  readonly tokenId?: string
  /** Sends one request without retrying, and returns the `data` field of the response. Never throws. */
  get(request: ReadRequest, options: ReadOptions): Promise<ReadResponse>
  /** Returns a hint that shows the user how to grant these privileges to the watchdog's API token. */
  grantCommand(privileges: readonly RequiredPrivilege[]): string
}

/** A client for a Proxmox Backup Server. The code that creates the client is responsible for closing it. */
export interface BackupServer extends CheckSource {
  readonly name: string
  /**
   * True if the server is sometimes switched off on purpose. In that case, no problem is reported while it is
   * unreachable.
   */
  readonly mayBeOff: boolean
  readonly identity?: BackupServerIdentity
}

/** Stores the health check readings that must survive a restart. Neither method throws. */
export interface ReadingStore {
  load(key: string): unknown
  /** Deletes the key if `value` is undefined. Writes only if `essentials`, by default the whole value, has changed. */
  save(key: string, value: unknown, essentials?: unknown): void
}

/**
 * The data that the daemon has collected for the health checks. Alerts, API responses and metrics are all built from
 * this data, so they agree with each other.
 */
export interface CheckDataProvider {
  getCheckInputs(cluster: string): ClusterInputs | undefined
  backupServers(): readonly SourceCheckResults[]
}
