import { type ActResult, done, refused, type UpsAction, type UpsCommand } from '../actions.ts'
import type { Ups } from '../machines.ts'
import type { World } from '../types.ts'
import { hasMains, reckonEnd, settle } from './battery.ts'
import { emptyBattery, followSupply } from './supply.ts'

const FAULTS = {
  'ups-silent': { fault: 'silent', words: 'upsd is not responding for' },
  'ups-stale': { fault: 'stale', words: 'the driver reports stale data for' },
  'ups-driver-gone': { fault: 'driver-gone', words: 'there is no driver for' },
} as const

export function actOnUps(world: World, ups: Ups, action: UpsAction): ActResult {
  switch (action.kind) {
    case 'set-battery':
      return setBattery(world, ups, action.percent)
    case 'ups-silent':
    case 'ups-stale':
    case 'ups-driver-gone': {
      const { fault, words } = FAULTS[action.kind]
      ups.fault = fault
      return done(`${words} ${ups.name}`)
    }
    case 'ups-heard':
      ups.fault = 'none'
      ups.fsd = false
      ups.says = {}
      return done(`${ups.name} is responding again`)
    case 'ups-says':
      ups.says = { ...ups.says, ...action.variables }
      return done(`${ups.name} reports the given values`)
    case 'ups-fsd':
      ups.fsd = true
      return done(`${ups.name} orders a forced shutdown`)
    case 'ups-mains-off':
    case 'ups-mains-on':
      return turnInput(world, ups, action.kind === 'ups-mains-on')
    case 'ups-command':
      return command(world, ups, action.command)
  }
}

function turnInput(world: World, ups: Ups, on: boolean): ActResult {
  // Update the battery charge first, because the time until now counts under the old conditions.
  settle(world, ups)
  ups.inputOn = on
  if (hasMains(world, ups)) ups.output = true
  reckonEnd(world, ups)
  followSupply(world, 'mains')
  return done(`${ups.name} has ${hasMains(world, ups) ? 'mains' : 'no mains'}`)
}

function setBattery(world: World, ups: Ups, percent: number): ActResult {
  if (!(percent >= 0 && percent <= 100)) {
    return refused('not-possible-now', `the charge must be between 0 and 100 percent, not ${percent}`)
  }
  settle(world, ups)
  ups.chargeWattMs = (ups.capacityWattMs * percent) / 100
  reckonEnd(world, ups)
  return done(`the battery of ${ups.name} has ${percent} % left`)
}

function command(world: World, ups: Ups, name: UpsCommand): ActResult {
  switch (name) {
    case 'beeper.toggle':
      ups.beeper = !ups.beeper
      return done(`the beeper of ${ups.name} is ${ups.beeper ? 'on' : 'off'}`)
    case 'load.off':
      emptyLoad(world, ups)
      return done(`${ups.name} has turned its load off`)
    case 'load.on':
      if (ups.output) return done(`${ups.name} is powering its load`)
      if (!hasMains(world, ups)) return refused('not-possible-now', `${ups.name} has no mains`)
      settle(world, ups)
      ups.output = true
      followSupply(world, 'mains')
      return done(`${ups.name} is powering its load again`)
    case 'test.battery.start.quick':
      ups.testedAtMs = world.nowMs
      return done(`${ups.name} is testing its battery`)
    case 'test.battery.stop':
      delete ups.testedAtMs
      return done(`${ups.name} has stopped its battery test`)
  }
}

/** Turns the output off on command. The battery keeps its charge. */
function emptyLoad(world: World, ups: Ups): void {
  settle(world, ups)
  const kept = ups.chargeWattMs
  emptyBattery(world, ups)
  ups.chargeWattMs = kept
}
