import type { GuardCode } from '../codes.ts'
import type { PowerOperation, Purpose } from '../state/features/power.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { HostNow, HostRecord, State } from '../state/types.ts'
import type { At } from '../time.ts'

/** Everything a guard may look at: one host, the whole state, and now. */
export type Situation = {
  readonly state: State
  readonly now: At
  readonly host: HostPolicy
  readonly hostNow: HostNow | undefined
  readonly record: HostRecord
  readonly purpose: Purpose
  readonly unresponsive: UnresponsiveHosts
  /** Whether anything else than a storm holds another host back. */
  readonly isHeldAnyway: (host: HostPolicy) => boolean
  /** The operation that asks again before its OFF; it does not stand in its own way. */
  readonly self?: PowerOperation
}

/**
 * One reason not to begin cutting power. `check` answers a sentence where it holds. `purposes` are those it refuses;
 * an operator sees more than we do and is only held by what would break a promise.
 */
export type Guard = {
  readonly code: GuardCode
  readonly purposes: readonly Purpose[]
  check(situation: Situation): string | undefined
}
export const RECOVERY: readonly Purpose[] = ['recovery']
export const EVERYONE: readonly Purpose[] = ['operator', 'ups', 'maintenance', 'update', 'recovery']

/** The unresponsive hosts of each cluster, counted once for all that ask: with every host dead, each asks about all. */
export type UnresponsiveHosts = (cluster: string) => Unresponsive

export type Unresponsive = { readonly names: readonly string[]; readonly limit: number }
