import type { Policy } from '../core/state/policy.ts'
import { getPolicyIndex, listHostOutlets } from '../core/state/policy-index.ts'
import type { OutletReading, PowerDevice } from '../ports/power-device.ts'

/** Returns the outlets of a device that supply power to monitored hosts. */
export function listHostOutletNames(policy: Policy, device: string): string[] {
  const hosts = getPolicyIndex(policy).hostsOnDevice(device)
  return hosts.flatMap((host) => listHostOutlets(host).flatMap((ref) => (ref.device === device ? [ref.outlet] : [])))
}

/**
 * Fills in the gaps in a device's outlet list. Fence agents and custom commands may omit an outlet or its state. If the
 * outlet is in `requiredOutlets`, it is read individually. If that read fails, its state is reported as unknown.
 */
export async function fillMissingOutletReadings(
  device: PowerDevice,
  listedReadings: readonly OutletReading[],
  requiredOutlets: readonly string[],
  signal: AbortSignal,
): Promise<readonly OutletReading[]> {
  if (device.listsAllOutlets === true || requiredOutlets.length === 0) return listedReadings
  const readings = new Map(listedReadings.map((reading) => [reading.outlet, reading]))
  for (const outlet of new Set(requiredOutlets)) {
    const existing = readings.get(outlet) ?? { outlet, state: 'unknown' }
    if (existing.state !== 'unknown') continue
    const read = await device.read(outlet, signal)
    readings.set(outlet, read.ok ? { ...existing, ...read.value } : existing)
  }
  return [...readings.values()]
}
