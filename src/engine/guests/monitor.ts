import { oldestMajorVersion, type ProxmoxFeature } from '../../core/audit/access/features.ts'
import { hasPrivilegesOnGuest } from '../../core/audit/access/privileges.ts'
import { isLockInUse } from '../../core/cluster/guest-locks.ts'
import type { GuestRun } from '../../core/cluster/guest-runs.ts'
import { isSilenced } from '../../core/cluster/guest-state.ts'
import { withLastAnswers } from '../../core/cluster/last-answers.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { isSampleDue, isUnresponsive, selectGuestsToPoll } from '../../core/guests/activity.ts'
import { findLatestFailureMs } from '../../core/guests/applications/health.ts'
import { isHangSuspected, isReportedHung } from '../../core/guests/hang-report.ts'
import { findSignWait } from '../../core/guests/life-signs.ts'
import { wasResetInLastDay } from '../../core/guests/recover.ts'
import {
  classifyUnexplainedRestart,
  parseQemuEvents,
  RESET_EVIDENCE_WAIT_MS,
  recordGuestBoot,
  recordQemuEvent,
} from '../../core/guests/resets.ts'
import type { VmSample } from '../../core/state/features/guests.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'
import type { GuestOrderPreview, OrderGate } from '../../ports/guest-orders.ts'
import type { OrderResponse } from '../../ports/updates.ts'
import { ApplicationChecker } from './applications/checker.ts'
import { ApplicationRestarts } from './applications/restarts.ts'
import { ApplicationTracker } from './applications/tracker.ts'
import type { GuestMonitorDeps } from './deps.ts'
import { LifeSignWatcher, SIGN_INTERVAL_MS } from './life-signs.ts'
import { OutageRecorder } from './outages.ts'
import { GuestRecovery } from './recovery.ts'
import { GuestTracker } from './tracker.ts'
import { WitnessRecorder } from './witnesses/recorder.ts'

/** The maximum number of guest agents per node that are queried in one poll. */
const MAX_AGENT_QUERIES_PER_NODE = 8
/** How often the API token's permissions are read again, so that newly granted privileges are noticed. */
const PERMISSIONS_REFRESH_MS = 600_000

/**
 * Monitors the VMs of one cluster. Each poll makes at most one request per node that has a monitored VM, and queries a
 * few guest agents on that node.
 */
export class GuestMonitor {
  readonly deps: GuestMonitorDeps
  readonly guestStates: GuestTracker
  readonly applications: ApplicationTracker
  readonly restarts: ApplicationRestarts
  readonly outages: OutageRecorder
  readonly checker: ApplicationChecker
  readonly #signs: LifeSignWatcher
  readonly #witnesses: WitnessRecorder
  #recovery: GuestRecovery
  #lastTurn: Promise<unknown> = Promise.resolve()
  /**
   * The IDs of VMs whose watchdog device was detected during an operator command. They are tracked here because the
   * polled cluster data can take an hour to show a new device.
   */
  readonly #vmsWithWatchdog = new Set<string>()
  readonly #unreadableNodes = new Set<string>()
  #cachedPermissions:
    | { readonly cachedAt: Instant; readonly allows: (feature: ProxmoxFeature, vmid: number) => boolean }
    | undefined

  constructor(deps: GuestMonitorDeps) {
    this.deps = deps
    this.guestStates = new GuestTracker(deps)
    this.applications = new ApplicationTracker(deps, this.guestStates)
    this.checker = new ApplicationChecker(deps, this.applications)
    this.restarts = new ApplicationRestarts(deps, this.applications, this.checker, this.guestStates)
    this.outages = new OutageRecorder(this.guestStates, this.applications)
    this.#signs = new LifeSignWatcher(deps, this.guestStates, this.applications)
    this.#witnesses = new WitnessRecorder(deps, this.applications, this.#signs)
    this.#recovery = new GuestRecovery(deps, this.guestStates, this.applications)
  }

  /** Polls until the monitor is stopped. Applications and signs of life have their own timers, so that their timeouts delay no reset. */
  async run(): Promise<void> {
    await Promise.all([
      this.#repeat(
        () => this.deps.intervalMs,
        () => this.poll(),
      ),
      this.#repeat(
        () => this.applications.firstScan.getRoundIntervalMs(),
        () => this.#pollApplications(),
      ),
      this.#repeat(
        () => SIGN_INTERVAL_MS,
        () => this.#pollSigns(),
      ),
    ])
  }

  async #repeat(getIntervalMs: () => number, poll: () => Promise<void>): Promise<void> {
    const { clock, signal, log } = this.deps
    await clock.sleep(getIntervalMs(), signal)
    while (!signal.aborted) {
      await poll().catch((error) => log('error', `Internal error while watching guests: ${error?.stack ?? error}`))
      await clock.sleep(getIntervalMs(), signal)
    }
  }

  async #pollApplications(): Promise<void> {
    if (!this.applications.isInUse()) return
    if (!this.isLeader) return this.applications.followLeader()
    const surroundings = this.applications.getSurroundings()
    if (this.applications.firstScan.holdsRound(surroundings)) return
    const guests = await this.checker.runRound(surroundings)
    if (this.deps.signal.aborted || !this.isLeader) return this.applications.forgetAll()
    await this.restarts.step(guests, surroundings)
    this.outages.followFailures(guests, surroundings)
    this.applications.saveRound(surroundings)
    this.applications.firstScan.endRound(surroundings)
  }

  async #pollSigns(): Promise<void> {
    if (!this.isLeader) return
    await this.#signs.runRound(
      (surroundings) => this.outages.follow(surroundings),
      (surroundings) => this.#witnesses.record(surroundings),
    )
  }

  get isLeader(): boolean {
    return this.deps.gate?.getRefusalReason() === undefined
  }

  /**
   * Reloads the stored VM records after this instance's role has changed. Another leader may have recorded or performed
   * VM resets in the meantime, and its resets count against the daily limits.
   */
  handleRoleChange(): void {
    this.guestStates.reload()
    this.applications.forgetAll()
    this.#recovery = new GuestRecovery(this.deps, this.guestStates, this.applications)
  }

  previewReset(guest: GuestModel): Promise<GuestOrderPreview> {
    return this.#runInTurn(() => this.#recovery.previewOrder(guest))
  }

  async orderReset(guest: GuestModel, by: string, gate?: OrderGate): Promise<OrderResponse> {
    const response = await this.#runInTurn(() => this.#recovery.runOrder(guest, by, gate))
    this.guestStates.save()
    return response
  }

  poll(): Promise<void> {
    return this.#runInTurn(() => this.#pollVms())
  }

  /** Polls and orders take turns, because a sample that arrives after a newer one looks like a new QEMU process. */
  #runInTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#lastTurn.then(work)
    this.#lastTurn = result.catch(() => {})
    return result
  }

  async #pollVms(): Promise<void> {
    if (!this.isLeader) return
    const model = withLastAnswers(this.deps.model())
    this.#pruneRemovedGuests(model)
    const vms = model.guests.filter(
      ({ type, template, running }) => type === 'qemu' && !template && running !== undefined,
    )
    if (vms.some((guest) => guest.agent === true || this.#isWatchedClosely(guest))) await this.#readPermissions(model)
    const watchedGuests = vms.filter(
      (guest) =>
        this.#isWatchedClosely(guest) ||
        this.#shouldPing(guest) ||
        this.#hasFailingApplication(guest) ||
        this.#mayBeFrozen(guest),
    )
    const byNode = Map.groupBy(watchedGuests, ({ node }) => node)
    await Promise.all([...byNode].map(([node, guests]) => this.#pollNode(node, guests, model)))
    if (!this.deps.signal.aborted) await this.#recovery.step()
    this.guestStates.save()
  }

  processJournalLines(node: string, lines: readonly string[]): void {
    const events = parseQemuEvents(lines)
    if (events.length === 0 || !this.isLeader) return
    const { guests } = this.deps.model()
    for (const event of events) {
      const id = `qemu/${event.vmid}`
      const guest = { id, name: '', ...guests.find((candidate) => candidate.id === id), node }
      this.guestStates.update(guest, (guestState, now) => recordQemuEvent(guestState, event, now))
    }
    this.guestStates.save()
  }

  recordWatchdogDevice(id: string, hasDevice: boolean): void {
    if (hasDevice) this.#vmsWithWatchdog.add(id)
    else this.#vmsWithWatchdog.delete(id)
  }

  readonly findSignWait = (id: string, run: GuestRun | undefined) =>
    findSignWait(this.guestStates.getState(id).record, run)

  wasReportedHung(id: string, since: Instant): boolean {
    const { hangEndedAt } = this.guestStates.getState(id).observations
    return this.#isReportedHung(id) || (hangEndedAt !== undefined && elapsedMs(since, hangEndedAt) >= 0)
  }

  isHangSuspected(id: string): boolean {
    return isHangSuspected(this.guestStates.getState(id), this.deps.clock.now())
  }

  #isReportedHung(id: string): boolean {
    return isReportedHung(this.deps.alerts(), this.guestStates.keyOf(id))
  }

  #hasDevice({ id, watchdog }: GuestModel): boolean {
    return watchdog !== undefined || this.#vmsWithWatchdog.has(id)
  }

  /** Reports whether a VM is sampled at every poll. Other VMs with an agent are monitored only to report hangs. */
  #isWatchedClosely(guest: GuestModel): boolean {
    const isPaused = this.guestStates.getState(guest.id).record.run.paused === true
    return isPaused || this.canBeReset(guest) || this.#isReportedHung(guest.id)
  }

  /** Reports whether a VM has a watchdog device, or `guests.recover` is on. */
  canBeReset(guest: GuestModel): boolean {
    return this.#hasDevice(guest) || this.deps.recovery() !== undefined
  }

  /** Only a sample tells a dead application from a hung QEMU process. */
  #hasFailingApplication(guest: GuestModel): boolean {
    return guest.running === true && findLatestFailureMs(this.applications.get(guest)) !== undefined
  }

  /** The row of a VM whose monitor has not responded lacks the writes. */
  #mayBeFrozen({ id, running, row }: GuestModel): boolean {
    return (running === true && row.diskWriteBytes === 0) || isUnresponsive(this.guestStates.getState(id))
  }

  #shouldPing(guest: GuestModel): boolean {
    if (guest.agent !== true) return false
    if (this.deps.recovery() !== undefined) return true
    return !isSilenced(guest) && this.#cachedPermissions?.allows('agent', guest.vmid) === true
  }

  #pruneRemovedGuests({ guests, trusted, sections, at }: ClusterModel): void {
    if (!trusted || sections.resources?.fresh !== true) return
    const existingIds = new Set(guests.map(({ id }) => id))
    for (const [id, guestState] of this.guestStates.all) {
      if (existingIds.has(id) || wasResetInLastDay(guestState, at)) continue
      this.guestStates.remove(id)
      this.recordWatchdogDevice(id, false)
    }
  }

  /**
   * Refreshes the cached permissions of the API token if they are stale. Reading files in a guest, and pinging its
   * agent while `guests.recover` is off, are attempted only if the token has the required privilege.
   */
  async #readPermissions({ nodes, at: cachedAt }: ClusterModel): Promise<void> {
    if (
      this.#cachedPermissions !== undefined &&
      elapsedMs(this.#cachedPermissions.cachedAt, cachedAt) < PERMISSIONS_REFRESH_MS
    )
      return
    const permissions = await this.deps.watch.permissions(this.deps.signal)
    const major = oldestMajorVersion(nodes.map(({ version }) => version))
    if (permissions.ok)
      this.#cachedPermissions = {
        cachedAt,
        allows: (feature, vmid) => hasPrivilegesOnGuest(feature, vmid, permissions.value, major),
      }
  }

  async #pollNode(node: string, guests: readonly GuestModel[], model: ClusterModel): Promise<void> {
    const { clock, intervalMs, signal, recovery } = this.deps
    const isDue = (guest: GuestModel) =>
      this.#isWatchedClosely(guest) || isSampleDue(this.guestStates.getState(guest.id), clock.now())
    if (!guests.some(isDue)) return
    const sampledGuests = await this.#sampleGuests(node, guests)
    const startedAt = clock.now()
    const agentCandidates = sampledGuests
      .map((guest) => ({
        guest,
        monitorState: this.guestStates.getState(guest.id),
        isReportOnly: !this.canBeReset(guest),
        hasLockInUse: isLockInUse(guest, model, this.guestStates.getState(guest.id).observations.sample?.lock),
      }))
      .filter(
        ({ guest, monitorState: guestState }) =>
          guest.agent === true || guestState.observations.restart !== undefined || isUnresponsive(guestState),
      )
    // The agents are queried one at a time, because pvedaemon has only three workers.
    for (const { guest } of selectGuestsToPoll(
      agentCandidates,
      recovery() !== undefined,
      MAX_AGENT_QUERIES_PER_NODE,
      startedAt,
    )) {
      if (signal.aborted || elapsedMs(startedAt, clock.now()) > intervalMs) return
      await this.#checkGuest(guest)
    }
  }

  /**
   * Fetches and records a status sample for each of `guests`. Returns those that are still on the node, or an empty
   * list if the request failed.
   */
  async #sampleGuests(node: string, guests: readonly GuestModel[]): Promise<readonly GuestModel[]> {
    const outcome = await this.deps.vms.samples(node)
    if (!outcome.ok) {
      const isNewFailure = !this.#unreadableNodes.has(node) && outcome.code !== 'aborted'
      if (isNewFailure)
        this.deps.log('warn', `Cannot monitor the VMs on ${node} for hangs and resets: ${outcome.sentence}`)
      this.#unreadableNodes.add(node)
      return []
    }
    this.#unreadableNodes.delete(node)
    const samples = new Map(outcome.value.map((sample) => [sample.vmid, sample]))
    const listedAt = this.deps.clock.now()
    for (const guest of guests) {
      const sample = samples.get(guest.vmid)
      if (sample !== undefined) this.guestStates.applySample(guest, await this.#confirmSample(guest, sample, listedAt))
    }
    return guests.filter(({ vmid }) => samples.has(vmid))
  }

  /**
   * One frozen QEMU process makes healthy VMs look the same in the list, so such a VM is asked alone. Without a reply its
   * row stands. That can lead to a report, but to no action, whose final check needs the reply.
   */
  async #confirmSample(guest: GuestModel, row: VmSample, listedAt: Instant): Promise<VmSample> {
    const { vms, clock, intervalMs } = this.deps
    if (row.state !== 'unresponsive' || elapsedMs(listedAt, clock.now()) > intervalMs) return row
    const reply = await vms.sample(guest)
    return reply.ok ? reply.value : row
  }

  async #checkGuest(guest: GuestModel): Promise<void> {
    this.guestStates.update(guest, ({ record, observations }, now) => ({
      record,
      observations: { ...observations, lastCheckedAt: now, wasRecoveryEnabled: this.deps.recovery() !== undefined },
    }))
    if (isUnresponsive(this.guestStates.getState(guest.id))) {
      await this.#recovery.askUnresponsiveVm(guest, this.#shouldPing(guest))
      return
    }
    if (guest.agent === true) {
      const agentResponded = this.#shouldPing(guest) ? await this.#recovery.checkLiveness(guest) : undefined
      if (agentResponded !== false && this.#hasDevice(guest)) await this.#readBoot(guest)
    }
    await this.#classifyRestart(guest)
  }

  async #readBoot(guest: GuestModel): Promise<void> {
    if (this.#cachedPermissions?.allows('guest-resets', guest.vmid) !== true) return
    const { vms } = this.deps
    const { observations, record } = this.guestStates.getState(guest.id)
    const boot = await vms.readBootInfo(guest, observations.boot)
    if (!boot.ok) return
    // The guest reports that its watchdog caused a reboot. Refresh the VM's status before recording this, because a
    // snapshot rollback can bring back the `causedBoot` flag of an earlier boot.
    if (boot.value.timer?.causedBoot === true && boot.value.id !== record.run.bootId) {
      const sample = await vms.sample(guest)
      if (!sample.ok) return
      this.guestStates.applySample(guest, sample.value)
    }
    this.guestStates.update(guest, (guestState, now) => recordGuestBoot(guestState, boot.value, now))
  }

  async #classifyRestart(guest: GuestModel): Promise<void> {
    const { clock, vms, watch, signal } = this.deps
    const { restart } = this.guestStates.getState(guest.id).observations
    if (restart === undefined || elapsedMs(restart.at, clock.now()) < RESET_EVIDENCE_WAIT_MS) return
    const settings = await vms.settings(guest)
    const inspection = await watch.inspectGuest(
      guest.id,
      guest.node,
      Math.floor((restart.from.wallMs - RESET_EVIDENCE_WAIT_MS) / 1000),
      signal,
    )
    const tasks = inspection.ok ? inspection.value.tasks : undefined
    if (!settings.ok || tasks === undefined) return
    const device = settings.value.isWindows ? undefined : settings.value.current
    this.guestStates.update(guest, (guestState, now) => classifyUnexplainedRestart(guestState, device, tasks, now))
  }
}
