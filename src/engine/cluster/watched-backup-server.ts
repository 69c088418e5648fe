import { CHECKS, declaredBy } from '../../core/checks/catalog.ts'
import { backupServerContext, type CheckInputs } from '../../core/checks/frame/context.ts'
import {
  type AlertObservation,
  type CheckedSource,
  type OccurrenceIds,
  observationsOf,
  runChecks,
} from '../../core/checks/frame/judge.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import type { BackupServer } from '../../ports/check-source.ts'
import type { Clock } from '../../ports/clock.ts'
import { ReadingPoller } from './reading-poller.ts'

/** Polls one Backup Server and runs its checks. */
export class WatchedBackupServer {
  readonly server: BackupServer
  readonly #clock: Clock
  readonly #clusters: () => readonly ClusterModel[]
  readonly #poller: ReadingPoller
  #episodes: OccurrenceIds = {}

  constructor(server: BackupServer, clock: Clock, clusters: () => readonly ClusterModel[]) {
    this.server = server
    this.#clock = clock
    this.#clusters = clusters
    const readings = declaredBy(CHECKS['backup-server'], (check) => check.readings)
    this.#poller = new ReadingPoller({ clock, source: server, readings, clusters, targets: () => [{ node: '' }] })
  }

  check(shared: Pick<CheckInputs, 'open' | 'settings'>): CheckedSource {
    const { server } = this
    const context = backupServerContext(server.name, this.#clock.now(), this.#clusters(), {
      ...shared,
      readings: this.#poller.records,
      mayBeOff: server.mayBeOff,
      grantCommand: (needs) => server.grantCommand(needs),
    })
    return runChecks('backup-server', CHECKS['backup-server'], context)
  }

  review(shared: Pick<CheckInputs, 'open' | 'settings'>): readonly AlertObservation[] {
    const { findings, episodes } = observationsOf(this.check(shared), this.#episodes)
    this.#episodes = episodes
    return findings
  }

  close(): Promise<void> {
    return this.#poller.close()
  }
}
