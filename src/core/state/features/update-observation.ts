import type { Result } from '../../result.ts'
import type { At } from '../../time.ts'
import type { HaRequestedState } from './cluster-actions.ts'
import type { HostFacts, PendingUpgrade } from './update-host.ts'
import type { SiteGuest } from './ups-site.ts'

/** What has to be read for the next decision. The cluster of each host is read, too. */
export type WantedSight = readonly {
  readonly host: string
  readonly cluster: string
  readonly unit?: string
  /** Run `apt-get update` and simulate the upgrade. */
  readonly packages?: { readonly securityOnly: boolean }
  /** Ask where each of its running guests could go. */
  readonly mobility: boolean
}[]

/** One look at the world. An update decides by a fresh sight, never by what it remembers of an earlier one. */
export type UpdateSight = {
  /** When the hosts had been read. The clusters are read after that. */
  readonly at: At
  /** Local time, in minutes since Monday 00:00. */
  readonly minuteOfWeek: number
  /** Names of firing alerts that block an update. */
  readonly alerts: readonly string[]
  /** Ansible is at work in guests. */
  readonly patching: boolean
  /** By cluster; missing where no node with quorum has just answered. */
  readonly sites: Readonly<Record<string, UpdateSite | undefined>>
  readonly hosts: Readonly<Record<string, HostSight>>
}

export type HostSight = {
  readonly inspected: Result<{ facts: HostFacts }>
  readonly checked?: Result<{ pending: PendingUpgrade }>
  /** By guest, such as `qemu/100`. */
  readonly mobility: Readonly<Record<string, Result<{ value: Mobility }>>>
}

/** What Proxmox says about migrating a guest. */
export type Mobility = {
  /** What ties it to its node: passthrough, a bind mount, a local CD image. */
  readonly ties: readonly string[]
  /** Storages of its disks. */
  readonly storages: readonly string[]
  /** Its volumes, including those that only a snapshot or a pending change refers to. */
  readonly volumes?: readonly Volume[]
  /** Why it cannot go there, by node. */
  readonly refusedBy: Readonly<Record<string, string>>
  /** The nodes to which a strict HA rule or a restricted HA group confines it. */
  readonly confinedTo?: readonly string[]
}

export type Volume = {
  /** Such as `local-lvm:vm-100-disk-0`. */
  readonly id: string
  readonly storage: string
  /** The content type that its storage has to allow. */
  readonly content: 'images' | 'rootdir' | 'iso'
  /** A snapshot refers to it. The saved memory of a snapshot does not count. */
  readonly hasSnapshot: boolean
  /** False if `replicate=0` excludes it from replication. */
  readonly replicates: boolean
}

/** How far a cluster is from losing quorum. Votes as corosync counts them (votequorum(5)). */
export type QuorumMargin = {
  readonly quorate: boolean
  readonly expectedVotes: number
  readonly neededVotes: number
  readonly presentVotes: number
  /** So many more nodes may fail, whichever they are, before quorum is lost. 0: the next one takes it. */
  readonly survivesFailures: number
  readonly qdevice: QDevice['state']
  /** Votes of the QDevice, present or not. Derived from its algorithm: the API does not report them. */
  readonly qdeviceVotes: number
  /** Votes that are configured and missing: of nodes that are away, and of a QDevice that does not answer. */
  readonly missingVotes: number
  /** For each node that is there: whether its loss costs quorum. */
  readonly losingCosts: Readonly<Record<string, boolean>>
  /**
   * Set if only some nodes lack the QDevice: the margin of the others, which still count its votes. The fields above
   * are then the margin of the nodes that lack it. Decisions go by those, since such a node loses quorum first.
   */
  readonly withQdevice?: QuorumMargin
}

/** What an update needs to know of a cluster with quorum. */
export type UpdateSite = {
  readonly margin: QuorumMargin
  /** How the views of the nodes differ, if they do. */
  readonly doubt?: string
  readonly nodes: readonly UpdateNode[]
  readonly guests: readonly UpdateGuest[]
  readonly ha: {
    readonly inUse: boolean
    readonly disarmed: boolean
    readonly busy?: string
    /** The resources that HA manages, with their requested states. */
    readonly services: readonly HaRequestedState[]
    /** The nodes whose LRM holds the watchdog, or may. */
    readonly holding: readonly string[]
    /** HA can be disarmed as a whole, which needs pve-ha-manager 5.1.3. */
    readonly canDisarm: boolean
    /** Why the watchdog cannot make HA release the watchdogs at all, such as a missing privilege. */
    readonly cannotRelease?: string
  }
  /** A sentence for each node that runs a backup, a migration or the like. */
  readonly tasks: readonly string[]
  readonly replication: readonly { readonly job: string; readonly isStale: boolean }[]
  /** Missing without Ceph. `troubles`: its health checks, except for muted ones and that about `noout`. */
  readonly ceph?: { readonly noout: boolean; readonly troubles: readonly string[] }
  /** Such as `VM.Migrate on /vms`. */
  readonly missingPrivileges: readonly string[]
}

export type UpdateNode = {
  readonly node: string
  /** Missing where no configured host is this node. */
  readonly host?: string
  readonly online: boolean
  /** 0 where it is not known. */
  readonly uptimeS: number
  /** The watchdog has an API endpoint there that answers. */
  readonly answers: boolean
  readonly inMaintenance: boolean
  readonly stopping: boolean
  /** Proxmox is still starting the guests that start at boot. */
  readonly startsGuests: boolean
  readonly memoryBytes: number
  /** What it uses beyond its guests: its services, Ceph, the ZFS cache. */
  readonly ownMemoryBytes: number
  /** Those that are active. */
  readonly storages: readonly UpdateStorage[]
}

export type UpdateStorage = {
  readonly storage: string
  readonly shared: boolean
  readonly type?: string
  /** The content types that it allows, separated by commas. */
  readonly content?: string
  /**
   * The node itself has just reported it as active. `/cluster/resources` is no proof: it repeats the last good reading
   * for five minutes, even across a reboot.
   */
  readonly confirmed?: boolean
}

export type UpdateGuest = SiteGuest & {
  /** As configured, however little of it is in use. */
  readonly memoryBytes: number
  readonly replicatedTo: readonly string[]
  /** All its replication jobs, including those that do not run. */
  readonly replicationJobs?: readonly { readonly target: string; readonly isRemoved: boolean }[]
  /** How its last start or migration failed. Set only for a guest of HA, whose tasks the watchdog does not start itself. */
  readonly lastFailure?: string
  /** Its requested state in HA is `stopped`, so HA shuts it down if it runs. */
  readonly isStoppedInHa?: boolean
  readonly runsWatchdog: boolean
}

/** `none`: there is none configured. */
export type QDevice = {
  readonly state: 'none' | 'connected' | 'failed' | 'unknown'
  readonly algorithm?: string
  readonly model?: string
  readonly host?: string
  readonly tieBreaker?: string
  readonly words: string
}
