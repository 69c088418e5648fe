import { isAlert } from '../../alert-catalog/names.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import { getLatestDiskList } from '../../checks/storage/disk-list.ts'
import { HEALTHY_STATES, zfsPoolsReading } from '../../checks/storage/zfs-pools.ts'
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
  if (labels.disk !== undefined) return labels.disk
  const [member, ...others] = listFaultyPoolMembers(site, labels)
  return others.length > 0 ? undefined : member?.disk
}

/** Returns the members of a ZFS pool that have errors or have failed, each with its disk if that is known. */
export function listFaultyPoolMembers(
  site: ProblemContext,
  { cluster, node = '', pool }: Labels,
): readonly { readonly disk?: string; readonly hasFailed: boolean }[] {
  const context = findCheckContext(site, cluster)
  if (context === undefined) return []
  const reading = context.read(zfsPoolsReading, node)
  const pools = reading.state === 'known' ? reading.value : reading.state === 'unknown' ? reading.last?.value : []
  const members = (pools?.find(({ name }) => name === pool)?.details?.members ?? []).filter(
    ({ isDisk, state, errors }) => isDisk && (errors > 0 || !HEALTHY_STATES.has(state)),
  )
  const { disks = [], removed = [] } = getLatestDiskList(context, node) ?? {}
  return members.map((member) => {
    // ZFS names a member by its device, or by a link that ends in its serial number or WWN.
    const path = member.name.replace(/-part\d+$|(?<=\/[sv]d[a-z]+)\d+$|(?<=n\d+)p\d+$/, '')
    const disk = [...disks, ...removed].find(({ name, serial, wwn }) =>
      [`/${name}`, `_${serial}`, `-${wwn}`].some((ending) => path.endsWith(ending)),
    )
    return { disk: disk?.name, hasFailed: !HEALTHY_STATES.has(member.state) }
  })
}

export function listAlertStorages(site: ProblemContext, labels: Labels): readonly string[] {
  return [
    ...(labels.storage === undefined ? [] : [labels.storage]),
    ...listAlertGuests(site, labels).flatMap(({ needs = [] }) => needs),
  ]
}
