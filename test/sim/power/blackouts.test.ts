import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { mustKeepHaDisarmed } from '../../../src/core/queries/plan-progress.ts'
import { arbitrarySite, begin } from './arbitrary-site.ts'
import { trouble } from './morning.ts'
import type { PowerNight } from './power-night.ts'
import { HOUR, MINUTE, night, three } from './story.ts'

const RUNS = Number(process.env.SIM_RUNS ?? 60)
const SEED = Number(process.env.SIM_SEED ?? 4711)

/** Returns a night in which pve3 has been told to shut down, while pve2 in the same stage still waits for its guest. */
function midStage(): PowerNight {
  const site = night({ world: { ...three, guests: [{ id: 'qemu/101', host: 'pve2', stopS: 150, onboot: false }] } })
  site.world.mains(false)
  expect(site.until(() => site.has('power-node-shutting-down', 'pve3'), HOUR)).toBe(true)
  site.run(3)
  expect(site.outage()?.hosts.pve2?.step).toBe('stopping-guests')
  return site
}

test.each([
  ['the watchdog starts after the nodes', { lastsS: HOUR, watchdogS: 200 }, 0],
  ['the watchdog starts before the nodes', { lastsS: HOUR, watchdogS: 10 }, 0],
  ['upsd starts long after the watchdog', { lastsS: MINUTE, watchdogS: 200, upsdS: 20 * MINUTE }, 0],
  ['the watchdog kept its power', { lastsS: 5 }, 0],
  ['the clock of the watchdog is a day behind', { lastsS: HOUR, watchdogS: 200 }, -24 * HOUR],
])('nodes that booted after a blackout in mid stage stay up when %s', (_, blackout, jumpS) => {
  const site = midStage()
  site.blackout(blackout)
  site.wallJumpMs = jumpS * 1_000
  site.run(blackout.lastsS + 30 * MINUTE)
  expect(trouble(site)).toEqual([])
  expect(site.has('power-node-not-off')).toBe(false)
})

test('a node that booted after a blackout is shut down again when the UPS is on battery', () => {
  const site = midStage()
  site.blackout({ lastsS: MINUTE, watchdogS: 200 })
  site.run(MINUTE + 150)
  site.world.mains(false)
  expect(site.world.hosts.pve2?.state).toBe('up')
  expect(site.until(() => site.world.hosts.pve2?.state === 'off', 10 * MINUTE)).toBe(true)
})

test('a stage is finished on mains if only the machine of the watchdog has rebooted', () => {
  const site = midStage()
  site.world.mains(true)
  site.restart({ reboot: true })
  expect(site.until(() => site.world.hosts.pve2?.state === 'off', 10 * MINUTE)).toBe(true)
  expect(trouble(site)).toEqual([])
})

/** pve3 boots for longer than the start-up grace of 90 s, and for less than its boot grace of 10 min. */
const slowBoot = { ...three, hosts: [{ name: 'pve1' }, { name: 'pve2' }, { name: 'pve3', bootS: 7 * MINUTE }] }

test.each([
  ['the watchdog lost its power, too', 0, { lastsS: HOUR, watchdogS: 5 }],
  ['the UPS was on battery for a moment', 10, { lastsS: HOUR, watchdogS: 5, upsdS: 100 }],
  ['the watchdog kept its power', 0, { lastsS: HOUR }],
  ['the watchdog kept its power and upsd starts late', 0, { lastsS: HOUR, upsdS: 12 * MINUTE }],
  ['the UPS dropped its load for a moment', 10, { lastsS: 2 }],
])('a node that boots slowly after a blackout before the plan is not cut when %s', (_, afterS, blackout) => {
  const site = night({ world: slowBoot })
  site.world.mains(false)
  site.run(afterS)
  site.blackout(blackout)
  site.run(blackout.lastsS + 15 * MINUTE)
  expect([site.has('power-outage-begun'), site.has('cycle-begun')]).toEqual([false, false])
  expect(trouble(site)).toEqual([])
})

test('a node that boots slowly after a blackout is not cut when there is no UPS', () => {
  const site = night({ world: slowBoot })
  site.policy = { ...site.policy, ups: undefined }
  site.restart()
  site.blackout({ lastsS: MINUTE, watchdogS: 5 })
  site.run(15 * MINUTE)
  expect([site.has('cycle-begun'), site.world.hosts.pve3?.state]).toEqual([false, 'up'])
})

test('hosts get their boot grace when their strip is back while upsd is still down', () => {
  const site = night({ world: { ...three, hosts: three.hosts.map((host) => ({ ...host, bootS: 7 * MINUTE })) } })
  site.blackout({ lastsS: HOUR, upsdS: 8 * MINUTE })
  site.stripResponds = false
  site.run(HOUR)
  site.stripResponds = true
  site.run(2 * MINUTE)
  expect(site.state.liveHosts.pve1?.refusals.map(({ code }) => code)).toContain('boot-grace')
  expect(trouble(site)).toEqual([])
})

test('a node that was booting when its stage began on the last known UPS status stays up on mains', () => {
  const site = night({ world: { hosts: [{ name: 'pve1' }, { name: 'pve2', bootS: 150 }], qdevice: true } })
  site.world.mains(false)
  site.run(200)
  site.blackout({ lastsS: 15, upsdS: 5 * MINUTE })
  site.run(20 * MINUTE)
  expect(site.has('power-stage-begun')).toBe(true)
  expect(trouble(site)).toEqual([])
})

test('a node that does not come up after a blackout is power-cycled once its boot grace is over', () => {
  const site = night()
  site.blackout({ lastsS: MINUTE, watchdogS: 5 })
  site.unreached.add('pve3')
  site.peersSay = () => ({ members: ['pve1', 'pve2'] })
  site.run(MINUTE + 10 * MINUTE - 5)
  expect(site.has('cycle-planned')).toBe(false)
  expect(site.until(() => site.has('cycle-planned', 'pve3'), MINUTE)).toBe(true)
})

test('a node that has responded since a blackout gets no boot grace when it dies', () => {
  const site = night()
  site.blackout({ lastsS: MINUTE, watchdogS: 5 })
  site.run(4 * MINUTE)
  site.unreached.add('pve3')
  site.peersSay = () => ({ members: ['pve1', 'pve2'] })
  expect(site.until(() => site.has('cycle-planned', 'pve3'), 3 * MINUTE)).toBe(true)
})

test('the plan needs HA disarmed from the power failure until its nodes are back', () => {
  const site = night()
  const isNeeded = () => mustKeepHaDisarmed(site.state, 'main')
  expect(isNeeded()).toBe(false)
  site.world.mains(false)
  site.run(MINUTE)
  expect([isNeeded(), mustKeepHaDisarmed(site.state, 'other')]).toEqual([true, false])
  site.run(20 * MINUTE)
  site.world.mains(true)
  expect(site.until(() => !isNeeded(), HOUR)).toBe(true)
  expect(Object.values(site.world.hosts).map(({ state }) => state)).toEqual(['up', 'up', 'up'])
})

const arbitraryBlackout = fc.record({
  // Most blackouts fall into the stages, which begin after 5 and 15 minutes, or into the 30 s before the plan begins.
  atS: fc.oneof(
    fc.integer({ min: 300, max: 520 }),
    fc.integer({ min: 900, max: 1_100 }),
    fc.integer({ min: 0, max: 40 }),
    fc.integer({ min: 0, max: 1_500 }),
  ),
  lastsS: fc.oneof(fc.integer({ min: 2, max: 300 }), fc.integer({ min: 2, max: HOUR })),
  watchdogS: fc.option(fc.integer({ min: 1, max: 400 }), { nil: undefined }),
  upsdS: fc.nat(600),
})

test(
  'after a total blackout at any moment nothing is shut down on mains, and everything is back in the morning',
  async () => {
    await fc.assert(
      fc.property(arbitrarySite, arbitraryBlackout, (spec, blackout) => {
        const site = begin(spec)
        site.world.mains(false)
        site.run(blackout.atS)
        site.blackout(blackout)
        site.run(blackout.lastsS + 15 * MINUTE)
        expect(trouble(site)).toEqual([])
      }),
      { numRuns: RUNS, seed: SEED, endOnFailure: true },
    )
  },
  60_000 + RUNS * 1_000,
)
