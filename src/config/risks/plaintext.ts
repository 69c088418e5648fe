import { createOpenApiRisk } from '../../core/audit/notification-findings.ts'
import type { AlertingPath } from '../../core/audit/types.ts'
import { formatTruncatedList } from '../../core/format.ts'
import { isRecord } from '../../core/json.ts'
import { createRisk } from '../../core/risk-catalog/risk.ts'
import type { Configuration } from '../configuration.ts'
import { arrayOrEmpty } from '../path.ts'
import { MissingSecretError, Secret } from '../secret.ts'
import { configuredComponents, type MachineFacts, type RiskRule } from './rule.ts'

const LOOPBACK = /^(?:127(?:\.\d+){3}|\[?::1\]?|\[?::ffff:(?:127\.|7f)[\d.a-f:]*\]?|(?:.+\.)?localhost\.?)$/i
/** The configuration keys that hold addresses to which the watchdog may send secrets. */
const ADDRESS_KEYS = ['url', 'failUrl', 'webhook', 'server', 'servers', 'base', 'apiUrl', 'peer']

/**
 * Warns about secrets that are sent unencrypted. A power driver reports unencrypted credentials in its `secretInClear`
 * field. Proxmox and mail need no check, because their credentials are always sent over TLS.
 */
export const plaintextSecretRisk: RiskRule = (configuration, machine) => {
  const devices = configuration.powerDevices.map(({ name, secretInClear: transport }) => {
    return { name, transport: transport === undefined || isLocalAddress(transport.to, machine) ? undefined : transport }
  })
  const others = configuredComponents({ ...configuration, powerDevices: [] }).map(({ name, settings }) => {
    return { name, transport: findPlaintextTransport(expandChannelUrl(settings, machine), machine) }
  })
  return [...devices, ...others].flatMap(({ name, transport }) => {
    if (transport === undefined) return []
    const sentence = `The secret for ${name} is sent ${transport.how}: anyone who can intercept the traffic can read it.`
    return [createRisk('secret-in-clear', sentence, { remedy: transport.remedy })]
  })
}

type PlaintextTransport = { readonly how: string; readonly remedy: string }

/** Expands a channel given as a single URL into the equivalent settings. */
function expandChannelUrl(settings: unknown, { revealSecrets = false, parseUrlSettings }: MachineFacts): unknown {
  const url = isRecord(settings) && settings.url instanceof Secret ? settings.url : undefined
  return (revealSecrets && url !== undefined ? parseUrlSettings?.(url) : undefined) ?? settings
}

function findPlaintextTransport(settings: unknown, machine: MachineFacts): PlaintextTransport | undefined {
  if (!isRecord(settings)) return undefined
  const { upsName, server, tls } = settings
  const isRemote = (address: unknown) => typeof address === 'string' && !isLocalAddress(address, machine)
  if (upsName !== undefined) {
    if (tls !== undefined || !containsSecret(settings) || !isRemote(server)) return undefined
    return { how: 'to upsd without TLS', remedy: 'Configure a certificate in upsd, and set `tls` for this UPS.' }
  }
  const addresses = ADDRESS_KEYS.flatMap((key) => extractUrls(settings[key], machine))
  // The signing secret is never transmitted.
  const { signingSecret: _, ...transmittedSettings } = settings
  if (
    !containsSecret(transmittedSettings) ||
    !addresses.some((url) => url.protocol === 'http:' && isRemote(url.hostname))
  )
    return undefined
  return { how: 'over plain HTTP', remedy: 'Use an https:// URL or a local address.' }
}

function extractUrls(value: unknown, { revealSecrets = false }: MachineFacts): URL[] {
  if (Array.isArray(value)) return value.flatMap((item) => extractUrls(item, { revealSecrets }))
  let text = value
  if (isRevealable(value)) {
    if (!revealSecrets) return []
    try {
      text = value.reveal()
    } catch (error) {
      if (!(error instanceof MissingSecretError)) throw error
    }
  }
  return typeof text === 'string' && URL.canParse(text) ? [new URL(text)] : []
}

function isRevealable(value: unknown): value is { reveal(): string } {
  return typeof (value as { reveal?: unknown } | undefined)?.reveal === 'function'
}

function containsSecret(settings: unknown): boolean {
  if (isRevealable(settings)) return true
  return typeof settings === 'object' && settings !== null && Object.values(settings).some(containsSecret)
}

/** Reports whether `host` is this machine, in which case traffic to it cannot be intercepted on the network. */
function isLocalAddress(host: string, { ownAddresses = [] }: Pick<MachineFacts, 'ownAddresses'>): boolean {
  return LOOPBACK.test(host) || ownAddresses.includes(host.replace(/^\[|\]$/g, ''))
}

/**
 * Returns the port or URL that exposes the metrics to other machines without a login. Returns undefined if they
 * require a login or are only reachable locally.
 */
export function findApiExposure({ listen, port, read, url }: Configuration['http']): AlertingPath['openApi'] {
  if (read === 'login') return undefined
  const withPage = read === 'everybody'
  if (!LOOPBACK.test(listen)) return { address: `port ${port}`, withPage }
  return url === undefined || LOOPBACK.test(new URL(url).hostname) ? undefined : { address: url, withPage }
}

/** Warns if other machines can read the metrics without a login, or must send their tokens over plain HTTP. */
export const exposedApiRisk: RiskRule = ({ http, alerting }: Configuration) => {
  const exposure = findApiExposure(http)
  const openApiRisks = exposure === undefined ? [] : [createOpenApiRisk(exposure)]
  if (LOOPBACK.test(http.listen)) return openApiRisks
  const { hooks, relay, expectations } = alerting
  const callers = [
    ...(hooks === undefined ? [] : ['hooks']),
    ...(relay === undefined ? [] : ['relay']),
    ...(arrayOrEmpty(expectations).some(containsSecret) ? ['deadman'] : []),
    ...(http.proxy === undefined ? [] : ['http.proxy']),
  ]
  if (callers.length === 0 || http.tls !== undefined) return openApiRisks
  const sentence = `The secrets for ${formatTruncatedList(callers)} are sent to the watchdog over plain HTTP: anyone who can intercept the traffic can read them.`
  const plaintextRisk = createRisk('secret-in-clear', sentence)
  return [...openApiRisks, plaintextRisk]
}
