import { closestMatch } from '../problems/closest-match.ts'
import type { Registries } from '../registry.ts'
import { type ConfigFinding, describeUnknownName } from './finding.ts'
import type { ConfigOutline, DeviceOutline, HostOutline, OutletReference } from './outline.ts'

/** Checks the mapping of hosts to outlets. A mistake in it would cut the power of the wrong machine. */
export function checkOutletMapping(outline: ConfigOutline, registries: Registries): ConfigFinding[] {
  // If several devices share a name, use the first one. `checkDuplicateNames` reports the duplicate.
  const devices = new Map(outline.devices.toReversed().map((device) => [device.name, device]))
  return [
    ...outline.hosts.flatMap((host) =>
      [...host.power, ...host.fallback].flatMap((ref) => {
        const device = devices.get(ref.device)
        return device === undefined
          ? [unknownDeviceFinding(ref, outline.devices)]
          : checkOutletRef(ref, host, device, registries)
      }),
    ),
    ...findSharedOutlets(outline),
    ...outline.hosts.flatMap(checkFallbackHasPrimary),
  ]
}

function checkOutletRef(
  ref: OutletReference,
  host: HostOutline,
  device: DeviceOutline,
  registries: Registries,
): ConfigFinding[] {
  const protectedEntry = device.outlets.find((entry) => entry.outlet === ref.outlet && entry.protected)
  if (protectedEntry !== undefined) {
    const hostLabel = host.name ?? 'this host'
    const message = `${hostLabel} is mapped to outlet ${ref.outlet} of ${ref.device}, which is protected and never switched automatically; remove \`power\` if the host should only be monitored`
    return [{ path: [...ref.path, 'outlet'], conflictingPath: [...protectedEntry.path, 'protected'], message }]
  }
  return checkOutletAddressing(ref, host, device, registries)
}

function unknownDeviceFinding(ref: OutletReference, devices: readonly DeviceOutline[]): ConfigFinding {
  const names = devices.flatMap(({ name }) => name ?? [])
  return { path: [...ref.path, 'device'], ...describeUnknownName('power device', ref.device, names, 'powerDevices') }
}

function checkOutletAddressing(
  ref: OutletReference,
  host: HostOutline,
  device: DeviceOutline,
  { drivers }: Registries,
): ConfigFinding[] {
  const declaration: Registries['drivers'][string] | undefined =
    device.driver !== undefined && Object.hasOwn(drivers, device.driver) ? drivers[device.driver] : undefined
  if (declaration === undefined) return []
  const { outlet, names, hub } = declaration.getAddressing(device.rawSettings)
  if (hub !== undefined && hub.toLowerCase() === host.address?.toLowerCase()) {
    const message = `${ref.device} is controlled through this host (${hub}), so it would be impossible to turn the host back on after a power-off`
    return [{ path: [...ref.path, 'device'], message }]
  }
  const outletPath = [...ref.path, 'outlet']
  if (outlet === 'required' && ref.outlet === '') {
    const example = names?.[0] ?? 0
    const message = `\`outlet\` is required for ${ref.device}; for example, write { device: ${ref.device}, outlet: ${example} }`
    return [{ path: ref.path, message }]
  }
  if (outlet === 'none' && ref.outlet !== '') {
    return [{ path: outletPath, message: `${ref.device} has no individual outlets; remove \`outlet\`` }]
  }
  if (names === undefined || names.includes(ref.outlet)) return []
  const suggestion = closestMatch(ref.outlet, names)
  const message = `${ref.device} has no outlet ${ref.outlet}${suggestion === undefined ? ` (known: ${names.slice(0, 10).join(', ')})` : ''}`
  return [{ path: outletPath, message, suggestion }]
}

function findSharedOutlets({ hosts }: ConfigOutline): ConfigFinding[] {
  const seen = new Map<string, { readonly host: HostOutline; readonly ref: OutletReference }>()
  return hosts.flatMap((host) =>
    [...host.power, ...host.fallback].flatMap((ref) => {
      const key = JSON.stringify([ref.device, ref.outlet])
      const first = seen.get(key)
      if (first === undefined) {
        seen.set(key, { host, ref })
        return []
      }
      const outletLabel = ref.outlet === '' ? `the device ${ref.device}` : `outlet ${ref.outlet} of ${ref.device}`
      const message =
        first.host === host
          ? `${outletLabel} is listed twice for ${host.name ?? 'this host'}`
          : `${outletLabel} already powers ${first.host.name ?? 'another host'}; turning it off would power off both hosts`
      return [
        { path: ref.outlet === '' ? ref.path : [...ref.path, 'outlet'], conflictingPath: first.ref.path, message },
      ]
    }),
  )
}

function checkFallbackHasPrimary({ power, fallback, path, name }: HostOutline): ConfigFinding[] {
  if (fallback.length === 0 || power.length > 0) return []
  return [
    {
      path: [...path, 'fallback'],
      message: `${name ?? 'this host'} has a fallback but no primary power device; rename \`fallback\` to \`power\``,
    },
  ]
}
