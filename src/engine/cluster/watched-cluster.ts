import { updateEndedFailures } from '../../core/checks/backups/backup-results.ts'
import { CHECKS, collectDeclarations } from '../../core/checks/catalog.ts'
import { buildFailoverFacts, clusterSettingsReading } from '../../core/checks/cluster/failover-readings.ts'
import { tokenPrivilegesReading } from '../../core/checks/cluster/lost-privileges.ts'
import { createTokenExpiryReading } from '../../core/checks/cluster/token-expiry.ts'
import { type CheckInputs, type ClusterInputs, createClusterContext } from '../../core/checks/frame/context.ts'
import type { CoolingAlert } from '../../core/checks/frame/evaluate.ts'
import {
  type AlertObservation,
  type OccurrenceIds,
  runChecks,
  toAlertObservations,
} from '../../core/checks/frame/evaluate.ts'
import { applyJournalLines, type Reading, readingKey } from '../../core/checks/frame/reading.ts'
import { followTroubles, isAwaited, type Troubles } from '../../core/checks/frame/troubles.ts'
import { listWitnessedOomKills } from '../../core/checks/guests/oom-kills.ts'
import { getLatestDiskList } from '../../core/checks/storage/disk-list.ts'
import type { BootsByNode } from '../../core/cluster/boots.ts'
import { updateBootRecords } from '../../core/cluster/boots.ts'
import {
  type CleanStop,
  type CleanStopIndicators,
  completedCleanStops,
  mergeCleanStops,
  updateCleanStopIndicators,
  withStopProgress,
  withStoppedGuests,
} from '../../core/cluster/clean-stops.ts'
import type { EndedBackupFailures, ExternalFacts } from '../../core/cluster/external-facts.ts'
import { findStaleAt } from '../../core/cluster/freshness.ts'
import { listNodeNamesForHosts } from '../../core/cluster/host-matching.ts'
import { createIdentities, type Identities, listFormerHosts, updateIdentities } from '../../core/cluster/identities.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { buildPeerViewFromModel } from '../../core/cluster/peer-view.ts'
import type { ReadinessFacts } from '../../core/cluster/readiness-facts.ts'
import { type StorageAbsences, updateStorageAbsences } from '../../core/cluster/storage-absences.ts'
import type { DependencyCluster } from '../../core/dependencies/detect.ts'
import { predictRepair } from '../../core/guests/repair-outlook.ts'
import { bulkStartsReading, listBulkStarts } from '../../core/guests/start/bulk-starts.ts'
import { findGateState } from '../../core/guests/start/node-runs.ts'
import { asRow } from '../../core/lenient-parse.ts'
import type { ClusterPeerStatus } from '../../core/state/types.ts'
import { addMs, elapsedMs, type Instant, isReached } from '../../core/time.ts'
import type { ReadingStore } from '../../ports/check-source.ts'
import type { ClusterMonitorDeps, MonitoredCluster } from './deps.ts'
import { GuestRecorder } from './guest-recorder.ts'
import { ReadingPoller, type ReadTarget } from './reading-poller.ts'
import { ServiceWatcher } from './service-watcher.ts'

export type ClusterEvaluation = {
  readonly peers: ClusterPeerStatus | undefined
  readonly findings: readonly AlertObservation[]
  /** The times at which to evaluate the cluster again even if nothing changes. */
  readonly deadlines: readonly (Instant | undefined)[]
}

const READINGS = collectDeclarations(CHECKS.cluster, (check) => check.readings)
const JOURNAL_READINGS = [
  ...collectDeclarations(CHECKS.cluster, ({ journals = [], quotedJournals = [] }) => [...journals, ...quotedJournals]),
  bulkStartsReading,
]

/** How long `model()` returns the cached cluster model before rebuilding it. */
const MODEL_CACHE_MS = 1_000
/**
 * The minimum interval between runs of the health checks. The data for the safety guards is updated on every
 * evaluation, but the checks are too expensive to run that often. They also run at this pace while they wait for a
 * trouble to end.
 */
const CHECK_INTERVAL_MS = 5_000
const IDENTITIES_KEY = 'identities'
const BACKUP_FAILURES_KEY = 'ended-backup-failures'
const STORAGE_ABSENCES_KEY = 'storage-absences'
const JOURNALS_KEY = 'journal-values'
/**
 * How often guests, disks and nodes are compared with the stored ones. The first comparison waits as long, because an
 * endpoint of another cluster is recognized only once the others have responded.
 */
const IDENTITY_INTERVAL_MS = 30_000

/** Holds the latest model of one cluster and the state that is carried from one evaluation to the next. */
export class WatchedCluster {
  readonly #deps: ClusterMonitorDeps
  #cluster: MonitoredCluster
  readonly #guests: GuestRecorder
  readonly #services: ServiceWatcher
  readonly #unsubscribe: () => void
  #model: ClusterModel | undefined
  #boots: BootsByNode = {}
  #shutdownIndicators: CleanStopIndicators = {}
  readonly #store: ReadingStore | undefined
  #occurrenceIds: OccurrenceIds = {}
  #endedBackupFailures: EndedBackupFailures
  #storageAbsences: StorageAbsences
  #identities: Identities
  #identitiesDueAt: Instant
  #members: readonly string[] | undefined
  #checksDueAt: Instant | undefined
  #troubles: Troubles = new Map()
  #inputs: ClusterInputs = {}
  readonly #poller: ReadingPoller | undefined
  readonly #watchedSince: Instant
  readonly #journals: Map<string, unknown>
  /** The entries of `#journals` that are kept across restarts. */
  #storedJournals: Readonly<Record<string, unknown>>

  constructor(cluster: MonitoredCluster, deps: ClusterMonitorDeps, onChange: () => void) {
    this.#cluster = cluster
    this.#deps = deps
    this.#watchedSince = deps.clock.now()
    this.#unsubscribe = cluster.watch.subscribe(onChange)
    this.#store = deps.createReadingStore?.(cluster.watch.cluster)
    this.#guests = new GuestRecorder(cluster.watch, deps, this.#store, onChange)
    this.#services = new ServiceWatcher(cluster.watch, deps)
    this.#storedJournals = asRow(this.#store?.load(JOURNALS_KEY)) ?? {}
    this.#journals = new Map(Object.entries(this.#storedJournals))
    this.#endedBackupFailures = (asRow(this.#store?.load(BACKUP_FAILURES_KEY)) ?? {}) as EndedBackupFailures
    this.#storageAbsences = (asRow(this.#store?.load(STORAGE_ABSENCES_KEY)) ?? {}) as StorageAbsences
    const ignored = deps.listIgnoredSubjects?.().filter((labels) => labels.cluster === this.name) ?? []
    this.#identities = { ...createIdentities(ignored), ...asRow(this.#store?.load(IDENTITIES_KEY)) }
    this.#identitiesDueAt = addMs(this.#watchedSince, IDENTITY_INTERVAL_MS)
    const source = cluster.watch.checkSource
    this.#poller =
      source &&
      new ReadingPoller({
        ...{ clock: deps.clock, source, journals: this.#journals, onChange },
        readings: [...READINGS, createTokenExpiryReading(source.tokenId)],
        store: this.#store,
        targets: () => this.#readTargets(),
        clusters: () => [this.getLatestModel()],
      })
  }

  /** The inputs of the most recent evaluation, excluding the model. */
  get inputs(): ClusterInputs {
    return { ...this.#inputs, identities: this.#identities }
  }

  processJournalLines(node: string, lines: readonly string[], isBacklog: boolean): void {
    applyJournalLines(this.#journals, JOURNAL_READINGS, lines, { node, now: this.#deps.clock.now(), isBacklog })
    this.#saveJournalValues(node)
    this.#services.processJournalLines(lines)
  }

  get name(): string {
    return this.#cluster.watch.cluster
  }

  /** The nodes that a node with quorum has last listed. Undefined until they have been compared with the stored ones. */
  get members(): readonly string[] | undefined {
    return this.#members
  }

  /** The number of API endpoints that are polled. */
  get endpointCount(): number {
    return this.#cluster.watch.endpoints().filter(({ endpoint }) => endpoint !== '').length
  }

  /** True if the checks can find nothing new before the data changes or becomes stale. */
  get isAtRest(): boolean {
    return !isAwaited(this.#troubles, this.#deps.clock.now())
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
    const cached = this.#model
    if (cached !== undefined && elapsedMs(cached.at, this.#deps.clock.now()) < MODEL_CACHE_MS) return cached
    return this.#rebuildModel()
  }

  /** Returns the model of the last evaluation, which is at most one poll old. */
  getLatestModel(): ClusterModel {
    return this.#model ?? this.#rebuildModel()
  }

  getDependencyInputs(): DependencyCluster {
    const model = this.getLatestModel()
    const { settings, ceph } = buildFailoverFacts(createClusterContext(model, { readings: this.#poller?.records }))
    return { name: this.name, model, settings, ceph }
  }

  /**
   * Updates the model, and runs the checks if they are due. It yields between the two, which both take long. It must not
   * yield before the guests are recorded, because a task log that arrives meanwhile would be newer than the model.
   */
  *evaluateChecks(
    sharedInputs: Pick<CheckInputs, 'open' | 'settings'>,
    coolingDown: readonly CoolingAlert[],
  ): Generator<void, ClusterEvaluation> {
    const model = this.#rebuildModel()
    const { name } = this
    const deps = this.#deps
    this.#boots = updateBootRecords(this.#boots, model, this.#guests.runs, (node) =>
      findGateState(node, model, this.#guests.nodeRuns, deps.findGateTimeoutMs?.(name, node)),
    )
    this.#shutdownIndicators = updateCleanStopIndicators(this.#shutdownIndicators, model)
    const hosts = deps.listClusterHosts(name)
    if (isReached(this.#identitiesDueAt, model.at)) this.#updateIdentities(model)
    this.#updateStorageAbsences(model)
    const journalStops = withStopProgress(deps.cleanStops?.(name) ?? {}, this.#shutdownIndicators)
    const facts = deps.evidence?.(name)
    const hostsExpectedAway = deps.listHostsOutOfService?.(model.at) ?? []
    const oomKills = listWitnessedOomKills(this.#journals, model)
    const bulkStarts = listBulkStarts(this.#journals, model)
    const folders = this.#getLastValue(clusterSettingsReading, model)?.folders
    const { reboots, applications, isMuted, journalErrors } = facts ?? {}
    const readiness = this.#guests.update(
      { model, boots: this.#boots, oomKills, bulkStarts, journalErrors, reboots, folders, applications, isMuted },
      this.#cluster.isLeader,
    )
    const guestRuns = readiness.runs
    const privileges = this.#getLastValue(tokenPrivilegesReading, model)?.current.byPath
    const stops = mergeCleanStops(completedCleanStops(this.#shutdownIndicators), journalStops)
    const peers = buildPeerViewFromModel(model, hosts, deps.listOwnNodes?.(name) ?? [], {
      views: this.#cluster.watch.views(),
      externalHosts: deps.externalHosts?.(),
      formerHosts: listFormerHosts(this.#identities),
      cleanStops: Object.fromEntries(
        withStoppedGuests(stops, model, guestRuns).map(([node, stop]) => [
          node,
          { ...stop, utcOffsetMs: -60_000 * new Date(stop.at.wallMs).getTimezoneOffset() },
        ]),
      ),
      crashes: facts?.crashes,
      reboots: facts?.reboots,
    })
    this.#inputs = {
      ...sharedInputs,
      boots: this.#boots,
      cleanStops: withJournalShutdowns(this.#shutdownIndicators, journalStops, model),
      evidence: {
        ...facts,
        hosts,
        guestRuns,
        readiness,
        privileges,
        predictRepair: this.#createRepairPredictor(model, readiness, privileges),
        endedBackupFailures: this.#endedBackupFailures,
        storageAbsences: this.#storageAbsences,
        watchedSince: this.#watchedSince,
        hostsMatchedToNodes: Object.keys(this.#identities.nodeByHost),
        endpoints: this.#cluster.watch.endpoints(),
        hostsExpectedAway,
        nodesExpectedDown: listNodeNamesForHosts(hostsExpectedAway, model.nodes, hosts),
        nodesLeftOff: listNodeNamesForHosts(deps.listHostsLeftOff?.(model.at) ?? [], model.nodes, hosts),
        powerFailure: deps.powerFailure?.(name),
      },
      readings: this.#poller?.records,
      journals: this.#journals,
      grantCommand: this.#cluster.watch.checkSource?.grantCommand,
    }
    const staleAt = findStaleAt(this.#cluster.watch.views(), model.at, this.#cluster.pollMs)
    const dueAt = this.#checksDueAt
    if (dueAt !== undefined && !isReached(dueAt, model.at)) return { peers, findings: [], deadlines: [staleAt, dueAt] }
    this.#checksDueAt = addMs(model.at, CHECK_INTERVAL_MS)
    yield
    const context = createClusterContext(model, this.#inputs)
    this.#services.update(context)
    const ended = updateEndedFailures(context)
    if (ended !== this.#endedBackupFailures) this.#store?.save(BACKUP_FAILURES_KEY, ended)
    this.#endedBackupFailures = ended
    const checkResults = runChecks('cluster', CHECKS.cluster, context)
    const { findings, occurrenceIds } = toAlertObservations(checkResults, this.#occurrenceIds, coolingDown)
    this.#occurrenceIds = occurrenceIds
    this.#troubles = followTroubles(this.#troubles, context, checkResults)
    return { peers, findings, deadlines: [staleAt, this.isAtRest ? undefined : this.#checksDueAt] }
  }

  async close(): Promise<void> {
    this.#unsubscribe()
    await Promise.all([this.#guests.close(), this.#poller?.close()])
  }

  /** Returns the last value of a reading however old it is, because a lone node that is down cannot confirm it. */
  #getLastValue<T>(reading: Reading<T>, model: ClusterModel): T | undefined {
    const result = createClusterContext(model, { readings: this.#poller?.records }).read(reading)
    return (result.state === 'known' ? result : result.state === 'unknown' ? result.last : undefined)?.value
  }

  #createRepairPredictor(
    model: ClusterModel,
    readiness: ReadinessFacts,
    privileges: ExternalFacts['privileges'],
  ): ExternalFacts['predictRepair'] {
    return (guest, cause) => {
      const getHoldTarget = () => this.#deps.toHoldTarget(guest, model)
      return predictRepair({ model, readiness, privileges, state: this.#deps.state(), getHoldTarget }, guest, cause)
    }
  }

  /** Notes which guests, disks and nodes have gone or have new names, and discards what was stored about them. */
  #updateIdentities(model: ClusterModel): void {
    this.#identitiesDueAt = addMs(model.at, IDENTITY_INTERVAL_MS)
    const context = createClusterContext(model, { readings: this.#poller?.records })
    const { identities, changes } = updateIdentities(this.#identities, {
      model,
      hosts: this.#deps.listClusterHosts(this.name),
      listDisks: (node) => getLatestDiskList(context, node)?.disks,
    })
    if (model.members !== undefined) this.#members = identities.nodes
    if (changes.length > 0 && this.#deps.applySubjectChanges?.(changes) === false) return
    for (const { guest, node, disk } of changes.map(({ from }) => from)) {
      if (guest !== undefined) this.#guests.forget(guest)
      if (node === undefined || disk !== undefined) continue
      this.#poller?.forgetNode(node)
      for (const reading of JOURNAL_READINGS) this.#journals.delete(readingKey(reading, node))
      this.#saveJournalValues(node)
    }
    this.#identities = identities
    this.#store?.save(IDENTITIES_KEY, identities)
  }

  #updateStorageAbsences(model: ClusterModel): void {
    const absences = updateStorageAbsences(this.#storageAbsences, model)
    if (absences !== this.#storageAbsences) this.#store?.save(STORAGE_ABSENCES_KEY, absences)
    this.#storageAbsences = absences
  }

  #saveJournalValues(node: string): void {
    for (const reading of JOURNAL_READINGS) {
      const key = readingKey(reading, node)
      const value = this.#journals.get(key)
      if (reading.isStored !== true || value === this.#storedJournals[key]) continue
      this.#storedJournals = { ...this.#storedJournals, [key]: value }
      this.#store?.save(JOURNALS_KEY, this.#storedJournals)
    }
  }

  /** Returns the targets to poll: the cluster itself and its online nodes, except nodes that are shutting down. */
  #readTargets(): readonly ReadTarget[] {
    const model = this.#model
    if (model?.trusted !== true) return []
    const nodes = model.nodes.filter(
      ({ name, online }) => online === true && this.#inputs.cleanStops?.[name] === undefined,
    )
    return [{ node: '' }, ...nodes.map(({ name }) => ({ node: name, boot: this.#boots[name]?.number }))]
  }

  #rebuildModel(): ClusterModel {
    this.#model = buildClusterModel(
      this.#cluster.watch.views(),
      this.#deps.clock.now(),
      this.#cluster.pollMs,
      this.#identities,
    )
    return this.#model
  }
}

/**
 * Returns `indicators` merged with the clean shutdowns that were found in the nodes' journals. Journal entries for
 * nodes that are online again are ignored.
 */
function withJournalShutdowns(
  indicators: CleanStopIndicators,
  journalStops: Readonly<Record<string, CleanStop>>,
  { nodes }: ClusterModel,
): CleanStopIndicators {
  const presentNodes = new Set(nodes.filter(({ isPresent }) => isPresent === true).map(({ name }) => name))
  const absentNodeStops = Object.entries(journalStops).filter(([node]) => !presentNodes.has(node))
  return mergeCleanStops(
    indicators,
    Object.fromEntries(absentNodeStops.map(([node, stop]) => [node, { ...stop, isDown: true }])),
  )
}
