import { type ConfigFinding, describeUnknownName } from './finding.ts'
import type { ConfigOutline, NamedEntry, NameReference } from './outline.ts'

/** Finds names that are defined more than once. */
export function checkDuplicateNames(outline: ConfigOutline): ConfigFinding[] {
  return [
    ...findDuplicateNames(outline.hosts, 'host'),
    ...findDuplicateNames(outline.devices, 'power device'),
    ...findDuplicateNames(outline.references, 'reference'),
    ...findDuplicateNames(outline.channels, 'channel'),
    ...findDuplicateNames(outline.receivers, 'receiver'),
    ...findDuplicateNames(outline.heartbeats, 'heartbeat'),
    ...findDuplicateNames(outline.proxmox, 'Proxmox cluster', 'cluster'),
    ...findDuplicateNames(outline.expectations, 'sender'),
    // Addresses under `deadman.probe` become monitored hosts, so their names must not clash with those of other hosts.
    ...findDuplicateNames([...outline.hosts, ...outline.deadmanProbes], 'host').filter(
      ({ path }) => path[0] === 'deadman',
    ),
    ...checkReferenceNameClashes(outline),
    ...outline.devices.flatMap((device) =>
      findDuplicateKeys(
        device.outlets.map(({ outlet, path }) => ({ key: outlet, path })),
        (outlet) => `outlet ${outlet} of ${device.name ?? 'this device'} is listed twice`,
        'outlet',
      ),
    ),
  ]
}

function findDuplicateNames(entries: readonly NamedEntry[], kind: string, field = 'name'): ConfigFinding[] {
  const keyedEntries = entries.flatMap(({ name, path }) => (name === undefined ? [] : [{ key: name, path }]))
  return findDuplicateKeys(keyedEntries, (name) => `there are two ${kind}s named ${name}`, field)
}

/**
 * Finds entries of `references` that have the same name as a host. The names must differ, because events and probe
 * results refer to their target by name only.
 */
function checkReferenceNameClashes({ hosts, references }: ConfigOutline): ConfigFinding[] {
  return references.flatMap(({ name, path }) => {
    const host = hosts.find((other) => other.name === name)
    if (name === undefined || host === undefined) return []
    const message = `${name} is already the name of a host; give the reference a different name`
    return [{ path: [...path, 'name'], conflictingPath: [...host.path, 'name'], message }]
  })
}

function findDuplicateKeys(
  entries: readonly { readonly key: string; readonly path: ConfigFinding['path'] }[],
  message: (key: string) => string,
  field: string,
): ConfigFinding[] {
  const seen = new Map<string, ConfigFinding['path']>()
  return entries.flatMap(({ key, path }) => {
    const fieldPath = [...path, field]
    const conflictingPath = seen.get(key)
    if (conflictingPath !== undefined) return [{ path: fieldPath, conflictingPath, message: message(key) }]
    seen.set(key, fieldPath)
    return []
  })
}

/** Finds references to channels and receivers that do not exist. */
export function checkAlertingReferences({
  channels,
  receivers,
  channelReferences,
  receiverReferences,
}: ConfigOutline): ConfigFinding[] {
  const channelNames = channels.flatMap(({ name }) => name ?? [])
  const receiverNames = receivers.flatMap(({ name }) => name ?? [])
  return [
    ...findUnknownNames(channelReferences, channelNames, 'channel', 'channels'),
    ...findUnknownNames(receiverReferences, receiverNames, 'receiver', 'alerts.receivers'),
  ]
}

function findUnknownNames(
  references: readonly NameReference[],
  knownNames: readonly string[],
  kind: string,
  section: string,
): ConfigFinding[] {
  return references
    .filter(({ name }) => !knownNames.includes(name))
    .map(({ name, path }) => ({ path, ...describeUnknownName(kind, name, knownNames, section) }))
}

/** Finds Proxmox clusters that no host belongs to. This usually means that the cluster name is misspelled. */
export function checkClustersHaveHosts({ proxmox, clusters, hosts }: ConfigOutline): ConfigFinding[] {
  if (hosts.length === 0) return []
  return proxmox.flatMap(({ name, path }): ConfigFinding[] => {
    if (name === undefined || clusters.includes(name)) return []
    const knownNames = [...new Set(clusters)].join(', ')
    const message = `no host is in a cluster named ${name} (known: ${knownNames}); add \`cluster: ${name}\` to its nodes under \`hosts\``
    return [{ path: [...path, 'cluster'], message }]
  })
}

/** Finds entries of `applications.guests` that do not name one guest of one cluster, or that name it again. */
export function checkApplicationGuests({ proxmox, applicationGuests }: ConfigOutline): ConfigFinding[] {
  const clusters = proxmox.flatMap(({ name }) => name ?? [])
  const unclear = applicationGuests.flatMap(({ cluster, path }): ConfigFinding[] => {
    if (cluster !== undefined)
      return findUnknownNames([{ name: cluster, path: [...path, 'cluster'] }], clusters, 'cluster', 'proxmox')
    if (clusters.length === 0) return [{ path, message: 'the guest’s cluster must be configured under `proxmox`' }]
    return clusters.length === 1
      ? []
      : [{ path, message: `add the guest’s \`cluster\` (known: ${clusters.join(', ')})` }]
  })
  const keyed = applicationGuests.flatMap(({ vmid, cluster = clusters[0], path }) =>
    typeof vmid === 'number' && cluster !== undefined ? { key: `${vmid} of cluster ${cluster}`, path } : [],
  )
  return [...unclear, ...findDuplicateKeys(keyed, (guest) => `guest ${guest} is listed twice`, 'vmid')]
}
