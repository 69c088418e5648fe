import { CHECKS } from '../../core/checks/catalog.ts'
import { type ClusterInputs, createClusterContext } from '../../core/checks/frame/context.ts'
import { runChecks, type SourceCheckResults } from '../../core/checks/frame/evaluate.ts'
import type { GuestRuns } from '../../core/cluster/guest-runs.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { memoizeByIdentity } from '../../core/state/memoize.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'
import { mapInSteps } from '../../io/event-loop.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { Daemon } from '../../ports/daemon.ts'

export type WatchedClusterModel = { readonly watch: ClusterWatch; readonly model: ClusterModel }

/**
 * A computed cluster model is cached for this long, so that simultaneous page refreshes and scrapes can share it.
 * Reported ages may lag by up to this interval.
 */
const CACHE_TTL_MS = 1_000

const modelCache = new WeakMap<object, ClusterModel>()
const checkInputsByModel = new WeakMap<ClusterModel, ClusterInputs | undefined>()

/** Returns the current model of every Proxmox cluster. It uses the last poll and sends no requests. */
export function currentClusters(daemon: Daemon): readonly WatchedClusterModel[] {
  const now = daemon.now()
  return (daemon.clusters?.() ?? []).map((watch) => ({ watch, model: getCachedModel(watch, now, daemon) }))
}

/** Returns a cluster model with the same inputs that are used to raise alerts. */
export const getCheckContext = memoizeByIdentity((model: ClusterModel) =>
  createClusterContext(model, checkInputsByModel.get(model)),
)

export const runClusterChecks = memoizeByIdentity(
  (model: ClusterModel): SourceCheckResults => runChecks('cluster', CHECKS.cluster, getCheckContext(model)),
)

/**
 * Returns the current models after running their checks. On a large site, a model, its checks and a view of them would
 * together delay a round, so each gets its own turn of the event loop.
 */
export async function checkCurrentClusters(daemon: Daemon): Promise<readonly WatchedClusterModel[]> {
  const clusters = currentClusters(daemon)
  await mapInSteps(clusters, ({ model }) => runClusterChecks(model))
  return clusters
}

/** Finds a cluster by its configured name, or by the name that Proxmox reports. */
export function findClusterByName(daemon: Daemon, name: string): WatchedClusterModel | undefined {
  const clusters = currentClusters(daemon)
  return clusters.find(({ model }) => model.cluster === name) ?? clusters.find(({ model }) => model.ownName === name)
}

/** Returns the record of the guests of a model from `currentClusters`. */
export function getGuestRuns(model: ClusterModel): GuestRuns | undefined {
  return checkInputsByModel.get(model)?.evidence?.guestRuns
}

function getCachedModel(watch: ClusterWatch, now: Instant, daemon: Daemon): ClusterModel {
  const views = watch.views()
  const cachedModel = modelCache.get(views)
  if (cachedModel !== undefined) {
    const ageMs = elapsedMs(cachedModel.at, now)
    if (ageMs >= 0 && ageMs <= CACHE_TTL_MS) return cachedModel
  }
  const inputs = daemon.checkDataProvider?.()?.getCheckInputs(watch.cluster)
  const model = buildClusterModel(views, now, watch.pollMs, inputs?.identities)
  modelCache.set(views, model)
  checkInputsByModel.set(model, inputs)
  return model
}
