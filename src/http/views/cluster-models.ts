import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { type At, elapsedMs } from '../../core/time.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { Daemon } from '../../ports/daemon.ts'

export type WatchedClusterModel = { readonly watch: ClusterWatch; readonly model: ClusterModel }

/**
 * A computed cluster model is cached for this long, so that simultaneous page refreshes and scrapes can share it.
 * Reported ages may lag by up to this interval.
 */
const CACHE_MS = 1_000

const modelCache = new WeakMap<object, ClusterModel>()

/** Returns the current model of every Proxmox cluster. It uses the last poll and sends no requests. */
export function currentClusters(daemon: Daemon): readonly WatchedClusterModel[] {
  const now = daemon.now()
  return (daemon.clusters?.() ?? []).map((watch) => ({ watch, model: modelOf(watch, now) }))
}

/** Finds a cluster by its configured name, or by the name that Proxmox reports. */
export function clusterNamed(daemon: Daemon, name: string): WatchedClusterModel | undefined {
  const all = currentClusters(daemon)
  return all.find(({ model }) => model.cluster === name) ?? all.find(({ model }) => model.ownName === name)
}

function modelOf(watch: ClusterWatch, now: At): ClusterModel {
  const views = watch.views()
  const known = modelCache.get(views)
  if (known !== undefined) {
    const passedMs = elapsedMs(known.at, now)
    if (passedMs >= 0 && passedMs <= CACHE_MS) return known
  }
  const model = buildClusterModel(views, now, watch.pollMs)
  modelCache.set(views, model)
  return model
}
