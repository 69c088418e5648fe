import type { PowerOperation } from '../../../src/core/state/features/power.ts'
import type { HostPolicy, Policy } from '../../../src/core/state/policy.ts'
import type { OperatorRequest } from '../../../src/core/state/types.ts'
import type { Core, EngineFlaws } from '../core.ts'
import { Safety, Violation } from '../safety.ts'
import { MINUTE, SECOND, type Setup, threeHosts } from '../setup.ts'
import { Simulation } from '../simulation.ts'

/** One story with a known outcome. It passes with the real core, and throws if it detects a mutant. */
export type Scenario = { readonly name: string; readonly run: (under: Under) => void }
export type Under = { readonly core: Core; readonly flaws?: EngineFlaws }

/** Returns a site that has been monitored until every grace period is over. */
export function site(under: Under, setup: Setup = threeHosts()): Simulation {
  const sim = new Simulation({ setup, ...under, watch: (each) => new Safety(each) })
  sim.start()
  sim.runFor(5 * MINUTE)
  return sim
}

export function withPolicy(over: Partial<Policy>, hostOver: Partial<HostPolicy> = {}): Setup {
  return threeHosts(over, hostOver)
}

export function demand(sim: Simulation, is: boolean, rule: string): void {
  if (!is) throw new Violation(`${rule}\n${sim.story(40)}`)
}

/** Runs until `done`, and returns how long that took. Throws a violation of `rule` after `ms`. */
export function wait(sim: Simulation, ms: number, rule: string, done: () => boolean): number {
  const from = sim.nowMs
  demand(sim, sim.runUntilTrue(done, ms), `within ${ms / SECOND} s: ${rule}`)
  return sim.nowMs - from
}

export function operationOf(sim: Simulation, target: string): PowerOperation | undefined {
  if (!sim.running) return undefined
  return Object.values(sim.state.operations).find((operation) => operation.target === target)
}

/** Hangs a host and runs until its outlet is off. */
export function untilCut(sim: Simulation, host = 'pve1', outlet = 0): void {
  sim.applyAction({ kind: 'hang', host })
  wait(sim, 5 * MINUTE, `${host} is cut`, () => !sim.isOn('strip', outlet))
  wait(sim, MINUTE, 'the hold begins', () => operationOf(sim, host)?.phase === 'holding')
}

/** Returns the guards that currently hold a host. */
export function guardsOf(sim: Simulation, host: string): string[] {
  return (sim.state.liveHosts[host]?.refusals ?? []).map(({ code }) => code)
}

/** Checks that this guard holds a hung host, and that the host is not cycled. */
export function demandHeld(sim: Simulation, host: string, outlet: number, guard: string, forMs = 6 * MINUTE): void {
  let seen = false
  const endMs = sim.nowMs + forMs
  while (sim.nowMs < endMs) {
    sim.runFor(10 * SECOND)
    seen ||= guardsOf(sim, host).includes(guard)
    demand(sim, sim.isOn('strip', outlet), `${guard} refuses to cut ${host}`)
  }
  demand(sim, seen, `${guard} is reported for ${host}`)
}

export function demandCut(sim: Simulation, outlet: number, why: string, withinMs = 4 * MINUTE): void {
  wait(sim, withinMs, why, () => !sim.isOn('strip', outlet))
}

export function operator(
  sim: Simulation,
  order: OperatorRequest extends infer O ? Omit<Extract<O, OperatorRequest>, 'by'> : never,
): string {
  const answer = sim.order({ ...order, by: 'op' } as OperatorRequest)
  return answer?.code ?? 'no reply'
}
