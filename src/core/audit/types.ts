import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import type { LrmStatus } from '../cluster/types.ts'
import type { Diagnosis } from '../guests/diagnosis.ts'
import type { NodeWatchdogFacts } from '../node-watchdog/inspection.ts'
import type { FailoverFacts } from '../placement/failover-context.ts'
import type { Risk } from '../risk-catalog/risk.ts'
import type { DependencyMap } from '../state/features/dependencies.ts'
import type { DisarmRow } from '../state/features/disarm.ts'
import type { ProxmoxFeature } from './access/features.ts'
import type { Permissions } from './access/privileges.ts'
import type { WatchdogMuxJournalState } from './mux-journal.ts'

/** The facts about one node's watchdog. Fields that could not be read are omitted. */
export type NodeFacts = {
  readonly node: string
  readonly online?: boolean
  readonly lrm?: LrmStatus
  /** True if the node is the current HA manager. */
  readonly master: boolean
  readonly journal?: WatchdogMuxJournalState
  /** The reason why the journal could not be read. */
  readonly journalError?: string
  readonly inside?: NodeWatchdogFacts
  readonly inspectionError?: string
  /** Whether a hardware timer has passed its test, or is needed because the node has no outlet. */
  readonly timer?: 'proved' | 'needed'
}

export type AuditedEndpoint = {
  readonly url: string
  readonly trust: 'fingerprint' | 'ca' | 'system' | 'nothing'
}

export type AuditedGuest = Diagnosis & { readonly guest: GuestModel }

export type AuditedCluster = {
  readonly cluster: string
  /** The merged state of the cluster, or undefined if nothing is known about it. */
  readonly model?: ClusterModel
  readonly nodes: readonly NodeFacts[]
  readonly endpoints: readonly AuditedEndpoint[]
  readonly features: readonly ProxmoxFeature[]
  readonly permissions?: Permissions
  readonly disarmed: readonly DisarmRow[]
  readonly guestWatchdogs?: readonly AuditedGuest[]
  readonly failover?: FailoverFacts
  readonly armedHaRisks?: readonly Risk[]
}

/**
 * Everything that the watchdog depends on to deliver alerts. Fields that only the daemon can provide are omitted if the
 * daemon is not running.
 */
export type AlertingPath = {
  readonly nowMs: number
  readonly channels: readonly string[]
  /** The external services that would notice a failure of the watchdog. */
  readonly heartbeats: readonly string[]
  readonly hasRelay: boolean
  readonly drill?: { readonly lastMs?: number; readonly lastOk?: boolean; readonly lastOkMs?: number }
  /** The time of each channel's last successful test ring. */
  readonly testRings?: Readonly<Record<string, number>>
  readonly hasFping: boolean
  readonly stateDirectory: string
  readonly stateOnTmpfs: boolean
  /** The address at which other machines can read the API without logging in, if there is one. */
  readonly openApi?: { readonly address: string; readonly withPage: boolean }
  /** The container image that the watchdog runs from, if known. */
  readonly image?: { readonly reference: string; readonly pinned: boolean }
}

export type AlertingTargets = Pick<AlertingPath, 'channels' | 'heartbeats' | 'hasRelay'>

export type AuditInput = {
  readonly clusters: readonly AuditedCluster[]
  readonly path: AlertingPath
  readonly dependencies: DependencyMap
}
