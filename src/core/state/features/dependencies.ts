export type ServiceKind =
  | 'watchdog'
  | 'gateway'
  | 'name-server'
  | 'qdevice'
  | 'storage'
  | 'upsd'
  | 'power-device'
  | 'reference'
  | 'channel'
  | 'heartbeat'
  | 'relay'

/** Something that the site needs, and the ways to recognize the machine that provides it. */
export type ServiceIdentity = {
  readonly kind: ServiceKind
  /** The name in the configuration or in Proxmox. A gateway, a name server and a QDevice are named by their address. */
  readonly name: string
  /** The cluster that uses a storage or a QDevice. */
  readonly cluster?: string
  /** The IP addresses. The list is empty if they are not known. */
  readonly addresses: readonly string[]
  /** The DNS names, if the service is addressed by name. Those of a channel or a heartbeat are stored as digests. */
  readonly hostNames?: readonly string[]
  /** The MAC addresses in lower case, if they are known. */
  readonly macs?: readonly string[]
  /** Set for a heartbeat or a relay whose name or address belongs to the site. */
  readonly isOnSite?: boolean
}

/** The guest, node or other host that provides a service. */
export type Provider = {
  /** The configured host that is the provider or runs its guest. Undefined if the node is not matched to a host. */
  readonly host?: string
  readonly cluster?: string
  readonly node?: string
  readonly guest?: {
    /** The ID in Proxmox, such as `lxc/105`. */
    readonly id: string
    readonly vmid: number
    readonly name: string
    readonly isStopped: boolean
    /** Whether the guest has been seen running as the provider. */
    readonly hasRun: boolean
    /** Set if the service's address was in the guest's configuration, instead of being reported by the guest. */
    readonly isAddressConfigured?: true
    /** Tells the guest from an earlier one with its ID. */
    readonly replacedS?: number
    readonly isManagedByHa: boolean
    /** The storages that hold the guest's disks. */
    readonly storages: readonly string[]
  }
  readonly knownBy: 'address' | 'mac' | 'uuid' | 'name' | 'tag' | 'key'
}

export type Service = ServiceIdentity & {
  /** Empty if the service is outside the site's hosts, or if `unknownHosts` may provide it. */
  readonly providers: readonly Provider[]
  /** The hosts that may provide the service, because they have guests that could never be checked. */
  readonly unknownHosts: readonly string[]
  /** The IDs of those guests, by cluster. A cluster has no entry until its guests have been listed. */
  readonly uncheckedGuests?: Readonly<Record<string, readonly string[]>>
  /** The hosts that are ruled out only while they report their guests as stopped, and so not once they have failed. */
  readonly idleHosts?: readonly string[]
}

export type CephStorage = {
  readonly cluster: string
  readonly name: string
  /** The nodes with a monitor or an OSD. */
  readonly providers: readonly Provider[]
  /** How many of those nodes may be down, whichever they are, while the storage's pool still accepts writes. */
  readonly spareCount: number
}

/**
 * The last known answer to "what needs what?". It is stored, because a node that is down cannot be asked. Each
 * instance keeps its own, because each has its own location, gateway and name servers.
 */
export type DependencyMap = {
  readonly key: 'site'
  readonly services: readonly Service[]
  /** The storages on a cluster's own Ceph. They are not services, because they outlast some of their providers. */
  readonly cephStorages?: readonly CephStorage[]
  /** This machine's IP addresses with their prefix lengths, such as `192.168.1.50/24`. */
  readonly subnets: readonly string[]
  /** The IP addresses of the hosts that are configured by DNS name. */
  readonly hostAddresses: Readonly<Record<string, readonly string[]>>
  /** The value of `runsIn`, if it is known to match no guest. */
  readonly unmatchedRunsIn?: string
}
