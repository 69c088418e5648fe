import { isRecord } from '../../core/json.ts'
import { arrayOrEmpty, type Path } from '../path.ts'

/**
 * The names and cross-references in a configuration. They are extracted before schema validation, so that conflicts can
 * be reported even if the file has other errors. An example of a conflict is two hosts on one outlet.
 */
export type ConfigOutline = {
  readonly hosts: readonly HostOutline[]
  readonly devices: readonly DeviceOutline[]
  readonly references: readonly NamedEntry[]
  readonly channels: readonly NamedEntry[]
  readonly receivers: readonly NamedEntry[]
  /** The channel names that receivers refer to. */
  readonly channelReferences: readonly NameReference[]
  /** The receiver names that routes refer to. */
  readonly receiverReferences: readonly NameReference[]
  readonly heartbeats: readonly NamedEntry[]
  readonly expectations: readonly NamedEntry[]
  readonly deadmanProbes: readonly NamedEntry[]
  /** The clusters under `proxmox`, by their configured names. */
  readonly proxmox: readonly NamedEntry[]
  readonly clusters: readonly string[]
  readonly applicationGuests: readonly { readonly vmid: unknown; readonly cluster?: string; readonly path: Path }[]
}

export type NamedEntry = { readonly name: string | undefined; readonly path: Path }
export type NameReference = { readonly name: string; readonly path: Path }
export type HostOutline = NamedEntry & {
  readonly address: string | undefined
  readonly power: readonly OutletReference[]
  readonly fallback: readonly OutletReference[]
}
export type OutletReference = { readonly device: string; readonly outlet: string; readonly path: Path }
export type OutletOutline = { readonly outlet: string; readonly protected: boolean; readonly path: Path }
export type DeviceOutline = NamedEntry & {
  readonly driver: string | undefined
  readonly outlets: readonly OutletOutline[]
  readonly rawSettings: Readonly<Record<string, unknown>>
}

export function buildConfigOutline(data: unknown): ConfigOutline {
  const root = isRecord(data) ? data : {}
  return {
    hosts: objectEntriesWithPaths(root.hosts, ['hosts']).map(([host, path]) => ({
      name: nonEmptyString(host.name),
      address: nonEmptyString(host.address),
      path,
      power: collectOutletReferences(host.power, [...path, 'power']),
      fallback: collectOutletReferences(host.fallback, [...path, 'fallback']),
    })),
    devices: objectEntriesWithPaths(root.powerDevices, ['powerDevices']).map(([device, path]) => ({
      name: nonEmptyString(device.name),
      driver: nonEmptyString(device.driver),
      rawSettings: device,
      path,
      outlets: objectEntriesWithPaths(device.outlets, [...path, 'outlets']).flatMap(([entry, outletPath]) => {
        const outlet = outletAsString(entry.outlet)
        return outlet === undefined ? [] : [{ outlet, protected: entry.protected === true, path: outletPath }]
      }),
    })),
    references: collectNamedEntries(root.references, ['references']),
    ...buildAlertingOutline(root),
    proxmox: objectEntriesWithPaths(root.proxmox, ['proxmox']).map(([entry, path]) => ({
      name: nonEmptyString(entry.cluster) ?? 'default',
      path,
    })),
    applicationGuests: objectEntriesWithPaths(isRecord(root.applications) && root.applications.guests, [
      'applications',
      'guests',
    ]).map(([{ vmid, cluster }, path]) => ({ vmid, cluster: nonEmptyString(cluster), path })),
    clusters: objectEntriesWithPaths(root.hosts, ['hosts']).map(([host]) => nonEmptyString(host.cluster) ?? 'default'),
  }
}

/** Extracts the names and cross-references from the alerting sections. */
function buildAlertingOutline(root: Record<string, unknown>) {
  const alerts = isRecord(root.alerts) ? root.alerts : {}
  const deadman = isRecord(root.deadman) ? root.deadman : {}
  const receivers = objectEntriesWithPaths(alerts.receivers, ['alerts', 'receivers'])
  return {
    channels: collectNamedEntries(root.channels, ['channels']),
    receivers: collectNamedEntries(alerts.receivers, ['alerts', 'receivers']),
    channelReferences: receivers.flatMap(([receiver, path]) =>
      collectNameReferences(receiver.chain, [...path, 'chain']),
    ),
    receiverReferences: objectEntriesWithPaths(alerts.routes, ['alerts', 'routes']).flatMap(([route, path]) =>
      collectNameReferences(route.receivers, [...path, 'receivers']),
    ),
    heartbeats: collectNamedEntries(root.heartbeats, ['heartbeats']),
    expectations: collectNamedEntries(deadman.expect, ['deadman', 'expect']),
    deadmanProbes: collectNamedEntries(deadman.probe, ['deadman', 'probe']),
  }
}

function collectNamedEntries(value: unknown, base: Path): NamedEntry[] {
  return objectEntriesWithPaths(value, base).map(([entry, path]) => ({ name: nonEmptyString(entry.name), path }))
}

/** Collects the names in a list, including those in nested lists. */
function collectNameReferences(value: unknown, base: Path): NameReference[] {
  return arrayOrEmpty(value).flatMap((entry, index): NameReference[] => {
    const path = [...base, index]
    if (Array.isArray(entry)) return collectNameReferences(entry, path)
    const name = nonEmptyString(entry)
    return name === undefined ? [] : [{ name, path }]
  })
}

function collectOutletReferences(value: unknown, base: Path): OutletReference[] {
  return objectEntriesWithPaths(value, base).flatMap(([entry, path]) => {
    const device = nonEmptyString(entry.device)
    const outlet = entry.outlet === undefined ? '' : outletAsString(entry.outlet)
    return device === undefined || outlet === undefined ? [] : [{ device, outlet, path }]
  })
}

function objectEntriesWithPaths(value: unknown, base: Path): [Record<string, unknown>, Path][] {
  return arrayOrEmpty(value).flatMap((entry, index) => (isRecord(entry) ? [[entry, [...base, index]]] : []))
}

const nonEmptyString = (value: unknown) => (typeof value === 'string' && value !== '' ? value : undefined)

function outletAsString(value: unknown): string | undefined {
  return typeof value === 'number' ? String(value) : nonEmptyString(value)
}
