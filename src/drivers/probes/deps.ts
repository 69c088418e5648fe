import type { Resolver } from './resolve.ts'
import type { CanaryFactory } from './socket/canary.ts'

/** The dependencies of the probes. Each has a default, so the registry can create a probe without arguments. */
export type ProbeDeps = {
  /** The name resolver. All probe kinds share it, so that each name is looked up only once. */
  readonly resolve?: Resolver
  /**
   * Opens the loopback listener that the tcp, http and https probes use to distinguish a local problem from a dead
   * host.
   */
  readonly openCanary?: CanaryFactory
  /** Environment variables for the programs that a probe runs. PATH selects the `fping` binary. */
  readonly env?: Readonly<Record<string, string>>
}
