import { type ConfigFinding, describeUnknownName } from './checks/finding.ts'
import type { ParsedFile } from './schema/configuration.ts'
import { netconsole } from './schema/proxmox.ts'

/**
 * Fills in the default for `nodes.hosts`, and enables the netconsole receiver if `nodes.witnesses` (crash logging) is
 * set.
 */
export function resolveNodes(parsed: ParsedFile) {
  const { nodes } = parsed
  return {
    nodes: nodes && { ...nodes, hosts: nodes.hosts ?? clusterHosts(parsed) },
    netconsole: parsed.netconsole ?? (nodes?.witnesses ? netconsole.parse({}) : undefined),
  }
}

type ClusterMembership = {
  readonly hosts: readonly { readonly name: string; readonly cluster: string }[]
  readonly proxmox: readonly { readonly cluster: string }[]
}

/** Returns the names of the hosts that belong to a cluster under `proxmox`. */
export function clusterHosts({ hosts, proxmox }: ClusterMembership): readonly string[] {
  return hosts.filter((host) => proxmox.some(({ cluster }) => cluster === host.cluster)).map(({ name }) => name)
}

export function nodesFindings(parsed: ParsedFile): ConfigFinding[] {
  const { nodes } = parsed
  if (nodes === undefined) return []
  if (nodes.hosts === undefined && clusterHosts(parsed).length === 0) {
    const message = 'no host belongs to a cluster under `proxmox`; add the cluster, or list the nodes in `nodes.hosts`'
    return [{ path: ['nodes'], message }]
  }
  const known = parsed.hosts.map(({ name }) => name)
  const unknown = (names: readonly string[], ...path: string[]) =>
    names.flatMap((name, index) =>
      known.includes(name)
        ? []
        : [{ path: ['nodes', ...path, index], ...describeUnknownName('host', name, known, 'hosts') }],
    )
  return [...unknown(nodes.hosts ?? [], 'hosts'), ...unknown(nodes.bootGate.except, 'bootGate', 'except')]
}
