import { isFailedDaemon } from '../../core/cluster/daemons.ts'
import { parseNodeReports } from '../../core/cluster/node-reports.ts'
import { isRunning } from '../../core/cluster/tasks.ts'
import type { ClusterViews, LrmStatus, NodeView } from '../../core/cluster/types.ts'
import { hasRebootedSince } from '../../core/reboots/boot-change.ts'
import { scanLiveJournal } from '../../core/reboots/live.ts'
import { findLogMatches } from '../../core/reboots/log-matches.ts'
import { parseMembershipChanges } from '../../core/reboots/membership-changes.ts'
import { getRebootSeverity, isExpectedReboot } from '../../core/reboots/severity.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'
import type { NodeKey, NodeObservation, RebootRecord } from '../../ports/journal-tails.ts'
import { JOURNAL_POLL_INTERVAL_MS, type RebootWatchDeps, type RebootWatchTarget } from './deps.ts'
import type { DetectedBoot } from './evidence.ts'
import { FenceDetector } from './fence-detector.ts'
import { investigateReboots } from './investigation.ts'
import { JournalFollower } from './journal-follower.ts'

/** A node that has not responded for this long is treated as unreachable, and its journal is not polled. */
const UNREACHABLE_AFTER_MS = 60_000
/** How long to keep trying to read the journal of a node after it has rebooted. */
const JOURNAL_RETRY_TIMEOUT_MS = 600_000

/** After something has happened to a node, all that is learned about it is written promptly for this long. */
const QUIET_AFTER_MS = 300_000

/** A newly detected reboot whose cause has not been recorded yet. */
type UnexplainedBoot = { readonly observation: NodeObservation; readonly peers: readonly string[] }

/** The corosync node IDs of the members that left and joined, according to one node's journal. */
export type MembershipReport = {
  readonly left: readonly number[]
  readonly joined: readonly number[]
  /** The reporting node has been down since, so it may have missed that they came back. */
  readonly isFromEarlierBoot?: true
}
export type MembershipListener = (report: MembershipReport) => void

/**
 * No peer sees the last running node leave, so only its own journal tells a shutdown from a crash. Proxmox stops the
 * guests before the API, which leaves a few seconds in which to read it.
 */
const LONE_NODE_POLL_INTERVAL_MS = 3_000

/** Tracks one node, detects its reboots and determines their cause. */
export class NodeRebootTracker {
  readonly key: NodeKey
  readonly #cluster: RebootWatchTarget
  readonly #deps: RebootWatchDeps
  readonly #closing = new AbortController()
  readonly #fenceDetector: FenceDetector
  readonly #follower: JournalFollower
  /** Called when this node's corosync logs a membership change, with the IDs of the nodes that left and joined. */
  readonly #onMembershipChange: MembershipListener
  #leavingNodeIds: readonly number[] = []
  /**
   * The node's last known status. After a reboot, it keeps the status from the previous boot until the cause of the
   * reboot has been recorded.
   */
  #lastObservation: NodeObservation | undefined
  #lastSeenAt: Instant | undefined
  /** When the node last did something that may explain a reboot. */
  #eventAt: Instant | undefined
  #clockSkewS = 0
  #isAlone = false
  #views: ClusterViews['views'] = {}
  #unexplainedBoot: UnexplainedBoot | undefined
  #runningAnalysis: Promise<void> | undefined
  #requestedAnalysis: Promise<void> | undefined

  constructor(key: NodeKey, cluster: RebootWatchTarget, deps: RebootWatchDeps, onMembershipChange: MembershipListener) {
    const { clock, journalTails, rebootCallbacks, journalPollIntervalMs = JOURNAL_POLL_INTERVAL_MS } = deps
    this.key = key
    this.#cluster = cluster
    this.#deps = deps
    this.#onMembershipChange = onMembershipChange
    this.#lastObservation = journalTails.getObservation(key)
    this.#fenceDetector = new FenceDetector(key, clock, rebootCallbacks, () => this.host)
    const cursor = this.#lastObservation?.cursor
    this.#follower = new JournalFollower(key, {
      clock,
      watch: cluster.watch,
      journalTails,
      getPollIntervalMs: () => Math.min(journalPollIntervalMs, this.#isAlone ? LONE_NODE_POLL_INTERVAL_MS : Infinity),
      maySkipPolls: () => this.#maySkipPolls(),
      cursor,
      isResponding: () => this.isResponding,
      onCursorAdvanced: (newCursor, bootId) => this.#saveCursor(newCursor, bootId),
      onLiveLines: (lines) => {
        this.#fenceDetector.trackUpsmon(lines)
        this.#fenceDetector.processWarnings(scanLiveJournal(key.node, lines), this.#lastObservation?.haActive)
      },
      onBootLines: (lines) => {
        this.#fenceDetector.trackUpsmon(lines)
        if (findLogMatches(lines).length + parseNodeReports(key.node, lines).length > 0) this.#eventAt = clock.now()
        this.#trackMembership(lines)
      },
      onMissedLines: (lines) => {
        this.#fenceDetector.trackUpsmon(lines)
        // A warning of fencing may be outdated, but a stop holds for the rest of the boot.
        const { stop } = scanLiveJournal(key.node, lines)
        if (this.#unexplainedBoot === undefined) this.#fenceDetector.processWarnings({ stop })
      },
      onMissedBoots: (lines) =>
        onMembershipChange({ left: parseMembershipChanges(lines, []).pending, joined: [], isFromEarlierBoot: true }),
      onNewLines: (lines) => deps.onNewLines?.(key, lines),
      onInitialLines: (lines) => deps.onInitialLines?.(key, lines),
      log: deps.log,
    })
  }

  get journalError() {
    return this.#follower.error
  }

  get isJournalBehind(): boolean {
    return this.#follower.isBehind
  }

  get host(): string | undefined {
    return this.#cluster.findHostName(this.key.node)
  }

  /** True if the node has responded recently. */
  get isResponding(): boolean {
    return this.#lastSeenAt !== undefined && elapsedMs(this.#lastSeenAt, this.#deps.clock.now()) <= UNREACHABLE_AFTER_MS
  }

  /** True if nothing has happened to the node lately, so that a power cut would lose only routine data about it. */
  get isQuiet(): boolean {
    const now = this.#deps.clock.now()
    const silentMs = this.#lastSeenAt === undefined ? 0 : elapsedMs(this.#lastSeenAt, now)
    const hasJustFallenSilent = silentMs > UNREACHABLE_AFTER_MS && silentMs < QUIET_AFTER_MS
    return !hasJustFallenSilent && (this.#eventAt === undefined || elapsedMs(this.#eventAt, now) >= QUIET_AFTER_MS)
  }

  start(): void {
    this.#fenceDetector.start()
    const [latestReboot] = this.#deps.journalTails.listReboots(this.key, 1)
    if (latestReboot !== undefined)
      this.#deps.rebootCallbacks.onLastRebootLoaded?.({
        ...this.key,
        verdict: latestReboot.verdict,
        atMs: latestReboot.atMs,
        lastLifeMs: latestReboot.lastLifeMs,
      })
    if (!this.#cluster.canReadJournals) return
    // The previous process may have read that a node left, and stopped before it could store the shutdown.
    const bootId = this.#unexplainedBoot === undefined ? this.#lastObservation?.bootId : undefined
    if (bootId !== undefined) this.#trackMembership(this.#deps.journalTails.tail(this.key, bootId))
    this.#follower.start()
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all([this.#follower.close(), this.#runningAnalysis, this.#requestedAnalysis])
  }

  /** Checks whether the node has rebooted. Call it whenever the cluster's state changes. */
  inspect(views: ClusterViews): void {
    this.#views = views.views
    const { own: nodeStatus, status } = views.views[this.key.node] ?? {}
    this.#isAlone = status?.value.members.every(({ local, online }) => local || !online) === true
    if (nodeStatus === undefined || nodeStatus.at === this.#lastSeenAt) return
    const observation = toNodeObservation(this.key, views.views[this.key.node])
    if (observation === undefined) return
    const { clockS, clockOursS } = nodeStatus.value
    if (clockS !== undefined && clockOursS !== undefined) this.#clockSkewS = clockS - clockOursS
    const before = this.#unexplainedBoot?.observation ?? this.#lastObservation
    const sinceLastSeenMs =
      this.#lastSeenAt === undefined
        ? Math.max(0, observation.seenMs - (before?.seenMs ?? observation.seenMs))
        : elapsedMs(this.#lastSeenAt, nodeStatus.at)
    this.#lastSeenAt = nodeStatus.at
    if (before === undefined || !hasRebootedSince(before, observation, sinceLastSeenMs))
      return this.#updateSameBoot(observation, before)
    const peers = Object.keys(views.views).filter((node) => node !== this.key.node)
    this.#fenceDetector.recordReboot()
    this.#unexplainedBoot = { observation, peers }
    this.#runningAnalysis ??= this.#analyzeUntilDone().finally(() => {
      this.#runningAnalysis = undefined
    })
  }

  /** Records that other nodes saw this node leave the cluster cleanly. */
  recordCleanClusterExit(): void {
    this.#fenceDetector.recordCleanClusterExit()
  }

  recordRejoin(): void {
    this.#fenceDetector.recordRejoin()
  }

  /** Clears the node's fencing warning if it has timed out. */
  tick(): void {
    this.#fenceDetector.tick()
  }

  /**
   * Analyzes the most recent reboot, unless its cause is already recorded. This covers a reboot that happened before
   * the watchdog first saw the node. No event is reported for the reboot.
   */
  analyzeLatestReboot(): Promise<void> {
    if (this.#runningAnalysis !== undefined) return this.#runningAnalysis
    const observation = this.#lastObservation
    const latestReboot = this.#deps.journalTails.listReboots(this.key, 1)[0]
    if (
      observation === undefined ||
      !this.isResponding ||
      (latestReboot !== undefined && matchesObservedBoot(latestReboot, observation))
    )
      return Promise.resolve()
    this.#requestedAnalysis ??= this.#analyzeReboots(() => this.#buildDetectedBoot({ observation, peers: [] }), 0)
      .then((reboots) => {
        for (const reboot of reboots) this.#deps.journalTails.addReboot(reboot)
      })
      .finally(() => {
        this.#requestedAnalysis = undefined
      })
    return this.#requestedAnalysis
  }

  /**
   * Reports whether a single node can do without the frequent polls. It cannot while it may be shutting down, or while
   * a daemon has failed, because only the journal shows that a person has stopped that daemon. Nor can it while HA is
   * active, because the journal may warn of a reset only ten seconds ahead.
   */
  #maySkipPolls(): boolean {
    const { status, tasks, services } = this.#views[this.key.node] ?? {}
    if (status?.value.members.length !== 1 || this.#lastObservation?.haActive) return false
    if (tasks?.value.some((task) => task.type === 'stopall' && isRunning(task))) return false
    if (services?.value.some(isFailedDaemon)) return false
    const { host } = this
    return host !== undefined && this.#deps.isShutdownUrgent?.(host) === false
  }

  /** Old lines count too, because a node may have been shut down while the watchdog was not running. */
  #trackMembership(lines: readonly string[]): void {
    const { departedNodeIds, joined, pending } = parseMembershipChanges(lines, this.#leavingNodeIds)
    this.#leavingNodeIds = pending
    if (pending.length + joined.length > 0) this.#eventAt = this.#deps.clock.now()
    if (departedNodeIds.length + joined.length > 0) this.#onMembershipChange({ left: departedNodeIds, joined })
  }

  #updateSameBoot(observation: NodeObservation, before: NodeObservation | undefined): void {
    const bootId = observation.bootId ?? before?.bootId
    const bootedMs = before?.bootedMs ?? observation.bootedMs
    const mergedObservation = { ...observation, bootedMs, ...(bootId === undefined ? {} : { bootId }) }
    if (this.#unexplainedBoot !== undefined) {
      this.#unexplainedBoot = { ...this.#unexplainedBoot, observation: mergedObservation }
      return
    }
    const cursor = before?.cursor
    this.#saveObservation({ ...mergedObservation, ...(cursor === undefined ? {} : { cursor }) })
  }

  #saveObservation(observation: NodeObservation): void {
    const before = this.#lastObservation
    const hasChanged = (['bootedMs', 'bootId', 'haActive'] as const).some((key) => observation[key] !== before?.[key])
    if (hasChanged) this.#eventAt = this.#deps.clock.now()
    this.#lastObservation = observation
    this.#deps.journalTails.recordObservation(observation)
  }

  #saveCursor(cursor: string, bootId: string | undefined): void {
    const observation = this.#lastObservation
    // The stored journal cursor is not advanced into a new boot until the cause of the reboot has been recorded.
    // Otherwise the watchdog could not find the end of the previous boot after a restart.
    if (
      observation === undefined ||
      (bootId !== undefined && observation.bootId !== undefined && bootId !== observation.bootId)
    )
      return
    if (this.#unexplainedBoot !== undefined) return
    this.#saveObservation({ ...observation, cursor, ...(bootId === undefined ? {} : { bootId }) })
  }

  /**
   * Determines the cause of the latest reboot. If the node reboots again during the analysis, the analysis starts over
   * and reads both reboots from the journal.
   */
  async #analyzeUntilDone(): Promise<void> {
    while (this.#unexplainedBoot !== undefined && !this.#closing.signal.aborted) {
      const { bootedMs } = this.#unexplainedBoot.observation
      const isSameBoot = () => this.#unexplainedBoot?.observation.bootedMs === bootedMs
      const detectedBoot = this.#buildDetectedBoot(this.#unexplainedBoot)
      const reboots = await this.#analyzeReboots(
        () => (isSameBoot() ? this.#buildDetectedBoot(this.#unexplainedBoot as UnexplainedBoot) : detectedBoot),
        JOURNAL_RETRY_TIMEOUT_MS,
      )
      if (this.#closing.signal.aborted || !isSameBoot()) continue
      this.#recordReboots(reboots)
    }
  }

  #recordReboots(reboots: readonly RebootRecord[]): void {
    const { observation } = this.#unexplainedBoot as UnexplainedBoot
    this.#unexplainedBoot = undefined
    for (const reboot of reboots) this.#deps.journalTails.addReboot(reboot)
    // The node's status is stored in the same transaction as the reboot causes, so that each reboot is reported once.
    this.#saveObservation(observation)
    this.#deps.journalTails.flush()
    const { host } = this
    for (const { verdict, atMs, lastLifeMs } of reboots) {
      const report = { ...this.key, verdict, atMs, lastLifeMs, severity: getRebootSeverity(verdict) }
      this.#deps.rebootCallbacks.onReboot({ ...report, host })
    }
  }

  async #analyzeReboots(detectedBoot: () => DetectedBoot, timeoutMs: number): Promise<readonly RebootRecord[]> {
    const { watch, canReadJournals } = this.#cluster
    const investigation = {
      getDetectedBoot: detectedBoot,
      watch: canReadJournals ? watch : undefined,
      clockSkewSeconds: this.#clockSkewS,
      retryTimeoutMs: timeoutMs,
    }
    return (await investigateReboots(this.#deps, investigation, this.#closing.signal)) ?? []
  }

  /** A peer that was rebooted on purpose is no sign of a blackout. */
  #findUnplannedBootMs(peer: NodeKey): number | undefined {
    const observation = toNodeObservation(peer, this.#views[peer.node])
    const [reboot] = this.#deps.journalTails.listReboots(peer, 1)
    if (observation && reboot && matchesObservedBoot(reboot, observation) && isExpectedReboot(reboot.verdict))
      return undefined
    return observation?.bootedMs
  }

  #buildDetectedBoot({ observation, peers }: UnexplainedBoot): DetectedBoot {
    const previousObservation = this.#unexplainedBoot === undefined ? undefined : this.#lastObservation
    const { host } = this
    return {
      ...this.key,
      bootedMs: observation.bootedMs,
      clockSkewMs: this.#clockSkewS * 1000,
      peers,
      peerBootsMs: peers.flatMap((node) => this.#findUnplannedBootMs({ ...this.key, node }) ?? []),
      host,
      bootId: observation.bootId,
      kernel: observation.kernel,
      previousObservation,
    }
  }
}

/**
 * Extracts the boot data from the status that a node reports about itself. Returns undefined if it has not reported one
 * yet.
 */
function toNodeObservation(key: NodeKey, view: NodeView | undefined): NodeObservation | undefined {
  const nodeStatus = view?.own
  if (view === undefined || nodeStatus === undefined) return undefined
  const { uptimeS, kernel, bootId } = nodeStatus.value
  const lrm = view.ha?.value.lrms.find(({ node }) => node === key.node)
  return {
    cluster: key.cluster,
    node: key.node,
    bootedMs: nodeStatus.at.wallMs - uptimeS * 1000,
    seenMs: nodeStatus.at.wallMs,
    uptimeS,
    kernel,
    bootId,
    ...(lrm === undefined || lrm.dead ? {} : { haActive: isLrmWatchdogActive(lrm) }),
  }
}

/**
 * Reports whether a node's HA local resource manager (LRM) has armed its watchdog. An idle LRM has disarmed the
 * watchdog and does not fence the node. An LRM in maintenance mode keeps the watchdog armed until its services have
 * been migrated. Only some versions report the watchdog's state, so in maintenance mode an unknown state is treated as
 * armed.
 */
function isLrmWatchdogActive({ state, watchdog }: LrmStatus): boolean {
  if (watchdog === 'unknown' && state.startsWith('maintenance')) return true
  return watchdog === 'active' || state === 'active' || state === 'lost_agent_lock'
}

/** The tolerance for comparing boot times. Uptime is reported in whole seconds, and requests take time. */
const BOOT_TIME_TOLERANCE_MS = 60_000

/** Reports whether `observation` and `reboot` refer to the same boot. */
function matchesObservedBoot(reboot: RebootRecord, observation: NodeObservation): boolean {
  if (reboot.bootId !== undefined && observation.bootId !== undefined) return reboot.bootId === observation.bootId
  return Math.abs(reboot.atMs - observation.bootedMs) <= BOOT_TIME_TOLERANCE_MS
}
