import { MAX_CLUSTER_VIEW_AGE_MS } from '../../../src/core/guards/cluster.ts'
import type { HostPolicy } from '../../../src/core/state/policy.ts'
import type { Instant } from '../../../src/core/time.ts'
import { countPresentVotes, quorumThreshold } from '../../../src/lab/world/cluster/quorum.ts'
import { findNode } from '../../../src/lab/world/index.ts'
import type { Simulation } from '../simulation.ts'

const MOVING = ['fence', 'recovery', 'migrate']

/**
 * Returns the cluster rule that an OFF of this host would break, or undefined if the OFF is allowed. The result is
 * based on the nodes' truthful views and on the world itself.
 */
export function clusterForbids(sim: Simulation, host: HostPolicy, now: Instant): string | undefined {
  const { reader } = sim
  const found = findNode(sim.world, host.name)
  if (reader === undefined || found === undefined || found.cluster.name !== reader.cluster) return undefined
  const readings = [...reader.honest.values()].filter(
    ({ bootId, atMonoMs }) => bootId === now.bootId && now.monoMs - atMonoMs <= MAX_CLUSTER_VIEW_AGE_MS,
  )
  // The host's own view is ignored, because only its peers can see that it is gone.
  const others = readings.filter(({ view }) => view.node !== host.name)
  const quorate = others.filter(({ view }) => view.status?.value.quorate === true)
  const isAlone = found.cluster.nodes.length === 1
  if (!isAlone && quorate.length === 0 && sim.peerLies.length === 0) {
    if (others.length === 0) return 'while no other node has a fresh view'
    // Peers without quorum are trusted only if no other node can have quorum.
    const isSettled = (sinceMs: number) => sim.nowMs - sinceMs > MAX_CLUSTER_VIEW_AGE_MS + 10_000
    if (found.cluster.nodes.some((node) => node.quorate && isSettled(node.quorumSinceMs)))
      return 'while its peers are cut off from those with quorum'
  }
  for (const { view } of quorate) {
    const seen = view.status?.value.members.some(({ name, online }) => name === host.name && online)
    if (seen) return `while ${view.node} sees it as a member`
  }
  return costs(sim, host) ?? transition(quorate.toSorted((a, b) => b.atMonoMs - a.atMonoMs)[0]?.view, host)
}

/**
 * Forbids the OFF if the host really votes, has done so for longer than a view stays fresh, and is needed for quorum.
 */
function costs(sim: Simulation, host: HostPolicy): string | undefined {
  const found = findNode(sim.world, host.name)
  if (found === undefined) return undefined
  const { cluster, node } = found
  if (!node.quorate || sim.nowMs - node.quorumSinceMs <= MAX_CLUSTER_VIEW_AGE_MS + 10_000) return undefined
  const rest = countPresentVotes(cluster, node) - node.votes
  return rest < quorumThreshold(cluster) ? 'although it votes and the rest would lose quorum' : undefined
}

/** Forbids the OFF if the freshest truthful view shows HA moving a service of another host. */
function transition(
  view: { readonly ha?: { readonly value: HaValue } } | undefined,
  host: HostPolicy,
): string | undefined {
  const ha = view?.ha?.value
  if (ha === undefined) return undefined
  const lost = ['unknown', 'fence'].includes(ha.nodeStates[host.name] ?? '') || ha.master?.node === host.name
  const moving = ha.services.filter(({ state }) => MOVING.includes(state))
  const mine = moving.some(({ node, state }) => node === host.name && state !== 'migrate')
  const other = moving.find(({ node }) => node !== host.name)
  return other !== undefined && !mine && !lost
    ? `while HA has ${other.sid} of ${other.node} in ${other.state}`
    : undefined
}

type HaValue = {
  readonly master?: { readonly node: string }
  readonly nodeStates: Readonly<Record<string, string>>
  readonly services: readonly { readonly sid: string; readonly node: string; readonly state: string }[]
}
