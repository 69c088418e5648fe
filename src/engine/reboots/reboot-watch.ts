import type { RebootsAnswer } from '../../ports/reboots.ts'
import { NodeRebootTracker } from './node-fate.ts'
import type { RebootWatchCluster, RebootWatchParts } from './parts.ts'

const FLUSH_MS = 10_000
const TICK_MS = 10_000
/** The longest time that a user's request waits for the analysis. */
const ANALYSIS_TIMEOUT_MS = 12_000
const MAX_REBOOTS = 50

/**
 * Detects node reboots, determines their causes, and keeps the logs that a node would lose in a crash. It only reads
 * cluster status, and the journals if that is allowed.
 */
export class RebootWatch {
  readonly #parts: RebootWatchParts
  readonly #trackers = new Map<string, NodeRebootTracker>()
  readonly #closing = new AbortController()
  #unsubscribe: readonly (() => void)[] = []
  #running: Promise<unknown> = Promise.resolve()

  constructor(parts: RebootWatchParts) {
    this.#parts = parts
  }

  start(): void {
    this.#unsubscribe = this.#parts.clusters.map((cluster) => {
      this.#checkCluster(cluster)
      return cluster.watch.subscribe(() => this.#checkCluster(cluster))
    })
    this.#running = Promise.all([this.#flushLoop(), this.#tickLoop()])
  }

  /** Stops all work and flushes the collected data to disk, if the disk is writable. */
  async stop(): Promise<void> {
    for (const end of this.#unsubscribe) end()
    this.#closing.abort()
    await Promise.all([...this.#trackers.values()].map((fate) => fate.close()))
    await this.#running
    while (this.#parts.tails.flush().more === true);
  }

  /**
   * Explains why a node rebooted. `node` is a node name, `CLUSTER/NODE` or a host name. `boot` counts back from the
   * newest, which is -1, and defaults to all known reboots. The newest reboot is analyzed first if necessary.
   */
  async reboots(node: string, boot?: number): Promise<RebootsAnswer> {
    const found = this.#find(node)
    if (typeof found === 'string') return { ok: false, code: 'no-such-node', sentence: found }
    const { key, host } = found
    await this.#waitWithTimeout(found.analyzeLatestReboot())
    const all = this.#parts.tails.judged(key, MAX_REBOOTS).map((each, index) => ({ ...each, boot: -1 - index }))
    const reboots = boot === undefined ? all : all.filter((each) => each.boot === boot)
    if (boot !== undefined && reboots.length === 0) return noSuchBoot(key.node, all.length, found.answers)
    return { ok: true, cluster: key.cluster, node: key.node, host, reboots }
  }

  /** Returns the error for each node of a cluster whose journal cannot be followed, keyed by node name. */
  journalErrors(cluster: string) {
    const trackers = [...this.#trackers.values()].filter(({ key }) => key.cluster === cluster)
    return Object.fromEntries(
      trackers.flatMap(({ key, journalError }) => (journalError ? [[key.node, journalError]] : [])),
    )
  }

  async #waitWithTimeout(knowing: Promise<void>): Promise<void> {
    const answered = new AbortController()
    const signal = AbortSignal.any([answered.signal, this.#closing.signal])
    await Promise.race([knowing, this.#parts.clock.sleep(ANALYSIS_TIMEOUT_MS, signal)])
    answered.abort()
  }

  #find(name: string): NodeRebootTracker | string {
    const fates = [...this.#trackers.values()]
    const byPath = fates.find(({ key }) => `${key.cluster}/${key.node}` === name)
    if (byPath !== undefined) return byPath
    const found = fates.filter(({ key, host }) => key.node === name || host === name)
    const [only] = found
    if (only !== undefined && found.length === 1) return only
    if (found.length > 1) {
      const paths = found.map(({ key }) => `${key.cluster}/${key.node}`).join(' or ')
      return `There are several nodes named ${name}: specify ${paths}.`
    }
    if (fates.length === 0) return 'No Proxmox node has responded yet.'
    return `There is no Proxmox node named ${name}. Known nodes: ${fates.map(({ key }) => key.node).join(', ')}.`
  }

  #checkCluster(cluster: RebootWatchCluster): void {
    const views = cluster.watch.views()
    for (const node of Object.keys(views.views)) {
      const key = { cluster: views.cluster, node }
      const id = JSON.stringify([key.cluster, key.node])
      const known = this.#trackers.get(id)
      const fate =
        known ??
        new NodeRebootTracker(key, cluster, this.#parts, (left, joined) =>
          this.#onMembershipChange(cluster, left, joined),
        )
      this.#trackers.set(id, fate)
      fate.look(views)
      if (known === undefined) fate.start()
    }
  }

  /** Maps corosync node IDs to node names, and notifies the trackers of the nodes that left or joined. */
  #onMembershipChange({ watch }: RebootWatchCluster, left: readonly number[], joined: readonly number[]): void {
    const { cluster, views } = watch.views()
    const members = Object.values(views).flatMap(({ status }) => status?.value.members ?? [])
    const fatesOf = (ids: readonly number[]) => {
      const names = new Set(members.filter(({ nodeId }) => ids.includes(nodeId)).map(({ name }) => name))
      return [...this.#trackers.values()].filter(({ key }) => key.cluster === cluster && names.has(key.node))
    }
    for (const fate of fatesOf(left)) fate.left()
    for (const fate of fatesOf(joined)) fate.joined()
  }

  async #flushLoop(): Promise<void> {
    const { clock, tails } = this.#parts
    while (!this.#closing.signal.aborted) {
      await clock.sleep(FLUSH_MS, this.#closing.signal)
      // Write the copied journal lines in batches, so that the engine can commit its own changes in between. Disk
      // failures are ignored here, because the engine reports them.
      while (!this.#closing.signal.aborted && tails.flush().more === true) await clock.sleep(0, this.#closing.signal)
    }
  }

  async #tickLoop(): Promise<void> {
    while (!this.#closing.signal.aborted) {
      await this.#parts.clock.sleep(TICK_MS, this.#closing.signal)
      if (this.#closing.signal.aborted) return
      for (const fate of this.#trackers.values()) fate.tick()
    }
  }
}

function noSuchBoot(node: string, known: number, answers: boolean): RebootsAnswer {
  const sentence =
    known > 0
      ? `Only ${known} reboot${known === 1 ? '' : 's'} of ${node} ${known === 1 ? 'has' : 'have'} been recorded.`
      : answers
        ? `No reboots of ${node} have been recorded yet.`
        : `No reboots of ${node} have been recorded. The node is not responding, so its journal cannot be read.`
  return { ok: false, code: 'no-such-boot', sentence }
}
