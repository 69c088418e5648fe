import type { Resolve } from './resolve.ts'
import type { OpenCanary } from './socket/canary.ts'

/** What probes take from outside. Each has a default, so that the registry can create them with nothing. */
export type ProbeDeps = {
  /** Shared by all kinds, so that a name asked by several of them is looked up once. */
  readonly resolve?: Resolve
  /** The loopback listener that tells local trouble from a dead host (tcp, http, https). */
  readonly openCanary?: OpenCanary
  /** Variables for the programs that a probe runs; PATH decides which `fping` that is. */
  readonly env?: Readonly<Record<string, string>>
}
