import type { SettingOwner } from '../actions/shared-settings.ts'
import type { Failure, Result } from '../result.ts'
import type { Instant } from '../time.ts'
import type { NodeWatchdogFacts } from './inspection.ts'

/** The observed state of a node and its cluster. It determines the next step of a disarm request. */
export type DisarmObservation = {
  readonly now: Instant
  /** Whether a node with quorum has recently reported the status of the cluster. */
  readonly trusted: boolean
  /** The HA state. It is `unknown` before Proxmox VE 9.2, or if it could not be read. */
  readonly armedState: 'armed' | 'standby' | 'disarming' | 'disarmed' | 'unknown'
  /** A description of any HA activity that must not be interrupted. */
  readonly haActivity?: string
  /** The HA resources that are not in state `ignored`. */
  readonly services: readonly string[]
  /** The online nodes whose LRM may still hold the watchdog. */
  readonly nodesHoldingWatchdog: readonly string[]
  /** Whether the node is a member of the cluster. */
  readonly isClusterMember: boolean
  readonly online: boolean
  /**
   * Whether the cluster would lose quorum without this node, or undefined if unknown. False for a single-node cluster.
   */
  readonly costsQuorum?: boolean
  /** Whether the node can be inspected over SSH. */
  readonly isReachable: boolean
  readonly inside?: NodeInspection
  /** The other features and disarm requests that also keep HA disarmed. */
  readonly owners: readonly SettingOwner[]
}

export type NodeInspection = Result<{ at: Instant; facts: NodeWatchdogFacts }, Failure<{ at: Instant }>>

/** The next step of a disarm request. Every step except `wait` and `look` is recorded in the state before it runs. */
export type DisarmStep =
  | { readonly do: 'disarm-ha' }
  | { readonly do: 'arm-ha' }
  | { readonly do: 'act'; readonly muxAction: MuxAction; readonly sentence: string }
  | { readonly do: 'look' }
  | { readonly do: 'wait'; readonly sentence: string }
  | { readonly do: 'settle'; readonly sentence: string }
  /** Changes the goal of the disarm request to `armed`, so that the steps taken so far are undone. */
  | { readonly do: 'turn-back'; readonly code: DisarmRefusal; readonly sentence: string }
  /** Deletes the disarm request, because the node's watchdog is armed again. */
  | { readonly do: 'forget'; readonly sentence: string }

export type MuxAction = 'mask-mux' | 'stop-mux' | 'unload-softdog' | 'unmask-mux' | 'start-mux'

export const DISARM_REFUSALS = {
  'no-such-node': 'The cluster has no node with this name.',
  'not-trusted': 'No node with quorum has recently reported the status of the cluster.',
  'ha-transition': 'HA is fencing, recovering or moving a service.',
  'too-old':
    'This version of HA cannot be disarmed through the API; the error message lists the commands to use instead.',
  'no-inside': 'The node cannot be inspected over SSH, so its watchdog was not disarmed.',
  'not-root': 'The SSH user is not root and cannot see which process has the watchdog device open.',
  'node-away': 'The node is offline.',
  nowayout: 'The watchdog device cannot be stopped once it has started, so stopping watchdog-mux would reset the node.',
  'device-held': 'A process other than watchdog-mux has the watchdog device open.',
  'quorum-cost': 'If the node were reset by accident, the cluster would lose quorum.',
  'not-released': 'HA did not release the watchdogs in time.',
  'nothing-to-disarm': 'HA manages no services, so the nodes will not fence themselves and there is nothing to disarm.',
  'api-refused': 'Proxmox refused to disarm HA.',
  'store-unavailable': 'Nothing was disarmed: the state database cannot be written.',
} as const
export type DisarmRefusal = keyof typeof DISARM_REFUSALS
