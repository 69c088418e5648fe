/** A privilege in Proxmox VE or on a Backup Server. */
export type RequiredPrivilege = {
  readonly path: string
  /** Any one of these privileges is enough. The generated role grants the first. */
  readonly anyOf: readonly string[]
  /** True if the privilege is also needed on subpaths, because the token would otherwise see only some objects. */
  readonly below: boolean
  /**
   * `from` is the first major version of Proxmox VE that requires the privilege, and `until` is the first version that
   * no longer requires it.
   */
  readonly from?: number
  readonly until?: number
}

const CLUSTER: RequiredPrivilege = { path: '/', anyOf: ['Sys.Audit'], below: false }
const NODES: RequiredPrivilege = { path: '/nodes', anyOf: ['Sys.Audit'], below: true }
const GUESTS: RequiredPrivilege = { path: '/vms', anyOf: ['VM.Audit'], below: true }
const STORAGES: RequiredPrivilege = { path: '/storage', anyOf: ['Datastore.Audit'], below: true }

/** A length of time, as a multiple of the poll interval or in minutes. */
export type PollSpan = { readonly polls: number } | { readonly minutes: number }

/**
 * Each lane is a separate polling loop that requests its sections one at a time. Lanes run in parallel, so that slow
 * requests do not delay quick ones.
 */
export const LANES = ['quick', 'steady', 'slow'] as const
export type Lane = (typeof LANES)[number]

type SectionDeclaration = {
  /** A description of the data, which completes the message "Cannot read ...". */
  readonly what: string
  /** Whether each node reports only on itself, or any node with quorum reports on the whole cluster. */
  readonly describes: 'node' | 'cluster'
  readonly lane: Lane
  readonly every: PollSpan
  /** The age at which a value becomes stale. */
  readonly maxAge: PollSpan
  /** Marks a cluster-wide section that is expensive to read. It is polled on only one node, preferably with quorum. */
  readonly once?: true
  /** Delays the first poll by up to a minute, to avoid a burst of requests at startup. */
  readonly staggered?: true
  readonly needs: readonly RequiredPrivilege[]
}

const polled = (lane: Lane, polls: number, maxPolls: number) => ({
  lane,
  every: { polls },
  maxAge: { polls: maxPolls },
})
const rarely = (minutes: number, maxMinutes: number) =>
  ({ lane: 'slow', every: { minutes }, maxAge: { minutes: maxMinutes } }) as const

const DECLARATIONS = {
  version: { what: 'the version', describes: 'node', ...rarely(10, 120), needs: [] },
  status: { what: 'the membership', describes: 'cluster', ...polled('quick', 1, 4), needs: [CLUSTER] },
  votes: { what: 'the votes', describes: 'cluster', ...polled('steady', 4, 16), once: true, needs: [CLUSTER] },
  qdevice: { what: 'the QDevice', describes: 'cluster', ...polled('steady', 4, 16), needs: [CLUSTER] },
  ha: { what: 'the HA status', describes: 'cluster', ...polled('quick', 1, 4), needs: [CLUSTER] },
  resources: { what: 'the guests', describes: 'cluster', ...polled('quick', 1, 4), needs: [NODES, GUESTS, STORAGES] },
  tasks: { what: 'the tasks', describes: 'cluster', ...polled('steady', 2, 8), needs: [CLUSTER] },
  backups: {
    what: 'the backup jobs',
    describes: 'cluster',
    ...rarely(5, 30),
    once: true,
    staggered: true,
    needs: [CLUSTER],
  },
  replication: { what: 'the replication jobs', describes: 'node', ...polled('steady', 4, 16), needs: [GUESTS] },
  node: { what: 'the load and system time', describes: 'node', ...polled('steady', 2, 8), needs: [NODES] },
  storage: { what: 'the storage', describes: 'node', ...polled('steady', 2, 8), needs: [STORAGES] },
  services: { what: 'the services', describes: 'node', ...rarely(5, 30), staggered: true, needs: [NODES] },
  updates: { what: 'the updates', describes: 'node', ...rarely(60, 240), staggered: true, needs: [NODES] },
  certificates: { what: 'the certificates', describes: 'node', ...rarely(60, 240), staggered: true, needs: [] },
  // The guest reader runs on every poll, but reads only the guests whose cached settings are out of date.
  guests: { what: 'the guest settings', describes: 'node', ...rarely(0, 120), needs: [GUESTS] },
  ceph: {
    what: 'the Ceph health status',
    describes: 'cluster',
    ...polled('slow', 4, 16),
    once: true,
    needs: [CLUSTER],
  },
} as const satisfies Record<string, SectionDeclaration>

export type Section = keyof typeof DECLARATIONS

/**
 * The kinds of data, called sections, that make up the cluster model. Safety decisions depend on this model. Each
 * section has its own age and error, so a failure to read one does not affect the others. Data that only the checks
 * need is declared as a `Reading` instead.
 */
export const SECTION_TABLE: Readonly<Record<Section, SectionDeclaration>> = DECLARATIONS

export const SECTIONS = Object.keys(DECLARATIONS) as readonly Section[]
