import type { Result } from '../core/result.ts'
import type { HostFacts, PendingUpgrade } from '../core/state/features/update-host.ts'
import type { ShellFailure } from './node-shell.ts'

/** Inspects the nodes of one cluster for updates. No method throws, and every call has its own deadline. */
export interface HostUpdater {
  readonly cluster: string
  /**
   * Reads a node's update status without changing anything. `unit` names the systemd unit that runs the upgrade. If it
   * is set, the result includes the unit's state. The call returns within a minute.
   */
  inspect(
    node: string,
    unit: string | undefined,
    signal?: AbortSignal,
  ): Promise<Result<{ facts: HostFacts }, ShellFailure>>
  /**
   * Runs `apt-get update` and simulates the upgrade to find the pending packages. Fails if any package source cannot be
   * updated. The call returns within five minutes.
   */
  check(
    node: string,
    securityOnly: boolean,
    signal?: AbortSignal,
  ): Promise<Result<{ pending: PendingUpgrade }, ShellFailure>>
}
