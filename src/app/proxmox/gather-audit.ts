import { setTimeout as sleep } from 'node:timers/promises'
import type { Configuration } from '../../config/configuration.ts'
import type { AuditedCluster, AuditInput, NodeFacts } from '../../core/audit/types.ts'
import type { CheckInputs } from '../../core/checks/frame/context.ts'
import { isManagedByHa } from '../../core/cluster/guest-state.ts'
import { matchNodesToHosts } from '../../core/cluster/host-matching.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import { findTimerProof } from '../../core/queries/hardware-timer.ts'
import type { DisarmRow } from '../../core/state/features/disarm.ts'
import type { GuestMonitorState } from '../../core/state/features/guests.ts'
import type { State } from '../../core/state/types.ts'
import { listArmedHaRisks } from '../../core/ups/risks.ts'
import { toPowerPlanCluster } from '../../core/ups/site.ts'
import { auditGuests } from '../../engine/guests/facts.ts'
import { collectNodeFacts } from '../../engine/node-watchdog/facts.ts'
import { listAddresses } from '../../io/dns/address-book.ts'
import type { AlertingStatus } from '../../ports/alerting.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { NodeShell } from '../../ports/node-shell.ts'
import { listConfiguredNames } from '../configuration/host-names.ts'
import { buildDependencyMap } from '../dependencies/tracker.ts'
import { gatherAlertingPath } from './alert-dependencies.ts'
import { tlsVerificationMethod } from './check-endpoint.ts'
import { type ConfiguredCluster, configuredClusters } from './configured-clusters.ts'
import { readFailoverFacts } from './failover-facts.ts'
import type { HostNodeMatcher } from './host-matching.ts'

export type AuditSources = {
  readonly configuration: Configuration
  readonly clock: Clock
  readonly watches: readonly ClusterWatch[]
  readonly shells: readonly NodeShell[]
  readonly hostMatcher: HostNodeMatcher
  readonly disarmed: readonly DisarmRow[]
  /** The alerting status, which is available only in a running watchdog. */
  readonly alerting?: AlertingStatus
  /** The state, which is available only in a running watchdog. */
  readonly state?: State
  readonly readings?: (cluster: string) => CheckInputs['readings']
  readonly guestMonitorStates?: (cluster: string) => ReadonlyMap<string, GuestMonitorState> | undefined
}

/**
 * The time limit for querying all guest agents. A query to an unresponsive agent takes 3 s. VMs that were not queried
 * in time are reported as unknown.
 */
const GUEST_AUDIT_TIMEOUT_MS = 30_000
const DNS_TIMEOUT_MS = 3_000

/** Collects the input of the audit without changing anything. Data that cannot be read is left out. */
export async function collectAuditInput(sources: AuditSources): Promise<AuditInput> {
  const { configuration, clock, alerting } = sources
  const [, ...clusters] = await Promise.all([
    resolveConfiguredNames(configuration),
    ...configuredClusters(configuration).map((configured) => collectClusterFacts(configured, sources)),
  ])
  const read = clusters.map(({ cluster, model, failover }) => ({ name: cluster, model, settings: failover?.settings }))
  const dependencies = buildDependencyMap(configuration, read, sources.state?.dependencies.site)
  return { path: gatherAlertingPath(configuration, clock.now().wallMs, alerting), clusters, dependencies }
}

/** Puts the configured names into the address book. A name that takes too long is audited without its addresses. */
function resolveConfiguredNames(configuration: Configuration): Promise<unknown> {
  const lookups = Promise.all(listConfiguredNames(configuration).map(listAddresses))
  return Promise.race([lookups, sleep(DNS_TIMEOUT_MS, undefined, { ref: false })])
}

async function collectClusterFacts(configured: ConfiguredCluster, sources: AuditSources): Promise<AuditedCluster> {
  const { settings, features } = configured
  const { cluster } = settings
  const watch = sources.watches.find((client) => client.cluster === cluster)
  const shell = sources.shells.find((client) => client.cluster === cluster)
  const base = {
    cluster,
    endpoints: settings.endpoints.map((endpoint) => ({
      url: endpoint.url,
      trust: tlsVerificationMethod(endpoint.tls ?? settings.tls),
    })),
    features,
    disarmed: sources.disarmed.filter((row) => row.cluster === cluster),
  }
  if (watch === undefined) return { ...base, nodes: [] }
  await watch.refresh(['status', 'votes', 'qdevice', 'ha', 'node'])
  const now = sources.clock.now()
  const model = buildClusterModel(watch.views(), now, settings.pollMs)
  const nodeSources = { watch, model, nowS: now.wallMs / 1000, shell }
  const vms = watch.vms?.(AbortSignal.timeout(GUEST_AUDIT_TIMEOUT_MS))
  const usesHa = model.nodes.length > 1 && model.guests.some(isManagedByHa)
  const [permissions, nodes, guestWatchdogs, failover] = await Promise.all([
    watch.permissions(),
    Promise.all(model.nodes.map(({ name }) => collectNodeFacts(name, nodeSources))),
    vms && auditGuests(vms, model.guests, sources.guestMonitorStates?.(cluster)),
    usesHa ? readFailoverFacts(watch.checkSource, model, { polledReadings: sources.readings?.(cluster) }) : undefined,
  ])
  const grantedPermissions = permissions.ok ? permissions.value : undefined
  const hosts = matchNodesToHosts(model.nodes, sources.hostMatcher.listClusterHosts(cluster))
  const site = toPowerPlanCluster(model, (node) => hosts.get(node), grantedPermissions)
  const { ups } = sources.configuration
  return {
    ...base,
    model,
    nodes: nodes.map((facts) => ({ ...facts, timer: assessTimer(sources, hosts.get(facts.node)) })),
    permissions: grantedPermissions,
    armedHaRisks: ups && listArmedHaRisks(site, ups.policy),
    guestWatchdogs,
    failover,
  }
}

function assessTimer({ configuration, state }: AuditSources, name: string | undefined): NodeFacts['timer'] {
  const host = configuration.hosts.find((candidate) => candidate.name === name)
  if (host === undefined) return undefined
  if (state !== undefined && findTimerProof(state, host.name) !== undefined) return 'proved'
  return host.levels.length === 0 ? 'needed' : undefined
}
