import { Endpoint } from '../../clients/proxmox/api/endpoint.ts'
import { Semaphore } from '../../clients/proxmox/api/semaphore.ts'
import { findForeignEndpoints } from '../../clients/proxmox/foreign-endpoints.ts'
import { oldestMajorVersion, PROXMOX_FEATURES, type ProxmoxFeature } from '../../core/audit/access/features.ts'
import { findMissingPrivileges, type MissingPrivilege, type Permissions } from '../../core/audit/access/privileges.ts'
import type { ClusterStatus } from '../../core/cluster/types.ts'
import type { Clock } from '../../ports/clock.ts'
import { checkEndpoint, type EndpointCheck } from './check-endpoint.ts'
import type { ConfiguredCluster } from './configured-clusters.ts'
import { readRequiredFeatures } from './required-features.ts'

export type FeatureCheck = {
  readonly feature: ProxmoxFeature
  /** Whether the feature is enabled in the configuration. Missing privileges are an error only for enabled features. */
  readonly wanted: boolean
  readonly missing: readonly MissingPrivilege[]
}

export type ClusterCheck = {
  readonly cluster: string
  readonly ok: boolean
  readonly endpoints: readonly EndpointCheck[]
  /** The privilege check for each feature. The list is empty if no endpoint reported the token's privileges. */
  readonly features: readonly FeatureCheck[]
  /** The commands that grant the missing privileges, to be run as root on a node of the cluster. */
  readonly mend: readonly string[]
}

/** Checks all endpoints of a cluster in parallel. It needs no running watchdog and changes nothing. */
export async function checkCluster(configured: ConfiguredCluster, clock: Clock): Promise<ClusterCheck> {
  const { settings } = configured
  const clusterSemaphore = new Semaphore(4 * Math.max(1, settings.endpoints.length))
  const results = await Promise.all(
    settings.endpoints.map(async (endpoint) => {
      const { auth, tls, timeoutMs } = settings
      const api = new Endpoint(endpoint, { clock, auth, timeoutMs, clusterSemaphore, tls })
      const result = await checkEndpoint(api, endpoint, tls).finally(() => api.close())
      return { ...result, configuredNode: endpoint.node }
    }),
  )
  const endpointStatuses = results.flatMap(({ check, status, configuredNode }) =>
    status === undefined ? [] : [{ endpoint: check.endpoint, status, configuredNode }],
  )
  const foreignEndpoints = findForeignEndpoints(endpointStatuses)
  const endpoints = results.map(({ check }): EndpointCheck => {
    const foreignReason = foreignEndpoints.get(check.endpoint)
    return foreignReason === undefined ? check : { ...check, ok: false, trouble: [...check.trouble, foreignReason] }
  })
  const permissions = results.find(({ permissions: granted }) => granted !== undefined)?.permissions
  const major = oldestMajorVersion(endpoints.map(({ version }) => version))
  const features = permissions === undefined ? configured.features : await readRequiredFeatures(configured)
  const featureChecks = permissions === undefined ? [] : checkFeaturePrivileges(features, permissions, major)
  const lacksPrivileges = featureChecks.some(({ wanted, missing }) => wanted && missing.length > 0)
  return {
    cluster: settings.cluster,
    ok: endpoints.every(({ ok }) => ok) && endpoints.length > 0 && featureChecks.length > 0 && !lacksPrivileges,
    endpoints: [...endpoints, ...membersWithoutEndpoint(endpointStatuses.map(({ status }) => status))],
    features: featureChecks,
    mend: lacksPrivileges ? privilegeGrantCommands({ settings, features }, featureChecks, endpoints) : [],
  }
}

function checkFeaturePrivileges(
  enabledFeatures: readonly ProxmoxFeature[],
  permissions: Permissions,
  major: number,
): FeatureCheck[] {
  return PROXMOX_FEATURES.map((feature) => ({
    feature,
    wanted: feature === 'views' || enabledFeatures.includes(feature),
    missing: findMissingPrivileges(feature, permissions, major),
  }))
}

/** Lists the online cluster members that have no configured endpoint. Their status comes from the other nodes. */
function membersWithoutEndpoint(statuses: readonly ClusterStatus[]): EndpointCheck[] {
  const local = new Set(
    statuses.flatMap(({ members }) => members.filter((member) => member.local).map(({ name }) => name)),
  )
  const membersByName = new Map(
    statuses.flatMap(({ members }) => members.map((member) => [member.name, member] as const)),
  )
  return [...membersByName.values()]
    .filter(({ name, online }) => online && !local.has(name))
    .map(({ name, ip }) => ({
      endpoint: ip === undefined ? name : `https://${ip.includes(':') ? `[${ip}]` : ip}:8006`,
      node: name,
      ok: true,
      asked: false,
      trouble: [`${name} has no endpoint in the configuration, so it is not polled directly.`],
    }))
}

function privilegeGrantCommands(
  { settings, features }: ConfiguredCluster,
  featureChecks: readonly FeatureCheck[],
  endpoints: readonly EndpointCheck[],
): string[] {
  const requiredFeatures = PROXMOX_FEATURES.filter((entry) => entry === 'views' || features.includes(entry))
  const { auth } = settings
  const [user, token] = auth.kind === 'token' ? auth.id.split('!') : [auth.username]
  const identityFlags = `--user ${user} ${token === undefined ? '--no-token' : `--token ${token}`}`
  const major = oldestMajorVersion(endpoints.map(({ version }) => version))
  const nestedPaths = featureChecks
    .filter((entry) => entry.wanted)
    .flatMap(({ missing }) => missing.map(({ path }) => path))
    .filter((path) => path.lastIndexOf('/') > 0)
  return [
    `proxmox-watchdog proxmox role ${identityFlags} --features ${requiredFeatures.join(',')} --pve ${major}`,
    ...mixedVersionHint(endpoints, major),
    ...[...new Set(nestedPaths)].map(
      (path) => `# ${path} has its own ACL entry, which overrides inherited privileges: remove or extend it.`,
    ),
  ]
}

/** Returns a hint for a partly upgraded cluster, in which the nodes support different sets of privileges. */
function mixedVersionHint(endpoints: readonly EndpointCheck[], major: number): string[] {
  const versionedEndpoints = endpoints.filter(({ version }) => version !== undefined)
  const oldestEndpoints = versionedEndpoints.filter(({ version }) => oldestMajorVersion([version]) === major)
  if (oldestEndpoints.length === versionedEndpoints.length) return []
  return [
    `# Run this command on ${oldestEndpoints[0]?.node ?? 'the node with the oldest version'}, and check again once all nodes are upgraded.`,
  ]
}
