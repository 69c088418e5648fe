import type { GuardCode } from '../codes.ts'
import type { PowerOperation, Purpose } from '../state/features/power.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { HostRecord, LiveHostState, State } from '../state/types.ts'
import type { At } from '../time.ts'

/** The input of a guard: one host, the whole state and the current time. */
export type GuardContext = {
  readonly state: State
  readonly now: At
  readonly host: HostPolicy
  readonly hostNow: LiveHostState | undefined
  readonly record: HostRecord
  readonly purpose: Purpose
  readonly unresponsive: UnresponsiveHosts
  /** Reports whether the given host is blocked by any guard other than the one for mass failures (`storm`). */
  readonly isHeldAnyway: (host: HostPolicy) => boolean
  /**
   * The power operation that is rechecking the guards before it cuts power. The guards ignore this operation, so that
   * it does not block itself.
   */
  readonly self?: PowerOperation
}

/**
 * One reason not to cut power. `check` returns a message if the guard blocks, and `purposes` lists the kinds of request
 * that the guard applies to. Operator requests bypass most guards, except those that enforce a safety guarantee.
 */
export type Guard = {
  readonly code: GuardCode
  readonly purposes: readonly Purpose[]
  check(situation: GuardContext): string | undefined
}
export const RECOVERY_ONLY: readonly Purpose[] = ['recovery']
export const ALL_PURPOSES: readonly Purpose[] = ['operator', 'ups', 'maintenance', 'update', 'recovery']

/** Returns the unresponsive hosts of a cluster. The result is cached, because the guards of every dead host need it. */
export type UnresponsiveHosts = (cluster: string) => UnresponsiveSummary

export type UnresponsiveSummary = { readonly names: readonly string[]; readonly limit: number }
