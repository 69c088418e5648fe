import type { Result } from '../result.ts'
import type { At } from '../time.ts'
import type { HostFacts, PendingUpgrade } from './host.ts'
import type { UpdateSite } from './site.ts'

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
