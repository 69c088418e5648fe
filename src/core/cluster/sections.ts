/** A privilege in Proxmox VE or on a Backup Server. */
export type RequiredPrivilege = {
  readonly path: string
  /**
   * Any one of these privileges is sufficient. The watchdog's generated role grants the first privilege in the list.
   */
  readonly anyOf: readonly string[]
  /**
   * True if the privilege must also be granted on subpaths, such as `/vms/100`. Without that, the API token sees only
   * some of the objects.
   */
  readonly below: boolean
  /**
   * The first major version of Proxmox VE that requires the privilege. `until` is the first major version that no
   * longer does.
   */
  readonly from?: number
  readonly until?: number
}

/** Something that the watchdog does through the API, and the privileges that it needs for that. */
export type Feature = { readonly means: string; readonly needs: readonly RequiredPrivilege[] }

const CLUSTER_AUDIT: RequiredPrivilege = { path: '/', anyOf: ['Sys.Audit'], below: false }
const NODE_AUDIT: RequiredPrivilege = { path: '/nodes', anyOf: ['Sys.Audit'], below: true }
const GUEST_AUDIT: RequiredPrivilege = { path: '/vms', anyOf: ['VM.Audit'], below: true }
const STORAGE_AUDIT: RequiredPrivilege = { path: '/storage', anyOf: ['Datastore.Audit'], below: true }

/** A length of time, as a multiple of the poll interval or in minutes. */
export type PollDuration = { readonly polls: number } | { readonly minutes: number }

/**
 * The polling loops, called lanes. Each lane polls several kinds of data, one after another. Lanes run in parallel, so
 * that slow requests do not delay quick ones.
 */
export const POLL_LANES = ['quick', 'steady', 'slow'] as const
export type PollLane = (typeof POLL_LANES)[number]

type SectionDeclaration = {
  /** A description of the data, which completes the message "Cannot read ...". */
  readonly description: string
  /**
   * The scope of the data. With `node`, each node reports only its own data. With `cluster`, any node with quorum
   * reports the data for the whole cluster.
   */
  readonly dataScope: 'node' | 'cluster'
  readonly lane: PollLane
  readonly interval: PollDuration
  /** The age at which a value becomes stale. */
  readonly maxAge: PollDuration
  /**
   * Marks cluster-wide data that is expensive to read. It is polled on only one node, preferably a node that has
   * quorum.
   */
  readonly isPolledOnOneNode?: true
  /** Delays the first poll by up to a minute, to avoid a burst of requests at startup. */
  readonly isFirstPollStaggered?: true
  readonly requiredPrivileges: readonly RequiredPrivilege[]
}

const pollCountSchedule = (lane: PollLane, polls: number, maxPolls: number) => ({
  lane,
  interval: { polls },
  maxAge: { polls: maxPolls },
})
const minuteBasedSchedule = (minutes: number, maxMinutes: number) =>
  ({ lane: 'slow', interval: { minutes }, maxAge: { minutes: maxMinutes } }) as const

const SECTION_DECLARATIONS = {
  version: { description: 'the version', dataScope: 'node', ...minuteBasedSchedule(10, 120), requiredPrivileges: [] },
  status: {
    description: 'the membership',
    dataScope: 'cluster',
    ...pollCountSchedule('quick', 1, 4),
    requiredPrivileges: [CLUSTER_AUDIT],
  },
  votes: {
    description: 'the votes',
    dataScope: 'cluster',
    ...pollCountSchedule('steady', 4, 16),
    isPolledOnOneNode: true,
    requiredPrivileges: [CLUSTER_AUDIT],
  },
  qdevice: {
    description: 'the QDevice',
    dataScope: 'cluster',
    ...pollCountSchedule('steady', 4, 16),
    requiredPrivileges: [CLUSTER_AUDIT],
  },
  ha: {
    description: 'the HA status',
    dataScope: 'cluster',
    ...pollCountSchedule('quick', 1, 4),
    requiredPrivileges: [CLUSTER_AUDIT],
  },
  resources: {
    description: 'the guests',
    dataScope: 'cluster',
    ...pollCountSchedule('quick', 1, 4),
    requiredPrivileges: [NODE_AUDIT, GUEST_AUDIT, STORAGE_AUDIT],
  },
  tasks: {
    description: 'the tasks',
    dataScope: 'cluster',
    ...pollCountSchedule('steady', 2, 8),
    requiredPrivileges: [CLUSTER_AUDIT],
  },
  backups: {
    description: 'the backup jobs',
    dataScope: 'cluster',
    ...minuteBasedSchedule(5, 30),
    isPolledOnOneNode: true,
    isFirstPollStaggered: true,
    requiredPrivileges: [CLUSTER_AUDIT],
  },
  replication: {
    description: 'the replication jobs',
    dataScope: 'node',
    ...pollCountSchedule('steady', 4, 16),
    requiredPrivileges: [GUEST_AUDIT],
  },
  node: {
    description: 'the load and system time',
    dataScope: 'node',
    ...pollCountSchedule('steady', 2, 8),
    requiredPrivileges: [NODE_AUDIT],
  },
  storage: {
    description: 'the storage',
    dataScope: 'node',
    ...pollCountSchedule('steady', 2, 8),
    requiredPrivileges: [STORAGE_AUDIT],
  },
  services: {
    description: 'the services',
    dataScope: 'node',
    ...minuteBasedSchedule(5, 30),
    isFirstPollStaggered: true,
    requiredPrivileges: [NODE_AUDIT],
  },
  updates: {
    description: 'the updates',
    dataScope: 'node',
    ...minuteBasedSchedule(60, 240),
    isFirstPollStaggered: true,
    requiredPrivileges: [NODE_AUDIT],
  },
  certificates: {
    description: 'the certificates',
    dataScope: 'node',
    ...minuteBasedSchedule(60, 240),
    isFirstPollStaggered: true,
    requiredPrivileges: [],
  },
  // The interval is 0, so this section is polled on every pass of the polling loop. Each poll fetches only the guests
  // whose cached settings are out of date.
  guests: {
    description: 'the guest settings',
    dataScope: 'node',
    ...minuteBasedSchedule(0, 120),
    requiredPrivileges: [GUEST_AUDIT],
  },
  ceph: {
    description: 'the Ceph health status',
    dataScope: 'cluster',
    ...pollCountSchedule('slow', 4, 16),
    isPolledOnOneNode: true,
    requiredPrivileges: [CLUSTER_AUDIT],
  },
} as const satisfies Record<string, SectionDeclaration>

export type Section = keyof typeof SECTION_DECLARATIONS

/**
 * The definitions of all sections. A section is one kind of polled data in the cluster model, such as the HA status.
 * Safety decisions rely on this data. Each section has its own age and last error, so one failing section does not
 * affect the others.
 *
 * Data that only health checks need should be declared as a `Reading` instead (see checks/frame/reading.ts).
 */
export const SECTION_TABLE: Readonly<Record<Section, SectionDeclaration>> = SECTION_DECLARATIONS

export const SECTIONS = Object.keys(SECTION_DECLARATIONS) as readonly Section[]
