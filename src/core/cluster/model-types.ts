import type { QDevice, QuorumMargin } from '../state/features/update-observation.ts'
import type { At } from '../time.ts'
import type { Agreement, Standing } from './agreement.ts'
import type { Believed } from './believed.ts'
import type {
  Backups,
  Ceph,
  Certificate,
  GuestRow,
  HaStatus,
  Lrm,
  NodeRow,
  NodeStatus,
  NodeVotes,
  ReadError,
  Replication,
  Section,
  ServiceState,
  Task,
  Updates,
} from './types.ts'

/** One Proxmox cluster, merged from the views and judged. Whatever is missing could not be read. */
export type ClusterModel = {
  readonly cluster: string
  readonly ownName?: string
  /** When it was judged. */
  readonly at: At
  readonly agreement: Agreement
  /** There is a fresh view with quorum. Otherwise rows are only what was last known. */
  readonly trusted: boolean
  /** Of the believed view. */
  readonly margin?: QuorumMargin
  /** Of each node; missing where nobody reports it, and each then counts one. */
  readonly votes?: readonly NodeVotes[]
  readonly qdevice?: Believed<QDevice>
  readonly ha?: Believed<HaStatus>
  readonly nodes: readonly NodeModel[]
  readonly guests: readonly GuestModel[]
  readonly storages: readonly StorageModel[]
  readonly replication: readonly ReplicationModel[]
  readonly backups?: Believed<Backups>
  readonly brokenBackups: readonly BrokenBackup[]
  /** All that are known, newest first; those that run have no end. */
  readonly tasks: readonly Task[]
  readonly ceph?: Believed<Ceph>
  /** Of what is the same on every node: how old the newest reading is, and whether it is about now. */
  readonly sections: Readonly<Partial<Record<Section, SectionState>>>
  /** Endpoints that gave no view. */
  readonly unreached: Readonly<Record<string, ReadError>>
}

export type SectionState = { readonly node?: string; readonly ageMs?: number; readonly fresh: boolean }

export type NodeModel = {
  readonly name: string
  readonly nodeId?: number
  readonly ip?: string
  /** By the believed view; undefined where there is none. */
  readonly online?: boolean
  /** What its own view is worth; `silent` where it has no endpoint, too. */
  readonly standing: Standing
  /** It has an endpoint of its own that answered once. */
  readonly asked: boolean
  readonly viewAgeMs?: number
  /** Whether its loss would cost quorum; undefined where that is not known, and for a node that is away. */
  readonly costsQuorum?: boolean
  /** As the HA manager sees it: online, maintenance, unknown, fence, gone. */
  readonly haState?: string
  readonly lrm?: Lrm
  /** A person wants it so; or its LRM is in maintenance while it is there, as on its way into a reboot. */
  readonly inMaintenance: boolean
  /**
   * Whether it is there by the word of others: of those with quorum, else of those that answer without it. Of a node
   * that nobody else could see, whether it answers itself. Undefined where nobody knows.
   */
  readonly isThere?: boolean
  /** By the last word of its LRM it is being stopped cleanly, or was. */
  readonly stopping?: 'rebooting' | 'shut-down'
  /** Only while it is online. */
  readonly row?: NodeRow
  readonly own?: Believed<NodeStatus>
  readonly uptimeS?: number
  readonly version?: string
  readonly kernel?: string
  readonly updates?: Believed<Updates>
  readonly rebootRequired?: boolean
  readonly certificates?: Believed<readonly Certificate[]>
  readonly services?: Believed<readonly ServiceState[]>
  /** Its clock minus ours, seconds. */
  readonly clockOffsetS?: number
  readonly errors: Readonly<Partial<Record<Section, ReadError>>>
  /** Of each section of its own view, milliseconds. */
  readonly ages: Readonly<Partial<Record<Section, number>>>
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
   * Undefined where nobody knows: its node is away, or its row comes from a node without quorum, whose rows of others
   * say `running` long after they stopped.
   */
  readonly running?: boolean
  /** As it was last reported. */
  readonly row: GuestRow
  readonly ageMs: number
  /** As HA has it: its state and what was asked of it; undefined where HA does not manage it. */
  readonly ha?: { readonly state: string; readonly requestState?: string }
  readonly onboot?: boolean
  readonly ostype?: string
  readonly order?: number
  readonly upS?: number
  readonly downS?: number
  readonly agent?: boolean
  readonly watchdog?: string
  readonly addresses: readonly string[]
  /** Storages that it needs; undefined where they are not known. */
  readonly needs?: readonly string[]
  readonly configAgeMs?: number
  /** When it was made, in seconds of the clock of its node. */
  readonly createdS?: number
  /** What runs on it now. */
  readonly task?: Task
  readonly lastBackup?: GuestBackup
  /** The end of the last one that succeeded, seconds. */
  readonly lastGoodBackupS?: number
  /** Whether a backup job that is enabled covers it. */
  readonly backedUp?: boolean
  readonly backupJob?: 'enabled' | 'disabled' | 'none'
}

export type StorageModel = {
  readonly storage: string
  readonly node: string
  readonly type: string
  readonly content: string
  readonly shared: boolean
  /** Undefined where nobody knows, such as on a node that is away. */
  readonly active?: boolean
  readonly usedBytes: number
  readonly totalBytes: number
  readonly ageMs: number
}

export type ReplicationModel = Replication & { readonly ageMs: number; readonly fresh: boolean }

/** The last backup of a guest: `status` says why it failed. */
export type GuestBackup = {
  readonly endS: number
  readonly node: string
  readonly ok: boolean
  readonly status: string
}

/** A backup job that ended before it came to all its guests, and nobody has made up for it since. */
export type BrokenBackup = { readonly node: string; readonly endS: number; readonly status: string }
