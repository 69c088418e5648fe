import type { Policy } from '../core/state/policy.ts'
import { allOutlets, policyIndex } from '../core/state/policy-index.ts'
import type { OutletReading, PowerDevice } from '../ports/power-device.ts'

/** Returns the outlets of a device that supply power to monitored hosts. */
export function outletsPoweringHosts(policy: Policy, device: string): string[] {
  const hosts = policyIndex(policy).hostsOfDevice(device)
  return hosts.flatMap((host) => allOutlets(host).flatMap((ref) => (ref.device === device ? [ref.outlet] : [])))
}

/**
 * Completes a device's list of outlets. Fence agents and custom commands may omit an outlet or list it without its
 * state. Each such outlet in `wanted` is read separately, and its state is reported as unknown if that read fails.
 */
export async function withUnlistedOutlets(
  device: PowerDevice,
  listed: readonly OutletReading[],
  wanted: readonly string[],
  signal: AbortSignal,
): Promise<readonly OutletReading[]> {
  if (device.listsAll === true || wanted.length === 0) return listed
  const readings = new Map(listed.map((reading) => [reading.outlet, reading]))
  for (const outlet of new Set(wanted)) {
    const known = readings.get(outlet) ?? { outlet, state: 'unknown' }
    if (known.state !== 'unknown') continue
    const read = await device.read(outlet, signal)
    readings.set(outlet, read.ok ? { ...known, ...read.value } : known)
  }
  return [...readings.values()]
}
