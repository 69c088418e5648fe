import { readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { isDeepStrictEqual } from 'node:util'
import { configuredClusters } from '../../app/proxmox/configured.ts'
import { hostAndPortOf, PROXMOX_PORT, type TrustedEndpoint } from '../../app/setup/certificates.ts'
import {
  type ApiCaller,
  type ClusterSurvey,
  callerOf,
  findNodeEndpoint,
  type NodeEndpoint,
  readNodeCertificates,
  type SurveyedNode,
  surveyCluster,
} from '../../app/setup/cluster-survey.ts'
import { type Draft, freeName } from '../../app/setup/draft.ts'
import type { ProxmoxSettings } from '../../clients/proxmox/settings.ts'
import { hostsByNode } from '../../core/cluster/matching.ts'
import { isRecord } from '../../core/json.ts'
import { list } from '../../core/phrase.ts'
import { NO_NODE } from '../../core/state/policy.ts'
import type { TlsSettings } from '../../io/tls/pinning.ts'
import type { Session } from './session.ts'

export type ConnectedCluster = {
  /** The name of the cluster in the configuration. */
  readonly name: string
  readonly survey: ClusterSurvey
  /** The trusted connection over which `call` reads the cluster. */
  readonly via: TrustedEndpoint
  readonly call: ApiCaller
  /** The `token` section of a cluster that is not in the configuration yet. */
  readonly token?: object
}

/** `isOutdated` is true if the node still exists, but its certificate or its address has changed. */
type ConfiguredEndpoint = { readonly url: string; readonly node?: string; readonly isOutdated: boolean }

/**
 * Adds an endpoint and a host for every node, and offers to remove the entries of nodes that have left the cluster.
 * Returns the name of each node's host.
 */
export async function synchronizeNodes(session: Session, cluster: ConnectedCluster): Promise<Map<string, string>> {
  const { draft, dialogue } = session
  const { name, survey } = cluster
  const before = session.configuration()
  const settings = configuredClusters(before).find((each) => each.settings.cluster === name)?.settings
  const configured = settings === undefined ? [] : await identifyEndpoints(settings, survey)
  const lacking = survey.nodes.filter(({ name }) => !configured.some((each) => each.node === name && !each.isOutdated))
  const { found, ca } = await findEndpoints(cluster, lacking)
  const hosts = await matchHosts(session, cluster, found)

  if (settings === undefined) draft.append(['proxmox'], { cluster: name, token: cluster.token })
  const path = [
    'proxmox',
    settings === undefined ? before.proxmox.length : before.proxmox.findIndex((each) => each.cluster === name),
  ]
  writeEndpoints(session, path, { name, found, ca, configured })
  const added: string[] = []
  for (const node of survey.nodes) {
    const index = draft.entries(['hosts']).findIndex((host) => host.name === hosts.get(node.name))
    const endpoint = found.get(node.name)
    if (index >= 0 && before.hosts[index]?.cluster !== name) draft.set(['hosts', index, 'cluster'], name)
    const former = configured.find((each) => each.node === node.name)?.url
    const url = endpoint?.url ?? former
    // If a host had the same address as its endpoint and the endpoint has a new IP address, update the host as well.
    const [from, to = ''] = [former, endpoint?.trouble === undefined ? url : former].map(
      (each) => each && hostAndPortOf(each).host,
    )
    if (index >= 0 && before.hosts[index]?.address === from && isIP(to) !== 0)
      draft.set(['hosts', index, 'address'], to)
    if (index < 0 && url !== undefined) {
      hosts.set(node.name, addHost(draft, name, node, url))
      added.push(node.name)
    }
    if (lacking.includes(node)) reportEndpoint(session, node, endpoint)
  }
  if (settings !== undefined && added.length > 0 && before.powerDevices.length > 0) {
    session.nextCommands.set('setup power', `assigns an outlet to ${list(added)}`)
  }
  if (settings !== undefined && added.length > 0 && before.ups !== undefined) {
    session.nextCommands.set('setup ups', `shuts ${list(added)} down in a power failure`)
  }
  const left = configured.filter(({ node }) => node !== undefined && !survey.nodes.some(({ name }) => name === node))
  for (const endpoint of left) await offerRemoval(session, path, name, endpoint, new Set(hosts.values()))
  if (lacking.length + added.length + left.length === 0) dialogue.say('plain', 'No node has joined or left.')
  return hosts
}

/** Finds the node behind each configured endpoint, and whether its certificate is still accepted. */
function identifyEndpoints(settings: ProxmoxSettings, survey: ClusterSurvey): Promise<ConfiguredEndpoint[]> {
  return Promise.all(
    settings.endpoints.map(async ({ url, node, tls = settings.tls }) => {
      const read = await surveyCluster(callerOf({ url, tls }, settings.auth))
      const { host } = hostAndPortOf(url)
      const answering = read.ok ? read.survey.nodes.find(({ local }) => local) : undefined
      const atAddress = survey.nodes.find(({ name, ip }) => ip === host || name === host.split('.')[0])
      const name = node ?? (answering ?? atAddress)?.name
      const isUntrusted = !read.ok && (read.code === 'tls' || read.code === 'fingerprint-mismatch')
      const hasMoved = !read.ok && survey.nodes.some((each) => each.local && each.name === name)
      return { url, node: name, isOutdated: isUntrusted || hasMoved }
    }),
  )
}

async function findEndpoints({ call, via, survey }: ConnectedCluster, nodes: readonly SurveyedNode[]) {
  const local = survey.nodes.find((node) => node.local)
  const own = nodes.length === 0 || local === undefined ? {} : await readNodeCertificates(call, local.name)
  const endpoints = await Promise.all(
    nodes.map(async (node) => {
      const { served } = node.local
        ? own
        : node.online
          ? await readNodeCertificates(call, node.name)
          : { served: undefined }
      return [node.name, await findNodeEndpoint(node, { ca: own.ca, served }, via)] as const
    }),
  )
  return { ca: own.ca, found: new Map(endpoints.flatMap(([name, each]) => (each ? [[name, each] as const] : []))) }
}

/** Returns the configured host of each node. A matching host that is not in any cluster is adopted with its outlets. */
async function matchHosts(session: Session, cluster: ConnectedCluster, found: ReadonlyMap<string, NodeEndpoint>) {
  const { hosts, proxmox } = session.configuration()
  const { nodes } = cluster.survey
  const matched = new Map(
    hostsByNode(
      nodes,
      hosts.filter((host) => host.cluster === cluster.name),
    ),
  )
  const written = session.draft.entries(['hosts']).map(({ name }) => name)
  const free = hosts.filter(
    (host) =>
      written.includes(host.name) &&
      host.cluster !== cluster.name &&
      !proxmox.some((each) => each.cluster === host.cluster),
  )
  const unmatched = nodes.filter(({ name }) => !matched.has(name))
  for (const [name, hostName] of hostsByNode(unmatched, free)) {
    const [node, host] = [nodes.find((each) => each.name === name), free.find((each) => each.name === hostName)]
    const url = found.get(name)?.url
    const addresses = [node?.ip, url && hostAndPortOf(url).host]
    // Different sites often use the same node name, such as pve1. Confusing them would cut power to the wrong machine.
    const isDoubtful =
      host !== undefined && host.node === undefined && isIP(host.address) !== 0 && !addresses.includes(host.address)
    const question = `Is the configured host ${hostName} (${host?.address}) the same machine as node ${name} (${node?.ip})?`
    const isSame =
      !isDoubtful ||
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

function writeEndpoints(session: Session, path: readonly (string | number)[], changes: EndpointChanges): void {
  const { draft } = session
  const { name, found, ca, configured } = changes
  const trusts = [...found.values()].map(({ trust }) => trust)
  let shared = draft.get([...path, 'tls']) as TlsSettings | undefined
  const authority = ca !== undefined && trusts.includes('ca') ? { ca: caFile(session, name, ca, shared) } : undefined
  // An endpoint cannot opt out of the cluster's `tls` setting, so public CAs are trusted only if that setting is
  // absent.
  if (trusts.includes('public') && shared !== undefined) {
    for (const index of configured.keys()) {
      if (draft.get([...path, 'endpoints', index, 'tls']) === undefined)
        draft.set([...path, 'endpoints', index, 'tls'], shared)
    }
    draft.remove([...path, 'tls'])
    shared = undefined
  } else if (configured.length === 0 && authority !== undefined && !trusts.includes('public')) {
    draft.set([...path, 'tls'], authority)
    shared = authority
  }
  for (const [node, { url, trust, trouble }] of found) {
    const own = trust === 'ca' ? authority : trust === 'public' ? undefined : trust
    const endpoint = { node, url, tls: isDeepStrictEqual(own, shared) ? undefined : own }
    const index = configured.findIndex((each) => each.node === node)
    if (index < 0) draft.append([...path, 'endpoints'], endpoint)
    else if (trouble === undefined) draft.set([...path, 'endpoints', index], endpoint)
  }
}

/**
 * Returns the path of a file with the cluster's CA. The configured file is reused if it contains this CA; otherwise a
 * new file is created.
 */
function caFile({ installation }: Session, cluster: string, ca: string, shared: TlsSettings | undefined): string {
  try {
    if (shared !== undefined && 'ca' in shared && readFileSync(shared.ca, 'utf8').includes(ca.trim())) return shared.ca
  } catch {
    // An unreadable file is replaced, just like a file that contains a different CA.
  }
  return installation.addFile(`${cluster}-ca.pem`, ca)
}

/**
 * Returns the configuration entry for a host. Loopback addresses, which the lab uses, get no ping probe because they
 * respond to pings even if the host is down.
 */
export function watchedHost(name: string, address: string, cluster?: string, port = PROXMOX_PORT) {
  const https = port === PROXMOX_PORT ? 'https' : { https: { port } }
  const probes = address.startsWith('127.') ? [https] : port === PROXMOX_PORT ? undefined : ['icmp', https]
  return { name, address, cluster, probes }
}

function addHost(draft: Draft, cluster: string, node: SurveyedNode, url: string): string {
  const isTaken = (name: string) =>
    draft.entries(['hosts']).some((host) => String(host.name).toLowerCase() === name.toLowerCase())
  const name = isTaken(node.name) || node.name === NO_NODE ? freeName(`${cluster}-${node.name}`, isTaken) : node.name
  const { host, port } = hostAndPortOf(url)
  // An IP address keeps working if the DNS server is a guest of the node that has died.
  const address = isIP(host) !== 0 || node.ip === undefined ? host : node.ip
  const entry = watchedHost(name, address, cluster, address === host ? port : undefined)
  draft.append(['hosts'], name === node.name ? entry : { ...entry, node: node.name })
  return name
}

function reportEndpoint(
  { dialogue }: Session,
  { name, online }: SurveyedNode,
  endpoint: NodeEndpoint | undefined,
): void {
  const again = 'run `setup proxmox` again'
  const elsewhere = ' If this machine reaches it at another address, run `setup proxmox --address ADDRESS` afterwards.'
  if (endpoint === undefined) {
    dialogue.say(
      'warning',
      `${name} was skipped because the cluster does not know its address. When it is online, ${again}.`,
    )
  } else if (endpoint.trouble !== undefined) {
    dialogue.say(
      'warning',
      `${name}: ${endpoint.trouble} It will be monitored anyway, and will count as down until it responds.${online ? elsewhere : ''}`,
    )
  } else if (typeof endpoint.trust === 'object') {
    const why = 'Its certificate was pinned because no trusted CA can verify it for this address.'
    dialogue.say('warning', `${name} responds at ${endpoint.url}. ${why} After the certificate is renewed, ${again}.`)
  } else {
    const signer = endpoint.trust === 'ca' ? 'the cluster’s CA' : 'a public CA'
    dialogue.say('good', `${name} responds at ${endpoint.url}, verified by ${signer}.`)
  }
}

async function offerRemoval(
  session: Session,
  path: readonly (string | number)[],
  cluster: string,
  { url, node = '' }: ConfiguredEndpoint,
  current: ReadonlySet<string>,
): Promise<void> {
  const { dialogue, draft, options } = session
  const gone = `${node} is no longer in cluster ${cluster}.`
  if (!(options.removeNodes ?? (await dialogue.confirm(`${gone} Stop monitoring it?`, false, { unattended: false })))) {
    if (!dialogue.canAsk) dialogue.say('warning', `${gone} Pass --remove-nodes to remove it.`)
    return
  }
  const candidates = session.configuration().hosts.filter((host) => host.cluster === cluster && !current.has(host.name))
  const host = hostsByNode([{ name: node, ip: hostAndPortOf(url).host }], candidates).get(node)
  draft.removeFrom([...path, 'endpoints'], (entry) => isRecord(entry) && entry.url === url)
  if (host !== undefined) removeHost(draft, host)
  dialogue.say('good', `Removed ${node}.`)
}

/** Removes a host and every mention of it. */
export function removeHost(draft: Draft, name: string): void {
  const isHost = (entry: unknown) => entry === name
  draft.removeFrom(['hosts'], (entry) => isRecord(entry) && entry.name === name)
  draft.removeFrom(['ups', 'hosts'], (entry) => isRecord(entry) && entry.host === name)
  draft.removeFrom(['ups', 'primary'], isHost)
  for (const key of ['stages', 'phases']) {
    for (const index of draft.entries(['ups', key]).keys()) draft.removeFrom(['ups', key, index, 'hosts'], isHost)
  }
  if (draft.get(['updates', 'canary', 'host']) === name) draft.remove(['updates', 'canary'])
  for (const section of ['updates', 'nodes']) {
    // Remove the whole section with its last host, because a section without a host list applies to all hosts.
    if (isDeepStrictEqual(draft.get([section, 'hosts']), [name])) draft.remove([section])
    else draft.removeFrom([section, 'hosts'], isHost)
  }
}
