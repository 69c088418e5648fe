import type { EventCode } from '../../core/codes.ts'
import type { DisarmRow } from '../../core/state/features/disarm.ts'
import { disarmKey } from '../../core/state/features/disarm.ts'
import { findEventHost } from '../../core/state/node-hosts.ts'
import type { Input, State } from '../../core/state/types.ts'
import { createDisarmStore, DisarmService } from '../../engine/node-watchdog/disarm-service.ts'
import type { Actions } from '../../ports/actions.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { ServiceJournal } from '../../ports/journal.ts'
import type { NodeShell } from '../../ports/node-shell.ts'
import type { LeaderGate } from '../../ports/pair.ts'

export type NodeWatchdogServiceDeps = {
  readonly clock: Clock
  readonly write: ServiceJournal['write']
  readonly gate?: LeaderGate
  readonly dispatch: (input: Input) => void
  readonly state: () => State
  readonly watches: () => readonly ClusterWatch[]
  readonly shells: () => readonly NodeShell[]
  readonly actions: Actions
}

const DISARM_EVENT_CODES = {
  begun: 'node-watchdog-disarming',
  disarmed: 'node-watchdog-disarmed',
  armed: 'node-watchdog-armed',
  trouble: 'node-watchdog-trouble',
} as const satisfies Record<string, EventCode>

/** Disarms and arms the watchdog devices of Proxmox nodes, and reports the results. */
export class NodeWatchdogService {
  readonly disarmService: DisarmService
  readonly #deps: NodeWatchdogServiceDeps

  constructor(deps: NodeWatchdogServiceDeps) {
    this.#deps = deps
    this.disarmService = new DisarmService({
      clock: deps.clock,
      store: createDisarmStore(deps),
      watches: deps.watches,
      shells: deps.shells,
      actions: deps.actions,
      state: deps.state,
      report: ({ cluster, node }, sentence, kind) => {
        const host = findEventHost(deps.state(), cluster, node)
        deps.dispatch({ kind: 'noted', code: DISARM_EVENT_CODES[kind], sentence, host })
      },
      reportRearmOverdue: (row, sentence) => this.#reportLeftDisarmed(row, sentence),
    })
  }

  /**
   * Starts the service if this instance is the leader, and stops it otherwise. Only the leader may resume an
   * interrupted disarm operation.
   */
  syncWithLeadership(): void {
    if (this.#deps.gate?.getRefusalReason() === undefined) this.disarmService.start()
    else void this.disarmService.stop()
  }

  #reportLeftDisarmed(row: DisarmRow, sentence: string | undefined): void {
    this.#deps.dispatch({
      kind: 'observed',
      name: 'WatchdogNodeLeftDisarmed',
      subject: disarmKey(row),
      holds: sentence !== undefined,
      sentence: sentence ?? `The watchdog device on ${row.node} is armed again.`,
    })
  }
}
