import { CHECKS } from '../../core/checks/catalog.ts'
import { type ClusterInputs, clusterContext } from '../../core/checks/frame/context.ts'
import { type CheckedSource, runChecks } from '../../core/checks/frame/judge.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { memoized } from '../../core/state/derived.ts'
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
const checkInputs = new WeakMap<ClusterModel, ClusterInputs | undefined>()

/** Returns the current model of every Proxmox cluster. It uses the last poll and sends no requests. */
export function currentClusters(daemon: Daemon): readonly WatchedClusterModel[] {
  const now = daemon.now()
  return (daemon.clusters?.() ?? []).map((watch) => ({ watch, model: modelOf(watch, now, daemon) }))
}

/** Runs the checks on a cluster model, with the same inputs that are used to raise alerts. */
export const checkedClusterOf = memoized(
  (model: ClusterModel): CheckedSource =>
    runChecks('cluster', CHECKS.cluster, clusterContext(model, checkInputs.get(model))),
)

/** Finds a cluster by its configured name, or by the name that Proxmox reports. */
export function clusterNamed(daemon: Daemon, name: string): WatchedClusterModel | undefined {
  const all = currentClusters(daemon)
  return all.find(({ model }) => model.cluster === name) ?? all.find(({ model }) => model.ownName === name)
}

function modelOf(watch: ClusterWatch, now: At, daemon: Daemon): ClusterModel {
  const views = watch.views()
  const known = modelCache.get(views)
  if (known !== undefined) {
    const passedMs = elapsedMs(known.at, now)
    if (passedMs >= 0 && passedMs <= CACHE_MS) return known
  }
  const model = buildClusterModel(views, now, watch.pollMs)
  modelCache.set(views, model)
  checkInputs.set(model, daemon.checkData?.()?.inputsOf(watch.cluster))
  return model
}
