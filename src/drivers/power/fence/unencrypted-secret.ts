import { collectSecrets } from '../../../config/secret.ts'
import type { UnencryptedSecret } from '../../../ports/power-device.ts'

type Options = Readonly<Record<string, unknown>>

/**
 * The fence agents, grouped by their default protocol (agents/ and lib/fencing.py.py in ClusterLabs/fence-agents 4.17).
 */
const TELNET_AGENTS = parseAgentNames('apc bladecenter brocade drac5 hds_cb hpblade ilo_mp raritan_px3 rsa rsb wti')
const TELNET_ONLY_AGENTS = parseAgentNames('cdu drac netio raritan sanbox2')
const HTTP_AGENTS = parseAgentNames(
  'cisco_ucs nutanix_ahv ovm rhevm shelly_gen2 skalar vmware_rest vmware_soap vmware_vcloud',
)
const SNMP_AGENTS = parseAgentNames('apc_snmp cisco_mds eaton_snmp emerson ibmblade ifmib intelmodular lindypdu')
const IPMI_AGENTS = parseAgentNames('ipmilan idrac imm')

function parseAgentNames(text: string): ReadonlySet<string> {
  return new Set(text.split(' ').map((word) => `fence_${word}`))
}

export function findUnencryptedSecret({
  agent,
  options,
}: {
  agent: string
  options: Options
}): UnencryptedSecret | undefined {
  const to = options.ip ?? options.ipaddr
  if (typeof to !== 'string' || [...collectSecrets(options)].length === 0) return undefined
  const transport = findUnencryptedTransport(agent, options)
  return transport && { to, ...transport }
}

/**
 * Describes how the agent sends its secret unencrypted and how to prevent that. Returns undefined if the secret is
 * protected.
 */
function findUnencryptedTransport(
  agent: string,
  options: Options,
): { readonly how: string; readonly remedy: string } | undefined {
  const name = agent.slice(agent.lastIndexOf('/') + 1).replace(/\.py$/, '')
  const values = new Map(Object.entries(options).map(([key, value]) => [key.replaceAll('-', '_'), String(value)]))
  const isOn = (...keys: string[]) => keys.some((key) => /^(?:1|true|yes|on)$/i.test(values.get(key) ?? ''))
  const isOff = (key: string) => /^(?:0|false|no|off)$/i.test(values.get(key) ?? '')
  const encrypted = isOn('ssl', 'ssl_secure', 'ssl_insecure')
  if (TELNET_ONLY_AGENTS.has(name)) return { how: 'over Telnet', remedy: 'Keep the device on an isolated network.' }
  if (TELNET_AGENTS.has(name) && !isOn('ssh', 'secure'))
    return { how: 'over Telnet', remedy: 'Set `ssh: true` in its options.' }
  if ((HTTP_AGENTS.has(name) || isOff('ssl')) && !encrypted) {
    return { how: 'over plain HTTP', remedy: 'Set `ssl: true` in its options.' }
  }
  const version = values.get('snmp_version') ?? (SNMP_AGENTS.has(name) ? '1' : '3')
  if (version !== '3')
    return {
      how: `over SNMP ${version}`,
      remedy: 'Set `snmp_version: "3"` in its options, and configure an SNMP user.',
    }
  if (IPMI_AGENTS.has(name) && !isOn('lanplus')) {
    return { how: 'over IPMI 1.5', remedy: 'Set `lanplus: true` in its options.' }
  }
  return undefined
}
