import { isDeepStrictEqual } from 'node:util'
import { type ConfigFinding, describeUnknownName } from './checks/finding.ts'
import type { ParsedFile } from './schema/configuration.ts'
import { netconsoleSchema } from './schema/proxmox.ts'

/**
 * Fills in the default for `nodes.hosts`, and enables the netconsole receiver if `nodes.witnesses` (crash logging) is
 * set.
 */
export function resolveNodesSection(parsed: ParsedFile) {
  const { nodes } = parsed
  return {
    nodes: nodes && { ...nodes, hosts: nodes.hosts ?? listClusterHosts(parsed) },
    netconsole: parsed.netconsole ?? (nodes?.witnesses ? netconsoleSchema.parse({}) : undefined),
  }
}

type NodesSection = ReturnType<typeof resolveNodesSection>['nodes']

export function listGateTargets(nodes: NodesSection): readonly string[] {
  if (nodes === undefined) return []
  const { storages, urls, truenas, nfs, iscsi, ports } = nodes.bootGate
  return [storages, urls, truenas, nfs, iscsi, ports].flat()
}

/** Returns undefined if the host has no boot gate. */
export function findGateTimeoutMs(nodes: NodesSection, host: string): number | undefined {
  if (!nodes?.hosts.includes(host) || nodes.bootGate.except.includes(host)) return undefined
  return listGateTargets(nodes).length === 0 ? undefined : nodes.bootGate.timeoutMs
}

type NodeSettings = Pick<ParsedFile, 'mode' | 'recovery'> & { readonly nodes?: NodesSection }

/** Reports whether a node makes its repairs. Otherwise it only logs them. */
export function isNodeActing({ mode, nodes }: NodeSettings, node: string): boolean {
  return mode === 'act' || nodes?.actInDryRun?.includes(node) === true
}

/** Returns whether the owner lets a node start its failed services, or undefined if `setup` can still add the package. */
export function findServiceRetryConsent({ nodes, recovery }: NodeSettings, node: string): boolean | undefined {
  if (nodes?.hosts.includes(node)) return (nodes.retryServices ?? recovery.startFailedServices) === true
  // install.sh lists only its own node, in both lists. Any other list of nodes is the owner's choice.
  return nodes === undefined || isDeepStrictEqual(nodes.hosts, nodes.actInDryRun) ? undefined : false
}

export function isNodeRetryingServices(settings: NodeSettings, node: string): boolean {
  return findServiceRetryConsent(settings, node) === true && isNodeActing(settings, node)
}

type ClusterMembership = {
  readonly hosts: readonly { readonly name: string; readonly cluster: string }[]
  readonly proxmox: readonly { readonly cluster: string }[]
}

/** Returns the names of the hosts that belong to a cluster under `proxmox`. */
export function listClusterHosts({ hosts, proxmox }: ClusterMembership): readonly string[] {
  return hosts.filter((host) => proxmox.some(({ cluster }) => cluster === host.cluster)).map(({ name }) => name)
}

export function validateNodesSection(parsed: ParsedFile): ConfigFinding[] {
  const { nodes } = parsed
  if (nodes === undefined) return []
  if (nodes.hosts === undefined && listClusterHosts(parsed).length === 0) {
    const message = 'no host belongs to a cluster under `proxmox`; add the cluster, or list the nodes in `nodes.hosts`'
    return [{ path: ['nodes'], message }]
  }
  const hostNames = parsed.hosts.map(({ name }) => name)
  const findUnknownHosts = (names: readonly string[], ...path: string[]) =>
    names.flatMap((name, index) =>
      hostNames.includes(name)
        ? []
        : [{ path: ['nodes', ...path, index], ...describeUnknownName('host', name, hostNames, 'hosts') }],
    )
  return [
    ...findUnknownHosts(nodes.hosts ?? [], 'hosts'),
    ...findUnknownHosts(nodes.actInDryRun ?? [], 'actInDryRun'),
    ...findUnknownHosts(nodes.bootGate.except, 'bootGate', 'except'),
  ]
}
