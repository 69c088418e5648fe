import type { AlertingPath } from '../audit/types.ts'
import type { ExternalFacts } from '../cluster/external-facts.ts'
import type { ClusterViews } from '../cluster/types.ts'
import type { GuardCode, Hold } from '../codes.ts'
import type { LostServices } from '../dependencies/queries.ts'
import type { CephPrediction } from '../placement/ceph.ts'
import type { FailoverFacts } from '../placement/failover-context.ts'
import type { RiskCode } from '../risk-catalog/catalog.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import type { Instant } from '../time.ts'

/** The severities of a prediction, from the mildest to the worst. */
export const WHAT_IF_SEVERITIES = ['ok', 'info', 'warning', 'critical'] as const
export type WhatIfSeverity = (typeof WHAT_IF_SEVERITIES)[number]

export const WHAT_IF_TOPICS = ['power', 'quorum', 'ceph', 'storage', 'guests', 'watchdog'] as const
export const GUEST_OUTCOMES = ['restarts', 'uncertain', 'not-restarted', 'waits', 'stays-off'] as const
export const RECOVERY_OUTCOMES = ['power-cycle', 'delayed', 'blocked', 'already-down'] as const

export type WhatIfCluster = FailoverFacts & {
  readonly views: ClusterViews
  readonly predictRepair?: ExternalFacts['predictRepair']
  readonly hasSkippedStartall?: (node: string) => boolean
  /** Instructions, including the command to run, for granting the API token access to bridges and resource mappings. */
  readonly grantCommand?: string
}

export type WhatIfInput = {
  readonly state: State
  readonly now: Instant
  readonly clusters: readonly WhatIfCluster[]
  readonly path: Pick<AlertingPath, 'heartbeats' | 'hasRelay'>
  /** Reports whether the owner has accepted that HA cannot restart a guest. No line then says so. */
  readonly isGuestIgnored?: (cluster: string, guest: string) => boolean
}

/** A hypothetical host failure, including everything that is unavailable while the host is down. */
export type SimulatedFailure = {
  readonly host: HostPolicy
  readonly membership?: { readonly cluster: WhatIfCluster; readonly node: string; readonly keepsQuorum: boolean }
  /** The other nodes that would lose quorum and reset themselves. They boot again, but cannot start their guests. */
  readonly fencedNodes: readonly string[]
  /** The services that stay away until the host is back. */
  readonly lost: LostServices
  /** Those of `lost`, and the services that return when HA has restarted a guest or a fenced node has booted. */
  readonly interrupted: LostServices
  /** The addresses of the guests that stay down. */
  readonly lostAddresses: ReadonlySet<string>
  /**
   * What would happen to this watchdog. It `restarts` if HA moves its guest or if it runs directly on a fenced node,
   * and it `is-replaced` if it stops but another instance is running.
   */
  readonly watchdog: 'runs' | 'restarts' | 'is-replaced' | 'stops'
}

export type WhatIfLine = {
  readonly topic: (typeof WHAT_IF_TOPICS)[number]
  readonly severity: WhatIfSeverity
  readonly sentence: string
  /** The code under which the list of risks may have the same finding. */
  readonly risk?: RiskCode
}

/**
 * One line of a prediction. `brief` is a short form for the summary, and is unset if the line should not appear in the
 * summary.
 */
export type PredictionLine = WhatIfLine & { readonly brief?: string }

export type PredictedGuestOutcome = {
  readonly id: string
  readonly name: string
  /**
   * What would happen to the guest:
   * - `restarts`, `uncertain`, `not-restarted`: HA manages the guest, and will, might or will not restart it.
   * - `waits`: HA does not manage the guest. Proxmox or the watchdog starts it when its node boots again.
   * - `stays-off`: HA does not manage the guest. It stays off after its node boots again.
   */
  readonly outcome: (typeof GUEST_OUTCOMES)[number]
  readonly target?: string
  readonly reason?: string
  /** The age of the replica that the guest would start from. Changes made since then are lost. */
  readonly replicaAgeMs?: number
}

export type RecoveryPrediction = {
  readonly outcome: (typeof RECOVERY_OUTCOMES)[number]
  readonly noticeMs: number
  /** The time from the failure until the host is back. Undefined if a guard blocks or delays the power cycle. */
  readonly backMs?: number
  /** Whether the boot time was measured. If not, the estimate uses the host's configured boot grace period. */
  readonly isMeasured: boolean
  readonly outlets: readonly string[]
  readonly holds: readonly Hold<GuardCode>[]
}

/** What would happen if a host failed now. */
export type WhatIfResult = {
  readonly host: string
  readonly severity: WhatIfSeverity
  readonly summary: string
  readonly lines: readonly WhatIfLine[]
  /** Sentences that describe what the prediction could not take into account. */
  readonly unseen: readonly string[]
  readonly recovery: RecoveryPrediction
  readonly quorum?: 'holds' | 'lost' | 'unknown'
  readonly ceph?: CephPrediction['outcome']
  readonly guests: readonly PredictedGuestOutcome[]
}
