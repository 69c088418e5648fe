import { readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { isDeepStrictEqual } from 'node:util'
import { configuredClusters } from '../../app/proxmox/configured-clusters.ts'
import { PROXMOX_PORT, parseHostAndPort, type TrustedEndpoint } from '../../app/setup/certificates.ts'
import {
  type ApiCaller,
  createApiCaller,
  type DiscoveredCluster,
  type DiscoveredNode,
  discoverCluster,
  findNodeEndpoint,
  type NodeEndpoint,
  readNodeCertificates,
} from '../../app/setup/cluster-discovery.ts'
import { type ConfigurationDraft, findUnusedName } from '../../app/setup/draft.ts'
import type { ProxmoxSettings } from '../../clients/proxmox/settings.ts'
import { decodeText } from '../../config/text-encoding.ts'
import { matchNodesToHosts } from '../../core/cluster/host-matching.ts'
import { formatList } from '../../core/format.ts'
import { isRecord } from '../../core/json.ts'
import { NOT_A_NODE } from '../../core/state/policy.ts'
import type { TlsSettings } from '../../io/tls/pinning.ts'
import type { SetupSession } from './session.ts'

export type ConnectedCluster = {
  /** The name of the cluster in the configuration. */
  readonly name: string
  readonly survey: DiscoveredCluster
  /** The API endpoint to which `call` sends its requests, with the TLS settings used to trust it. */
  readonly endpoint: TrustedEndpoint
  readonly call: ApiCaller
  /** The `token` section of a cluster that is not in the configuration yet. */
  readonly token?: object
  /** Set if `endpoint` may be a clone, whose address no configured node must get. */
  readonly keepsAddresses?: boolean
}

/**
 * An API endpoint from the configuration. `isOutdated` is true if its node still exists but has a new certificate or
 * address.
 */
type ConfiguredEndpoint = { readonly url: string; readonly node?: string; readonly isOutdated: boolean }

/**
 * Adds an endpoint and a host for every node, and offers to remove the entries of nodes that have left the cluster.
 * Returns the name of each node's host.
 */
export async function synchronizeNodes(session: SetupSession, cluster: ConnectedCluster): Promise<Map<string, string>> {
  const { draft, dialogue } = session
  const { name, survey } = cluster
  const before = session.configuration()
  const settings = configuredClusters(before).find((entry) => entry.settings.cluster === name)?.settings
  const configuredEndpoints = settings === undefined ? [] : await identifyEndpoints(settings, cluster)
  const nodesWithoutEndpoint = survey.nodes.filter(
    ({ name }) => !configuredEndpoints.some((entry) => entry.node === name && !entry.isOutdated),
  )
  const { found, ca } = await findEndpoints(cluster, nodesWithoutEndpoint)
  const hosts = await matchHosts(session, cluster, found)

  if (settings === undefined) draft.append(['proxmox'], { cluster: name, token: cluster.token })
  const path = [
    'proxmox',
    settings === undefined ? before.proxmox.length : before.proxmox.findIndex((entry) => entry.cluster === name),
  ]
  writeEndpoints(session, path, { name, found, ca, configured: configuredEndpoints })
  const addedNodes: string[] = []
  for (const node of survey.nodes) {
    const index = draft.entries(['hosts']).findIndex((host) => host.name === hosts.get(node.name))
    const endpoint = found.get(node.name)
    if (index >= 0 && before.hosts[index]?.cluster !== name) draft.set(['hosts', index, 'cluster'], name)
    const previousUrl = configuredEndpoints.find((entry) => entry.node === node.name)?.url
    const url = endpoint?.url ?? previousUrl
    // Keep the host's address in sync with its endpoint. If both had the same address and the endpoint has moved to a
    // new IP address, update the host too.
    const [from, to = ''] = [previousUrl, endpoint?.connectionError === undefined ? url : previousUrl].map(
      (entry) => entry && parseHostAndPort(entry).host,
    )
    if (index >= 0 && before.hosts[index]?.address === from && isIP(to) !== 0)
      draft.set(['hosts', index, 'address'], to)
    if (index < 0 && url !== undefined) {
      hosts.set(node.name, addHost(draft, name, node, url))
      addedNodes.push(node.name)
    }
    if (nodesWithoutEndpoint.includes(node)) printEndpointStatus(session, node, endpoint)
  }
  if (settings !== undefined && addedNodes.length > 0 && before.powerDevices.length > 0) {
    session.suggestedCommands.set('setup power', `assigns an outlet to ${formatList(addedNodes)}`)
  }
  if (settings !== undefined && addedNodes.length > 0 && before.ups !== undefined) {
    session.suggestedCommands.set('setup ups', `adds ${formatList(addedNodes)} to the power failure plan`)
  }
  const departedEndpoints = configuredEndpoints.filter(
    ({ node }) => node !== undefined && !survey.nodes.some(({ name }) => name === node),
  )
  for (const endpoint of departedEndpoints)
    await offerToRemoveNode(session, path, name, endpoint, new Set(hosts.values()))
  if (nodesWithoutEndpoint.length + addedNodes.length + departedEndpoints.length === 0)
    dialogue.print('plain', 'No node has joined or left.')
  return hosts
}

/**
 * Determines which node each configured endpoint belongs to, and whether the endpoint's certificate or address is out
 * of date.
 */
function identifyEndpoints(
  settings: ProxmoxSettings,
  { survey, keepsAddresses }: ConnectedCluster,
): Promise<ConfiguredEndpoint[]> {
  return Promise.all(
    settings.endpoints.map(async ({ url, node, tls = settings.tls }) => {
      const result = await discoverCluster(createApiCaller({ url, tls }, settings.auth))
      const { host } = parseHostAndPort(url)
      const respondingNode = result.ok ? result.survey.nodes.find(({ local }) => local) : undefined
      const nodeAtAddress = survey.nodes.find(({ name, ip }) => ip === host || name === host.split('.')[0])
      const name = node ?? (respondingNode ?? nodeAtAddress)?.name
      const isUntrusted = !result.ok && (result.code === 'tls' || result.code === 'fingerprint-mismatch')
      const hasMoved = !result.ok && survey.nodes.some((candidate) => candidate.local && candidate.name === name)
      return { url, node: name, isOutdated: !keepsAddresses && (isUntrusted || hasMoved) }
    }),
  )
}

async function findEndpoints({ call, endpoint, survey }: ConnectedCluster, nodes: readonly DiscoveredNode[]) {
  const localNode = survey.nodes.find((node) => node.local)
  const localCertificates =
    nodes.length === 0 || localNode === undefined ? {} : await readNodeCertificates(call, localNode.name)
  const endpoints = await Promise.all(
    nodes.map(async (node) => {
      const { servedCertificate } = node.local
        ? localCertificates
        : node.online
          ? await readNodeCertificates(call, node.name)
          : { servedCertificate: undefined }
      return [
        node.name,
        await findNodeEndpoint(node, { ca: localCertificates.ca, servedCertificate }, endpoint),
      ] as const
    }),
  )
  return {
    ca: localCertificates.ca,
    found: new Map(endpoints.flatMap(([name, endpoint]) => (endpoint ? [[name, endpoint] as const] : []))),
  }
}

/**
 * Matches the cluster's nodes to configured hosts, and returns the host names keyed by node name. Hosts outside any
 * configured cluster are considered too, so that a node can reuse an existing host entry and its outlets.
 */
async function matchHosts(session: SetupSession, cluster: ConnectedCluster, found: ReadonlyMap<string, NodeEndpoint>) {
  const { hosts, proxmox } = session.configuration()
  const { nodes } = cluster.survey
  const matched = new Map(
    matchNodesToHosts(
      nodes,
      hosts.filter((host) => host.cluster === cluster.name),
    ),
  )
  const draftHostNames = session.draft.entries(['hosts']).map(({ name }) => name)
  const unassignedHosts = hosts.filter(
    (host) =>
      draftHostNames.includes(host.name) &&
      host.cluster !== cluster.name &&
      !proxmox.some((entry) => entry.cluster === host.cluster),
  )
  const unmatchedNodes = nodes.filter(({ name }) => !matched.has(name))
  for (const [name, hostName] of matchNodesToHosts(unmatchedNodes, unassignedHosts)) {
    const [node, host] = [
      nodes.find((entry) => entry.name === name),
      unassignedHosts.find((entry) => entry.name === hostName),
    ]
    const url = found.get(name)?.url
    const addresses = [node?.ip, url && parseHostAndPort(url).host]
    // Ask the user if the name matches but the IP address does not. Different sites often use the same node name, such
    // as pve1, and a wrong match would cut power to the wrong machine.
    const isAmbiguous =
      host !== undefined && host.node === undefined && isIP(host.address) !== 0 && !addresses.includes(host.address)
    const question = `Is the configured host ${hostName} (${host?.address}) the same machine as node ${name} (${node?.ip})?`
    const isSame =
      !isAmbiguous ||
      (session.options.matchByName ?? (await session.dialogue.confirm(question, false, { option: 'matchByName' })))
    if (isSame) matched.set(name, hostName)
  }
  return matched
}

type EndpointChanges = {
  readonly name: string
  readonly found: ReadonlyMap<string, NodeEndpoint>
  readonly ca: string | undefined
  readonly configured: readonly ConfiguredEndpoint[]
}

function writeEndpoints(session: SetupSession, path: readonly (string | number)[], changes: EndpointChanges): void {
  const { draft } = session
  const { name, found, ca, configured } = changes
  const trustModes = [...found.values()].map(({ trust }) => trust)
  let clusterTls = draft.get([...path, 'tls']) as TlsSettings | undefined
  const caTls =
    ca !== undefined && trustModes.includes('ca') ? { ca: ensureCaFile(session, name, ca, clusterTls) } : undefined
  // An endpoint trusts public CAs only if neither the endpoint nor its cluster has a `tls` setting. So if a new
  // endpoint needs public CAs, remove the cluster's setting and copy it to the endpoints that inherited it.
  if (trustModes.includes('public') && clusterTls !== undefined) {
    for (const index of configured.keys()) {
      if (draft.get([...path, 'endpoints', index, 'tls']) === undefined)
        draft.set([...path, 'endpoints', index, 'tls'], clusterTls)
    }
    draft.remove([...path, 'tls'])
    clusterTls = undefined
  } else if (configured.length === 0 && caTls !== undefined && !trustModes.includes('public')) {
    draft.set([...path, 'tls'], caTls)
    clusterTls = caTls
  }
  for (const [node, { url, trust, connectionError }] of found) {
    const endpointTls = trust === 'ca' ? caTls : trust === 'public' ? undefined : trust
    const endpoint = { node, url, tls: isDeepStrictEqual(endpointTls, clusterTls) ? undefined : endpointTls }
    const index = configured.findIndex((existing) => existing.node === node)
    if (index < 0) draft.append([...path, 'endpoints'], endpoint)
    else if (connectionError === undefined) draft.set([...path, 'endpoints', index], endpoint)
  }
}

/**
 * Returns the path of a file with the cluster's CA. The configured file is reused if it contains this CA; otherwise a
 * new file is created.
 */
function ensureCaFile(
  { installation }: SetupSession,
  cluster: string,
  ca: string,
  clusterTls: TlsSettings | undefined,
): string {
  try {
    if (clusterTls !== undefined && 'ca' in clusterTls && decodeText(readFileSync(clusterTls.ca)).includes(ca.trim()))
      return clusterTls.ca
  } catch {
    // If the configured file is unreadable, create a new one, just as if it contained a different CA.
  }
  return installation.addFile(`${cluster}-ca.pem`, ca)
}

/**
 * Returns the configuration entry for a host. A host with a loopback address, as in the simulated lab, gets no ping
 * probe. Such an address responds to pings even if the host is down.
 */
export function buildHostEntry(name: string, address: string, cluster?: string, port = PROXMOX_PORT) {
  const https = port === PROXMOX_PORT ? 'https' : { https: { port } }
  const probes = address.startsWith('127.') ? [https] : port === PROXMOX_PORT ? undefined : ['icmp', https]
  return { name, address, cluster, probes }
}

function addHost(draft: ConfigurationDraft, cluster: string, node: DiscoveredNode, url: string): string {
  const isTaken = (name: string) =>
    draft.entries(['hosts']).some((host) => String(host.name).toLowerCase() === name.toLowerCase())
  const name =
    isTaken(node.name) || node.name === NOT_A_NODE ? findUnusedName(`${cluster}-${node.name}`, isTaken) : node.name
  const { host, port } = parseHostAndPort(url)
  // Prefer the IP address to the DNS name, because the DNS server may be a guest that goes down with the node.
  const address = isIP(host) !== 0 || node.ip === undefined ? host : node.ip
  const entry = buildHostEntry(name, address, cluster, address === host ? port : undefined)
  draft.append(['hosts'], name === node.name ? entry : { ...entry, node: node.name })
  return name
}

export function describePinnedEndpoint(node: string, url: string): string {
  const reason = 'Its certificate was pinned because no trusted CA can verify it for this address.'
  return `${node} is reachable at ${url}. ${reason} After the certificate is renewed, run \`proxmox-watchdog setup proxmox\` again.`
}

function printEndpointStatus(
  { dialogue }: SetupSession,
  { name, online }: DiscoveredNode,
  endpoint: NodeEndpoint | undefined,
): void {
  const addressHint =
    ' If the node is reachable at a different address, run `proxmox-watchdog setup proxmox --address ADDRESS` afterwards.'
  if (endpoint === undefined) {
    dialogue.print(
      'warning',
      `${name} was skipped because the cluster reports no address for it. Once the node is online, run \`proxmox-watchdog setup proxmox\` again.`,
    )
  } else if (endpoint.connectionError !== undefined) {
    dialogue.print(
      'warning',
      `${name}: ${endpoint.connectionError} The node will be monitored anyway, and will be considered down until it responds.${online ? addressHint : ''}`,
    )
  } else if (typeof endpoint.trust === 'object') {
    dialogue.print('warning', describePinnedEndpoint(name, endpoint.url))
  } else {
    const signer = endpoint.trust === 'ca' ? 'the CA of Proxmox' : 'a public CA'
    dialogue.print('good', `${name} is reachable at ${endpoint.url}. Its certificate is signed by ${signer}.`)
  }
}

async function offerToRemoveNode(
  session: SetupSession,
  path: readonly (string | number)[],
  cluster: string,
  { url, node = '' }: ConfiguredEndpoint,
  currentHosts: ReadonlySet<string>,
): Promise<void> {
  const { dialogue, draft, options } = session
  // `--replace` needs the entries of the old node, and removes them itself.
  if (options.replace !== undefined) return
  const departureNotice = `${node} is no longer in cluster ${cluster}.`
  if (
    !(
      options.removeNodes ??
      (await dialogue.confirm(`${departureNotice} Stop monitoring it?`, false, { unattendedDefault: false }))
    )
  ) {
    if (!dialogue.canPrompt) dialogue.print('warning', `${departureNotice} Pass --remove-nodes to remove it.`)
    return
  }
  const candidates = session
    .configuration()
    .hosts.filter((host) => host.cluster === cluster && !currentHosts.has(host.name))
  const host = matchNodesToHosts([{ name: node, ip: parseHostAndPort(url).host }], candidates).get(node)
  draft.removeListEntries([...path, 'endpoints'], (entry) => isRecord(entry) && entry.url === url)
  if (host !== undefined) removeHost(draft, host)
  dialogue.print('good', `Removed ${node}.`)
}

/** Removes a host and every mention of it. */
export function removeHost(draft: ConfigurationDraft, name: string): void {
  const isHost = (entry: unknown) => entry === name
  draft.removeListEntries(['hosts'], (entry) => isRecord(entry) && entry.name === name)
  removeFromPlan(draft, name)
  draft.removeListEntries(['nodes', 'bootGate', 'except'], isHost)
  draft.removeListEntries(['nodes', 'actInDryRun'], isHost)
  if (draft.get(['updates', 'canary', 'host']) === name) draft.remove(['updates', 'canary'])
  for (const section of ['updates', 'nodes']) {
    // When the last listed host is removed, remove the whole section, because a section without a host list would apply
    // to all hosts.
    if (isDeepStrictEqual(draft.get([section, 'hosts']), [name])) draft.remove([section])
    else draft.removeListEntries([section, 'hosts'], isHost)
  }
}

/** Removes a host from the power failure plan. */
export function removeFromPlan(draft: ConfigurationDraft, name: string): void {
  const isHost = (entry: unknown) => entry === name
  draft.removeListEntries(['ups', 'hosts'], (entry) => isRecord(entry) && entry.host === name)
  draft.removeListEntries(['ups', 'primary'], isHost)
  for (const index of draft.entries(['ups', 'stages']).keys())
    draft.removeListEntries(['ups', 'stages', index, 'hosts'], isHost)
}
