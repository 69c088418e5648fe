import { networkInterfaces } from 'node:os'
import type { ApiCaller } from '../../clients/proxmox/admin-session.ts'
import { Endpoint } from '../../clients/proxmox/api/endpoint.ts'
import { Semaphore } from '../../clients/proxmox/api/semaphore.ts'
import { readClusterStatus } from '../../clients/proxmox/reading/status.ts'
import { readVersion } from '../../clients/proxmox/reading/version.ts'
import type { ProxmoxAuth } from '../../clients/proxmox/settings.ts'
import { isNetworkAddress } from '../../config/values.ts'
import { oldestMajorVersion } from '../../core/audit/access/features.ts'
import { maybeText, row, rows, text } from '../../core/loose.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'
import { SystemClock } from '../system-clock.ts'
import {
  fetchCertificate,
  hostAndPortOf,
  isSameFingerprint,
  PROXMOX_PORT,
  type PresentedCertificate,
  type TrustedEndpoint,
  urlOf,
} from './certificates.ts'

export { AdminSession, type ApiCaller, type TypedFactor } from '../../clients/proxmox/admin-session.ts'

const TIMEOUT_MS = 15_000
/** The maximum number of guest configurations to read when searching for the guest that runs the watchdog. */
const MAX_GUESTS_SEARCHED = 100

/** Returns a function that calls a node with a token or a stored login. */
export function callerOf(endpoint: TrustedEndpoint, auth: ProxmoxAuth): ApiCaller {
  const api = new Endpoint(endpoint, {
    clock: new SystemClock(),
    auth,
    timeoutMs: TIMEOUT_MS,
    overall: new Semaphore(4),
  })
  return async (request) => {
    const answer = await api.call(request, { section: 'setup' })
    return answer.ok ? { ok: true, data: answer.value.data } : answer
  }
}

export type SurveyedNode = {
  readonly name: string
  /** Undefined if the cluster does not know the node's address. */
  readonly ip?: string
  readonly online: boolean
  /** Whether this is the node that answered. */
  readonly local: boolean
}

export type ClusterSurvey = {
  /** The name of the cluster, or the node name for a standalone node. */
  readonly name: string
  readonly isLoneNode: boolean
  readonly nodes: readonly SurveyedNode[]
  readonly version: string
  readonly major: number
}

/** Reads the name and the members of the cluster to which a node belongs. */
export async function surveyCluster(call: ApiCaller): Promise<Result<{ survey: ClusterSurvey }, CodedFailure>> {
  const answer = await call({ method: 'GET', path: '/cluster/status' })
  if (!answer.ok) return answer
  const about = await call({ method: 'GET', path: '/version' })
  if (!about.ok) return about
  const [status, version] = [readClusterStatus(answer.data), readVersion(about.data)?.version]
  if (status === undefined || version === undefined) {
    return failure('malformed-answer', 'The server does not appear to be Proxmox VE.')
  }
  // The status has no address for a node that has been offline since the answering node started.
  const corosync = status.members.every(({ ip }) => ip)
    ? undefined
    : await call({ method: 'GET', path: '/cluster/config/nodes' })
  const linkOf = (name: string) =>
    maybeText((corosync?.ok ? rows(corosync.data) : undefined)?.find((each) => each.name === name)?.ring0_addr)
  const nodes = status.members
    .map(({ name, ip, online, local }) => ({ name, ip: ip ?? linkOf(name), online, local }))
    .sort((one, other) => one.name.localeCompare(other.name, 'en', { numeric: true }))
  const name = status.name ?? nodes[0]?.name ?? ''
  const major = oldestMajorVersion([version])
  return { ok: true, survey: { name, isLoneNode: status.name === undefined, nodes, version, major } }
}

type NodeCertificates = {
  /** The cluster's CA, in PEM form. */
  readonly ca?: string
  /**
   * The certificate that the node serves. `isCustom` is true if it was issued through ACME or installed by the user.
   */
  readonly served?: { readonly fingerprint: string; readonly names: readonly string[]; readonly isCustom: boolean }
}

/** Reads a node's certificates. pveproxy prefers pveproxy-ssl.pem (PVE/Service/pveproxy.pm in pve-manager). */
export async function readNodeCertificates(call: ApiCaller, node: string): Promise<NodeCertificates> {
  const answer = await call({ method: 'GET', path: '/nodes/{node}/certificates/info', params: { node } })
  const file = (name: string) => (answer.ok ? rows(answer.data) : undefined)?.find(({ filename }) => filename === name)
  const custom = file('pveproxy-ssl.pem')
  const served = custom ?? file('pve-ssl.pem')
  return {
    ca: maybeText(file('pve-root-ca.pem')?.pem),
    served: served && {
      fingerprint: text(served.fingerprint),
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
  readonly trouble?: string
}

/**
 * Finds the address of a node and the best way to verify its certificate. A CA is preferred, because it remains valid
 * when the certificate is renewed. A fingerprint is pinned only if the cluster reported it over the trusted connection
 * `via`, or if it is the fingerprint of that connection. No request is sent to the node.
 */
export async function findNodeEndpoint(
  node: SurveyedNode,
  { ca, served }: NodeCertificates,
  via: TrustedEndpoint,
): Promise<NodeEndpoint | undefined> {
  const ports = [...new Set([hostAndPortOf(via.url).port, PROXMOX_PORT])]
  const urlsOf = (host: string) => ports.map((port) => urlOf({ host, port }))
  // Try the address that the user entered first, because the address that the cluster reports may be on an unreachable
  // network.
  const direct = [...new Set([...(node.local ? [via.url] : []), ...(node.ip === undefined ? [] : urlsOf(node.ip))])]
  const names = served?.isCustom ? served.names.map((name) => name.replace(/^\*/, node.name)) : []
  const named = names.filter(isNetworkAddress).flatMap(urlsOf)
  const seen: { readonly url: string; readonly found: PresentedCertificate }[] = []
  for (const url of direct) {
    const found = await fetchCertificate(url, ca)
    if (found.ok && found.isTrusted) return { url, trust: ca === undefined ? 'public' : 'ca' }
    seen.push({ url, found })
  }

  const known = [served?.fingerprint, node.local && via.tls && 'fingerprint' in via.tls && via.tls.fingerprint]
  const isKnown = (fingerprint: string) => known.some((each) => each && isSameFingerprint(each, fingerprint))
  for (const url of new Set([...(node.local ? [via.url] : []), ...named])) {
    const found = await fetchCertificate(url)
    const isThisNode = found.ok && (url === via.url ? node.local : isKnown(found.certificate.fingerprint256))
    if (found.ok && found.isTrusted && isThisNode) return { url, trust: 'public' }
  }
  for (const { url, found } of seen) {
    const fingerprint = found.ok ? found.certificate.fingerprint256 : ''
    if (isKnown(fingerprint)) return { url, trust: { fingerprint } }
  }
  const [first] = seen
  if (first === undefined) return undefined
  const trouble = first.found.ok
    ? `${first.url} presents a certificate that does not match the one reported by the cluster.`
    : first.found.sentence
  return { url: first.url, trust: served?.isCustom ? { fingerprint: served.fingerprint } : 'ca', trouble }
}

/** Finds the guest that has one of this machine's MAC addresses. Guests with this machine's name are tried first. */
export async function findOwnGuest(
  call: ApiCaller,
  hostName: string,
  macs = Object.values(networkInterfaces()).flatMap(
    (each) => each?.flatMap(({ mac, internal }) => (internal ? [] : mac)) ?? [],
  ),
): Promise<{ readonly node: string; readonly guest: string } | undefined> {
  const answer = await call({ method: 'GET', path: '/cluster/resources', params: { type: 'vm' } })
  const running = (answer.ok ? (rows(answer.data) ?? []) : []).filter(({ status }) => status === 'running')
  const likelyFirst = running.toSorted((one, other) => Number(other.name === hostName) - Number(one.name === hostName))
  for (const { type, node, vmid, name } of likelyFirst.slice(0, MAX_GUESTS_SEARCHED)) {
    const path = `/nodes/{node}/${type === 'lxc' ? 'lxc' : 'qemu'}/{vmid}/config`
    const config = await call({ method: 'GET', path, params: { node: text(node), vmid: Number(vmid) } })
    const cards = Object.entries((config.ok ? row(config.data) : undefined) ?? {}).filter(([key]) =>
      /^net\d+$/.test(key),
    )
    if (cards.some(([, card]) => macs.some((mac) => text(card).toLowerCase().includes(mac.toLowerCase())))) {
      return { node: text(node), guest: `${text(name)} (${vmid})` }
    }
  }
  return undefined
}
