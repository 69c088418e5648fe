import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import type { Lrm } from '../cluster/types.ts'
import type { Diagnosis } from '../guests/diagnosis.ts'
import type { InsideFacts } from '../node-watchdog/inside.ts'
import type { DisarmRow } from '../state/features/disarm.ts'
import type { ProxmoxFeature } from './access/features.ts'
import type { Permissions } from './access/missing.ts'
import type { AuditCode, FindingSeverity } from './codes.ts'
import type { MuxJournal } from './mux-journal.ts'

export type Finding = {
  readonly code: AuditCode
  readonly severity: FindingSeverity
  readonly cluster?: string
  readonly node?: string
  /** What was found. */
  readonly sentence: string
  readonly why: string
  /** What to do. */
  readonly remedy: string
}

/** What is known of one node's watchdog. What could not be read is missing. */
export type NodeFacts = {
  readonly node: string
  readonly online?: boolean
  readonly lrm?: Lrm
  /** It is the HA manager now. */
  readonly master: boolean
  readonly journal?: MuxJournal
  /** Why it has no journal. */
  readonly journalTrouble?: string
  readonly inside?: InsideFacts
  readonly insideTrouble?: string
}

export type AuditedEndpoint = {
  readonly url: string
  readonly trust: 'fingerprint' | 'ca' | 'system' | 'nothing'
}

/** What is stopped by the end of a stage of the plan for power failures, and whether HA can be disarmed before. */
export type UpsStage = {
  readonly name: string
  readonly stops: readonly string[]
  readonly disarmsHa: boolean
  /** Why it cannot. */
  readonly why?: string
}

export type AuditedGuest = Diagnosis & { readonly guest: GuestModel }

export type AuditedCluster = {
  readonly cluster: string
  /** Missing where nothing of it is known. */
  readonly model?: ClusterModel
  readonly nodes: readonly NodeFacts[]
  readonly endpoints: readonly AuditedEndpoint[]
  readonly features: readonly ProxmoxFeature[]
  readonly permissions?: Permissions
  readonly disarmed: readonly DisarmRow[]
  readonly guestWatchdogs?: readonly AuditedGuest[]
  readonly upsStages?: readonly UpsStage[]
}

/** Something on our way to a dead host or to a person. Addresses as they were resolved; empty where that failed. */
export type Relied = {
  readonly what: 'power-device' | 'name-server' | 'gateway' | 'channel' | 'relay' | 'heartbeat'
  readonly name: string
  readonly addresses: readonly string[]
}

/** What our own alerting depends on. What is only known to the running watchdog is missing without it. */
export type OwnPath = {
  readonly nowMs: number
  readonly ownAddresses: readonly string[]
  readonly relied: readonly Relied[]
  readonly channels: readonly string[]
  /** Those outside who notice when the watchdog fails. */
  readonly heartbeats: readonly string[]
  readonly relay: boolean
  readonly drill?: { readonly lastMs?: number; readonly lastOk?: boolean; readonly lastOkMs?: number }
  readonly fping: boolean
  readonly stateDirectory: string
  readonly stateOnTmpfs: boolean
  /** Where other machines can read without a login, if they can. */
  readonly openApi?: { readonly where: string; readonly withPage: boolean }
  /** The container image that we run from, where that is known. */
  readonly image?: { readonly reference: string; readonly pinned: boolean }
}

export type AuditInput = { readonly clusters: readonly AuditedCluster[]; readonly path: OwnPath }
