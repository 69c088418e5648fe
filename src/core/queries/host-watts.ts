import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'

/**
 * Returns a host's power draw for display. It is read from the primary outlets, or from fallback outlets if the primary
 * ones are unreachable or unmetered. Primary and fallback readings are not added up, because they measure the same
 * load.
 */
export function hostWatts({ liveDevices }: State, { levels }: HostPolicy): number | undefined {
  for (const level of levels) {
    if (level.some(({ device }) => liveDevices[device]?.reachable !== true)) continue
    const readings = level.map(({ device, outlet }) => liveDevices[device]?.readings[outlet]?.watts ?? Number.NaN)
    const metered = readings.filter(Number.isFinite)
    if (metered.length > 0) return metered.reduce((sum, watts) => sum + watts)
  }
  return undefined
}
