import type { HardwareTimerFacts } from '../../../core/state/features/hardware-timer.ts'
import type { Host, HostState } from '../machines.ts'
import type {
  ApplicationSpec,
  BackupJobSpec,
  BackupSpec,
  HaRuleSpec,
  ProxmoxVersion,
  ReplicationSpec,
  WebPageSpec,
} from './spec.ts'

/** What one cluster node knows about another node. */
export type Peer = {
  /** Whether this node currently receives corosync messages from the peer. */
  heard: boolean
  reachabilityChangedAtMs: number
  /**
   * Whether this node considers the peer a cluster member. The value changes a few seconds after the peer's messages
   * start or stop arriving.
   */
  member: boolean
  /**
   * The time at which the peer left the cluster. This node keeps reporting the last known status of the peer's guests
   * for `STATUS_TTL_MS` after that time.
   */
  leftClusterAtMs: number
  lastRunningGuestIds: readonly string[]
}

export type LrmState = 'wait_for_agent_lock' | 'active' | 'lost_agent_lock' | 'maintenance'
/** The operating mode that a node's HA local resource manager (LRM) reports. */
export type LrmMode = 'active' | 'restart' | 'shutdown' | 'maintenance'
export type Lrm = {
  state: LrmState
  /** The mode that the local resource manager (LRM) last reported. It remains visible after the LRM has stopped. */
  mode: LrmMode
  sinceMs: number
  /**
   * The start of the delay before the local resource manager switches between active and idle. Undefined if no switch
   * is pending.
   */
  waitingSinceMs: number | undefined
  /**
   * The last timestamp that the local resource manager wrote to the cluster file system. It keeps advancing while the
   * manager is running and the node has quorum.
   */
  timestampMs: number
  /** The time at which the node's HA agent lock was last renewed. The lock expires 120 s later. */
  lockMs: number
  /**
   * The time at which the local resource manager stopped sending keep-alives to watchdog-mux. Not set if the connection
   * was closed cleanly.
   */
  keepAliveStoppedAtMs: number | undefined
  /** How many steps of the countdown to a watchdog reset have been completed. */
  fenceCountdownStep: number
}

/** A line in a node's journal. `serial` is a per-node sequence number that keeps increasing across reboots. */
export type JournalEntry = {
  readonly serial: number
  readonly atMs: number
  readonly source: string
  readonly text: string
}
export type Boot = {
  readonly id: string
  readonly number: number
  readonly startMs: number
  endMs: number | undefined
  readonly lines: JournalEntry[]
  /** The journal lines up to this time are on disk and survive a crash. */
  syncedAtMs: number
}

/** How the node last went down. */
export type BootEndReason = 'clean-reboot' | 'clean-shutdown' | 'abrupt'

/**
 * A snapshot of the cluster file system, taken when a node loses quorum. The node reports this stale state until it
 * regains quorum.
 */
export type ClusterFsSnapshot = {
  readonly atMs: number
  readonly guestNodes: Readonly<Record<string, string>>
  readonly services: readonly ServiceView[]
  readonly master: string | undefined
  readonly masterTimestampMs: number
  readonly nodeStates: Readonly<Record<string, NodeState>>
  readonly lrms: Readonly<Record<string, LrmView>>
}
export type LrmView = { readonly state: LrmState; readonly mode: LrmMode; readonly timestampMs: number }

export type Disk = {
  /** The kernel's name for the device, such as `sda`. */
  readonly name: string
  readonly type: 'hdd' | 'ssd' | 'nvme'
  condition: 'ok' | 'errors' | 'worn' | 'failed' | 'vanished'
  isHot?: boolean
  /** The SMART data of a particular model, as Proxmox returns it. It is empty for a RAID volume, which has none. */
  readonly smart?: object
  /** The number of times that the disk was replaced. Each replacement has a different serial number. */
  replacements: number
}

/** A report of a node's pvestatd. It has copies of the guests by ID, and the usage of the active storages by name. */
export type StatusReport = {
  readonly atMs: number
  readonly memoryUsedBytes: number
  readonly guests: ReadonlyMap<string, Guest>
  readonly storageUsedBytes: ReadonlyMap<string, number>
}

/** The reason why a node has not started all of its `onboot` guests in this boot. */
type AutostartHold =
  | { readonly kind: 'masked' | 'stopped' }
  | { readonly kind: 'gated'; readonly sinceMs: number; nextAttemptAtMs: number; attempts: number; missing: string[] }

/** The state of a node's disks, pools, services, memory and second corosync link. */
export type NodeHealth = {
  readonly disks: readonly Disk[]
  /** The sleeping disks that API requests have woken, such as `/dev/sda`. A disk is listed once per wake-up. */
  readonly wokenDisks: string[]
  /** When smartd next reports the failed disks, if there are any. */
  nextSmartdReportAtMs?: number
  scrubEndsAtMs?: number
  scrubErrors: number
  thinMetadataFull?: boolean
  readonly stoppedPools: Set<string>
  readonly stoppedServices: Map<string, 'crashed' | 'broken' | 'on-purpose'>
  /** What pvestatd had reported when it last died. */
  lastStatusReport?: StatusReport
  memoryFull?: boolean
  /** If a start makes the guests use more memory than this, the kernel kills one of them. */
  guestMemoryLimitBytes?: number
  isTaskLogUnreadable?: boolean
  isRootDiskFull?: boolean
  secondLinkUp: boolean
  /** When the second link next changes its state, if it is flapping. */
  nextLinkFlapAtMs?: number
  /** When the kernel next logs that the network card is hung. Undefined if the card is working. */
  nextNicHangLogAtMs?: number
}

export type Node = {
  /**
   * Whether qmeventd runs with `-v` and therefore logs QEMU events, as it does when the watchdog's node package is
   * installed.
   */
  logsQemuEvents?: boolean
  /** The timer on the node's board, as the node package has set it up. Without this field it is off. */
  timer?: Pick<HardwareTimerFacts, 'state' | 'problem' | 'proof' | 'test'> & {
    readonly fault?: 'never-fires' | 'no-driver'
    /** The guests that ran before the test, and whether the test's own short boot is over. */
    readonly testing?: { readonly guests: readonly string[]; readonly hasFired?: true }
  }
  readonly name: string
  readonly id: number
  readonly votes: number
  /** The node's address in the cluster network. */
  address: string
  readonly cpus: number
  readonly bridges: readonly string[]
  readonly memoryBytes: number
  /** The memory that the node uses apart from its guests. */
  ownMemoryBytes: number
  /** When the node last stopped responding, and the guests that were running then, with their start times. */
  lastReport?: { readonly atMs: number; readonly guests: ReadonlyMap<string, number> }
  /** After a boot, `/cluster/resources` shows `lastReport` until this time. */
  firstReportAtMs?: number
  readonly host: Host
  readonly health: NodeHealth
  /** Whether corosync and the Proxmox daemons are running. */
  running: boolean
  /** The host's `state` and `epoch` as of the last simulation step. */
  hostState: HostState
  hostEpoch: number
  bootedMs: number
  /** Set during a clean shutdown, while the node is stopping its guests and is still a member. */
  stopping: 'restart' | 'shutdown' | undefined
  /** Whether corosync told the other nodes that this node was leaving before it went down. */
  leftCleanly: boolean
  lastBootEndReason: BootEndReason
  readonly peers: Record<string, Peer>
  quorate: boolean
  quorumSinceMs: number
  frozenSnapshot: ClusterFsSnapshot | undefined
  readonly lrm: Lrm
  readonly boots: Boot[]
  bootCount: number
  journalLineCount: number
  /** The value of `bootCount` when the node last started its `onboot` guests. */
  lastAutostartBootCount: number
  /** The `startall` task of the latest boot that has run one. */
  autostartTask?: Task
  autostartHold?: AutostartHold
  masksNextAutostart?: boolean
  bootGate?: { readonly storages: readonly string[]; readonly timeoutMs: number }
  /** Whether a crash has left zero bytes at the end of the task index. They make the next entry unreadable too. */
  isTaskIndexTorn?: boolean
  maintenance: boolean
  /**
   * The time at which the local resource manager stops reporting maintenance mode. This is shortly after maintenance
   * mode is disabled.
   */
  maintenanceEndsAtMs?: number
  clockSkewMs: number
  wakeAddress?: string
  updates: readonly { readonly package: string; readonly from: string; readonly to: string }[]
  runningKernel: string
  newestKernel: string
  readonly certificateExpiresAtMs: number
  /** If set, the node gets a new certificate with this lifetime every day, as it does from a private ACME server. */
  certificateLifetimeMs?: number
  /** The number of times that the node's own watchdog has reset it. */
  selfFenceCount?: number
  /** Whether watchdog-mux has been stopped, so that the watchdog device is no longer fed. */
  watchdogMuxStopped: boolean
  /** Whether the node's corosync-qdevice has been stopped. */
  qdeviceStopped: boolean
}

/**
 * With `refuse` the port is closed, with `timeout` it accepts connections but never responds, and with `drop` even the
 * handshake times out. A number is an HTTP status.
 */
export type ApplicationFailure = 'refuse' | 'timeout' | 'drop' | 500 | 502 | 503

export type Application = ApplicationSpec & {
  readonly fault?: { readonly how: ApplicationFailure; readonly sinceMs: number; readonly survivesRestart: boolean }
}

export type GuestReboot = {
  readonly task: Task
  readonly timeoutAtMs: number
  /** Whether a container was killed because it still ran at the timeout. */
  hasKilled?: boolean
}

export type Guest = {
  /** The resource ID, such as `qemu/100`. */
  readonly id: string
  readonly vmid: number
  readonly type: 'qemu' | 'lxc'
  readonly name: string
  node: string
  running: boolean
  sinceMs: number
  /** The time of the guest's last migration. A VM keeps running, but in a new QEMU process. */
  migratedAtMs?: number
  /** The time at which the guest will finish starting. Undefined if it is not starting. */
  startsAtMs: number | undefined
  /** The time at which the guest will have shut down. Undefined if it is not shutting down. */
  stopsAtMs?: number
  readonly shutdownMs: number
  /** The task that requested the start under way: a `startall`, or the guest's own start task. */
  startTask?: Task
  /** The live restore or import within which the VM runs. */
  liveRestoreTask?: Task
  /** The reboot under way. Its task holds the lock on the guest's configuration file. */
  reboot?: GuestReboot
  readonly createdMs: number
  /** Gives a guest that reuses an ID its own UUID and MAC address, as Proxmox does. A restored guest keeps it. */
  readonly seed?: string
  readonly template: boolean
  tags: readonly string[]
  onboot: boolean
  readonly startup: string | undefined
  readonly agent: boolean
  lock: string | undefined
  watchdog: string | undefined
  /**
   * The state of the operating system inside the guest. Access this field through `getGuestSystem`, which keeps it up
   * to date.
   */
  system?: GuestSystem
  addresses: readonly string[]
  readonly internalAddresses?: readonly string[]
  applications: readonly Application[]
  readonly webPage?: WebPageSpec
  snapshots: { readonly name: string; readonly description: string; readonly atMs: number }[]
  readonly backups: readonly BackupSpec[]
  readonly cores: number
  readonly memoryBytes: number
  /** The memory that the guest uses while it runs, by default half of `memoryBytes`. */
  usedMemoryBytes?: number
  readonly storage: string
  readonly hasPassthrough?: boolean
  devices?: Readonly<Record<string, string>>
  readonly haNodes?: readonly string[]
  readonly maxRelocate?: number
  readonly bridge: string
  readonly mapping?: string
  /** The node that still has the guest's local disk. Set if HA recovered the guest on another node without the disk. */
  diskNode?: string
  /** The node that has the guest's passthrough device, if any. Set when HA first recovers the guest on another node. */
  deviceNode?: string
  /** Whether the root disk of a container is nearly full. */
  diskFull?: boolean
  /** Set while Proxmox lists the guest without a status. */
  hasNoStatus?: boolean
  migrationFails?: boolean
  migration?: { readonly task: Task; readonly target: Node }
}

export type ServiceState =
  | 'started'
  | 'request_stop'
  | 'stopped'
  | 'fence'
  | 'recovery'
  | 'error'
  | 'freeze'
  | 'ignored'
  | 'disabled'
  | 'migrate'
export type ServiceView = {
  /** The HA service ID, such as `vm:100` or `ct:101`. */
  readonly sid: string
  readonly guest: string
  readonly requestedState: 'started' | 'stopped' | 'ignored' | 'disabled'
  readonly state: ServiceState
  readonly node: string
}
export type Service = { -readonly [K in keyof ServiceView]: ServiceView[K] } & {
  sinceMs: number
  target: string | undefined
  /** The target node of a migration that is waiting in the HA manager's command queue. */
  requestedTarget?: string
  /**
   * The nodes on which the service has failed to start since its recovery. The list is cleared once the service runs.
   */
  failedNodes?: string[]
  /**
   * The node that the service was migrated away from for maintenance. The service moves back when the maintenance ends.
   */
  maintenanceNode?: string
}

export type NodeState = 'online' | 'unknown' | 'fence' | 'maintenance'
export type HaState = {
  readonly services: Service[]
  master: string | undefined
  /**
   * The time at which the HA master last renewed the HA manager lock. It is recorded when the master fails, and is out
   * of date while the master is healthy.
   */
  masterTimestampMs: number
  masterHealthy: boolean
  /** Whether the HA master released its lock, so that the next master does not have to wait for the lock to expire. */
  isMasterLockReleased: boolean
  readonly nodeStates: Record<string, NodeState>
  readonly unknownSinceMs: Record<string, number>
  armed: 'armed' | 'disarming' | 'disarmed'
  mode: 'freeze' | 'ignore' | undefined
  armedSinceMs: number
}

export type Storage = {
  /** Maps the name of each node that has unmounted the storage to the time of the unmount. */
  unmountedAtMsByNode?: Record<string, number>
  readonly name: string
  readonly type: string
  readonly content: string
  readonly shared: boolean
  readonly serverHost: string | undefined
  readonly path?: string
  readonly isMountpoint?: boolean
  readonly alsoMountedAt?: string
  readonly datastore?: string
  readonly nodes?: readonly string[]
  readonly totalBytes: number
  readonly usedBytes: number
  readonly disabled: boolean
  full: boolean
}

export type Task = {
  readonly node: string
  readonly type: string
  readonly id: string
  readonly user: string
  readonly startMs: number
  /** The node's uptime at the start. It is undefined for the tasks that are made up as history. */
  readonly uptimeMs?: number
  readonly serial: number
  endMs: number | undefined
  status: string | undefined
  /** The scheduled end time and exit status of the task. */
  endsAtMs: number
  finalStatus: string
  /** The task's log, without the final status line. */
  readonly lines: string[]
  /** Whether a crash has removed the task from its node's own list. `/cluster/tasks` still shows it. */
  isLostFromIndex?: boolean
  /** How far its node's clock was ahead while the task ran. */
  clockErrorMs?: number
}

/** A start that did harm. `user` is the user or token that requested it, and guests are given by name. */
export type HarmfulStart = { readonly atMs: number; readonly guest: string; readonly user: string } & (
  | { readonly harm: 'empty-mount' }
  | { readonly harm: 'oom-kill'; readonly victim: string }
)

export type TaskRequest = {
  readonly node: string
  readonly type: string
  readonly id: string
  readonly user?: string
  /** The task's duration, which is infinite if it is not known yet. */
  readonly forMs: number
  /** How long the task has been running already. */
  readonly startedAgoMs?: number
  /** The task's exit status, by default `OK`. */
  readonly finalStatus?: string
  readonly lines?: readonly string[]
}

/** The parameters of `startall`. Without `force`, it starts only guests that have `onboot` set. */
export type BulkStart = { readonly vmids?: readonly number[]; readonly force?: boolean }

/**
 * A replication job. Its past runs are not stored, but are computed from how long the job has been healthy or failing.
 */
export type Replication = ReplicationSpec & {
  readonly guest: string
  readonly everyMs: number
  failing: boolean
  healthySinceMs: number
  failingSinceMs: number | undefined
  lastSyncMs: number
}

export type QDevice = { readonly algorithm: 'ffsplit' | 'lms'; readonly host: string; up: boolean }

export type Cluster = {
  readonly name: string
  readonly corosyncName: string
  readonly standalone: boolean
  readonly version: ProxmoxVersion
  readonly disarmsHa: boolean
  readonly nodes: Node[]
  readonly qdevice: QDevice | undefined
  readonly shutdownPolicy: 'conditional' | 'migrate'
  readonly guests: Guest[]
  readonly haRules: readonly HaRuleSpec[]
  readonly mappings: Readonly<Record<string, readonly string[]>>
  readonly cephPool: { readonly size: number; readonly minSize: number }
  /** The cluster-wide OSD flags, such as `noout`, or undefined if there is no Ceph. */
  cephFlags: Set<string> | undefined
  cephFault?: { readonly level: 'warn' | 'error'; readonly muted: boolean }
  readonly storages: Storage[]
  readonly replications: Replication[]
  backupJobs: readonly BackupJobSpec[]
  /** `miss` makes the scheduler skip every job. `omit` makes backups leave out the first guest of each node. */
  backupFault?: 'miss' | 'omit'
  readonly tasks: Task[]
  /** The tasks that begin later, with their start times. */
  readonly queuedTasks: Map<TaskRequest, number>
  /** The `startall` tasks that are waiting for quorum. */
  readonly bulkStarts: Map<Task, BulkStart>
  /** The guests that each running `startall` has not reached yet, with the times at which it will. */
  readonly bulkStartTurns: Map<Task, { readonly guest: Guest; readonly atMs: number }[]>
  /** The tasks from before the lab started. Only the nodes' own lists have them. */
  earlierTasks: Task[]
  readonly harmfulStarts: HarmfulStart[]
  taskCount: number
  /** The corosync links that are cut. An entry `a>b` means that messages from node a do not reach node b. */
  readonly blockedLinks: Set<string>
  readonly ha: HaState
  shouldFailBackups: boolean
  readonly journalsEnabled: boolean
  /** The time of the next scheduled simulation step. */
  nextEventAtMs: number | undefined
  /** Whether the current iteration of `stepCluster` has changed the cluster. If so, another iteration runs. */
  changed: boolean
  /** The sequence number of the most recent corosync ring. */
  ringSequence: number
}

/** The software that is installed in a VM. */
export type GuestSoftware = {
  /** The OS ID that the agent reports, such as `debian`, `ubuntu`, `almalinux` or `mswindows`. */
  os: string
  module: 'loads' | 'blacklisted' | 'missing'
  feeder: 'systemd' | 'watchdog' | undefined
  /** The state of the guest agent. A `restricted` agent refuses to read files and to run commands. */
  agent: 'running' | 'restricted' | 'stopped'
}

/** The state of a VM's QEMU process and of the kernel inside it. */
export type GuestSystem = GuestSoftware & {
  /** When and on which node the current QEMU process was started. */
  startedMs: number
  node: string
  processStartCount: number
  bootCount: number
  bootedMs: number
  bootedByWatchdog: boolean
  /** True for a VM with `balloon: 0`, whose status shows nothing of its memory from inside. */
  lacksBalloon?: boolean
  /** Set while the guest's operating system is unresponsive after a hang or a reset. Cleared when it has rebooted. */
  frozen?: { readonly sinceMs: number; expiresMs?: number; rebootsAtMs?: number; upMs?: number }
  /** QEMU's run state if it is not `running`. `blocked` means that its monitor does not respond. */
  haltReason?: 'watchdog' | 'paused' | 'io-error' | 'internal-error' | 'guest-panicked' | 'prelaunch' | 'blocked'
  /** A change to the `watchdog` option that takes effect the next time the VM is started. */
  pending?: { readonly watchdog: string | undefined }
  /** The devices and mount points that are added or changed the next time the guest is started. */
  pendingDevices?: Readonly<Record<string, string>>
  /**
   * The results of the commands that the guest agent has run, keyed by PID. Each result is kept until a client fetches
   * it.
   */
  readonly commands: Record<string, { readonly exitcode: number; readonly text: string }>
}
