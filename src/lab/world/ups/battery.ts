import type { Host, Strip, Ups } from '../machines.ts'
import { enqueue } from '../queue.ts'
import type { World } from '../types.ts'

/** Reports whether the UPS currently has mains power. */
export function hasMainsPower(world: World, ups: Ups): boolean {
  return world.mainsOn && ups.inputOn
}

/**
 * Returns the current battery charge. The battery charges while there is mains power, and otherwise drains with the
 * load.
 */
export function chargeOf(world: World, ups: Ups): number {
  const passedMs = world.nowMs - ups.meteredAtMs
  if (hasMainsPower(world, ups)) return Math.min(ups.capacityWattMs, ups.chargeWattMs + ups.chargingWatts * passedMs)
  return ups.output ? Math.max(0, ups.chargeWattMs - ups.loadWatts * passedMs) : ups.chargeWattMs
}

/** Updates the stored charge. Call this before changing anything that affects the rate of charge or discharge. */
export function updateCharge(world: World, ups: Ups): void {
  ups.chargeWattMs = chargeOf(world, ups)
  ups.meteredAtMs = world.nowMs
}

export function upsOfStrip(world: World, strip: Strip): Ups | undefined {
  return world.upses.find(({ strips }) => strips.includes(strip))
}

/** Returns the UPS that the host is plugged into directly, if there is one. */
export function upsOfHost(world: World, { name }: Host): Ups | undefined {
  return world.upses.find(({ hosts }) => hosts.includes(name))
}

/** Recomputes the load of a UPS. `wattsOf` is a parameter to avoid a circular import with the meter. */
export function updateUpsLoad(world: World, ups: Ups | undefined, wattsOf: (host: Host) => number): void {
  if (ups === undefined) return
  const byStrips = ups.strips.flatMap(({ outlets }) => outlets).reduce((sum, { watts }) => sum + watts, 0)
  const direct = world.hosts.filter((host) => host.supplies.length === 0 && ups.hosts.includes(host.name))
  const loadWatts = direct.reduce((sum, host) => sum + wattsOf(host), ups.baseWatts + byStrips)
  if (loadWatts === ups.loadWatts) return
  updateCharge(world, ups)
  ups.loadWatts = loadWatts
  scheduleBatteryEmpty(world, ups)
}

/** Schedules the event for when the battery will be empty at the current load. */
export function scheduleBatteryEmpty(world: World, ups: Ups): void {
  ups.epoch += 1
  if (hasMainsPower(world, ups) || !ups.output) return
  const leftMs = Math.ceil(chargeOf(world, ups) / ups.loadWatts)
  enqueue(world, world.nowMs + leftMs, { kind: 'battery-empty', ups, epoch: ups.epoch })
}
