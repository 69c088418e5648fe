/** The Proxmox VE release that the nodes run. The API differs between releases. */
export type ProxmoxVersion = '7.4' | '8.4' | '9.1' | '9.2'

export type ApplicationSpec = {
  readonly port: number
  /** The default is `http`. The other two accept connections but do not speak HTTP, and `dns` also answers queries. */
  readonly protocol?: 'http' | 'https' | 'tcp' | 'dns'
  /** The title of its start page. */
  readonly title?: string
  /** How long the port stays closed after each boot of the guest. By default, it opens immediately. */
  readonly startMs?: number
  /** The HTTP status with which the working application responds, by default 200. */
  readonly status?: number
  /** The status with which an `https` application responds to plain HTTP, as nginx does with 400. By default, it hangs up. */
  readonly plainStatus?: number
}

/** An application that a lab on real sockets serves, at a loopback address that it gives to the guest. */
export type WebPageSpec = { readonly name: string; readonly port: number; readonly redirectsToLogin?: boolean }

export type GuestSpec = {
  readonly vmid: number
  /** The guest type, by default `qemu`. */
  readonly type?: 'qemu' | 'lxc'
  readonly name: string
  readonly node: string
  /** Whether the guest is initially running. The default is true, except for templates. */
  readonly running?: boolean
  readonly template?: boolean
  readonly tags?: readonly string[]
  readonly onboot?: boolean
  /** The startup option in Proxmox's format, such as `order=1,up=30,down=60`. */
  readonly startup?: string
  readonly agent?: boolean
  readonly lock?: string
  /** The watchdog option in Proxmox's format, such as `model=i6300esb,action=reset`. */
  readonly watchdog?: string
  readonly addresses?: readonly string[]
  /** The addresses of `docker0`, a card that the guest reports but that is not in its configuration. */
  readonly internalAddresses?: readonly string[]
  readonly applications?: readonly ApplicationSpec[]
  readonly webPage?: WebPageSpec
  readonly backups?: readonly BackupSpec[]
  /** By default, a guest has one core and 512 MiB of memory. */
  readonly cores?: number
  readonly memoryMiB?: number
  /** The memory that the guest uses, by default half. A VM with a PCI device holds all of its memory regardless. */
  readonly usedMemoryMiB?: number
  /** The duration of a clean shutdown. By default, the guest stops immediately. */
  readonly shutdownMs?: number
  /** The storage that holds the guest's disk, by default the cluster's first storage. */
  readonly storage?: string
  /** Whether the guest has a PCI device (VM) or a bind mount (container), which prevents migration. */
  readonly hasPassthrough?: boolean
  /** Further devices and bind mounts, such as `{ hostpci0: '0000:02:00.0' }` or `{ mp0: '/mnt/pve/nas,mp=/media' }`. */
  readonly devices?: Readonly<Record<string, string>>
  /** The VMID of a guest whose MAC address and UUID this guest shares, as after a restore under a new VMID. */
  readonly copyOf?: number
  /**
   * If set, HA may run the guest only on these nodes. Since Proxmox VE 9, the API reports this as a strict node
   * affinity rule. Earlier releases report a restricted HA group.
   */
  readonly haNodes?: readonly string[]
  /** The number of other nodes that HA tries after a failed start, by default 1. */
  readonly maxRelocate?: number
  /** The bridge that the guest's network card is attached to, by default `vmbr0`. */
  readonly bridge?: string
  /** The ID of the mapped PCI device that the VM uses. */
  readonly mapping?: string
  /** The requested HA state, or undefined if HA does not manage the guest. */
  readonly ha?: 'started' | 'stopped' | 'ignored' | 'disabled'
}

/**
 * An HA rule. A node affinity rule assigns priorities to `nodes`, or avoids them if it is negative. A resource affinity
 * rule keeps guests together or apart. `affinity` requires Proxmox VE 9.
 */
export type HaRuleSpec = {
  readonly vmids: readonly number[]
  readonly nodes?: Readonly<Record<string, number>>
  readonly strict?: boolean
  readonly affinity?: 'positive' | 'negative'
}

/** A backup on a Proxmox Backup Server. `ageMs` is its age when the lab starts. */
export type BackupSpec = { readonly storage: string; readonly ageMs: number; readonly verification?: 'ok' | 'failed' }

export type StorageSpec = {
  readonly name: string
  /** The storage type, such as `nfs` or `zfspool`. The default is `dir`. */
  readonly type?: string
  readonly content?: string
  /** Whether the nodes share the storage. By default, each node has its own. */
  readonly shared?: boolean
  /** The lab host, or the address of the guest, that serves the storage. The storage is inactive while that is down. */
  readonly serverHost?: string
  /** The folder of a file storage, by default `/mnt/pve/NAME`, or `/var/lib/vz` for `local`. */
  readonly path?: string
  /** Whether a directory storage has `is_mountpoint`. The API does not reveal the `serverHost` of such a storage. */
  readonly isMountpoint?: boolean
  /** A second mount point of the same share, as from fstab. The API does not reveal it. */
  readonly alsoMountedAt?: string
  /** If set, the storage is available only on these nodes. */
  readonly nodes?: readonly string[]
  readonly totalBytes?: number
  readonly usedBytes?: number
  /** The datastore of a Backup Server storage, by default `tank`. */
  readonly datastore?: string
  /** Whether the storage is disabled on all nodes. */
  readonly disabled?: boolean
}

export type ReplicationSpec = {
  /** The job ID, such as `100-0`. */
  readonly id: string
  readonly target: string
  readonly everyMs?: number
  /** The schedule that the API reports. By default, it is derived from `everyMs`. */
  readonly schedule?: string
  /** Whether the job is disabled. A disabled job keeps the status of its last run. */
  readonly disabled?: boolean
}

export type BackupJobSpec = {
  readonly id: string
  readonly schedule: string
  readonly storage: string
  /** The guests to back up, or undefined for all guests. */
  readonly vmids?: readonly number[]
  /** If set, the job selects this pool, whose members are `vmids`. */
  readonly pool?: string
  readonly enabled?: boolean
}

/** If `host` is the address of a node or a guest, the QDevice votes only while that runs. */
export type QDeviceSpec = { readonly algorithm: 'ffsplit' | 'lms'; readonly host: string }

export type NodeSpec = {
  readonly host: string
  /** The node's quorum votes, by default 1. */
  readonly votes?: number
  /**
   * The node's address in the cluster network, by default `10.99.0.N`. When the lab listens on real sockets, the
   * address of the simulated host is used instead.
   */
  readonly address?: string
  readonly cpus?: number
  /** The node's bridges, by default `vmbr0`. */
  readonly bridges?: readonly string[]
  readonly memoryBytes?: number
  /**
   * The MAC address for Wake-on-LAN (`pvenode config set --wakeonlan`). Proxmox cannot wake a node that has no such
   * address.
   */
  readonly wakeAddress?: string
  readonly updates?: readonly { readonly package: string; readonly from: string; readonly to: string }[]
  readonly runningKernel?: string
  readonly newestKernel?: string
  /** The remaining validity of the node's certificate, by default 600 days. */
  readonly certificateExpiresInMs?: number
  /** The offset of the node's clock from the true time. */
  readonly clockSkewMs?: number
}

/** Describes a Proxmox cluster in the lab: the hosts that form it, and what runs on them. */
export type ClusterSpec = {
  /** The name of the cluster in the lab. A host belongs to the cluster if its `cluster` field has this value. */
  readonly name: string
  /** The cluster name in corosync, by default `lab`. */
  readonly corosyncName?: string
  /** Whether this is a single node outside any cluster, for which the API reports no cluster. */
  readonly standalone?: boolean
  /** The Proxmox VE release, by default `9.2`. */
  readonly version?: ProxmoxVersion
  /**
   * Whether the cluster supports disarming HA and reporting the armed state. This requires pve-ha-manager 5.1.3. The
   * default is true for Proxmox VE 9.2.
   */
  readonly disarmsHa?: boolean
  /** The cluster's nodes. By default, every host of the cluster is a node with one vote. */
  readonly nodes?: readonly NodeSpec[]
  readonly qdevice?: QDeviceSpec
  /** How HA treats the services of a node that shuts down. The default is `conditional`. */
  readonly shutdownPolicy?: 'conditional' | 'migrate'
  readonly guests?: readonly GuestSpec[]
  readonly haRules?: readonly HaRuleSpec[]
  /** For each PCI mapping ID, the nodes that have the device. */
  readonly mappings?: Readonly<Record<string, readonly string[]>>
  /** The number of replicas that Ceph keeps (by default 3), and the minimum that it needs for I/O (by default 2). */
  readonly cephPool?: { readonly size: number; readonly minSize: number }
  /** Whether the nodes also run Ceph. The default is false. */
  readonly ceph?: boolean
  /** The cluster's storages. By default, each node has one storage named `local`. */
  readonly storages?: readonly StorageSpec[]
  readonly replications?: readonly ReplicationSpec[]
  readonly backupJobs?: readonly BackupJobSpec[]
  /** The initial uptime of the nodes, by default 40 days. */
  readonly initialUptimeMs?: number
  /** Whether the nodes keep journals. The default is true, but long simulations turn this off. */
  readonly hasJournals?: boolean
}
