import type { Result } from '../../result.ts'
import type { Instant } from '../../time.ts'
import type { HaRequestedState } from './cluster-actions.ts'
import type { DependencyMap } from './dependencies.ts'
import type { HostFacts, PendingUpgrade } from './update-host.ts'
import type { PowerPlanGuest } from './ups-observation.ts'

/** The hosts to inspect before the next step of a rolling update. The state of each host's cluster is read as well. */
export type ObservationRequest = readonly {
  readonly host: string
  readonly cluster: string
  readonly unit?: string
  /** If set, `apt-get update` is run and the upgrade is simulated. */
  readonly packages?: { readonly securityOnly: boolean }
  /** Whether to query the possible migration targets of the host's running guests. */
  readonly migrationConstraints: boolean
}[]

/** A snapshot of the state of the hosts and clusters. A rolling update takes a new snapshot before each decision. */
export type UpdateObservation = {
  /** The time at which the watchdog finished reading the hosts. It reads the clusters afterwards. */
  readonly at: Instant
  /** Local time, in minutes since Monday 00:00. */
  readonly minuteOfWeek: number
  /** The firing alerts that match `updates.blockingAlerts` and are not silenced. */
  readonly alerts: readonly BlockingAlert[]
  /** Whether Ansible is patching guests. */
  readonly isPatching: boolean
  /** The state of each cluster. An entry is undefined unless a node with quorum responded during this observation. */
  readonly clusterStates: Readonly<Record<string, ClusterStateForUpdate | undefined>>
  readonly hosts: Readonly<Record<string, HostObservation>>
}

/** An alert's name, and those of its labels that say where the problem is. */
export type BlockingAlert = {
  readonly name: string
  readonly cluster?: string
  readonly node?: string
  readonly host?: string
  readonly guest?: string
  readonly isIgnored?: boolean
}

export type HostObservation = {
  readonly inspection: Result<{ facts: HostFacts }>
  readonly upgradeCheck?: Result<{ pending: PendingUpgrade }>
  /** The migration constraints by guest ID, such as `qemu/100`. */
  readonly migrationConstraints: Readonly<Record<string, Result<{ value: MigrationConstraints }>>>
}

/** The constraints that Proxmox reports for migrating a guest. */
export type MigrationConstraints = HaNodeLimits & {
  /** The resources that tie the guest to its node, such as passthrough, a bind mount or a local CD image. */
  readonly localResources: readonly string[]
  /** The storages that hold the guest's disks. */
  readonly storages: readonly string[]
  /** The guest's volumes. This includes volumes that are referenced only by a snapshot or a pending change. */
  readonly volumes?: readonly Volume[]
  /** The nodes that the guest cannot migrate to, with the reason for each. */
  readonly exclusionReasons: Readonly<Record<string, string>>
}

export type Volume = {
  /** The volume ID, such as `local-lvm:vm-100-disk-0`. */
  readonly id: string
  readonly storage: string
  /** The volume's content type. A storage must allow this type to hold the volume. */
  readonly content: 'images' | 'rootdir' | 'iso'
  /**
   * Whether a snapshot includes this volume as a disk. Volumes that store a snapshot's RAM contents are not disks, so
   * the value is false for them.
   */
  readonly hasSnapshot: boolean
  /** Whether the volume is replicated. It is false if the volume has `replicate=0`. */
  readonly replicates: boolean
}

/** Describes how close a cluster is to losing quorum. Votes are counted as in corosync's votequorum(5). */
export type QuorumMargin = {
  readonly quorate: boolean
  readonly expectedVotes: number
  readonly neededVotes: number
  readonly presentVotes: number
  /** The number of additional nodes that can fail, in the worst case, without the cluster losing quorum. */
  readonly survivesFailures: number
  readonly qdevice: QDevice['state']
  /**
   * The QDevice's vote count, whether or not it is connected. The API does not report this number, so it is derived
   * from the QDevice's algorithm.
   */
  readonly qdeviceVotes: number
  /** The votes that are missing because nodes are offline or the QDevice is not responding. */
  readonly missingVotes: number
  /** Maps each online node to true if the cluster would lose quorum without that node. */
  readonly isQuorumCritical: Readonly<Record<string, boolean>>
  /**
   * Set if some nodes have lost their QDevice connection while others still have it. This field then holds the quorum
   * margin of the connected nodes, and the other fields hold that of the disconnected nodes. Safety decisions use the
   * margin of the disconnected nodes, because they would lose quorum first.
   */
  readonly withQdevice?: QuorumMargin
}

/** The state of a quorate cluster, limited to what a rolling update needs. */
export type ClusterStateForUpdate = {
  readonly cluster: string
  readonly dependencies: DependencyMap
  readonly margin: QuorumMargin
  /** The cluster node that runs the QDevice server, or undefined if no cluster node runs it. */
  readonly qdeviceNode?: string
  /** A description of any disagreement between the nodes about the state of the cluster. */
  readonly uncertaintyReason?: string
  readonly nodes: readonly NodeForUpdate[]
  readonly guests: readonly GuestForUpdate[]
  readonly ha: {
    readonly inUse: boolean
    readonly disarmed: boolean
    readonly busy?: string
    /** The resources that HA manages, with their requested states. */
    readonly services: readonly HaRequestedState[]
    /** The nodes whose HA local resource manager (LRM) may still have its watchdog armed. */
    readonly nodesHoldingWatchdog: readonly string[]
    /** Whether HA can be disarmed for the whole cluster, which requires pve-ha-manager 5.1.3 or later. */
    readonly canDisarm: boolean
    /** The reason why the nodes' HA watchdogs cannot be disarmed, such as a missing privilege. */
    readonly disarmBlocker?: string
  }
  /** One message for each node that is running a backup, migration or similar task. */
  readonly tasks: readonly string[]
  readonly replication: readonly { readonly job: string; readonly isStale: boolean }[]
  /** The state of Ceph, if the cluster runs it. */
  readonly ceph?: {
    readonly noout: boolean
    /** The failing health checks, except for muted ones and the warning about `noout`. */
    readonly failingChecks: readonly string[]
    /** The nodes without which Ceph would or might stop accepting writes, and why. */
    readonly neededNodes?: readonly { readonly node: string; readonly reason?: string; readonly isLasting?: boolean }[]
  }
  /** The privileges that the API token lacks, such as `VM.Migrate on /vms`. */
  readonly missingPrivileges: readonly string[]
}

export type NodeForUpdate = {
  readonly node: string
  /** The node's host name in the watchdog's configuration, or undefined if the node is not listed there. */
  readonly host?: string
  readonly online: boolean
  /** The uptime in seconds, or 0 if it is unknown. */
  readonly uptimeS: number
  /** Whether the watchdog has an API endpoint for this node and that endpoint responds. */
  readonly isResponding: boolean
  readonly inMaintenance: boolean
  readonly stopping: boolean
  /** Whether Proxmox is still starting the node's `onboot` guests. */
  readonly isStartingGuests: boolean
  readonly memoryBytes: number
  /** The memory that the node uses for its own services, Ceph and the ZFS cache, excluding guests. */
  readonly overheadMemoryBytes: number
  /** The node's active storages. */
  readonly storages: readonly StorageForUpdate[]
}

export type StorageForUpdate = {
  readonly storage: string
  readonly shared: boolean
  readonly type?: string
  /** The allowed content types, separated by commas. */
  readonly content?: string
  /**
   * Whether the node itself has just reported the storage as active. The status in `/cluster/resources` can be stale:
   * Proxmox keeps reporting the last good status for five minutes, even across a reboot.
   */
  readonly confirmed?: boolean
}

export type GuestForUpdate = PowerPlanGuest & {
  /** The configured memory, regardless of how much is in use. */
  readonly memoryBytes: number
  readonly replicatedTo: readonly string[]
  /** All replication jobs of the guest, including inactive ones. */
  readonly replicationJobs?: readonly { readonly target: string; readonly isRemoved: boolean }[]
  /**
   * The error from the last attempt to start or migrate the guest. This field is set only for HA guests. HA runs these
   * tasks on the watchdog's behalf, so the watchdog does not receive their results directly.
   */
  readonly lastFailure?: string
  /** Whether the guest's requested HA state is `stopped`. HA shuts such a guest down if it is running. */
  readonly isStoppedInHa?: boolean
  /** The guest's IP addresses, as far as they are known. */
  readonly addresses?: readonly string[]
  readonly runsWatchdog: boolean
}

/** The status of the QDevice. The state is `none` if no QDevice is configured. */
export type QDevice = {
  readonly state: 'none' | 'connected' | 'failed' | 'unknown'
  readonly algorithm?: string
  readonly model?: string
  readonly host?: string
  readonly tieBreaker?: string
  readonly words: string
}

/** The limits that strict rules and restricted groups set for a resource. */
export type HaNodeLimits = {
  /** The only nodes that the resource may run on. */
  readonly haAllowedNodes?: readonly string[]
  /** The nodes that the resource must not run on. */
  readonly haForbiddenNodes?: readonly string[]
  /** Set if a rule is not understood, so that the two lists may be incomplete. */
  readonly haUnknownRuleReason?: string
}
