import type { Instant } from '../../time.ts'

/**
 * The role of an instance. The `leader` holds the leader key and is the only one that acts. A `follower` monitors, and
 * replicates the leader's rows. A `detached` instance has seen no leader for a whole lease; it monitors and notifies on
 * its own, but starts no actions.
 */
export type InstanceRole = 'leader' | 'follower' | 'detached'

export type WitnessPolicy = {
  /** The number of other instances that must have probed a host before its power is cut. */
  readonly witnesses: number
  readonly aloneForMs: number
  readonly whenAlone: 'act' | 'hold'
}

/** One instance's probe results for one host. */
export type SharedVerdict = {
  readonly verdict: 'up' | 'wedged' | 'down'
  /** The response time of the fastest probe in the last round, or undefined if none got a reply. */
  readonly answerMs?: number
  /** The share of recent rounds without any reply, from 0 to 1. */
  readonly loss: number
}

/** Probe results by host name. Hosts whose state is not reliably known are omitted. */
export type SharedVerdicts = Readonly<Record<string, SharedVerdict>>

/** The current state of the other instances. It is not persisted. */
export type MultiInstanceStatus = {
  readonly role: InstanceRole
  readonly policy: WitnessPolicy
  /** The reason why this instance may not act. It is undefined on a leader that etcd has confirmed. */
  readonly refusal?: string
  /** The fresh reports of the other instances, by instance name. */
  readonly vantages: Readonly<Record<string, SharedVerdicts>>
  /** The time since which too few other instances have probed each dead host. */
  readonly aloneSince?: Readonly<Record<string, Instant>>
}

/** An outlet that a former leader turned off, and may still turn back on. */
export type InheritedPowerOn = { readonly operation: string; readonly until: Instant }
