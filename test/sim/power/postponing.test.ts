import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { arbitrarySite, begin, type Site } from './arbitrary-site.ts'
import { HOUR } from './story.ts'

const RUNS = Number(process.env.SIM_RUNS ?? 30)
const SEED = Number(process.env.SIM_SEED ?? 4711)

const arbitraryFailure = fc.record({
  batteryS: fc.integer({ min: 600, max: 3_000 }),
  orders: fc.array(
    fc.record({
      atS: fc.oneof(fc.integer({ min: 40, max: 299 }), fc.integer({ min: 0, max: 2_000 })),
      forS: fc.oneof(fc.integer({ min: 1, max: HOUR }), fc.constant(5 * HOUR)),
    }),
    { minLength: 1, maxLength: 4 },
  ),
  restartAtS: fc.option(fc.integer({ min: 1, max: 3_000 })),
  upsdLostAtS: fc.option(fc.integer({ min: 1, max: 3_000 }), { freq: 2 }),
})
type Failure = typeof arbitraryFailure extends fc.Arbitrary<infer F> ? F : never

/** Plays a power failure until no host runs any more. */
function play(spec: Site, { batteryS, orders, restartAtS, upsdLostAtS }: Failure) {
  const site = begin({ ...spec, batteryS })
  site.world.mains(false)
  const isOver = () => Object.values(site.world.hosts).every(({ state }) => state === 'off' || state === 'no-power')
  for (let second = 0; !isOver(); second += 1) {
    if (second === restartAtS) site.restart()
    if (second === upsdLostAtS) for (const unit of Object.values(site.world.units)) unit.heard = false
    for (const { atS, forS } of orders) if (atS === second) site.postpone(forS)
    site.run(1)
  }
  const crashed = site.world.broken.flatMap((line) => /^\w+ (?:lost its power|fenced itself)/.exec(line) ?? [])
  return { crashed, wasPostponed: site.has('power-stage-postponed') }
}

test(
  'postponing never makes a host lose power that would have shut down cleanly',
  async () => {
    let accepted = 0
    await fc.assert(
      fc.property(arbitrarySite, arbitraryFailure, (spec, failure) => {
        const { crashed, wasPostponed } = play(spec, failure)
        if (wasPostponed) accepted += 1
        if (crashed.length === 0) return
        expect(play(spec, { ...failure, orders: [] }).crashed).toEqual(expect.arrayContaining(crashed))
      }),
      { numRuns: RUNS, seed: SEED, endOnFailure: true },
    )
    expect(accepted).toBeGreaterThan(RUNS / 4)
  },
  60_000 + RUNS * 1_000,
)
