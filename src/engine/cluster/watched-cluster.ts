import { CHECKS, declaredBy } from '../../core/checks/catalog.ts'
import { type CheckInputs, type ClusterInputs, clusterContext } from '../../core/checks/frame/context.ts'
import { type AlertObservation, type OccurrenceIds, observationsOf, runChecks } from '../../core/checks/frame/judge.ts'
import { followJournal } from '../../core/checks/frame/reading.ts'
import type { BootsByNode } from '../../core/cluster/boots.ts'
import { updateBootRecords } from '../../core/cluster/boots.ts'
import {
  type CleanStop,
  type CleanStopIndicators,
  completedCleanStops,
  mergeCleanStops,
  updateCleanStopIndicators,
} from '../../core/cluster/clean-stops.ts'
import { peersViewFromModel } from '../../core/cluster/feeds.ts'
import { nodesOfHosts } from '../../core/cluster/matching.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import type { PeersView } from '../../core/state/types.ts'
import { type At, elapsedMs, later, reached } from '../../core/time.ts'
import { MissedGuestStarter } from './missed-guests.ts'
import type { ClusterMonitorParts, MonitoredCluster } from './parts.ts'
import { ReadingPoller, type ReadTarget } from './reading-poller.ts'

export type ClusterEvaluation = {
  readonly peers: PeersView | undefined
  readonly findings: readonly AlertObservation[]
  /** The time at which to evaluate the cluster again even if nothing changes. */
  readonly wakeAt: At | undefined
}

const READINGS = declaredBy(CHECKS.cluster, (check) => check.readings)
const JOURNAL_READINGS = declaredBy(CHECKS.cluster, (check) => check.journals)

/** A cached model of this age is recomputed before it is returned. */
const MODEL_CACHE_MS = 1_000
/**
 * The minimum interval between runs of the checks. The guards receive every change immediately, but the checks are more
 * expensive.
 */
const CHECK_INTERVAL_MS = 5_000
/**
 * How long this machine's addresses are cached. They rarely change, and listing the network interfaces costs about as
 * much as building the model.
 */
const OWN_ADDRESSES_CACHE_MS = 15_000

/** Holds the latest model of one cluster and the state that is carried from one evaluation to the next. */
export class WatchedCluster {
  readonly #parts: ClusterMonitorParts
  #cluster: MonitoredCluster
  readonly #missedGuestStarter: MissedGuestStarter
  readonly #stopListening: () => void
  #model: ClusterModel | undefined
  #boots: BootsByNode = {}
  #shutdownSigns: CleanStopIndicators = {}
  #episodes: OccurrenceIds = {}
  readonly #seenAsNodes = new Set<string>()
  #ownAddresses: { readonly at: At; readonly value: readonly string[] } | undefined
  #checksDueAt: At | undefined
  #inputs: ClusterInputs = {}
  readonly #poller: ReadingPoller | undefined
  readonly #watchedSince: At
  readonly #journals = new Map<string, unknown>()

  constructor(cluster: MonitoredCluster, parts: ClusterMonitorParts, onChange: () => void) {
    this.#cluster = cluster
    this.#parts = parts
    this.#watchedSince = parts.clock.now()
    this.#missedGuestStarter = new MissedGuestStarter(cluster.watch, parts, onChange)
    this.#stopListening = cluster.watch.subscribe(onChange)
    const source = cluster.watch.checkSource
    this.#poller =
      source &&
      new ReadingPoller({
        ...{ clock: parts.clock, source, readings: READINGS, journals: this.#journals },
        store: parts.readingStoreOf?.(cluster.watch.cluster),
        targets: () => this.#readTargets(),
        clusters: () => [this.lastModel()],
      })
  }

  /** The inputs of the most recent evaluation, excluding the model. */
  get inputs(): ClusterInputs {
    return this.#inputs
  }

  followJournal(node: string, lines: readonly string[]): void {
    followJournal(this.#journals, JOURNAL_READINGS, lines, { node, now: this.#parts.clock.now() })
  }

  get name(): string {
    return this.#cluster.watch.cluster
  }

  /** The number of API endpoints that are polled. */
  get endpoints(): number {
    return this.#cluster.watch.endpoints().filter(({ endpoint }) => endpoint !== '').length
  }

  usesSameWatch({ watch }: MonitoredCluster): boolean {
    return watch === this.#cluster.watch
  }

  /** Applies new settings to this cluster without losing its state. */
  configure(cluster: MonitoredCluster): void {
    this.#cluster = cluster
    this.#checksDueAt = undefined
  }

  model(): ClusterModel {
    const known = this.#model
    if (known !== undefined && elapsedMs(known.at, this.#parts.clock.now()) < MODEL_CACHE_MS) return known
    return this.#rebuildModel()
  }

  /** Returns the model of the last evaluation, which is at most a few seconds old. */
  lastModel(): ClusterModel {
    return this.#model ?? this.#rebuildModel()
  }

  review(shared: Pick<CheckInputs, 'open' | 'settings'>): ClusterEvaluation {
    const model = this.#rebuildModel()
    const { name } = this
    const parts = this.#parts
    this.#boots = updateBootRecords(this.#boots, model)
    this.#shutdownSigns = updateCleanStopIndicators(this.#shutdownSigns, model)
    const hosts = parts.hostsOf(name)
    const fromJournals = parts.cleanStops?.(name) ?? {}
    const peers = peersViewFromModel(model, hosts, this.#currentOwnAddresses(model.at), {
      views: this.#cluster.watch.views(),
      outsiders: parts.outsiders?.(),
      cleanStops: mergeCleanStops(completedCleanStops(this.#shutdownSigns), fromJournals),
    })
    for (const host of peers?.nodes ?? []) this.#seenAsNodes.add(host)
    this.#inputs = {
      ...shared,
      boots: this.#boots,
      stops: withJournalShutdowns(this.#shutdownSigns, fromJournals, model),
      clues: {
        ...parts.clues?.(name),
        hosts,
        watchedSince: this.#watchedSince,
        seenAsNodes: [...this.#seenAsNodes],
        endpoints: this.#cluster.watch.endpoints(),
        nodesExpectedDown: this.#nodesExpectedDown(model),
        powerFailure: parts.powerFailure?.(name),
      },
      readings: this.#poller?.records,
      journals: this.#journals,
      grantCommand: this.#cluster.watch.checkSource?.grantCommand,
    }
    const startAt = this.#cluster.startMissed ? this.#missedGuestStarter.step(model, this.#boots) : undefined
    const dueAt = this.#checksDueAt
    if (dueAt !== undefined && !reached(dueAt, model.at)) {
      return { peers, findings: [], wakeAt: startAt !== undefined && reached(startAt, dueAt) ? startAt : dueAt }
    }
    this.#checksDueAt = later(model.at, CHECK_INTERVAL_MS)
    const checked = runChecks('cluster', CHECKS.cluster, clusterContext(model, this.#inputs))
    const { findings, episodes } = observationsOf(checked, this.#episodes)
    this.#episodes = episodes
    return { peers, findings, wakeAt: startAt }
  }

  async close(): Promise<void> {
    this.#stopListening()
    await Promise.all([this.#missedGuestStarter.close(), this.#poller?.close()])
  }

  /** Returns the targets to poll: the cluster itself and its online nodes, except nodes that are shutting down. */
  #readTargets(): readonly ReadTarget[] {
    const model = this.#model
    if (model?.trusted !== true) return []
    const nodes = model.nodes.filter(({ name, online }) => online === true && this.#inputs.stops?.[name] === undefined)
    return [{ node: '' }, ...nodes.map(({ name }) => ({ node: name, boot: this.#boots[name]?.number }))]
  }

  #currentOwnAddresses(now: At): readonly string[] {
    if (this.#ownAddresses === undefined || elapsedMs(this.#ownAddresses.at, now) >= OWN_ADDRESSES_CACHE_MS) {
      this.#ownAddresses = { at: now, value: this.#parts.ownAddresses() }
    }
    return this.#ownAddresses.value
  }

  #rebuildModel(): ClusterModel {
    this.#model = buildClusterModel(this.#cluster.watch.views(), this.#parts.clock.now(), this.#cluster.pollMs)
    return this.#model
  }

  #nodesExpectedDown({ nodes }: ClusterModel): readonly string[] {
    return nodesOfHosts(this.#parts.hostsInHands?.() ?? [], nodes, this.#parts.hostsOf(this.name))
  }
}

/**
 * Adds the clean shutdowns that were found in the nodes' journals. A shutdown is included until its node is online
 * again.
 */
function withJournalShutdowns(
  signs: CleanStopIndicators,
  fromJournals: Readonly<Record<string, CleanStop>>,
  { nodes }: ClusterModel,
): CleanStopIndicators {
  const there = new Set(nodes.filter(({ isThere }) => isThere === true).map(({ name }) => name))
  const gone = Object.entries(fromJournals).filter(([node]) => !there.has(node))
  return mergeCleanStops(signs, Object.fromEntries(gone.map(([node, stop]) => [node, { ...stop, gone: true }])))
}
