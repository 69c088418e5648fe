import { HOLD_RULES_BY_PURPOSE, listActiveHolds } from '../../core/actions/holds.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { Hold } from '../../core/codes.ts'
import { isAt, type Place, runsWatchdog } from '../../core/dependencies/queries.ts'
import { nodesHoldingWatchdog } from '../../core/node-watchdog/lrm.ts'
import { activeUpdateRun, getRunPurpose } from '../../core/queries/active-update.ts'
import type { CodedFailure, Result } from '../../core/result.ts'
import type {
  ActionResult,
  ClusterActionByKind,
  HaRequestedState,
  PlanAction,
} from '../../core/state/features/cluster-actions.ts'
import type { RepairAction } from '../../core/state/features/guest-repairs.ts'
import type { UpdateAction } from '../../core/state/features/updates.ts'
import type { State } from '../../core/state/types.ts'
import type { Instant } from '../../core/time.ts'
import { findLostRouter } from '../../core/ups/silence.ts'
import type { Action, Actions, SnapshotActionRequest, VmActionRequest } from '../../ports/actions.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ApiOutcome, ClusterWatch, TaskOutcome } from '../../ports/cluster.ts'
import type { NodeCommand, ShellFailure } from '../../ports/node-shell.ts'
import type { LeaderGate } from '../../ports/pair.ts'
import type { Vm, VmOutcome } from '../../ports/vms.ts'
import type {
  ClusterActionOutcome,
  WritableCluster,
  WritableHostShell,
  WritableRestorePoints,
  WritableShell,
  WritableUpdater,
  WritableVmApi,
} from '../../ports/write-access.ts'

export type ActionRunnerDeps = {
  readonly clock: Clock
  readonly state: () => State
  /** Confirms that this instance is the leader. Undefined on a standalone instance. */
  readonly gate?: LeaderGate
  /** Returns the name of the configured host that corresponds to a Proxmox node. */
  readonly findHostName: (cluster: string, node: string) => string | undefined
  readonly watches: () => readonly WritableCluster[]
  readonly shells?: () => readonly WritableShell[]
  readonly hostShell?: (host: string) => WritableHostShell | undefined
  readonly updaters?: () => readonly WritableUpdater[]
  /** Sends the waiting notifications. It takes a few seconds at most, and never rejects. */
  readonly flushAlerts?: () => Promise<void>
  /** Signals shutdown, which cancels any wait for the result of an action. */
  readonly closeSignal?: AbortSignal
}

const VERIFY_INTERVAL_MS = 2_000

const DONE: ActionResult = { outcome: 'done', code: 'done', sentence: 'The action completed.' }

const TIMED_OUT: ActionResult = { outcome: 'unclear', code: 'timeout', sentence: 'The action timed out.' }

/**
 * Runs actions through the Proxmox API and over SSH. No other code in the daemon has write access to either.
 *
 * The caller commits an action before passing it to the runner. The runner confirms that this instance is the leader
 * and that no safety rule blocks the action. It then sends the request and verifies the result if possible, because an
 * accepted request may not have taken effect yet.
 */
export class ActionRunner implements Actions {
  readonly #deps: ActionRunnerDeps

  constructor(deps: ActionRunnerDeps) {
    this.#deps = deps
  }

  run(action: PlanAction | UpdateAction | RepairAction): Promise<ActionResult> {
    if ('request' in action) return this.perform(action)
    const { cluster, limitMs } = action
    if (!('work' in action)) {
      return this.perform({
        purpose: action.purpose ?? 'power-failure',
        cluster,
        request: action,
        limitMs,
      })
    }
    const purpose = getRunPurpose(activeUpdateRun(this.#deps.state()))
    return this.perform({
      purpose,
      cluster,
      request: action.work,
      target: { host: action.host, isCommitted: true },
      limitMs,
    })
  }

  async perform(action: Action, callerSignal?: AbortSignal): Promise<ActionResult> {
    const { clock, closeSignal } = this.#deps
    const cleanup = new AbortController()
    const signal = AbortSignal.any(
      [cleanup.signal, callerSignal, closeSignal].filter((candidate) => candidate !== undefined),
    )
    try {
      if (this.#maySilenceWatchdog(action)) await this.#deps.flushAlerts?.()
      const hold = await this.#findHold(action)
      if (hold !== undefined) return failedResult(hold.code, hold.sentence)
      const timeout = action.limitMs === undefined ? [] : [clock.sleep(action.limitMs, signal).then(() => TIMED_OUT)]
      return await Promise.race([this.#send(action, signal), ...timeout])
    } catch (error) {
      return failedResult('mistake', error instanceof Error ? error.message : String(error))
    } finally {
      cleanup.abort()
    }
  }

  #maySilenceWatchdog({ request, purpose, cluster = '' }: Action): boolean {
    const state = this.#deps.state()
    const stopsRouter = (place: Place) =>
      purpose === 'power-failure' && findLostRouter(state, (provider) => isAt(provider, place)) !== undefined
    if (request.do === 'stop-guest') return stopsRouter({ cluster, guest: request.guest })
    return request.do === 'shutdown-node' && (runsWatchdog(state, request.host) !== 'no' || stopsRouter(request))
  }

  /**
   * Returns the reason why an action is blocked, if any. The safety rules are checked last, because the daemon's state
   * may change while it waits for etcd to confirm its leadership.
   */
  async #findHold({ purpose, cluster, request, target }: Action): Promise<Hold | undefined> {
    const { gate, state, findHostName, clock } = this.#deps
    const permit = HOLD_RULES_BY_PURPOSE[purpose].leadership.length > 0 ? await gate?.permit() : undefined
    if (permit?.ok === false) return permit
    const location = 'node' in request ? { node: request.node, host: findHostName(cluster, request.node) } : {}
    return listActiveHolds(state(), purpose, { cluster, ...location, ...target }, clock.now())[0]
  }

  async #send({ cluster, request, target, limitMs }: Action, signal: AbortSignal): Promise<ActionResult> {
    const watch = this.#deps.watches().find((candidate) => candidate.cluster === cluster)
    const notConfiguredResult = failedResult('not-configured', `No Proxmox cluster named ${cluster} is configured.`)
    switch (request.do) {
      case 'on-node':
        return this.#runOnNode(cluster, request.node, request.act, signal)
      case 'maintenance':
      case 'upgrade':
      case 'try-kernel':
      case 'end-trial':
      case 'load':
      case 'sync':
      case 'timer-enable':
      case 'timer-disable':
      case 'timer-test':
      case 'reboot': {
        const updater = this.#deps.updaters?.().find((candidate) => candidate.cluster === cluster)
        if (updater === undefined || target?.host === undefined) return sshNotConfiguredResult(target?.host ?? cluster)
        return shellOutcomeToActionResult(await updater.runAction(target.host, request, signal))
      }
      case 'reboot-guest':
      case 'stop-task':
      case 'reset-vm':
      case 'stop-vm':
      case 'resume-vm':
      case 'set-watchdog':
      case 'set-up-feeding':
      case 'hang-vm': {
        if (watch?.vms === undefined) return notConfiguredResult
        const outcome = await executeVmAction(watch.vms(signal), request)
        return outcome.ok ? DONE : failureToActionResult(outcome)
      }
      case 'take-snapshot':
      case 'roll-back':
      case 'remove-snapshot': {
        if (watch?.getRestorePoints === undefined) return notConfiguredResult
        const outcome = await executeSnapshotAction(watch.getRestorePoints(request, signal), request)
        if (!outcome.ok) return failureToActionResult(outcome)
        return outcome.value.ok ? DONE : failedResult('task-failed', `${outcome.value.exitStatus}.`)
      }
    }
    if (request.do === 'shutdown-node' && request.by === 'ssh') {
      const ownShell = this.#deps.hostShell?.(request.host)
      if (ownShell !== undefined) return shellOutcomeToActionResult(await ownShell.shutDown(signal))
      return this.#runOnNode(cluster, request.node, 'shut-down', signal)
    }
    if (watch === undefined) return notConfiguredResult
    const outcome = await watch.runAction(request, signal)
    if (signal.aborted) return TIMED_OUT
    if (request.do === 'stop-guest') return this.#verifyStopped(watch, request.guest, outcome, signal)
    if (request.do === 'start-guest') return verifyStarted(watch, request.guest, outcome)
    if (!outcome.ok) return failureToActionResult(outcome)
    if (request.do === 'start-service') {
      await watch.refresh(['services'])
      return outcome.value?.ok === true ? DONE : taskFailedResult('not-started', outcome.value)
    }
    if (request.do === 'migrate-guest' && outcome.value?.ok !== true)
      return taskFailedResult('not-migrated', outcome.value)
    return 'method' in request && limitMs !== undefined ? this.#verifyHa(watch, request, signal) : DONE
  }

  async #runOnNode(cluster: string, node: string, act: NodeCommand, signal: AbortSignal): Promise<ActionResult> {
    const shell = this.#deps.shells?.().find((candidate) => candidate.cluster === cluster && candidate.hasAccess(node))
    return shell === undefined
      ? sshNotConfiguredResult(node)
      : shellOutcomeToActionResult(await shell.runCommand(node, act, signal))
  }

  async #verifyHa(
    watch: ClusterWatch,
    action: ClusterActionByKind<'quiet-ha' | 'arm-ha'>,
    signal: AbortSignal,
  ): Promise<ActionResult> {
    for (;;) {
      await watch.refresh(['ha'])
      if (signal.aborted) return { outcome: 'unclear', code: 'timeout', sentence: 'HA has not applied the change yet.' }
      if (isHaActionApplied(watch, action, this.#deps.clock.now())) return DONE
      await this.#deps.clock.sleep(VERIFY_INTERVAL_MS, signal)
    }
  }

  async #verifyStopped(
    watch: ClusterWatch,
    guest: string,
    outcome: ClusterActionOutcome,
    signal: AbortSignal,
  ): Promise<ActionResult> {
    for (;;) {
      await watch.refresh(['resources'])
      const running = isRunning(watch, guest)
      if (running === false) return DONE
      if (!outcome.ok) return failureToActionResult(outcome)
      if (outcome.value?.ok !== true) return taskFailedResult('not-stopped', outcome.value)
      if (running === undefined) return DONE
      // Keep polling until the guest has stopped. For an HA-managed guest, the Proxmox task only passes the stop
      // request to HA, so the task succeeds while the guest is still running.
      if (signal.aborted) return { outcome: 'unclear', code: 'timeout', sentence: 'The guest is still running.' }
      await this.#deps.clock.sleep(VERIFY_INTERVAL_MS, signal)
    }
  }
}

function executeVmAction(vms: WritableVmApi, work: VmActionRequest & Vm): Promise<VmOutcome> {
  switch (work.do) {
    case 'reset-vm':
      return vms.reset(work)
    case 'stop-vm':
      return vms.stop(work)
    case 'reboot-guest':
      return vms.reboot(work, work.timeoutS)
    case 'stop-task':
      return vms.stopTask(work.node, work.upid)
    case 'resume-vm':
      return resumeAndVerify(vms, work)
    case 'set-watchdog':
      return vms.setWatchdog(work, work.device)
    case 'set-up-feeding':
      return vms.setUpWatchdogFeeder(work)
    case 'hang-vm':
      return vms.triggerKernelPanic(work, work.fallbackS)
  }
}

/**
 * Resumes a VM and then checks that it is running, because the Proxmox task succeeds even if the VM freezes again on
 * its first disk write.
 */
async function resumeAndVerify(vms: WritableVmApi, vm: Vm): Promise<VmOutcome> {
  const resumed = await vms.resume(vm)
  const sample = resumed.ok ? await vms.sample(vm) : resumed
  if (!sample.ok || sample.value.state === 'running') return sample
  return { ok: false, code: 'rejected', sentence: `The VM’s state is still ${sample.value.state}. Check its storage.` }
}

function executeSnapshotAction(
  restorePoints: WritableRestorePoints,
  work: SnapshotActionRequest,
): Promise<ApiOutcome<TaskOutcome>> {
  if (work.do === 'take-snapshot') return restorePoints.createSnapshot(work.snapshot, work.description)
  return work.do === 'roll-back' ? restorePoints.rollBack(work.snapshot) : restorePoints.remove(work.snapshot)
}

async function verifyStarted(watch: ClusterWatch, guest: string, outcome: ClusterActionOutcome): Promise<ActionResult> {
  await watch.refresh(['resources'])
  if (isRunning(watch, guest) === true) return DONE
  if (!outcome.ok) return failureToActionResult(outcome)
  return outcome.value?.ok === true ? DONE : taskFailedResult('not-started', outcome.value)
}

/**
 * Reports whether Proxmox HA has applied the action.
 * - Disarming HA is complete once every node's local resource manager has released its watchdog.
 * - Setting a service to `ignored` is complete once the HA manager has stopped managing the service. This takes one
 *   manager cycle, during which HA would still restart a stopped guest.
 */
function isHaActionApplied(
  watch: ClusterWatch,
  action: ClusterActionByKind<'quiet-ha' | 'arm-ha'>,
  now: Instant,
): boolean {
  const views = Object.values(watch.views().views)
  const ha = views.flatMap(({ ha: read }) => (read?.value.quorate === true ? [read] : []))
  const newest = ha.sort((a, b) => b.at.wallMs - a.at.wallMs)[0]?.value
  if (newest === undefined) return false
  const isSuspendingHa = action.do === 'quiet-ha'
  if (action.method === 'disarm') {
    if (!isSuspendingHa) return newest.armed === 'armed' || newest.armed === 'standby'
    return newest.armed === 'disarmed' && nodesHoldingWatchdog(buildClusterModel(watch.views(), now)).length === 0
  }
  const isApplied = ({ sid, request }: HaRequestedState): boolean => {
    const service = newest.services.find((candidate) => candidate.sid === sid)
    const isIgnored = service === undefined || service.state === 'ignored'
    return isSuspendingHa ? isIgnored : service?.requestState === request
  }
  return action.services.every(isApplied)
}

function isRunning(watch: ClusterWatch, guest: string): boolean | undefined {
  const rows = Object.values(watch.views().views).flatMap(({ resources }) =>
    resources === undefined ? [] : [resources],
  )
  const newest = rows.sort((a, b) => b.at.wallMs - a.at.wallMs)[0]?.value
  const found = newest?.guests.find(({ id }) => id === guest)
  return found === undefined ? undefined : found.status === 'running'
}

function shellOutcomeToActionResult(outcome: Result<unknown, ShellFailure>): ActionResult {
  if (outcome.ok) return DONE
  const { code, sentence, mayHaveRun } = outcome
  return mayHaveRun ? { outcome: 'unclear', code, sentence } : failedResult(code, sentence)
}

function failedResult(code: string, sentence: string): ActionResult {
  return { outcome: 'failed', code, sentence }
}

function sshNotConfiguredResult(node: string): ActionResult {
  return failedResult('not-configured', `SSH is not configured for ${node}.`)
}

/**
 * Converts a failure to an action result. If there was no response, the outcome is `unclear`, because the request may
 * still have reached the server.
 */
function failureToActionResult(outcome: CodedFailure): ActionResult {
  const isUnclear = outcome.code === 'timeout' || outcome.code === 'unreachable' || outcome.code === 'aborted'
  return { outcome: isUnclear ? 'unclear' : 'failed', code: outcome.code, sentence: outcome.sentence }
}

function taskFailedResult(code: string, task: TaskOutcome | undefined): ActionResult {
  return failedResult(code, `The task finished with status: ${task?.exitStatus ?? 'unknown'}.`)
}
