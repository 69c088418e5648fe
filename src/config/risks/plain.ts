import { isRecord } from '../../core/json.ts'
import type { Configuration } from '../configuration.ts'
import { listOf } from '../path.ts'
import { Secret, SecretMissing } from '../secret.ts'
import { configured, enumerate, type Risk, type RiskRule, type Surroundings } from './risk.ts'

const LOOPBACK = /^(?:127(?:\.\d+){3}|\[?::1\]?|\[?::ffff:(?:127\.|7f)[\d.a-f:]*\]?|(?:.+\.)?localhost\.?)$/i
/** Keys of addresses with which a secret goes along. */
const ADDRESS_KEYS = ['url', 'failUrl', 'webhook', 'server', 'servers', 'base', 'apiUrl', 'peer']

/**
 * Secrets that whoever listens on the way can read. Kasa devices are not among them: KLAP proves the password without
 * sending it, and their older protocol has none. Proxmox is only asked by https, and mail servers get no password without
 * TLS.
 */
export const secretInClear: RiskRule = (configuration, surroundings) =>
  configured(configuration).flatMap(({ name, settings, driver }): Risk[] => {
    const meant = asMeant(settings, surroundings)
    const way = driver === 'tasmota' ? tasmotaPlain(meant, surroundings) : wayInClear(meant, surroundings)
    if (way === undefined) return []
    return [
      {
        code: 'secret-in-clear',
        sentence: `The secret of ${name} goes ${way.how}: whoever listens on the way can read it.`,
        remedy: way.remedy,
      },
    ]
  })

type Way = { readonly how: string; readonly remedy: string }

/** A channel that is written as one URL is looked at as if it had been written out. */
function asMeant(settings: unknown, { revealSecrets = false, settingsOfUrl }: Surroundings): unknown {
  const url = isRecord(settings) && settings.url instanceof Secret ? settings.url : undefined
  return (revealSecrets && url !== undefined ? settingsOfUrl?.(url) : undefined) ?? settings
}

function wayInClear(settings: unknown, surroundings: Surroundings): Way | undefined {
  if (!isRecord(settings)) return undefined
  const { agent, options, upsName, server, tls } = settings
  const leaves = (address: unknown) => typeof address === 'string' && !staysHere(address, surroundings)
  if (typeof agent === 'string' && isRecord(options)) {
    return holdsSecret(options) && leaves(options.ip ?? options.ipaddr) ? fencePlain(agent, options) : undefined
  }
  if (upsName !== undefined) {
    if (tls !== undefined || !holdsSecret(settings) || !leaves(server)) return undefined
    return { how: 'to upsd without TLS', remedy: 'Give upsd a certificate, and the UPS here its `tls`.' }
  }
  if (settings.https === false && leaves(settings.address)) {
    return { how: 'over plain HTTP', remedy: 'Remove `https: false`.' }
  }
  const addresses = ADDRESS_KEYS.flatMap((key) => addressesIn(settings[key], surroundings))
  // What only signs a message is not sent with it.
  const { signingSecret: _, ...sent } = settings
  if (!holdsSecret(sent) || !addresses.some((url) => url.protocol === 'http:' && leaves(url.hostname))) return undefined
  return { how: 'over plain HTTP', remedy: 'Use an address with https, or one on this machine.' }
}

function tasmotaPlain(settings: unknown, surroundings: Surroundings): Way | undefined {
  if (!isRecord(settings) || !holdsSecret(settings) || staysHere(String(settings.address), surroundings))
    return undefined
  return {
    how: 'over plain HTTP',
    remedy: 'Use this password nowhere else, and keep the device in a network of its own.',
  }
}

function addressesIn(value: unknown, { revealSecrets = false }: Surroundings): URL[] {
  if (Array.isArray(value)) return value.flatMap((item) => addressesIn(item, { revealSecrets }))
  let text = value
  if (isRevealable(value)) {
    if (!revealSecrets) return []
    try {
      text = value.reveal()
    } catch (error) {
      if (!(error instanceof SecretMissing)) throw error
    }
  }
  return typeof text === 'string' && URL.canParse(text) ? [new URL(text)] : []
}

function isRevealable(value: unknown): value is { reveal(): string } {
  return typeof (value as { reveal?: unknown } | undefined)?.reveal === 'function'
}

function holdsSecret(settings: unknown): boolean {
  if (isRevealable(settings)) return true
  return typeof settings === 'object' && settings !== null && Object.values(settings).some(holdsSecret)
}

/** Nobody listens on the way from this machine to itself. */
function staysHere(host: string, { ownAddresses = [] }: Pick<Surroundings, 'ownAddresses'>): boolean {
  return LOOPBACK.test(host) || ownAddresses.includes(host.replace(/^\[|\]$/g, ''))
}

/** Where other machines can use the read-only API without a login, or undefined if they cannot. */
export function openToNetworkAt({ listen, port, read, url }: Configuration['http']): string | undefined {
  if (read === 'login') return undefined
  if (!LOOPBACK.test(listen)) return `port ${port}`
  return url === undefined || LOOPBACK.test(new URL(url).hostname) ? undefined : url
}

/** What others can read at our port, and the tokens that they send there. */
export const apiOpen: RiskRule = ({ http, alerting }: Configuration): Risk[] => {
  const where = openToNetworkAt(http)
  if (LOOPBACK.test(http.listen)) {
    if (where === undefined) return []
    const sentence = `Whoever reaches ${where} (http.url) can read the hosts, outlets and alerts without a login, unless the proxy there asks for one.`
    return [
      { code: 'api-open', sentence, remedy: 'Set `http: { read: login }`, and add a user with `users add NAME`.' },
    ]
  }
  const { hooks, relay, expectations } = alerting
  const callers = [
    ...(hooks === undefined ? [] : ['hooks']),
    ...(relay === undefined ? [] : ['relay']),
    ...(listOf(expectations).some(holdsSecret) ? ['deadman'] : []),
    ...(http.proxy === undefined ? [] : ['http.proxy']),
  ]
  const read: Risk = {
    code: 'api-open',
    sentence: `Whoever reaches port ${http.port} of this machine can read its hosts, outlets and alerts without a login (http.listen is ${http.listen}).`,
    remedy: 'Set `http: { read: login }`, or `http: { listen: 127.0.0.1 }` where only this machine asks.',
  }
  const open = where === undefined ? [] : [read]
  if (callers.length === 0 || http.tls !== undefined) return open
  const sent: Risk = {
    code: 'secret-in-clear',
    sentence: `The secrets of ${enumerate(callers)} come in over plain HTTP: whoever listens on the way can read them.`,
    remedy: 'Set `http.tls`, put a TLS proxy in front of it and listen on 127.0.0.1, or keep to a network of your own.',
  }
  return [...open, sent]
}

/** How fence agents speak with a device by default (ClusterLabs/fence-agents 4.17, agents/ and lib/fencing.py.py). */
const TELNET = words('apc bladecenter brocade drac5 hds_cb hpblade ilo_mp raritan_px3 rsa rsb wti')
const TELNET_ONLY = words('cdu drac netio raritan sanbox2')
const HTTP = words('cisco_ucs nutanix_ahv ovm rhevm shelly_gen2 skalar vmware_rest vmware_soap vmware_vcloud')
const SNMP = words('apc_snmp cisco_mds eaton_snmp emerson ibmblade ifmib intelmodular lindypdu')
const IPMI = words('ipmilan idrac imm')

function words(text: string): ReadonlySet<string> {
  return new Set(text.split(' ').map((word) => `fence_${word}`))
}

/** How a secret of an agent goes where others can read it, and what to do; undefined where it does not. */
function fencePlain(
  agent: string,
  options: Readonly<Record<string, unknown>>,
): { readonly how: string; readonly remedy: string } | undefined {
  const name = agent.slice(agent.lastIndexOf('/') + 1).replace(/\.py$/, '')
  const given = new Map(Object.entries(options).map(([key, value]) => [key.replaceAll('-', '_'), String(value)]))
  const isOn = (...keys: string[]) => keys.some((key) => /^(?:1|true|yes|on)$/i.test(given.get(key) ?? ''))
  const isOff = (key: string) => /^(?:0|false|no|off)$/i.test(given.get(key) ?? '')
  const encrypted = isOn('ssl', 'ssl_secure', 'ssl_insecure')
  if (TELNET_ONLY.has(name)) return { how: 'by telnet', remedy: 'Keep the device in a network of its own.' }
  if (TELNET.has(name) && !isOn('ssh', 'secure')) return { how: 'by telnet', remedy: 'Set `ssh: true` in its options.' }
  if ((HTTP.has(name) || isOff('ssl')) && !encrypted) {
    return { how: 'over plain HTTP', remedy: 'Set `ssl: true` in its options.' }
  }
  const version = given.get('snmp_version') ?? (SNMP.has(name) ? '1' : '3')
  if (version !== '3')
    return { how: `by SNMP ${version}`, remedy: 'Set `snmp_version: "3"` in its options, with a user.' }
  if (IPMI.has(name) && !isOn('lanplus')) {
    return { how: 'by IPMI 1.5, which encrypts nothing', remedy: 'Set `lanplus: true` in its options.' }
  }
  return undefined
}
