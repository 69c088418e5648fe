import { list } from '../phrase.ts'
import { finding } from './finding.ts'
import type { AlertingDependency, AlertingPath, AuditedCluster, AuditFinding, AuditInput } from './types.ts'

type AddressOwner = { readonly cluster: string; readonly words: string; readonly node: string }

/** Finds single points of failure that could prevent a person from being notified when a host goes down. */
export function alertingPathFindings({ clusters, path }: AuditInput): readonly AuditFinding[] {
  const places = new Map(clusters.flatMap((each) => [...addressOwnersOf(each)]))
  return [...runsOnClusterFindings(path, places), ...dependencyFindings(path, places)]
}

/**
 * Maps each normalized address to its guest or node. Guests report their addresses, and those of nodes come from
 * corosync.
 */
function addressOwnersOf({ cluster, model }: AuditedCluster): ReadonlyMap<string, AddressOwner> {
  const guests = (model?.guests ?? []).flatMap(({ addresses, vmid, name, node }) =>
    addresses.map((address): [string, AddressOwner] => [
      normalizeAddress(address),
      { cluster, node, words: `guest ${name} (${vmid}) on ${node}` },
    ]),
  )
  const nodes = (model?.nodes ?? []).flatMap(({ ip, name }): [string, AddressOwner][] =>
    ip === undefined ? [] : [[normalizeAddress(ip), { cluster, node: name, words: `node ${name}` }]],
  )
  return new Map([...guests, ...nodes].filter(([address]) => !/^(?:127\.|::1$)/.test(address)))
}

function normalizeAddress(address: string): string {
  return address.toLowerCase().replace(/[/%].*$/, '')
}

function runsOnClusterFindings(path: AlertingPath, places: ReadonlyMap<string, AddressOwner>): AuditFinding[] {
  const place = path.ownAddresses
    .map((address) => places.get(normalizeAddress(address)))
    .find((each) => each !== undefined)
  if (place === undefined) return []
  const noticed = path.heartbeats.length > 0 || path.relay
  const sentence = `The watchdog runs on ${place.words}, inside the cluster that it monitors.`
  const remedy = noticed
    ? 'Consider moving it to a small separate machine. Until then, its heartbeat or relay will alert you if it fails.'
    : 'Move it to a small separate machine, or at least configure a heartbeat or a second watchdog as a relay.'
  const { cluster, node } = place
  return [finding('runs-on-cluster', sentence, remedy, { cluster, node, ...(noticed ? {} : { severity: 'critical' }) })]
}

const REMEDIES: Readonly<Record<AlertingDependency['what'], string>> = {
  'power-device': 'Use an address that does not depend on the cluster.',
  'name-server': 'Add a name server outside the cluster, or use IP addresses instead of names.',
  gateway: 'Configure the watchdog to use a gateway outside the cluster.',
  channel: 'Add a notification channel that does not depend on the cluster.',
  relay: 'Move the other relay off the cluster.',
  heartbeat: 'Send heartbeats to an external service.',
}
const DEPENDENCY_NAMES: Readonly<Record<AlertingDependency['what'], string>> = {
  'power-device': 'The power device',
  'name-server': 'The name server',
  gateway: 'The default gateway',
  channel: 'The channel',
  relay: 'The other relay',
  heartbeat: 'The heartbeat',
}

function dependencyFindings(path: AlertingPath, places: ReadonlyMap<string, AddressOwner>): AuditFinding[] {
  const there = path.relied.flatMap((relied) => {
    const place = relied.addresses
      .map((address) => places.get(normalizeAddress(address)))
      .find((each) => each !== undefined)
    return place === undefined ? [] : [{ relied, place }]
  })
  const servers = path.relied.filter(({ what }) => what === 'name-server').length
  const findings = there.flatMap(({ relied, place }): AuditFinding[] => {
    const { what, name } = relied
    const sentence = `${DEPENDENCY_NAMES[what]} ${name} depends on ${place.words} in cluster ${place.cluster}.`
    const about = { cluster: place.cluster, node: place.node }
    if (what === 'power-device') return [finding('power-device-on-cluster', sentence, REMEDIES[what], about)]
    if (what === 'gateway') return [finding('gateway-on-cluster', sentence, REMEDIES[what], about)]
    if (what !== 'name-server') return [finding('channel-on-cluster', sentence, REMEDIES[what], about)]
    // With another name server outside the cluster, names still resolve, only more slowly.
    const others = servers > there.filter((each) => each.relied.what === 'name-server').length
    return [
      finding('name-server-on-cluster', sentence, REMEDIES[what], {
        ...about,
        ...(others ? { severity: 'info' as const } : {}),
      }),
    ]
  })
  const lost = there.filter(({ relied }) => relied.what === 'channel').map(({ relied }) => relied.name)
  if (path.channels.length === 0 || !path.channels.every((name) => lost.includes(name))) return findings
  const sentence = `Every notification channel (${list(path.channels)}) depends on the monitored cluster.`
  return [...findings, finding('all-channels-on-cluster', sentence, REMEDIES.channel)]
}
