import type { RebootVerdict } from '../core/reboots/types.ts'
import type { CommitOutcome } from './journal.ts'

/** Identifies a node by its name and the configured name of its cluster. */
export type NodeKey = { readonly cluster: string; readonly node: string }

/** One netconsole line, with its arrival time on the watchdog's wall clock. */
export type KernelLine = { readonly atMs: number; readonly text: string }

/**
 * The most recently observed state of a node. It is stored so that the next poll result can be compared with it, even
 * after the watchdog restarts.
 */
export type NodeObservation = NodeKey & {
  readonly bootId?: string
  /** The time at which the node booted, according to the watchdog's wall clock. */
  readonly bootedMs: number
  /**
   * The time of the node's last response, according to the watchdog's wall clock. `uptimeS` is the node's uptime at
   * that time.
   */
  readonly seenMs: number
  readonly uptimeS: number
  readonly kernel?: string
  /** Whether HA was active on the node. */
  readonly haActive?: boolean
  /** The position up to which the node's journal has been read. */
  readonly cursor?: string
}

/** The cause of a node's reboot, as determined after the node came back. */
export type RebootRecord = NodeKey & {
  /** An increasing ID, which is assigned when the record is written. */
  readonly id?: number
  /** The node's boot ID after the reboot. */
  readonly bootId?: string
  /** The time at which the node booted again, according to the watchdog's wall clock. */
  readonly atMs: number
  /** The last time at which the node is known to have been running before the reboot. */
  readonly lastLifeMs?: number
  readonly verdict: RebootVerdict
}

/** Selects nodes, for their journal lines, observations and reboots, and hosts, for their kernel lines. */
export type TailSelector = { readonly node?: (key: NodeKey) => boolean; readonly host?: (name: string) => boolean }

/**
 * Keeps a bounded local copy of each node's recent journal lines, kernel messages and reboot causes. Added data is
 * readable at once and is written to disk by the next `flush`. No method throws or blocks.
 */
export interface JournalTailStore {
  /** Appends lines to the journal tail of one boot. `boot` is the boot ID, or a generated name if the ID is unknown. */
  add(node: NodeKey, boot: string, lines: readonly string[]): void
  tail(node: NodeKey, boot: string): readonly string[]
  addKernelLine(host: string, line: KernelLine): void
  /** Returns a host's kernel log lines, oldest first, or undefined if the host has never sent any. */
  kernelLines(host: string, sinceMs: number): readonly KernelLine[] | undefined
  /** Replaces the last observation of a node. */
  recordObservation(node: NodeObservation): void
  getObservation(node: NodeKey): NodeObservation | undefined
  addReboot(reboot: RebootRecord): void
  /** Returns the recorded reboots of a node, newest first. */
  listReboots(node: NodeKey, limit: number): readonly RebootRecord[]
  /** Removes everything about the selected nodes and hosts at once, also from the disk. */
  forget(selector: TailSelector): CommitOutcome
  /** True if kernel lines or reboots have not been written yet. Unlike journal lines, they cannot be fetched again. */
  readonly hasPendingRecords: boolean
  /** Writes a bounded batch of pending data in one transaction. `hasMore` is true if some data is still pending. */
  flush(): CommitOutcome & { readonly hasMore?: boolean }
}
