import { type ConfigFinding, describeUnknownName } from './finding.ts'
import type { ConfigOutline, NamedEntry, NameReference } from './sketch.ts'

/** Finds names that are defined more than once. */
export function duplicateNames(sketch: ConfigOutline): ConfigFinding[] {
  return [
    ...findDuplicateNames(sketch.hosts, 'host'),
    ...findDuplicateNames(sketch.devices, 'power device'),
    ...findDuplicateNames(sketch.references, 'reference'),
    ...findDuplicateNames(sketch.channels, 'channel'),
    ...findDuplicateNames(sketch.receivers, 'receiver'),
    ...findDuplicateNames(sketch.heartbeats, 'heartbeat'),
    ...findDuplicateNames(sketch.proxmox, 'Proxmox cluster', 'cluster'),
    ...findDuplicateNames(sketch.expectations, 'sender'),
    // Addresses under `deadman.probe` become monitored hosts, so their names must not clash with those of other hosts.
    ...findDuplicateNames([...sketch.hosts, ...sketch.outside], 'host').filter(({ path }) => path[0] === 'deadman'),
    ...referencesNamedLikeHosts(sketch),
    ...sketch.devices.flatMap((device) =>
      findDuplicateKeys(
        device.outlets.map(({ outlet, path }) => ({ key: outlet, path })),
        (outlet) => `outlet ${outlet} of ${device.name ?? 'this device'} is listed twice`,
        'outlet',
      ),
    ),
  ]
}

function findDuplicateNames(entries: readonly NamedEntry[], what: string, field = 'name'): ConfigFinding[] {
  const named = entries.flatMap(({ name, path }) => (name === undefined ? [] : [{ key: name, path }]))
  return findDuplicateKeys(named, (name) => `there are two ${what}s named ${name}`, field)
}

/**
 * Finds reference targets that have the same name as a host. Events and probe results identify both by name, so the
 * names must differ.
 */
function referencesNamedLikeHosts({ hosts, references }: ConfigOutline): ConfigFinding[] {
  return references.flatMap(({ name, path }) => {
    const host = hosts.find((other) => other.name === name)
    if (name === undefined || host === undefined) return []
    const message = `${name} is already the name of a host; give the reference a different name`
    return [{ path: [...path, 'name'], first: [...host.path, 'name'], message }]
  })
}

function findDuplicateKeys(
  entries: readonly { readonly key: string; readonly path: ConfigFinding['path'] }[],
  message: (key: string) => string,
  field: string,
): ConfigFinding[] {
  const seen = new Map<string, ConfigFinding['path']>()
  return entries.flatMap(({ key, path }) => {
    const at = [...path, field]
    const first = seen.get(key)
    if (first !== undefined) return [{ path: at, first, message: message(key) }]
    seen.set(key, at)
    return []
  })
}

/** Finds references to channels and receivers that do not exist. */
export function unknownAlertingNames({ channels, receivers, chains, routed }: ConfigOutline): ConfigFinding[] {
  const channelNames = channels.flatMap(({ name }) => name ?? [])
  const receiverNames = receivers.flatMap(({ name }) => name ?? [])
  return [
    ...findUnknownNames(chains, channelNames, 'channel', 'channels'),
    ...findUnknownNames(routed, receiverNames, 'receiver', 'alerts.receivers'),
  ]
}

function findUnknownNames(
  used: readonly NameReference[],
  known: readonly string[],
  what: string,
  section: string,
): ConfigFinding[] {
  return used
    .filter(({ name }) => !known.includes(name))
    .map(({ name, path }) => ({ path, ...describeUnknownName(what, name, known, section) }))
}

/** Finds Proxmox clusters that no host belongs to. This usually means that the cluster name is misspelled. */
export function clustersWithoutHosts({ proxmox, clusters, hosts }: ConfigOutline): ConfigFinding[] {
  if (hosts.length === 0) return []
  return proxmox.flatMap(({ name, path }): ConfigFinding[] => {
    if (name === undefined || clusters.includes(name)) return []
    const known = [...new Set(clusters)].join(', ')
    const message = `no host is in a cluster named ${name} (known: ${known}); add \`cluster: ${name}\` to its nodes under \`hosts\``
    return [{ path: [...path, 'cluster'], message }]
  })
}
