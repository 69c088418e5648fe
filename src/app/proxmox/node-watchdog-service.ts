import type { EventCode } from '../../core/codes.ts'
import type { DisarmRow } from '../../core/state/features/disarm.ts'
import { disarmKeyOf } from '../../core/state/features/disarm.ts'
import type { Input, State } from '../../core/state/types.ts'
import { createDisarmStore, DisarmService } from '../../engine/node-watchdog/disarm-service.ts'
import type { Actions } from '../../ports/actions.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { ServiceJournal } from '../../ports/journal.ts'
import type { NodeShell } from '../../ports/node-shell.ts'
import type { LeaderGate } from '../../ports/pair.ts'

export type NodeWatchdogServiceParts = {
  readonly clock: Clock
  readonly write: ServiceJournal['write']
  readonly gate?: LeaderGate
  readonly feed: (input: Input) => void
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

/** Disarms and arms the watchdogs of the nodes in the configured clusters, and reports the results. */
export class NodeWatchdogService {
  readonly disarms: DisarmService
  readonly #parts: NodeWatchdogServiceParts

  constructor(parts: NodeWatchdogServiceParts) {
    this.#parts = parts
    this.disarms = new DisarmService({
      clock: parts.clock,
      store: createDisarmStore(parts),
      watches: parts.watches,
      shells: parts.shells,
      actions: parts.actions,
      state: parts.state,
      report: (_row, sentence, kind) => parts.feed({ kind: 'noted', code: DISARM_EVENT_CODES[kind], sentence }),
      late: (row, sentence) => this.#reportLeftDisarmed(row, sentence),
    })
  }

  /**
   * Starts the service on the leader and stops it on a follower, because only the leader may resume disarming a node's
   * watchdog.
   */
  syncWithLeadership(): void {
    if (this.#parts.gate?.refusal() === undefined) this.disarms.start()
    else void this.disarms.stop()
  }

  #reportLeftDisarmed(row: DisarmRow, sentence: string | undefined): void {
    this.#parts.feed({
      kind: 'observed',
      name: 'WatchdogNodeLeftDisarmed',
      subject: disarmKeyOf(row),
      holds: sentence !== undefined,
      sentence: sentence ?? '',
    })
  }
}
