import type { Configuration } from '../config/configuration.ts'
import { oldestMajorVersion } from '../core/audit/access/features.ts'
import { optionalPrivileges } from '../core/audit/access/role-commands.ts'
import type { AlertingPath } from '../core/audit/types.ts'
import { buildClusterModel } from '../core/cluster/model.ts'
import { findHostPolicy } from '../core/power/arbiter.ts'
import { elapsedMs, type Instant } from '../core/time.ts'
import type { WhatIfCluster, WhatIfResult } from '../core/what-if/types.ts'
import { findHostNodeName, predictEachHostFailure, predictHostFailure } from '../core/what-if/what-if.ts'
import type { ClusterWatch } from '../ports/cluster.ts'
import type { Daemon, WhatIfRequest } from '../ports/daemon.ts'
import { gatherAlertDependencies } from './proxmox/alert-dependencies.ts'
import { buildFailoverFactsFromCache, readFailoverFacts } from './proxmox/failover-facts.ts'

type WhatIfSources = Pick<Daemon, 'state' | 'now' | 'clusters' | 'checkDataProvider'>

/**
 * How long to cache the list of services that alert delivery depends on. Without the cache, every request from the
 * status page would cause DNS lookups.
 */
const DEPENDENCIES_CACHE_MS = 300_000
const dependenciesCache = new WeakMap<
  Configuration,
  { readonly cachedAt: Instant; readonly path: Promise<AlertingPath> }
>()

/**
 * Predicts what would happen if the requested host failed. If the request names no host, it returns one prediction per
 * host. Returns an empty list if the requested host is not configured.
 */
export async function predictFailures(
  daemon: WhatIfSources,
  configuration: Configuration,
  { host: name, fresh }: WhatIfRequest,
): Promise<readonly WhatIfResult[]> {
  const host = name === undefined ? undefined : findHostPolicy(daemon.state(), name)
  if (name !== undefined && host === undefined) return []
  const node = host && findHostNodeName({ state: daemon.state() }, host)
  const [path, ...clusters] = await Promise.all([
    getAlertDependencies(configuration, daemon.now(), fresh),
    ...(daemon.clusters?.() ?? []).map((watch) => buildWhatIfCluster(daemon, watch, fresh, host && (node ?? ''))),
  ])
  const input = { state: daemon.state(), now: daemon.now(), clusters, path }
  return host === undefined ? predictEachHostFailure(input) : [predictHostFailure(input, host)]
}

function getAlertDependencies(configuration: Configuration, now: Instant, fresh: boolean): Promise<AlertingPath> {
  const cached = dependenciesCache.get(configuration)
  if (!fresh && cached !== undefined && elapsedMs(cached.cachedAt, now) < DEPENDENCIES_CACHE_MS) return cached.path
  const path = gatherAlertDependencies(configuration, now.wallMs, undefined)
  dependenciesCache.set(configuration, { cachedAt: now, path })
  return path
}

async function buildWhatIfCluster(
  daemon: WhatIfSources,
  watch: ClusterWatch,
  fresh: boolean,
  node?: string,
): Promise<WhatIfCluster> {
  const model = buildClusterModel(watch.views(), daemon.now(), watch.pollMs)
  const polledReadings = daemon.checkDataProvider?.()?.getCheckInputs(watch.cluster)?.readings
  const facts = fresh
    ? await readFailoverFacts(watch.checkSource, model, { polledReadings, node })
    : buildFailoverFactsFromCache(model, polledReadings)
  const privileges = optionalPrivileges(oldestMajorVersion(model.nodes.map(({ version }) => version)))
  const requiredPrivileges = privileges.map((privilege) => ({ path: '/', anyOf: [privilege], below: true }))
  // Get the cluster state again, because the requests above may have been slow and the safety guards reject stale data.
  return { ...facts, views: watch.views(), grantCommand: watch.checkSource?.grantCommand(requiredPrivileges) }
}
