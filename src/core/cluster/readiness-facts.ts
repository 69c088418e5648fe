import type { DependencyMap } from '../state/features/dependencies.ts'
import type { PowerOutage } from '../state/features/ups.ts'
import type { GuestRuns } from './guest-runs.ts'
import type { Startall } from './startall.ts'
import type { StorageFolder } from './storage-folders.ts'
import type { GuestConfig } from './types.ts'

/** The facts about a cluster that its model lacks, and that decide whether a guest is ready to start. */
export type ReadinessFacts = {
  readonly runs: GuestRuns
  readonly nodeRuns: NodeRuns
  /** Undefined until the storage definitions have been read. */
  readonly folders: readonly StorageFolder[] | undefined
  readonly dependencies: DependencyMap
  /** The configurations that were read for a start because polling has not provided them, by guest ID. */
  readonly configs?: ReadonlyMap<string, GuestConfig>
  /** The current power failure, or else the last one. */
  readonly outage?: Pick<PowerOutage, 'headroom' | 'endedAt'>
}

/** A boot is recorded once its `startall` has begun. */
export type RecordedBoot = Startall & {
  readonly bootedS: number
  readonly bootId?: string
  /** Whether the boot followed a crash or a hang, or anything else that is not known to be harmless. */
  readonly isAfterFailure: boolean
}

/** The record of a node. Its times are in seconds on the node's clock. */
export type NodeRun = {
  /** When the record began. */
  readonly sinceS: number
  /** The recent boots, oldest first. */
  readonly boots: readonly RecordedBoot[]
  /** For each inactive storage, the time after which a guest that is seen running is known to run without it. */
  readonly absentStorages: Readonly<Record<string, number>>
}
export type NodeRuns = Readonly<Record<string, NodeRun | undefined>>
