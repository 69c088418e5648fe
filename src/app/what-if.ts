import type { Configuration } from '../config/configuration.ts'
import { oldestMajorVersion } from '../core/audit/access/features.ts'
import { optionalPrivileges } from '../core/audit/access/role-commands.ts'
import type { AlertingPath } from '../core/audit/types.ts'
import { buildClusterModel } from '../core/cluster/model.ts'
import { hostOf } from '../core/power/arbiter.ts'
import { type At, elapsedMs } from '../core/time.ts'
import type { WhatIf, WhatIfCluster } from '../core/what-if/types.ts'
import { nodeOf, whatIf, whatIfEachFails } from '../core/what-if/what-if.ts'
import type { ClusterWatch } from '../ports/cluster.ts'
import type { Daemon, WhatIfRequest } from '../ports/daemon.ts'
import { gatherAlertDependencies } from './proxmox/alert-dependencies.ts'
import { polledFailoverFacts, readFailoverFacts } from './proxmox/failover-facts.ts'

type Sources = Pick<Daemon, 'state' | 'now' | 'clusters' | 'checkData'>

/** The dependencies are cached for this long, so that the page's repeated requests do not each cause DNS lookups. */
const DEPENDENCIES_CACHE_MS = 300_000
const dependenciesCache = new WeakMap<Configuration, { readonly at: At; readonly path: Promise<AlertingPath> }>()

/**
 * Predicts the effects of a failure of one host, or of each host if none is named. The list is empty if the named host
 * is not configured.
 */
export async function predictFailures(
  daemon: Sources,
  configuration: Configuration,
  { host: name, fresh }: WhatIfRequest,
): Promise<readonly WhatIf[]> {
  const host = name === undefined ? undefined : hostOf(daemon.state(), name)
  if (name !== undefined && host === undefined) return []
  const node = host && nodeOf({ state: daemon.state() }, host)
  const [path, ...clusters] = await Promise.all([
    dependenciesOf(configuration, daemon.now(), fresh),
    ...(daemon.clusters?.() ?? []).map((watch) => clusterOf(daemon, watch, fresh, host && (node ?? ''))),
  ])
  const input = { state: daemon.state(), now: daemon.now(), clusters, path }
  return host === undefined ? whatIfEachFails(input) : [whatIf(input, host)]
}

function dependenciesOf(configuration: Configuration, now: At, fresh: boolean): Promise<AlertingPath> {
  const known = dependenciesCache.get(configuration)
  if (!fresh && known !== undefined && elapsedMs(known.at, now) < DEPENDENCIES_CACHE_MS) return known.path
  const path = gatherAlertDependencies(configuration, now.wallMs, undefined)
  dependenciesCache.set(configuration, { at: now, path })
  return path
}

async function clusterOf(daemon: Sources, watch: ClusterWatch, fresh: boolean, node?: string): Promise<WhatIfCluster> {
  const model = buildClusterModel(watch.views(), daemon.now(), watch.pollMs)
  const polled = daemon.checkData?.()?.inputsOf(watch.cluster)?.readings
  const facts = fresh
    ? await readFailoverFacts(watch.checkSource, model, { polled, node })
    : polledFailoverFacts(model, polled)
  const privileges = optionalPrivileges(oldestMajorVersion(model.nodes.map(({ version }) => version)))
  const needs = privileges.map((privilege) => ({ path: '/', anyOf: [privilege], below: true }))
  // Use the latest views, because the guards reject stale ones and the requests above may have been slow.
  return { ...facts, views: watch.views(), grantCommand: watch.checkSource?.grantCommand(needs) }
}
