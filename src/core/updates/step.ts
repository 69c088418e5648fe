import { isInFlight } from '../actions/attempt.ts'
import { listActiveHolds } from '../actions/holds.ts'
import { acquireOrRenewLease } from '../power/lease.ts'
import { endRequest, listMaintenanceRequests } from '../power/requests.ts'
import {
  activeUpdateRun,
  currentHost,
  getRunPurpose,
  hasUpdateStopped,
  isAwaitingMaintenance,
} from '../queries/active-update.ts'
import { getRunDisplayName } from '../queries/proofs.ts'
import type { Draft } from '../state/draft.ts'
import type { ActionResult } from '../state/features/cluster-actions.ts'
import { isRecoveryTestPowerCut } from '../state/features/power.ts'
import type { ObservationRequest, UpdateObservation } from '../state/features/update-observation.ts'
import type { HostUpdate, UpdateRun } from '../state/features/updates.ts'
import { getMeta, getRoundState } from '../state/initial.ts'
import type { Input, State } from '../state/types.ts'
import { elapsedMs, type Instant } from '../time.ts'
import { clusterBlockers, powerFailureBlocker } from './checks.ts'
import {
  buildHostContext,
  buildInspectedHostContext,
  type HostContext,
  type InspectedHostContext,
  MAX_OBSERVATION_AGE_MS,
} from './host-context.ts'
import { awaitEndOfMaintenance, finishDrain, isDrainedHostAway, turnBackIfMaintenanceEnded } from './maintenance.ts'
import { handleUpdateOrder } from './orders.ts'
import { watchOtherNodes } from './other-nodes.ts'
import { awaitRecoveryTestBoot } from './proof/boot.ts'
import { preparePowerCut } from './proof/cut.ts'
import { collectMeterSample } from './proof/load.ts'
import { awaitTimerTest, recordTimer } from './proof/timer.ts'
import { applyActionResult, stopRun, UpdateRunEditor } from './run-editor.ts'
import { awaitWindow, checkAllHosts, checkHost, isWindowOpen } from './steps/check.ts'
import { drain, enterMaintenance } from './steps/drain.ts'
import { finishHost, observeCanary } from './steps/finish.ts'
import { awaitBoot, reboot } from './steps/reboot.ts'
import { leaveMaintenance, restoreGuestStates, returnGuests } from './steps/restore.ts'
import { upgrade, upgradeUnitName, watchUpgrade } from './steps/upgrade.ts'

const MAX_PACKAGE_CHECK_AGE_MS = 10 * 60_000
const TIMED_OUT_RESULT: ActionResult = { outcome: 'unclear', code: 'timeout', sentence: 'The action timed out.' }
const RESTARTED_RESULT: ActionResult = {
  outcome: 'unclear',
  code: 'restarted',
  sentence: 'The watchdog was restarted before the result arrived.',
}

/**
 * Advances the rolling update. Only one action is in flight at a time. After an action finishes, the cluster is
 * observed again before the next action is chosen. In each decision, this function runs after the power failure plan
 * and before host recovery.
 */
export function stepUpdates(draft: Draft, input: Input): void {
  if (input.kind === 'update-order') handleUpdateOrder(draft, input.order)
  if (input.kind === 'timer-read') recordTimer(draft, input.host, input.timer)
  superviseDrain(draft)
  const run = activeUpdateRun(draft.state)
  if (run !== undefined && !getRoundState(draft.state).stopping) stepRun(draft, run, input)
  superviseOutletTest(draft)
  renewUpdateLease(draft)
}

function superviseDrain(draft: Draft): void {
  const run = activeUpdateRun(draft.state)
  const policy = draft.state.policy.updates
  if (run?.drain !== undefined && policy !== undefined)
    turnBackIfMaintenanceEnded(new UpdateRunEditor(draft, policy, run.id))
}

/**
 * Performs the parts of an outlet test that cannot wait for the next observation. If mains power fails, the test is
 * cancelled and its power cycle request is withdrawn. An outlet that is still on then stays on, and an outlet that is
 * already off is turned on immediately.
 */
function superviseOutletTest(draft: Draft): void {
  const run = activeUpdateRun(draft.state)
  const policy = draft.state.policy.updates
  if (run === undefined || policy === undefined || currentHost(run)?.proof === undefined) return
  const editor = new UpdateRunEditor(draft, policy, run.id)
  if (editor.isTestInProgress && powerFailureBlocker(draft.state, draft.now) !== undefined) {
    editor.finishTest(false, 'ups-on-battery', 'It was cancelled because of a power failure.')
    for (const { id } of Object.values(draft.state.requests).filter(isRecoveryTestPowerCut)) endRequest(draft, id)
  }
  const { step } = editor.host
  const { load } = editor.proof
  if (load !== undefined && (step === 'rebooting' || step === 'observing')) collectMeterSample(editor, load)
  if (run.kind !== 'update' && step === 'observing' && !editor.isTestInProgress) finishHost(editor)
}

function stepRun(draft: Draft, run: UpdateRun, input: Input): void {
  const policy = draft.state.policy.updates
  const { lastAction } = run
  const isFromEarlierEpoch = lastAction?.epoch !== getMeta(draft.state).epoch
  if (lastAction !== undefined && (lastAction.result === undefined || isFromEarlierEpoch)) {
    const isResponse = input.kind === 'action-result' && input.action === lastAction.id
    if (!isResponse && !isFromEarlierEpoch && isInFlight(draft, lastAction)) return
    const result = isResponse
      ? input.result
      : (lastAction.result ?? (isFromEarlierEpoch ? RESTARTED_RESULT : TIMED_OUT_RESULT))
    draft.put('updateRuns', run.id, {
      ...run,
      turn: run.turn + 1,
      lastAction: applyActionResult(draft, lastAction, result),
    })
  } else if (policy?.hosts.includes(currentHost(run)?.host ?? '') !== true) {
    const sentence = `${currentHost(run)?.host} is no longer configured for updates. Configure it again, or abort with --force.`
    stopRun(draft, run, 'not-configured', sentence)
  } else if (hasHostBootedAfterTimeout(draft.state, run)) {
    new UpdateRunEditor(draft, policy, run.id).setHost({ upSinceStop: true })
  } else if (input.kind === 'update-observation' && input.run === run.id && input.turn === run.turn) {
    const { at } = input.observation
    const isFresh = Math.max(elapsedMs(at, draft.now), draft.now.wallMs - at.wallMs) < MAX_OBSERVATION_AGE_MS
    advanceHostUpdate(
      new UpdateRunEditor(draft, policy, run.id),
      isFresh ? input.observation : { ...input.observation, clusterStates: {} },
    )
  }
}

/**
 * Reports whether a host came up after its reboot timed out and the update stopped. The update may stay stopped for
 * days while the host runs guests. The host's alerts and automatic recovery must therefore be enabled again.
 */
function hasHostBootedAfterTimeout(state: State, run: UpdateRun): boolean {
  const host = currentHost(run)
  if (!hasUpdateStopped(run) || host?.step !== 'booting' || host.upSinceStop) return false
  const hostStatus = state.liveHosts[host.host]
  return hostStatus?.verdict === 'up' && hostStatus.failures === 0 && hostStatus.wedgedRounds === 0
}

/**
 * Returns the data that must be collected for the run's next decision, or undefined if no new data could affect the
 * run.
 */
export function nextObservationRequest(state: State, run: UpdateRun, now: Instant): ObservationRequest | undefined {
  const current = currentHost(run)
  if (current === undefined || (run.lastAction !== undefined && run.lastAction.result === undefined)) return undefined
  const { host, cluster, step, upgrade: unit } = current
  if (unit?.state === 'running')
    return [{ host, cluster, unit: upgradeUnitName(run, unit.attempt), migrationConstraints: false }]
  if (isRunSuspended(run, current)) return undefined
  if (powerFailureBlocker(state, now) !== undefined || isDrainedHostAway(state, run)) return []
  const toCheckRequest = ({ host, cluster, work }: HostUpdate) => {
    const isFresh = work?.at.bootId === now.bootId && elapsedMs(work.at, now) < MAX_PACKAGE_CHECK_AGE_MS
    return {
      host,
      cluster,
      migrationConstraints: true,
      packages: isFresh ? undefined : { securityOnly: run.securityOnly },
    }
  }
  if (!run.surveyed) return run.hosts.map(toCheckRequest)
  if (step === 'pending') return []
  if (step === 'checking') return [toCheckRequest(current)]
  return [{ host, cluster, migrationConstraints: step === 'entering-maintenance' || step === 'draining' }]
}

/**
 * Reports whether the update is paused or stopped. An operator's pause is ignored while the host is booting, because
 * nothing else would report a hung reboot.
 */
function isRunSuspended(run: UpdateRun, { step }: HostUpdate): boolean {
  return hasUpdateStopped(run) || (run.paused !== undefined && step !== 'booting')
}

/** Advances the current host by one step. */
export function advanceHostUpdate(editor: UpdateRunEditor, observation: UpdateObservation): void {
  const { run, host } = editor
  const { state, now } = editor.draft
  const powerBlocker = powerFailureBlocker(state, now)
  if (powerBlocker === undefined && !isRunSuspended(run, host) && !isAwaitingMaintenance(run))
    watchOtherNodes(editor, observation)
  else if (host.uptimes !== undefined) editor.setHost({ uptimes: undefined })
  if (host.upgrade?.state === 'running') {
    const hostObservation = observation.hosts[host.host]
    return hostObservation && watchUpgrade(editor, host.upgrade, hostObservation)
  }
  if (isRunSuspended(editor.run, host) || editor.host.step !== host.step) return
  if (powerBlocker !== undefined) return editor.waitWithoutDeadline(powerBlocker.code, powerBlocker.sentence)
  if (!run.surveyed) return checkAllHosts(editor, observation)
  if (isAwaitingMaintenance(run)) return awaitEndOfMaintenance(editor, observation)
  if (run.drain === 'returning' && !run.abortedBy && listMaintenanceRequests(state, host.host).length > 0)
    return editor.waitWithoutDeadline('not-safe', `${host.host} is in maintenance again, but is no longer drained.`)
  if (run.drain !== undefined && (host.step === 'upgrading' || host.step === 'rebooting'))
    return runDisruptiveStep(editor, observation, finishDrain)
  switch (host.step) {
    case 'pending':
      return awaitWindow(editor, observation)
    case 'checking':
      return isWindowOpen(editor, observation)
        ? runHostStep(editor, observation, checkHost)
        : editor.goToStep('pending')
    case 'entering-maintenance':
      return runDisruptiveStep(editor, observation, enterMaintenance)
    case 'draining':
      return runDisruptiveStep(editor, observation, drain)
    case 'upgrading':
      return runDisruptiveStep(editor, observation, host.proof ? preparePowerCut : upgrade)
    case 'rebooting':
      return runDisruptiveStep(editor, observation, host.proof ? preparePowerCut : reboot)
    case 'booting':
      if (host.proof?.kind === 'timer-test') return awaitTimerTest(editor, observation)
      return host.proof?.cut ? awaitRecoveryTestBoot(editor, observation) : awaitBoot(editor, observation)
    case 'starting-guests':
      return runRestoreStep(editor, observation, restoreGuestStates)
    case 'leaving-maintenance':
      return runRestoreStep(editor, observation, leaveMaintenance)
    case 'returning-guests':
      return runRestoreStep(editor, observation, returnGuests)
    case 'observing':
      if (run.abortedBy !== undefined) return finishHost(editor)
      return runHostStep(editor, observation, run.kind === 'update' ? observeCanary : preparePowerCut)
  }
}

/**
 * Reports whether the update may act on the current host. If a hold (a reason not to act) applies, the update waits or
 * stops. Pausing automatic actions does not block the cleanup after an abort, because an operator requested the abort.
 */
function mayAct(editor: UpdateRunEditor): boolean {
  const { state, now } = editor.draft
  const purpose = getRunPurpose(editor.run)
  return !editor.isBlockedBy(listActiveHolds(state, purpose, { host: editor.host.host }, now))
}

function runHostStep(
  editor: UpdateRunEditor,
  observation: UpdateObservation,
  step: (editor: UpdateRunEditor, context: InspectedHostContext) => void,
): void {
  if (!mayAct(editor)) return
  const result = buildInspectedHostContext(editor.draft.state, observation, editor.host)
  if (result.ok) step(editor, result.context)
  else if (result.lasting) editor.stop(result.code, result.sentence)
  else editor.waitWithShortDeadline(result.code, result.sentence)
}

/** Runs a disruptive step, such as draining, upgrading or rebooting the host. */
function runDisruptiveStep(
  editor: UpdateRunEditor,
  observation: UpdateObservation,
  step: (editor: UpdateRunEditor, context: InspectedHostContext) => void,
): void {
  if (editor.run.abortedBy !== undefined) return editor.goToStep('starting-guests', { keptStopped: undefined })
  runHostStep(editor, observation, (_, context) => {
    if (!editor.isBlockedBy(clusterBlockers(editor.draft.state, context, editor.draft.now))) step(editor, context)
  })
}

/**
 * Runs a step that puts the host back into service. Such a step requires the host to be online, but skips the cluster
 * health checks and the SSH check.
 */
function runRestoreStep(
  editor: UpdateRunEditor,
  observation: UpdateObservation,
  step: (editor: UpdateRunEditor, context: HostContext) => void,
): void {
  if (!mayAct(editor)) return
  const result = buildHostContext(editor.draft.state, observation, editor.host)
  if (!result.ok) editor.waitWithShortDeadline(result.code, result.sentence)
  else if (!result.context.node.online) editor.waitWithShortDeadline('node-offline', `${editor.host.host} is offline.`)
  else step(editor, result.context)
}

/**
 * Acquires or renews the update's lease on the current host. The lease blocks automatic recovery of that host. A paused
 * update releases the lease, unless dpkg or a reboot is in progress.
 */
function renewUpdateLease(draft: Draft): void {
  const run = activeUpdateRun(draft.state)
  const host = run && currentHost(run)
  const isUninterruptible = host?.upgrade?.state === 'running' || (host?.step === 'booting' && !host.upSinceStop)
  const isBeingUpdated = host?.startedAt !== undefined && host.step !== 'observing' && run?.paused === undefined
  // The lease would hide the failure of a drained host that the operator has handed back.
  const isLeftToOperator = run !== undefined && isAwaitingMaintenance(run)
  const target = isUninterruptible || (isBeingUpdated && !isLeftToOperator) ? host?.host : undefined
  const leases = Object.values(draft.state.requests).filter(
    ({ purpose, goal }) => purpose === 'update' && goal === 'hands-off',
  )
  for (const lease of leases) if (lease.target !== target) endRequest(draft, lease.id)
  if (run === undefined || target === undefined) return
  const currentLease = leases.find((lease) => lease.target === target)
  const reason = run.kind === 'update' ? 'a rolling update' : `a ${getRunDisplayName(run)}`
  acquireOrRenewLease(draft, currentLease, {
    target,
    purpose: 'update',
    by: run.by,
    reason,
    runKind: run.kind,
    blocks: ['recovery'],
  })
}
