import { type Finding, unknownName } from './finding.ts'
import type { Named, Sketch, SketchName } from './sketch.ts'

/** Finds names that are defined more than once. */
export function duplicateNames(sketch: Sketch): Finding[] {
  return [
    ...repeated(sketch.hosts, 'host'),
    ...repeated(sketch.devices, 'power device'),
    ...repeated(sketch.references, 'reference'),
    ...repeated(sketch.channels, 'channel'),
    ...repeated(sketch.receivers, 'receiver'),
    ...repeated(sketch.heartbeats, 'heartbeat'),
    ...repeated(sketch.proxmox, 'Proxmox cluster', 'cluster'),
    ...repeated(sketch.expectations, 'sender'),
    // Addresses under `deadman.probe` become monitored hosts, so their names must not clash with those of other hosts.
    ...repeated([...sketch.hosts, ...sketch.outside], 'host').filter(({ path }) => path[0] === 'deadman'),
    ...sharedWithHosts(sketch),
    ...sketch.devices.flatMap((device) =>
      twice(
        device.outlets.map(({ outlet, path }) => ({ key: outlet, path })),
        (outlet) => `outlet ${outlet} of ${device.name ?? 'this device'} is listed twice`,
        'outlet',
      ),
    ),
  ]
}

function repeated(entries: readonly Named[], what: string, field = 'name'): Finding[] {
  const named = entries.flatMap(({ name, path }) => (name === undefined ? [] : [{ key: name, path }]))
  return twice(named, (name) => `there are two ${what}s called ${name}`, field)
}

/** Events and evidence identify both hosts and references by name, so the two must not share one. */
function sharedWithHosts({ hosts, references }: Sketch): Finding[] {
  return references.flatMap(({ name, path }) => {
    const host = hosts.find((other) => other.name === name)
    if (name === undefined || host === undefined) return []
    const message = `${name} is already the name of a host; a reference needs its own`
    return [{ path: [...path, 'name'], first: [...host.path, 'name'], message }]
  })
}

function twice(
  entries: readonly { readonly key: string; readonly path: Finding['path'] }[],
  message: (key: string) => string,
  field: string,
): Finding[] {
  const seen = new Map<string, Finding['path']>()
  return entries.flatMap(({ key, path }) => {
    const at = [...path, field]
    const first = seen.get(key)
    if (first !== undefined) return [{ path: at, first, message: message(key) }]
    seen.set(key, at)
    return []
  })
}

/** Finds references to channels and receivers that do not exist. */
export function unknownAlertingNames({ channels, receivers, chains, routed }: Sketch): Finding[] {
  const channelNames = channels.flatMap(({ name }) => name ?? [])
  const receiverNames = receivers.flatMap(({ name }) => name ?? [])
  return [
    ...unknown(chains, channelNames, 'channel', 'channels'),
    ...unknown(routed, receiverNames, 'receiver', 'alerts.receivers'),
  ]
}

function unknown(used: readonly SketchName[], known: readonly string[], what: string, section: string): Finding[] {
  return used
    .filter(({ name }) => !known.includes(name))
    .map(({ name, path }) => ({ path, ...unknownName(what, name, known, section) }))
}

/** Finds Proxmox clusters that no host belongs to. This usually means that the cluster name is misspelled. */
export function clustersWithoutHosts({ proxmox, clusters, hosts }: Sketch): Finding[] {
  if (hosts.length === 0) return []
  return proxmox.flatMap(({ name, path }): Finding[] => {
    if (name === undefined || clusters.includes(name)) return []
    const known = [...new Set(clusters)].join(', ')
    const message = `no host is in a cluster called ${name} (known: ${known}); add \`cluster: ${name}\` to its nodes under \`hosts\``
    return [{ path: [...path, 'cluster'], message }]
  })
}
