import type { At } from '../../time.ts'

/**
 * `leader`: holds the leader's key, and alone acts. `follower`: watches, and keeps a copy of the leader's rows. `detached`:
 * has known no leader for a whole lease; it watches and notifies on its own, and begins nothing.
 */
export type Role = 'leader' | 'follower' | 'detached'

export type VantagePolicy = {
  /** How many other instances must have probed a host before its power is cut. */
  readonly witnesses: number
  readonly aloneForMs: number
  readonly whenAlone: 'act' | 'hold'
}

/** What one instance sees of one host. */
export type Sighting = {
  readonly verdict: 'up' | 'wedged' | 'down'
  /** Of the fastest probe in the last round; missing where none got a reply. */
  readonly answerMs?: number
  /** The share of recent rounds without any reply, from 0 to 1. */
  readonly loss: number
}

/** By host. One that the instance cannot judge is left out. */
export type Sightings = Readonly<Record<string, Sighting>>

/** What the core knows of the other instances. Lost at a restart. */
export type PairNow = {
  readonly role: Role
  readonly policy: VantagePolicy
  /** Why this instance may not act; missing on a leader that etcd confirms. */
  readonly refusal?: string
  /** By the names of the other instances whose reports are fresh. */
  readonly vantages: Readonly<Record<string, Sightings>>
  /** Since when each dead host has had too few witnesses. */
  readonly aloneSince?: Readonly<Record<string, At>>
}

/** An ON that a former leader may still send by itself. */
export type InheritedDebt = { readonly operation: string; readonly until: At }
