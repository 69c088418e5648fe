import type { SecretRemover } from '../../core/migration/etcd.ts'
import type { RowsByEtcdKey, RowValidator } from '../../core/pair/rows.ts'
import type { SharedClockMapping } from '../../core/pair/shared-clock.ts'
import type { SharedVerdict, WitnessPolicy } from '../../core/state/features/pair.ts'
import type { Input, State } from '../../core/state/types.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Breadcrumbs } from '../../ports/journal.ts'
import type { SharedStore } from '../../ports/pair.ts'
import type { DeviceQueues } from '../device-queues.ts'

export type PairSettings = WitnessPolicy & {
  readonly name: string
  readonly observer: boolean
  readonly leaseMs: number
}

/**
 * The replication progress of this instance, stored so that it survives a restart. `count` is the number of
 * transactions seen. `anchor` maps the local clock to the shared clock.
 */
export type ReplicationPosition = { readonly count: number; readonly anchor: SharedClockMapping }

/**
 * Provides the alert silences for replication. They are copied to every instance, although they are not part of the
 * core's state.
 */
export interface ReplicatedSilenceStore {
  ownsPath(path: string): boolean
  /** Returns the rows, or undefined if they cannot be read. */
  read(): RowsByEtcdKey | undefined
  replace(rows: RowsByEtcdKey): void
}

export type PairDeps = {
  readonly settings: PairSettings
  readonly clock: Clock
  readonly store: SharedStore
  readonly breadcrumbs: Breadcrumbs
  readonly queues: Pick<DeviceQueues, 'run'>
  readonly state: () => State
  readonly dispatch: (input: Input) => void
  readonly validateRow: RowValidator
  readonly removeOldSecrets: SecretRemover
  readonly replicatedSilences: ReplicatedSilenceStore
  readonly position: { load(): ReplicationPosition | undefined; save(position: ReplicationPosition): void }
  /** Describes this instance. `settings` holds a digest of each section of the current configuration. */
  readonly describeInstance: () => { version: string; url?: string; settings: Readonly<Record<string, string>> }
  readonly measureReachability: (host: string) => Omit<SharedVerdict, 'verdict'>
  /** Called after this instance's role has changed, and after the leader's state has been copied from etcd. */
  readonly onChange: (change: 'role' | 'rows') => void
}

/** Returns the interval for polling etcd, which is one second with the default lease. */
export function etcdPollIntervalMs({ leaseMs }: PairSettings): number {
  return Math.ceil(leaseMs / 15)
}
