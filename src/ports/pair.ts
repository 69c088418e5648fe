import type { Slice } from '../core/decide.ts'
import type { Entries } from '../core/pair/records.ts'
import { type CodedFailure, type Failure, failure, type Result } from '../core/result.ts'
import type { Role, Sightings } from '../core/state/features/pair.ts'
import type { Command } from '../core/state/features/power.ts'
import type { Decision, Input, State } from '../core/state/types.ts'
import type { At } from '../core/time.ts'

export type SharedResult<Value = unknown> = Result<Value, CodedFailure>

export type SharedWrite = {
  /** Nothing is written unless each of these keys has this text; undefined: unless it is missing. */
  readonly expect: Readonly<Record<string, string | undefined>>
  /** An undefined text removes its key. */
  readonly put: readonly (readonly [string, string | undefined])[]
  /** The keys go with this lease. */
  readonly lease?: string
}

/**
 * What the instances agree by: etcd, with keys relative to the configured prefix. Every call is linearizable, ends within
 * its own deadline and never rejects. A write that failed may have been carried out, or may still be.
 */
export interface SharedStore {
  grant(): Promise<SharedResult<{ lease: string }>>
  renew(lease: string): Promise<SharedResult<{ isAlive: boolean }>>
  revoke(lease: string): Promise<SharedResult>
  /** All keys in these folders, as of one moment. */
  read(folders: readonly string[]): Promise<SharedResult<{ entries: Entries }>>
  /** `found`: what the expected keys hold instead, where it was not written. */
  write(write: SharedWrite): Promise<SharedResult<{ isWritten: boolean; found: Entries }>>
  close(): void
}

export type Permit = Result<unknown, CodedFailure<'not-leader'>>

export const TERM_OVER = failure('not-leader', 'This instance no longer leads.')

/** The answer to an order that was taken, where etcd did not confirm it. */
export function notCopied({ sentence }: Failure): CodedFailure<'not-copied'> {
  return failure(
    'not-copied',
    `It could not be copied to etcd, and is lost if the lead changes first. Check \`status\`. ${sentence}`,
  )
}

/** Lets only the leader act. */
export interface Gate {
  /** Why this instance does not act, by what it last heard from etcd; undefined on the leader. */
  refusal(): string | undefined
  /** Copies all that was decided so far, and resolves once etcd has confirmed that this instance still leads. */
  permit(): Promise<Permit>
}

/** What the engine of one of several instances asks. */
export interface Leadership extends Gate {
  /** The same object for as long as this instance leads without a break; undefined while it does not. */
  readonly term: object | undefined
  decide(state: State, input: Input, now: At, slice?: Slice): Decision
  /** Asked when a command is next for its device. */
  permitCommand(command: Command): Promise<Permit>
  /** Pays what nobody else is known to pay, unless `signal` aborts, and hands the lead over without waiting for the lease. */
  stop(signal: AbortSignal): Promise<void>
}

export type InstanceStatus = {
  readonly name: string
  readonly role: Role | 'observer' | 'not-responding' | 'unknown'
  readonly version: string
  readonly url?: string
  readonly problems: readonly string[]
  /** The parts in which its configuration differs from this instance's. */
  readonly differences: readonly string[]
  readonly heardAt: At
  readonly sightings: Sightings
}

export type PairStatus = {
  readonly name: string
  readonly role: Role
  readonly leader?: { readonly name: string; readonly url?: string; readonly since?: At }
  /** Why etcd cannot be used. */
  readonly trouble?: string
  readonly degradation?: string
  readonly mismatch?: string
  readonly uncopiedRows: number
  /** How long the last transaction of this leader took. */
  readonly transactionMs?: number
  /** By name, this one among them. */
  readonly instances: readonly InstanceStatus[]
}

/** What the faces may ask. */
export interface PairFace extends Gate {
  status(): PairStatus
}
