import type { AlertingPath } from '../audit/types.ts'
import type { ClusterViews } from '../cluster/types.ts'
import type { GuardCode, Hold } from '../codes.ts'
import type { CephOutlook } from '../placement/ceph.ts'
import type { FailoverFacts } from '../placement/site.ts'
import type { State } from '../state/types.ts'
import type { At } from '../time.ts'

/** The severities of a prediction, from the mildest to the worst. */
export const WHAT_IF_SEVERITIES = ['ok', 'info', 'warning', 'critical'] as const
export type WhatIfSeverity = (typeof WHAT_IF_SEVERITIES)[number]

export const WHAT_IF_TOPICS = ['power', 'quorum', 'ceph', 'storage', 'guests', 'watchdog'] as const
export const GUEST_OUTCOMES = ['restarts', 'uncertain', 'not-restarted', 'waits', 'stays-off'] as const
export const RECOVERY_OUTCOMES = ['power-cycle', 'delayed', 'blocked', 'already-down'] as const

export type WhatIfCluster = FailoverFacts & {
  readonly views: ClusterViews
  /** A sentence with the command that lets the token see bridges and mappings. */
  readonly grantCommand?: string
}

export type WhatIfInput = {
  readonly state: State
  readonly now: At
  readonly clusters: readonly WhatIfCluster[]
  readonly path: Pick<AlertingPath, 'ownAddresses' | 'relied' | 'channels' | 'heartbeats' | 'relay'>
}

export type WhatIfLine = {
  readonly topic: (typeof WHAT_IF_TOPICS)[number]
  readonly severity: WhatIfSeverity
  readonly sentence: string
}

/** A line, and its few words for the summary if it belongs there. */
export type Statement = WhatIfLine & { readonly brief?: string }

export type GuestOutlook = {
  readonly id: string
  readonly name: string
  /**
   * The first three are for guests that HA manages. Of the others, one that `waits` starts when its node is back, and
   * one that `stays-off` does not.
   */
  readonly outcome: (typeof GUEST_OUTCOMES)[number]
  readonly target?: string
  readonly reason?: string
  /** The age of the replica from which it starts. Later changes are lost. */
  readonly replicaAgeMs?: number
}

export type RecoveryOutlook = {
  readonly outcome: (typeof RECOVERY_OUTCOMES)[number]
  readonly noticeMs: number
  /** The time from the failure until the host is back, unless a guard blocks or delays its power cycle. */
  readonly backMs?: number
  /** Whether the time to boot was measured. Otherwise it is the longest that the configuration allows. */
  readonly isMeasured: boolean
  readonly outlets: readonly string[]
  readonly holds: readonly Hold<GuardCode>[]
}

/** What would happen if a host failed now. */
export type WhatIf = {
  readonly host: string
  readonly severity: WhatIfSeverity
  readonly summary: string
  readonly lines: readonly WhatIfLine[]
  /** What the prediction could not see, as sentences. */
  readonly unseen: readonly string[]
  readonly recovery: RecoveryOutlook
  readonly quorum?: 'holds' | 'lost' | 'unknown'
  readonly ceph?: CephOutlook['outcome']
  readonly guests: readonly GuestOutlook[]
}
