import type { Probe } from '../../../ports/probe.ts'
import type { ProbeDeps } from '../deps.ts'
import { createResolver } from '../resolve.ts'
import { loopbackCanary, withCanary } from './canary.ts'
import { type ProbeFunction, probeAllTargets } from './round.ts'

/** Creates a probe that opens one connection per target and runs the loopback self-test in each round. */
export function socketProbe<Settings extends { readonly timeout: number }>(
  kind: string,
  { resolve = createResolver(), openCanary = loopbackCanary }: ProbeDeps = {},
  ask: ProbeFunction<Settings>,
): Probe<Settings> {
  const probe: Probe<Settings> = {
    kind,
    round: (targets, deadlineMs, signal) => probeAllTargets(targets, deadlineMs, signal, resolve, ask),
    close: async () => {},
  }
  return withCanary(probe, openCanary())
}
