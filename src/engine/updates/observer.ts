import { judgeCluster } from '../../core/cluster/model.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { failure } from '../../core/result.ts'
import type {
  HostObservation,
  UpdateObservation,
  UpdateSite,
  WantedObservation,
} from '../../core/state/features/update-observation.ts'
import { type At, elapsedMs } from '../../core/time.ts'
import type { SiteSources } from '../../core/updates/site.ts'
import { failedHaTasks, SITE_SECTIONS, updateSiteOf } from '../../core/updates/site.ts'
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

type HostQuery = WantedObservation[number]
type MobilityResult = HostObservation['mobility'][string]
/** The running guests of each cluster, grouped by host. Each list is fetched at most once per poll. */
type GuestLists = Map<string, Promise<ReadonlyMap<string | undefined, readonly GuestModel[]>>>

const HOSTS_AT_ONCE = 8
/**
 * The cache lifetime of migration checks. Without the cache, draining a host would recheck every guest after each
 * migration.
 */
const MOBILITY_CACHE_MS = 2 * 60_000
const MAX_LOGS_PER_POLL = 5

/**
 * Collects the observations that an update run needs. The clusters are read last, so that their data is fresh however
 * long the hosts took.
 */
export class UpdateObserver {
  readonly #parts: UpdateObserverParts
  readonly #mobility = new Map<string, { readonly at: At; readonly asked: MobilityResult }>()
  /** The failure reasons by cluster and task ID, so that the log of a failed task is read only once. */
  readonly #explained = new Map<string, ReadonlyMap<string, string>>()

  constructor(parts: UpdateObserverParts) {
    this.#parts = parts
  }

  /** Clears the cache, because an operator may have changed a guest. */
  forget(): void {
    this.#mobility.clear()
  }

  async look(wanted: WantedObservation, signal: AbortSignal): Promise<UpdateObservation> {
    const { clock, watches, blockingAlerts, isPatching, minuteOfWeek } = this.#parts
    const hosts: Record<string, HostObservation> = {}
    for (const [key, { at }] of this.#mobility) {
      if (elapsedMs(at, clock.now()) > MOBILITY_CACHE_MS) this.#mobility.delete(key)
    }
    const lists: GuestLists = new Map()
    const queue = wanted.values()
    const readHosts = async () => {
      for (const each of queue) hosts[each.host] = await this.#readHost(each, lists, signal)
    }
    await Promise.all(Array.from({ length: HOSTS_AT_ONCE }, readHosts))
    const at = clock.now()
    const asked = watches().filter((watch) => wanted.some(({ cluster }) => cluster === watch.cluster))
    const sites = await Promise.all(
      asked.map(async (watch) => [watch.cluster, await this.#readSite(watch, at, signal)]),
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
    if (updater === undefined) return { inspected: noSsh(host), mobility: {} }
    const checked = packages && (await updater.check(host, packages.securityOnly, signal))
    const mobility = wanted.mobility ? await this.#readMobility(wanted, lists, signal) : {}
    return { checked, mobility, inspected: await updater.inspect(host, unit, signal) }
  }

  async #readMobility(
    { host, cluster }: HostQuery,
    lists: GuestLists,
    signal: AbortSignal,
  ): Promise<HostObservation['mobility']> {
    const { clock, watches } = this.#parts
    const watch = watches().find((each) => each.cluster === cluster)
    if (watch === undefined) return {}
    const list = lists.get(cluster) ?? this.#readRunning(watch)
    lists.set(cluster, list)
    const found: Record<string, MobilityResult> = {}
    for (const { id, node } of (await list).get(host) ?? []) {
      const key = `${host}/${id}`
      const known = this.#mobility.get(key) ?? { at: clock.now(), asked: await watch.mobility(id, node, signal, list) }
      if (known.asked.ok) this.#mobility.set(key, known)
      found[id] = known.asked
    }
    return found
  }

  async #readRunning(watch: ClusterWatch) {
    const { clock, hostOf } = this.#parts
    await watch.refresh(['resources'])
    const { guests } = judgeCluster(watch.views(), clock.now(), watch.pollMs)
    const byNode = Map.groupBy(
      guests.filter(({ running }) => running === true),
      ({ node }) => node,
    )
    return new Map([...byNode].map(([node, running]) => [hostOf(watch.cluster, node), running]))
  }

  async #readSite(watch: ClusterWatch, readSince: At, signal: AbortSignal): Promise<UpdateSite | undefined> {
    const { clock, hostOf, ownAddresses } = this.#parts
    const permissions = await watch.permissions(signal)
    if (!permissions.ok) return undefined
    await watch.refresh(['status'])
    const ownStorages = await readOwnStorages(watch, signal)
    await watch.refresh(SITE_SECTIONS)
    const model = judgeCluster(watch.views(), clock.now(), watch.pollMs)
    return updateSiteOf(model, {
      hostOf: (node) => hostOf(watch.cluster, node),
      ownAddresses: ownAddresses(),
      permissions: permissions.value,
      ownStorages,
      explained: await this.#explainFailures(watch, model, signal),
      readSince,
    })
  }

  async #explainFailures(watch: ClusterWatch, model: ClusterModel, signal: AbortSignal) {
    const before = this.#explained.get(watch.cluster)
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
    this.#explained.set(watch.cluster, explained)
    return explained
  }
}

/**
 * Fetches the storages of every online member. Polled data may predate a reboot, and some nodes are not polled at all.
 */
async function readOwnStorages(watch: ClusterWatch, signal: AbortSignal): Promise<SiteSources['ownStorages']> {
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

function noSsh(host: string) {
  return failure('not-configured', `SSH is not configured for ${host}.`)
}
