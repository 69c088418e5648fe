import { completedCleanStops, updateCleanStopIndicators } from '../../src/core/cluster/clean-stops.ts'
import { buildClusterModel } from '../../src/core/cluster/model.ts'
import { buildPeerViewFromModel } from '../../src/core/cluster/peer-view.ts'
import { decide } from '../../src/core/decide.ts'
import { hasOutletsToRestore } from '../../src/core/restart.ts'
import { toDurableSnapshot } from '../../src/core/state/apply.ts'
import { initialState } from '../../src/core/state/initial.ts'
import { stepUpdates } from '../../src/core/updates/step.ts'
import { applyChanges } from '../support/core/apply-changes.ts'

/** The functions that the simulation drives. They are passed in, so that a mutant can replace the real core. */
export type Core = {
  readonly decide: typeof decide
  readonly stepUpdates: typeof stepUpdates
  readonly apply: typeof applyChanges
  readonly snapshotOf: typeof toDurableSnapshot
  readonly initialState: typeof initialState
  readonly owesPower: typeof hasOutletsToRestore
  /** The functions that evaluate the views of a Proxmox cluster. */
  readonly cluster: ClusterCore
}

export type ClusterCore = {
  readonly judgeCluster: typeof buildClusterModel
  readonly peersOf: typeof buildPeerViewFromModel
  readonly watchStops: typeof updateCleanStopIndicators
  readonly goneCleanly: typeof completedCleanStops
}

const realCluster: ClusterCore = {
  judgeCluster: buildClusterModel,
  peersOf: buildPeerViewFromModel,
  watchStops: updateCleanStopIndicators,
  goneCleanly: completedCleanStops,
}

export const realCore: Core = {
  decide,
  stepUpdates,
  apply: applyChanges,
  snapshotOf: toDurableSnapshot,
  initialState,
  owesPower: hasOutletsToRestore,
  cluster: realCluster,
}

/** Bugs that an engine could have even with a correct core. They are injected into the harness itself. */
export type EngineFlaws = {
  /** Commands are sent before the transaction that records them is on disk. */
  readonly sendsBeforeCommit?: boolean
  /** On a full disk the ON is refused too. */
  readonly onNeedsCommit?: boolean
  /** Alerts are written to the inbox in a separate transaction after the decision is committed. */
  readonly announcesAfterCommit?: boolean
}
