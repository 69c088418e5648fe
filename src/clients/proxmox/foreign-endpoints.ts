import type { ClusterStatus } from '../../core/cluster/types.ts'
import { formatList } from '../../core/format.ts'

export type EndpointStatus = {
  readonly endpoint: string
  readonly status: ClusterStatus
  readonly configuredNode?: string
}

/**
 * Finds the endpoints that belong to a different cluster than the rest, and returns an explanation for each. The
 * cluster with the most endpoints is taken to be the intended one, and a tie goes to the endpoint that is configured
 * first. Member addresses are compared as well as names, because two clusters can have the same cluster and node names.
 */
export function findForeignEndpoints(statuses: readonly EndpointStatus[]): ReadonlyMap<string, string> {
  const groups: EndpointStatus[][] = []
  for (const entry of statuses) {
    const group = groups.find(([first]) => first !== undefined && isSameCluster(first.status, entry.status))
    if (group === undefined) groups.push([entry])
    else group.push(entry)
  }
  // If two groups of endpoints have the same size, prefer the group that reports a cluster name. A node whose corosync
  // is down reports no name, and must not cause its peer in a two-node cluster to be treated as foreign.
  const nameRank = ([first]: EndpointStatus[]) => Number(first?.status.name !== undefined)
  const [mainGroup, ...others] = groups.toSorted((a, b) => b.length - a.length || nameRank(b) - nameRank(a))
  const foreign = new Map<string, string>()
  for (const { endpoint, status } of others.flat())
    foreign.set(endpoint, describeMismatch(endpoint, status, mainGroup ?? []))
  for (const { endpoint, status, configuredNode } of mainGroup ?? []) {
    const localName = status.members.find((member) => member.local)?.name
    if (configuredNode === undefined || localName === configuredNode) continue
    foreign.set(
      endpoint,
      `${endpoint} is configured as ${configuredNode} but identifies itself as ${localName ?? 'an unnamed node'}, ` +
        'so its data is ignored.',
    )
  }
  return foreign
}

function isSameCluster(a: ClusterStatus, b: ClusterStatus): boolean {
  if (a.name !== b.name) return false
  const ipByName = new Map(a.members.map(({ name, ip }) => [name, ip]))
  return b.members.some(({ name, ip }) => {
    const otherIp = ipByName.get(name)
    return ipByName.has(name) && (otherIp === undefined || ip === undefined || otherIp === ip)
  })
}

function describeMismatch(endpoint: string, status: ClusterStatus, mainGroup: readonly EndpointStatus[]): string {
  const mainName = mainGroup[0]?.status.name
  const others = formatList(mainGroup.map((entry) => entry.endpoint))
  const membership = status.name === undefined ? 'a standalone node' : `in cluster '${status.name}'`
  const verb = mainGroup.length === 1 ? 'is' : 'are'
  const othersMembership = mainName === undefined ? `${verb} not in a cluster` : `${verb} in '${mainName}'`
  const sameNameNote =
    mainName !== undefined && mainName === status.name ? ', which has the same name but different members' : ''
  return `${endpoint} is ${membership}, but ${others} ${othersMembership}${sameNameNote}. Data from ${endpoint} is ignored. All endpoints of a \`proxmox\` entry must be in the same cluster.`
}
