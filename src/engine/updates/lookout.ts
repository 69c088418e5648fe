import { judgeCluster } from '../../core/cluster/model.ts'
import { failure } from '../../core/result.ts'
import { type At, elapsedMs } from '../../core/time.ts'
import type { HostSight, UpdateSight, WantedSight } from '../../core/updates/sight.ts'
import { SITE_SECTIONS, type UpdateSite, updateSiteOf } from '../../core/updates/site.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { HostUpdater } from '../../ports/host-updater.ts'

export type LookoutParts = {
  readonly clock: Clock
  readonly watches: () => readonly ClusterWatch[]
  readonly updaters: () => readonly HostUpdater[]
  /** Our name of a node. */
  readonly hostOf: (cluster: string, node: string) => string | undefined
  readonly ownAddresses: () => readonly string[]
  readonly blockingAlerts: () => readonly string[]
  readonly isPatching: () => boolean
  readonly minuteOfWeek: () => number
}

type Wanted = WantedSight[number]
type Asked = HostSight['mobility'][string]

const HOSTS_AT_ONCE = 8
/** Without it, draining a host would ask about every guest again after each migration. */
const MOBILITY_KEPT_MS = 2 * 60_000

/** Reads what an update wants to see. The clusters come last, so that they are fresh however long the rest took. */
export class Lookout {
  readonly #parts: LookoutParts
  readonly #mobility = new Map<string, { readonly at: At; readonly asked: Asked }>()

  constructor(parts: LookoutParts) {
    this.#parts = parts
  }

  /** Somebody may have changed a guest. */
  forget(): void {
    this.#mobility.clear()
  }

  async look(wanted: WantedSight, signal: AbortSignal): Promise<UpdateSight> {
    const { clock, watches, blockingAlerts, isPatching, minuteOfWeek } = this.#parts
    const hosts: Record<string, HostSight> = {}
    const queue = wanted.values()
    const readHosts = async () => {
      for (const each of queue) hosts[each.host] = await this.#readHost(each, signal)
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

  async #readHost(wanted: Wanted, signal: AbortSignal): Promise<HostSight> {
    const { host, cluster, unit, packages } = wanted
    const updater = this.#parts.updaters().find((each) => each.cluster === cluster)
    if (updater === undefined) return { inspected: noSsh(host), mobility: {} }
    const checked = packages && (await updater.check(host, packages.securityOnly, signal))
    const mobility = wanted.mobility ? await this.#readMobility(wanted, signal) : {}
    return { checked, mobility, inspected: await updater.inspect(host, unit, signal) }
  }

  async #readMobility({ host, cluster }: Wanted, signal: AbortSignal): Promise<HostSight['mobility']> {
    const { clock, watches, hostOf } = this.#parts
    const watch = watches().find((each) => each.cluster === cluster)
    if (watch === undefined) return {}
    for (const [key, { at }] of this.#mobility) {
      if (elapsedMs(at, clock.now()) > MOBILITY_KEPT_MS) this.#mobility.delete(key)
    }
    await watch.refresh(['resources'])
    const found: Record<string, Asked> = {}
    for (const { id, node, running } of judgeCluster(watch.views(), clock.now(), watch.pollMs).guests) {
      if (running !== true || hostOf(cluster, node) !== host) continue
      const key = `${host}/${id}`
      const known = this.#mobility.get(key) ?? { at: clock.now(), asked: await watch.mobility(id, node, signal) }
      if (known.asked.ok) this.#mobility.set(key, known)
      found[id] = known.asked
    }
    return found
  }

  async #readSite(watch: ClusterWatch, readSince: At, signal: AbortSignal): Promise<UpdateSite | undefined> {
    const { clock, hostOf, ownAddresses } = this.#parts
    const permissions = await watch.permissions(signal)
    if (!permissions.ok) return undefined
    await watch.refresh(SITE_SECTIONS)
    return updateSiteOf(judgeCluster(watch.views(), clock.now(), watch.pollMs), {
      hostOf: (node) => hostOf(watch.cluster, node),
      ownAddresses: ownAddresses(),
      permissions: permissions.value,
      readSince,
    })
  }
}

export function noSsh(host: string) {
  return failure('not-configured', `SSH is not configured for ${host}.`)
}
