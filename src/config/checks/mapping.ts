import { nearest } from '../problems/nearest.ts'
import type { Registries } from '../registry.ts'
import { type Finding, unknownName } from './finding.ts'
import type { Sketch, SketchDevice, SketchHost, SketchRef } from './sketch.ts'

/** Checks the mapping of hosts to outlets. A mistake in it would cut the power of the wrong machine. */
export function mappingFindings(sketch: Sketch, registries: Registries): Finding[] {
  // If several devices share a name, the first one wins. Another check reports the duplicate.
  const devices = new Map(sketch.devices.toReversed().map((device) => [device.name, device]))
  return [
    ...sketch.hosts.flatMap((host) =>
      [...host.power, ...host.fallback].flatMap((ref) => {
        const device = devices.get(ref.device)
        return device === undefined ? [unknownDevice(ref, sketch.devices)] : badRef(ref, host, device, registries)
      }),
    ),
    ...sharedOutlets(sketch),
    ...sketch.hosts.flatMap(fallbackAlone),
  ]
}

function badRef(ref: SketchRef, host: SketchHost, device: SketchDevice, registries: Registries): Finding[] {
  const protectedEntry = device.outlets.find((entry) => entry.outlet === ref.outlet && entry.protected)
  if (protectedEntry !== undefined) {
    const who = host.name ?? 'this host'
    const message = `${who} is mapped to outlet ${ref.outlet} of ${ref.device}, which is protected and never switched automatically; remove \`power\` to only monitor the host`
    return [{ path: [...ref.path, 'outlet'], first: [...protectedEntry.path, 'protected'], message }]
  }
  return addressing(ref, host, device, registries)
}

function unknownDevice(ref: SketchRef, devices: readonly SketchDevice[]): Finding {
  const names = devices.flatMap(({ name }) => name ?? [])
  return { path: [...ref.path, 'device'], ...unknownName('power device', ref.device, names, 'powerDevices') }
}

function addressing(ref: SketchRef, host: SketchHost, device: SketchDevice, { drivers }: Registries): Finding[] {
  const declared: Registries['drivers'][string] | undefined =
    device.driver !== undefined && Object.hasOwn(drivers, device.driver) ? drivers[device.driver] : undefined
  if (declared === undefined) return []
  const { outlet, names, hub } = declared.addressing(device.written)
  if (hub !== undefined && hub.toLowerCase() === host.address?.toLowerCase()) {
    const message = `${ref.device} is reached through ${hub}, which is this host, so nothing could turn it back on once it is off`
    return [{ path: [...ref.path, 'device'], message }]
  }
  const at = [...ref.path, 'outlet']
  if (outlet === 'required' && ref.outlet === '') {
    const example = names?.[0] ?? 0
    const message = `\`outlet\` is required: ${ref.device} has outlets, such as { device: ${ref.device}, outlet: ${example} }`
    return [{ path: ref.path, message }]
  }
  if (outlet === 'none' && ref.outlet !== '') {
    return [{ path: at, message: `${ref.device} is a single switch without outlets; remove \`outlet\`` }]
  }
  if (names === undefined || names.includes(ref.outlet)) return []
  const suggestion = nearest(ref.outlet, names)
  const message = `${ref.device} has no outlet ${ref.outlet}${suggestion === undefined ? ` (known: ${names.slice(0, 10).join(', ')})` : ''}`
  return [{ path: at, message, suggestion }]
}

function sharedOutlets({ hosts }: Sketch): Finding[] {
  const seen = new Map<string, { readonly host: SketchHost; readonly ref: SketchRef }>()
  return hosts.flatMap((host) =>
    [...host.power, ...host.fallback].flatMap((ref) => {
      const key = JSON.stringify([ref.device, ref.outlet])
      const first = seen.get(key)
      if (first === undefined) {
        seen.set(key, { host, ref })
        return []
      }
      const what = ref.outlet === '' ? `the device ${ref.device}` : `outlet ${ref.outlet} of ${ref.device}`
      const message =
        first.host === host
          ? `${what} is given twice for ${host.name ?? 'this host'}`
          : `${what} already feeds ${first.host.name ?? 'another host'}; cutting it would cut both hosts`
      return [{ path: ref.outlet === '' ? ref.path : [...ref.path, 'outlet'], first: first.ref.path, message }]
    }),
  )
}

function fallbackAlone({ power, fallback, path, name }: SketchHost): Finding[] {
  if (fallback.length === 0 || power.length > 0) return []
  return [
    {
      path: [...path, 'fallback'],
      message: `${name ?? 'this host'} has a fallback but no \`power\` to fall back from; rename \`fallback\` to \`power\``,
    },
  ]
}
