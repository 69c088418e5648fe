import { decideSettingRelease, type SettingOwner, settingOwnersOf } from '../../core/actions/shared-settings.ts'
import { nodeFindings } from '../../core/audit/node-findings.ts'
import { quorumFindings } from '../../core/audit/quorum-findings.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import { staysDisarmedMessage } from '../../core/node-watchdog/next-step.ts'
import { observeForDisarm } from '../../core/node-watchdog/observation.ts'
import { isWatchdogMuxMasked, isWatchdogMuxRunning } from '../../core/node-watchdog/permanent-disarm.ts'
import { checkDisarm } from '../../core/node-watchdog/refuse.ts'
import { adoptDisarmRow } from '../../core/node-watchdog/restart.ts'
import type { NodeInspection } from '../../core/node-watchdog/types.ts'
import { DISARM_REFUSALS } from '../../core/node-watchdog/types.ts'
import { durationText } from '../../core/phrase.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'
import type { DisarmRow } from '../../core/state/features/disarm.ts'
import { disarmKeyOf } from '../../core/state/features/disarm.ts'
import type { State } from '../../core/state/types.ts'
import { later } from '../../core/time.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { ServiceJournal } from '../../ports/journal.ts'
import type { NodeShell } from '../../ports/node-shell.ts'
import type {
  DisarmRequest,
  DisarmStore,
  NodeName,
  NodeWatchdogAnswer,
  NodeWatchdogProgress,
  NodeWatchdogStatus,
  NodeWatchdogs,
} from '../../ports/node-watchdog.ts'
import { nodeFacts } from './facts.ts'
import { DisarmRun, type DisarmRunParts } from './run.ts'

export type DisarmServiceParts = Pick<DisarmRunParts, 'clock' | 'actions' | 'store' | 'report' | 'late'> & {
  readonly state: () => State
  /** Returns the clients of the monitored clusters, which a configuration reload may change. */
  readonly watches: () => readonly ClusterWatch[]
  readonly shells: () => readonly NodeShell[]
}

/** Disarms and arms node watchdogs. The record needed to arm a watchdog again is stored before anything is disarmed. */
export class DisarmService implements NodeWatchdogs {
  readonly #parts: DisarmServiceParts
  readonly #runs = new Map<string, DisarmRun>()
  readonly #clock: Clock
  readonly #store: DisarmStore

  constructor(parts: DisarmServiceParts) {
    this.#parts = parts
    this.#clock = parts.clock
    this.#store = parts.store
  }

  /** Resumes the operations of the previous process, and arms any watchdog whose deadline has passed. */
  start(): void {
    const now = this.#clock.now()
    for (const kept of this.#store.load()) {
      const row = adoptDisarmRow(kept, now)
      if (row !== kept) this.#store.put(row)
      this.#run(row)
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

  work(name: NodeName): NodeWatchdogProgress | undefined {
    const found = this.#find(name)
    if (!found.ok) return undefined
    return this.#runs.get(disarmKeyOf({ cluster: found.watch.cluster, node: name.node }))?.work() ?? IDLE_PROGRESS
  }

  async status(name: NodeName): Promise<NodeWatchdogStatus | undefined> {
    const found = this.#find(name)
    if (!found.ok) return undefined
    const { watch } = found
    await watch.refresh(['status', 'votes', 'qdevice', 'ha', 'node'])
    const now = this.#clock.now()
    const model = buildClusterModel(watch.views(), now)
    const shell = this.#shellOf(watch.cluster)
    const facts = await nodeFacts(name.node, {
      watch,
      model,
      nowS: now.wallMs / 1000,
      shell,
    })
    const disarmed = this.rows().filter(({ cluster }) => cluster === watch.cluster)
    const endpoints = watch.endpoints().map(({ endpoint }) => ({ url: endpoint, trust: 'system' as const }))
    const audited = { cluster: watch.cluster, model, nodes: [facts], endpoints, features: [], disarmed }
    return {
      ...(this.work(name) ?? IDLE_PROGRESS),
      cluster: watch.cluster,
      facts,
      armed: model.ha?.value.armed ?? 'unknown',
      findings: [...nodeFindings(audited, facts), ...quorumFindings(audited)],
    }
  }

  async disarm(request: DisarmRequest): Promise<NodeWatchdogAnswer> {
    const checked = await this.#check(request)
    if ('code' in checked) return checked
    const { wanted, inside } = checked
    if (!this.#store.put(wanted)) return failure('store-unavailable', DISARM_REFUSALS['store-unavailable'])
    this.#run(wanted, inside)
    const until = request.forMs === undefined ? 'permanently' : `for ${durationText(request.forMs)}`
    const sentence = `The watchdog of ${request.node} is being disarmed ${until}.`
    this.#parts.report(wanted, sentence, 'begun')
    return { ok: true, code: 'disarming', sentence }
  }

  async whyNotDisarm(request: DisarmRequest): Promise<NodeWatchdogAnswer | undefined> {
    const checked = await this.#check(request)
    return 'code' in checked ? checked : undefined
  }

  /** Checks whether a disarm request can proceed, without changing anything. */
  async #check(request: DisarmRequest): Promise<NodeWatchdogAnswer | { wanted: DisarmRow; inside?: NodeInspection }> {
    const found = this.#find(request)
    if (!found.ok) return found
    const { watch } = found
    const key = disarmKeyOf({ cluster: watch.cluster, node: request.node })
    await watch.refresh(['version', 'status', 'votes', 'qdevice', 'ha'])
    const wanted = this.#rowFor(request, watch.cluster, this.#runs.get(key)?.row)
    const inside = wanted.permanent ? await this.#inspectNode(watch.cluster, request.node) : undefined
    if (inside?.ok === false) return failure('no-inside', inside.sentence)
    const refused = this.#refusalReason(wanted, watch, inside)
    if (refused !== undefined) return { ok: refused.code === 'nothing-to-disarm', ...refused }
    return { wanted, inside }
  }

  async arm({ by, ...name }: NodeName & { readonly by: string }): Promise<NodeWatchdogAnswer> {
    const found = this.#find(name)
    if (!found.ok) return found
    const { cluster } = found.watch
    const known =
      this.#runs.get(disarmKeyOf({ cluster, node: name.node }))?.row ??
      (await this.#recordForExternalDisarm(name.node, by, found.watch))
    if ('code' in known) return known
    const now = this.#clock.now()
    const { settledAt: _, askedAt: __, ...rest } = known
    // An explicit request from an operator also arms HA if it was disarmed outside this program.
    const isDisarmed = buildClusterModel(found.watch.views(), now).ha?.value.armed === 'disarmed'
    const mustRearmHa = rest.mustRearmHa || isDisarmed
    const row = { ...rest, mustRearmHa, goal: 'armed' as const, by, since: now, note: 'Arming has started.' }
    // Arming proceeds even if the write fails, because armed is the safe state.
    this.#store.put(row)
    this.#run(row)
    const next = decideSettingRelease(mustRearmHa ? this.#haDisarmOwners(cluster, name.node) : [])
    const sentence =
      next.do === 'undo'
        ? `The watchdog of ${name.node} is being armed again.`
        : staysDisarmedMessage(cluster, next.reason)
    return { ok: true, code: 'arming', sentence }
  }

  /**
   * Builds a disarm record for a node that was disarmed outside this program, or reports that there is nothing to arm.
   */
  async #recordForExternalDisarm(
    node: string,
    by: string,
    watch: ClusterWatch,
  ): Promise<DisarmRow | NodeWatchdogAnswer> {
    const { cluster } = watch
    await watch.refresh(['status', 'ha'])
    const inside = await this.#inspectNode(cluster, node)
    const now = this.#clock.now()
    const { trusted, armed } = observeForDisarm(buildClusterModel(watch.views(), now), {
      node,
      now,
      reached: false,
      owners: [],
    })
    if (!trusted)
      return failure(
        'not-trusted',
        `Cannot arm: no node with quorum has recently reported the status of cluster ${cluster}. Try again.`,
      )
    const mustRearmHa = armed === 'disarmed' || armed === 'disarming'
    const muxModified =
      inside?.ok === true && (isWatchdogMuxMasked(inside.facts) || !isWatchdogMuxRunning(inside.facts))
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

  #rowFor(request: DisarmRequest, cluster: string, known: DisarmRow | undefined): DisarmRow {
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
      mustRearmHa: known?.mustRearmHa ?? false,
      muxModified: known?.muxModified ?? false,
      since: now,
      note: 'Disarming has started.',
      reason,
      ...(forMs === undefined ? {} : { forMs, rearmAt: later(now, forMs) }),
    }
  }

  #refusalReason(wanted: DisarmRow, watch: ClusterWatch, inside: NodeInspection | undefined) {
    const now = this.#clock.now()
    const observation = observeForDisarm(buildClusterModel(watch.views(), now), {
      node: wanted.node,
      now,
      reached: this.#shellOf(watch.cluster)?.reaches(wanted.node) === true,
      owners: this.#haDisarmOwners(watch.cluster),
      inside,
    })
    return checkDisarm(wanted, observation)
  }

  async #inspectNode(cluster: string, node: string): Promise<NodeInspection | undefined> {
    const shell = this.#shellOf(cluster)
    if (shell?.reaches(node) !== true) return undefined
    const looked = await shell.look(node)
    const at = this.#clock.now()
    return looked.ok ? { ok: true, at, facts: looked.facts } : { ok: false, at, sentence: looked.sentence }
  }

  #run(row: DisarmRow, inside?: NodeInspection): void {
    const key = disarmKeyOf(row)
    const known = this.#runs.get(key)
    if (known !== undefined) return known.replace(row)
    const { cluster } = row
    const run = new DisarmRun(
      row,
      {
        ...this.#parts,
        watch: () => this.#parts.watches().find((watch) => watch.cluster === cluster),
        shell: () => this.#shellOf(cluster),
        owners: () => this.#haDisarmOwners(cluster, row.node),
      },
      inside,
    )
    this.#runs.set(key, run)
    run.start()
  }

  #haDisarmOwners(cluster: string, exceptNode?: string): readonly SettingOwner[] {
    return settingOwnersOf(this.#parts.state(), cluster, 'ha-disarmed', exceptNode && `disarm/${exceptNode}`)
  }

  #shellOf(cluster: string): NodeShell | undefined {
    return this.#parts.shells().find((shell) => shell.cluster === cluster)
  }

  #find({ cluster, node }: NodeName): ClusterLookup {
    const among = this.#parts.watches().filter((watch) => cluster === undefined || watch.cluster === cluster)
    if (among.length === 0) {
      const sentence =
        cluster === undefined ? 'No Proxmox cluster is configured.' : `There is no cluster named ${cluster}.`
      return failure('no-such-node', sentence)
    }
    const has = among.filter((watch) => {
      const views = Object.values(watch.views().views)
      return views.some((view) => view.node === node || view.status?.value.members.some(({ name }) => name === node))
    })
    const [watch, another] = has.length === 0 ? this.#clustersWithRecord(among, node) : has
    if (watch === undefined) return failure('no-such-node', `No cluster has a node named ${node}.`)
    if (another === undefined) return { ok: true, watch }
    const names = has.map((each) => each.cluster).join(', ')
    return failure('no-such-node', `Several clusters have a node named ${node}. Specify one of: ${names}.`)
  }

  /**
   * Returns the clusters that have a disarm record for a node, so that the node's watchdog can be armed even while its
   * cluster is not responding.
   */
  #clustersWithRecord(among: readonly ClusterWatch[], node: string): readonly ClusterWatch[] {
    return among.filter(({ cluster }) => this.#runs.get(disarmKeyOf({ cluster, node }))?.row !== undefined)
  }
}

type ClusterLookup = Result<{ watch: ClusterWatch }, CodedFailure<'no-such-node'>>

const IDLE_PROGRESS: NodeWatchdogProgress = { working: false, steps: [] }

/** Returns a store that is backed by the journal's `disarms` collection. */
export function createDisarmStore(journal: ServiceJournal): DisarmStore {
  return {
    load: () => Object.values(journal.state().disarms),
    put: (row) => journal.write([{ collection: 'disarms', key: disarmKeyOf(row), value: row }]),
    remove: (row) => journal.write([{ collection: 'disarms', key: disarmKeyOf(row), value: undefined }]),
  }
}
