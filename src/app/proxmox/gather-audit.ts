import type { Configuration } from '../../config/configuration.ts'
import type { AuditedCluster, AuditInput, UpsStage } from '../../core/audit/types.ts'
import type { CheckInputs } from '../../core/checks/frame/context.ts'
import { isManagedByHa } from '../../core/cluster/guest-duty.ts'
import { hostsByNode } from '../../core/cluster/matching.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { DisarmRow } from '../../core/state/features/disarm.ts'
import type { GuestMonitorState } from '../../core/state/features/guests.ts'
import type { PowerPlanCluster } from '../../core/state/features/ups-site.ts'
import { powerPlanClusterOf } from '../../core/ups/site.ts'
import { auditGuests } from '../../engine/guests/facts.ts'
import { nodeFacts } from '../../engine/node-watchdog/facts.ts'
import type { AlertingStatus } from '../../ports/alerting.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { NodeShell } from '../../ports/node-shell.ts'
import { gatherAlertDependencies } from './alert-dependencies.ts'
import { tlsVerificationMethod } from './check-endpoint.ts'
import { type ConfiguredCluster, configuredClusters } from './configured.ts'
import { readFailoverFacts } from './failover-facts.ts'
import type { HostNodeMatcher } from './host-matching.ts'

export type AuditSources = {
  readonly configuration: Configuration
  readonly clock: Clock
  readonly watches: readonly ClusterWatch[]
  readonly shells: readonly NodeShell[]
  readonly matching: HostNodeMatcher
  readonly disarmed: readonly DisarmRow[]
  /** The alerting status, which is available only in a running watchdog. */
  readonly alerting?: AlertingStatus
  readonly readings?: (cluster: string) => CheckInputs['readings']
  readonly guestTracks?: (cluster: string) => ReadonlyMap<string, GuestMonitorState> | undefined
}

/**
 * The time limit for querying all guest agents, each of which takes 3 s if it does not respond. VMs that were not
 * reached in time are reported as unknown.
 */
const GUEST_AUDIT_TIMEOUT_MS = 30_000

/** Collects the input of the audit without changing anything. Data that cannot be read is left out. */
export async function collectAuditInput(parts: AuditSources): Promise<AuditInput> {
  const { configuration, clock, alerting } = parts
  const [path, ...clusters] = await Promise.all([
    gatherAlertDependencies(configuration, clock.now().wallMs, alerting),
    ...configuredClusters(configuration).map((configured) => collectClusterFacts(configured, parts)),
  ])
  return { path, clusters }
}

async function collectClusterFacts(configured: ConfiguredCluster, parts: AuditSources): Promise<AuditedCluster> {
  const { settings, features } = configured
  const { cluster } = settings
  const watch = parts.watches.find((each) => each.cluster === cluster)
  const shell = parts.shells.find((each) => each.cluster === cluster)
  const base = {
    cluster,
    endpoints: settings.endpoints.map((endpoint) => ({
      url: endpoint.url,
      trust: tlsVerificationMethod(endpoint.tls ?? settings.tls),
    })),
    features,
    disarmed: parts.disarmed.filter((row) => row.cluster === cluster),
  }
  if (watch === undefined) return { ...base, nodes: [] }
  await watch.refresh(['status', 'votes', 'qdevice', 'ha', 'node'])
  const now = parts.clock.now()
  const model = buildClusterModel(watch.views(), now, settings.pollMs)
  const looks = { watch, model, nowS: now.wallMs / 1000, shell }
  const vms = watch.vms?.(AbortSignal.timeout(GUEST_AUDIT_TIMEOUT_MS))
  const usesHa = model.nodes.length > 1 && model.guests.some(isManagedByHa)
  const [permissions, nodes, guestWatchdogs, failover] = await Promise.all([
    watch.permissions(),
    Promise.all(model.nodes.map(({ name }) => nodeFacts(name, looks))),
    vms && auditGuests(vms, model.guests, parts.guestTracks?.(cluster)),
    usesHa ? readFailoverFacts(watch.checkSource, model, { polled: parts.readings?.(cluster) }) : undefined,
  ])
  const had = permissions.ok ? permissions.value : undefined
  const hosts = hostsByNode(model.nodes, parts.matching.hostsOf(cluster))
  const upsStages = shutdownStagesOf(
    parts.configuration,
    powerPlanClusterOf(model, (node) => hosts.get(node), had),
  )
  return { ...base, model, nodes, permissions: had, upsStages, guestWatchdogs, failover }
}

/** Lists the nodes of this cluster that are shut down by the end of each stage of the power failure plan. */
function shutdownStagesOf({ ups }: Configuration, { nodes, ha }: PowerPlanCluster): readonly UpsStage[] | undefined {
  const stops: string[] = []
  return ups?.policy.stages.map(({ name, hosts }) => {
    stops.push(...nodes.flatMap(({ node, host }) => (host !== undefined && hosts.includes(host) ? [node] : [])))
    return { name, stops: [...stops], disarmsHa: ha.way !== 'none', why: ha.why }
  })
}
