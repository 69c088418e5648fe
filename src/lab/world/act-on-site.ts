import { actionSucceeded, type LabActionResult, type SiteAction } from './actions.ts'
import type { World } from './types.ts'
import { hasMainsPower, scheduleBatteryEmpty, updateCharge } from './ups/battery.ts'
import { propagatePower } from './ups/supply.ts'

export function actOnSite(world: World, action: SiteAction): LabActionResult {
  switch (action.kind) {
    case 'gateway-down':
    case 'gateway-up':
      world.gatewayUp = action.kind === 'gateway-up'
      return actionSucceeded(`the gateway is ${world.gatewayUp ? 'up' : 'down'}`)
    case 'isolate-watcher':
    case 'rejoin-watcher':
      world.isWatchdogIsolated = action.kind === 'isolate-watcher'
      return actionSucceeded(
        world.isWatchdogIsolated ? 'the watchdog is cut off from the network' : 'the watchdog is back on the network',
      )
    case 'mains-off':
    case 'mains-on':
      return setMainsPower(world, action.kind === 'mains-on')
  }
}

function setMainsPower(world: World, on: boolean): LabActionResult {
  // Update the battery charge before switching the mains, because switching changes the charge or discharge rate.
  for (const ups of world.upses) updateCharge(world, ups)
  world.mainsOn = on
  for (const ups of world.upses) {
    if (hasMainsPower(world, ups)) ups.output = true
    scheduleBatteryEmpty(world, ups)
  }
  propagatePower(world, 'mains')
  return actionSucceeded(`the mains are ${on ? 'on' : 'off'}`)
}
