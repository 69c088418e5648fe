import { elapsedMs, type Instant } from '../../core/time.ts'
import type { NodeKey } from '../../ports/journal-tails.ts'
import type { RebootListResult } from '../../ports/reboots.ts'
import type { RebootWatchDeps, RebootWatchTarget } from './deps.ts'
import { type MembershipReport, NodeRebootTracker } from './node-reboot-tracker.ts'

const FLUSH_INTERVAL_MS = 10_000
/** While nothing happens, the nodes' journal lines and last replies are written only this often, to spare SD cards. */
const IDLE_FLUSH_INTERVAL_MS = 600_000
const TICK_INTERVAL_MS = 10_000
/** How long a user's request waits for the latest reboot to be analyzed. */
const ANALYSIS_TIMEOUT_MS = 12_000
const MAX_REBOOTS = 50

/**
 * Detects node reboots, determines their causes, and keeps a copy of the logs that a node would lose in a crash. It
 * changes nothing on the nodes: it only reads the cluster status and, if permitted, the journals.
 */
export class RebootWatch {
  readonly #deps: RebootWatchDeps
  readonly #untrackedExits = new Set<string>()
  readonly #trackers = new Map<string, NodeRebootTracker>()
  readonly #closing = new AbortController()
  /** Each response changes only one node's view. */
  readonly #inspectedViews = new WeakSet<object>()
  /** The members of each cluster when the records of all other nodes were last removed. */
  readonly #members = new Map<string, string>()
  /** The times of the statuses of former nodes. A later node with the same name is not compared with them. */
  readonly #formerStatusTimes = new WeakSet<Instant>()
  #unsubscribe: readonly (() => void)[] = []
  #running: Promise<unknown> = Promise.resolve()

  constructor(deps: RebootWatchDeps) {
    this.#deps = deps
  }

  start(): void {
    this.#unsubscribe = this.#deps.clusters.map((cluster) => {
      this.#checkCluster(cluster)
      return cluster.watch.subscribe(() => this.#checkCluster(cluster))
    })
    this.#running = Promise.all([this.#flushLoop(), this.#tickLoop()])
  }

  /** Stops all work and flushes the collected data to disk, if the disk is writable. */
  async stop(): Promise<void> {
    for (const unsubscribe of this.#unsubscribe) unsubscribe()
    this.#closing.abort()
    await Promise.all([...this.#trackers.values()].map((tracker) => tracker.close()))
    await this.#running
    while (this.#deps.journalTails.flush().hasMore === true);
  }

  /**
   * Returns a node's reboots and their causes. `node` is a node name, `CLUSTER/NODE` or a host name. `boot` selects a
   * single reboot: -1 is the latest, -2 the one before, and so on. If it is omitted, all known reboots are returned.
   * The latest reboot is analyzed first if necessary.
   */
  async reboots(node: string, boot?: number): Promise<RebootListResult> {
    const found = this.#findTracker(node)
    if (typeof found === 'string') return { ok: false, code: 'no-such-node', sentence: found }
    const { key, host } = found
    await this.#waitWithTimeout(found.analyzeLatestReboot())
    const allReboots = this.#deps.journalTails
      .listReboots(key, MAX_REBOOTS)
      .map((reboot, index) => ({ ...reboot, boot: -1 - index }))
    const reboots = boot === undefined ? allReboots : allReboots.filter((reboot) => reboot.boot === boot)
    if (boot !== undefined && reboots.length === 0)
      return noSuchBootFailure(key.node, allReboots.length, found.isResponding)
    return { ok: true, cluster: key.cluster, node: key.node, host, reboots }
  }

  /** Returns the errors from polling the journals of a cluster's nodes, keyed by node name. */
  journalErrors(cluster: string) {
    const trackers = [...this.#trackers.values()].filter(({ key }) => key.cluster === cluster)
    return Object.fromEntries(
      trackers.flatMap(({ key, journalError }) => (journalError ? [[key.node, journalError]] : [])),
    )
  }

  isJournalBehind({ cluster, node }: NodeKey): boolean {
    return this.#trackers.get(JSON.stringify([cluster, node]))?.isJournalBehind === true
  }

  async #waitWithTimeout(analysis: Promise<void>): Promise<void> {
    const timeoutAbort = new AbortController()
    const signal = AbortSignal.any([timeoutAbort.signal, this.#closing.signal])
    await Promise.race([analysis, this.#deps.clock.sleep(ANALYSIS_TIMEOUT_MS, signal)])
    timeoutAbort.abort()
  }

  #findTracker(name: string): NodeRebootTracker | string {
    const trackers = [...this.#trackers.values()]
    const byPath = trackers.find(({ key }) => `${key.cluster}/${key.node}` === name)
    if (byPath !== undefined) return byPath
    const found = trackers.filter(({ key, host }) => key.node === name || host === name)
    const [match] = found
    if (match !== undefined && found.length === 1) return match
    if (found.length > 1) {
      const paths = found.map(({ key }) => `${key.cluster}/${key.node}`).join(' or ')
      return `There are several nodes named ${name}: specify ${paths}.`
    }
    if (trackers.length === 0) return 'No Proxmox node has responded yet.'
    return `There is no Proxmox node named ${name}. Known nodes: ${trackers.map(({ key }) => key.node).join(', ')}.`
  }

  #checkCluster(cluster: RebootWatchTarget): void {
    const views = cluster.watch.views()
    const members = cluster.listMembers?.()
    if (members !== undefined) this.#forgetFormerNodes(views.cluster, members)
    for (const view of Object.values(views.views)) {
      const { node } = view
      const isFormer = members?.includes(node) === false
      if (isFormer && view.own) this.#formerStatusTimes.add(view.own.at)
      if (isFormer || this.#inspectedViews.has(view) || (view.own && this.#formerStatusTimes.has(view.own.at))) continue
      this.#inspectedViews.add(view)
      const key = { cluster: views.cluster, node }
      const id = JSON.stringify([key.cluster, key.node])
      const existing = this.#trackers.get(id)
      const tracker =
        existing ??
        new NodeRebootTracker(key, cluster, this.#deps, (report) => this.#onMembershipChange(cluster, report))
      this.#trackers.set(id, tracker)
      tracker.inspect(views)
      if (existing === undefined) tracker.start()
    }
  }

  /** Discards the history of the nodes that have left, so that a later node with the same name starts afresh. */
  #forgetFormerNodes(cluster: string, members: readonly string[]): void {
    if (this.#members.get(cluster) === members.join()) return
    const isFormer = (key: NodeKey) => key.cluster === cluster && !members.includes(key.node)
    for (const [id, tracker] of this.#trackers) {
      if (!isFormer(tracker.key)) continue
      this.#trackers.delete(id)
      this.#running = Promise.all([this.#running, tracker.close()])
    }
    if (this.#deps.journalTails.forget({ node: isFormer }).ok) this.#members.set(cluster, members.join())
  }

  /** Maps corosync node IDs to node names, and notifies the trackers of the nodes that left or joined. */
  #onMembershipChange(
    { watch, findHostName }: RebootWatchTarget,
    { left, joined, isFromEarlierBoot }: MembershipReport,
  ): void {
    const { cluster, views } = watch.views()
    const { rebootCallbacks, clock } = this.#deps
    const members = Object.values(views).flatMap(({ status }) => status?.value.members ?? [])
    for (const [node, nodeId = 0] of new Map(members.map(({ name, nodeId }) => [name, nodeId]))) {
      const id = JSON.stringify([cluster, node])
      const tracker = this.#trackers.get(id)
      if (left.includes(nodeId) && !isFromEarlierBoot) tracker?.recordCleanClusterExit()
      if (joined.includes(nodeId)) tracker?.recordRejoin()
      // A node that has been off since this process started has no tracker.
      if (left.includes(nodeId) && tracker === undefined && !this.#untrackedExits.has(id)) {
        this.#untrackedExits.add(id)
        rebootCallbacks.onCleanShutdown({ cluster, node }, findHostName(node), 'shut-down', clock.now(), {
          isGuess: true,
        })
      }
      if (joined.includes(nodeId) && this.#untrackedExits.delete(id))
        rebootCallbacks.onShutdownEnded?.({ cluster, node }, findHostName(node))
    }
  }

  async #flushLoop(): Promise<void> {
    const { clock, journalTails } = this.#deps
    let flushedAt = clock.now()
    while (!this.#closing.signal.aborted) {
      await clock.sleep(FLUSH_INTERVAL_MS, this.#closing.signal)
      const isIdle = !journalTails.hasPendingRecords && [...this.#trackers.values()].every(({ isQuiet }) => isQuiet)
      if (isIdle && elapsedMs(flushedAt, clock.now()) < IDLE_FLUSH_INTERVAL_MS) continue
      flushedAt = clock.now()
      // Write the copied journal lines in batches, so that the engine can commit its own changes in between. Disk
      // failures are ignored here, because the engine reports them.
      while (!this.#closing.signal.aborted && journalTails.flush().hasMore === true)
        await clock.sleep(0, this.#closing.signal)
    }
  }

  async #tickLoop(): Promise<void> {
    while (!this.#closing.signal.aborted) {
      await this.#deps.clock.sleep(TICK_INTERVAL_MS, this.#closing.signal)
      if (this.#closing.signal.aborted) return
      for (const tracker of this.#trackers.values()) tracker.tick()
    }
  }
}

function noSuchBootFailure(node: string, knownCount: number, isResponding: boolean): RebootListResult {
  const sentence =
    knownCount > 0
      ? `Only ${knownCount} reboot${knownCount === 1 ? '' : 's'} of ${node} ${knownCount === 1 ? 'has' : 'have'} been recorded.`
      : isResponding
        ? `No reboots of ${node} have been recorded yet.`
        : `No reboots of ${node} have been recorded. The node is not responding, so its journal cannot be read.`
  return { ok: false, code: 'no-such-boot', sentence }
}
