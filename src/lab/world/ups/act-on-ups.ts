import { actionRefused, actionSucceeded, type LabActionResult, type UpsAction, type UpsCommand } from '../actions.ts'
import type { Ups } from '../machines.ts'
import type { World } from '../types.ts'
import { hasMainsPower, scheduleBatteryEmpty, updateCharge } from './battery.ts'
import { depleteBattery, propagatePower } from './supply.ts'

const FAULTS_BY_ACTION = {
  'ups-silent': { fault: 'silent', words: 'upsd is not responding for' },
  'ups-stale': { fault: 'stale', words: 'the driver reports stale data for' },
  'ups-driver-gone': { fault: 'driver-gone', words: 'there is no driver for' },
} as const

export function actOnUps(world: World, ups: Ups, action: UpsAction): LabActionResult {
  switch (action.kind) {
    case 'set-battery':
      return setBatteryCharge(world, ups, action.percent)
    case 'ups-silent':
    case 'ups-stale':
    case 'ups-driver-gone': {
      const { fault, words } = FAULTS_BY_ACTION[action.kind]
      ups.fault = fault
      return actionSucceeded(`${words} ${ups.name}`)
    }
    case 'ups-heard':
      ups.fault = 'none'
      ups.fsd = false
      ups.variableOverrides = {}
      return actionSucceeded(`${ups.name} is responding again`)
    case 'ups-says':
      ups.variableOverrides = { ...ups.variableOverrides, ...action.variables }
      return actionSucceeded(`${ups.name} reports the given values`)
    case 'ups-fsd':
      ups.fsd = true
      return actionSucceeded(`${ups.name} orders a forced shutdown`)
    case 'ups-mains-off':
    case 'ups-mains-on':
      return setUpsInputPower(world, ups, action.kind === 'ups-mains-on')
    case 'ups-command':
      return runInstantCommand(world, ups, action.command)
  }
}

function setUpsInputPower(world: World, ups: Ups, on: boolean): LabActionResult {
  // Update the battery charge first, so that the elapsed time is accounted for at the previous charge or discharge
  // rate.
  updateCharge(world, ups)
  ups.hasInputPower = on
  if (hasMainsPower(world, ups)) ups.output = true
  scheduleBatteryEmpty(world, ups)
  propagatePower(world, 'mains')
  return actionSucceeded(`${ups.name} has ${hasMainsPower(world, ups) ? 'mains' : 'no mains'}`)
}

function setBatteryCharge(world: World, ups: Ups, percent: number): LabActionResult {
  if (!(percent >= 0 && percent <= 100)) {
    return actionRefused('not-possible-now', `the charge must be between 0 and 100 percent, not ${percent}`)
  }
  updateCharge(world, ups)
  ups.chargeWattMs = (ups.capacityWattMs * percent) / 100
  scheduleBatteryEmpty(world, ups)
  return actionSucceeded(`the battery of ${ups.name} has ${percent} % left`)
}

function runInstantCommand(world: World, ups: Ups, name: UpsCommand): LabActionResult {
  switch (name) {
    case 'beeper.toggle':
      ups.beeperEnabled = !ups.beeperEnabled
      return actionSucceeded(`the beeper of ${ups.name} is ${ups.beeperEnabled ? 'on' : 'off'}`)
    case 'load.off':
      turnLoadOff(world, ups)
      return actionSucceeded(`${ups.name} has turned its load off`)
    case 'load.on':
      if (ups.output) return actionSucceeded(`${ups.name} is powering its load`)
      if (!hasMainsPower(world, ups)) return actionRefused('not-possible-now', `${ups.name} has no mains`)
      updateCharge(world, ups)
      ups.output = true
      propagatePower(world, 'mains')
      return actionSucceeded(`${ups.name} is powering its load again`)
    case 'test.battery.start.quick':
      ups.testedAtMs = world.nowMs
      return actionSucceeded(`${ups.name} is testing its battery`)
    case 'test.battery.stop':
      delete ups.testedAtMs
      return actionSucceeded(`${ups.name} has stopped its battery test`)
  }
}

/** Turns off the UPS output in response to a command. The battery keeps its charge. */
function turnLoadOff(world: World, ups: Ups): void {
  updateCharge(world, ups)
  const savedChargeWattMs = ups.chargeWattMs
  depleteBattery(world, ups)
  ups.chargeWattMs = savedChargeWattMs
}
