import { getServers } from 'node:dns'
import { lookup } from 'node:dns/promises'
import { statfsSync } from 'node:fs'
import { isIP } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Configuration } from '../../config/configuration.ts'
import { findUnauthenticatedApiAddress } from '../../config/risks/plaintext.ts'
import { MissingSecretError } from '../../config/secret.ts'
import type { AlertingDependency, AlertingPath } from '../../core/audit/types.ts'
import { isProgramInPath } from '../../io/process/in-path.ts'
import type { AlertingStatus } from '../../ports/alerting.ts'
import { listLocalAddresses } from '../configuration/machine-facts.ts'
import { defaultGateway } from '../default-gateway.ts'

/** The values of TMPFS_MAGIC and RAMFS_MAGIC from statfs(2). */
const MEMORY_FILESYSTEMS = new Set([0x01021994, 0x858458f6])
const DNS_TIMEOUT_MS = 3_000
const IMAGE_ENV_VAR = 'PROXMOX_WATCHDOG_IMAGE'

type UnresolvedDependency = Pick<AlertingDependency, 'kind' | 'name'> & { readonly hosts: readonly string[] }

/** Lists the services that alert delivery depends on, and resolves their host names. */
export async function gatherAlertDependencies(
  configuration: Configuration,
  nowMs: number,
  alerting: AlertingStatus | undefined,
): Promise<AlertingPath> {
  const { channels, heartbeats, relay } = configuration.alerting
  const image = process.env[IMAGE_ENV_VAR]
  const drill = alerting && {
    ...(alerting.drill === undefined ? {} : { lastMs: alerting.drill.startedMs, lastOk: alerting.drill.ok }),
    ...(alerting.lastSuccessfulDrillAtMs === undefined ? {} : { lastOkMs: alerting.lastSuccessfulDrillAtMs }),
  }
  return {
    nowMs,
    ownAddresses: listLocalAddresses(),
    relied: await Promise.all(listDependencies(configuration).map(resolveDependency)),
    channels: channels.map(({ name }) => name),
    heartbeats: heartbeats.map(({ name }) => name),
    hasRelay: relay !== undefined,
    drill,
    hasFping: isProgramInPath('fping', process.env.PATH ?? ''),
    stateDirectory: configuration.stateDirectory,
    stateOnTmpfs: isOnMemoryFilesystem(configuration.stateDirectory),
    openApi: getApiExposure(configuration.http),
    ...(image === undefined || image === ''
      ? {}
      : { image: { reference: image, pinned: /@sha256:[0-9a-f]{64}$/.test(image) } }),
  }
}

function listDependencies({ powerDevices, alerting }: Configuration): UnresolvedDependency[] {
  const { channels, heartbeats, relay } = alerting
  const gateway = defaultGateway()
  const servers = getServers().map((server) => server.replace(/^\[(.*)\](?::\d+)?$/, '$1'))
  return [
    ...powerDevices.map(({ name, endpoint }) => ({
      kind: 'power-device' as const,
      name,
      hosts: extractHostNames(endpoint),
    })),
    ...servers.map((name) => ({ kind: 'name-server' as const, name, hosts: [name] })),
    ...(gateway === undefined ? [] : [{ kind: 'gateway' as const, name: gateway, hosts: [gateway] }]),
    ...channels.map(({ name, settings }) => ({ kind: 'channel' as const, name, hosts: extractHostNames(settings) })),
    ...heartbeats.map(({ name, settings }) => ({
      kind: 'heartbeat' as const,
      name,
      hosts: extractHostNames(settings),
    })),
    ...(relay === undefined ? [] : [{ kind: 'relay' as const, name: relay.peer, hosts: extractHostNames(relay.peer) }]),
  ]
}

async function resolveDependency({ kind, name, hosts }: UnresolvedDependency): Promise<AlertingDependency> {
  const found = await Promise.all(hosts.map(resolveAddresses))
  return { kind, name, addresses: [...new Set(found.flat())] }
}

/**
 * Resolves a host name. If the lookup fails or times out, the audit still lists the name but cannot compare its
 * addresses.
 */
async function resolveAddresses(host: string): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [host]
  const timeoutController = new AbortController()
  const timeout = sleep(DNS_TIMEOUT_MS, [], { signal: timeoutController.signal, ref: false }).catch(() => [])
  const lookupResult = lookup(host, { all: true })
    .then((records) => records.map(({ address }) => address))
    .catch(() => [])
  const addresses = await Promise.race([lookupResult, timeout])
  timeoutController.abort()
  return addresses
}

function isOnMemoryFilesystem(directory: string): boolean {
  try {
    return MEMORY_FILESYSTEMS.has(statfsSync(directory).type)
  } catch {
    return false
  }
}

const ADDRESS_FIELDS = new Set(['host', 'server', 'address', 'url', 'urls', 'endpoint', 'ip'])
const MAX_DEPTH = 4

/**
 * Extracts host names from the address fields, such as `url`, in the settings of a driver or channel. Secret addresses
 * are read too, but the result contains only their host names.
 */
export function extractHostNames(settings: unknown): readonly string[] {
  return [...new Set(typeof settings === 'string' ? parseHost(settings) : collectHosts(settings, 0))]
}

function collectHosts(value: unknown, depth: number): string[] {
  if (typeof value !== 'object' || value === null || depth > MAX_DEPTH) return []
  return Object.entries(value).flatMap(([key, fieldValue]) => {
    const items = Array.isArray(fieldValue) ? fieldValue : [fieldValue]
    const hosts = ADDRESS_FIELDS.has(key) ? items.flatMap((text) => parseHost(readStringOrSecret(text))) : []
    return [...hosts, ...items.flatMap((text) => collectHosts(text, depth + 1))]
  })
}

function readStringOrSecret(value: unknown): string {
  if (typeof value === 'string') return value
  if (typeof value !== 'object' || value === null || !('reveal' in value) || typeof value.reveal !== 'function')
    return ''
  try {
    return String(value.reveal())
  } catch (error) {
    if (!(error instanceof MissingSecretError)) throw error
    return ''
  }
}

/** Extracts the host from text such as `https://10.0.0.1:8006/x`, `10.0.0.1:9999` or `strip.lan`. */
function parseHost(text: string): string[] {
  const url = /^[a-z][a-z0-9+.-]*:\/\//i.test(text) ? URL.parse(text) : URL.parse(`any://${bracketIpv6(text)}`)
  const host = url?.hostname.replace(/^\[|\]$/g, '') ?? ''
  return /^[A-Za-z0-9][A-Za-z0-9.:_-]*$/.test(host) ? [host] : []
}

function bracketIpv6(text: string): string {
  return isIP(text) === 6 ? `[${text}]` : text
}

function getApiExposure(http: Configuration['http']): AlertingPath['openApi'] {
  const address = findUnauthenticatedApiAddress(http)
  return address === undefined ? undefined : { address, withPage: http.read === 'everybody' }
}
