import type { Result } from '../core/result.ts'
import type { HostAction, HostFacts, PendingUpgrade } from '../core/updates/host.ts'
import type { NodeShell, ShellFailure } from './node-shell.ts'

/** Updates the nodes of one cluster from inside. Nothing here throws; every call has a deadline of its own. */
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
  /** Ends within three minutes. */
  act(node: string, action: HostAction, signal?: AbortSignal): Promise<Result<unknown, ShellFailure>>
}

/** Takes the place of SSH for every cluster that has `ssh` configured. Only the lab provides one. */
export interface NodeAccess {
  updater(cluster: string): HostUpdater
  shell(cluster: string): NodeShell
}
