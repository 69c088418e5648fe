import { connect } from 'node:tls'
import type { CallFailure, Endpoint } from '../../clients/proxmox/api/endpoint.ts'
import { readPermissions } from '../../clients/proxmox/reading/permissions.ts'
import { readClusterStatus } from '../../clients/proxmox/reading/status.ts'
import { readVersion } from '../../clients/proxmox/reading/version.ts'
import type { ProxmoxEndpoint } from '../../clients/proxmox/settings.ts'
import type { Permissions } from '../../core/audit/access/privileges.ts'
import type { ClusterStatus } from '../../core/cluster/types.ts'
import type { TlsSettings } from '../../io/tls/pinning.ts'

export type EndpointCheck = {
  /** The URL of the endpoint, such as `https://10.0.0.1:8006`. */
  readonly endpoint: string
  readonly ok: boolean
  /** The name of the node, if any response included it. */
  readonly node?: string
  /** Whether the node was contacted. It is false for a cluster member that has no configured endpoint. */
  readonly asked: boolean
  readonly code?: string
  /** Error messages and notes about the endpoint, one sentence each. */
  readonly trouble: readonly string[]
  /** The SHA-256 fingerprint of the certificate that the endpoint presents. */
  readonly fingerprint?: string
  /** The method that is used to verify the certificate. */
  readonly trust?: 'fingerprint' | 'ca' | 'system' | 'nothing'
  readonly version?: string
  readonly clusterName?: string
  readonly quorate?: boolean
  /** The node's clock minus the local clock in seconds, accurate to about one second. */
  readonly clockOffsetS?: number
  readonly tokenAccepted?: boolean
}

export type EndpointCheckResult = {
  readonly check: EndpointCheck
  readonly status?: ClusterStatus
  readonly permissions?: Permissions
}

/**
 * The maximum clock offset before a warning is shown. HA tolerates far more, but the journals of different nodes can be
 * correlated only if their clocks agree.
 */
const MAX_CLOCK_OFFSET_S = 10
const CHECK_CALL_OPTIONS = { section: 'check' } as const

/**
 * Checks an endpoint with three sequential requests. Only the first failure is reported, because the remaining requests
 * would fail in the same way.
 */
export async function checkEndpoint(
  api: Endpoint,
  endpointConfig: ProxmoxEndpoint,
  clusterTls: TlsSettings | undefined,
): Promise<EndpointCheckResult> {
  const tls = endpointConfig.tls ?? clusterTls
  const fingerprint = await fetchFingerprint(endpointConfig.url)
  const base = {
    endpoint: api.name,
    asked: true,
    trust: tlsVerificationMethod(tls),
    fingerprint,
  }
  const toFailure = (
    failure: Pick<CallFailure, 'code' | 'sentence'>,
    extraFields: Partial<EndpointCheck> = {},
  ): EndpointCheckResult => ({
    check: {
      ...base,
      ...extraFields,
      ok: false,
      code: failure.code,
      trouble: [failure.sentence],
      ...(failure.code === 'unauthorized' ? { tokenAccepted: false } : {}),
    },
  })
  const versionResponse = await api.call({ method: 'GET', path: '/version' }, CHECK_CALL_OPTIONS)
  if (!versionResponse.ok) return toFailure(versionResponse)
  const version = readVersion(versionResponse.value.data)
  if (version === undefined) return toFailure(malformedResponseError('/version'))
  const { clockS, clockOursS } = versionResponse.value
  const clockOffsetS = clockS === undefined ? undefined : Math.round(clockS - clockOursS)
  const versionFields = {
    version: version.version,
    tokenAccepted: true,
    clockOffsetS,
  }
  const statusResponse = await api.call({ method: 'GET', path: '/cluster/status' }, CHECK_CALL_OPTIONS)
  const status = statusResponse.ok ? readClusterStatus(statusResponse.value.data) : undefined
  const permissionsResponse = await api.call({ method: 'GET', path: '/access/permissions' }, CHECK_CALL_OPTIONS)
  const permissions = permissionsResponse.ok ? readPermissions(permissionsResponse.value.data) : undefined
  const details = { status, permissions }
  if (status === undefined)
    return {
      ...toFailure(statusResponse.ok ? malformedResponseError('/cluster/status') : statusResponse, versionFields),
      ...details,
    }
  if (permissions === undefined)
    return {
      ...toFailure(
        permissionsResponse.ok ? malformedResponseError('/access/permissions') : permissionsResponse,
        versionFields,
      ),
      ...details,
    }
  return {
    check: {
      ...base,
      ...versionFields,
      ...pickClusterStatusFields(status),
      ok: true,
      trouble: endpointWarnings(base.trust, fingerprint, clockOffsetS, status),
    },
    ...details,
  }
}

function pickClusterStatusFields(status: ClusterStatus): Partial<EndpointCheck> {
  const node = status.members.find(({ local }) => local)?.name
  return {
    quorate: status.quorate,
    node,
    clusterName: status.name,
  }
}

function endpointWarnings(
  trust: EndpointCheck['trust'],
  fingerprint: string | undefined,
  clockOffsetS: number | undefined,
  { quorate }: ClusterStatus,
): string[] {
  return [
    ...(trust === 'nothing'
      ? [
          `The certificate is not verified, so an impostor could steal the token. Pin it: tls: { fingerprint: '${fingerprint ?? 'SHA-256'}' }`,
        ]
      : []),
    ...(clockOffsetS !== undefined && Math.abs(clockOffsetS) > MAX_CLOCK_OFFSET_S
      ? [`The node's clock is ${Math.abs(clockOffsetS)} s ${clockOffsetS > 0 ? 'ahead of' : 'behind'} the watchdog's.`]
      : []),
    ...(quorate ? [] : ['The node has no quorum.']),
  ]
}

function malformedResponseError(path: string) {
  return { code: 'malformed-answer' as const, sentence: `The response to GET ${path} has an unexpected format.` }
}

/** Returns the method that is used to verify the certificate of an endpoint. */
export function tlsVerificationMethod(tls: TlsSettings | undefined): NonNullable<EndpointCheck['trust']> {
  if (tls === undefined) return 'system'
  if ('fingerprint' in tls) return 'fingerprint'
  return 'ca' in tls ? 'ca' : 'nothing'
}

const FINGERPRINT_TIMEOUT_MS = 5_000

/**
 * Returns the SHA-256 fingerprint of a server's certificate, so that the user can compare and pin it. No request is
 * sent.
 */
export function fetchFingerprint(url: string): Promise<string | undefined> {
  const { hostname, port } = URL.parse(url) ?? {}
  if (hostname === undefined || hostname === '') return Promise.resolve(undefined)
  return new Promise((resolve) => {
    const host = hostname.replace(/^\[|\]$/g, '')
    const socket = connect({ host, port: Number(port === '' ? 443 : port), rejectUnauthorized: false })
    const finish = (fingerprint?: string) => {
      socket.destroy()
      resolve(fingerprint)
    }
    socket.setTimeout(FINGERPRINT_TIMEOUT_MS, () => finish())
    socket.on('error', () => finish())
    socket.on('secureConnect', () => finish(socket.getPeerX509Certificate()?.fingerprint256))
  })
}
