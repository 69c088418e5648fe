import { decideWhetherToRevert, listSettingOwners, type SettingOwner } from '../../core/actions/shared-settings.ts'
import { nodeFindings } from '../../core/audit/node-findings.ts'
import { quorumFindings } from '../../core/audit/quorum-findings.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import { findQdeviceProvider } from '../../core/dependencies/order.ts'
import { getDependencies } from '../../core/dependencies/queries.ts'
import { formatDurationText } from '../../core/format.ts'
import { formatDeferredRearmMessage } from '../../core/node-watchdog/next-step.ts'
import { buildDisarmObservation } from '../../core/node-watchdog/observation.ts'
import { isWatchdogMuxMasked, isWatchdogMuxRunning } from '../../core/node-watchdog/permanent-disarm.ts'
import { checkDisarm } from '../../core/node-watchdog/preconditions.ts'
import { adjustDisarmAfterReboot } from '../../core/node-watchdog/restart.ts'
import type { NodeInspection } from '../../core/node-watchdog/types.ts'
import { DISARM_REFUSALS } from '../../core/node-watchdog/types.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'
import type { DisarmRow } from '../../core/state/features/disarm.ts'
import { disarmKey } from '../../core/state/features/disarm.ts'
import type { State } from '../../core/state/types.ts'
import { addMs } from '../../core/time.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { ServiceJournal } from '../../ports/journal.ts'
import type { NodeShell } from '../../ports/node-shell.ts'
import type {
  DisarmRequest,
  DisarmStore,
  NodeSelector,
  NodeWatchdogProgress,
  NodeWatchdogResponse,
  NodeWatchdogStatus,
  NodeWatchdogs,
} from '../../ports/node-watchdog.ts'
import { collectNodeFacts } from './facts.ts'
import { DisarmRun, type DisarmRunDeps } from './run.ts'

export type DisarmServiceDeps = Pick<DisarmRunDeps, 'clock' | 'actions' | 'store' | 'report' | 'reportRearmOverdue'> & {
  readonly state: () => State
  /** Returns the clients of the monitored clusters, which a configuration reload may change. */
  readonly watches: () => readonly ClusterWatch[]
  readonly shells: () => readonly NodeShell[]
}

/**
 * Disarms and arms node watchdogs. It stores a record before disarming, so that the watchdog can be rearmed after a
 * restart.
 */
export class DisarmService implements NodeWatchdogs {
  readonly #deps: DisarmServiceDeps
  readonly #runs = new Map<string, DisarmRun>()
  readonly #clock: Clock
  readonly #store: DisarmStore

  constructor(deps: DisarmServiceDeps) {
    this.#deps = deps
    this.#clock = deps.clock
    this.#store = deps.store
  }

  /**
   * Resumes the disarm operations that were stored before the restart, and rearms any watchdog whose deadline has
   * passed.
   */
  start(): void {
    const now = this.#clock.now()
    for (const storedRow of this.#store.load()) {
      const row = adjustDisarmAfterReboot(storedRow, now)
      if (row !== storedRow) this.#store.put(row)
      this.#startOrUpdateRun(row)
    }
  }

  async stop(): Promise<void> {
    const runs = [...this.#runs.values()]
    this.#runs.clear()
    await Promise.all(runs.map((run) => run.close()))
  }

  rows(): readonly DisarmRow[] {
    return [...this.#runs.values()].flatMap(({ row }) => row ?? [])
  }

  getProgress(name: NodeSelector): NodeWatchdogProgress | undefined {
    const found = this.#findCluster(name)
    if (!found.ok) return undefined
    return this.#runs.get(disarmKey({ cluster: found.watch.cluster, node: name.node }))?.getProgress() ?? IDLE_PROGRESS
  }

  async status(name: NodeSelector): Promise<NodeWatchdogStatus | undefined> {
    const found = this.#findCluster(name)
    if (!found.ok) return undefined
    const { watch } = found
    await watch.refresh(['status', 'votes', 'qdevice', 'ha', 'node'])
    const now = this.#clock.now()
    const model = buildClusterModel(watch.views(), now)
    const shell = this.#findShell(watch.cluster)
    const facts = await collectNodeFacts(name.node, {
      watch,
      model,
      nowS: now.wallMs / 1000,
      shell,
    })
    const disarmed = this.rows().filter(({ cluster }) => cluster === watch.cluster)
    const endpoints = watch.endpoints().map(({ endpoint }) => ({ url: endpoint, trust: 'system' as const }))
    const auditInput = { cluster: watch.cluster, model, nodes: [facts], endpoints, features: [], disarmed }
    return {
      ...(this.getProgress(name) ?? IDLE_PROGRESS),
      cluster: watch.cluster,
      facts,
      armed: model.ha?.value.armed ?? 'unknown',
      findings: [...nodeFindings(auditInput, facts), ...quorumFindings(auditInput)],
    }
  }

  async disarm(request: DisarmRequest): Promise<NodeWatchdogResponse> {
    const checked = await this.#check(request)
    if ('code' in checked) return checked
    const { requestedRow, inspection } = checked
    if (!this.#store.put(requestedRow)) return failure('store-unavailable', DISARM_REFUSALS['store-unavailable'])
    this.#startOrUpdateRun(requestedRow, inspection)
    const durationLabel = request.forMs === undefined ? 'permanently' : `for ${formatDurationText(request.forMs)}`
    const sentence = `Disarming the watchdog on ${request.node} ${durationLabel}.`
    this.#deps.report(requestedRow, sentence, 'begun')
    return { ok: true, code: 'disarming', sentence }
  }

  async findDisarmBlocker(request: DisarmRequest): Promise<NodeWatchdogResponse | undefined> {
    const checked = await this.#check(request)
    return 'code' in checked ? checked : undefined
  }

  /** Checks whether a disarm request can proceed, without changing anything. */
  async #check(
    request: DisarmRequest,
  ): Promise<NodeWatchdogResponse | { requestedRow: DisarmRow; inspection?: NodeInspection }> {
    const found = this.#findCluster(request)
    if (!found.ok) return found
    const { watch } = found
    const key = disarmKey({ cluster: watch.cluster, node: request.node })
    await watch.refresh(['version', 'status', 'votes', 'qdevice', 'ha'])
    const requestedRow = this.#buildDisarmRow(request, watch.cluster, this.#runs.get(key)?.row)
    const inspection = requestedRow.permanent ? await this.#inspectNode(watch.cluster, request.node) : undefined
    if (inspection?.ok === false) return failure('no-inside', inspection.sentence)
    const refusal = this.#refusalReason(requestedRow, watch, inspection)
    if (refusal !== undefined) return { ok: refusal.code === 'nothing-to-disarm', ...refusal }
    return { requestedRow, inspection }
  }

  async arm({ by, ...name }: NodeSelector & { readonly by: string }): Promise<NodeWatchdogResponse> {
    const found = this.#findCluster(name)
    if (!found.ok) return found
    const { cluster } = found.watch
    const existing =
      this.#runs.get(disarmKey({ cluster, node: name.node }))?.row ??
      (await this.#recordForExternalDisarm(name.node, by, found.watch))
    if ('code' in existing) return existing
    const now = this.#clock.now()
    const { settledAt: _, askedAt: __, ...rest } = existing
    // If HA is disarmed, rearm it even if this program did not disarm it, because the operator explicitly asked to arm.
    const isDisarmed = buildClusterModel(found.watch.views(), now).ha?.value.armed === 'disarmed'
    const mustRearmHa = rest.mustRearmHa || isDisarmed
    const row = { ...rest, mustRearmHa, goal: 'armed' as const, by, since: now, note: 'Arming has started.' }
    // Arming proceeds even if the write fails, because armed is the safe state.
    this.#store.put(row)
    this.#startOrUpdateRun(row)
    const next = decideWhetherToRevert(mustRearmHa ? this.#haDisarmOwners(cluster, name.node) : [])
    const sentence =
      next.action === 'undo'
        ? `Re-arming the watchdog on ${name.node}.`
        : formatDeferredRearmMessage(cluster, next.reason)
    return { ok: true, code: 'arming', sentence }
  }

  /**
   * Builds a disarm record for a watchdog that was disarmed outside this program, so that it can be rearmed. If there
   * is nothing to arm or the cluster's status is unknown, returns a response for the operator instead.
   */
  async #recordForExternalDisarm(
    node: string,
    by: string,
    watch: ClusterWatch,
  ): Promise<DisarmRow | NodeWatchdogResponse> {
    const { cluster } = watch
    await watch.refresh(['status', 'ha'])
    const inspection = await this.#inspectNode(cluster, node)
    const now = this.#clock.now()
    const { trusted, armedState } = buildDisarmObservation(buildClusterModel(watch.views(), now), {
      node,
      now,
      isReachable: false,
      owners: [],
    })
    if (!trusted)
      return failure(
        'not-trusted',
        `Cannot arm the watchdog: no node with quorum has recently reported the status of cluster ${cluster}. Try again.`,
      )
    const mustRearmHa = armedState === 'disarmed' || armedState === 'disarming'
    const muxModified =
      inspection?.ok === true && (isWatchdogMuxMasked(inspection.facts) || !isWatchdogMuxRunning(inspection.facts))
    if (!mustRearmHa && !muxModified) {
      return {
        ok: true,
        code: 'nothing-to-arm',
        sentence: `Nothing to arm on ${node}: HA in cluster ${cluster} is not disarmed.`,
      }
    }
    const rest = { permanent: muxModified, mode: 'freeze', acceptsQuorumLoss: false, note: '' } as const
    return { cluster, node, goal: 'armed', by, madeAt: now, since: now, mustRearmHa, muxModified, ...rest }
  }

  #buildDisarmRow(request: DisarmRequest, cluster: string, existing: DisarmRow | undefined): DisarmRow {
    const { node, by, reason, forMs, mode, acceptsQuorumLoss } = request
    const now = this.#clock.now()
    return {
      cluster,
      node,
      goal: 'disarmed',
      permanent: forMs === undefined,
      mode,
      by,
      madeAt: now,
      acceptsQuorumLoss,
      // Remember whether an earlier request asked HA to disarm, because that change must still be undone.
      mustRearmHa: existing?.mustRearmHa ?? false,
      muxModified: existing?.muxModified ?? false,
      since: now,
      note: 'Disarming has started.',
      reason,
      ...(forMs === undefined ? {} : { forMs, rearmAt: addMs(now, forMs) }),
    }
  }

  #refusalReason(requestedRow: DisarmRow, watch: ClusterWatch, inspection: NodeInspection | undefined) {
    const now = this.#clock.now()
    const observation = buildDisarmObservation(buildClusterModel(watch.views(), now), {
      node: requestedRow.node,
      now,
      isReachable: this.#findShell(watch.cluster)?.hasAccess(requestedRow.node) === true,
      owners: this.#haDisarmOwners(watch.cluster),
      inside: inspection,
      qdeviceNode: findQdeviceProvider(getDependencies(this.#deps.state()), watch.cluster)?.node,
    })
    return checkDisarm(requestedRow, observation)
  }

  async #inspectNode(cluster: string, node: string): Promise<NodeInspection | undefined> {
    const shell = this.#findShell(cluster)
    if (shell?.hasAccess(node) !== true) return undefined
    const result = await shell.inspect(node)
    const at = this.#clock.now()
    return result.ok ? { ok: true, at, facts: result.facts } : { ok: false, at, sentence: result.sentence }
  }

  #startOrUpdateRun(row: DisarmRow, inspection?: NodeInspection): void {
    const key = disarmKey(row)
    const existing = this.#runs.get(key)
    if (existing !== undefined) return existing.replace(row)
    const { cluster } = row
    const run = new DisarmRun(
      row,
      {
        ...this.#deps,
        watch: () => this.#deps.watches().find((watch) => watch.cluster === cluster),
        shell: () => this.#findShell(cluster),
        owners: () => this.#haDisarmOwners(cluster, row.node),
      },
      inspection,
    )
    this.#runs.set(key, run)
    run.start()
  }

  #haDisarmOwners(cluster: string, exceptNode?: string): readonly SettingOwner[] {
    return listSettingOwners(this.#deps.state(), cluster, 'ha-disarmed', exceptNode && `disarm/${exceptNode}`)
  }

  #findShell(cluster: string): NodeShell | undefined {
    return this.#deps.shells().find((shell) => shell.cluster === cluster)
  }

  #findCluster({ cluster, node }: NodeSelector): ClusterLookup {
    const candidates = this.#deps.watches().filter((watch) => cluster === undefined || watch.cluster === cluster)
    if (candidates.length === 0) {
      const sentence =
        cluster === undefined ? 'No Proxmox cluster is configured.' : `There is no cluster named ${cluster}.`
      return failure('no-such-node', sentence)
    }
    const matches = candidates.filter((watch) => {
      const views = Object.values(watch.views().views)
      return views.some((view) => view.node === node || view.status?.value.members.some(({ name }) => name === node))
    })
    const [watch, secondMatch] = matches.length === 0 ? this.#clustersWithRecord(candidates, node) : matches
    if (watch === undefined) return failure('no-such-node', `No cluster has a node named ${node}.`)
    if (secondMatch === undefined) return { ok: true, watch }
    const names = matches.map((match) => match.cluster).join(', ')
    return failure('no-such-node', `Several clusters have a node named ${node}. Specify one of: ${names}.`)
  }

  /**
   * Returns the clusters that have a disarm record for `node`. This lookup lets an operator arm the node's watchdog
   * even while its cluster is not responding.
   */
  #clustersWithRecord(candidates: readonly ClusterWatch[], node: string): readonly ClusterWatch[] {
    return candidates.filter(({ cluster }) => this.#runs.get(disarmKey({ cluster, node }))?.row !== undefined)
  }
}

type ClusterLookup = Result<{ watch: ClusterWatch }, CodedFailure<'no-such-node'>>

const IDLE_PROGRESS: NodeWatchdogProgress = { isInProgress: false, steps: [] }

/** Returns a store that is backed by the journal's `disarms` collection. */
export function createDisarmStore(journal: ServiceJournal): DisarmStore {
  return {
    load: () => Object.values(journal.state().disarms),
    put: (row) => journal.write([{ collection: 'disarms', key: disarmKey(row), value: row }]),
    remove: (row) => journal.write([{ collection: 'disarms', key: disarmKey(row), value: undefined }]),
  }
}
