import { isIP } from 'node:net'
import { IN_NO_GUEST } from '../../core/dependencies/detect.ts'
import { formatTruncatedList } from '../../core/format.ts'
import { createRisk, type Risk } from '../../core/risk-catalog/risk.ts'
import { createNoPowerDeviceRisk, createUnmatchedRunsInRisk } from '../../core/risks/installation.ts'
import { NOT_A_NODE } from '../../core/state/policy.ts'
import { isSetByVariable } from '../../core/variable-advice.ts'
import { defaultGatewayProbe, isOwnAddress } from '../addresses.ts'
import type { Configuration, HostConfiguration } from '../configuration.ts'
import type { ProxmoxConfiguration } from '../proxmox.ts'
import { resolveRunsIn } from '../runs-in.ts'
import type { MachineFacts, RiskRule } from './rule.ts'

const listNames = (hosts: readonly HostConfiguration[]) => hosts.map(({ name }) => name)
const joinHostNames = (hosts: readonly HostConfiguration[]) => formatTruncatedList(listNames(hosts))
const canBePowerCycled = ({ levels, runsHere }: HostConfiguration) => levels.length > 0 && !runsHere

export const noHostsRisk: RiskRule = ({ hosts, alerting }) => {
  // An instance that only receives heartbeats or forwards alerts does not need any hosts.
  if (hosts.length > 0 || alerting.expectations.length > 0 || alerting.hooks !== undefined) return []
  return [createRisk('no-hosts', 'No hosts are configured, so there is nothing to monitor.')]
}

export const noPowerDeviceRisk: RiskRule = ({ hosts, mode }) => {
  if (mode !== 'act' || hosts.length === 0 || hosts.some(({ levels }) => levels.length > 0)) return []
  return [createNoPowerDeviceRisk(listNames(hosts))]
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
      : `Run the watchdog on a separate machine, or confirm this with \`proxmox-watchdog setup power --runs-on ${host.name}\`.`
    return [createRisk('runs-here', sentence, { subjects: [host.name], remedy })]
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
  const sentence = `The watchdog runs in a ${guest}, and cannot tell whether that is on one of its hosts (${joinHostNames(cyclableHosts)}). It will not power-cycle them, because it could cut its own power.`
  return [createRisk('carrier-unknown', sentence)]
}

export const unmatchedRunsInRisk: RiskRule = (configuration, { unmatchedRunsIn }) => {
  const { runsIn, hosts } = configuration
  if (runsIn === undefined || runsIn === IN_NO_GUEST || hosts.some(({ runsHere }) => runsHere)) return []
  const guest = resolveRunsIn(configuration)
  if (guest !== undefined && guest !== unmatchedRunsIn) return []
  return [createUnmatchedRunsInRisk(runsIn)]
}

export const weakProbesRisk: RiskRule = ({ hosts }) => {
  const cyclableHosts = hosts.filter(canBePowerCycled)
  const kernelOnlyHosts = cyclableHosts.filter(({ channels }) => channels.every(({ proves }) => proves !== 'userland'))
  const singleProbeHosts = cyclableHosts.filter((host) => host.channels.length === 1 && !kernelOnlyHosts.includes(host))
  const sentence = `The probes for ${joinHostNames(kernelOnlyHosts)} only check that the kernel is running: a host whose services have hung would look healthy.`
  return [
    createRisk('kernel-only', sentence, { subjects: listNames(kernelOnlyHosts) }),

    createRisk(
      'single-probe',
      `Only one probe checks ${joinHostNames(singleProbeHosts)}: a single failed service would look like a dead host and trigger a power cycle.`,
      { subjects: listNames(singleProbeHosts) },
    ),
  ].filter(({ subjects }) => subjects.length > 0)
}

export const sharedAddressRisk: RiskRule = ({ hosts }) => {
  const byAddress = new Map<string, HostConfiguration[]>()
  for (const host of hosts) byAddress.set(host.address, [...(byAddress.get(host.address) ?? []), host])
  return [...byAddress].flatMap(([address, hostsAtAddress]) => {
    if (hostsAtAddress.length < 2 || !hostsAtAddress.some(canBePowerCycled)) return []
    // Hosts may share an address if their ports differ, as with port forwarding.
    const probes = hostsAtAddress.flatMap((host) => host.channels.map(({ name }) => name))
    if (new Set(probes).size === probes.length) return []
    const sentence = `${joinHostNames(hostsAtAddress)} have the same address ${address}: a reply from one counts as a reply from the other.`
    return [createRisk('shared-address', sentence, { subjects: listNames(hostsAtAddress) })]
  })
}

/** Warns about names that differ only in case, because people easily confuse them. */
export const similarNamesRisk: RiskRule = ({ hosts, powerDevices }) => [
  ...findCaseConflicts('hosts', hosts),
  ...findCaseConflicts('power devices', powerDevices),
]

function findCaseConflicts(entityLabel: string, entries: readonly { readonly name: string }[]): Risk[] {
  const seen = new Map<string, string>()
  return entries.flatMap(({ name }) => {
    const first = seen.get(name.toLowerCase())
    seen.set(name.toLowerCase(), name)
    if (first === undefined) return []
    const sentence = `The ${entityLabel} ${first} and ${name} differ only in case and are easy to confuse.`
    const remedy = `If they are the same, remove one; otherwise rename one, for example with \`name: ${name}-2\`.`
    return [createRisk('names-alike', sentence, { remedy })]
  })
}

/** Warns about typos such as `192.168.1.1O5` (with the letter O), which would be resolved as a host name. */
export const mistypedAddressRisk: RiskRule = (configuration) =>
  hostsAndReferences(configuration).flatMap(({ name, address }) => {
    const correctedAddress = address.replaceAll(/o/gi, '0').replaceAll(/[il]/gi, '1')
    if (isIP(address) !== 0 || isIP(correctedAddress) !== 4) return []
    const sentence = `The address of ${name} (${address}) looks like an IP address with a letter in place of a digit, so it is treated as a host name.`
    const isInVariable =
      isSetByVariable(configuration.variables, 'HOSTS') && configuration.hosts.some((host) => host.name === name)
    const remedy = isInVariable ? `Write ${correctedAddress} in HOSTS.` : `Write \`address: ${correctedAddress}\`.`
    return [createRisk('address-mistyped', sentence, { subjects: [name], remedy })]
  })

function hostsAndReferences({
  hosts,
  references,
}: Configuration): readonly { readonly name: string; readonly address: string }[] {
  return [...hosts, ...references]
}

export const noReferenceRisk: RiskRule = ({ references, hosts }) => {
  if (references.length > 0 || !hosts.some(({ levels }) => levels.length > 0)) return []
  const sentence =
    'No reference target is configured: a fault in the watchdog’s own network would make the hosts look dead.'
  return [createRisk('no-reference', sentence)]
}

export const referenceIsHostRisk: RiskRule = ({ references, hosts }) => {
  return references.flatMap((reference) => {
    const host = hosts.find(({ address, levels }) => address === reference.address && levels.length > 0)
    if (host === undefined) return []
    const sentence = `The reference target ${reference.name} points to host ${host.name}: if that host fails, the watchdog will assume that its own network is down.`
    return [createRisk('reference-is-host', sentence, { subjects: [host.name] })]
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
  return proxmox.flatMap((entry) => {
    const nodes = hosts.filter(({ cluster }) => cluster === entry.cluster)
    if (nodes.length < 2) return []
    return nodes
      .filter((host) => canBePowerCycled(host) && entry.endpoints.every((endpoint) => isEndpointOf(endpoint, host)))
      .map(({ name }) =>
        createRisk(
          'never-recovered',
          `${name} is the only API endpoint of cluster ${entry.cluster}. If ${name} hangs, it will not be power-cycled, because the watchdog cannot query another node to confirm the failure (except in a single-node cluster).`,
        ),
      )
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
  const sentence = affectsLastHostOnly
    ? 'If the last running host fails, it will not be power-cycled, because the watchdog has no other target to probe to verify that its own network is working.'
    : `If ${formatTruncatedList(unrecoverableHosts.map(({ name }) => name))} fails, it will never be power-cycled, because the watchdog has no other target to probe to verify that its own network is working.`
  const remedy = 'Add another target that always responds, such as the gateway, under `references`.'
  return [createRisk('never-recovered', sentence, { remedy })]
}
