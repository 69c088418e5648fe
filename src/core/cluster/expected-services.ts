import type { Draft } from '../state/draft.ts'
import type { Evidence } from '../state/features/evidence.ts'
import { getClusterFeeds, getMeta } from '../state/initial.ts'
import { type HostPolicy, NOT_A_NODE } from '../state/policy.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'
import { hasLeftCluster } from './host-matching.ts'

// By default every host is probed on Proxmox's port, where a healthy router or NAS has no service.
const PROXMOX_PROBE = 'https:8006'

/**
 * Returns the host's probes, with what each is expected to prove. On a machine without Proxmox, port 8006 can only show
 * that the kernel runs, by refusing the connection.
 */
export function listEffectiveProbes(state: State, host: HostPolicy): HostPolicy['channels'] {
  if (hasAnsweredAsProxmox(state, host) || mayBeNode(state, host)) return host.channels
  return host.channels.map((probe) => (probe.name === PROXMOX_PROBE ? { ...probe, proves: 'kernel' } : probe))
}

/** Reports whether a service of the host has to reply for the host to be healthy. */
export function hasUserlandProbe(state: State, host: HostPolicy): boolean {
  return listEffectiveProbes(state, host).some(({ proves }) => proves === 'userland')
}

export function isProxmoxAnswer({ channel, says, proves }: Evidence): boolean {
  return channel === PROXMOX_PROBE && says === 'life' && proves === 'userland'
}

/**
 * Stores the first answer on port 8006. A site without a Proxmox connection expects the answer anyway, and stores it only
 * once it stops, so that a connection that is added meanwhile does not make a wedged host look healthy.
 */
export function recordProxmoxAnswer(draft: Draft, host: HostPolicy, results: readonly Evidence[]): void {
  if (hasAnsweredAsProxmox(draft.state, host)) return
  const isExpectedAnyway = host.node !== NOT_A_NODE && getClusterFeeds(draft.state).peersConfigured.length === 0
  if (isExpectedAnyway ? hasStoppedAnswering(draft.state, host) : results.some(isProxmoxAnswer))
    draft.updateHostRecord(host.name, { proxmoxPortAddress: host.address })
}

/** An outage is timed only if the host was seen up, which without another service takes an answer on port 8006. */
function hasStoppedAnswering(state: State, { name, channels }: HostPolicy): boolean {
  const { outage, proxmoxPortAddress } = state.hosts[name] ?? {}
  if (outage?.verdict !== 'wedged' || outage.recoveredAt !== undefined || outage.noticeMs === undefined) return false
  return (
    proxmoxPortAddress === undefined &&
    channels.every((probe) => probe.name === PROXMOX_PROBE || probe.proves !== 'userland')
  )
}

function hasAnsweredAsProxmox(state: State, { name, address }: HostPolicy): boolean {
  return state.hosts[name]?.proxmoxPortAddress === address
}

/** Only the owner or Proxmox can rule a host out. A Proxmox that cannot be read may be on this very host. */
function mayBeNode(state: State, host: HostPolicy): boolean {
  if (host.node !== undefined) return host.node !== NOT_A_NODE
  const { peersConfigured } = getClusterFeeds(state)
  if (!peersConfigured.includes(host.cluster))
    return peersConfigured.every((cluster) => listKnownNodes(state, cluster) === undefined)
  return hasLeftCluster(state, host) || (listKnownNodes(state, host.cluster)?.includes(host.name) ?? true)
}

/** Returns the hosts that are a cluster's nodes, or undefined if a new or renamed host could be missing from that list. */
function listKnownNodes(state: State, cluster: string): readonly string[] | undefined {
  const { clusterNodes, clusterSizes } = getMeta(state)
  const nodes = clusterNodes?.[cluster] ?? []
  const index = getPolicyIndex(state.policy)
  if (nodes.length === 0 || nodes.some((name) => index.host(name)?.cluster !== cluster)) return undefined
  return nodes.length === clusterSizes?.[cluster] || getClusterFeeds(state).peers[cluster] ? nodes : undefined
}
