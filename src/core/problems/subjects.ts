import type { Labels } from '../alert-catalog/types.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { OUTLET_PREFIX } from '../power/arbiter.ts'
import { memoized } from '../state/derived.ts'
import { feedsOf } from '../state/initial.ts'
import type { Site } from './types.ts'

// This file finds the hosts, nodes, guests and storages that an alert's labels refer to.

export function modelOf({ clusters }: Site, cluster: string | undefined): ClusterModel | undefined {
  return clusters.find((model) => model.cluster === cluster)
}

export function nodeOfHost({ state }: Site, cluster: string, host: string): string {
  return feedsOf(state).peers[cluster]?.nodeNames?.[host] ?? host
}

function hostOfNode({ state }: Site, cluster: string | undefined, node: string): string {
  const names = feedsOf(state).peers[cluster ?? '']?.nodeNames ?? {}
  return Object.keys(names).find((host) => names[host] === node) ?? node
}

const guestsById = memoized((guests: ClusterModel['guests']) => new Map(guests.map((guest) => [guest.id, guest])))

export function guestOf(site: Site, { cluster, guest }: Labels): GuestModel | undefined {
  const model = modelOf(site, cluster)
  return model === undefined || guest === undefined ? undefined : guestsById(model.guests).get(guest)
}

/**
 * Returns the nodes that an alert refers to: the node in its labels, the node of its guest, or the source and target of
 * its replication job.
 */
export function nodesOf(site: Site, labels: Labels): readonly string[] {
  const node = labels.node ?? guestOf(site, labels)?.node
  if (node !== undefined) return [node]
  const job = modelOf(site, labels.cluster)?.replication.find(({ id }) => id === labels.job)
  return job === undefined ? [] : [job.source, job.target]
}

/** Returns the hosts that an alert refers to. If HA is moving a guest, the result includes the guest's former host. */
export function hostsOf(site: Site, labels: Labels): readonly string[] {
  const { host, device, outlet, cluster } = labels
  if (host !== undefined) return [host]
  if (device !== undefined) return [`${OUTLET_PREFIX}${device}/${outlet}`]
  const former = Object.entries(site.formerGuests ?? {}).flatMap(([id, guests]) =>
    guests.includes(`${cluster}/${labels.guest}`) ? [id.slice('host/'.length)] : [],
  )
  return [...nodesOf(site, labels).map((node) => hostOfNode(site, cluster, node)), ...former]
}

export function storagesOf(site: Site, labels: Labels): readonly string[] {
  return [...(labels.storage === undefined ? [] : [labels.storage]), ...(guestOf(site, labels)?.needs ?? [])]
}
