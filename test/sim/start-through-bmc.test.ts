import { expect, test } from 'vitest'
import { operationOf, wait } from './scenarios/scenario.ts'
import { fullSite, MINUTE, SECOND } from './setup.ts'
import { Simulation } from './simulation.ts'

/** Returns a site on which a short cut has left a host off, and its BMC is about to turn it on. */
function playUntilBmcIsAsked(prepare?: (sim: Simulation) => void): Simulation {
  const setup = fullSite({ firstOffHoldMs: 30 * SECOND, standbyWatts: undefined })
  const devices = setup.policy.devices.map((each) => (each.name === 'bmc' ? { ...each, driver: 'ipmi' } : each))
  const sim = new Simulation({ setup: { ...setup, policy: { ...setup.policy, devices } } })
  for (const host of sim.world.hosts) host.powerRestorePolicy = 'stay-off'
  prepare?.(sim)
  sim.start()
  sim.runFor(5 * MINUTE)
  sim.applyAction({ kind: 'hang', host: 'fall' })
  wait(sim, 6 * MINUTE, 'the BMC is asked to start the host', () => operationOf(sim, 'fall')?.kind === 'on')
  return sim
}

function expectLongCut(sim: Simulation): void {
  wait(sim, 16 * MINUTE, 'the outlet is cut again', () => !sim.isOn('rack', 1))
  expect(operationOf(sim, 'fall')?.holdMs).toBe(10 * MINUTE)
}

test('a long cut follows if a host goes off again right after its BMC has turned it on', () => {
  const sim = playUntilBmcIsAsked()
  wait(sim, MINUTE, 'the BMC confirms', () => operationOf(sim, 'fall') === undefined)
  sim.applyAction({ kind: 'hold-power-button', host: 'fall' })
  expectLongCut(sim)
})

test.each(['refused', 'not-applied'] as const)('a long cut follows if the ON through the BMC is %s', (kind) => {
  expectLongCut(playUntilBmcIsAsked((sim) => sim.fault({ kind, op: 'on', device: 'bmc', times: 999 })))
})

test('a host that its BMC is about to start is not said to be left off', () => {
  const events = playUntilBmcIsAsked().events.filter(({ code }) => code === 'person-switched-off')
  expect(events.map(({ sentence }) => sentence)).toEqual(['The BMC bmc reports that fall is off.'])
})
