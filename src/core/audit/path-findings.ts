import { formatList } from '../format.ts'
import { createFinding } from './finding.ts'
import type { AlertingDependency, AlertingPath, AuditedCluster, AuditFinding, AuditInput } from './types.ts'

type AddressOwner = { readonly cluster: string; readonly label: string; readonly node: string }

/** Finds single points of failure that could prevent users from being notified when a host goes down. */
export function alertingPathFindings({ clusters, path }: AuditInput): readonly AuditFinding[] {
  const owners = new Map(clusters.flatMap((cluster) => [...buildAddressOwnerMap(cluster)]))
  return [...colocationFindings(path, owners), ...dependencyFindings(path, owners)]
}

/**
 * Maps each normalized IP address to the guest or node that has it. Guests report their own addresses, and node
 * addresses come from corosync.
 */
function buildAddressOwnerMap({ cluster, model }: AuditedCluster): ReadonlyMap<string, AddressOwner> {
  const guests = (model?.guests ?? []).flatMap(({ addresses, vmid, name, node }) =>
    addresses.map((address): [string, AddressOwner] => [
      normalizeAddress(address),
      { cluster, node, label: `guest ${name} (${vmid}) on ${node}` },
    ]),
  )
  const nodes = (model?.nodes ?? []).flatMap(({ ip, name }): [string, AddressOwner][] =>
    ip === undefined ? [] : [[normalizeAddress(ip), { cluster, node: name, label: `node ${name}` }]],
  )
  return new Map([...guests, ...nodes].filter(([address]) => !/^(?:127\.|::1$)/.test(address)))
}

function normalizeAddress(address: string): string {
  return address.toLowerCase().replace(/[/%].*$/, '')
}

function colocationFindings(path: AlertingPath, owners: ReadonlyMap<string, AddressOwner>): AuditFinding[] {
  const owner = path.ownAddresses
    .map((address) => owners.get(normalizeAddress(address)))
    .find((candidate) => candidate !== undefined)
  if (owner === undefined) return []
  const hasExternalMonitor = path.heartbeats.length > 0 || path.hasRelay
  const sentence = `The watchdog runs on ${owner.label}, inside the cluster that it monitors.`
  const remedy = hasExternalMonitor
    ? 'Consider moving it to a small separate machine. Until then, the heartbeat or relay will alert you if the watchdog goes down.'
    : 'Move it to a small separate machine, or at least configure a heartbeat or a second watchdog as a relay.'
  const { cluster, node } = owner
  return [
    createFinding('runs-on-cluster', sentence, remedy, {
      cluster,
      node,
      ...(hasExternalMonitor ? {} : { severity: 'critical' }),
    }),
  ]
}

const REMEDIES: Readonly<Record<AlertingDependency['kind'], string>> = {
  'power-device': 'Use an address that does not depend on the cluster.',
  'name-server': 'Add a name server outside the cluster, or use IP addresses instead of names.',
  gateway: 'Configure the watchdog to use a gateway outside the cluster.',
  channel: 'Add a notification channel that does not depend on the cluster.',
  relay: 'Run the other watchdog (the relay) outside the cluster.',
  heartbeat: 'Send heartbeats to an external service.',
}
const DEPENDENCY_NAMES: Readonly<Record<AlertingDependency['kind'], string>> = {
  'power-device': 'The power device',
  'name-server': 'The name server',
  gateway: 'The default gateway',
  channel: 'The channel',
  relay: 'The other relay',
  heartbeat: 'The heartbeat',
}

function dependencyFindings(path: AlertingPath, owners: ReadonlyMap<string, AddressOwner>): AuditFinding[] {
  const hostedDependencies = path.relied.flatMap((relied) => {
    const owner = relied.addresses
      .map((address) => owners.get(normalizeAddress(address)))
      .find((candidate) => candidate !== undefined)
    return owner === undefined ? [] : [{ relied, place: owner }]
  })
  const nameServerCount = path.relied.filter(({ kind }) => kind === 'name-server').length
  const findings = hostedDependencies.flatMap(({ relied, place: owner }): AuditFinding[] => {
    const { kind, name } = relied
    const sentence = `${DEPENDENCY_NAMES[kind]} ${name} depends on ${owner.label} in cluster ${owner.cluster}.`
    const scope = { cluster: owner.cluster, node: owner.node }
    if (kind === 'power-device') return [createFinding('power-device-on-cluster', sentence, REMEDIES[kind], scope)]
    if (kind === 'gateway') return [createFinding('gateway-on-cluster', sentence, REMEDIES[kind], scope)]
    if (kind !== 'name-server') return [createFinding('channel-on-cluster', sentence, REMEDIES[kind], scope)]
    // Lower the severity to `info` if there is also a name server outside the cluster. Name resolution then survives a
    // cluster outage, although it is slower.
    const hasExternalNameServer =
      nameServerCount > hostedDependencies.filter((candidate) => candidate.relied.kind === 'name-server').length
    return [
      createFinding('name-server-on-cluster', sentence, REMEDIES[kind], {
        ...scope,
        ...(hasExternalNameServer ? { severity: 'info' as const } : {}),
      }),
    ]
  })
  const hostedChannels = hostedDependencies
    .filter(({ relied }) => relied.kind === 'channel')
    .map(({ relied }) => relied.name)
  if (path.channels.length === 0 || !path.channels.every((name) => hostedChannels.includes(name))) return findings
  const sentence = `Every notification channel (${formatList(path.channels)}) depends on the monitored cluster.`
  return [...findings, createFinding('all-channels-on-cluster', sentence, REMEDIES.channel)]
}
