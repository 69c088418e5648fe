import { isIP } from 'node:net'
import { IN_NO_GUEST } from '../../core/dependencies/detect.ts'
import { describeUnmatchedRunsIn } from '../../core/dependencies/queries.ts'
import { formatTruncatedList } from '../../core/format.ts'
import { NOT_A_NODE } from '../../core/state/policy.ts'
import { defaultGatewayProbe, isOwnAddress } from '../addresses.ts'
import type { Configuration, HostConfiguration } from '../configuration.ts'
import type { ProxmoxConfiguration } from '../proxmox.ts'
import { resolveRunsIn } from '../runs-in.ts'
import type { MachineFacts, Risk, RiskRule } from './risk.ts'

const joinHostNames = (hosts: readonly HostConfiguration[]) => formatTruncatedList(hosts.map(({ name }) => name))
const canBePowerCycled = ({ levels, runsHere }: HostConfiguration) => levels.length > 0 && !runsHere

export const noHostsRisk: RiskRule = ({ hosts, alerting }) => {
  // An instance that only receives heartbeats or forwards alerts does not need any hosts.
  if (hosts.length > 0 || alerting.expectations.length > 0 || alerting.hooks !== undefined) return []
  return [
    {
      code: 'no-hosts',
      sentence: 'No hosts are configured, so there is nothing to monitor.',
      remedy: 'Add machines under `hosts`.',
    },
  ]
}

export const noPowerDeviceRisk: RiskRule = ({ hosts, mode }) => {
  if (mode !== 'act' || hosts.length === 0 || hosts.some(({ levels }) => levels.length > 0)) return []
  return [
    {
      code: 'nothing-to-cycle',
      sentence: 'The mode is set to act, but no host has a power device, so hosts will only be monitored.',
      remedy:
        'Add `power` to each host that should be power-cycled, or let a node reset itself with its hardware timer (docs/proving-recovery.md).',
    },
  ]
}

export const runsOnProtectedHostRisk: RiskRule = ({ hosts }, { ownAddresses = [], hostName }) => {
  const shortHostName = hostName?.split('.')[0]?.toLowerCase()
  return hosts.flatMap((host) => {
    const hasOwnAddress = isOwnAddress(host.address, ownAddresses)
    const mayBeThisMachine = hasOwnAddress || (shortHostName !== undefined && host.name.toLowerCase() === shortHostName)
    if (host.levels.length === 0 || (!host.runsHere && !mayBeThisMachine)) return []
    const sentence = host.runsHere
      ? `The watchdog runs on ${host.name}, one of the hosts that it protects. That host will never be power-cycled, and if it fails, the others will be unprotected.`
      : hasOwnAddress
        ? `The address of ${host.name} (${host.address}) belongs to this machine, so the watchdog is running on a host that it protects. That host will never be power-cycled, and if it fails, the others will be unprotected.`
        : `This machine’s hostname (${hostName}) matches the host ${host.name}: the watchdog may be running on a host that it protects.`
    const remedy = host.runsHere
      ? 'Run the watchdog on a separate machine, such as a small single-board computer.'
      : 'Run the watchdog on a separate machine, or set `runsHere: true` for the host.'
    return [{ code: 'runs-here', sentence, remedy }]
  })
}

/**
 * Warns if the watchdog runs in a VM or container whose physical host is unknown. Only the `runsHere` setting or the
 * Proxmox API can identify that host.
 */
export const unknownHypervisorRisk: RiskRule = ({ hosts, proxmox, runsIn, recovery }, { guest }) => {
  const cyclableHosts = hosts.filter(canBePowerCycled).filter(({ node }) => node !== NOT_A_NODE)
  const canIdentifyHost = hosts.some((host) => host.runsHere) || proxmox.length > 0 || runsIn === IN_NO_GUEST
  if (guest === undefined || cyclableHosts.length === 0 || canIdentifyHost) return []
  if (recovery.acceptSelfCut === true) return []
  return [
    {
      code: 'carrier-unknown',
      sentence: `The watchdog runs in a ${guest}, and cannot tell whether that is on one of its hosts (${joinHostNames(cyclableHosts)}). It will not power-cycle them, because it could cut its own power.`,
      remedy:
        'Set `runsHere: true` for the host that runs the watchdog, or `runsIn: none` if none of them does, or configure `proxmox` so that the host is detected automatically. For a pod that moves, `recovery.acceptSelfCut` (ACCEPT_SELF_CUT=true) accepts the risk instead.',
    },
  ]
}

export const unmatchedRunsInRisk: RiskRule = (configuration, { unmatchedRunsIn }) => {
  const { runsIn, hosts } = configuration
  if (runsIn === undefined || runsIn === IN_NO_GUEST || hosts.some(({ runsHere }) => runsHere)) return []
  const guest = resolveRunsIn(configuration)
  if (guest !== undefined && guest !== unmatchedRunsIn) return []
  return [{ code: 'runs-in-unmatched', ...describeUnmatchedRunsIn(runsIn) }]
}

export const weakProbesRisk: RiskRule = ({ hosts }) => {
  const cyclableHosts = hosts.filter(canBePowerCycled)
  const kernelOnlyHosts = cyclableHosts.filter(({ channels }) => channels.every(({ proves }) => proves !== 'userland'))
  const singleProbeHosts = cyclableHosts.filter((host) => host.channels.length === 1 && !kernelOnlyHosts.includes(host))
  return [
    ...(kernelOnlyHosts.length === 0
      ? []
      : [
          {
            code: 'kernel-only' as const,
            sentence: `The probes for ${joinHostNames(kernelOnlyHosts)} only check that the kernel is running: a host whose services have hung would look healthy.`,
            remedy: 'Add a probe that tests a service, such as `https` (Proxmox, port 8006) or `tcp` with a banner.',
          },
        ]),
    ...(singleProbeHosts.length === 0
      ? []
      : [
          {
            code: 'single-probe' as const,
            sentence: `Only one probe checks ${joinHostNames(singleProbeHosts)}: a single failed service would look like a dead host and trigger a power cycle.`,
            remedy: 'Add a second probe of a different type, such as `icmp`.',
          },
        ]),
  ]
}

export const sharedAddressRisk: RiskRule = ({ hosts }) => {
  const byAddress = new Map<string, HostConfiguration[]>()
  for (const host of hosts) byAddress.set(host.address, [...(byAddress.get(host.address) ?? []), host])
  return [...byAddress].flatMap(([address, hostsAtAddress]) => {
    if (hostsAtAddress.length < 2 || !hostsAtAddress.some(canBePowerCycled)) return []
    // Hosts may share an address if their ports differ, as with port forwarding.
    const probes = hostsAtAddress.flatMap((host) => host.channels.map(({ name }) => name))
    if (new Set(probes).size === probes.length) return []
    return [
      {
        code: 'shared-address',
        sentence: `${joinHostNames(hostsAtAddress)} have the same address ${address}: a reply from one counts as a reply from the other.`,
        remedy: 'Give each host its own address.',
      },
    ]
  })
}

/** Warns about names that differ only in case, because people easily confuse them. */
export const similarNamesRisk: RiskRule = ({ hosts, powerDevices }) => [
  ...findCaseConflicts('hosts', hosts),
  ...findCaseConflicts('power devices', powerDevices),
]

function findCaseConflicts(entityLabel: string, entries: readonly { readonly name: string }[]): Risk[] {
  const seen = new Map<string, string>()
  return entries.flatMap(({ name }): Risk[] => {
    const first = seen.get(name.toLowerCase())
    seen.set(name.toLowerCase(), name)
    if (first === undefined) return []
    return [
      {
        code: 'names-alike',
        sentence: `The ${entityLabel} ${first} and ${name} differ only in case and are easy to confuse.`,
        remedy: `If they are the same, remove one; otherwise rename one, for example with \`name: ${name}-2\`.`,
      },
    ]
  })
}

/** Warns about typos such as `192.168.1.1O5` (with the letter O), which would be resolved as a host name. */
export const mistypedAddressRisk: RiskRule = (configuration) =>
  hostsAndReferences(configuration).flatMap(({ name, address }): Risk[] => {
    const correctedAddress = address.replaceAll(/o/gi, '0').replaceAll(/[il]/gi, '1')
    if (isIP(address) !== 0 || isIP(correctedAddress) !== 4) return []
    return [
      {
        code: 'address-mistyped',
        sentence: `The address of ${name} (${address}) looks like an IP address with a letter in place of a digit, so it is treated as a host name.`,
        remedy: `Write \`address: ${correctedAddress}\`.`,
      },
    ]
  })

function hostsAndReferences({
  hosts,
  references,
}: Configuration): readonly { readonly name: string; readonly address: string }[] {
  return [...hosts, ...references]
}

export const noReferenceRisk: RiskRule = ({ references, hosts }) => {
  if (references.length > 0 || !hosts.some(({ levels }) => levels.length > 0)) return []
  return [
    {
      code: 'no-reference',
      sentence:
        'No reference target is configured: a fault in the watchdog’s own network would make the hosts look dead.',
      remedy:
        'Add the gateway and a device beyond the network switch under `references`: `- { name: gateway, address: ADDRESS }`.',
    },
  ]
}

export const referenceIsHostRisk: RiskRule = ({ references, hosts }) => {
  return references.flatMap((reference) => {
    const host = hosts.find(({ address, levels }) => address === reference.address && levels.length > 0)
    if (host === undefined) return []
    return [
      {
        code: 'reference-is-host',
        sentence: `The reference target ${reference.name} points to host ${host.name}: if that host fails, the watchdog will assume that its own network is down.`,
        remedy: 'Choose a reference that is not power-cycled, such as the gateway.',
      },
    ]
  })
}

/**
 * Warns about hosts that can never be power-cycled. The watchdog needs another node or probe target to confirm that a
 * host has failed, and these hosts lack one.
 */
export const unrecoverableHostRisk: RiskRule = (configuration, machine) => [
  ...soleEndpointRisks(configuration),
  ...missingReferenceRisks(configuration, machine),
]

/**
 * Finds nodes that are the only API endpoint of their cluster. A cluster with one configured host is skipped, since it
 * may really have only one node.
 */
function soleEndpointRisks({ proxmox, hosts }: Configuration): Risk[] {
  return proxmox.flatMap((entry): Risk[] => {
    const nodes = hosts.filter(({ cluster }) => cluster === entry.cluster)
    if (nodes.length < 2) return []
    return nodes
      .filter((host) => canBePowerCycled(host) && entry.endpoints.every((endpoint) => isEndpointOf(endpoint, host)))
      .map(({ name }) => ({
        code: 'never-recovered',
        sentence: `${name} is the only API endpoint of cluster ${entry.cluster}. If ${name} hangs, it will not be power-cycled, because the watchdog cannot query another node to confirm the failure (except in a single-node cluster).`,
        remedy: 'Add the other nodes to the cluster’s `endpoints` under `proxmox`.',
      }))
  })
}

function isEndpointOf(
  { url, node }: ProxmoxConfiguration['endpoints'][number],
  { name, address }: HostConfiguration,
): boolean {
  if (node !== undefined) return node.toLowerCase() === name.toLowerCase()
  const host = URL.parse(url)
    ?.hostname.replace(/^\[|\]$/g, '')
    .toLowerCase()
  return host === address.toLowerCase() || host === name.toLowerCase()
}

/**
 * Finds hosts that cannot be power-cycled because they lack a reference target. The watchdog probes a reference target,
 * such as the gateway, to rule out a fault in its own network.
 */
function missingReferenceRisks(configuration: Configuration, { gateway }: MachineFacts): Risk[] {
  const { references, hosts } = configuration
  // Assume that this machine has a default gateway unless it is known to have none.
  const hasNoProbeTarget =
    references.length === 0 && !defaultGatewayProbe(configuration, gateway === 'none' ? undefined : (gateway ?? ''))
  const unrecoverableHosts = hosts.filter((host) => {
    if (!canBePowerCycled(host)) return false
    return references.length > 0 ? references.every(({ address }) => address === host.address) : hasNoProbeTarget
  })
  if (unrecoverableHosts.length === 0) return []
  const affectsLastHostOnly = references.length === 0 && hosts.length > 1
  return [
    {
      code: 'never-recovered',
      sentence: affectsLastHostOnly
        ? 'If the last running host fails, it will not be power-cycled, because the watchdog has no other target to probe to verify that its own network is working.'
        : `If ${formatTruncatedList(unrecoverableHosts.map(({ name }) => name))} fails, it will never be power-cycled, because the watchdog has no other target to probe to verify that its own network is working.`,
      remedy: 'Add another target that always responds, such as the gateway, under `references`.',
    },
  ]
}
