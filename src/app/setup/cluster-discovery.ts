import { networkInterfaces } from 'node:os'
import type { ApiCaller } from '../../clients/proxmox/admin-session.ts'
import { Endpoint } from '../../clients/proxmox/api/endpoint.ts'
import { Semaphore } from '../../clients/proxmox/api/semaphore.ts'
import { readClusterStatus } from '../../clients/proxmox/reading/status.ts'
import { readVersion } from '../../clients/proxmox/reading/version.ts'
import type { ProxmoxAuth } from '../../clients/proxmox/settings.ts'
import type { Configuration } from '../../config/configuration.ts'
import { isNetworkAddress } from '../../config/values.ts'
import { oldestMajorVersion } from '../../core/audit/access/features.ts'
import { asRow, asRows, asText, maybeText, type Row } from '../../core/lenient-parse.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'
import { SystemClock } from '../system-clock.ts'
import {
  fetchCertificate,
  formatProxmoxUrl,
  isSameFingerprint,
  PROXMOX_PORT,
  type PresentedCertificate,
  parseHostAndPort,
  type TrustedEndpoint,
} from './certificates.ts'

export {
  AdminSession,
  type ApiCaller,
  type Product,
  type SecondFactorMethod,
} from '../../clients/proxmox/admin-session.ts'

const TIMEOUT_MS = 15_000
/** The maximum number of guest configurations to read when searching for the guest that runs the watchdog. */
const MAX_GUESTS_SEARCHED = 100

/** Returns a function that sends API requests to a node, authenticated with a token or a stored login. */
export function createApiCaller(endpoint: TrustedEndpoint, auth: ProxmoxAuth): ApiCaller {
  const api = new Endpoint(endpoint, {
    clock: new SystemClock(),
    auth,
    timeoutMs: TIMEOUT_MS,
    clusterSemaphore: new Semaphore(4),
  })
  return async (request) => {
    const response = await api.call(request, { section: 'setup' })
    return response.ok ? { ok: true, data: response.value.data } : response
  }
}

/** Reads a list from each configured cluster. `rows` is missing if none of its nodes returns the list. */
export function queryClusters({ proxmox }: Pick<Configuration, 'proxmox'>, path: string) {
  return Promise.all(
    proxmox.map(
      async ({
        cluster,
        endpoints,
        auth,
        tls,
      }): Promise<{ cluster: string; data?: unknown; rows?: readonly Row[] }> => {
        for (const endpoint of endpoints) {
          const response = await createApiCaller(
            { url: endpoint.url, tls: endpoint.tls ?? tls },
            auth,
          )({ method: 'GET', path })
          if (response.ok) return { cluster, data: response.data, rows: asRows(response.data) }
        }
        return { cluster }
      },
    ),
  )
}

export type DiscoveredNode = {
  readonly name: string
  /** The node's IP address, or undefined if the cluster does not report it. */
  readonly ip?: string
  readonly online: boolean
  /** Whether this is the node that served the API request. */
  readonly local: boolean
}

export type DiscoveredCluster = {
  /** The name of the cluster, or the node name for a standalone node. */
  readonly name: string
  readonly isStandaloneNode: boolean
  readonly nodes: readonly DiscoveredNode[]
  readonly version: string
  readonly major: number
}

/** Reads the name and the members of the cluster to which a node belongs. */
export async function discoverCluster(call: ApiCaller): Promise<Result<{ survey: DiscoveredCluster }, CodedFailure>> {
  const response = await call({ method: 'GET', path: '/cluster/status' })
  if (!response.ok) return response
  const versionResponse = await call({ method: 'GET', path: '/version' })
  if (!versionResponse.ok) return versionResponse
  const [status, version] = [readClusterStatus(response.data), readVersion(versionResponse.data)?.version]
  if (status === undefined || version === undefined) {
    return failure('malformed-answer', 'The server does not appear to be Proxmox VE.')
  }
  // Read any missing addresses from the corosync configuration. The cluster status omits a member's address if that
  // member has been offline since the queried node started.
  const corosync = status.members.every(({ ip }) => ip)
    ? undefined
    : await call({ method: 'GET', path: '/cluster/config/nodes' })
  const findCorosyncAddress = (name: string) =>
    maybeText((corosync?.ok ? asRows(corosync.data) : undefined)?.find((entry) => entry.name === name)?.ring0_addr)
  const nodes = status.members
    .map(({ name, ip, online, local }) => ({ name, ip: ip ?? findCorosyncAddress(name), online, local }))
    .sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
  const name = status.name ?? nodes[0]?.name ?? ''
  const major = oldestMajorVersion([version])
  return { ok: true, survey: { name, isStandaloneNode: status.name === undefined, nodes, version, major } }
}

type NodeCertificates = {
  /** The cluster's CA, in PEM form. */
  readonly ca?: string
  /**
   * The certificate that the node serves. `isCustom` is true if it was issued through ACME or installed by the user.
   */
  readonly servedCertificate?: {
    readonly fingerprint: string
    readonly names: readonly string[]
    readonly isCustom: boolean
  }
}

/**
 * Reads a node's certificates. pveproxy serves pveproxy-ssl.pem if that file exists, and pve-ssl.pem otherwise (see
 * PVE/Service/pveproxy.pm in pve-manager).
 */
export async function readNodeCertificates(call: ApiCaller, node: string): Promise<NodeCertificates> {
  const response = await call({ method: 'GET', path: '/nodes/{node}/certificates/info', params: { node } })
  const findFile = (name: string) =>
    (response.ok ? asRows(response.data) : undefined)?.find(({ filename }) => filename === name)
  const custom = findFile('pveproxy-ssl.pem')
  const served = custom ?? findFile('pve-ssl.pem')
  return {
    ca: maybeText(findFile('pve-root-ca.pem')?.pem),
    servedCertificate: served && {
      fingerprint: asText(served.fingerprint),
      names: Array.isArray(served.san) ? served.san.map(String) : [],
      isCustom: custom !== undefined,
    },
  }
}

export type NodeEndpoint = {
  readonly url: string
  /** How the certificate is verified: with the cluster's CA, with a public CA, or by a pinned fingerprint. */
  readonly trust: 'ca' | 'public' | { readonly fingerprint: string }
  /** Set if the node could not be reached, in which case `url` and `trust` are untested. */
  readonly connectionError?: string
}

/**
 * Finds the address of a node and the best way to verify its certificate. No HTTP request is sent to the node.
 *
 * Verifying with a CA is preferred, because it still works after the certificate is renewed. The fallback is to pin a
 * fingerprint. That fingerprint must come from the cluster's API or from the TLS settings of `trustedEndpoint`.
 */
export async function findNodeEndpoint(
  node: DiscoveredNode,
  { ca, servedCertificate }: NodeCertificates,
  trustedEndpoint: TrustedEndpoint,
): Promise<NodeEndpoint | undefined> {
  const ports = [...new Set([parseHostAndPort(trustedEndpoint.url).port, PROXMOX_PORT])]
  const buildUrls = (host: string) => ports.map((port) => formatProxmoxUrl({ host, port }))
  // Try the address that the user entered first, because the address that the cluster reports may be on an unreachable
  // network.
  const directUrls = [
    ...new Set([...(node.local ? [trustedEndpoint.url] : []), ...(node.ip === undefined ? [] : buildUrls(node.ip))]),
  ]
  const names = servedCertificate?.isCustom ? servedCertificate.names.map((name) => name.replace(/^\*/, node.name)) : []
  const certificateUrls = names.filter(isNetworkAddress).flatMap(buildUrls)
  const attempts: { readonly url: string; readonly found: PresentedCertificate }[] = []
  for (const url of directUrls) {
    const found = await fetchCertificate(url, ca)
    if (found.ok && found.isTrusted) return { url, trust: ca === undefined ? 'public' : 'ca' }
    attempts.push({ url, found })
  }

  const knownFingerprints = [
    servedCertificate?.fingerprint,
    node.local && trustedEndpoint.tls && 'fingerprint' in trustedEndpoint.tls && trustedEndpoint.tls.fingerprint,
  ]
  const isKnown = (fingerprint: string) =>
    knownFingerprints.some((candidate) => candidate && isSameFingerprint(candidate, fingerprint))
  for (const url of new Set([...(node.local ? [trustedEndpoint.url] : []), ...certificateUrls])) {
    const found = await fetchCertificate(url)
    const isThisNode =
      found.ok && (url === trustedEndpoint.url ? node.local : isKnown(found.certificate.fingerprint256))
    if (found.ok && found.isTrusted && isThisNode) return { url, trust: 'public' }
  }
  for (const { url, found } of attempts) {
    const fingerprint = found.ok ? found.certificate.fingerprint256 : ''
    if (isKnown(fingerprint)) return { url, trust: { fingerprint } }
  }
  const [first] = attempts
  if (first === undefined) return undefined
  const error = first.found.ok
    ? `${first.url} presents a certificate that does not match the one reported by the cluster.`
    : first.found.sentence
  return {
    url: first.url,
    trust: servedCertificate?.isCustom ? { fingerprint: servedCertificate.fingerprint } : 'ca',
    connectionError: error,
  }
}

/** Finds the guest that has one of this machine's MAC addresses. Guests with this machine's name are tried first. */
export async function findLocalGuest(
  call: ApiCaller,
  hostName: string,
  macs = Object.values(networkInterfaces()).flatMap(
    (addresses) => addresses?.flatMap(({ mac, internal }) => (internal ? [] : mac)) ?? [],
  ),
): Promise<{ readonly node: string; readonly guest: string; readonly vmid: number } | undefined> {
  const response = await call({ method: 'GET', path: '/cluster/resources', params: { type: 'vm' } })
  const runningGuests = (response.ok ? (asRows(response.data) ?? []) : []).filter(({ status }) => status === 'running')
  const candidates = runningGuests.toSorted((a, b) => Number(b.name === hostName) - Number(a.name === hostName))
  for (const { type, node, vmid, name } of candidates.slice(0, MAX_GUESTS_SEARCHED)) {
    const path = `/nodes/{node}/${type === 'lxc' ? 'lxc' : 'qemu'}/{vmid}/config`
    const config = await call({ method: 'GET', path, params: { node: asText(node), vmid: Number(vmid) } })
    const nics = Object.entries((config.ok ? asRow(config.data) : undefined) ?? {}).filter(([key]) =>
      /^net\d+$/.test(key),
    )
    if (nics.some(([, nic]) => macs.some((mac) => asText(nic).toLowerCase().includes(mac.toLowerCase())))) {
      return { node: asText(node), guest: `${asText(name)} (${vmid})`, vmid: Number(vmid) }
    }
  }
  return undefined
}
