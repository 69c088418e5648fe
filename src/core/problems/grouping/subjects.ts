import { isAlert } from '../../alert-catalog/names.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import { type FaultyMember, findOnlyDisk, listFaultyMembers, zfsPoolsReading } from '../../checks/storage/zfs-pools.ts'
import { getDependencies } from '../../dependencies/queries.ts'
import { OUTLET_PREFIX } from '../../power/arbiter.ts'
import type { Provider } from '../../state/features/dependencies.ts'
import { nodeToHostName } from '../../state/node-hosts.ts'
import { findAlertGuest, findCheckContext, findClusterModel, listAlertGuests } from '../down/site.ts'
import { findCorrelationRule } from './correlation-rules.ts'
import type { ProblemContext } from './types.ts'

// This file finds the hosts, nodes, storages and disks that an alert's labels refer to.

/**
 * Returns the nodes that an alert refers to. These can be a node named in the labels, the node that runs a guest, or
 * the source and target of a replication job.
 */
export function listAlertNodes(site: ProblemContext, labels: Labels): readonly string[] {
  const node = labels.node ?? findAlertGuest(site, labels)?.node
  if (node !== undefined) return [node]
  const job = findClusterModel(site, labels.cluster)?.replication.find(({ id }) => id === labels.job)
  return job === undefined ? [] : [job.source, job.target]
}

/** Returns the hosts that an alert refers to. If HA is moving a guest, the result includes the guest's former host. */
export function listAlertHosts(site: ProblemContext, labels: Labels): readonly string[] {
  const { host, device, outlet, cluster } = labels
  if (host !== undefined) return [host]
  if (device !== undefined) {
    const powered = site.state.policy.hosts.filter(({ levels }) =>
      levels.flat().some((each) => each.device === device && each.outlet === outlet),
    )
    return [`${OUTLET_PREFIX}${device}/${outlet}`, ...powered.map(({ name }) => name)]
  }
  const formerHosts = Object.entries(site.previousGuestsByCause ?? {}).flatMap(([id, guests]) =>
    id.startsWith('host/') && guests.includes(`${cluster}/${labels.guest}`) ? [id.slice('host/'.length)] : [],
  )
  return [...listAlertNodes(site, labels).map((node) => nodeToHostName(site.state, cluster, node)), ...formerHosts]
}

/** Returns the hosts and guests that run the service whose failure an alert reports. */
export function listProviders(
  { state }: ProblemContext,
  { alertname, cluster, device, ups, storage, server }: Labels,
): readonly Provider[] {
  // A name server that responds but resolves nothing has lost its way out.
  const isForwarding = isAlert(alertname, 'WatchdogDnsFailing') && server === undefined
  const kind = isForwarding ? 'gateway' : findCorrelationRule(alertname)?.service
  return getDependencies(state)
    .services.filter((service) => service.kind === kind && service.name === (device ?? ups ?? storage ?? service.name))
    .flatMap((service) => ((service.cluster ?? cluster) === cluster ? service.providers : []))
}

/** Returns the disk that an alert is about. For a ZFS pool, that is the only member with a fault, if it is known. */
export function findAlertDisk(site: ProblemContext, labels: Labels): string | undefined {
  return labels.disk ?? findOnlyDisk(listFaultyPoolMembers(site, labels))
}

/** The alert about a pool stays in the problem in which it began, even if a further disk fails. */
export function findFirstDisk(site: ProblemContext, labels: Labels): string | undefined {
  const { alertname, cluster, node, pool } = labels
  const { firstDisk } = site.state.alerts[`${alertname}/${cluster}/${node}/${pool}`]?.raised?.facts ?? {}
  return firstDisk ?? findAlertDisk(site, labels)
}

export function listFaultyPoolMembers(
  site: ProblemContext,
  { cluster, node = '', pool }: Labels,
): readonly FaultyMember[] {
  const context = findCheckContext(site, cluster)
  if (context === undefined) return []
  const reading = context.read(zfsPoolsReading, node)
  const pools = reading.state === 'known' ? reading.value : reading.state === 'unknown' ? reading.last?.value : []
  const found = pools?.find(({ name }) => name === pool)
  return found === undefined ? [] : listFaultyMembers(found, node, context)
}

export function listAlertStorages(site: ProblemContext, labels: Labels): readonly string[] {
  return [
    ...(labels.storage === undefined ? [] : [labels.storage]),
    ...listAlertGuests(site, labels).flatMap(({ needs = [] }) => needs),
  ]
}
