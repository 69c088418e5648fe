import type { Instant } from '../../time.ts'

/**
 * The stored request to disarm or arm one node's watchdog. Disarming HA affects the whole cluster, while stopping
 * watchdog-mux affects only this node. Each change is recorded here before it is made, so that it can be undone.
 */
export type DisarmRow = {
  readonly cluster: string
  readonly node: string
  readonly goal: 'disarmed' | 'armed'
  /** Whether watchdog-mux is also stopped and masked, so that it stays off after a reboot. */
  readonly permanent: boolean
  readonly mode: 'freeze' | 'ignore'
  readonly by: string
  readonly reason?: string
  readonly madeAt: Instant
  /** The duration of a temporary disarm. The watchdog is armed again at `rearmAt`. */
  readonly forMs?: number
  readonly rearmAt?: Instant
  /**
   * Whether the operator has accepted the risk that an accidental reset of the node causes the cluster to lose quorum.
   */
  readonly acceptsQuorumLoss: boolean
  /**
   * Whether HA must be armed again when this request is undone. True if the request has disarmed HA or is about to. It
   * can be true for several requests in the same cluster.
   */
  readonly mustRearmHa: boolean
  /** Whether this request masks or stops watchdog-mux. It is set before the change is made. */
  readonly muxModified: boolean
  /** The time at which the current goal (armed or disarmed) was set. */
  readonly since: Instant
  /** The time of the last command to arm or disarm HA for the current `goal`. */
  readonly askedAt?: Instant
  /** The time at which the node's watchdog reached the requested state. */
  readonly settledAt?: Instant
  /** A status message for the user. */
  readonly note: string
}

export function disarmKey({ cluster, node }: { readonly cluster: string; readonly node: string }): string {
  return `${cluster}/${node}`
}
