import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'

/**
 * What a host draws, for display. One level counts, since a fallback meters the same power again; the last reading of a
 * device that is not responding does not.
 */
export function hostWatts({ devicesNow }: State, { levels }: HostPolicy): number | undefined {
  for (const level of levels) {
    if (level.some(({ device }) => devicesNow[device]?.reachable !== true)) continue
    const read = level.map(({ device, outlet }) => devicesNow[device]?.readings[outlet]?.watts ?? Number.NaN)
    const metered = read.filter(Number.isFinite)
    if (metered.length > 0) return metered.reduce((sum, watts) => sum + watts)
  }
  return undefined
}
