import { type ClusterHost, matchNodesToHosts } from '../../cluster/host-matching.ts'
import { NOT_A_NODE } from '../../state/policy.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import { hasTrustedView } from '../frame/subjects.ts'

/**
 * Compares the cluster's members with the configuration. All results are empty if the list of members is not current.
 */
function compareWithConfiguration({ model, evidence }: ClusterContext) {
  const members = model.trusted ? model.nodes.filter(({ nodeId }) => nodeId !== undefined) : []
  const { hosts = [], endpoints = [] } = model.trusted ? evidence : {}
  const hostByNode = matchNodesToHosts(members, hosts)
  const matched = new Set(hostByNode.values())
  return {
    members,
    endpoints: endpoints.filter(({ endpoint }) => endpoint !== ''),
    withoutHost: members.filter(({ name }) => !hostByNode.has(name)).map(({ name }) => name),
    withoutEndpoint: endpoints.flatMap(({ endpoint, node }) => (endpoint === '' && node !== undefined ? [node] : [])),
    spareHosts: hosts.filter(({ name, node }) => !matched.has(name) && node !== NOT_A_NODE),
  }
}

const nodeJoinedAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'node',
  description:
    'A node has joined the cluster but is not configured as a host or an endpoint, so the watchdog does not protect it.',
  firstStep: 'Run `proxmox-watchdog setup proxmox` to add it.',
  forMs: 15 * MINUTE,
  keepFiringMs: 0,
  summary: (subjectName) => `${subjectName} is missing from the configuration`,
  findProblems(context) {
    const { members, endpoints, withoutHost, withoutEndpoint } = compareWithConfiguration(context)
    // Report only nodes that have neither an endpoint nor a host entry, because a host entry may be omitted on purpose.
    // Report nothing if there is only one endpoint and no node has a host entry. Such a minimal configuration is
    // assumed to be intentional.
    const hasHosts = withoutHost.length < members.length
    const missing = hasHosts || endpoints.length > 1 ? withoutEndpoint.filter((node) => withoutHost.includes(node)) : []
    const effect = hasHosts
      ? 'is not in the configuration. The watchdog will not probe it, recover it, or shut it down during a power failure'
      : 'has no endpoint in the configuration, so it is only partially monitored'
    return missing.map((node) => ({
      subject: node,
      sentence: `${node} is a member of cluster ${context.source}, but ${effect}.`,
    }))
  },
  // An endpoint that has not responded yet has no known node name, so it could belong to this node. Keep the alert open
  // until all endpoints have responded or the node has a host entry.
  isKnown(context, node) {
    const { endpoints, withoutHost } = compareWithConfiguration(context)
    return (
      context.model.trusted &&
      (!withoutHost.includes(node) || endpoints.every((endpoint) => endpoint.node !== undefined))
    )
  },
  describeResolution: (node, context) =>
    compareWithConfiguration(context).members.some(({ name }) => name === node)
      ? `${node} is no longer missing from the configuration.`
      : `${node} was removed from the cluster.`,
}

/** Reports whether the URL of an endpoint points at a host. */
function endpointMatchesHost(url: string, { address, resolved = [] }: ClusterHost): boolean {
  const host = /^\w+:\/\/\[?([^\]/]+?)\]?(?::\d+)?$/.exec(url)?.[1]?.toLowerCase()
  return [address, ...resolved].some((hostAddress) => hostAddress.toLowerCase() === host)
}

const nodeLeftAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'node',
  description: 'A node has left the cluster, but is still in the configuration as a host or an endpoint.',
  firstStep: 'Run `proxmox-watchdog setup proxmox` to remove it.',
  forMs: 15 * MINUTE,
  keepFiringMs: 0,
  summary: (_what, { node, cluster }) => `${node} has left cluster ${cluster}`,
  findProblems(context) {
    const { members, endpoints, withoutHost, spareHosts } = compareWithConfiguration(context)
    const isMember = (node: string | undefined) => members.some(({ name }) => name === node)
    const spareEndpoints = endpoints.filter(({ node }) => !isMember(node))
    // Some configured hosts were never cluster members. A non-member host is treated as a former node in two cases:
    // - The host was seen as a member earlier.
    // - Every current member has its own host entry, and a leftover endpoint points at this host. A leftover endpoint
    //   is one that is not matched to any member.
    const seen = [
      ...(context.evidence.hostsMatchedToNodes ?? []),
      ...context.open('PveNodeLeft').map(({ subject }) => subject),
    ]
    const hosts = spareHosts.filter(
      (host) =>
        seen.includes(host.name) ||
        (withoutHost.length === 0 && spareEndpoints.some(({ endpoint }) => endpointMatchesHost(endpoint, host))),
    )
    const orphanedEndpoints = spareEndpoints.filter(
      ({ endpoint }) => !hosts.some((host) => endpointMatchesHost(endpoint, host)),
    )
    return [...new Set([...hosts.map(({ name }) => name), ...orphanedEndpoints.flatMap(({ node }) => node ?? [])])].map(
      (name) => ({
        subject: name,
        sentence: `${name} is no longer a member of cluster ${context.source}, but is still in the configuration.`,
      }),
    )
  },
  isKnown: hasTrustedView,
  describeResolution: (name) => `The configuration for ${name} is now consistent with the cluster’s node list.`,
}

export const membership: Check = {
  name: 'membership',
  title: 'Configured nodes',
  area: 'cluster',
  sections: ['status'],
  alerts: { PveNodeJoined: nodeJoinedAlert, PveNodeLeft: nodeLeftAlert },
}
