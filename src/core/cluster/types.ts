import type { QDevice } from '../state/features/update-observation.ts'
import type { At } from '../time.ts'

/** Something that was read, and when. `At` is ours: the time of the answer. */
export type Read<T> = {
  readonly at: At
  readonly value: T
  /** Since when it has said the same, by what of it; since.ts has the points. Missing: for as long as it was watched. */
  readonly since?: Readonly<Record<string, At>>
}

/** Why something could not be read. Stable codes; also metric labels. */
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

export type ReadError = { readonly at: At; readonly code: ApiFailure; readonly sentence: string }

/** The parts that are polled, each with an age and an error of its own. One that fails spoils no other. */
export const SECTIONS = [
  'version',
  'status',
  'votes',
  'qdevice',
  'ha',
  'resources',
  'tasks',
  'backups',
  'replication',
  'node',
  'storage',
  'services',
  'updates',
  'certificates',
  'guests',
  'ceph',
] as const
export type Section = (typeof SECTIONS)[number]

/** One node's own point of view, asked at its own endpoint. */
export type NodeView = {
  /** The node that was asked, by the name that it has in the cluster. */
  readonly node: string
  readonly endpoint: string
  readonly version?: Read<ApiVersion>
  readonly status?: Read<ClusterStatus>
  readonly votes?: Read<readonly NodeVotes[]>
  readonly qdevice?: Read<QDevice>
  readonly ha?: Read<HaStatus>
  readonly resources?: Read<Resources>
  readonly tasks?: Read<readonly Task[]>
  readonly backups?: Read<Backups>
  readonly replication?: Read<readonly Replication[]>
  /** What only this node can say of itself. */
  readonly own?: Read<NodeStatus>
  readonly storage?: Read<readonly StorageStatus[]>
  readonly services?: Read<readonly ServiceState[]>
  readonly updates?: Read<Updates>
  readonly certificates?: Read<readonly Certificate[]>
  /** Settings of the guests on it, by `qemu/100`. */
  readonly guests?: Read<Readonly<Record<string, GuestConfig>>>
  readonly ceph?: Read<Ceph>
  readonly errors: Readonly<Partial<Record<Section, ReadError>>>
}

/** Everything that is known of one Proxmox cluster: the views side by side, never mixed before they were compared. */
export type ClusterViews = {
  /** Our name for it, as hosts carry it in the configuration. */
  readonly cluster: string
  /** Its own name, once any view reported it. */
  readonly ownName?: string
  readonly views: Readonly<Record<string, NodeView>>
  /** Endpoints that gave no view yet, with why. */
  readonly unreached: Readonly<Record<string, ReadError>>
}

export type ApiVersion = { readonly version: string; readonly release: string; readonly repoId: string }

export type ClusterStatus = {
  /** Missing on a single node that is in no cluster. */
  readonly name?: string
  readonly quorate: boolean
  readonly configVersion?: number
  readonly members: readonly Member[]
}
export type Member = {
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
  /** From pve-ha-manager 5.1.3 on (Proxmox VE 9.2, 9.1 with updates), which can be disarmed; `unknown` before. */
  readonly armed: 'armed' | 'standby' | 'disarming' | 'disarmed' | 'unknown'
  readonly resourceMode?: string
  readonly lrms: readonly Lrm[]
  readonly services: readonly HaService[]
  /** As the manager sees the nodes: online, maintenance, unknown, fence, gone. */
  readonly nodeStates: Readonly<Record<string, string>>
  /** Nodes that a person has put into maintenance; missing where the manager's own words could not be read. */
  readonly maintenanceWanted?: readonly string[]
}
export type Lrm = {
  readonly node: string
  readonly timestampS: number
  /** active, idle, maintenance, wait_for_agent_lock, lost_agent_lock ... as reported. */
  readonly state: string
  /** `old timestamp - dead?` was said of it. */
  readonly dead: boolean
  /** Whether it holds the watchdog of its node: `active` resets the node a minute after quorum is lost. */
  readonly watchdog: 'active' | 'standby' | 'unknown'
  readonly words: string
  /** What it was there for when it last wrote: active, restart, shutdown, maintenance, disarm. Stands until it runs again. */
  readonly mode?: string
}
export type HaService = {
  /** `vm:100`. */
  readonly sid: string
  readonly node: string
  readonly state: string
  readonly requestState?: string
}

export type Resources = {
  readonly guests: readonly GuestRow[]
  readonly nodes: readonly NodeRow[]
  readonly storages: readonly StorageRow[]
}
export type GuestRow = {
  /** `qemu/100`, `lxc/101`. */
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
  readonly uptimeS: number
  readonly cpuRatio: number
  readonly cpus: number
  readonly memoryBytes: number
  readonly memoryMaxBytes: number
  readonly diskBytes: number
  readonly diskMaxBytes: number
  readonly netInBytes: number
  readonly netOutBytes: number
  readonly diskReadBytes: number
  readonly diskWriteBytes: number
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
  /** `storage/pve1/local`. */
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
  /** The guest or what else it is about. */
  readonly id: string
  readonly user: string
  readonly startS: number
  readonly endS?: number
  /** `OK`, `WARNINGS: n` or the error; missing while it runs. */
  readonly status?: string
  /** Only of tasks that are about several guests, or failed: `unread` until it was asked for. */
  readonly log?: TaskLog | 'unread'
  /** Remembered: the node no longer lists it. */
  readonly past?: true
}

/** What the log of a task reports about guests. */
export type TaskLog = {
  /** False where it could not be read, or not to its end. */
  readonly whole: boolean
  /** What came of each guest that it names, by number. */
  readonly guests: Readonly<Record<string, { readonly ok: boolean; readonly why?: string }>>
  /** Guests of the node that a backup job was asked to back up and did not come to; missing where it names none. */
  readonly unreached?: readonly string[]
  /** How it ended, by its last line. */
  readonly end?: string
}

export type Backups = {
  readonly jobs: readonly {
    readonly id: string
    readonly enabled: boolean
    readonly schedule?: string
    readonly nextRunS?: number
    /** Which guests it covers: these; without them all but `exclude`. Only those of the pool or the node, where one is given. */
    readonly vmids?: readonly number[]
    readonly exclude?: readonly number[]
    readonly pool?: string
    readonly node?: string
  }[]
  /** Guests in no job, not even in one that is disabled. */
  readonly notBackedUp: readonly { readonly id: string; readonly vmid: number; readonly name: string }[]
}

export type Replication = {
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
  /** Why it does not run, on purpose: somebody disabled it, or it is on its way out. */
  readonly idle?: 'disabled' | 'being removed'
}

export type NodeStatus = {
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
  /** Its own clock when it answered, seconds; and ours in the middle of the call. For the skew. */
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

export type Updates = {
  readonly pending: readonly {
    readonly package: string
    readonly from?: string
    readonly to: string
    readonly origin?: string
  }[]
  /** The list could not be read, which needs Sys.Modify: `pending` is empty and says nothing. */
  readonly pendingUnknown?: boolean
  readonly runningKernel?: string
  /** The newest kernel that is installed; minding a pin is the caller's. */
  readonly newestKernel?: string
}

export type Certificate = {
  readonly file: string
  readonly notAfterS: number
  readonly fingerprint?: string
  readonly subject?: string
}

export type GuestConfig = {
  readonly onboot: boolean
  /** Such as `alpine` for a container, or `win11` for a VM. */
  readonly ostype?: string
  readonly order?: number
  readonly upS?: number
  readonly downS?: number
  readonly agent: boolean
  readonly lock?: string
  /** `model=i6300esb,action=reset`. */
  readonly watchdog?: string
  /** The storages of its disks, where they were read. */
  readonly storages?: readonly string[]
  /** Addresses that its configuration or its agent reported. */
  readonly addresses: readonly string[]
  /** When it was made, as far as that is written down: not for containers. */
  readonly createdS?: number
}

export type Ceph = {
  readonly health: 'HEALTH_OK' | 'HEALTH_WARN' | 'HEALTH_ERR' | 'unknown'
  readonly checks: readonly string[]
  /** Names of the checks that somebody has muted, if any. */
  readonly muted?: readonly string[]
}
