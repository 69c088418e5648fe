import type { Configuration } from '../config/configuration.ts'
import { listAlertingTargets } from '../config/risks/alerting.ts'
import { oldestMajorVersion } from '../core/audit/access/features.ts'
import { optionalPrivileges } from '../core/audit/access/role-commands.ts'
import { createClusterContext } from '../core/checks/frame/context.ts'
import { buildClusterModel } from '../core/cluster/model.ts'
import { hasSkippedStartall } from '../core/guests/comeback.ts'
import { findHostPolicy } from '../core/power/arbiter.ts'
import type { HostPolicy } from '../core/state/policy.ts'
import type { WhatIfCluster, WhatIfInput, WhatIfResult } from '../core/what-if/types.ts'
import { findHostNodeName, predictHostFailure, sortWorstFirst } from '../core/what-if/what-if.ts'
import { mapInSteps, yieldToTimers } from '../io/event-loop.ts'
import type { ClusterWatch } from '../ports/cluster.ts'
import type { Daemon, WhatIfRequest } from '../ports/daemon.ts'
import { buildDependencyMap } from './dependencies/tracker.ts'
import { buildFailoverFactsFromCache, readFailoverFacts } from './proxmox/failover-facts.ts'

type WhatIfSources = Pick<Daemon, 'state' | 'now' | 'clusters' | 'checkDataProvider'>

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
  const input = await buildWhatIfInput(daemon, configuration, fresh, host)
  const hosts = host === undefined ? input.state.policy.hosts : [host]
  return sortWorstFirst(await mapInSteps(hosts, (failed) => predictHostFailure(input, failed)))
}

export async function buildWhatIfInput(
  daemon: WhatIfSources,
  configuration: Configuration,
  fresh: boolean,
  host?: HostPolicy,
): Promise<WhatIfInput> {
  const node = host && findHostNodeName({ state: daemon.state() }, host)
  const clusters = await Promise.all(
    (daemon.clusters?.() ?? []).map((watch) => buildWhatIfCluster(daemon, watch, fresh, host && (node ?? ''))),
  )
  // On a large site, the facts and the dependency map together would delay a round.
  if (fresh) await yieldToTimers()
  const stored = daemon.state()
  const read = clusters.map(({ model, settings }) => ({ name: model.cluster, model, settings }))
  const state = fresh
    ? { ...stored, dependencies: { site: buildDependencyMap(configuration, read, stored.dependencies.site) } }
    : stored
  return { state, now: daemon.now(), clusters, path: listAlertingTargets(configuration) }
}

async function buildWhatIfCluster(
  daemon: WhatIfSources,
  watch: ClusterWatch,
  fresh: boolean,
  node?: string,
): Promise<WhatIfCluster> {
  const model = buildClusterModel(watch.views(), daemon.now(), watch.pollMs)
  // On a large site, building the model has already taken long. `readFailoverFacts` yields by itself.
  if (!fresh) await yieldToTimers()
  const inputs = daemon.checkDataProvider?.()?.getCheckInputs(watch.cluster)
  const { readings: polledReadings, evidence } = inputs ?? {}
  const facts = fresh
    ? await readFailoverFacts(watch.checkSource, model, { polledReadings, node })
    : buildFailoverFactsFromCache(model, polledReadings)
  const privileges = optionalPrivileges(oldestMajorVersion(model.nodes.map(({ version }) => version)))
  const requiredPrivileges = privileges.map((privilege) => ({ path: '/', anyOf: [privilege], below: true }))
  // Get the cluster state again, because the requests above may have been slow and the safety guards reject stale data.
  return {
    ...facts,
    views: watch.views(),
    predictRepair: evidence?.predictRepair,
    hasSkippedStartall: (name) => hasSkippedStartall(name, createClusterContext(model, inputs)),
    grantCommand: watch.checkSource?.grantCommand(requiredPrivileges),
  }
}
