import { HOLDS, holdsOn } from '../../core/actions/holds.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { Hold } from '../../core/codes.ts'
import { nodesHoldingWatchdog } from '../../core/node-watchdog/holding.ts'
import { activeUpdateRun } from '../../core/queries/live-update.ts'
import type { CodedFailure, Result } from '../../core/result.ts'
import type { ActionOf, ActionResult, HaRequestedState, PlanAction } from '../../core/state/features/cluster-actions.ts'
import type { UpdateAction } from '../../core/state/features/updates.ts'
import type { State } from '../../core/state/types.ts'
import type { At } from '../../core/time.ts'
import type { Action, Actions, SnapshotActionRequest, VmActionRequest } from '../../ports/actions.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ApiOutcome, ClusterWatch, TaskOutcome } from '../../ports/cluster.ts'
import type { NodeCommand, ShellFailure } from '../../ports/node-shell.ts'
import type { LeaderGate } from '../../ports/pair.ts'
import type { Vm, VmOutcome } from '../../ports/vms.ts'
import type {
  ClusterActionOutcome,
  WritableCluster,
  WritableRestorePoints,
  WritableShell,
  WritableUpdater,
  WritableVms,
} from '../../ports/write-access.ts'

export type ActionRunnerParts = {
  readonly clock: Clock
  readonly state: () => State
  /** Confirms that this instance is the leader. Undefined on a standalone instance. */
  readonly gate?: LeaderGate
  /** Returns the host name under which a Proxmox node is configured. */
  readonly hostOf: (cluster: string, node: string) => string | undefined
  readonly watches: () => readonly WritableCluster[]
  readonly shells?: () => readonly WritableShell[]
  readonly updaters?: () => readonly WritableUpdater[]
  /** Sends a Wake-on-LAN packet from this machine. */
  readonly wake?: (mac: string) => Promise<{ readonly ok: boolean; readonly sentence?: string }>
  /** Signals shutdown, which cancels any wait for the result of an action. */
  readonly closing?: AbortSignal
}

const VERIFY_INTERVAL_MS = 2_000

const DONE: ActionResult = { outcome: 'done', code: 'done', sentence: 'The action completed.' }

const TIMED_OUT: ActionResult = { outcome: 'unclear', code: 'timeout', sentence: 'The action timed out.' }

/**
 * Runs actions on Proxmox and over SSH. No other code in the daemon has write access to them. Once the caller has
 * committed an action, the runner confirms that this instance is the leader, checks that no safety rule blocks the
 * action, and sends it. The runner then verifies the result if possible, because an accepted request may not have taken
 * effect yet.
 */
export class ActionRunner implements Actions {
  readonly #parts: ActionRunnerParts

  constructor(parts: ActionRunnerParts) {
    this.#parts = parts
  }

  run(action: PlanAction | UpdateAction): Promise<ActionResult> {
    const { cluster, limitMs } = action
    if (!('work' in action)) {
      return this.perform({ purpose: 'power-failure', cluster, work: action, target: { stored: true }, limitMs })
    }
    const purpose = activeUpdateRun(this.#parts.state())?.abortedBy === undefined ? 'update' : 'update-undo'
    return this.perform({ purpose, cluster, work: action.work, target: { host: action.host, stored: true }, limitMs })
  }

  async perform(action: Action, caller?: AbortSignal): Promise<ActionResult> {
    const { clock, closing } = this.#parts
    const ended = new AbortController()
    const signal = AbortSignal.any([ended.signal, caller, closing].filter((each) => each !== undefined))
    try {
      const hold = await this.#holdOf(action)
      if (hold !== undefined) return failedResult(hold.code, hold.sentence)
      const timeout = action.limitMs === undefined ? [] : [clock.sleep(action.limitMs, signal).then(() => TIMED_OUT)]
      return await Promise.race([this.#send(action, signal), ...timeout])
    } catch (error) {
      return failedResult('mistake', error instanceof Error ? error.message : String(error))
    } finally {
      ended.abort()
    }
  }

  /**
   * Returns the reason why an action is blocked, if any. The state is checked last, because it may change while etcd
   * confirms the leadership.
   */
  async #holdOf({ purpose, cluster, work, target }: Action): Promise<Hold | undefined> {
    const { gate, state, hostOf, clock } = this.#parts
    const permit = HOLDS[purpose].leadership.length > 0 ? await gate?.permit() : undefined
    if (permit?.ok === false) return permit
    const place = 'node' in work ? { node: work.node, host: hostOf(cluster, work.node) } : {}
    return holdsOn(state(), purpose, { cluster, ...place, ...target }, clock.now())[0]
  }

  async #send({ cluster, work, target, limitMs }: Action, signal: AbortSignal): Promise<ActionResult> {
    const watch = this.#parts.watches().find((each) => each.cluster === cluster)
    const noApi = failedResult('not-configured', `No Proxmox cluster is configured for ${cluster}.`)
    switch (work.do) {
      case 'on-node':
        return this.#runOnNode(cluster, work.node, work.act, signal)
      case 'wake':
        return this.#wake(watch, work, signal)
      case 'maintenance':
      case 'upgrade':
      case 'try-kernel':
      case 'end-trial':
      case 'load':
      case 'sync':
      case 'reboot': {
        const updater = this.#parts.updaters?.().find((each) => each.cluster === cluster)
        if (updater === undefined || target?.host === undefined) return sshNotConfigured(target?.host ?? cluster)
        return resultOfShell(await updater.act(target.host, work, signal))
      }
      case 'reset-vm':
      case 'resume-vm':
      case 'set-watchdog':
      case 'set-up-feeding':
      case 'hang-vm': {
        if (watch?.vms === undefined) return noApi
        const outcome = await changeVm(watch.vms(signal), work)
        return outcome.ok ? DONE : resultOfFailure(outcome)
      }
      case 'take-snapshot':
      case 'roll-back':
      case 'remove-snapshot': {
        if (watch?.restorePoints === undefined) return noApi
        const outcome = await changeSnapshots(watch.restorePoints(work, signal), work)
        if (!outcome.ok) return resultOfFailure(outcome)
        return outcome.value.ok ? DONE : failedResult('task-failed', `${outcome.value.exitStatus}.`)
      }
    }
    if (work.do === 'shutdown-node' && work.by === 'ssh')
      return this.#runOnNode(cluster, work.node, 'shut-down', signal)
    if (watch === undefined) return noApi
    const outcome = await watch.act(work, signal)
    if (signal.aborted) return TIMED_OUT
    if (work.do === 'stop-guest') return this.#verifyStopped(watch, work.guest, outcome, signal)
    if (work.do === 'start-guest') return verifyStarted(watch, work.guest, outcome)
    if (!outcome.ok) return resultOfFailure(outcome)
    if (work.do === 'migrate-guest' && outcome.value?.ok !== true) return taskFailed('not-migrated', outcome.value)
    return 'method' in work && limitMs !== undefined ? this.#verifyHa(watch, work, signal) : DONE
  }

  async #runOnNode(cluster: string, node: string, act: NodeCommand, signal: AbortSignal): Promise<ActionResult> {
    const shell = this.#parts.shells?.().find((each) => each.cluster === cluster && each.reaches(node))
    return shell === undefined ? sshNotConfigured(node) : resultOfShell(await shell.act(node, act, signal))
  }

  async #wake(
    watch: WritableCluster | undefined,
    action: ActionOf<'wake'>,
    signal: AbortSignal,
  ): Promise<ActionResult> {
    const sent = action.mac === undefined ? undefined : await this.#parts.wake?.(action.mac)
    const asked = await watch?.act(action, signal)
    if (sent?.ok === true || asked?.ok === true) return DONE
    if (asked !== undefined) return resultOfFailure(asked)
    return failedResult(
      'not-configured',
      sent?.sentence ?? 'Wake-on-LAN requires a MAC address or another running node.',
    )
  }

  async #verifyHa(
    watch: ClusterWatch,
    action: ActionOf<'quiet-ha' | 'arm-ha'>,
    signal: AbortSignal,
  ): Promise<ActionResult> {
    for (;;) {
      await watch.refresh(['ha'])
      if (signal.aborted) return { outcome: 'unclear', code: 'timeout', sentence: 'HA has not applied the change yet.' }
      if (hasHaApplied(watch, action, this.#parts.clock.now())) return DONE
      await this.#parts.clock.sleep(VERIFY_INTERVAL_MS, signal)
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
      if (!outcome.ok) return resultOfFailure(outcome)
      if (outcome.value?.ok !== true) return taskFailed('not-stopped', outcome.value)
      if (running === undefined) return DONE
      // For a guest that HA manages, the Proxmox task succeeds before the guest has stopped, because the task only asks
      // HA to stop it.
      if (signal.aborted) return { outcome: 'unclear', code: 'timeout', sentence: 'The guest is still running.' }
      await this.#parts.clock.sleep(VERIFY_INTERVAL_MS, signal)
    }
  }
}

function changeVm(vms: WritableVms, work: VmActionRequest & Vm): Promise<VmOutcome> {
  switch (work.do) {
    case 'reset-vm':
      return vms.reset(work)
    case 'resume-vm':
      return resumeAndVerify(vms, work)
    case 'set-watchdog':
      return vms.setWatchdog(work, work.device)
    case 'set-up-feeding':
      return vms.setUpFeeding(work)
    case 'hang-vm':
      return vms.hang(work, work.fallbackS)
  }
}

/** Resumes a VM and reads its state back, because the task succeeds even if the VM freezes again on its first write. */
async function resumeAndVerify(vms: WritableVms, vm: Vm): Promise<VmOutcome> {
  const resumed = await vms.resume(vm)
  const sample = resumed.ok ? await vms.sample(vm) : resumed
  if (!sample.ok || sample.value.state === 'running') return sample
  return { ok: false, code: 'rejected', sentence: `The VM’s state is still ${sample.value.state}. Check its storage.` }
}

function changeSnapshots(points: WritableRestorePoints, work: SnapshotActionRequest): Promise<ApiOutcome<TaskOutcome>> {
  if (work.do === 'take-snapshot') return points.take(work.snapshot, work.description)
  return work.do === 'roll-back' ? points.rollBack(work.snapshot) : points.remove(work.snapshot)
}

async function verifyStarted(watch: ClusterWatch, guest: string, outcome: ClusterActionOutcome): Promise<ActionResult> {
  await watch.refresh(['resources'])
  if (isRunning(watch, guest) === true) return DONE
  if (!outcome.ok) return resultOfFailure(outcome)
  return outcome.value?.ok === true ? DONE : taskFailed('not-started', outcome.value)
}

/**
 * Reports whether Proxmox HA has applied the action. HA is only disarmed once every node's local resource manager has
 * released its watchdog too. A service is only ignored once the HA manager has dropped it, one cycle after the request.
 * Until then, HA restarts a stopped guest.
 */
function hasHaApplied(watch: ClusterWatch, action: ActionOf<'quiet-ha' | 'arm-ha'>, now: At): boolean {
  const views = Object.values(watch.views().views)
  const ha = views.flatMap(({ ha: read }) => (read?.value.quorate === true ? [read] : []))
  const newest = ha.sort((a, b) => b.at.wallMs - a.at.wallMs)[0]?.value
  if (newest === undefined) return false
  const isQuiet = action.do === 'quiet-ha'
  if (action.method === 'disarm') {
    if (!isQuiet) return newest.armed === 'armed' || newest.armed === 'standby'
    return newest.armed === 'disarmed' && nodesHoldingWatchdog(buildClusterModel(watch.views(), now)).length === 0
  }
  const isAs = ({ sid, request }: HaRequestedState): boolean => {
    const service = newest.services.find((each) => each.sid === sid)
    const isIgnored = service === undefined || service.state === 'ignored'
    return isQuiet ? isIgnored : service?.requestState === request
  }
  return action.services.every(isAs)
}

function isRunning(watch: ClusterWatch, guest: string): boolean | undefined {
  const rows = Object.values(watch.views().views).flatMap(({ resources }) =>
    resources === undefined ? [] : [resources],
  )
  const newest = rows.sort((a, b) => b.at.wallMs - a.at.wallMs)[0]?.value
  const found = newest?.guests.find(({ id }) => id === guest)
  return found === undefined ? undefined : found.status === 'running'
}

function resultOfShell(outcome: Result<unknown, ShellFailure>): ActionResult {
  if (outcome.ok) return DONE
  const { code, sentence, mayHaveHappened } = outcome
  return mayHaveHappened ? { outcome: 'unclear', code, sentence } : failedResult(code, sentence)
}

function failedResult(code: string, sentence: string): ActionResult {
  return { outcome: 'failed', code, sentence }
}

function sshNotConfigured(node: string): ActionResult {
  return failedResult('not-configured', `SSH is not configured for ${node}.`)
}

/** Converts a failure to an action result. A request without a response may have arrived, so its outcome is unclear. */
function resultOfFailure(outcome: CodedFailure): ActionResult {
  const isLost = outcome.code === 'timeout' || outcome.code === 'unreachable' || outcome.code === 'aborted'
  return { outcome: isLost ? 'unclear' : 'failed', code: outcome.code, sentence: outcome.sentence }
}

function taskFailed(code: string, end: TaskOutcome | undefined): ActionResult {
  return failedResult(code, `The task finished with status: ${end?.exitStatus ?? 'unknown'}.`)
}
