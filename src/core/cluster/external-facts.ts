import type { AlertFacts } from '../alert-catalog/built-in-types.ts'
import type { PowerPlanImpact } from '../queries/plan-impact.ts'
import type { LastReboots } from '../reboots/types.ts'
import type { ApplicationReport, FirstScanProgress, RestartOutlook, SecureUrl } from '../state/features/applications.ts'
import type { LossCause, RepairOutlook } from '../state/features/guest-repairs.ts'
import type { GuestOutages, SignWait, StopRequest } from '../state/features/guests.ts'
import type { State } from '../state/types.ts'
import type { ClockStep, Instant } from '../time.ts'
import type { GuestRun, GuestRuns } from './guest-runs.ts'
import type { ClusterHost } from './host-matching.ts'
import type { ClusterModel, GuestModel } from './model-types.ts'
import type { ReadinessFacts } from './readiness-facts.ts'
import type { Feature } from './sections.ts'
import type { BackupServerFacts } from './server-storages.ts'
import type { StorageAbsences } from './storage-absences.ts'
import type { ApiFailure } from './types.ts'

/** What is known about the applications in a cluster's guests. */
export interface ApplicationFacts {
  readonly firstScan: { getProgress(): FirstScanProgress | undefined }
  isInUse(): boolean
  describe(guest: GuestModel): ApplicationReport
  /**
   * Returns a function that predicts the restarts of a guest, by application. It returns none unless they are allowed. A
   * preview passes the `state` that its order would leave.
   */
  createRestartPredictor(state?: State): (guest: GuestModel) => ReadonlyMap<string, RestartOutlook>
  /** Lists the guests that may have an application that is down or cannot be probed. Checks need to look at no others. */
  listTroubledIds(): readonly string[]
  listConfiguredVmids(): readonly number[]
  listSecureUrls(model: ClusterModel): readonly SecureUrl[]
}

/**
 * The failed backups that a later backup has made good, each with the node on which it ran. A key names the run and,
 * unless the whole job failed, the guest.
 */
export type EndedBackupFailures = Readonly<Record<string, string>>

/** Information about the cluster from other components. A missing field means that nothing is known. */
export type ExternalFacts = {
  /** The nodes that are about to be fenced (reset), according to their live journals. */
  readonly imminentFences?: Readonly<Record<string, { readonly at: Instant; readonly sentence: string }>>
  readonly reboots?: LastReboots
  /** Whether the watchdog itself has set Ceph's `noout` flag, for an update or a power failure. */
  readonly ownsNoout?: boolean
  /** If a node was off at `wallMs` because of an action by the watchdog, returns a description of that action. */
  readonly explainWatchdogOutage?: (node: string, wallMs: number) => string | undefined
  /** The nodes that are in maintenance, are being updated by the watchdog, or were switched off on purpose. */
  readonly nodesExpectedDown?: readonly string[]
  /** The subset of `nodesExpectedDown` that their owners have left off. No planned work will bring them back. */
  readonly nodesLeftOff?: readonly string[]
  /** The names of all hosts that are expected to be away, including those outside the cluster. */
  readonly hostsExpectedAway?: readonly string[]
  /** The time at which each node's journal last showed a crash. */
  readonly crashes?: Readonly<Record<string, Instant>>
  /** What the power failure plan has taken out of service. The plan sends its own notifications about that. */
  readonly powerFailure?: PowerPlanImpact
  /** The name that stands for the cluster in a text, if the whole site has only one node. */
  readonly onlyNode?: string
  /** The configured hosts of the cluster. */
  readonly hosts?: readonly ClusterHost[]
  /** The hosts that have been matched to a cluster node, also before a restart of the watchdog. */
  readonly hostsMatchedToNodes?: readonly string[]
  /**
   * The configured API endpoints and their nodes, if known. A node without an endpoint is listed with `endpoint: ''`.
   */
  readonly endpoints?: readonly { readonly endpoint: string; readonly node?: string }[]
  readonly backupServers?: readonly BackupServerFacts[]
  /** The node that runs the cluster's QDevice, itself or in a guest. */
  readonly qdeviceNode?: string
  /** Returns the configured hosts that serve a storage, themselves or in a guest. */
  readonly listStorageHosts?: (storage: string) => readonly string[]
  /** Reports whether the host of a node is configured with `mayBeOff`. */
  readonly mayBeOff?: (node: string) => boolean
  /** Reports whether the probes show that the host of a node is booting. */
  readonly isBooting?: (node: string) => boolean
  /** Where each guest was last seen running, also before a restart of the watchdog. */
  readonly guestRuns?: GuestRuns
  readonly readiness?: ReadinessFacts
  readonly endedBackupFailures?: EndedBackupFailures
  readonly storageAbsences?: StorageAbsences
  readonly applications?: ApplicationFacts
  /** The token's privileges by path, as they were last read. */
  readonly privileges?: Readonly<Record<string, readonly string[]>>
  /** Predicts whether the watchdog would bring a guest back from such a loss. */
  readonly predictRepair?: (guest: GuestModel, cause: LossCause) => RepairOutlook
  /** Reports whether a node is down, so that the guests that Proxmox still lists there do not run. */
  readonly isNodeDead?: (node: string, model: ClusterModel) => boolean
  /** Returns the facts of a VM's `ProxmoxGuestHung`, if that is raised. */
  readonly findHang?: (guestId: string) => AlertFacts | undefined
  /** Returns since when `PveGuestFrozen` has been pending or firing for a VM. Proxmox does not date a freeze. */
  readonly findFreezeMs?: (guestId: string) => number | undefined
  /** Reports whether `ProxmoxGuestHung` has been firing for a VM, or its wait for a sign of life has ended, since `since`. */
  readonly wasReportedHung?: (guestId: string, since: Instant) => boolean
  /** Reports whether a VM has stopped responding so recently that its hang cannot be reported yet. */
  readonly isHangSuspected?: (guestId: string) => boolean
  /** Returns the watchdog's own request to stop a VM whose QEMU process has frozen. */
  readonly findResetRequest?: (guestId: string) => StopRequest | undefined
  readonly findOutages?: (guestId: string) => GuestOutages | undefined
  /** Counts a guest's own boots within the last hour, as far as this process has seen them. */
  readonly countBoots?: (guestId: string) => number
  /** Returns the stored times of a guest's latest own boots that no task has caused. */
  readonly findRebootsMs?: (guestId: string) => readonly number[] | undefined
  /** Returns the time since a guest last booted, which a VM can do within its process. */
  readonly measureUptimeMs?: (guest: GuestModel) => number | undefined
  readonly isMuted?: (guestId: string) => boolean
  /** Returns the signs of life that a guest owes since its last failure. */
  readonly findSignWait?: (guestId: string, run: GuestRun | undefined, model: ClusterModel) => SignWait | undefined
  /** Returns when a guest's signs of life were last confirmed, as at the end of a wait. That is on its node's clock. */
  readonly findSignsS?: (guestId: string) => number | undefined
  /** When this process began to watch the cluster. */
  readonly watchedSince?: Instant
  /** The latest forward step of the watchdog's wall clock. */
  readonly clockStep?: ClockStep
  /** True if `journals` is turned off in the configuration. */
  readonly ignoresJournals?: boolean
  /** The enabled features that stay quiet if the token lacks their privileges. */
  readonly optionalFeatures?: readonly Feature[]
  /** The serial numbers of the disks that the owner has removed on purpose. */
  readonly removedDisks?: readonly string[]
  /** Reports whether the latest poll of a node's journal was skipped, so that its last lines may be missing. */
  readonly isJournalBehind?: (node: string) => boolean
  /** The error for each node whose journal cannot be followed. */
  readonly journalErrors?: Readonly<Record<string, { readonly code: ApiFailure; readonly sentence: string }>>
}
