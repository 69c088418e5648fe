// Simulates as many outages as it is sent, and answers how many that makes in a second of its CPU time.
import { parentPort, workerData } from 'node:worker_threads'
import type { Decision } from '../src/core/state/types.ts'
import { type Core, realCore } from '../test/sim/core.ts'
import { MINUTE, threeHosts } from '../test/sim/setup.ts'
import { Simulation } from '../test/sim/simulation.ts'

/**
 * One complete outage of one of three hosts under the documented times: it hangs, three rounds get no reply, its outlet is
 * off for ten minutes, it boots and is recovered. World, probes, strip and its timers are simulated as in the tests.
 */
function outage(core: Core): Simulation {
  const sim = new Simulation({ setup: threeHosts(), quiet: true, core })
  sim.start()
  sim.runFor(2 * MINUTE)
  sim.act({ kind: 'hang', host: 'pve1' })
  sim.runUntilTrue(() => sim.state.hosts.pve1?.outage?.recoveredAt !== undefined, 20 * MINUTE)
  return sim
}

/** Repeats the decisions of one outage without making them: what is left is the time of the simulator. */
function replayingCore(): Core {
  const decisions: Decision[] = []
  outage({
    ...realCore,
    decide: (state, input, now) => {
      const decision = realCore.decide(state, input, now)
      decisions.push(decision)
      return decision
    },
  })
  let next = 0
  return { ...realCore, decide: () => decisions[next++ % decisions.length] as Decision }
}

const core = workerData === 'replay' ? replayingCore() : realCore
const switched = outage(core)
  .world.switchings.map(({ on, by }) => `${on ? 'on' : 'off'} by ${by}`)
  .join(', ')
if (switched !== 'off by command, on by command') throw new Error(`this is no outage: ${switched}`)

parentPort?.on('message', (outages: number) => {
  const before = process.threadCpuUsage()
  for (let run = 0; run < outages; run += 1) outage(core)
  const { user, system } = process.threadCpuUsage(before)
  parentPort?.postMessage((outages * 1_000_000) / (user + system))
})
