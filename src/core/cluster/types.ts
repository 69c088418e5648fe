import type { QDevice } from '../state/features/update-observation.ts'
import type { Instant } from '../time.ts'
import type { Section } from './sections.ts'

/** A polled value and the time at which the response arrived, on the watchdog's clock. */
export type TimedReading<T> = {
  readonly at: Instant
  readonly value: T
  /**
   * The time of the last change for each tracked property, such as quorum (see change-times.ts). A property has no
   * entry if no change was observed.
   */
  readonly since?: Readonly<Record<string, Instant>>
}

/** The reasons why an API request can fail. These codes are stable and are used as metric labels. */
export const API_FAILURES = [
  'unreachable',
  'timeout',
  'tls',
  'fingerprint-mismatch',
  'unauthorized',
  'forbidden',
  'no-quorum',
  'peer-unreachable',
  'not-found',
  'not-supported',
  'rejected',
  'server-error',
  'malformed-answer',
  'too-large',
  'secret-missing',
  'wrong-cluster',
  'aborted',
] as const
export type ApiFailure = (typeof API_FAILURES)[number]

/** The services that every API request depends on. They cannot report their own failure. */
export const API_SERVICES = ['pveproxy', 'pvedaemon', 'pve-cluster'] as const
export type ApiService = (typeof API_SERVICES)[number]

export type ReadError = {
  readonly at: Instant
  readonly code: ApiFailure
  readonly sentence: string
  /** True if the node refuses a check's request, and has never returned this data. */
  readonly isNeverRead?: boolean
  /** The service whose absence causes this error, provided that the request was not for another node. */
  readonly deadService?: ApiService
}

export type { Section }

/** The value type of each kind of polled data (section). */
export type SectionValues = {
  readonly version: ApiVersion
  readonly status: ClusterStatus
  readonly votes: readonly NodeVotes[]
  readonly qdevice: QDevice
  readonly ha: HaStatus
  readonly resources: Resources
  readonly tasks: readonly Task[]
  readonly backups: BackupSettings
  readonly replication: readonly ReplicationStatus[]
  readonly node: NodeStatusReading
  readonly storage: readonly StorageStatus[]
  readonly services: readonly ServiceState[]
  readonly updates: NodeUpdates
  readonly certificates: readonly Certificate[]
  /** The configurations of the guests on the node, keyed by IDs such as `qemu/100`. */
  readonly guests: Readonly<Record<string, GuestConfig>>
  readonly ceph: CephStatus
}

/** One node's view of the cluster, read from its own endpoint. */
export type NodeView = { readonly [S in Exclude<Section, 'node'>]?: TimedReading<SectionValues[S]> } & {
  /** The name of the polled node within the cluster. */
  readonly node: string
  readonly endpoint: string
  /** The node's own status. Other nodes do not report this data. */
  readonly own?: TimedReading<NodeStatusReading>
  readonly errors: Readonly<Partial<Record<Section, ReadError>>>
}

/**
 * The data of a node without an endpoint, which another node has forwarded. It is kept apart from the views, because it
 * does not show that the watchdog can reach the node.
 */
export type RelayedReadings = Pick<NodeView, 'storage' | 'guests'>

/** The views of all nodes of one Proxmox cluster. They are kept separate so that they can be compared. */
export type ClusterViews = {
  /** The name of the cluster in the watchdog's configuration. */
  readonly cluster: string
  /** The name of the cluster in Proxmox, once a node has reported it. */
  readonly ownName?: string
  /** The token or user as which the watchdog acts, such as `watchdog@pve!main`. */
  readonly authId?: string
  readonly views: Readonly<Record<string, NodeView>>
  readonly relayed?: Readonly<Record<string, RelayedReadings>>
  /** The API endpoints that have not responded successfully yet, with their errors. */
  readonly unreached: Readonly<Record<string, ReadError>>
}

export type ApiVersion = { readonly version: string; readonly release: string; readonly repoId: string }

export type ClusterStatus = {
  /** The name of the cluster, or undefined for a standalone node. */
  readonly name?: string
  readonly quorate: boolean
  readonly configVersion?: number
  readonly members: readonly CorosyncMember[]
}
export type CorosyncMember = {
  readonly name: string
  readonly nodeId: number
  readonly ip?: string
  readonly online: boolean
  readonly local: boolean
}

export type NodeVotes = { readonly node: string; readonly nodeId: number; readonly votes: number }

export type HaStatus = {
  readonly quorate: boolean
  readonly master?: { readonly node: string; readonly timestampS: number }
  /**
   * Whether HA is armed. Disarming was added in pve-ha-manager 5.1.3 (Proxmox VE 9.2, or an updated 9.1), so the value
   * is `unknown` on older versions.
   */
  readonly armed: 'armed' | 'standby' | 'disarming' | 'disarmed' | 'unknown'
  readonly resourceMode?: string
  readonly lrms: readonly LrmStatus[]
  readonly services: readonly HaService[]
  /** The state of each node according to the HA manager: online, maintenance, unknown, fence or gone. */
  readonly nodeStates: Readonly<Record<string, string>>
  /** The nodes that an operator has put into maintenance. Undefined if the manager status could not be read. */
  readonly maintenanceWanted?: readonly string[]
}
export type LrmStatus = {
  readonly node: string
  readonly timestampS: number
  /** The state as reported, such as active, idle, maintenance, wait_for_agent_lock or lost_agent_lock. */
  readonly state: string
  /** True if Proxmox marks the LRM with `old timestamp - dead?`. */
  readonly dead: boolean
  /**
   * The state of the node's HA watchdog, which the LRM controls. If it is `active`, the node resets itself a minute
   * after it loses quorum.
   */
  readonly watchdog: 'active' | 'standby' | 'unknown'
  readonly words: string
  /**
   * The mode that the LRM last recorded: active, restart, shutdown, maintenance or disarm. The value persists until the
   * LRM starts again.
   */
  readonly mode?: string
}
export type HaService = {
  /** The service ID, such as `vm:100`. */
  readonly sid: string
  readonly node: string
  readonly state: string
  readonly requestState?: string
}

export type Resources = {
  readonly guests: readonly GuestResource[]
  readonly nodes: readonly NodeRow[]
  readonly storages: readonly StorageRow[]
}
export type GuestResource = {
  /** The guest ID, such as `qemu/100` or `lxc/101`. */
  readonly id: string
  readonly vmid: number
  readonly type: 'qemu' | 'lxc'
  readonly name: string
  readonly node: string
  readonly status: string
  readonly template: boolean
  readonly tags: readonly string[]
  readonly lock?: string
  readonly haState?: string
  readonly pool?: string
  /** The pools that the token may see. If `pool` is missing, the guest is in none of these, but may be in another. */
  readonly visiblePools?: readonly string[]
  readonly uptimeS: number
  readonly cpuRatio: number
  readonly cpus: number
  readonly memoryBytes: number
  readonly memoryMaxBytes: number
  readonly diskBytes: number
  readonly diskMaxBytes: number
  /** The memory of a VM's process, since Proxmox VE 9. `memoryBytes` may be only what the guest says that it uses. */
  readonly hostMemoryBytes?: number
  readonly netInBytes: number
  readonly netOutBytes: number
  readonly diskReadBytes: number
  /** It is zero for a VM whose QEMU monitor has not responded, and undefined if the row has no counters. */
  readonly diskWriteBytes?: number
}
export type NodeRow = {
  readonly node: string
  readonly online: boolean
  readonly haState?: string
  readonly uptimeS: number
  readonly cpuRatio: number
  readonly cpus: number
  readonly memoryBytes: number
  readonly memoryMaxBytes: number
  readonly diskBytes: number
  readonly diskMaxBytes: number
  readonly level: string
}
export type StorageRow = {
  /** The storage ID, such as `storage/pve1/local`. */
  readonly id: string
  readonly node: string
  readonly storage: string
  readonly status: string
  readonly shared: boolean
  readonly content: string
  readonly pluginType: string
  readonly usedBytes: number
  readonly totalBytes: number
}

export type Task = {
  readonly upid: string
  readonly node: string
  readonly type: string
  /** The ID of the guest or other object that the task operates on. */
  readonly id: string
  readonly user: string
  readonly startS: number
  readonly endS?: number
  /** `OK`, `WARNINGS: n` or an error message. Undefined while the task is running. */
  readonly status?: string
  /** The parsed log, or `unread` until it has been fetched. Logs are read only for backup and `startall` tasks. */
  readonly log?: TaskLog | 'unread'
  /** The storage that a backup writes to. It is read while the backup runs, and is undefined if the log names none. */
  readonly backupStorage?: string
  /** True if the task was seen earlier but the node no longer lists it. */
  readonly past?: true
}

/** The per-guest results in the log of a task. */
export type TaskLog = {
  /** False if the log could not be read completely. */
  readonly whole: boolean
  /** The outcome for each guest that the log names, by VMID. */
  readonly guests: Readonly<Record<string, { readonly ok: boolean; readonly why?: string }>>
  readonly command?: BackupCommand
  /**
   * The guests that the backup job should have backed up on this node but never attempted. Undefined if the job has no
   * explicit guest list or the log is incomplete.
   */
  readonly unreached?: readonly string[]
  /** Set if somebody has tried to stop the task. */
  readonly wasInterrupted?: true
  /** The final status, taken from the last line of the log. */
  readonly end?: string
}

/** The options with which a backup task was started. */
export type BackupCommand = Pick<BackupJob, 'vmids' | 'exclude' | 'pool' | 'storage'> & {
  readonly isAll: boolean
  /** Whether the task was started by the scheduler rather than manually. */
  readonly isScheduled: boolean
}

/**
 * A finished backup task. `log` is the parsed task log. It is undefined if the watchdog will not fetch this task's log.
 */
export type BackupRun = Task & { readonly endS: number; readonly log?: TaskLog }

export type BackupJob = {
  readonly id: string
  readonly enabled: boolean
  readonly schedule?: string
  readonly nextRunS?: number
  /**
   * The VMIDs of the guests that the job backs up. If undefined, the job backs up all guests except those in `exclude`.
   * `pool` and `node` further restrict the selection.
   */
  readonly vmids?: readonly number[]
  readonly exclude?: readonly number[]
  readonly pool?: string
  readonly node?: string
  readonly storage?: string
}

/** A Proxmox VE storage that is backed by a Backup Server datastore. `namespace` is empty for the root namespace. */
export type BackupServerStorage = {
  readonly storage: string
  readonly server: string
  readonly fingerprint?: string
  readonly datastore: string
  readonly namespace: string
  /** A hook script may disable a storage while its server sleeps. */
  readonly isDisabled?: boolean
}

export type BackupSettings = {
  readonly jobs: readonly BackupJob[]
  /** The cluster's Backup Server storages, or undefined if they could not be read. */
  readonly serverStorages?: readonly BackupServerStorage[]
  /** The guests that are in no backup job, not even a disabled one. */
  readonly notBackedUp: readonly { readonly id: string; readonly vmid: number; readonly name: string }[]
}

export type ReplicationStatus = {
  readonly id: string
  readonly guest: number
  readonly source: string
  readonly target: string
  readonly type: string
  readonly lastSyncS: number
  readonly lastTryS: number
  readonly nextSyncS: number
  readonly failures: number
  readonly durationS: number
  readonly error?: string
  readonly schedule?: string
  /** Set while the job is copying. That run began at `lastTryS`. */
  readonly isRunning?: true
  /** The reason why the job is intentionally not running, if there is one. */
  readonly idle?: 'disabled' | 'being removed'
}

export type NodeStatusReading = {
  readonly uptimeS: number
  readonly bootId?: string
  readonly kernel: string
  readonly pveVersion: string
  readonly loads: readonly number[]
  readonly cpuRatio: number
  readonly cpus: number
  readonly memoryBytes: number
  readonly memoryMaxBytes: number
  readonly rootUsedBytes: number
  readonly rootTotalBytes: number
  /** The space that is left for users other than root. */
  readonly rootAvailableBytes?: number
  /**
   * The time on the node's clock, in seconds. `clockOursS` is the time on the watchdog's clock midway through the
   * request. The difference between the two is the clock skew.
   */
  readonly clockS?: number
  readonly clockOursS?: number
}

export type StorageStatus = {
  readonly storage: string
  readonly type: string
  readonly content: string
  readonly enabled: boolean
  readonly active: boolean
  readonly shared: boolean
  readonly usedBytes: number
  readonly totalBytes: number
}
export type ServiceState = { readonly name: string; readonly state: string; readonly unitState: string }

export type NodeUpdates = {
  readonly pending: readonly {
    readonly package: string
    readonly from?: string
    readonly to: string
    readonly origin?: string
  }[]
  /** True if `pending` covers only Proxmox's own packages, because the full list requires the Sys.Modify privilege. */
  readonly isPartial?: boolean
  /** True if the list of pending updates could not be read. If true, `pending` is empty and must be ignored. */
  readonly pendingUnknown?: boolean
  readonly runningKernel?: string
  /**
   * The newest installed kernel. It is not necessarily the kernel that boots next, because another kernel may be
   * pinned.
   */
  readonly newestKernel?: string
}

export type Certificate = {
  readonly file: string
  readonly notBeforeS?: number
  readonly notAfterS: number
  readonly fingerprint?: string
  readonly subject?: string
}

export type GuestConfig = {
  readonly onboot: boolean
  /** The OS type, such as `alpine` for a container or `win11` for a VM. */
  readonly ostype?: string
  /** True for a container that runs one program instead of an init system, as most OCI images do. */
  readonly isApplication?: boolean
  readonly order?: number
  readonly upS?: number
  readonly downS?: number
  readonly agent: boolean
  readonly lock?: string
  /** The watchdog setting, such as `model=i6300esb,action=reset`. */
  readonly watchdog?: string
  /** The storages that hold the guest's disks, if they were read. */
  readonly storages?: readonly string[]
  /** The directories and files of its node that the guest uses. A virtiofs share, whose path is unknown, has its key. */
  readonly hostPaths?: readonly string[]
  /** The configured addresses with their bridge and VLAN, such as `192.0.2.7 vmbr0.1`. */
  readonly fixedAddresses?: readonly string[]
  readonly hasPciDevice?: true
  readonly startNeeds?: GuestRequirements
  /** The addresses from the guest's configuration or agent. */
  readonly addresses: readonly string[]
  /** Those of `addresses` that belong to the network cards in the configuration. */
  readonly cardAddresses?: readonly string[]
  /** Those of `addresses` that are in the configuration, and are therefore listed even while the guest is stopped. */
  readonly configuredAddresses?: readonly string[]
  /** The MAC addresses of the guest's network cards, in lower case. */
  readonly macs?: readonly string[]
  /** The passed-through devices that only one guest can use at a time, such as `hostpci 01:00.0`. */
  readonly devices?: readonly string[]
  /** The UUID that a VM's firmware reports (`smbios1`), in lower case. */
  readonly uuid?: string
  /** The creation time in seconds. Proxmox does not record it for containers. */
  readonly createdS?: number
  /** A VM's name or a container's host name. */
  readonly name?: string
}

export type MappingKind = 'pci' | 'usb' | 'dir'

/** The resources that a node must provide before the guest can start on it. */
export type GuestRequirements = {
  readonly disks: readonly {
    readonly storage: string
    readonly kind: 'disk' | 'iso' | 'cloud-init'
    /** False if the volume has `replicate=0`. */
    readonly replicates: boolean
  }[]
  readonly bridges: readonly string[]
  /** The devices and directories that exist only on the guest's current node, such as `local device hostpci0`. */
  readonly ties: readonly string[]
  /** The configuration keys, such as `usb0`, of USB devices that are passed through without a resource mapping. */
  readonly usbDevices: readonly string[]
  readonly mappings: readonly { readonly kind: MappingKind; readonly id: string }[]
}

export type CephStatus = {
  readonly health: 'HEALTH_OK' | 'HEALTH_WARN' | 'HEALTH_ERR' | 'unknown'
  readonly checks: readonly string[]
  /** The names of the muted health checks, if any. */
  readonly muted?: readonly string[]
}
