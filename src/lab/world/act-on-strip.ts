import { actionRefused, actionSucceeded, type LabActionResult, type StripAction } from './actions.ts'
import type { Strip } from './machines.ts'
import { clearTimers, resetRelays, restartStrip, setRelay } from './strips.ts'
import type { World } from './types.ts'

export function actOnStrip(world: World, strip: Strip, action: StripAction): LabActionResult {
  switch (action.kind) {
    case 'person-switches':
    case 'rename-outlet':
      return actOnOutlet(world, strip, action)
    case 'strip-offline':
      strip.online = false
      return actionSucceeded(`${strip.name} is off the network; its outlets stay as they are`)
    case 'strip-online':
      strip.online = true
      return actionSucceeded(`${strip.name} is on the network`)
    case 'strip-reboot':
      if (!strip.powered) return actionRefused('not-possible-now', `${strip.name} has no power`)
      restartStrip(world, strip)
      resetRelays(world, strip, action.outlets, 'strip-reboot')
      return actionSucceeded(
        `${strip.name} restarts${action.outlets === 'last' ? '' : ` with its outlets ${action.outlets}`}`,
      )
    case 'set-timers':
      strip.hasTimers = action.supported
      if (!action.supported) for (const outlet of strip.outlets) clearTimers(outlet)
      return actionSucceeded(`${strip.name} has ${action.supported ? '' : 'no '}count-down timers`)
    case 'swap-identity':
      strip.deviceId = action.deviceId
      return actionSucceeded(`another device answers at the address of ${strip.name}`)
  }
}

function actOnOutlet(
  world: World,
  strip: Strip,
  action: Extract<StripAction, { kind: 'person-switches' | 'rename-outlet' }>,
): LabActionResult {
  const outlet = strip.outlets[action.outlet]
  const name = `${strip.name}/${action.outlet}`
  if (outlet === undefined) return actionRefused('no-such-outlet', `there is no outlet ${name} in the lab`)
  if (action.kind === 'rename-outlet') {
    outlet.alias = action.alias
    return actionSucceeded(`outlet ${name} is called ${action.alias}`)
  }
  if (!strip.powered) return actionRefused('not-possible-now', `${strip.name} has no power`)
  setRelay(world, outlet, action.on, 'person')
  return actionSucceeded(`a person switched outlet ${name} ${action.on ? 'on' : 'off'}`)
}
