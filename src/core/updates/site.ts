import { oldestMajorVersion } from '../audit/access/features.ts'
import { missingPrivilegesFor, type Permissions } from '../audit/access/missing.ts'
import { isWatchdogGuest } from '../cluster/feeds.ts'
import type { ClusterModel, GuestModel, NodeModel, ReplicationModel } from '../cluster/model-types.ts'
import { endedOk, isRunning } from '../cluster/tasks.ts'
import type { Section, StorageStatus, Task } from '../cluster/types.ts'
import { uninterruptibleTasks } from '../cluster/uncut-tasks.ts'
import { placementNodesOf } from '../placement/fit.ts'
import { asServer, runsQdevice } from '../placement/site.ts'
import { memoized } from '../state/derived.ts'
import type { UpdateClusterState, UpdateGuest, UpdateNode } from '../state/features/update-observation.ts'
import { type At, elapsedMs } from '../time.ts'
import { powerPlanClusterOf } from '../ups/site.ts'

export type UpdateClusterSources = {
  readonly hostOf: (node: string) => string | undefined
  readonly ownAddresses: readonly string[]
  readonly permissions?: Permissions
  /** The status that each node has reported for its own storages since `readSince`. */
  readonly ownStorages?: Readonly<Record<string, readonly StorageStatus[] | undefined>>
  /** The status of failed tasks with the reason from their logs, by task ID. */
  readonly explained?: ReadonlyMap<string, string>
  /** Readings from before this time are ignored. */
  readonly readSince: At
}

const ESSENTIAL_SECTIONS: readonly Section[] = ['status', 'resources', 'ha', 'tasks']
const QUORUM_SECTIONS: readonly Section[] = ['votes', 'qdevice']
/** The parts of the cluster's status that are fetched again for each observation. */
export const UPDATE_STATUS_SECTIONS: readonly Section[] = [
  ...ESSENTIAL_SECTIONS,
  ...QUORUM_SECTIONS,
  'replication',
  'ceph',
]
const REPLICATION_SLACK_S = 600

/**
 * Returns the cluster's state for an update, or undefined unless a node with quorum has just reported every essential
 * section.
 */
export function updateClusterStateOf(
  model: ClusterModel,
  sources: UpdateClusterSources,
): UpdateClusterState | undefined {
  const { margin, sections } = model
  const maxAgeMs = elapsedMs(sources.readSince, model.at)
  const isNew = (section: Section) => (sections[section]?.ageMs ?? Number.POSITIVE_INFINITY) <= maxAgeMs
  const needed = model.nodes.length === 1 ? ESSENTIAL_SECTIONS : [...ESSENTIAL_SECTIONS, ...QUORUM_SECTIONS]
  if (margin === undefined || !needed.every(isNew)) return undefined
  const { guests, ha, ceph, cephFlags, cephTroubles } = powerPlanClusterOf(model, sources.hostOf, sources.permissions)
  const judged = new Map(model.guests.map((guest) => [guest.id, guest]))
  const jobs = model.replication.filter(({ idle }) => idle === undefined)
  const jobsOf = Map.groupBy(model.replication, ({ guest }) => guest)
  const failures = failedHaTasks(model)
  const cephHangs = model.nodes.some(({ errors }) => errors.ceph?.code === 'timeout')
  const troubles = (isNew('ceph') ? cephTroubles : undefined) ?? ['its status is unavailable']
  return {
    margin,
    qdeviceNode: model.nodes.find((node) => runsQdevice(model, asServer(node)))?.name,
    doubt: model.agreement.doubt,
    nodes: nodesOf(model, sources),
    guests: guests.map((guest) => {
      const found = judged.get(guest.guest) as GuestModel
      const own = jobsOf.get(found.vmid) ?? []
      const failed = failures.get(found.vmid)
      return {
        ...guest,
        memoryBytes: found.row.memoryMaxBytes,
        replicatedTo: own.filter(({ idle }) => idle === undefined).map(({ target }) => target),
        replicationJobs: own.map(({ target, idle }) => ({ target, isRemoved: idle === 'being removed' })),
        lastFailure: failed && (sources.explained?.get(failed.upid) ?? failed.status),
        isStoppedInHa: found.ha?.requestState === 'stopped',
        addresses: found.addresses,
        runsWatchdog: isWatchdogGuest(found, sources.ownAddresses),
      }
    }),
    ha: {
      inUse: ha.services.length > 0,
      disarmed: ha.disarmed === true,
      busy: ha.busy,
      services: ha.services,
      holding: ha.holding ?? [],
      canDisarm: ha.way === 'disarm',
      cannotRelease: ha.why,
    },
    tasks: Object.values(uninterruptibleTasks(model)),
    replication: jobs.map((job) => ({ job: job.id, isStale: isStale(job, model.at) })),
    ceph: ceph || cephHangs ? { noout: cephFlags?.includes('noout') === true, troubles } : undefined,
    missingPrivileges: missingPrivileges(model, sources.permissions, ceph),
  }
}

const MIGRATION_AND_START_TASKS = ['qmigrate', 'vzmigrate', 'qmstart', 'vzstart']
const RECENT_FAILURE_WINDOW_S = 3_600

/** Returns the last migration or start of each HA guest, by VMID, if it failed recently. */
export function failedHaTasks({ tasks, ha, at }: ClusterModel): ReadonlyMap<number, Task> {
  const managed = new Set(ha?.value.services.map(({ sid }) => sid.split(':')[1]))
  const ended = tasks.filter(
    (task) => MIGRATION_AND_START_TASKS.includes(task.type) && managed.has(task.id) && !isRunning(task),
  )
  const last = new Map(ended.sort((a, b) => (a.endS ?? 0) - (b.endS ?? 0)).map((task) => [Number(task.id), task]))
  const sinceS = at.wallMs / 1_000 - RECENT_FAILURE_WINDOW_S
  return new Map([...last].filter(([, task]) => !endedOk(task) && (task.endS ?? 0) >= sinceS))
}

function nodesOf(model: ClusterModel, { hostOf, ownStorages }: UpdateClusterSources): UpdateNode[] {
  return placementNodesOf(model).map((offer, index) => {
    const { name, standing, row } = model.nodes[index] as NodeModel
    return {
      ...offer,
      host: hostOf(name),
      uptimeS: row?.uptimeS ?? 0,
      answers: standing === 'fresh',
      startsGuests: model.tasks.some((task) => task.node === name && task.type === 'startall' && isRunning(task)),
      storages:
        ownStorages?.[name]
          ?.filter(({ enabled, active }) => enabled && active)
          .map((own) => ({ ...own, confirmed: true })) ?? offer.storages,
    }
  })
}

function isStale({ failures, lastSyncS, nextSyncS, durationS, fresh }: ReplicationModel, now: At): boolean {
  const isOverdue = nextSyncS > 0 && now.wallMs / 1_000 > nextSyncS + durationS + REPLICATION_SLACK_S
  return !fresh || failures > 0 || lastSyncS === 0 || isOverdue
}

function missingPrivileges({ nodes }: ClusterModel, permissions: Permissions | undefined, hasCeph: boolean): string[] {
  if (permissions === undefined) return []
  const major = oldestMajorVersion(nodes.map(({ version }) => version))
  // Without read privileges, the API hides guests, so a host that is full of guests would look empty.
  return (['views', 'host-updates', ...(hasCeph ? (['ceph-flags'] as const) : [])] as const)
    .flatMap((feature) => missingPrivilegesFor(feature, permissions, major))
    .map(({ privilege, path }) => `${privilege} on ${path}`)
}

/** Returns the other node if this is a cluster of two without a QDevice, which has no quorum without `node`. */
export function otherNodeOfTwoNodeCluster({ nodes, margin }: UpdateClusterState, node: string): string | undefined {
  if (nodes.length !== 2 || margin.qdevice !== 'none' || margin.losingCosts[node] !== true) return undefined
  return nodes.find((each) => each.node !== node)?.node
}

const indexGuestsByNode = memoized((guests: UpdateClusterState['guests']) => Map.groupBy(guests, ({ node }) => node))
const indexGuestsById = memoized(
  (guests: UpdateClusterState['guests']) => new Map(guests.map((guest) => [guest.guest, guest])),
)

export function guestsOn(site: UpdateClusterState, node: string): readonly UpdateGuest[] {
  return indexGuestsByNode(site.guests).get(node) ?? []
}

export function findGuestById(site: UpdateClusterState, id: string): UpdateGuest | undefined {
  return indexGuestsById(site.guests).get(id)
}

/** Guests whose state is unknown count as running. */
export function runningGuestsOnNode(site: UpdateClusterState, node: string): readonly UpdateGuest[] {
  return guestsOn(site, node).filter((guest) => guest.running !== false)
}
