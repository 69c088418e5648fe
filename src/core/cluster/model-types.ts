import type { QDevice, QuorumMargin } from '../state/features/update-observation.ts'
import type { Instant } from '../time.ts'
import type { ViewComparison, ViewQuality } from './agreement.ts'
import type { TrustedReading } from './trusted-readings.ts'
import type {
  BackupSettings,
  CephStatus,
  Certificate,
  CorosyncMember,
  GuestRequirements,
  GuestResource,
  HaStatus,
  LrmStatus,
  NodeRow,
  NodeStatusReading,
  NodeUpdates,
  NodeVotes,
  ReadError,
  ReplicationStatus,
  Section,
  ServiceState,
  Task,
} from './types.ts'

/** The state of one Proxmox cluster, merged from the views of its nodes. Fields that could not be read are omitted. */
export type ClusterModel = {
  readonly cluster: string
  readonly ownName?: string
  /** The token or user as which the watchdog acts. */
  readonly authId?: string
  /** The time when the model was built. */
  readonly at: Instant
  /** The poll interval, which determines when data counts as stale. */
  readonly pollMs?: number
  readonly viewComparison: ViewComparison
  /**
   * True if a node with quorum has recently reported the cluster state. Otherwise the model holds only the last known
   * values.
   */
  readonly trusted: boolean
  /**
   * All nodes, online or not, according to a node with quorum. Undefined without one, and for a standalone node, because
   * a node whose corosync is down also calls itself standalone.
   */
  readonly members?: readonly CorosyncMember[]
  /** How many votes the cluster can lose and still have quorum. Only reports from nodes with quorum are used. */
  readonly margin?: QuorumMargin
  /**
   * The number of quorum votes per node. Undefined if no node reports them, in which case each node is assumed to have
   * one vote.
   */
  readonly votes?: readonly NodeVotes[]
  readonly qdevice?: TrustedReading<QDevice>
  readonly ha?: TrustedReading<HaStatus>
  readonly nodes: readonly NodeModel[]
  readonly guests: readonly GuestModel[]
  readonly storages: readonly StorageModel[]
  readonly replication: readonly ReplicationModel[]
  readonly backups?: TrustedReading<BackupSettings>
  /** All known tasks, newest first. Running tasks have no end time. */
  readonly tasks: readonly Task[]
  readonly ceph?: TrustedReading<CephStatus>
  /** The age and freshness of each kind of cluster-wide data, based on the latest poll result. */
  readonly sections: Readonly<Partial<Record<Section, SectionState>>>
  /** The API endpoints that have not responded successfully yet, with their errors. */
  readonly unreachableEndpointErrors: Readonly<Record<string, ReadError>>
}

export type SectionState = { readonly node?: string; readonly ageMs?: number; readonly fresh: boolean }

export type NodeModel = {
  readonly name: string
  readonly nodeId?: number
  readonly ip?: string
  /** Whether the node is online according to a node with quorum. Undefined if no such node has responded recently. */
  readonly online?: boolean
  /**
   * How far the cluster state reported by this node can be trusted. The value is `silent` if the node has never
   * responded or has no API endpoint.
   */
  readonly viewQuality: ViewQuality
  /** True if the node has its own endpoint and that endpoint has responded at least once. */
  readonly hasResponded: boolean
  readonly endpoint?: string
  readonly viewAgeMs?: number
  /** Whether the cluster would lose quorum without this node. Undefined if this is unknown or the node is offline. */
  readonly costsQuorum?: boolean
  /** The node's state according to the HA manager: online, maintenance, unknown, fence or gone. */
  readonly haState?: string
  readonly lrm?: LrmStatus
  /**
   * True if an operator requested HA maintenance mode for the node. Also true if HA itself put the node into
   * maintenance mode, as it does before a reboot. The second case applies only while the node is still a cluster
   * member.
   */
  readonly inMaintenance: boolean
  /**
   * Whether the other nodes list this node as a member. Reports from nodes with quorum take precedence. A standalone
   * node is treated as present if it responds. Undefined if unknown.
   */
  readonly isPresent?: boolean
  /**
   * Whether the node is rebooting or shutting down, according to the last status of its local resource manager (LRM).
   * Undefined if that status indicates neither.
   */
  readonly stopping?: 'rebooting' | 'shut-down'
  /** The node's entry in the cluster resource list. It is set only while the node is online. */
  readonly resourceRow?: NodeRow
  readonly own?: TrustedReading<NodeStatusReading>
  readonly uptimeS?: number
  readonly version?: string
  readonly kernel?: string
  readonly updates?: TrustedReading<NodeUpdates>
  readonly rebootRequired?: boolean
  readonly certificates?: TrustedReading<readonly Certificate[]>
  readonly services?: TrustedReading<readonly ServiceState[]>
  /** The node's clock minus the watchdog's clock, in seconds. */
  readonly clockOffsetS?: number
  readonly errors: Readonly<Partial<Record<Section, ReadError>>>
  /** The age in milliseconds of each kind of data that was polled from this node. */
  readonly sectionAgesMs: Readonly<Partial<Record<Section, number>>>
}

export type GuestModel = {
  readonly id: string
  readonly vmid: number
  readonly type: 'qemu' | 'lxc'
  readonly name: string
  readonly node: string
  readonly template: boolean
  readonly tags: readonly string[]
  readonly lock?: string
  /**
   * Whether the guest is running. Undefined if its node is offline or if only nodes without quorum respond. A node
   * without quorum keeps reporting guests on other nodes as `running` long after they have stopped.
   */
  readonly running?: boolean
  /**
   * Set if the VM's process exists but the VM is not executing. The value is QEMU's run state, such as `io-error` or
   * `paused`. `running` stays true, because a frozen VM must be stopped or migrated like a running one.
   */
  readonly frozen?: string
  /** While `running` is unknown, the row that stands after a failed request or comes from a node without quorum. */
  readonly lastAnswer?: { readonly row: GuestResource; readonly ageMs: number; readonly hasQuorum: boolean }
  /** While `running` is unknown, whether its node has no quorum and lists it as stopped. */
  readonly isStoppedWithoutQuorum?: boolean
  /** The guest's latest entry in the cluster resource list. */
  readonly row: GuestResource
  readonly ageMs: number
  /** The guest's current and requested HA state. Undefined if HA does not manage it. */
  readonly ha?: { readonly state: string; readonly requestState?: string }
  readonly onboot?: boolean
  readonly ostype?: string
  readonly isApplication?: boolean
  readonly order?: number
  readonly upS?: number
  readonly downS?: number
  readonly agent?: boolean
  readonly watchdog?: string
  readonly addresses: readonly string[]
  readonly cardAddresses?: readonly string[]
  readonly configuredAddresses?: readonly string[]
  readonly macs?: readonly string[]
  readonly uuid?: string
  readonly devices?: readonly string[]
  /** The storages that the guest needs. Undefined if they are unknown. */
  readonly needs?: readonly string[]
  /** The directories and files of its node that the guest uses, which may be on any storage. */
  readonly hostPaths?: readonly string[]
  readonly fixedAddresses?: readonly string[]
  readonly hasPciDevice?: true
  readonly startNeeds?: GuestRequirements
  readonly configAgeMs?: number
  /** The creation time in seconds, on the clock of the guest's node. */
  readonly createdS?: number
  /** If another guest had this ID before, the Unix time at which that one was found to be gone. */
  readonly replacedS?: number
  /** The name that was read together with `uuid` and `macs`. It can lag behind `name`. */
  readonly configuredName?: string
  /** The task that is currently running on the guest. */
  readonly task?: Task
  /** The end time of the last successful backup, in seconds. */
  readonly lastGoodBackupS?: number
  /** Whether an enabled backup job covers the guest. */
  readonly backedUp?: boolean
  readonly backupJob?: 'enabled' | 'disabled' | 'none'
}

export type StorageModel = {
  readonly storage: string
  readonly node: string
  readonly type: string
  readonly content: string
  readonly shared: boolean
  /** Whether the storage is active. Undefined if this is unknown, for example because the node is offline. */
  readonly active?: boolean
  /** While `active` is unknown, what the node itself has last answered, if that still stands. */
  readonly lastActive?: boolean
  /** Set if the node itself was asked, instead of the cluster's list. */
  readonly isFromNode?: true
  readonly usedBytes: number
  readonly totalBytes: number
  readonly ageMs: number
}

export type ReplicationModel = ReplicationStatus & { readonly ageMs: number; readonly fresh: boolean }

/**
 * One backup of a guest. The start and end times are those of the whole task. If the backup failed, `status` holds the
 * reason.
 */
export type GuestBackup = {
  readonly storage?: string
  readonly startS: number
  readonly endS: number
  readonly node: string
  readonly ok: boolean
  readonly status: string
}
