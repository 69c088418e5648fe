import { updateHostPower } from '../hosts.ts'
import type { PowerChangeCause, Strip, Ups } from '../machines.ts'
import { resetRelays, restartStrip } from '../strips.ts'
import type { World } from '../types.ts'
import { updateCharge } from './battery.ts'

/** Reports whether a strip has power from its UPS, or from the mains if it has no UPS. */
function isStripPowered(world: World, strip: Strip): boolean {
  return world.upses.find(({ strips }) => strips.includes(strip))?.output ?? world.mainsOn
}

/** Updates which power strips and hosts have power after a change to the mains or to a UPS. */
export function propagatePower(world: World, by: PowerChangeCause): void {
  for (const strip of world.strips) {
    const powered = isStripPowered(world, strip)
    if (powered === strip.powered) continue
    strip.powered = powered
    if (!powered) continue
    restartStrip(world, strip)
    resetRelays(world, strip, strip.powerRestorePolicy, by)
  }
  for (const host of world.hosts) updateHostPower(world, host, by)
}

/** Empties the battery. Everything plugged into the UPS loses power until mains power returns. */
export function depleteBattery(world: World, ups: Ups): void {
  updateCharge(world, ups)
  ups.chargeWattMs = 0
  ups.output = false
  ups.epoch += 1
  propagatePower(world, 'battery')
}
