import { isInFlight } from '../actions/attempt.ts'
import { holdsOn } from '../actions/holds.ts'
import { holdLease } from '../power/lease.ts'
import { endRequest } from '../power/requests.ts'
import { activeUpdateRun, currentHost, hasStopped } from '../queries/live-update.ts'
import { runNameOf } from '../queries/proofs.ts'
import type { Draft } from '../state/draft.ts'
import type { ActionResult } from '../state/features/cluster-actions.ts'
import { isProofCut } from '../state/features/power.ts'
import type { ObservationRequest, UpdateObservation } from '../state/features/update-observation.ts'
import type { HostUpdate, UpdateRun } from '../state/features/updates.ts'
import { metaOf, roundOf } from '../state/initial.ts'
import type { Input, State } from '../state/types.ts'
import { type At, elapsedMs } from '../time.ts'
import { clusterBlockers, powerFailureBlocker } from './checks.ts'
import {
  type HostContext,
  hostContextOf,
  type InspectedHostContext,
  inspectedHostContextOf,
  MAX_OBSERVATION_AGE_MS,
} from './host-context.ts'
import { handleUpdateOrder } from './orders.ts'
import { watchOtherNodes } from './other-nodes.ts'
import { awaitProofBoot } from './proof/boot.ts'
import { prepareCut } from './proof/cut.ts'
import { collectMeterSample } from './proof/load.ts'
import { stopRun, UpdateRunEditor, withResult } from './run-edit.ts'
import { awaitWindow, checkAllHosts, checkHost, isWindowOpen } from './steps/check.ts'
import { drain, enterMaintenance } from './steps/drain.ts'
import { finishHost, observeCanary } from './steps/finish.ts'
import { awaitBoot, reboot } from './steps/reboot.ts'
import { leaveMaintenance, returnGuests, startGuests } from './steps/restore.ts'
import { upgrade, upgradeUnitName, watchUpgrade } from './steps/upgrade.ts'

const MAX_PACKAGE_CHECK_AGE_MS = 10 * 60_000
const TIMED_OUT_RESULT: ActionResult = { outcome: 'unclear', code: 'timeout', sentence: 'The action timed out.' }
const RESTARTED_RESULT: ActionResult = {
  outcome: 'unclear',
  code: 'restarted',
  sentence: 'The watchdog was restarted before the result arrived.',
}

/**
 * Advances the rolling update. One action is in flight at a time, and each is based on an observation that began after
 * the previous action ended. It runs after the power failure plan and before recovery.
 */
export function stepUpdates(draft: Draft, input: Input): void {
  if (input.kind === 'update-order') handleUpdateOrder(draft, input.order)
  const run = activeUpdateRun(draft.state)
  if (run !== undefined && !roundOf(draft.state).stopping) stepRun(draft, run, input)
  superviseProof(draft)
  renewUpdateLease(draft)
}

/**
 * Performs the parts of a test that cannot wait for the next observation. A power failure ends the test and withdraws
 * its power request. That cancels the cut if it has not begun, and immediately turns the outlet back on if it is off.
 */
function superviseProof(draft: Draft): void {
  const run = activeUpdateRun(draft.state)
  const policy = draft.state.policy.updates
  if (run === undefined || policy === undefined || currentHost(run)?.proof === undefined) return
  const edit = new UpdateRunEditor(draft, policy, run.id)
  if (edit.isProving && powerFailureBlocker(draft.state, draft.now) !== undefined) {
    edit.endProof(false, 'ups-on-battery', 'It was cancelled because of a power failure.')
    for (const { id } of Object.values(draft.state.requests).filter(isProofCut)) endRequest(draft, id)
  }
  const { step } = edit.host
  const { load } = edit.proof
  if (load !== undefined && (step === 'rebooting' || step === 'observing')) collectMeterSample(edit, load)
  if (run.isProof && step === 'observing' && !edit.isProving) finishHost(edit)
}

function stepRun(draft: Draft, run: UpdateRun, input: Input): void {
  const policy = draft.state.policy.updates
  const { lastAction } = run
  const isInherited = lastAction?.epoch !== metaOf(draft.state).epoch
  if (lastAction !== undefined && (lastAction.result === undefined || isInherited)) {
    const isAnswer = input.kind === 'action-result' && input.action === lastAction.id
    if (!isAnswer && !isInherited && isInFlight(draft, lastAction)) return
    const result = isAnswer ? input.result : (lastAction.result ?? (isInherited ? RESTARTED_RESULT : TIMED_OUT_RESULT))
    draft.put('updateRuns', run.id, { ...run, turn: run.turn + 1, lastAction: withResult(draft, lastAction, result) })
  } else if (policy?.hosts.includes(currentHost(run)?.host ?? '') !== true) {
    const sentence = `${currentHost(run)?.host} is no longer configured for updates. Configure it again, or abort with --force.`
    stopRun(draft, run, 'not-configured', sentence)
  } else if (isHostUpAfterUpdateStopped(draft.state, run)) {
    new UpdateRunEditor(draft, policy, run.id).setHost({ upSinceStop: true })
  } else if (input.kind === 'update-observation' && input.run === run.id && input.turn === run.turn) {
    const { at } = input.observation
    const isFresh = Math.max(elapsedMs(at, draft.now), draft.now.wallMs - at.wallMs) < MAX_OBSERVATION_AGE_MS
    advanceHostUpdate(
      new UpdateRunEditor(draft, policy, run.id),
      isFresh ? input.observation : { ...input.observation, sites: {} },
    )
  }
}

/**
 * Reports whether a host has come up after the update gave up waiting for it. The host may then run guests for days, so
 * its alerts and recovery must be enabled again.
 */
function isHostUpAfterUpdateStopped(state: State, run: UpdateRun): boolean {
  const host = currentHost(run)
  if (!hasStopped(run) || host?.step !== 'booting' || host.upSinceStop) return false
  const seen = state.hostsNow[host.host]
  return seen?.verdict === 'up' && seen.failures === 0 && seen.wedgedRounds === 0
}

/** Returns what to observe for the next decision, or undefined if no observation could change anything. */
export function nextObservationRequest(state: State, run: UpdateRun, now: At): ObservationRequest | undefined {
  const current = currentHost(run)
  if (current === undefined || (run.lastAction !== undefined && run.lastAction.result === undefined)) return undefined
  const { host, cluster, step, upgrade: unit } = current
  if (unit?.state === 'running') return [{ host, cluster, unit: upgradeUnitName(run, unit.attempt), mobility: false }]
  if (isIdle(run, current)) return undefined
  if (powerFailureBlocker(state, now) !== undefined) return []
  const checked = ({ host, cluster, work }: HostUpdate) => {
    const isFresh = work?.at.bootId === now.bootId && elapsedMs(work.at, now) < MAX_PACKAGE_CHECK_AGE_MS
    return { host, cluster, mobility: true, packages: isFresh ? undefined : { securityOnly: run.securityOnly } }
  }
  if (!run.surveyed) return run.hosts.map(checked)
  if (step === 'pending') return []
  if (step === 'checking') return [checked(current)]
  return [{ host, cluster, mobility: step === 'entering-maintenance' || step === 'draining' }]
}

/**
 * Reports whether the update is paused or stopped. A reboot is still monitored during an operator's pause, because
 * nothing else would report a hang.
 */
function isIdle(run: UpdateRun, { step }: HostUpdate): boolean {
  return hasStopped(run) || (run.paused !== undefined && step !== 'booting')
}

/** Advances the current host by one step. */
export function advanceHostUpdate(edit: UpdateRunEditor, observation: UpdateObservation): void {
  const { run, host } = edit
  const { state, now } = edit.draft
  const power = powerFailureBlocker(state, now)
  if (power === undefined && !isIdle(run, host)) watchOtherNodes(edit, observation)
  else if (host.uptimes !== undefined) edit.setHost({ uptimes: undefined })
  if (host.upgrade?.state === 'running') {
    const seen = observation.hosts[host.host]
    return seen && watchUpgrade(edit, host.upgrade, seen)
  }
  if (isIdle(edit.run, host) || edit.host.step !== host.step) return
  if (power !== undefined) return edit.rest(power.code, power.sentence)
  if (!run.surveyed) return checkAllHosts(edit, observation)
  switch (host.step) {
    case 'pending':
      return awaitWindow(edit, observation)
    case 'checking':
      return isWindowOpen(edit, observation) ? withHost(edit, observation, checkHost) : edit.goToStep('pending')
    case 'entering-maintenance':
      return runDisruptiveStep(edit, observation, enterMaintenance)
    case 'draining':
      return runDisruptiveStep(edit, observation, drain)
    case 'upgrading':
      return runDisruptiveStep(edit, observation, host.proof ? prepareCut : upgrade)
    case 'rebooting':
      return runDisruptiveStep(edit, observation, host.proof ? prepareCut : reboot)
    case 'booting':
      return host.proof?.cut ? awaitProofBoot(edit, observation) : awaitBoot(edit, observation)
    case 'starting-guests':
      return runRestoreStep(edit, observation, startGuests)
    case 'leaving-maintenance':
      return runRestoreStep(edit, observation, leaveMaintenance)
    case 'returning-guests':
      return runRestoreStep(edit, observation, returnGuests)
    case 'observing':
      if (run.abortedBy !== undefined) return finishHost(edit)
      return withHost(edit, observation, run.isProof ? prepareCut : observeCanary)
  }
}

/**
 * Reports whether the run may act. An abort is an operator's request, so a pause of automatic actions does not block
 * it.
 */
function mayAct(edit: UpdateRunEditor): boolean {
  const { state, now } = edit.draft
  const purpose = edit.run.abortedBy === undefined ? 'update' : 'update-undo'
  return !edit.isBlockedBy(holdsOn(state, purpose, { host: edit.host.host }, now))
}

function withHost(
  edit: UpdateRunEditor,
  observation: UpdateObservation,
  step: (edit: UpdateRunEditor, context: InspectedHostContext) => void,
): void {
  if (!mayAct(edit)) return
  const seen = inspectedHostContextOf(edit.draft.state, observation, edit.host)
  if (seen.ok) step(edit, seen.context)
  else if (seen.lasting) edit.stop(seen.code, seen.sentence)
  else edit.waitBriefly(seen.code, seen.sentence)
}

/** Runs a step that takes the host further out of service. */
function runDisruptiveStep(
  edit: UpdateRunEditor,
  observation: UpdateObservation,
  step: (edit: UpdateRunEditor, context: InspectedHostContext) => void,
): void {
  if (edit.run.abortedBy !== undefined) return edit.goToStep('starting-guests', { keptStopped: undefined })
  withHost(edit, observation, (_, context) => {
    if (!edit.isBlockedBy(clusterBlockers(edit.draft.state, context, edit.draft.now))) step(edit, context)
  })
}

/** Runs a step that puts the host back into service, which only requires the host to be online. */
function runRestoreStep(
  edit: UpdateRunEditor,
  observation: UpdateObservation,
  step: (edit: UpdateRunEditor, context: HostContext) => void,
): void {
  if (!mayAct(edit)) return
  const seen = hostContextOf(edit.draft.state, observation, edit.host)
  if (!seen.ok) edit.waitBriefly(seen.code, seen.sentence)
  else if (!seen.context.node.online) edit.waitBriefly('node-offline', `${edit.host.host} is offline.`)
  else step(edit, seen.context)
}

/**
 * Keeps recovery from acting on the host that is being updated. A paused update releases the host, unless dpkg or a
 * reboot is in progress.
 */
function renewUpdateLease(draft: Draft): void {
  const run = activeUpdateRun(draft.state)
  const host = run && currentHost(run)
  const isUnderWay = host?.upgrade?.state === 'running' || (host?.step === 'booting' && !host.upSinceStop)
  const isAtWork = host?.startedAt !== undefined && host.step !== 'observing' && run?.paused === undefined
  const target = isUnderWay || isAtWork ? host?.host : undefined
  const leases = Object.values(draft.state.requests).filter(
    ({ purpose, goal }) => purpose === 'update' && goal === 'hands-off',
  )
  for (const lease of leases) if (lease.target !== target) endRequest(draft, lease.id)
  if (run === undefined || target === undefined) return
  const held = leases.find((lease) => lease.target === target)
  const reason = run.isProof ? `a ${runNameOf(run)}` : 'a rolling update'
  holdLease(draft, held, { target, purpose: 'update', by: run.by, reason, blocks: ['recovery'] })
}
