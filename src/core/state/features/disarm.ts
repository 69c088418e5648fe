import type { At } from '../../time.ts'

/**
 * What somebody wants of one node's watchdog, across restarts. HA is armed and disarmed for the whole cluster; only
 * watchdog-mux belongs to one node. Everything that may have to be undone is written here before it is done.
 */
export type DisarmRow = {
  readonly cluster: string
  readonly node: string
  readonly goal: 'disarmed' | 'armed'
  /** The mux, too, and it stays away after a reboot. */
  readonly forGood: boolean
  readonly mode: 'freeze' | 'ignore'
  readonly by: string
  readonly reason?: string
  readonly madeAt: At
  /** Unless for good: for how long, and when it is armed again whatever happens. */
  readonly forMs?: number
  readonly rearmAt?: At
  /** That the node's reset could cost quorum is accepted. */
  readonly acceptsQuorumLoss: boolean
  /** This row owns the disarming of HA: it has asked for it, is about to, or has joined another owner. */
  readonly haAsked: boolean
  /** watchdog-mux was, or was about to be, masked or stopped. */
  readonly muxTouched: boolean
  /** Since when this goal is pursued. */
  readonly since: At
  /** When HA was last asked for this goal. */
  readonly askedAt?: At
  /** When the goal was reached. */
  readonly settledAt?: At
  /** How it stands, for people. */
  readonly note: string
}

export function keyOf({ cluster, node }: { readonly cluster: string; readonly node: string }): string {
  return `${cluster}/${node}`
}
