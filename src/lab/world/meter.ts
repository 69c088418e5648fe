import type { Host, Outlet } from './machines.ts'
import type { World } from './types.ts'
import { findHostUps, findStripUps, updateUpsLoad } from './ups/battery.ts'

/** Updates the power and energy readings of the host's outlets. Call this after any change to the host. */
export function updateHostMeters(world: World, host: Host): void {
  for (const outlet of host.supplies) updateOutletMeter(world, outlet)
  if (host.supplies.length === 0) updateUpsLoad(world, findHostUps(world, host), hostWatts)
}

export function updateOutletMeter(world: World, outlet: Outlet): void {
  outlet.measuredWatts = readMeter(world, outlet)
  outlet.energyWattMs += outlet.watts * (world.nowMs - outlet.meteredAtMs)
  outlet.meteredAtMs = world.nowMs
  outlet.watts = 0
  if (outlet.on && outlet.strip.powered) {
    for (const host of outlet.hosts) outlet.watts += hostWatts(host) / countPoweredSupplies(host)
  }
  updateUpsLoad(world, findStripUps(world, outlet.strip), hostWatts)
}

/** Returns the power that an outlet's meter shows, which is the draw at the time of its last measurement. */
export function readMeter({ nowMs }: World, outlet: Outlet): number {
  const { meterIntervalMs } = outlet.strip
  if (meterIntervalMs === undefined) return outlet.watts
  const measuredAtMs = nowMs - (nowMs % meterIntervalMs)
  return outlet.meteredAtMs <= measuredAtMs ? outlet.watts : outlet.measuredWatts
}

/** Returns the host's total power draw across all of its supplies. */
export function hostWatts(host: Host): number {
  switch (host.state) {
    case 'off':
      return 0
    case 'standby':
      return host.watts.standby
    case 'booting':
      return host.watts.booting
    case 'hung':
      return host.watts.hung
    default:
      return host.watts.idle + host.loadWatts
  }
}

function countPoweredSupplies(host: Host): number {
  let count = 0
  for (const outlet of host.supplies) if (outlet.on && outlet.strip.powered) count += 1
  return Math.max(1, count)
}
