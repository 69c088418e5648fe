import { listServices } from '../dependencies/queries.ts'
import { formatGuestOnNode, formatList } from '../format.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import type { Service } from '../state/features/dependencies.ts'
import { hasOutsideMonitor } from './notification-findings.ts'
import type { AuditInput } from './types.ts'

/** Finds single points of failure that could prevent users from being notified when a host goes down. */
export function alertingPathFindings(input: AuditInput): readonly Risk[] {
  return [...colocationFindings(input), ...dependencyFindings(input)]
}

/** Returns the guest or node of a monitored cluster that provides a service. */
function findOwner(service: Service | undefined) {
  const { cluster, node, guest } = service?.providers.find((provider) => provider.node !== undefined) ?? {}
  if (node === undefined) return undefined
  return { cluster, node, label: guest ? formatGuestOnNode(guest, node) : `node ${node}` }
}

/** Returns the name of a cluster's node if it has only one. */
function findSingleNode({ clusters }: AuditInput, cluster: string | undefined): string | undefined {
  const nodes = clusters.find((each) => each.cluster === cluster)?.model?.nodes
  return nodes?.length === 1 ? nodes[0]?.name : undefined
}

function colocationFindings(input: AuditInput): Risk[] {
  const { path, dependencies } = input
  const owner = findOwner(listServices(dependencies, 'watchdog')[0])
  if (owner === undefined) return []
  const { cluster, node } = owner
  // A missing heartbeat and a missing hardware timer have findings of their own.
  if (findSingleNode(input, cluster) !== undefined) {
    return [
      createRisk('runs-on-cluster', `The watchdog runs on ${owner.label}.`, {
        cluster,
        node,
        title: 'The watchdog runs on the node that it monitors',
        impact: 'If the node fails, the watchdog is down until the node has booted again.',
        remedy: 'That is the recommended place on a single node.',
      }),
    ]
  }
  const hasExternalMonitor = hasOutsideMonitor(path, dependencies)
  const sentence = `The watchdog runs on ${owner.label}, inside the cluster that it monitors.`
  const remedy = hasExternalMonitor
    ? 'Consider moving it to a small separate machine. Until then, the heartbeat or relay will alert you if the watchdog goes down.'
    : 'Move it to a small separate machine, or at least configure a heartbeat or a second watchdog as a relay.'
  return [
    createRisk('runs-on-cluster', sentence, {
      cluster,
      node,
      ...(hasExternalMonitor ? {} : { severity: 'critical' }),
      remedy,
    }),
  ]
}

/** `place` is what a service should not depend on: `the cluster`, or the name of a single node. */
const REMEDIES = {
  'power-device': (place: string) => `Use an address that does not depend on ${place}.`,
  'name-server': (place: string) => `Add a name server outside ${place}, or use IP addresses instead of names.`,
  gateway: (place: string) => `Configure the watchdog to use a gateway outside ${place}.`,
  channel: (place: string) => `Add a notification channel that does not depend on ${place}.`,
  relay: (place: string) => `Run the other watchdog (the relay) outside ${place}.`,
  heartbeat: () => 'Send heartbeats to an external service.',
}
const DEPENDENCY_NAMES: Readonly<Record<keyof typeof REMEDIES, string>> = {
  'power-device': 'The power device',
  'name-server': 'The name server',
  gateway: 'The default gateway',
  channel: 'The channel',
  relay: 'The other relay',
  heartbeat: 'The heartbeat',
}

function dependencyFindings(input: AuditInput): Risk[] {
  const { path, dependencies: map, clusters } = input
  const singleNode = clusters.length === 1 ? findSingleNode(input, clusters[0]?.cluster) : undefined
  const place = singleNode ?? 'the cluster'
  const hostedDependencies = map.services.flatMap((relied) => {
    const owner = relied.kind in REMEDIES ? findOwner(relied) : undefined
    return owner === undefined ? [] : [{ relied, place: owner }]
  })
  const nameServerCount = listServices(map, 'name-server').length
  const findings = hostedDependencies.flatMap(({ relied, place: owner }): Risk[] => {
    const { name } = relied
    const kind = relied.kind as keyof typeof REMEDIES
    const sentence = `${DEPENDENCY_NAMES[kind]} ${name} depends on ${owner.label}${singleNode ? '' : ` in cluster ${owner.cluster}`}.`
    const remedy = REMEDIES[kind](place)
    const scope = { cluster: owner.cluster, node: owner.node }
    if (kind === 'power-device') return [createRisk('power-device-on-cluster', sentence, { ...scope, remedy })]
    if (kind === 'gateway') return [createRisk('gateway-on-cluster', sentence, { ...scope, remedy })]
    if (kind !== 'name-server') return [createRisk('channel-on-cluster', sentence, { ...scope, remedy })]
    // Lower the severity to `info` if there is also a name server outside the cluster. Name resolution then survives a
    // cluster outage, although it is slower.
    const hasExternalNameServer =
      nameServerCount > hostedDependencies.filter((candidate) => candidate.relied.kind === 'name-server').length
    return [
      createRisk('name-server-on-cluster', sentence, {
        ...scope,
        ...(hasExternalNameServer ? { severity: 'info' as const } : {}),
        remedy,
      }),
    ]
  })
  const hostedChannels = hostedDependencies
    .filter(({ relied }) => relied.kind === 'channel')
    .map(({ relied }) => relied.name)
  if (path.channels.length === 0 || !path.channels.every((name) => hostedChannels.includes(name))) return findings
  const sentence = `Every notification channel (${formatList(path.channels)}) depends on ${singleNode ?? 'the monitored cluster'}.`
  return [...findings, createRisk('all-channels-on-cluster', sentence, { remedy: REMEDIES.channel(place) })]
}
