import type { NodeFacts } from '../core/audit/types.ts'
import type { Risk } from '../core/risk-catalog/risk.ts'
import type { DisarmRow } from '../core/state/features/disarm.ts'
import type { Instant } from '../core/time.ts'

export type NodeWatchdogResponse = { readonly ok: boolean; readonly code: string; readonly sentence: string }

/** Identifies a node. `cluster` may be omitted if the node name is unique across clusters. */
export type NodeSelector = { readonly cluster?: string; readonly node: string }

export type DisarmRequest = NodeSelector & {
  readonly by: string
  readonly reason?: string
  /** How long the node's watchdog stays disarmed. Undefined means that there is no time limit. */
  readonly forMs?: number
  readonly mode: 'freeze' | 'ignore'
  readonly acceptsQuorumLoss: boolean
}

/** The progress of the latest operation to disarm or arm a node's watchdog. */
export type NodeWatchdogProgress = {
  readonly row?: DisarmRow
  /** True while the operation is still in progress. */
  readonly isInProgress: boolean
  /** The steps performed so far, oldest first, with consecutive IDs. */
  readonly steps: readonly { readonly id: number; readonly at: Instant; readonly sentence: string }[]
}

export type NodeWatchdogStatus = NodeWatchdogProgress & {
  readonly cluster: string
  readonly facts: NodeFacts
  readonly armed: string
  /** The audit findings that concern this node or the quorum of its cluster. */
  readonly findings: readonly Risk[]
}

/** Disarms and arms node watchdogs, and tracks which ones must be armed again. No method throws. */
export interface NodeWatchdogs {
  rows(): readonly DisarmRow[]
  /**
   * Fetches the current status of the node's watchdog. The call takes several seconds. Returns undefined if the node is
   * not in any cluster.
   */
  status(name: NodeSelector): Promise<NodeWatchdogStatus | undefined>
  getProgress(name: NodeSelector): NodeWatchdogProgress | undefined
  /**
   * Starts disarming the node's watchdog, and resolves once the operation has started or has been refused. Use
   * `getProgress` to follow the operation.
   */
  disarm(request: DisarmRequest): Promise<NodeWatchdogResponse>
  /**
   * Runs the precondition checks of `disarm` without changing anything. Returns the reason if `disarm` would not
   * proceed, and undefined otherwise.
   */
  findDisarmBlocker(request: DisarmRequest): Promise<NodeWatchdogResponse | undefined>
  arm(name: NodeSelector & { readonly by: string }): Promise<NodeWatchdogResponse>
}

/** Stores the records of disarmed node watchdogs. A row is on disk once `put` returns true. */
export interface DisarmStore {
  load(): readonly DisarmRow[]
  put(row: DisarmRow): boolean
  remove(row: DisarmRow): boolean
}
