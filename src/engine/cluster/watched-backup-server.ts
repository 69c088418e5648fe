import { type Datastore, datastores } from '../../core/checks/backup-server/datastores.ts'
import { CHECKS, collectDeclarations } from '../../core/checks/catalog.ts'
import { type CheckInputs, createBackupServerContext } from '../../core/checks/frame/context.ts'
import type { CoolingAlert } from '../../core/checks/frame/evaluate.ts'
import {
  type AlertObservation,
  type OccurrenceIds,
  runChecks,
  type SourceCheckResults,
  toAlertObservations,
} from '../../core/checks/frame/evaluate.ts'
import { readingKey } from '../../core/checks/frame/reading.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import type { BackupServerFacts } from '../../core/cluster/server-storages.ts'
import type { BackupServer } from '../../ports/check-source.ts'
import type { Clock } from '../../ports/clock.ts'
import { ReadingPoller } from './reading-poller.ts'

type WatchedBackupServerDeps = {
  readonly clock: Clock
  readonly clusters: () => readonly ClusterModel[]
  readonly isHostAway: () => boolean
  readonly onChange: () => void
}

/** Polls one Backup Server and runs its checks. */
export class WatchedBackupServer {
  readonly server: BackupServer
  readonly #clock: Clock
  readonly #clusters: () => readonly ClusterModel[]
  readonly #mayBeOff: () => boolean
  readonly #poller: ReadingPoller
  #occurrenceIds: OccurrenceIds = {}

  constructor(server: BackupServer, { clock, clusters, isHostAway, onChange }: WatchedBackupServerDeps) {
    this.#mayBeOff = () => server.mayBeOff || isHostAway()
    this.server = server
    this.#clock = clock
    this.#clusters = clusters
    const readings = collectDeclarations(CHECKS['backup-server'], (check) => check.readings)
    const targets = () => [{ node: '' }]
    this.#poller = new ReadingPoller({ clock, source: server, readings, clusters, targets, onChange })
  }

  getFacts(): BackupServerFacts {
    const { identity = { host: '' } } = this.server
    const record = this.#poller.records.get(readingKey(datastores, ''))
    const value = record?.last?.value
    return {
      identity,
      mayBeOff: this.#mayBeOff(),
      datastores: record && (Array.isArray(value) ? (value as Datastore[]) : []),
    }
  }

  check(sharedInputs: Pick<CheckInputs, 'open' | 'settings'>): SourceCheckResults {
    const { server } = this
    const context = createBackupServerContext(server.name, this.#clock.now(), this.#clusters(), {
      ...sharedInputs,
      readings: this.#poller.records,
      mayBeOff: this.#mayBeOff(),
      grantCommand: (needs) => server.grantCommand(needs),
    })
    return runChecks('backup-server', CHECKS['backup-server'], context)
  }

  evaluateChecks(
    sharedInputs: Pick<CheckInputs, 'open' | 'settings'>,
    coolingDown: readonly CoolingAlert[],
  ): readonly AlertObservation[] {
    const { findings, occurrenceIds } = toAlertObservations(this.check(sharedInputs), this.#occurrenceIds, coolingDown)
    this.#occurrenceIds = occurrenceIds
    return findings
  }

  close(): Promise<void> {
    return this.#poller.close()
  }
}
