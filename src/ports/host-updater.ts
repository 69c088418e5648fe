import type { Result } from '../core/result.ts'
import type { HostFacts, PendingUpgrade } from '../core/state/features/update-host.ts'
import type { ShellFailure } from './node-shell.ts'

/** Inspects the nodes of one cluster for updates. Nothing here throws; every call has a deadline of its own. */
export interface HostUpdater {
  readonly cluster: string
  /** Changes nothing. `unit`: the upgrade to report on. Ends within a minute. */
  inspect(
    node: string,
    unit: string | undefined,
    signal?: AbortSignal,
  ): Promise<Result<{ facts: HostFacts }, ShellFailure>>
  /** Runs `apt-get update`, which fails if any source does, and simulates the upgrade. Ends within five minutes. */
  check(
    node: string,
    securityOnly: boolean,
    signal?: AbortSignal,
  ): Promise<Result<{ pending: PendingUpgrade }, ShellFailure>>
}
