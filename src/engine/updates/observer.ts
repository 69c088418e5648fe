import { clusterSettingsReading } from '../../core/checks/cluster/failover-readings.ts'
import { NOT_APPLICABLE, type Reading } from '../../core/checks/frame/reading.ts'
import { cephFallbackReading, usesCeph } from '../../core/checks/storage/ceph.ts'
import { type CephLayoutReading, cephLayoutReading } from '../../core/checks/storage/ceph-layout.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import type { ReadinessFacts } from '../../core/cluster/readiness-facts.ts'
import { hasOwnCeph } from '../../core/placement/ceph.ts'
import { failure } from '../../core/result.ts'
import type { DependencyMap } from '../../core/state/features/dependencies.ts'
import type {
  ClusterStateForUpdate,
  HostObservation,
  ObservationRequest,
  UpdateObservation,
} from '../../core/state/features/update-observation.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'
import type { ClusterStateSources } from '../../core/updates/cluster-state.ts'
import {
  buildClusterStateForUpdate,
  findFailedHaTasks,
  UPDATE_STATUS_SECTIONS,
} from '../../core/updates/cluster-state.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { HostUpdater } from '../../ports/host-updater.ts'
import { fetchReading } from '../cluster/fetch-reading.ts'

export type UpdateObserverDeps = {
  readonly clock: Clock
  readonly watches: () => readonly ClusterWatch[]
  readonly updaters: () => readonly HostUpdater[]
  /** Returns the configured host name of a node. */
  readonly findHostName: (cluster: string, node: string) => string | undefined
  readonly dependencies: () => DependencyMap
  /** Reports whether a storage may go away at any time. An update must not wait for such a storage to come back. */
  readonly mayStorageBeAway?: (storage: string, model: ClusterModel) => boolean
  readonly getReadiness?: (cluster: string) => ReadinessFacts | undefined
  readonly blockingAlerts: () => UpdateObservation['alerts']
  readonly isPatching: () => boolean
  readonly minuteOfWeek: () => number
}

type HostQuery = ObservationRequest[number]
type MigrationCheckResult = HostObservation['migrationConstraints'][string]
/** The running guests of each cluster, grouped by host. Each list is fetched at most once per poll. */
type RunningGuestCache = Map<string, Promise<ReadonlyMap<string | undefined, readonly GuestModel[]>>>

const MAX_CONCURRENT_HOSTS = 8
/**
 * How long to cache whether a guest can be migrated. Without the cache, draining a host would recheck every guest after
 * each migration.
 */
const MIGRATION_CHECK_CACHE_MS = 2 * 60_000
const CEPH_LAYOUT_CACHE_MS = 60_000
const MAX_LOGS_PER_POLL = 5

/**
 * Collects the host and cluster state that a rolling update needs. The clusters are read last, so that their data is
 * fresh even if querying the hosts took a long time.
 */
export class UpdateObserver {
  readonly #deps: UpdateObserverDeps
  readonly #migrationChecks = new Map<string, { readonly checkedAt: Instant; readonly result: MigrationCheckResult }>()
  /**
   * Caches the reason why each HA task failed, keyed by cluster and task ID, so that the task's log is read only once.
   */
  readonly #failureReasons = new Map<string, ReadonlyMap<string, string>>()
  readonly #cephLayouts = new Map<string, CephLayoutReading | undefined>()

  constructor(deps: UpdateObserverDeps) {
    this.#deps = deps
  }

  /** Clears the caches, so that an operator's changes to a guest or a Ceph pool are picked up. */
  clearCache(): void {
    this.#migrationChecks.clear()
    this.#cephLayouts.clear()
  }

  async inspect(request: ObservationRequest, signal: AbortSignal): Promise<UpdateObservation> {
    const { clock, watches, blockingAlerts, isPatching, minuteOfWeek } = this.#deps
    const hosts: Record<string, HostObservation> = {}
    for (const [key, { checkedAt }] of this.#migrationChecks) {
      if (elapsedMs(checkedAt, clock.now()) > MIGRATION_CHECK_CACHE_MS) this.#migrationChecks.delete(key)
    }
    const guestLists: RunningGuestCache = new Map()
    const queue = request.values()
    const readHosts = async () => {
      for (const item of queue) hosts[item.host] = await this.#readHost(item, guestLists, signal)
    }
    await Promise.all(Array.from({ length: MAX_CONCURRENT_HOSTS }, readHosts))
    const at = clock.now()
    const requestedWatches = watches().filter((watch) => request.some(({ cluster }) => cluster === watch.cluster))
    const clusterEntries = await Promise.all(
      requestedWatches.map(async (watch) => [watch.cluster, await this.#readCluster(watch, at, signal)]),
    )
    return {
      at,
      hosts,
      clusterStates: Object.fromEntries(clusterEntries),
      alerts: blockingAlerts(),
      isPatching: isPatching(),
      minuteOfWeek: minuteOfWeek(),
    }
  }

  async #readHost(request: HostQuery, guestLists: RunningGuestCache, signal: AbortSignal): Promise<HostObservation> {
    const { host, cluster, unit, packages } = request
    const updater = this.#deps.updaters().find((item) => item.cluster === cluster)
    if (updater === undefined) return { inspection: sshNotConfiguredFailure(host), migrationConstraints: {} }
    const upgradeCheck = packages && (await updater.check(host, packages.securityOnly, signal))
    const migrationConstraints = request.migrationConstraints
      ? await this.#checkMigrations(request, guestLists, signal)
      : {}
    return { upgradeCheck, migrationConstraints, inspection: await updater.inspect(host, unit, signal) }
  }

  async #checkMigrations(
    { host, cluster }: HostQuery,
    guestLists: RunningGuestCache,
    signal: AbortSignal,
  ): Promise<HostObservation['migrationConstraints']> {
    const { clock, watches } = this.#deps
    const watch = watches().find((item) => item.cluster === cluster)
    if (watch === undefined) return {}
    const guestList = guestLists.get(cluster) ?? this.#readRunningGuests(watch)
    guestLists.set(cluster, guestList)
    const results: Record<string, MigrationCheckResult> = {}
    for (const { id, node } of (await guestList).get(host) ?? []) {
      const key = `${host}/${id}`
      const cachedCheck = this.#migrationChecks.get(key) ?? {
        checkedAt: clock.now(),
        result: await watch.migrationConstraints(id, node, signal, guestList),
      }
      if (cachedCheck.result.ok) this.#migrationChecks.set(key, cachedCheck)
      results[id] = cachedCheck.result
    }
    return results
  }

  async #readRunningGuests(watch: ClusterWatch) {
    const { clock, findHostName } = this.#deps
    await watch.refresh(['resources'])
    const { guests } = buildClusterModel(watch.views(), clock.now(), watch.pollMs)
    const byNode = Map.groupBy(
      guests.filter(({ running }) => running === true),
      ({ node }) => node,
    )
    return new Map([...byNode].map(([node, running]) => [findHostName(watch.cluster, node), running]))
  }

  async #readCluster(
    watch: ClusterWatch,
    freshnessCutoff: Instant,
    signal: AbortSignal,
  ): Promise<ClusterStateForUpdate | undefined> {
    const { clock, findHostName, dependencies, mayStorageBeAway } = this.#deps
    const permissions = await watch.permissions(signal)
    if (!permissions.ok) return undefined
    await watch.refresh(['status'])
    const storagesByNode = await readNodeStorages(watch, signal)
    await watch.refresh(UPDATE_STATUS_SECTIONS)
    const polledModel = buildClusterModel(watch.views(), clock.now(), watch.pollMs)
    const { model, ...cephFacts } = await this.#readCeph(watch, polledModel, signal)
    return buildClusterStateForUpdate(model, {
      cephFacts,
      findHostName: (node) => findHostName(watch.cluster, node),
      dependencies: dependencies(),
      permissions: permissions.value,
      readiness: this.#deps.getReadiness?.(watch.cluster),
      storagesByNode: Object.fromEntries(
        Object.entries(storagesByNode ?? {}).map(([node, storages]) => [
          node,
          storages?.filter(({ storage }) => !mayStorageBeAway?.(storage, model)),
        ]),
      ),
      taskFailureReasons: await this.#explainFailures(watch, model, signal),
      freshnessCutoff,
    })
  }

  /** Reads what is needed to tell whether the cluster runs Ceph, and which nodes Ceph can spare. */
  async #readCeph({ cluster, checkSource }: ClusterWatch, polledModel: ClusterModel, signal: AbortSignal) {
    let model = polledModel
    if (checkSource === undefined || (model.ceph === undefined && !usesCeph(model))) return { model }
    const read = async <T>(reading: Reading<T>, previous?: T) => {
      const result = await fetchReading(checkSource, reading, model, '', signal, previous)
      return result.ok && result.value !== NOT_APPLICABLE ? result.value : undefined
    }
    const settings = model.ceph === undefined ? await read(clusterSettingsReading) : undefined
    if (!hasOwnCeph({ model, settings })) return { model, settings }
    // The node that is polled may be one without Ceph.
    const { node = '', ceph: value } = (await read(cephFallbackReading)) ?? {}
    if (value !== undefined) model = { ...model, ceph: { node, value, at: model.at, ageMs: 0, fresh: true } }
    const cached = this.#cephLayouts.get(cluster)
    const isRecent = cached !== undefined && elapsedMs(cached.at, model.at) < CEPH_LAYOUT_CACHE_MS
    const ceph = model.ceph?.fresh === true ? await read(cephLayoutReading, isRecent ? cached : undefined) : undefined
    this.#cephLayouts.set(cluster, ceph)
    return { model, settings, ceph }
  }

  async #explainFailures(watch: ClusterWatch, model: ClusterModel, signal: AbortSignal) {
    const cachedReasons = this.#failureReasons.get(watch.cluster)
    const reasons = new Map<string, string>()
    let logsRead = 0
    for (const { upid, status = '' } of findFailedHaTasks(model).values()) {
      let reason = cachedReasons?.get(upid)
      if (reason === undefined && logsRead < MAX_LOGS_PER_POLL) {
        logsRead += 1
        reason = await watch.explainTask?.(upid, status, signal)
      }
      if (reason !== undefined) reasons.set(upid, reason)
    }
    this.#failureReasons.set(watch.cluster, reasons)
    return reasons
  }
}

/**
 * Fetches the storage status of every online node. The poller's data is not used, because it may predate a reboot and
 * some nodes are not polled at all.
 */
async function readNodeStorages(
  watch: ClusterWatch,
  signal: AbortSignal,
): Promise<ClusterStateSources['storagesByNode']> {
  const statuses = Object.values(watch.views().views).flatMap(({ status }) => (status?.value.quorate ? [status] : []))
  const [newest] = statuses.sort((a, b) => elapsedMs(a.at, b.at))
  const storageEntries = (newest?.value.members ?? [])
    .filter(({ online }) => online)
    .map(async ({ name }) => {
      const result = await watch.storages?.(name, signal)
      return [name, result?.ok ? result.value : undefined] as const
    })
  return Object.fromEntries(await Promise.all(storageEntries))
}

function sshNotConfiguredFailure(host: string) {
  return failure('not-configured', `SSH is not configured for ${host}.`)
}
