import type { Anchor } from '../../core/pair/pair-time.ts'
import type { RowCheck, Rows } from '../../core/pair/rows.ts'
import type { Sighting, VantagePolicy } from '../../core/state/features/pair.ts'
import type { Input, State } from '../../core/state/types.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Breadcrumbs } from '../../ports/journal.ts'
import type { SharedStore } from '../../ports/pair.ts'
import type { DeviceQueues } from '../device-queues.ts'

export type PairSettings = VantagePolicy & {
  readonly name: string
  readonly observer: boolean
  readonly leaseMs: number
}

/** How far this instance has followed etcd. It outlasts a restart. */
export type Position = { readonly count: number; readonly anchor: Anchor }

/** The silences: every instance needs them, but they are not part of the core's state. */
export interface SideRows {
  owns(path: string): boolean
  /** Undefined where they cannot be read now. */
  read(): Rows | undefined
  replace(rows: Rows): void
}

export type PairParts = {
  readonly settings: PairSettings
  readonly clock: Clock
  readonly store: SharedStore
  readonly breadcrumbs: Breadcrumbs
  readonly queues: Pick<DeviceQueues, 'run'>
  readonly state: () => State
  readonly feed: (input: Input) => void
  readonly troubleWith: RowCheck
  readonly sideRows: SideRows
  readonly position: { load(): Position | undefined; save(position: Position): void }
  /** `settings`: a digest of each part of the configuration in force. */
  readonly about: () => { version: string; url?: string; settings: Readonly<Record<string, string>> }
  readonly measure: (host: string) => Omit<Sighting, 'verdict'>
  /** After the role has changed, and after the leader's rows were adopted. */
  readonly onChange: (what: 'role' | 'rows') => void
}

/** etcd is asked this often: every second with the default lease. */
export function tickMsOf({ leaseMs }: PairSettings): number {
  return Math.ceil(leaseMs / 15)
}
