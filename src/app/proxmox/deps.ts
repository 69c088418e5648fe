import type { Configuration } from '../../config/configuration.ts'
import type { CancelButtons } from '../../core/state/features/applications.ts'
import type { Input, State } from '../../core/state/types.ts'
import type { ApplicationTarget } from '../../engine/guests/applications/probes.ts'
import type { ApplicationDeps, GuestMonitorDeps } from '../../engine/guests/deps.ts'
import type { AlertStore } from '../../ports/alert-store.ts'
import type { AlertingStatus } from '../../ports/alerting.ts'
import type { Clock } from '../../ports/clock.ts'
import type { StoredEvent } from '../../ports/daemon.ts'
import type { WatchMarks } from '../../ports/host-archive.ts'
import type { ServiceJournal } from '../../ports/journal.ts'
import type { JournalTailStore } from '../../ports/journal-tails.ts'
import type { PairControl } from '../../ports/pair.ts'
import type { PatchRuns } from '../../ports/patching.ts'
import type { IgnoreRuleKeeper } from '../alerting/ignore-rules.ts'
import type { DependencyTracker } from '../dependencies/tracker.ts'
import type { ClusterClients } from './clients.ts'

type SendProbes = ApplicationDeps['probe']

/** Overrides how guests are reached. Only the lab does that, and no configuration can. */
export type GuestAccess = {
  /** The addresses at which applications may be probed although they are not private. */
  readonly addresses: ReadonlySet<string>
  readonly ping: GuestMonitorDeps['probe']
  /** Returns the target at which an application is really reached, or undefined if nothing may be sent to it. */
  readonly forward: (target: ApplicationTarget) => ApplicationTarget | undefined
  readonly probe: (targets: readonly ApplicationTarget[], send: SendProbes) => ReturnType<SendProbes>
}

export type ClusterServiceDeps = {
  readonly clock: Clock
  readonly configuration: Configuration
  readonly journalTails: JournalTailStore
  readonly clients: ClusterClients
  readonly guestAccess?: GuestAccess
  readonly dependencies: DependencyTracker
  /** Checks whether this instance is the leader. Undefined if this is the only instance. */
  readonly gate?: PairControl
  readonly watchMarks: WatchMarks
  /** The store for small persistent records. */
  readonly store: Pick<AlertStore, 'transact'>
  readonly alerting: () => AlertingStatus
  readonly isGuestMuted: (cluster: string, guestId: string) => boolean
  readonly readCancelButtons: (incidentId: number) => CancelButtons
  readonly ignoreRules?: IgnoreRuleKeeper
  readonly dispatch: (input: Input) => void
  readonly write: ServiceJournal['write']
  readonly state: () => State
  readonly patchRuns: () => PatchRuns
  /** Returns the events since the given time, oldest first. */
  readonly listEventsSince: (wallMs: number) => readonly StoredEvent[]
  readonly log: (level: 'info' | 'warn' | 'error', sentence: string) => void
}
