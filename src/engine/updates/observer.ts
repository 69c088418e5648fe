import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { failure } from '../../core/result.ts'
import type {
  HostObservation,
  ObservationRequest,
  UpdateClusterState,
  UpdateObservation,
} from '../../core/state/features/update-observation.ts'
import { type At, elapsedMs } from '../../core/time.ts'
import type { UpdateClusterSources } from '../../core/updates/site.ts'
import { failedHaTasks, UPDATE_STATUS_SECTIONS, updateClusterStateOf } from '../../core/updates/site.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { HostUpdater } from '../../ports/host-updater.ts'

export type UpdateObserverParts = {
  readonly clock: Clock
  readonly watches: () => readonly ClusterWatch[]
  readonly updaters: () => readonly HostUpdater[]
  /** Returns the configured host name of a node. */
  readonly hostOf: (cluster: string, node: string) => string | undefined
  readonly ownAddresses: () => readonly string[]
  readonly blockingAlerts: () => readonly string[]
  readonly isPatching: () => boolean
  readonly minuteOfWeek: () => number
}

type HostQuery = ObservationRequest[number]
type MigrationCheckResult = HostObservation['mobility'][string]
/** The running guests of each cluster, grouped by host. Each list is fetched at most once per poll. */
type GuestLists = Map<string, Promise<ReadonlyMap<string | undefined, readonly GuestModel[]>>>

const MAX_CONCURRENT_HOSTS = 8
/**
 * The cache lifetime of migration checks. Without the cache, draining a host would recheck every guest after each
 * migration.
 */
const MIGRATION_CHECK_CACHE_MS = 2 * 60_000
const MAX_LOGS_PER_POLL = 5

/**
 * Collects the host and cluster state that a rolling update needs. The clusters are read last, so that their data is
 * fresh even if querying the hosts took a long time.
 */
export class UpdateObserver {
  readonly #parts: UpdateObserverParts
  readonly #migrationChecks = new Map<string, { readonly at: At; readonly asked: MigrationCheckResult }>()
  /** The failure reasons by cluster and task ID, so that the log of a failed task is read only once. */
  readonly #failureReasons = new Map<string, ReadonlyMap<string, string>>()

  constructor(parts: UpdateObserverParts) {
    this.#parts = parts
  }

  /** Clears the cache, because an operator may have changed a guest. */
  forget(): void {
    this.#migrationChecks.clear()
  }

  async look(wanted: ObservationRequest, signal: AbortSignal): Promise<UpdateObservation> {
    const { clock, watches, blockingAlerts, isPatching, minuteOfWeek } = this.#parts
    const hosts: Record<string, HostObservation> = {}
    for (const [key, { at }] of this.#migrationChecks) {
      if (elapsedMs(at, clock.now()) > MIGRATION_CHECK_CACHE_MS) this.#migrationChecks.delete(key)
    }
    const lists: GuestLists = new Map()
    const queue = wanted.values()
    const readHosts = async () => {
      for (const each of queue) hosts[each.host] = await this.#readHost(each, lists, signal)
    }
    await Promise.all(Array.from({ length: MAX_CONCURRENT_HOSTS }, readHosts))
    const at = clock.now()
    const asked = watches().filter((watch) => wanted.some(({ cluster }) => cluster === watch.cluster))
    const sites = await Promise.all(
      asked.map(async (watch) => [watch.cluster, await this.#readCluster(watch, at, signal)]),
    )
    return {
      at,
      hosts,
      sites: Object.fromEntries(sites),
      alerts: blockingAlerts(),
      patching: isPatching(),
      minuteOfWeek: minuteOfWeek(),
    }
  }

  async #readHost(wanted: HostQuery, lists: GuestLists, signal: AbortSignal): Promise<HostObservation> {
    const { host, cluster, unit, packages } = wanted
    const updater = this.#parts.updaters().find((each) => each.cluster === cluster)
    if (updater === undefined) return { inspected: sshNotConfigured(host), mobility: {} }
    const checked = packages && (await updater.check(host, packages.securityOnly, signal))
    const mobility = wanted.mobility ? await this.#checkMigrations(wanted, lists, signal) : {}
    return { checked, mobility, inspected: await updater.inspect(host, unit, signal) }
  }

  async #checkMigrations(
    { host, cluster }: HostQuery,
    lists: GuestLists,
    signal: AbortSignal,
  ): Promise<HostObservation['mobility']> {
    const { clock, watches } = this.#parts
    const watch = watches().find((each) => each.cluster === cluster)
    if (watch === undefined) return {}
    const list = lists.get(cluster) ?? this.#readRunningGuests(watch)
    lists.set(cluster, list)
    const found: Record<string, MigrationCheckResult> = {}
    for (const { id, node } of (await list).get(host) ?? []) {
      const key = `${host}/${id}`
      const known = this.#migrationChecks.get(key) ?? {
        at: clock.now(),
        asked: await watch.mobility(id, node, signal, list),
      }
      if (known.asked.ok) this.#migrationChecks.set(key, known)
      found[id] = known.asked
    }
    return found
  }

  async #readRunningGuests(watch: ClusterWatch) {
    const { clock, hostOf } = this.#parts
    await watch.refresh(['resources'])
    const { guests } = buildClusterModel(watch.views(), clock.now(), watch.pollMs)
    const byNode = Map.groupBy(
      guests.filter(({ running }) => running === true),
      ({ node }) => node,
    )
    return new Map([...byNode].map(([node, running]) => [hostOf(watch.cluster, node), running]))
  }

  async #readCluster(watch: ClusterWatch, readSince: At, signal: AbortSignal): Promise<UpdateClusterState | undefined> {
    const { clock, hostOf, ownAddresses } = this.#parts
    const permissions = await watch.permissions(signal)
    if (!permissions.ok) return undefined
    await watch.refresh(['status'])
    const ownStorages = await readNodeStorages(watch, signal)
    await watch.refresh(UPDATE_STATUS_SECTIONS)
    const model = buildClusterModel(watch.views(), clock.now(), watch.pollMs)
    return updateClusterStateOf(model, {
      hostOf: (node) => hostOf(watch.cluster, node),
      ownAddresses: ownAddresses(),
      permissions: permissions.value,
      ownStorages,
      explained: await this.#explainFailures(watch, model, signal),
      readSince,
    })
  }

  async #explainFailures(watch: ClusterWatch, model: ClusterModel, signal: AbortSignal) {
    const before = this.#failureReasons.get(watch.cluster)
    const explained = new Map<string, string>()
    let logs = 0
    for (const { upid, status = '' } of failedHaTasks(model).values()) {
      let reason = before?.get(upid)
      if (reason === undefined && logs < MAX_LOGS_PER_POLL) {
        logs += 1
        reason = await watch.explainTask?.(upid, status, signal)
      }
      if (reason !== undefined) explained.set(upid, reason)
    }
    this.#failureReasons.set(watch.cluster, explained)
    return explained
  }
}

/**
 * Fetches the storages of every online member. Polled data may predate a reboot, and some nodes are not polled at all.
 */
async function readNodeStorages(
  watch: ClusterWatch,
  signal: AbortSignal,
): Promise<UpdateClusterSources['ownStorages']> {
  const statuses = Object.values(watch.views().views).flatMap(({ status }) => (status?.value.quorate ? [status] : []))
  const [newest] = statuses.sort((a, b) => elapsedMs(a.at, b.at))
  const answers = (newest?.value.members ?? [])
    .filter(({ online }) => online)
    .map(async ({ name }) => {
      const answer = await watch.storages?.(name, signal)
      return [name, answer?.ok ? answer.value : undefined] as const
    })
  return Object.fromEntries(await Promise.all(answers))
}

function sshNotConfigured(host: string) {
  return failure('not-configured', `SSH is not configured for ${host}.`)
}
