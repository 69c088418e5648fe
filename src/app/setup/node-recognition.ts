import { readFile } from 'node:fs/promises'
import { connect, isIP } from 'node:net'
import type { ProxmoxAuth } from '../../clients/proxmox/settings.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { Path } from '../../config/path.ts'
import { decodeText } from '../../config/text-encoding.ts'
import { matchNodesToHosts } from '../../core/cluster/host-matching.ts'
import type { TlsSettings } from '../../io/tls/pinning.ts'
import { CONNECT_TIMEOUT_MS, fetchCertificate, isSameFingerprint, parseHostAndPort } from './certificates.ts'
import { createApiCaller, discoverCluster } from './cluster-discovery.ts'

/** A node is known if the configuration has an endpoint for it. */
export type KnownNode = {
  readonly cluster: string
  /** The node's name in Proxmox. If the configuration does not state it, this is the name of its host. */
  readonly name: string
  readonly isNameGuessed: boolean
  readonly host?: { readonly name: string; readonly address: string }
  readonly url: string
  /** The IP address of its endpoint, or else the address of its host. */
  readonly address: string
  /** Where its endpoint is in the configuration file. */
  readonly path: Path
  readonly tls?: TlsSettings
  readonly clusterTls?: TlsSettings
  readonly auth: ProxmoxAuth
}

const shorten = (domainName: string) => domainName.replace(/\..*/, '')

export function listKnownNodes({ proxmox, hosts }: Configuration): KnownNode[] {
  return proxmox.flatMap(({ cluster, endpoints, auth, tls: clusterTls }, clusterIndex) => {
    const members = hosts.filter((host) => host.cluster === cluster)
    return endpoints.map(({ node, url, tls = clusterTls }, index) => {
      const server = parseHostAndPort(url).host
      const [hostName] = matchNodesToHosts([{ name: node ?? shorten(server), ip: server }], members).values()
      const host = members.find(({ name }) => name === hostName)
      const address = isIP(server) === 0 ? (host?.address ?? server) : server
      const path = ['proxmox', clusterIndex, 'endpoints', index]
      const name = node ?? host?.node ?? shorten(hostName ?? server)
      const isNameGuessed = (node ?? host?.node) === undefined
      return { cluster, name, isNameGuessed, host, url, address, path, tls, clusterTls, auth }
    })
  })
}

/**
 * Shakes hands with a server, and returns its certificate if `tls` verifies it. A CA must have issued it
 * for `name`, or by default for the address in `url`. No request is sent.
 */
export async function verifyServer(url: string, tls: TlsSettings | undefined, name?: string) {
  if (tls !== undefined && 'verify' in tls) return undefined
  const ca = tls !== undefined && 'ca' in tls ? await readFile(tls.ca).then(decodeText, () => '') : undefined
  // With an empty CA, Node would trust the public ones.
  if (ca === '') return undefined
  const found = await fetchCertificate(url, ca, name)
  if (!found.ok) return undefined
  const { certificate, isTrusted } = found
  const isPinned = tls !== undefined && 'fingerprint' in tls
  const isVerified = isPinned ? isSameFingerprint(tls.fingerprint, certificate.fingerprint256) : isTrusted
  return isVerified ? certificate : undefined
}

/**
 * Returns the certificate of the server at `url` if it is that of a known node. Proxmox issues a certificate
 * for the node's name and address, and keeps it when the address changes.
 */
async function verifyNode(node: KnownNode, url: string) {
  const names = [node.name, parseHostAndPort(node.url).host]
  // A pinned certificate may have been renewed since, by the cluster's CA.
  const settings = new Set([node.tls, node.clusterTls ?? node.tls])
  const results = await Promise.all([...settings].flatMap((tls) => names.map((name) => verifyServer(url, tls, name))))
  return results.find((certificate) => certificate !== undefined)
}

/** A server whose certificate is that of a known node. */
export type Sighting = {
  readonly node: KnownNode
  readonly url: string
  readonly fingerprint: string
  /** Whether the certificate has the node's name, unlike one for a whole domain. */
  readonly isNamed: boolean
  /** Set once the server has said that it is in a cluster. */
  readonly isMember?: boolean
}

export async function listSightings(nodes: readonly KnownNode[], url: string): Promise<Sighting[]> {
  const certificates = await Promise.all(nodes.map((node) => verifyNode(node, url)))
  return nodes.flatMap((node, index) => {
    const certificate = certificates[index]
    if (certificate === undefined) return []
    return {
      node,
      url,
      fingerprint: certificate.fingerprint256,
      isNamed: certificate.checkHost(node.name) !== undefined,
    }
  })
}

/**
 * Asks the verified server for its name, because nodes can share a certificate. If it rejects the token, the certificate
 * must name the node. Returns undefined unless exactly one node fits.
 */
export async function selectByName(sightings: readonly Sighting[]): Promise<Sighting | undefined> {
  const fitting: Sighting[] = []
  for (const sighting of sightings) {
    const { node, url, fingerprint } = sighting
    const read = await discoverCluster(createApiCaller({ url, tls: { fingerprint } }, node.auth))
    if (!read.ok) {
      if (sighting.isNamed) fitting.push(sighting)
      continue
    }
    const { nodes, isStandaloneNode } = read.survey
    const hasName = nodes.some(({ local, name }) => local && name.toLowerCase() === node.name.toLowerCase())
    if (hasName || (isStandaloneNode && node.isNameGuessed)) fitting.push({ ...sighting, isMember: !isStandaloneNode })
  }
  return fitting.length === 1 ? fitting[0] : undefined
}

export async function isNodeAt(node: KnownNode, url: string): Promise<boolean> {
  return (await selectByName(await listSightings([node], url))) !== undefined
}

/** Reports whether another server completes a handshake at a node's address. */
export async function isTakenOver(node: KnownNode, url: string): Promise<boolean> {
  return (await fetchCertificate(url)).ok && !(await isNodeAt(node, url))
}

/** Returns the IP address at which a server accepts a connection, if it does. A hung pveproxy still accepts one. */
export function findAnsweringAddress(server: { host: string; port: number }): Promise<string | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ ...server, timeout: CONNECT_TIMEOUT_MS })
    const finish = (address?: string) => {
      socket.destroy()
      resolve(address)
    }
    socket.on('connect', () => finish(socket.remoteAddress))
    socket.on('timeout', () => finish())
    socket.on('error', () => finish())
  })
}
