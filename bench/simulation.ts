import { MINUTE, threeHosts } from '../test/sim/setup.ts'
import { Simulation } from '../test/sim/simulation.ts'
import type { BenchRow } from './row.ts'

/** At least so many complete outages a second, on one core. */
const MIN_OUTAGES_A_SECOND = 2_000
const WARM_UP = 1_000
const BATCH = 500
const BATCHES = 5

/**
 * One complete outage of one of three hosts under the documented times: it hangs, three rounds get no reply, its outlet is
 * off for ten minutes, it boots and is recovered. World, probes, strip and its timers are simulated as in the tests.
 */
function outage(): Simulation {
  const sim = new Simulation({ setup: threeHosts(), quiet: true })
  sim.start()
  sim.runFor(2 * MINUTE)
  sim.act({ kind: 'hang', host: 'pve1' })
  sim.runUntilTrue(() => sim.state.hosts.pve1?.outage?.recoveredAt !== undefined, 20 * MINUTE)
  return sim
}

/** Outages in a second of CPU time; the best of some batches, since others use the machine as well. */
function rate(): number {
  for (let run = 0; run < WARM_UP; run += 1) outage()
  let best = 0
  for (let batch = 0; batch < BATCHES; batch += 1) {
    const before = process.threadCpuUsage()
    for (let run = 0; run < BATCH; run += 1) outage()
    const { user, system } = process.threadCpuUsage(before)
    best = Math.max(best, (BATCH * 1_000_000) / (user + system))
  }
  return best
}

export async function simulation(): Promise<readonly BenchRow[]> {
  const proof = outage()
  const switched = proof.world.switchings.map(({ on, by }) => `${on ? 'on' : 'off'} by ${by}`).join(', ')
  if (switched !== 'off by command, on by command') throw new Error(`this is no outage: ${switched}`)
  const ours = rate()
  return [
    {
      name: `simulated outages, ${proof.meter.total} decisions each`,
      ours,
      peer: MIN_OUTAGES_A_SECOND,
      ratio: ours / MIN_OUTAGES_A_SECOND,
      limit: `>= ${MIN_OUTAGES_A_SECOND.toLocaleString('en')}`,
      unit: 'a CPU s',
      ok: ours >= MIN_OUTAGES_A_SECOND,
    },
  ]
}
