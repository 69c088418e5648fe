import type { DecisionStep } from '../core/decide.ts'
import type { EtcdEntries } from '../core/pair/records.ts'
import { type CodedFailure, type Failure, failure, type Result } from '../core/result.ts'
import type { InstanceRole, SharedVerdicts } from '../core/state/features/pair.ts'
import type { Command } from '../core/state/features/power.ts'
import type { Decision, Input, State } from '../core/state/types.ts'
import type { Instant } from '../core/time.ts'

export type SharedStoreResult<Value = unknown> = Result<Value, CodedFailure>

export type SharedStoreWrite = {
  /**
   * The preconditions for the write: the expected value of each key. An undefined value means that the key must not
   * exist.
   */
  readonly expect: Readonly<Record<string, string | undefined>>
  /** The keys to write. An undefined value deletes its key. */
  readonly put: readonly (readonly [string, string | undefined])[]
  /** The etcd lease to attach the keys to. The keys are deleted when the lease expires. */
  readonly lease?: string
}

/**
 * The etcd store through which the instances coordinate. Keys are relative to the configured prefix. Every call is
 * linearizable, has its own deadline and never rejects. A failed write may have been applied, or may be applied later.
 */
export interface SharedStore {
  grant(): Promise<SharedStoreResult<{ lease: string }>>
  renew(lease: string): Promise<SharedStoreResult<{ isAlive: boolean }>>
  revoke(lease: string): Promise<SharedStoreResult>
  /** Reads a consistent snapshot of all keys under the given folders (key prefixes). */
  read(folders: readonly string[]): Promise<SharedStoreResult<{ entries: EtcdEntries }>>
  /**
   * Writes the keys only if all conditions in `expect` are met. Otherwise, `found` holds the actual values of the keys
   * in `expect`.
   */
  write(write: SharedStoreWrite): Promise<SharedStoreResult<{ isWritten: boolean; found: EtcdEntries }>>
  close(): void
}

export type LeadershipCheckResult = Result<unknown, CodedFailure<'not-leader'>>

export const NO_LONGER_LEADER = failure('not-leader', 'This instance is no longer the leader.')

/** Returns the error to report when an operator's request was accepted locally but etcd did not confirm the change. */
export function notReplicatedFailure({ sentence }: Failure): CodedFailure<'not-copied'> {
  return failure(
    'not-copied',
    `The change could not be replicated to etcd. It will be lost if another instance becomes the leader before replication succeeds. Check \`proxmox-watchdog status\`. ${sentence}`,
  )
}

/** Ensures that only the current leader performs actions. */
export interface LeaderGate {
  /**
   * Returns the reason why this instance must not act, or undefined if it is the leader. The result is based on the
   * most recent response from etcd.
   */
  getRefusalReason(): string | undefined
  /**
   * Replicates all decisions made so far, and resolves once etcd has confirmed that this instance is still the leader.
   */
  permit(): Promise<LeadershipCheckResult>
}

/** The engine's interface to the leader election, which is used when several instances run. */
export interface Leadership extends LeaderGate {
  /**
   * An opaque token for the current leadership term, to be compared with `===`. It stays the same until this instance
   * loses the leadership. Undefined if this instance is not the leader.
   */
  readonly term: object | undefined
  decide(state: State, input: Input, now: Instant, step?: DecisionStep): Decision
  /**
   * Checks whether this instance may send a power command. Called when the command reaches the front of its device's
   * queue.
   */
  authorizeCommand(command: Command): Promise<LeadershipCheckResult>
  /**
   * Shuts down the leader election and gives up the leadership without waiting for the etcd lease to expire.
   *
   * If the watchdog has switched outlets off, this method first waits until they are on again. It stops waiting if
   * `signal` aborts or if another instance is known to be responsible for the outlets.
   */
  stop(signal: AbortSignal): Promise<void>
}

export type InstanceStatus = {
  readonly name: string
  readonly role: InstanceRole | 'observer' | 'not-responding' | 'unknown'
  readonly version: string
  readonly url?: string
  readonly problems: readonly string[]
  /** The configuration sections that differ between the listed instance and the local instance. */
  readonly differences: readonly string[]
  readonly lastSeenAt: Instant
  readonly hostVerdicts: SharedVerdicts
}

export type PairStatus = {
  readonly name: string
  readonly role: InstanceRole
  readonly leader?: { readonly name: string; readonly url?: string; readonly since?: Instant }
  /** The reason why etcd cannot be used. */
  readonly etcdError?: string
  readonly degradation?: string
  readonly mismatch?: string
  readonly unreplicatedRowCount: number
  /** The duration of the last etcd transaction. Undefined if this instance is not the leader. */
  readonly lastTransactionDurationMs?: number
  /** All instances including this one, sorted by name. */
  readonly instances: readonly InstanceStatus[]
}

/** The interface through which the API, the command line and the web UI access the leader election. */
export interface PairControl extends LeaderGate {
  status(): PairStatus
}
