import type { ClusterStatus } from '../../core/cluster/types.ts'
import { list } from '../../core/phrase.ts'

export type EndpointStatus = {
  readonly endpoint: string
  readonly status: ClusterStatus
  readonly configuredNode?: string
}

/**
 * Finds the endpoints that belong to a different cluster than the rest, and returns an explanation for each. The
 * majority decides, and a tie goes to the endpoint that is configured first. Member addresses are compared too, because
 * two clusters can have the same cluster and node names.
 */
export function findForeignEndpoints(reported: readonly EndpointStatus[]): ReadonlyMap<string, string> {
  const groups: EndpointStatus[][] = []
  for (const each of reported) {
    const group = groups.find(([first]) => first !== undefined && isSameCluster(first.status, each.status))
    if (group === undefined) groups.push([each])
    else group.push(each)
  }
  // Ties go to a named cluster. A node whose corosync is down reports no cluster name, and must not outvote its peer in
  // a two-node cluster.
  const named = ([first]: EndpointStatus[]) => Number(first?.status.name !== undefined)
  const [main, ...others] = groups.toSorted((a, b) => b.length - a.length || named(b) - named(a))
  const foreign = new Map<string, string>()
  for (const { endpoint, status } of others.flat())
    foreign.set(endpoint, describeMismatch(endpoint, status, main ?? []))
  for (const { endpoint, status, configuredNode } of main ?? []) {
    const local = status.members.find((member) => member.local)?.name
    if (configuredNode === undefined || local === configuredNode) continue
    foreign.set(
      endpoint,
      `${endpoint} is configured as ${configuredNode} but identifies itself as ${local ?? 'an unnamed node'}, ` +
        'so its data is ignored.',
    )
  }
  return foreign
}

function isSameCluster(a: ClusterStatus, b: ClusterStatus): boolean {
  if (a.name !== b.name) return false
  const known = new Map(a.members.map(({ name, ip }) => [name, ip]))
  return b.members.some(({ name, ip }) => {
    const other = known.get(name)
    return known.has(name) && (other === undefined || ip === undefined || other === ip)
  })
}

function describeMismatch(endpoint: string, status: ClusterStatus, main: readonly EndpointStatus[]): string {
  const named = main[0]?.status.name
  const others = list(main.map((each) => each.endpoint))
  const own = status.name === undefined ? 'a standalone node' : `in cluster '${status.name}'`
  const verb = main.length === 1 ? 'is' : 'are'
  const their = named === undefined ? `${verb} not in a cluster` : `${verb} in '${named}'`
  const alike = named !== undefined && named === status.name ? ', which has the same name but different members' : ''
  return `${endpoint} is ${own}, but ${others} ${their}${alike}. Data from ${endpoint} is ignored. All endpoints of a \`proxmox\` entry must be in the same cluster.`
}
