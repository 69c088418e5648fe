import type { HoldTarget } from '../../core/actions/hold-rules.ts'
import type { ClusterInputs } from '../../core/checks/frame/context.ts'
import type { ExternalFacts } from '../../core/cluster/external-facts.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import type { Hold } from '../../core/codes.ts'
import type { ProbeReplies } from '../../core/guests/activity.ts'
import type {
  ApplicationRecord,
  ApplicationReply,
  ClusterApplicationPolicy,
  OutsideReply,
  RestartAnnouncement,
  StartPageTitle,
} from '../../core/state/features/applications.ts'
import type { ActionResult } from '../../core/state/features/cluster-actions.ts'
import type { GuestRecoveryPolicy } from '../../core/state/features/guests.ts'
import type { Input, State } from '../../core/state/types.ts'
import type { VmActionRequest } from '../../ports/actions.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { WatchMarks } from '../../ports/host-archive.ts'
import type { ServiceJournal } from '../../ports/journal.ts'
import type { LeaderGate } from '../../ports/pair.ts'
import type { VmApi } from '../../ports/vms.ts'
import type { ApplicationTarget } from './applications/probes.ts'

/** The dependencies of the VM monitor for one cluster. */
export type GuestMonitorDeps = {
  readonly clock: Clock
  readonly watch: Pick<ClusterWatch, 'cluster' | 'refresh' | 'inspectGuest' | 'permissions'>
  /** Set in a multi-instance setup, where only the leader monitors guests. */
  readonly gate?: LeaderGate
  readonly vms: VmApi
  readonly model: () => ClusterModel
  readonly intervalMs: number
  readonly journal: ServiceJournal
  readonly dispatch: (input: Input) => void
  readonly alerts: () => State['alerts']
  readonly log: (level: 'warn' | 'error', sentence: string) => void
  /**
   * Returns the policy for resetting hung VMs, or undefined while `guests.recover` is off. A reload may change it at
   * any time.
   */
  readonly recovery: () => GuestRecoveryPolicy | undefined
  readonly toHoldTarget: (guest: GuestModel, model: ClusterModel) => HoldTarget
  readonly findGlobalHold: (target: HoldTarget) => Hold | undefined
  readonly isStallExplained: (target: HoldTarget) => boolean
  /** Performs an action on a VM, such as a reset. */
  readonly runAction: (
    purpose: 'guest-recovery' | 'guest-order' | 'reboot-stop' | 'order',
    guest: GuestModel,
    work: VmActionRequest,
  ) => Promise<ActionResult>
  /**
   * Probes a guest. `knownAddresses` lists addresses that replied earlier. They are needed because the agent of a hung
   * guest no longer reports its addresses.
   */
  readonly probe: (guest: GuestModel, knownAddresses: readonly string[]) => Promise<ProbeReplies>
  readonly state: () => State
  readonly applications: ApplicationDeps
  readonly runsWatchdog: (guest: GuestModel) => boolean
  /** Aborts all work on shutdown, including pending VM API calls. */
  readonly signal: AbortSignal
}

export type ApplicationDeps = {
  readonly policy: () => ClusterApplicationPolicy
  readonly facts: () => ExternalFacts
  /** Returns the inputs of the cluster's checks, once it has been evaluated. */
  readonly getCheckInputs?: () => ClusterInputs | undefined
  readonly probe: (targets: readonly ApplicationTarget[]) => Promise<ReadonlyMap<ApplicationTarget, ApplicationReply>>
  readonly readTitle: (target: ApplicationTarget) => Promise<StartPageTitle>
  /** Asks a name server for a name on the internet. Returns undefined, and sends nothing, unless the internet is known to work. */
  readonly askForOutsideName: (target: ApplicationTarget) => Promise<OutsideReply | undefined>
  readonly labAddresses?: ReadonlySet<string>
  /** Returns the addresses of nodes, power devices and the watchdog, and those of the guests in other clusters. */
  readonly listTakenAddresses: (model: ClusterModel) => Record<'reserved' | 'otherClusters', ReadonlySet<string>>
  readonly marks?: WatchMarks
  readonly isLeaderRecording?: () => boolean
  readonly readAnnouncement: (guest: GuestModel, record: ApplicationRecord) => RestartAnnouncement | undefined
}
