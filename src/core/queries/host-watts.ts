import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'

/**
 * Returns a host's power draw for display. It uses the first reachable set of outlets that has a meter, because a
 * fallback device measures the same power.
 */
export function hostWatts({ devicesNow }: State, { levels }: HostPolicy): number | undefined {
  for (const level of levels) {
    if (level.some(({ device }) => devicesNow[device]?.reachable !== true)) continue
    const readings = level.map(({ device, outlet }) => devicesNow[device]?.readings[outlet]?.watts ?? Number.NaN)
    const metered = readings.filter(Number.isFinite)
    if (metered.length > 0) return metered.reduce((sum, watts) => sum + watts)
  }
  return undefined
}
