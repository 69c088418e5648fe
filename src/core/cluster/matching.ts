import { list } from '../phrase.ts'
import { feedsOf } from '../state/initial.ts'
import { NO_NODE } from '../state/policy.ts'
import { policyIndex } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'

/** The fields of a configured host that are used to find its Proxmox node. */
export type ClusterHost = {
  readonly name: string
  readonly address: string
  /** The node name from `hosts[].node` in the configuration. */
  readonly node?: string
  /** The IP addresses that `address` resolved to, if it is a name. */
  readonly resolved?: readonly string[]
}

type Node = { readonly name: string; readonly ip?: string }

/**
 * Maps each Proxmox node to its configured host. All features use this mapping. The matching rules are tried in order,
 * and a rule pairs a node with a host only if the match is unambiguous.
 */
export function hostsByNode(nodes: readonly Node[], hosts: readonly ClusterHost[]): ReadonlyMap<string, string> {
  const found = new Map<string, string>()
  const taken = new Set<string>()
  const pair = (among: readonly ClusterHost[], fits: (host: ClusterHost, node: Node) => boolean) => {
    const free = among.filter(({ name }) => !taken.has(name))
    const pairs = nodes
      .filter(({ name }) => !found.has(name))
      .flatMap((node) => free.filter((host) => fits(host, node)).map((host) => ({ node: node.name, host: host.name })))
    for (const { node, host } of pairs) {
      if (pairs.filter((other) => other.node === node || other.host === host).length > 1) continue
      found.set(node, host)
      taken.add(host)
    }
  }
  const automatic = hosts.filter(({ node }) => node === undefined)
  pair(hosts, ({ node }, { name }) => node !== NO_NODE && equalsIgnoringCase(node, name))
  pair(automatic, (host, { name }) => host.name === name)
  pair(automatic, (host, { name }) => equalsIgnoringCase(host.name, name))
  pair(automatic, ({ address }, { ip }) => equalsIgnoringCase(address, ip))
  if (found.size === nodes.length) return found

  // An address that several hosts share, such as that of a proxy, identifies none of them.
  const ownerOf = new Map(nodes.map((node) => [node, soleElement(hosts.filter((host) => hasAddress(host, node)))]))
  const byAddress = (host: ClusterHost, node: Node) => ownerOf.get(node) === host
  const contradicts = (fits: typeof byAddress, host: ClusterHost, node: Node) =>
    !fits(host, node) && nodes.some((other) => fits(host, other))
  pair(automatic, (host, node) => byAddress(host, node) && !contradicts(hasShortName, host, node))
  pair(automatic, (host, node) => hasShortName(host, node) && !contradicts(byAddress, host, node))
  return found
}

const equalsIgnoringCase = (a: string | undefined, b: string | undefined) =>
  a !== undefined && a.toLowerCase() === b?.toLowerCase()
const soleElement = <T>(all: readonly T[]) => (all.length === 1 ? all[0] : undefined)

function hasAddress({ address, resolved = [] }: ClusterHost, { ip }: Node): boolean {
  return equalsIgnoringCase(address, ip) || resolved.some((each) => equalsIgnoringCase(each, ip))
}

function hasShortName({ name, address }: ClusterHost, node: Node): boolean {
  return [name, address].some((full) => !/^[\d.]+$/.test(full) && equalsIgnoringCase(full.split('.')[0], node.name))
}

/** Returns the Proxmox nodes that belong to the named hosts. */
export function nodesOfHosts(
  names: readonly string[],
  nodes: readonly Node[],
  hosts: readonly ClusterHost[],
): readonly string[] {
  if (names.length === 0) return []
  return [...hostsByNode(nodes, hosts)].filter(([, host]) => names.includes(host)).map(([node]) => node)
}

/**
 * Returns the hosts of a cluster with the nodes that they were already matched to. It is for callers that cannot
 * resolve host names.
 */
export function matchedHosts(state: State, cluster: string): readonly ClusterHost[] {
  const { nodeNames = {} } = feedsOf(state).peers[cluster] ?? {}
  const hosts = policyIndex(state.policy).clusters.get(cluster) ?? []
  return hosts.map((host) => (Object.hasOwn(nodeNames, host.name) ? { ...host, node: nodeNames[host.name] } : host))
}

/**
 * Finds the hosts that may be nodes of this cluster but are not matched to one, each with a sentence that says what to
 * configure. `outsiders` are hosts whose `cluster` has no entry under `proxmox`, perhaps because the key was forgotten.
 */
export function unmatchedHosts(
  { cluster, nodes }: { readonly cluster: string; readonly nodes: readonly Node[] },
  hosts: readonly ClusterHost[],
  outsiders: readonly ClusterHost[] = [],
): ReadonlyMap<string, string> {
  const hostOf = hostsByNode(nodes, hosts)
  const matched = new Set(hostOf.values())
  const free = nodes.filter(({ name }) => !hostOf.has(name))
  const freeNames = list(free.map(({ name }) => name))
  const unmatched = new Map<string, string>()
  for (const { name, node } of hosts) {
    if (matched.has(name) || node === NO_NODE || (node === undefined && free.length === 0)) continue
    const problem =
      node === undefined
        ? `${name} does not match any node in cluster ${cluster}, and no configured host matches ${freeNames}.`
        : `${name} is configured as node ${node}, but cluster ${cluster} has no such node.`
    unmatched.set(name, `${problem} Set hosts[].node to the host’s Proxmox node name, or to none.`)
  }
  for (const host of outsiders) {
    if (host.node === NO_NODE) continue
    const node = free.find(
      (each) => equalsIgnoringCase(host.node, each.name) || hasShortName(host, each) || hasAddress(host, each),
    )
    if (node === undefined) continue
    unmatched.set(
      host.name,
      `${host.name} appears to be node ${node.name} in cluster ${cluster}, but is configured in another cluster. Set hosts[].cluster to ${cluster}, or hosts[].node to none.`,
    )
  }
  return unmatched
}

/**
 * Explains why a host may be a Proxmox node although it is not matched to one. Returns undefined if there is no reason
 * to think so.
 */
export function whyUnmatched(state: State, host: string): string | undefined {
  for (const { unmatched } of Object.values(feedsOf(state).peers)) {
    if (unmatched !== undefined && Object.hasOwn(unmatched, host)) return unmatched[host]
  }
  return undefined
}
