import type { ClusterViews, Lrm, NodeView } from '../../core/cluster/types.ts'
import { hasRebootedSince } from '../../core/reboots/boot-change.ts'
import { parseMembershipChanges } from '../../core/reboots/departures.ts'
import { scanLiveJournal } from '../../core/reboots/live.ts'
import { severityOf } from '../../core/reboots/weight.ts'
import { type At, elapsedMs } from '../../core/time.ts'
import type { NodeKey, NodeObservation, RebootRecord } from '../../ports/journal-tails.ts'
import type { DetectedBoot } from './evidence.ts'
import { FenceDetector } from './fence-signs.ts'
import { investigateReboots } from './inquiry.ts'
import { JournalFollower } from './journal-follower.ts'
import { JOURNAL_POLL_INTERVAL_MS, type RebootWatchCluster, type RebootWatchParts } from './parts.ts'

/** A node that has not responded for this long counts as unreachable, and its journal is not polled. */
const UNREACHABLE_AFTER_MS = 60_000
/** How long to keep trying to read the journal of a node after it has rebooted. */
const JOURNAL_WAIT_MS = 600_000

/** A newly detected boot whose cause has not been recorded yet. */
type UnexplainedBoot = { readonly seen: NodeObservation; readonly peers: readonly string[] }

/** Receives the corosync node IDs of the members that left and joined. */
export type MembershipListener = (left: readonly number[], joined: readonly number[]) => void

/** Tracks one node, detects its reboots and determines their cause. */
export class NodeRebootTracker {
  readonly key: NodeKey
  readonly #cluster: RebootWatchCluster
  readonly #parts: RebootWatchParts
  readonly #closing = new AbortController()
  readonly #fenceDetector: FenceDetector
  readonly #follower: JournalFollower
  /** Called with the IDs of the members that this node's corosync saw leave and join. */
  readonly #onMembershipChange: MembershipListener
  #leavingNodeIds: readonly number[] = []
  /** The node's last known status. It is not updated after a reboot until the cause has been recorded. */
  #lastObservation: NodeObservation | undefined
  #lastSeenAt: At | undefined
  #clockSkewS = 0
  #unexplainedBoot: UnexplainedBoot | undefined
  #runningAnalysis: Promise<void> | undefined
  #requestedAnalysis: Promise<void> | undefined

  constructor(key: NodeKey, cluster: RebootWatchCluster, parts: RebootWatchParts, moved: MembershipListener) {
    const { clock, tails, reporting, followMs = JOURNAL_POLL_INTERVAL_MS } = parts
    this.key = key
    this.#cluster = cluster
    this.#parts = parts
    this.#onMembershipChange = moved
    this.#lastObservation = tails.seen(key)
    this.#fenceDetector = new FenceDetector(key, clock, reporting, () => this.host)
    const cursor = this.#lastObservation?.cursor
    this.#follower = new JournalFollower(key, {
      clock,
      watch: cluster.watch,
      tails,
      followMs,
      cursor,
      answers: () => this.answers,
      followed: (reached, bootId) => this.#saveCursor(reached, bootId),
      live: (lines) => this.#onLiveLines(lines),
      newLines: (lines) => parts.newLines?.(key, lines),
      recentLines: (lines) => parts.recentLines?.(key, lines),
      log: parts.log,
    })
  }

  get journalError() {
    return this.#follower.error
  }

  get host(): string | undefined {
    return this.#cluster.hostOf(this.key.node)
  }

  /** True if the node has responded recently. */
  get answers(): boolean {
    return (
      this.#lastSeenAt !== undefined && elapsedMs(this.#lastSeenAt, this.#parts.clock.now()) <= UNREACHABLE_AFTER_MS
    )
  }

  start(): void {
    this.#fenceDetector.start()
    const [newest] = this.#parts.tails.judged(this.key, 1)
    if (newest !== undefined)
      this.#parts.reporting.remembered?.({ ...this.key, verdict: newest.verdict, atMs: newest.atMs })
    if (this.#cluster.journals) this.#follower.start()
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all([this.#follower.close(), this.#runningAnalysis, this.#requestedAnalysis])
  }

  /** Checks whether the node has rebooted. Call it whenever the cluster's state changes. */
  look(views: ClusterViews): void {
    const own = views.views[this.key.node]?.own
    const seen = observationOf(this.key, views.views[this.key.node])
    if (own === undefined || seen === undefined || own.at === this.#lastSeenAt) return
    const { clockS, clockOursS } = own.value
    if (clockS !== undefined && clockOursS !== undefined) this.#clockSkewS = clockS - clockOursS
    const before = this.#unexplainedBoot?.seen ?? this.#lastObservation
    const passedMs =
      this.#lastSeenAt === undefined
        ? Math.max(0, seen.seenMs - (before?.seenMs ?? seen.seenMs))
        : elapsedMs(this.#lastSeenAt, own.at)
    this.#lastSeenAt = own.at
    if (before === undefined || !hasRebootedSince(before, seen, passedMs)) return this.#updateSameBoot(seen, before)
    const peers = Object.keys(views.views).filter((node) => node !== this.key.node)
    this.#fenceDetector.noteReboot()
    this.#unexplainedBoot = { seen, peers }
    this.#runningAnalysis ??= this.#analyzeUntilDone().finally(() => {
      this.#runningAnalysis = undefined
    })
  }

  /** Records that the peers saw this node leave the cluster cleanly. */
  left(): void {
    this.#fenceDetector.left()
  }

  joined(): void {
    this.#fenceDetector.joined()
  }

  /** Expires warnings that have timed out. */
  tick(): void {
    this.#fenceDetector.tick()
  }

  /**
   * Analyzes the most recent reboot if that has not been done yet, which is the case for a node that the watchdog had
   * not seen before. No event is reported for this reboot.
   */
  analyzeLatestReboot(): Promise<void> {
    if (this.#runningAnalysis !== undefined) return this.#runningAnalysis
    const seen = this.#lastObservation
    const newest = this.#parts.tails.judged(this.key, 1)[0]
    if (seen === undefined || !this.answers || (newest !== undefined && startedObservedBoot(newest, seen)))
      return Promise.resolve()
    this.#requestedAnalysis ??= this.#analyzeReboots(() => this.#detectedBoot({ seen, peers: [] }), 0)
      .then((reboots) => {
        for (const reboot of reboots) this.#parts.tails.addReboot(reboot)
      })
      .finally(() => {
        this.#requestedAnalysis = undefined
      })
    return this.#requestedAnalysis
  }

  #onLiveLines(lines: readonly string[]): void {
    this.#fenceDetector.take(scanLiveJournal(this.key.node, lines), this.#lastObservation?.haActive)
    const { left, joined, pending } = parseMembershipChanges(lines, this.#leavingNodeIds)
    this.#leavingNodeIds = pending
    if (left.length + joined.length > 0) this.#onMembershipChange(left, joined)
  }

  #updateSameBoot(seen: NodeObservation, before: NodeObservation | undefined): void {
    const bootId = seen.bootId ?? before?.bootId
    const bootedMs = before?.bootedMs ?? seen.bootedMs
    const known = { ...seen, bootedMs, ...(bootId === undefined ? {} : { bootId }) }
    if (this.#unexplainedBoot !== undefined) {
      this.#unexplainedBoot = { ...this.#unexplainedBoot, seen: known }
      return
    }
    const cursor = before?.cursor
    this.#saveObservation({ ...known, ...(cursor === undefined ? {} : { cursor }) })
  }

  #saveObservation(seen: NodeObservation): void {
    this.#lastObservation = seen
    this.#parts.tails.see(seen)
  }

  #saveCursor(cursor: string, bootId: string | undefined): void {
    const seen = this.#lastObservation
    // The stored journal cursor is not advanced into a new boot until the cause of the reboot has been recorded.
    // Otherwise the watchdog could not find the end of the previous boot after a restart.
    if (seen === undefined || (bootId !== undefined && seen.bootId !== undefined && bootId !== seen.bootId)) return
    if (this.#unexplainedBoot !== undefined) return
    this.#saveObservation({ ...seen, cursor, ...(bootId === undefined ? {} : { bootId }) })
  }

  /**
   * Determines the cause of the latest reboot. If the node reboots again in the meantime, the analysis is repeated,
   * because the journal contains both reboots.
   */
  async #analyzeUntilDone(): Promise<void> {
    while (this.#unexplainedBoot !== undefined && !this.#closing.signal.aborted) {
      const { bootedMs } = this.#unexplainedBoot.seen
      const current = () => this.#unexplainedBoot?.seen.bootedMs === bootedMs
      const begun = this.#detectedBoot(this.#unexplainedBoot)
      const reboots = await this.#analyzeReboots(
        () => (current() ? this.#detectedBoot(this.#unexplainedBoot as UnexplainedBoot) : begun),
        JOURNAL_WAIT_MS,
      )
      if (this.#closing.signal.aborted || !current()) continue
      this.#recordReboots(reboots)
    }
  }

  #recordReboots(reboots: readonly RebootRecord[]): void {
    const { seen } = this.#unexplainedBoot as UnexplainedBoot
    this.#unexplainedBoot = undefined
    for (const reboot of reboots) this.#parts.tails.addReboot(reboot)
    // The node's status is stored in the same transaction as the reboot causes, so that each reboot is reported once.
    this.#saveObservation(seen)
    this.#parts.tails.flush()
    const { host } = this
    for (const { verdict, atMs } of reboots) {
      const about = { ...this.key, verdict, atMs, severity: severityOf(verdict) }
      this.#parts.reporting.rebooted({ ...about, host })
    }
  }

  async #analyzeReboots(begun: () => DetectedBoot, patienceMs: number): Promise<readonly RebootRecord[]> {
    const { watch, journals } = this.#cluster
    const inquiry = { begun, watch: journals ? watch : undefined, skewS: this.#clockSkewS, patienceMs }
    return (await investigateReboots(this.#parts, inquiry, this.#closing.signal)) ?? []
  }

  #detectedBoot({ seen, peers }: UnexplainedBoot): DetectedBoot {
    const before = this.#unexplainedBoot === undefined ? undefined : this.#lastObservation
    const { host } = this
    return {
      ...this.key,
      bootedMs: seen.bootedMs,
      peers,
      host,
      bootId: seen.bootId,
      kernel: seen.kernel,
      before,
    }
  }
}

/**
 * Extracts the boot data from the status that a node reports about itself. Returns undefined if it has not reported one
 * yet.
 */
function observationOf(key: NodeKey, view: NodeView | undefined): NodeObservation | undefined {
  const own = view?.own
  if (view === undefined || own === undefined) return undefined
  const { uptimeS, kernel, bootId } = own.value
  const lrm = view.ha?.value.lrms.find(({ node }) => node === key.node)
  return {
    cluster: key.cluster,
    node: key.node,
    bootedMs: own.at.wallMs - uptimeS * 1000,
    seenMs: own.at.wallMs,
    uptimeS,
    kernel,
    bootId,
    ...(lrm === undefined || lrm.dead ? {} : { haActive: isLrmWatchdogActive(lrm) }),
  }
}

/**
 * Reports whether a node's local resource manager (LRM) has its watchdog open. An idle LRM has closed it and does not
 * fence itself. An LRM in maintenance keeps it open until its services have moved, which only some versions report.
 */
function isLrmWatchdogActive({ state, watchdog }: Lrm): boolean {
  if (watchdog === 'unknown' && state.startsWith('maintenance')) return true
  return watchdog === 'active' || state === 'active' || state === 'lost_agent_lock'
}

/** The tolerance for comparing boot times. Uptime is reported in whole seconds, and requests take time. */
const BOOT_TIME_TOLERANCE_MS = 60_000

/** Reports whether the given reboot started the boot in which the node was observed. */
function startedObservedBoot(reboot: RebootRecord, seen: NodeObservation): boolean {
  if (reboot.bootId !== undefined && seen.bootId !== undefined) return reboot.bootId === seen.bootId
  return Math.abs(reboot.atMs - seen.bootedMs) <= BOOT_TIME_TOLERANCE_MS
}
