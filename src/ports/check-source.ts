import type { ClusterInputs } from '../core/checks/frame/context.ts'
import type { SourceCheckResults } from '../core/checks/frame/evaluate.ts'
import type { ReadRequest, ReadResponse } from '../core/checks/frame/reading.ts'
import type { RequiredPrivilege } from '../core/cluster/sections.ts'
import type { BackupServerIdentity } from '../core/cluster/server-storages.ts'

export type ReadOptions = {
  /** The name of the reading, which labels the request in the API call statistics. */
  readonly section: string
  /** The node that the request is about, if any. */
  readonly node?: string
  /** True if the response may take half a minute. */
  readonly isSlow?: boolean
  readonly signal: AbortSignal
}

/** A system that the checks query, such as a cluster or a Backup Server. */
export interface CheckSource {
  /** Sends one request, without retrying it, and returns the `data` of the response. It never throws. */
  get(request: ReadRequest, options: ReadOptions): Promise<ReadResponse>
  /** Returns a sentence with the command that grants these privileges to the watchdog's token. */
  grantCommand(privileges: readonly RequiredPrivilege[]): string
}

/** A Proxmox Backup Server. Its creator is responsible for closing it. */
export interface BackupServer extends CheckSource {
  readonly name: string
  /** True if the server is sometimes switched off on purpose, so that being unreachable is not a problem. */
  readonly mayBeOff: boolean
  readonly identity?: BackupServerIdentity
}

/** Stores the readings that must survive a restart. Neither method throws. */
export interface ReadingStore {
  load(key: string): unknown
  save(key: string, value: unknown): void
}

/**
 * The data that the daemon has collected for the checks. Views and metrics use it, so that they agree with the alerts.
 */
export interface CheckData {
  getCheckInputs(cluster: string): ClusterInputs | undefined
  backupServers(): readonly SourceCheckResults[]
}
