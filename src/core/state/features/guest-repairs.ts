import type { Hold } from '../../codes.ts'
import type { Instant } from '../../time.ts'
import type { ActionAttempt, ClusterActionByKind } from './cluster-actions.ts'

/** The failures after which a guest should be running, but is not. */
export const LOSS_CAUSES = [
  'node-failure',
  'power-failure',
  'boot-start',
  'ha-error',
  'oom',
  'io-error',
  'restart',
  'reset',
  'crash',
] as const
export type LossCause = (typeof LOSS_CAUSES)[number]

/** The facts about a guest that decide whether and how it can be started. They come from a node with quorum. */
export type StartStatus = {
  readonly node: string
  /** Whether HA manages the guest. */
  readonly ha: boolean
  readonly haState?: string
  readonly lock?: string
  readonly isPaused?: boolean
  /** A storage that the guest needs, and that is known to be inactive. */
  readonly missingStorage?: string
}

/** A reason why a guest is not ready to start. */
export type Unreadiness = Hold & {
  /** Set if the reason is only a doubt. The power failure plan starts the guest once it has waited this long. */
  readonly patienceMs?: number
}

export type StartAction =
  | ClusterActionByKind<'start-guest' | 'clear-backup-lock' | 'request-ha-state'>
  | { readonly do: 'resume-vm'; readonly node: string; readonly vmid: number }

export type GuestLoss = {
  readonly cause: LossCause
  /** The time of the loss in seconds on the node's clock. It tells one loss of a guest from the next. */
  readonly atS: number
  /** Whether the guest was last seen running more than a day ago. */
  readonly isOld: boolean
  /** Whether a storage of the guest was away or full when it was lost. */
  readonly hadStorageFault: boolean
}

/** A guest that is lost, or whose repair has not ended yet. */
export type ObservedGuest = StartStatus & {
  readonly guest: string
  readonly name: string
  /** The configured hosts that are the guest's node and the guest itself. */
  readonly host?: string
  readonly guestHost?: string
  readonly order?: number
  readonly upMs: number
  readonly running?: boolean
  readonly haRequest?: string
  readonly haReadAt?: Instant
  readonly patching?: boolean
  readonly loss?: GuestLoss
  /** The reason why the guest cannot be started now. */
  readonly obstacle?: Hold
  /** The reason why a start could do harm. A person's order overrules it. */
  readonly unreadiness?: Hold
  /** Describes a missing share that it may need, even if it has waited long enough for that. */
  readonly mountWarning?: string
  /** The guests that must not run beside it, whether or not they are running. */
  readonly rivals?: readonly string[]
  /** A further reason, which applies only to `guests.restart`. */
  readonly objection?: Hold
  /** Whether the guest's configuration and its node's task log were read just now. */
  readonly isConfirmed: boolean
}

export type LostGuests = {
  readonly cluster: string
  readonly guests: readonly ObservedGuest[]
  readonly oomKills: readonly { readonly guest: string; readonly node: string; readonly at: Instant }[]
}

/** The attempts to bring one guest back. The row is removed a day after the last of them. */
export type GuestRepair = {
  readonly cluster: string
  readonly guest: string
  readonly name: string
  readonly node: string
  /** The loss that is being repaired. Undefined once it has ended. */
  readonly loss?: Pick<GuestLoss, 'cause' | 'atS'>
  readonly attempt: ActionAttempt
  readonly lastAction?: StartAction['do']
  /** Describes a share that the guest may need, and that was missing at the last attempt to start it. */
  readonly mountWarning?: string
  /** When the repair succeeded. The guest may not be listed as running yet. */
  readonly startedAt?: Instant
  /** The last attempt for each loss of the last day, oldest first. */
  readonly history: readonly {
    readonly at: Instant
    readonly node: string
    readonly cause: LossCause
    readonly lostS: number
  }[]
  /** The reason why nothing is being done. If it is lasting, the guest needs its owner. */
  readonly hold?: Hold
  /** Set from before HA is asked to disable the guest until HA has another request for it. */
  readonly mustEnable?: true
  /** Set once HA has been asked to start the disabled guest. */
  readonly isEnabling?: true
  /** Set once dry-run has reported the repair. */
  readonly wouldStart?: true
  /** Set once a lasting hold has been reported for this loss. */
  readonly wasRefused?: true
  /** When a person asked for one more attempt, if it has not been made yet. */
  readonly orderedAt?: Instant
}

/**
 * Whether the watchdog will bring a guest back. `reason` is a sentence that says why not, or why not yet.
 * - `off`: no setting permits it.
 * - `refused`: it will not, unless the owner changes something.
 * - `held`: it is open, for example during a pause.
 */
export type RepairOutlook = {
  readonly kind: 'off' | 'refused' | 'held' | 'expected'
  readonly reason?: string
  /** Set if the guest would not be ready, so that "Start at boot" is no remedy. */
  readonly isUnready?: true
  /** Set if `reason` says only that the guest is locked. */
  readonly isLocked?: true
}

export type RepairPurpose = 'missed-start' | 'guest-repair' | 'guest-order' | 'late-start' | 'ha-enable'

export type RepairAction = {
  readonly id: string
  readonly purpose: RepairPurpose | 'service-repair'
  readonly cluster: string
  readonly request: StartAction | ClusterActionByKind<'start-service'>
  readonly limitMs: number
}

export function getLostS({ loss, history }: GuestRepair): number {
  return loss?.atS ?? history.at(-1)?.lostS ?? 0
}
