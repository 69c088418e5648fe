import { isRecord } from '../../core/json.ts'
import { listOf, type Path } from '../path.ts'

/**
 * The names and cross-references in a configuration. They are taken from the unvalidated data, so that a typo elsewhere
 * in the file does not hide that two hosts share an outlet.
 */
export type Sketch = {
  readonly hosts: readonly SketchHost[]
  readonly devices: readonly SketchDevice[]
  readonly references: readonly Named[]
  readonly channels: readonly Named[]
  readonly receivers: readonly Named[]
  /** The channel names used in receiver chains. `routed` holds the receiver names used in routes. */
  readonly chains: readonly SketchName[]
  readonly routed: readonly SketchName[]
  readonly heartbeats: readonly Named[]
  readonly expectations: readonly Named[]
  readonly outside: readonly Named[]
  /** The clusters under `proxmox`, by their configured names. */
  readonly proxmox: readonly Named[]
  readonly clusters: readonly string[]
}

export type Named = { readonly name: string | undefined; readonly path: Path }
export type SketchName = { readonly name: string; readonly path: Path }
export type SketchHost = Named & {
  readonly address: string | undefined
  readonly power: readonly SketchRef[]
  readonly fallback: readonly SketchRef[]
}
export type SketchRef = { readonly device: string; readonly outlet: string; readonly path: Path }
export type SketchOutlet = { readonly outlet: string; readonly protected: boolean; readonly path: Path }
export type SketchDevice = Named & {
  readonly driver: string | undefined
  readonly outlets: readonly SketchOutlet[]
  readonly written: Readonly<Record<string, unknown>>
}

export function sketch(data: unknown): Sketch {
  const root = isRecord(data) ? data : {}
  return {
    hosts: maps(root.hosts, ['hosts']).map(([host, path]) => ({
      name: text(host.name),
      address: text(host.address),
      path,
      power: refs(host.power, [...path, 'power']),
      fallback: refs(host.fallback, [...path, 'fallback']),
    })),
    devices: maps(root.powerDevices, ['powerDevices']).map(([device, path]) => ({
      name: text(device.name),
      driver: text(device.driver),
      written: device,
      path,
      outlets: maps(device.outlets, [...path, 'outlets']).flatMap(([entry, at]) => {
        const outlet = outletText(entry.outlet)
        return outlet === undefined ? [] : [{ outlet, protected: entry.protected === true, path: at }]
      }),
    })),
    references: named(root.references, ['references']),
    ...alerting(root),
    proxmox: maps(root.proxmox, ['proxmox']).map(([entry, path]) => ({ name: text(entry.cluster) ?? 'default', path })),
    clusters: maps(root.hosts, ['hosts']).map(([host]) => text(host.cluster) ?? 'default'),
  }
}

/** Extracts the names and cross-references from the alerting sections. */
function alerting(root: Record<string, unknown>) {
  const alerts = isRecord(root.alerts) ? root.alerts : {}
  const deadman = isRecord(root.deadman) ? root.deadman : {}
  const receivers = maps(alerts.receivers, ['alerts', 'receivers'])
  return {
    channels: named(root.channels, ['channels']),
    receivers: named(alerts.receivers, ['alerts', 'receivers']),
    chains: receivers.flatMap(([receiver, path]) => names(receiver.chain, [...path, 'chain'])),
    routed: maps(alerts.routes, ['alerts', 'routes']).flatMap(([route, path]) =>
      names(route.receivers, [...path, 'receivers']),
    ),
    heartbeats: named(root.heartbeats, ['heartbeats']),
    expectations: named(deadman.expect, ['deadman', 'expect']),
    outside: named(deadman.probe, ['deadman', 'probe']),
  }
}

function named(value: unknown, base: Path): Named[] {
  return maps(value, base).map(([entry, path]) => ({ name: text(entry.name), path }))
}

/** Collects the names in a list, including those in nested lists. */
function names(value: unknown, base: Path): SketchName[] {
  return listOf(value).flatMap((entry, index): SketchName[] => {
    const path = [...base, index]
    if (Array.isArray(entry)) return names(entry, path)
    const name = text(entry)
    return name === undefined ? [] : [{ name, path }]
  })
}

function refs(value: unknown, base: Path): SketchRef[] {
  return maps(value, base).flatMap(([entry, path]) => {
    const device = text(entry.device)
    const outlet = entry.outlet === undefined ? '' : outletText(entry.outlet)
    return device === undefined || outlet === undefined ? [] : [{ device, outlet, path }]
  })
}

function maps(value: unknown, base: Path): [Record<string, unknown>, Path][] {
  return listOf(value).flatMap((entry, index) => (isRecord(entry) ? [[entry, [...base, index]]] : []))
}

const text = (value: unknown) => (typeof value === 'string' && value !== '' ? value : undefined)

function outletText(value: unknown): string | undefined {
  return typeof value === 'number' ? String(value) : text(value)
}
