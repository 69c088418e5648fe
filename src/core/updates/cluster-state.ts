import { oldestMajorVersion } from '../audit/access/features.ts'
import { findMissingPrivileges, type Permissions } from '../audit/access/privileges.ts'
import { usesCeph } from '../checks/storage/ceph.ts'
import { describeCriticalTasksByNode } from '../cluster/critical-tasks.ts'
import type { ClusterModel, GuestModel, NodeModel, ReplicationModel } from '../cluster/model-types.ts'
import type { ReadinessFacts } from '../cluster/readiness-facts.ts'
import { isRunning, isTaskSuccessful } from '../cluster/tasks.ts'
import type { Section, StorageStatus, Task } from '../cluster/types.ts'
import { findQdeviceProvider } from '../dependencies/order.ts'
import { listServicesAt } from '../dependencies/queries.ts'
import { hasOwnCeph, predictCephAfterNodeLoss } from '../placement/ceph.ts'
import type { FailoverFacts } from '../placement/failover-context.ts'
import { toPlacementNodes } from '../placement/fit.ts'
import type { DependencyMap } from '../state/features/dependencies.ts'
import type { ClusterStateForUpdate, GuestForUpdate, NodeForUpdate } from '../state/features/update-observation.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import { elapsedMs, type Instant } from '../time.ts'
import { toPowerPlanCluster } from '../ups/site.ts'

export type ClusterStateSources = {
  readonly findHostName: (node: string) => string | undefined
  readonly dependencies: DependencyMap
  readonly permissions?: Permissions
  readonly readiness?: ReadinessFacts
  /** The status of each node's storages, as reported by the node itself after `freshnessCutoff`. */
  readonly storagesByNode?: Readonly<Record<string, readonly StorageStatus[] | undefined>>
  /** The status text of each failed task, including the failure reason from the task's log, keyed by task ID. */
  readonly taskFailureReasons?: ReadonlyMap<string, string>
  /** The storage definitions and the layout of Ceph, as far as they could be read. */
  readonly cephFacts?: Pick<FailoverFacts, 'settings' | 'ceph'>
  /** Readings from before this time are ignored. */
  readonly freshnessCutoff: Instant
}

const ESSENTIAL_SECTIONS: readonly Section[] = ['status', 'resources', 'ha', 'tasks']
const QUORUM_SECTIONS: readonly Section[] = ['votes', 'qdevice']
/** The sections of the cluster status that are refreshed each time an update reads the state of the cluster. */
export const UPDATE_STATUS_SECTIONS: readonly Section[] = [
  ...ESSENTIAL_SECTIONS,
  ...QUORUM_SECTIONS,
  'replication',
  'ceph',
]
const REPLICATION_GRACE_S = 600

/**
 * Returns the cluster state on which update decisions are based. Returns undefined unless a node with quorum has
 * reported every required status section since `sources.freshnessCutoff`.
 */
export function buildClusterStateForUpdate(
  model: ClusterModel,
  sources: ClusterStateSources,
): ClusterStateForUpdate | undefined {
  const { cluster, margin, sections } = model
  const { dependencies } = sources
  const maxAgeMs = elapsedMs(sources.freshnessCutoff, model.at)
  const isFresh = (section: Section) => (sections[section]?.ageMs ?? Number.POSITIVE_INFINITY) <= maxAgeMs
  const requiredSections = model.nodes.length === 1 ? ESSENTIAL_SECTIONS : [...ESSENTIAL_SECTIONS, ...QUORUM_SECTIONS]
  if (margin === undefined || !requiredSections.every(isFresh)) return undefined
  const { guests, ha, ceph, cephFlags, cephTroubles } = toPowerPlanCluster(
    model,
    sources.findHostName,
    sources.permissions,
    sources.readiness,
  )
  const guestModels = new Map(model.guests.map((guest) => [guest.id, guest]))
  const jobs = model.replication.filter(({ idle }) => idle === undefined)
  const jobsByGuest = Map.groupBy(model.replication, ({ guest }) => guest)
  const failures = findFailedHaTasks(model)
  const cephFacts = { model, ...sources.cephFacts }
  const isCephFresh = model.ceph !== undefined && model.ceph.ageMs <= maxAgeMs
  const failingChecks = (isCephFresh ? cephTroubles : undefined) ?? ['its status is unavailable']
  const qdevice = findQdeviceProvider(dependencies, cluster)
  return {
    cluster,
    dependencies,
    margin,
    qdeviceNode: qdevice?.guest === undefined ? qdevice?.node : undefined,
    uncertaintyReason: model.viewComparison.uncertaintyReason,
    nodes: buildNodesForUpdate(model, sources),
    guests: guests.map((guest) => {
      const found = guestModels.get(guest.guest) as GuestModel
      const guestJobs = jobsByGuest.get(found.vmid) ?? []
      const failedTask = failures.get(found.vmid)
      return {
        ...guest,
        memoryBytes: found.row.memoryMaxBytes,
        replicatedTo: guestJobs.filter(({ idle }) => idle === undefined).map(({ target }) => target),
        replicationJobs: guestJobs.map(({ target, idle }) => ({ target, isRemoved: idle === 'being removed' })),
        lastFailure: failedTask && (sources.taskFailureReasons?.get(failedTask.upid) ?? failedTask.status),
        isStoppedInHa: found.ha?.requestState === 'stopped',
        addresses: found.addresses,
        runsWatchdog: listServicesAt(dependencies, { cluster, guest: guest.guest }).some(
          ({ kind }) => kind === 'watchdog',
        ),
      }
    }),
    ha: {
      inUse: ha.services.length > 0,
      disarmed: ha.disarmed === true,
      busy: ha.busy,
      services: ha.services,
      nodesHoldingWatchdog: ha.holding ?? [],
      canDisarm: ha.way === 'disarm',
      disarmBlocker: ha.why,
    },
    tasks: Object.values(describeCriticalTasksByNode(model)),
    replication: jobs.map((job) => ({ job: job.id, isStale: isReplicationStale(job, model.at) })),
    ceph: mayRunCeph(cephFacts)
      ? { noout: cephFlags?.includes('noout') === true, failingChecks, neededNodes: listNodesNeededByCeph(cephFacts) }
      : undefined,
    missingPrivileges: listMissingPrivileges(model, sources.permissions, ceph),
  }
}

type CephFacts = Parameters<typeof hasOwnCeph>[0]

/** Reports whether the cluster runs Ceph, or whether that cannot be ruled out. */
function mayRunCeph(facts: CephFacts): boolean {
  const { model, settings } = facts
  const hasTimedOut = model.nodes.some(({ errors }) => errors.ceph?.code === 'timeout')
  return hasOwnCeph(facts) || hasTimedOut || (settings === undefined && usesCeph(model))
}

function listNodesNeededByCeph(facts: CephFacts) {
  return facts.model.nodes.flatMap(({ name: node }) => {
    const { outcome = 'writable', reason, isLasting } = predictCephAfterNodeLoss(facts, node) ?? {}
    return outcome === 'writable' ? [] : [{ node, reason, isLasting }]
  })
}

const MIGRATION_AND_START_TASKS = ['qmigrate', 'vzmigrate', 'qmstart', 'vzstart']
const RECENT_FAILURE_WINDOW_S = 3_600

/**
 * Returns the last migration or start task of each HA guest, keyed by VMID. A task is included only if it failed within
 * the last hour.
 */
export function findFailedHaTasks({ tasks, ha, at }: ClusterModel): ReadonlyMap<number, Task> {
  const haGuestIds = new Set(ha?.value.services.map(({ sid }) => sid.split(':')[1]))
  const finishedTasks = tasks.filter(
    (task) => MIGRATION_AND_START_TASKS.includes(task.type) && haGuestIds.has(task.id) && !isRunning(task),
  )
  const lastTaskByGuest = new Map(
    finishedTasks.sort((a, b) => (a.endS ?? 0) - (b.endS ?? 0)).map((task) => [Number(task.id), task]),
  )
  const sinceS = at.wallMs / 1_000 - RECENT_FAILURE_WINDOW_S
  return new Map([...lastTaskByGuest].filter(([, task]) => !isTaskSuccessful(task) && (task.endS ?? 0) >= sinceS))
}

function buildNodesForUpdate(
  model: ClusterModel,
  { findHostName, storagesByNode }: ClusterStateSources,
): NodeForUpdate[] {
  return toPlacementNodes(model).map((placementNode, index) => {
    const { name, viewQuality, resourceRow } = model.nodes[index] as NodeModel
    return {
      ...placementNode,
      host: findHostName(name),
      uptimeS: resourceRow?.uptimeS ?? 0,
      isResponding: viewQuality === 'fresh',
      isStartingGuests: model.tasks.some((task) => task.node === name && task.type === 'startall' && isRunning(task)),
      storages:
        storagesByNode?.[name]
          ?.filter(({ enabled, active }) => enabled && active)
          .map((storage) => ({ ...storage, confirmed: true })) ?? placementNode.storages,
    }
  })
}

function isReplicationStale(
  { failures, lastSyncS, nextSyncS, durationS, fresh }: ReplicationModel,
  now: Instant,
): boolean {
  const isOverdue = nextSyncS > 0 && now.wallMs / 1_000 > nextSyncS + durationS + REPLICATION_GRACE_S
  return !fresh || failures > 0 || lastSyncS === 0 || isOverdue
}

function listMissingPrivileges(
  { nodes }: ClusterModel,
  permissions: Permissions | undefined,
  hasCeph: boolean,
): string[] {
  if (permissions === undefined) return []
  const major = oldestMajorVersion(nodes.map(({ version }) => version))
  // Require the read privileges too. Without them, the API omits guests, and a host would wrongly appear to be empty.
  return (['views', 'host-updates', ...(hasCeph ? (['ceph-flags'] as const) : [])] as const)
    .flatMap((feature) => findMissingPrivileges(feature, permissions, major))
    .map(({ privilege, path }) => `${privilege} on ${path}`)
}

/**
 * Returns the other node of a two-node cluster. Returns undefined if the cluster has a different size, has a QDevice,
 * or keeps quorum without `node`.
 */
export function findTwoNodePeer({ nodes, margin }: ClusterStateForUpdate, node: string): string | undefined {
  if (nodes.length !== 2 || margin.qdevice !== 'none' || margin.isQuorumCritical[node] !== true) return undefined
  return nodes.find((candidate) => candidate.node !== node)?.node
}

const indexGuestsByNode = memoizeByIdentity((guests: ClusterStateForUpdate['guests']) =>
  Map.groupBy(guests, ({ node }) => node),
)
const indexGuestsById = memoizeByIdentity(
  (guests: ClusterStateForUpdate['guests']) => new Map(guests.map((guest) => [guest.guest, guest])),
)

export function guestsOnNode(clusterState: ClusterStateForUpdate, node: string): readonly GuestForUpdate[] {
  return indexGuestsByNode(clusterState.guests).get(node) ?? []
}

export function findGuestById(clusterState: ClusterStateForUpdate, id: string): GuestForUpdate | undefined {
  return indexGuestsById(clusterState.guests).get(id)
}

/** Returns the guests that are running on a node. Guests whose state is unknown are treated as running. */
export function runningGuestsOnNode(clusterState: ClusterStateForUpdate, node: string): readonly GuestForUpdate[] {
  return guestsOnNode(clusterState, node).filter((guest) => guest.running !== false)
}
