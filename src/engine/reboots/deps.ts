import type { Severity } from '../../core/codes.ts'
import type { RebootWindow } from '../../core/reboots/event-evidence.ts'
import type { ExternalEvidence, RebootVerdict } from '../../core/reboots/types.ts'
import type { CleanStop } from '../../core/state/features/evidence.ts'
import type { Event } from '../../core/state/types.ts'
import type { Instant } from '../../core/time.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { JournalTailStore, NodeKey } from '../../ports/journal-tails.ts'

/** A cluster whose node reboots are analyzed. */
export type RebootWatchTarget = {
  readonly watch: ClusterWatch
  /**
   * Whether the nodes' journals may be read and stored. Reading them requires an API token with the Sys.Syslog
   * privilege.
   */
  readonly canReadJournals: boolean
  /** Returns the configured host name of a node, if it has one. */
  readonly findHostName: (node: string) => string | undefined
  /** Returns the nodes that belong to the cluster, online or not, or undefined while that is unknown. */
  readonly listMembers?: () => readonly string[] | undefined
}

export type RebootWatchDeps = {
  readonly clock: Clock
  readonly clusters: readonly RebootWatchTarget[]
  readonly journalTails: JournalTailStore
  readonly rebootCallbacks: RebootCallbacks
  /** Returns all events in the given time range, oldest first. The range is in the watchdog's wall clock time. */
  readonly listEvents: (window: RebootWindow) => readonly Event[]
  /** Returns the data that the host's power supply, management controller and timer, if any, have on `window`. */
  readonly getExternalEvidence?: (
    host: string,
    window: RebootWindow,
    peerBootsMs: readonly number[],
  ) => Pick<ExternalEvidence, 'ownCycle' | 'blackout' | 'upsLost' | 'controller' | 'timer'>
  /**
   * Called with the lines that a node has logged since the last read. Some lines may be repeated after the watchdog
   * restarts.
   */
  readonly onNewLines?: (node: NodeKey, lines: readonly string[]) => void
  /** Called when a node's journal is read for the first time, with the lines from the last hour. */
  readonly onInitialLines?: (node: NodeKey, lines: readonly string[]) => void
  /** Reports whether it may matter that a host's shutdown is noticed within seconds. By default, it does. */
  readonly isShutdownUrgent?: (host: string) => boolean
  readonly log?: (level: 'info' | 'warn', sentence: string) => void
  /** The poll interval for each journal. */
  readonly journalPollIntervalMs?: number
}

/** A reboot whose cause has just been determined. */
export type RebootReport = NodeKey & {
  readonly host?: string
  readonly verdict: RebootVerdict
  readonly severity: Severity
  /** When the node booted, according to the watchdog's wall clock. */
  readonly atMs: number
  /** When the node was last known to be running before that. */
  readonly lastLifeMs?: number
}

/** The callbacks for reboot events. They are called synchronously and must not throw. */
export type RebootCallbacks = {
  /** Called once for each reboot. */
  readonly onReboot: (reboot: RebootReport) => void
  /** Called once at startup with the last reboot that a previous process recorded. */
  readonly onLastRebootLoaded?: (reboot: NodeKey & Pick<RebootReport, 'verdict' | 'atMs' | 'lastLifeMs'>) => void
  /**
   * Called when a node's fencing warning changes. `isFiring` is true if the HA watchdog is about to reset the node, and
   * false if the warning has cleared. Also called once with false when monitoring of the node starts.
   */
  readonly onFenceWarning: (node: NodeKey, host: string | undefined, isFiring: boolean, sentence: string) => void
  /** Reports whether a host may lose its HA lock without a warning. The warnings of watchdog-mux still count. */
  readonly isLockLossExpected?: (host: string | undefined) => boolean
  /**
   * Called when a node is shutting down cleanly. `isGuess` is set if the shutdown was inferred from the node leaving
   * the cluster, rather than read from its own journal.
   */
  readonly onCleanShutdown: (
    node: NodeKey,
    host: string | undefined,
    stop: 'rebooting' | 'shut-down',
    at: Instant,
    source: Pick<CleanStop, 'isGuess' | 'isFromJournal' | 'isWithoutUpsmon'>,
  ) => void
  /**
   * Called when the node has woken or has rejoined the cluster, after a reboot or a presumed shutdown. For
   * example, stopping corosync looks like a shutdown to the other nodes. If this callback is not set, leaving the
   * cluster is never treated as a shutdown.
   */
  readonly onShutdownEnded?: (node: NodeKey, host: string | undefined) => void
}

export const JOURNAL_POLL_INTERVAL_MS = 15_000
