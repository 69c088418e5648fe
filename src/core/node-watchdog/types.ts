import type { Owner } from '../actions/shared-settings.ts'
import type { Failure, Result } from '../result.ts'
import type { At } from '../time.ts'
import type { InsideFacts } from './inside.ts'

/** What was last seen that decides the next step. */
export type Sight = {
  readonly now: At
  /** There is a fresh view with quorum. */
  readonly trusted: boolean
  /** `unknown`: before 9.2, or not read. */
  readonly armed: 'armed' | 'standby' | 'disarming' | 'disarmed' | 'unknown'
  /** What HA is doing that must not be disturbed. */
  readonly busy?: string
  /** HA resources that are managed: not `ignored`. */
  readonly services: readonly string[]
  /** Nodes that are there and whose LRM still holds the watchdog, or may. */
  readonly holding: readonly string[]
  /** The node is a member. */
  readonly known: boolean
  readonly online: boolean
  /** Whether its loss would cost quorum; undefined where that is not known. Not of a node that is alone. */
  readonly costsQuorum?: boolean
  /** It can be looked at from inside at all. */
  readonly reached: boolean
  readonly inside?: Inside
  /** The other features, and other nodes' rows, that have a share in HA being disarmed. */
  readonly owners: readonly Owner[]
}

export type Inside = Result<{ at: At; facts: InsideFacts }, Failure<{ at: At }>>

/** What is done next. Everything but `wait` and `look` changes the row, which is on disk before it happens. */
export type Step =
  | { readonly do: 'disarm-ha' }
  | { readonly do: 'arm-ha' }
  | { readonly do: 'act'; readonly act: MuxAct; readonly sentence: string }
  | { readonly do: 'look' }
  | { readonly do: 'wait'; readonly sentence: string }
  | { readonly do: 'settle'; readonly sentence: string }
  /** The goal becomes `armed`: what was begun is undone. */
  | { readonly do: 'turn-back'; readonly code: DisarmRefusal; readonly sentence: string }
  /** It is armed again: nothing is left to remember. */
  | { readonly do: 'forget'; readonly sentence: string }

export type MuxAct = 'mask-mux' | 'stop-mux' | 'unload-softdog' | 'unmask-mux' | 'start-mux'

export const DISARM_REFUSALS = {
  'no-such-node': 'The cluster has no node of this name.',
  'not-trusted': 'No node with quorum has recently reported the status of the cluster.',
  'ha-transition': 'HA is fencing, recovering or moving a service.',
  'too-old': 'This version of HA cannot be disarmed through the API; the refusal lists the commands to use instead.',
  'no-inside': 'The node cannot be inspected over SSH, so its watchdog is left alone.',
  'not-root': 'The SSH user is not root and cannot see which process holds the watchdog device.',
  'node-away': 'The node is offline.',
  nowayout: 'The watchdog device cannot be stopped once it runs: stopping watchdog-mux would reset the node.',
  'device-held': 'A process other than watchdog-mux holds the watchdog device.',
  'quorum-cost': 'If the node were reset by accident, the cluster would lose quorum.',
  'not-released': 'HA did not release the watchdogs in time.',
  'nothing-to-disarm': 'HA manages no services, so no node fences itself anyway.',
  'api-refused': 'Proxmox refused to disarm HA.',
  'store-unavailable': 'Nothing was disarmed: the state database cannot be written.',
} as const
export type DisarmRefusal = keyof typeof DISARM_REFUSALS
