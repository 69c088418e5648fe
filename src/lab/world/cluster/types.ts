import type { Host, HostState } from '../machines.ts'
import type { BackupJobSpec, BackupSpec, ProxmoxVersion, ReplicationSpec } from './spec.ts'

/** What a node knows of another one by its own ears. */
export type Peer = {
  /** Whether its messages arrive now. */
  heard: boolean
  heardSinceMs: number
  /** Whether it counts it as a member: some seconds behind what it hears. */
  member: boolean
  /** When it last counted it as a member, and what then ran on it: what it goes on reporting. */
  lostMs: number
  ranWhenLost: readonly string[]
}

export type LrmState = 'wait_for_agent_lock' | 'active' | 'lost_agent_lock' | 'maintenance'
/** What an LRM says that it is there for. */
export type LrmMode = 'active' | 'restart' | 'shutdown' | 'maintenance'
export type Lrm = {
  state: LrmState
  /** As it was written last: that stands until it runs again. */
  mode: LrmMode
  sinceMs: number
  /** Since when it could be active and is not, or has nothing to do and still is. */
  waitsSinceMs: number | undefined
  /** Its last word in the cluster file system; it goes on while it runs and has quorum. */
  stampMs: number
  /** The agent lock was last renewed then; free 120 s later. */
  lockMs: number
  /** Since when watchdog-mux has not heard from it although it is its client. */
  starvedSinceMs: number | undefined
  /** Which of the words on the way to the reset were already said. */
  fenceWords: number
}

/** `serial` counts the lines of a node over all its boots. */
export type JournalEntry = {
  readonly serial: number
  readonly atMs: number
  readonly who: string
  readonly text: string
}
export type Boot = {
  readonly id: string
  readonly number: number
  readonly startMs: number
  endMs: number | undefined
  readonly lines: JournalEntry[]
  /** Lines up to here are on the disk whatever happens. */
  syncedMs: number
}

/** How the present or last boot of a node came to its end. */
export type BootEnd = 'clean-reboot' | 'clean-shutdown' | 'abrupt'

/** What the cluster file system held when a node lost quorum: it goes on reporting this. */
export type Picture = {
  readonly atMs: number
  readonly guestNodes: Readonly<Record<string, string>>
  readonly services: readonly ServiceView[]
  readonly master: string | undefined
  readonly masterStampMs: number
  readonly nodeStates: Readonly<Record<string, NodeState>>
  readonly lrms: Readonly<Record<string, LrmView>>
}
export type LrmView = { readonly state: LrmState; readonly mode: LrmMode; readonly stampMs: number }

export type Node = {
  /** Its qmeventd runs with `-v`, as the node package makes it. */
  logsQemuEvents?: boolean
  readonly name: string
  readonly id: number
  readonly votes: number
  /** In the cluster's network. */
  address: string
  readonly cpus: number
  readonly memoryBytes: number
  readonly host: Host
  /** corosync and the daemons of Proxmox run. */
  running: boolean
  /** What was last seen of the host. */
  hostState: HostState
  hostEpoch: number
  bootedMs: number
  /** It is being stopped cleanly: it stops its guests, and is still a member. */
  stopping: 'restart' | 'shutdown' | undefined
  /** It said goodbye before it went. */
  leftCleanly: boolean
  lastEnd: BootEnd
  readonly peers: Record<string, Peer>
  quorate: boolean
  quorumSinceMs: number
  picture: Picture | undefined
  readonly lrm: Lrm
  readonly boots: Boot[]
  bootCount: number
  lineCount: number
  /** The boot whose guests were started with it. */
  autostarted: number
  maintenance: boolean
  /** Until then its LRM still reports a maintenance that was withdrawn. */
  leavesMaintenanceMs?: number
  clockSkewMs: number
  wakeAddress?: string
  updates: readonly { readonly package: string; readonly from: string; readonly to: string }[]
  runningKernel: string
  newestKernel: string
  readonly certificateUntilMs: number
  /** How often its own watchdog has reset it. */
  selfFences?: number
  /** watchdog-mux was stopped: nobody feeds the device. */
  muxStopped: boolean
  /** Its corosync-qdevice was stopped. */
  qdeviceStopped: boolean
}

export type Guest = {
  /** `qemu/100`. */
  readonly id: string
  readonly vmid: number
  readonly type: 'qemu' | 'lxc'
  readonly name: string
  node: string
  running: boolean
  sinceMs: number
  /** Its process starts to run then. */
  startsAtMs: number | undefined
  /** The node itself starts it, since it booted. */
  startsWithNode: boolean
  readonly createdMs: number
  readonly template: boolean
  tags: readonly string[]
  onboot: boolean
  readonly startup: string | undefined
  readonly agent: boolean
  lock: string | undefined
  watchdog: string | undefined
  /** Read it through `systemOf`. */
  system?: GuestSystem
  readonly addresses: readonly string[]
  snapshots: { readonly name: string; readonly description: string; readonly atMs: number }[]
  readonly backups: readonly BackupSpec[]
  readonly cores: number
  readonly memoryBytes: number
  readonly storage: string
  readonly passthrough?: boolean
  readonly haNodes?: readonly string[]
  migrationFails?: boolean
  migration?: { readonly task: Task; readonly target: Node }
}

export type ServiceState =
  | 'started'
  | 'stopped'
  | 'fence'
  | 'recovery'
  | 'error'
  | 'freeze'
  | 'ignored'
  | 'disabled'
  | 'migrate'
export type ServiceView = {
  /** `vm:100`, `ct:101`. */
  readonly sid: string
  readonly guest: string
  readonly requested: 'started' | 'stopped' | 'ignored' | 'disabled'
  readonly state: ServiceState
  readonly node: string
}
export type Service = { -readonly [K in keyof ServiceView]: ServiceView[K] } & {
  sinceMs: number
  target: string | undefined
  /** A migration in the manager's queue of commands. */
  askedTo?: string
  /** The node that it left for maintenance, and returns to. */
  maintenanceNode?: string
}

export type NodeState = 'online' | 'unknown' | 'fence' | 'maintenance'
export type Ha = {
  readonly services: Service[]
  master: string | undefined
  /** The manager lock was last renewed then, where the master is not healthy any more. */
  masterStampMs: number
  masterHealthy: boolean
  /** It was given back, so that nobody waits for it. */
  masterReleased: boolean
  readonly nodeStates: Record<string, NodeState>
  readonly unknownSinceMs: Record<string, number>
  armed: 'armed' | 'disarming' | 'disarmed'
  mode: 'freeze' | 'ignore' | undefined
  armedSinceMs: number
}

export type Storage = {
  /** The nodes on which it is not mounted, each with the time since when. */
  unmountedOn?: Record<string, number>
  readonly name: string
  readonly type: string
  readonly content: string
  readonly shared: boolean
  readonly servedBy: string | undefined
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
  readonly serial: number
  endMs: number | undefined
  status: string | undefined
  /** When it ends by itself, and with what. */
  readonly endsAtMs: number
  readonly endsAs: string
  /** Its log, but for the last line. */
  readonly lines: string[]
}

/** A job of replication. When it ran is worked out from how long it has been healthy. */
export type Replication = ReplicationSpec & {
  readonly guest: string
  readonly everyMs: number
  failing: boolean
  healthySinceMs: number
  brokenSinceMs: number | undefined
  lastSyncMs: number
}

export type QDevice = { readonly algorithm: 'ffsplit' | 'lms'; readonly host: string; up: boolean }

export type Cluster = {
  readonly name: string
  readonly ownName: string
  readonly standalone: boolean
  readonly version: ProxmoxVersion
  readonly disarmsHa: boolean
  readonly nodes: Node[]
  readonly qdevice: QDevice | undefined
  readonly shutdownPolicy: 'conditional' | 'migrate'
  readonly guests: Guest[]
  /** Flags that are set for all of its OSDs, such as `noout`; undefined without Ceph. */
  readonly cephFlags: Set<string> | undefined
  readonly storages: Storage[]
  readonly replications: Replication[]
  readonly backupJobs: readonly BackupJobSpec[]
  readonly tasks: Task[]
  taskCount: number
  /** `a>b`: what a says does not reach b. */
  readonly cutLinks: Set<string>
  readonly ha: Ha
  backupsFail: boolean
  readonly keepsJournals: boolean
  /** The next step is queued for then. */
  nextMs: number | undefined
  /** The step that runs now changed something: everything is looked at once more. */
  changed: boolean
  /** Of the ring that corosync formed last. */
  ring: number
}

/** What is installed in a VM. */
export type GuestSoftware = {
  /** As the agent reports it: `debian`, `ubuntu`, `almalinux`, `mswindows`. */
  os: string
  module: 'loads' | 'blacklisted' | 'missing'
  feeder: 'systemd' | 'watchdog' | undefined
  /** `restricted`: it refuses to read files and to run commands. */
  agent: 'running' | 'restricted' | 'stopped'
}

/** A VM's QEMU process and the kernel in it. */
export type GuestSystem = GuestSoftware & {
  /** The start and the node that the process belongs to. */
  startedMs: number
  node: string
  processes: number
  boots: number
  bootedMs: number
  bootedByWatchdog: boolean
  /** From a hang until the next boot has finished, nothing in it moves. */
  frozen?: { readonly sinceMs: number; expiresMs?: number; rebootsMs?: number; upMs?: number }
  /** QEMU's run state, where it is not `running`. `blocked`: its monitor does not answer. */
  halted?: 'watchdog' | 'paused' | 'io-error' | 'blocked'
  /** The `watchdog` setting from the next start on. */
  pending?: { readonly watchdog: string | undefined }
  /** Output of the commands that the agent has started, by pid, until it is fetched. */
  readonly commands: Record<string, { readonly exitcode: number; readonly text: string }>
}
