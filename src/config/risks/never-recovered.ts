import type { Configuration, HostConfiguration } from '../configuration.ts'
import type { ProxmoxConfiguration } from '../proxmox.ts'
import { standInProbe } from '../stand-in.ts'
import { enumerate, type Risk, type RiskRule, type Surroundings } from './risk.ts'

const isCycled = ({ levels, runsHere }: HostConfiguration) => levels.length > 0 && !runsHere

/** Hosts whose death silences whoever a guard waits for: once dead they stay dead. */
export const neverRecovered: RiskRule = (configuration, surroundings) => [
  ...withoutPeers(configuration),
  ...withoutReference(configuration, surroundings),
]

/** Every endpoint of its cluster is its own. The only host of a cluster may well be its only node. */
function withoutPeers({ proxmox, hosts }: Configuration): Risk[] {
  return proxmox.flatMap((entry): Risk[] => {
    const nodes = hosts.filter(({ cluster }) => cluster === entry.cluster)
    if (nodes.length < 2) return []
    return nodes
      .filter((host) => isCycled(host) && entry.endpoints.every((endpoint) => isOf(endpoint, host)))
      .map(({ name }) => ({
        code: 'never-recovered',
        sentence: `Only ${name} itself is asked how the cluster ${entry.cluster} sees it: when it hangs, there is no node left to ask, and it is not power-cycled unless it is the only node.`,
        remedy: 'Add the other nodes to `endpoints` of the cluster under `proxmox`.',
      }))
  })
}

function isOf({ url, node }: ProxmoxConfiguration['endpoints'][number], { name, address }: HostConfiguration): boolean {
  if (node !== undefined) return node.toLowerCase() === name.toLowerCase()
  const host = URL.parse(url)
    ?.hostname.replace(/^\[|\]$/g, '')
    .toLowerCase()
  return host === address.toLowerCase() || host === name.toLowerCase()
}

/** With it everything is gone that could tell its death from a fault in the watchdog’s own network. */
function withoutReference(configuration: Configuration, { gateway }: Surroundings): Risk[] {
  const { references, hosts } = configuration
  // Of a machine that was not looked at it is not known that it has no gateway.
  const isAlone =
    references.length === 0 && !standInProbe(configuration, gateway === 'none' ? undefined : (gateway ?? ''))
  const lost = hosts.filter((host) => {
    if (!isCycled(host)) return false
    return references.length > 0 ? references.every(({ address }) => address === host.address) : isAlone
  })
  if (lost.length === 0) return []
  const isOneOfMany = references.length === 0 && hosts.length > 1
  return [
    {
      code: 'never-recovered',
      sentence: isOneOfMany
        ? 'While all hosts but one are off, nothing can tell the death of that one from a fault in the watchdog’s own network: it is not power-cycled.'
        : `When ${enumerate(lost.map(({ name }) => name))} dies, nothing is left that could tell its death from a fault in the watchdog’s own network: it is never power-cycled.`,
      remedy: 'Add something else that always answers, such as the gateway, under `references`.',
    },
  ]
}
