import type { Instant } from '../../time.ts'

/**
 * The role of a watchdog instance:
 * - `leader`: holds the leader key in etcd, and is the only instance that takes action.
 * - `follower`: monitors hosts and replicates the leader's stored state.
 * - `detached`: has seen no leader for a full lease period. It monitors hosts and sends notifications on its own, but
 *   starts no actions.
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
  /** The fraction of recent probe rounds in which the host did not reply, from 0 to 1. */
  readonly loss: number
}

/** Probe results by host name. Hosts whose state is not reliably known are omitted. */
export type SharedVerdicts = Readonly<Record<string, SharedVerdict>>

/** The host that an instance runs on, and its guest there, such as `lxc/105`. */
export type InstancePlace = {
  readonly host: string
  readonly cluster?: string
  readonly guest?: string
  /** Whether the guest has a disk on Ceph, or on a storage that one of the site's hosts or guests serves. */
  readonly needsHostedStorage: boolean
}

/** This instance's role and its current view of the other watchdog instances. It is not persisted. */
export type MultiInstanceStatus = {
  readonly role: InstanceRole
  readonly policy: WitnessPolicy
  /**
   * The reason why this instance is not allowed to take action. Undefined if it is the leader and etcd has confirmed
   * its leadership.
   */
  readonly refusal?: string
  /** The recent probe results of the other instances, by instance name. */
  readonly vantages: Readonly<Record<string, SharedVerdicts>>
  /** The names of the other instances that only observe, and therefore never take over. */
  readonly observers?: readonly string[]
  /** The names of the running instances that cannot read what this one writes to etcd. */
  readonly olderInstances?: readonly string[]
  /** The places of the other running instances that can take over. */
  readonly otherPlaces?: readonly InstancePlace[]
  /**
   * Tracks hosts that appear dead but have been probed by fewer than `witnesses` other instances. Maps each host name
   * to the time at which the host entered this state.
   */
  readonly aloneSince?: Readonly<Record<string, Instant>>
}

/**
 * Records that the previous leader was replaced during a power operation and may still turn an outlet back on. The
 * record expires at `until`.
 */
export type InheritedPowerOn = { readonly operation: string; readonly until: Instant }
