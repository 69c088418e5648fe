import { formatDurationText, formatList, stripFinalPeriod } from '../../format.ts'
import { updateOperation } from '../../operations/command.ts'
import { findHostPolicy, findTargetOperation } from '../../power/arbiter.ts'
import { isKeptOffOnRequest, markMappingSuspect } from '../../power/outlets.ts'
import { getPresence } from '../../power/presence/presence.ts'
import { requestsForTarget } from '../../power/requests.ts'
import { findFailedStart } from '../../queries/proofs.ts'
import { measureElapsedMs, storeRecoveryProof } from '../../recovery/verification.ts'
import { canTryWaking } from '../../start/start.ts'
import { isRecoveryTestPowerCut, type PowerOperation } from '../../state/features/power.ts'
import type { RecoveryTestPowerCut } from '../../state/features/proofs.ts'
import type { HostFacts } from '../../state/features/update-host.ts'
import type { UpdateObservation } from '../../state/features/update-observation.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { type Instant, isReached } from '../../time.ts'
import { clusterBlockers, permanentBlockerIf } from '../checks.ts'
import { buildHostContext } from '../host-context.ts'
import { MAX_ATTEMPTS, type UpdateRunEditor } from '../run-editor.ts'
import { isDrained } from '../steps/drain.ts'
import { findRejoinBlocker, hasRejoined } from '../steps/reboot.ts'

const FIRMWARE_ADVICE =
  'Its firmware is probably set to stay off when power returns: set "Restore on AC Power Loss" (or "AC Recovery") to "Power On".'

/** Advances a recovery test after the power cut has been requested, until the host has rejoined the cluster. */
export function awaitRecoveryTestBoot(editor: UpdateRunEditor, observation: UpdateObservation): void {
  const { draft } = editor
  const { host, reboot } = editor.host
  const cut = editor.proof.cut as RecoveryTestPowerCut
  if (editor.isTestInProgress) measureBoot(editor, observation, cut)
  const operation = findTargetOperation(draft.state, host)
  if (operation !== undefined) abortPowerCutIfUnsafe(editor, observation, operation)
  if (operation !== undefined || requestsForTarget(draft.state, host).some(isRecoveryTestPowerCut))
    return editor.waitWithoutDeadline('power-cycle', `${host} is being power-cycled.`)
  if (cut.hasBegun !== true) return handleUnsentPowerCut(editor, cut)
  if (editor.isTestInProgress && cut.onAt === undefined) {
    const { code = 'interrupted', sentence = 'The power cycle was interrupted.' } = cut.failure ?? {}
    return editor.finishTest(false, code, sentence)
  }
  const inspected = observation.hosts[host]?.inspection
  if (inspected?.ok !== true)
    return awaitHostStart(editor, findHostPolicy(draft.state, host) as HostPolicy, inspected?.sentence)
  const hasBooted = inspected.facts.bootId !== reboot?.bootId
  if (editor.isTestInProgress && !hasBooted) {
    const sentence = `${host} kept running while outlet ${formatList(editor.proof.outlets)} was off.`
    markMappingSuspect(draft, host, sentence)
    return editor.finishTest(false, 'mapping-suspect', sentence)
  }
  if (!hasRejoined(editor, observation)) return
  if (editor.isTestInProgress) concludeRecoveryTest(editor, observation, inspected.facts)
  if (areOtherNodesReady(editor, observation))
    editor.goToStep('starting-guests', hasBooted ? {} : { keptStopped: undefined })
}

/**
 * Aborts a pending power cut if it is no longer safe. A slow power device can delay the OFF command. Until the command
 * is sent, the host and its cluster are rechecked whenever new cluster data arrives.
 */
function abortPowerCutIfUnsafe(
  editor: UpdateRunEditor,
  observation: UpdateObservation,
  operation: PowerOperation,
): void {
  const { draft, host } = editor
  const isSent = operation.outlets.some(({ offCommittedAt }) => offCommittedAt !== undefined)
  const result = buildHostContext(draft.state, observation, host)
  if (!isRecoveryTestPowerCut(operation) || operation.aborted !== undefined || isSent || !result.ok) return
  const [hold] = [
    ...permanentBlockerIf(!isDrained(editor, result.context), 'not-empty', `${host.host} is no longer drained.`),
    ...clusterBlockers(draft.state, result.context, draft.now).filter(({ code }) => code !== 'cycle-in-flight'),
  ]
  if (hold === undefined) return
  updateOperation(draft, operation.id, { aborted: { code: hold.code, sentence: hold.sentence } })
  draft.scheduleWakeIn(0)
}

/**
 * Records how long the host took to boot and to rejoin the cluster. This also runs during the power operation, because
 * the host may be back before its outlet is confirmed to be on.
 */
function measureBoot(editor: UpdateRunEditor, observation: UpdateObservation, cut: RecoveryTestPowerCut): void {
  const { draft } = editor
  const { host, reboot } = editor.host
  const { times } = editor.proof
  const operation = findTargetOperation(draft.state, host)
  const sinceOnMs = measureElapsedMs(draft, cut.onAt ?? operation?.outlets[0]?.onSentAt)
  const inspected = observation.hosts[host]?.inspection
  if (sinceOnMs === undefined || inspected?.ok !== true || inspected.facts.bootId === reboot?.bootId) return
  if (times.bootMs === undefined) {
    const downMs = measureElapsedMs(draft, cut.offAt ?? operation?.allOffAt)
    // The OFF time is missing if the watchdog was not running when the outlet turned off. The boot time cannot be
    // measured in that case, because the device's timer may have restored power at an unknown time.
    if (downMs === undefined) return
    editor.setTestProgress({ times: { ...times, bootMs: sinceOnMs, downMs } })
  }
  if (times.readyMs === undefined && findRejoinBlocker(editor, observation) === undefined)
    editor.setTestProgress({ times: { ...editor.proof.times, readyMs: sinceOnMs } })
}

/**
 * Handles a power operation that ended before any OFF command was sent. The test rechecks the host and requests the
 * power cut again, and fails after `MAX_ATTEMPTS` attempts.
 */
function handleUnsentPowerCut(editor: UpdateRunEditor, { attempt, failure }: RecoveryTestPowerCut): void {
  if (editor.isTestInProgress && attempt >= MAX_ATTEMPTS) {
    const { code = 'interrupted', sentence = 'The watchdog was restarted.' } = failure ?? {}
    editor.finishTest(false, code, `The power could not be cut: ${sentence}`)
  }
  editor.goToStep(editor.isTestInProgress ? 'rebooting' : 'starting-guests', { keptStopped: undefined })
}

/**
 * Reports whether all other nodes are online, and makes the run wait if they are not. The test may have cut the power
 * of another node by mistake. Guests that were moved to that node cannot return until it has rebooted.
 */
function areOtherNodesReady(editor: UpdateRunEditor, { clusterStates }: UpdateObservation): boolean {
  const { liveHosts } = editor.draft.state
  const unreadyNodes = (clusterStates[editor.host.cluster]?.nodes ?? []).filter(
    ({ online, isStartingGuests, host = '' }) =>
      host !== editor.host.host && (!online || isStartingGuests || (liveHosts[host]?.failures ?? 0) > 0),
  )
  if (unreadyNodes.length === 0 || editor.run.abortedBy !== undefined) return true
  editor.wait('node-offline', `${formatList(unreadyNodes.map(({ node }) => node))} has not rejoined the cluster yet.`)
  return false
}

/**
 * Waits while the host is started as in a real recovery. A host that misses its `bootGrace` fails the test, but gets
 * that time once more before the run stops, so that a slow boot still gets its guests back.
 */
function awaitHostStart(editor: UpdateRunEditor, host: HostPolicy, sshError = ''): void {
  const { state, now } = editor.draft
  const { name, bootGraceMs } = host
  const { cut, overdueAt } = editor.proof
  if (isKeptOffOnRequest(state, host))
    return editor.waitWithoutDeadline('switched-off', `${name} is being kept off by a power-off request.`)
  // The first Wake-on-LAN packet begins the boot grace period again.
  const isGraceOver = isReached(state.hosts[name]?.bootGraceUntil ?? now, now)
  const isOverdue = isGraceOver && editor.isDeadlineExceeded(editor.host.since, bootGraceMs)
  const lastReplyAt = state.liveHosts[name]?.lastLifeAt
  const hasReplied = lastReplyAt !== undefined && isReached(cut?.onAt ?? editor.host.since, lastReplyAt)
  if (!isOverdue) return editor.waitWithoutDeadline('booting', `${name} is booting.`)
  if (hasReplied || editor.run.paused !== undefined || overdueAt !== undefined)
    return editor.stop('no-boot', describeMissingHost(editor, host, hasReplied ? sshError : undefined))
  editor.setTestProgress({ overdueAt: now })
  editor.goToStep('booting')
}

/** Describes the likely reason why a host has not come back. `sshError` is set if the host has replied to a probe. */
function describeMissingHost(editor: UpdateRunEditor, host: HostPolicy, sshError: string | undefined): string {
  const { state } = editor.draft
  const { name } = host
  const guestsNote = 'The migrated guests are still running on the other nodes.'
  if (sshError !== undefined)
    return `${name} has started, but does not respond to SSH: ${stripFinalPeriod(sshError)}. Check its console. ${guestsNote}`
  const { shows, watts = 0 } = getPresence(state, host).power
  if (shows === 'running')
    return `${name} is drawing ${Math.round(watts)} W, so it is powered on, but it has not finished booting. Check its console. ${guestsNote}`
  const wakeSuffix = canTryWaking(state, host) ? ', and Wake-on-LAN did not start it' : ''
  return `${name} did not boot when its power returned${wakeSuffix}. ${FIRMWARE_ADVICE} Press its power button. ${guestsNote}`
}

function concludeRecoveryTest(editor: UpdateRunEditor, observation: UpdateObservation, { boot }: HostFacts): void {
  const { draft } = editor
  const { host, reboot } = editor.host
  if (boot.runningKernel !== reboot?.kernel) {
    const sentence = `${host} has booted kernel ${boot.runningKernel} instead of ${reboot?.kernel}. Check its boot loader.`
    editor.recordDeferredProblem('wrong-kernel', sentence)
  }
  const { trouble } = editor.host
  if (trouble !== undefined) return editor.finishTest(false, trouble.code, trouble.sentence)
  const { outlets, overdueAt, times } = editor.proof
  if (overdueAt !== undefined) {
    const sentence = `${host} did not boot within its bootGrace. ${FIRMWARE_ADVICE} If the host just boots slowly, increase its bootGrace.`
    return editor.finishTest(false, 'no-boot', sentence)
  }
  const stayedOffAt = findFailedStart(draft.state, host, 'cut')?.at
  if (stayedOffAt !== undefined && isReached((editor.proof.cut as RecoveryTestPowerCut).askedAt, stayedOffAt)) {
    const sentence = `${host} stayed in standby when its power returned, so a person seems to have started it. ${FIRMWARE_ADVICE}`
    return editor.finishTest(false, 'no-boot', sentence)
  }
  if (times.bootMs === undefined && !hasBootedInTime(editor, observation)) {
    const sentence = `The watchdog was not running when ${host} booted, and the host’s uptime does not confirm that it booted automatically. Run the test again.`
    return editor.finishTest(false, 'interrupted', sentence)
  }
  if (hasMappingChanged(editor))
    return editor.finishTest(false, 'mapping-changed', `The outlet mapping for ${host} changed while it was booting.`)
  storeRecoveryProof(draft, host, { at: draft.now, by: 'test', outlets, ...times })
  const { bootMs, readyMs } = times
  const timingNote =
    bootMs === undefined || readyMs === undefined
      ? ''
      : ` It booted in ${formatDurationText(bootMs)}, and had quorum and active storage after ${formatDurationText(readyMs)}.`
  const sentence = `${host} passed the recovery test. It went down and came back when outlet ${formatList(outlets)} was power-cycled, and no other host went down.${timingNote}`
  editor.finishTest(true, 'proved', sentence)
}

/**
 * Reports whether the power cycle explains the host's last boot. While the watchdog was not running, a user may have
 * started the host manually much later.
 *
 * The boot time is calculated from the host's uptime, and must be within `bootGrace` of the outlet's ON or OFF time.
 * The OFF time is accepted because the device's auto-on timer may have restored power soon after the cut.
 */
function hasBootedInTime(editor: UpdateRunEditor, { clusterStates }: UpdateObservation): boolean {
  const { host, cluster } = editor.host
  const { bootGraceMs } = findHostPolicy(editor.draft.state, host) as HostPolicy
  const uptimeMs = 1_000 * (clusterStates[cluster]?.nodes.find((node) => node.host === host)?.uptimeS ?? 0)
  const matchesBootTime = (at: Instant | undefined) =>
    at !== undefined && Math.abs(editor.elapsedMs(at) - uptimeMs) <= bootGraceMs
  return matchesBootTime(editor.proof.cut?.offAt) || matchesBootTime(editor.proof.cut?.onAt)
}

/**
 * Reports whether the host's outlet mapping has changed or become suspect during the test. If so, the mapping must not
 * be marked as verified, because it may refer to an outlet that the test never switched.
 */
function hasMappingChanged({ draft: { state }, host: { host }, proof }: UpdateRunEditor): boolean {
  const suspectedAt = state.hosts[host]?.mappingSuspect?.at
  const isNewlySuspect =
    suspectedAt !== undefined && isReached((proof.cut as RecoveryTestPowerCut).askedAt, suspectedAt)
  return isNewlySuspect || findHostPolicy(state, host)?.mappingHash !== proof.mappingHash
}
