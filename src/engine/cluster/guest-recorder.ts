import { findLoss, forgetGuest, type GuestRuns, isUnexplained, updateGuestRuns } from '../../core/cluster/guest-runs.ts'
import type { GuestStop, StopEvidence } from '../../core/cluster/guest-stops.ts'
import { findFailedStart } from '../../core/cluster/guest-tasks.ts'
import { findFailedRequest, RequestFailures } from '../../core/cluster/last-answers.ts'
import { recordLookalikes } from '../../core/cluster/lookalikes.ts'
import { listMissedGuestIds, type PreStartReading } from '../../core/cluster/missed-starts.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { getNodeTimes } from '../../core/cluster/node-times.ts'
import type { NodeRuns, ReadinessFacts } from '../../core/cluster/readiness-facts.ts'
import type { StartallEvidence } from '../../core/cluster/startall.ts'
import type { GuestConfig } from '../../core/cluster/types.ts'
import { getDependencies } from '../../core/dependencies/queries.ts'
import {
  isClusterKnown,
  needsTaskLog,
  observeGuest,
  type RepairEvidence,
  withConfig,
  withConfigs,
} from '../../core/guests/start/lost-guests.ts'
import { updateNodeRuns } from '../../core/guests/start/node-runs.ts'
import { checkStartall } from '../../core/guests/start/readiness.ts'
import { includesStart } from '../../core/guests/start/repair-holds.ts'
import { findGuestToConfirm } from '../../core/guests/start/repairs.ts'
import { asRow } from '../../core/lenient-parse.ts'
import { isGuestPending } from '../../core/queries/plan-progress.ts'
import { activePowerOutage } from '../../core/queries/supply.ts'
import type { LostGuests } from '../../core/state/features/guest-repairs.ts'
import { elapsedMs, HOUR_S, type Instant, MINUTE_MS } from '../../core/time.ts'
import { findLatestOutage } from '../../core/ups/guests/headroom.ts'
import type { ReadingStore } from '../../ports/check-source.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { ClusterMonitorDeps } from './deps.ts'

type GuestRecorderDeps = Pick<ClusterMonitorDeps, 'clock' | 'dispatch' | 'state' | 'toHoldTarget'>

/** A reading of a guest's configuration and of its node's task log. `stop` and `seenS` are from the guest's record then. */
type Inspection = Partial<PreStartReading> & {
  readonly stop?: GuestStop
  readonly seenS?: number
  readonly at: Instant
  readonly taskErrors: ReadonlyMap<string, string>
}

const STORE_KEY = 'guest-runs'
const NODES_STORE_KEY = 'node-runs'
/** An inspection permits a repair only for this long. */
const CONFIRMATION_MS = 10_000
const READ_RETRY_MS = 15_000
const REINSPECT_MS = MINUTE_MS
/** How often a node's task log is read while a guest waits for its `startall`. */
const TASK_LOG_INTERVAL_MS = 30_000
/** How often the guests are searched for lookalikes, which is too expensive for every update. */
const COMPARE_INTERVAL_MS = MINUTE_MS

export const loadGuestRuns = (store: ReadingStore | undefined) => (asRow(store?.load(STORE_KEY)) ?? {}) as GuestRuns

/** Keeps the records of one cluster's guests and nodes, collects the evidence about lost guests, and passes it to the core. */
export class GuestRecorder {
  readonly #deps: GuestRecorderDeps
  readonly #watch: ClusterWatch
  readonly #store: ReadingStore | undefined
  readonly #onChange: () => void
  readonly #closing = new AbortController()
  readonly #inspections = new Map<string, Inspection>()
  /** The configurations that polling has not provided. They are kept only while a guest waits for its start. */
  readonly #configs = new Map<string, GuestConfig>()
  /** The inspection that has finished since the last update. */
  #newInspection: Inspection | undefined
  #newTaskLog: StartallEvidence['taskLog']
  readonly #failedInspections = new RequestFailures()
  readonly #taskLogTimes = new Map<string, Instant>()
  #reading: Promise<void> | undefined
  #runs: GuestRuns
  #nodeRuns: NodeRuns
  #previousModel: ClusterModel | undefined
  #comparedAt: Instant | undefined

  constructor(watch: ClusterWatch, deps: GuestRecorderDeps, store: ReadingStore | undefined, onChange: () => void) {
    this.#watch = watch
    this.#deps = deps
    this.#store = store
    this.#onChange = onChange
    this.#runs = loadGuestRuns(store)
    this.#nodeRuns = (asRow(store?.load(NODES_STORE_KEY)) ?? {}) as NodeRuns
  }

  get runs(): GuestRuns {
    return this.#runs
  }

  get nodeRuns(): NodeRuns {
    return this.#nodeRuns
  }

  /** Brings the records up to date, and returns them. Only the leader repairs guests. */
  update(
    facts: Pick<RepairEvidence, 'model' | 'oomKills' | 'reboots' | 'boots' | 'folders' | 'applications' | 'isMuted'> &
      Pick<StartallEvidence, 'bulkStarts' | 'journalErrors'>,
    isLeader: boolean,
  ): ReadinessFacts {
    const { model, boots, folders } = facts
    const inspection = this.#newInspection
    const taskLog = this.#newTaskLog
    this.#newInspection = undefined
    this.#newTaskLog = undefined
    const nodeTasks = (inspection ?? taskLog)?.tasks
    const evidence = {
      ...facts,
      state: this.#deps.state(),
      tasks: nodeTasks === undefined ? model.tasks : [...nodeTasks, ...model.tasks],
      taskErrors: inspection?.taskErrors,
      listAbsenceTimes: (node: string) => Object.values(this.#nodeRuns[node]?.absentStorages ?? {}),
      missedGuestIds: listMissedGuestIds(boots, model),
    }
    const runs = this.#recordGuests(evidence)
    const isKnown = isClusterKnown(model)
    const nodeRuns = isKnown ? updateNodeRuns(this.#nodeRuns, { ...evidence, runs, taskLog }) : this.#nodeRuns
    if (nodeRuns !== this.#nodeRuns) this.#store?.save(NODES_STORE_KEY, nodeRuns)
    this.#nodeRuns = nodeRuns
    const readiness = {
      runs,
      nodeRuns,
      folders,
      dependencies: getDependencies(evidence.state),
      configs: this.#configs,
      outage: findLatestOutage(evidence.state),
    }
    if (isLeader && isKnown && findFailedRequest(model) === undefined)
      this.#repair({ ...evidence, ...readiness }, inspection)
    return readiness
  }

  #recordGuests(evidence: StopEvidence): GuestRuns {
    const { model } = evidence
    let runs = updateGuestRuns(this.#runs, evidence, this.#previousModel)
    if (this.#comparedAt === undefined || elapsedMs(this.#comparedAt, model.at) >= COMPARE_INTERVAL_MS) {
      runs = recordLookalikes(runs, model)
      this.#comparedAt = model.at
    }
    if (runs !== this.#runs) this.#store?.save(STORE_KEY, runs)
    this.#runs = runs
    this.#previousModel = model
    for (const [id, { stop, seenS }] of this.#inspections)
      if (runs[id]?.stop?.atS !== stop?.atS || runs[id]?.seenS !== seenS) this.#inspections.delete(id)
    return runs
  }

  #repair(evidence: RepairEvidence, inspection: Inspection | undefined): void {
    const { model } = evidence
    const lost = this.#observeLostGuests(evidence, inspection)
    if (lost !== undefined) this.#deps.dispatch({ kind: 'guests-lost', lost })
    else if (!this.#isPlanStartingGuests(model)) this.#configs.clear()
    if (this.#closing.signal.aborted) return
    this.#reading ??= this.#readNext(model, lost)?.finally(() => {
      this.#reading = undefined
      this.#onChange()
    })
  }

  /** Discards the record of a guest whose ID now belongs to another. */
  forget(guest: string): void {
    this.#runs = forgetGuest(this.#runs, guest)
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.#reading
  }

  /** Returns undefined if the core has nothing to repair or to finish. */
  #observeLostGuests(evidence: RepairEvidence, newInspection: Inspection | undefined): LostGuests | undefined {
    const { model, runs, state, oomKills } = evidence
    const { cluster } = model
    const repairs = Object.values(state.guestRepairs).filter((repair) => repair.cluster === cluster)
    const repairedIds = new Set(repairs.map(({ guest }) => guest))
    const isLost = (guest: GuestModel) => {
      const cause = findLoss(runs, guest)?.cause
      return cause !== undefined && (includesStart(cause) || state.policy.guests !== undefined)
    }
    const complete = withConfigs(model, this.#configs)
    const listed = complete.guests.filter((guest) => isLost(guest) || repairedIds.has(guest.id))
    if (!listed.some(isLost) && repairs.every(({ loss, orderedAt }) => (loss ?? orderedAt) === undefined))
      return undefined
    const completeEvidence = { ...evidence, model: complete }
    const guests = listed.map((guest) => {
      const inspection = this.#inspections.get(guest.id)
      const ageMs = inspection === undefined ? Infinity : elapsedMs(inspection.at, model.at)
      const config = ageMs < REINSPECT_MS ? inspection?.config : undefined
      const current = { ...withConfig(guest, config), lock: (config ?? guest).lock }
      const { host, guestHost, patching } = this.#deps.toHoldTarget(guest, model)
      const isConfirmed = inspection === newInspection && ageMs < CONFIRMATION_MS
      return { ...observeGuest(current, completeEvidence, inspection), host, guestHost, patching, isConfirmed }
    })
    return { cluster, guests, oomKills }
  }

  /** Begins to read the evidence that is needed most, if any is missing. */
  #readNext(model: ClusterModel, lost: LostGuests | undefined): Promise<void> | undefined {
    const dueId = lost && findGuestToConfirm(this.#deps.state(), lost, this.#deps.clock.now())
    const next = model.guests.find((guest) => (dueId === undefined ? this.#isUnread(guest, model) : guest.id === dueId))
    if (next !== undefined)
      return this.#awaitsStartall(next, model) && dueId === undefined
        ? this.#readTaskLog(next)
        : this.#inspect(next, model)
    const isAwaited = lost?.guests.some(({ obstacle, unreadiness }) => (obstacle ?? unreadiness)?.code === 'unread')
    if (!isAwaited && !this.#isPlanStartingGuests(model)) return undefined
    const unread = model.guests.filter(
      ({ id, onboot, running }) => onboot === undefined && running !== undefined && !this.#configs.has(id),
    )
    return unread.length === 0 ? undefined : this.#readConfigs(unread, model)
  }

  #isPlanStartingGuests({ cluster }: ClusterModel): boolean {
    const outage = activePowerOutage(this.#deps.state())
    if (outage?.mainsBackAt === undefined) return false
    return Object.values(outage.guests).some((guest) => guest.cluster === cluster && isGuestPending(guest))
  }

  async #readConfigs(guests: readonly GuestModel[], model: ClusterModel): Promise<void> {
    const { signal } = this.#closing
    for (const { id, node } of guests) {
      const reading = await this.#watch.inspectGuest(id, node, Math.floor(getNodeTimes(model, node).nowS), signal)
      if (!reading.ok) return this.#deps.clock.sleep(READ_RETRY_MS, signal)
      this.#configs.set(id, reading.value.config)
    }
  }

  /** Reports whether the evidence about a stop is incomplete. Alerts need it too, so it is read without any consent. */
  #isUnread(guest: GuestModel, model: ClusterModel): boolean {
    const run = this.#runs[guest.id]
    if (run === undefined) return false
    const { stop } = run
    // The owner's task may have left the cluster's list before the watchdog saw it.
    if (!isUnexplained(guest, run, model) && !(stop && needsTaskLog(guest, stop, model))) return false
    if (this.#awaitsStartall(guest, model)) {
      const readAt = this.#taskLogTimes.get(guest.node)
      return readAt === undefined || elapsedMs(readAt, model.at) >= TASK_LOG_INTERVAL_MS
    }
    const inspection = this.#inspections.get(guest.id)
    if (inspection === undefined || inspection.stop?.failure?.upid !== stop?.failure?.upid) return true
    return inspection.tasks === undefined && elapsedMs(inspection.at, model.at) >= REINSPECT_MS
  }

  #awaitsStartall(guest: GuestModel, model: ClusterModel): boolean {
    const hold = checkStartall(guest, model, { runs: this.#runs, nodeRuns: this.#nodeRuns })
    return hold !== undefined && !hold.lasting
  }

  /** Reads the whole task log of a guest's node. The cluster lists only 25 of its tasks, which may all be later ones. */
  async #readTaskLog({ id, node }: GuestModel): Promise<void> {
    const reading = await this.#watch.inspectGuest(id, node, 0, this.#closing.signal)
    // This also fetches the log of a `startall` that has just ended.
    await this.#watch.refresh(['tasks'])
    this.#taskLogTimes.set(node, this.#deps.clock.now())
    if (reading.ok && reading.value.tasks !== undefined) this.#newTaskLog = { node, tasks: reading.value.tasks }
  }

  async #inspect({ id, vmid, node }: GuestModel, model: ClusterModel): Promise<void> {
    const { signal } = this.#closing
    const { stop, seenS } = this.#runs[id] ?? {}
    const failed = findFailedStart(model.tasks, vmid)
    const taskErrors = new Map<string, string>()
    const error = failed && (await this.#watch.explainTask?.(failed.upid, failed.status ?? '', signal))
    if (failed !== undefined && error !== undefined) taskErrors.set(failed.upid, error)
    // Proxmox selects tasks by their start, and a guest is still seen running during a slow shutdown.
    const stoppedS = stop?.atS ?? getNodeTimes(model, node).nowS
    const sinceS = (stop?.cause === 'boot-start' ? stoppedS : (seenS ?? stoppedS)) - HOUR_S
    const reading = await this.#watch.inspectGuest(id, node, Math.floor(sinceS), signal)
    // A failed inspection holds the repair and calls the owner, so it is first repeated for a while.
    const hasFailed = !reading.ok || reading.value.tasks === undefined
    if (this.#failedInspections.record(node, hasFailed, this.#deps.clock.now()))
      return this.#deps.clock.sleep(READ_RETRY_MS, signal)
    this.#newInspection = { ...(reading.ok && reading.value), stop, seenS, taskErrors, at: this.#deps.clock.now() }
    this.#inspections.set(id, this.#newInspection)
  }
}
