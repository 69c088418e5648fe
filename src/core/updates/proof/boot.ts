import { putOperation } from '../../operations/command.ts'
import { wakeOnLanOf } from '../../operations/wake-on-lan.ts'
import { asClause, durationText, list } from '../../phrase.ts'
import { hostOf, operationOnTarget } from '../../power/arbiter.ts'
import { markMappingSuspect, offOnPurpose } from '../../power/outlets.ts'
import { requestsForTarget } from '../../power/requests.ts'
import { hostWatts } from '../../queries/host-watts.ts'
import { measuredSince, recordProof } from '../../recovery/verification.ts'
import { isProofCut, type PowerOperation } from '../../state/features/power.ts'
import type { ProofCut } from '../../state/features/proofs.ts'
import type { HostFacts } from '../../state/features/update-host.ts'
import type { UpdateObservation } from '../../state/features/update-observation.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { type At, reached } from '../../time.ts'
import { clusterBlockers, stopIf } from '../checks.ts'
import { hostContextOf } from '../host-context.ts'
import { MAX_ATTEMPTS, type UpdateRunEditor } from '../run-edit.ts'
import { isDrained } from '../steps/drain.ts'
import { hasRejoined, whatIsNotBack } from '../steps/reboot.ts'

/** The most power that a server's management controller is expected to draw while the server is off. */
const MAX_STANDBY_WATTS = 20
const FIRMWARE_ADVICE =
  'Its firmware is probably set to stay off when power returns: set "Restore on AC Power Loss" (or "AC Recovery") to "Power On".'

/** Handles a recovery test from the time that the power cut is requested until the host has rejoined the cluster. */
export function awaitProofBoot(edit: UpdateRunEditor, observation: UpdateObservation): void {
  const { draft } = edit
  const { host, reboot } = edit.host
  const cut = edit.proof.cut as ProofCut
  if (edit.isProving) measureBoot(edit, observation, cut)
  const operation = operationOnTarget(draft.state, host)
  if (operation !== undefined) withdrawUnsafeCut(edit, observation, operation)
  if (operation !== undefined || requestsForTarget(draft.state, host).some(isProofCut))
    return edit.rest('power-cycle', `${host} is being power-cycled.`)
  if (cut.hasBegun !== true) return handleCutNotBegun(edit, cut)
  if (edit.isProving && cut.onAt === undefined) {
    const { code = 'interrupted', sentence = 'The power cycle was interrupted.' } = cut.failure ?? {}
    return edit.endProof(false, code, sentence)
  }
  const inspected = observation.hosts[host]?.inspected
  if (inspected?.ok !== true) return awaitStart(edit, hostOf(draft.state, host) as HostPolicy, inspected?.sentence)
  const hasBooted = inspected.facts.bootId !== reboot?.bootId
  if (edit.isProving && !hasBooted) {
    const sentence = `${host} kept running while outlet ${list(edit.proof.outlets)} was off.`
    markMappingSuspect(draft, host, sentence)
    return edit.endProof(false, 'mapping-suspect', sentence)
  }
  if (!hasRejoined(edit, observation)) return
  if (edit.isProving) concludeProof(edit, observation, inspected.facts)
  if (areOthersBack(edit, observation)) edit.goToStep('starting-guests', hasBooted ? {} : { keptStopped: undefined })
}

/**
 * Aborts a pending power cut if it is no longer safe. A slow device can delay the OFF command, so the host and its
 * cluster are checked again on every observation until the command is sent.
 */
function withdrawUnsafeCut(edit: UpdateRunEditor, observation: UpdateObservation, operation: PowerOperation): void {
  const { draft, host } = edit
  const isSent = operation.outlets.some(({ offCommittedAt }) => offCommittedAt !== undefined)
  const seen = hostContextOf(draft.state, observation, host)
  if (!isProofCut(operation) || operation.aborted !== undefined || isSent || !seen.ok) return
  const [hold] = [
    ...stopIf(!isDrained(edit, seen.context), 'not-empty', `${host.host} is no longer drained.`),
    ...clusterBlockers(draft.state, seen.context, draft.now).filter(({ code }) => code !== 'cycle-in-flight'),
  ]
  if (hold === undefined) return
  putOperation(draft, operation.id, { aborted: { code: hold.code, sentence: hold.sentence } })
  draft.wakeIn(0)
}

/**
 * Records how long the host took to boot and to become ready. Both may happen before the outlet is verified to be on.
 */
function measureBoot(edit: UpdateRunEditor, observation: UpdateObservation, cut: ProofCut): void {
  const { draft } = edit
  const { host, reboot } = edit.host
  const { times } = edit.proof
  const operation = operationOnTarget(draft.state, host)
  const sinceOnMs = measuredSince(draft, cut.onAt ?? operation?.outlets[0]?.onSentAt)
  const inspected = observation.hosts[host]?.inspected
  if (sinceOnMs === undefined || inspected?.ok !== true || inspected.facts.bootId === reboot?.bootId) return
  if (times.bootMs === undefined) {
    const downMs = measuredSince(draft, cut.offAt ?? operation?.allOffAt)
    // If the time of the OFF is unknown, the watchdog was not running. The device's timer may have turned the outlet on
    // in the meantime, so the boot time cannot be measured.
    if (downMs === undefined) return
    edit.setProof({ times: { ...times, bootMs: sinceOnMs, downMs } })
  }
  if (times.readyMs === undefined && whatIsNotBack(edit, observation) === undefined)
    edit.setProof({ times: { ...edit.proof.times, readyMs: sinceOnMs } })
}

/**
 * Handles a power cut that ended before any OFF was sent. The host is checked again and the cut is requested again, up
 * to `MAX_ATTEMPTS` times.
 */
function handleCutNotBegun(edit: UpdateRunEditor, { attempt, failure }: ProofCut): void {
  if (edit.isProving && attempt >= MAX_ATTEMPTS) {
    const { code = 'interrupted', sentence = 'The watchdog was restarted.' } = failure ?? {}
    edit.endProof(false, code, `The power could not be cut: ${sentence}`)
  }
  edit.goToStep(edit.isProving ? 'rebooting' : 'starting-guests', { keptStopped: undefined })
}

/**
 * Reports whether all other nodes are online, and makes the run wait if they are not. If the test cut the wrong outlet,
 * another node is rebooting, and the guests that were moved to that node cannot return until it is back.
 */
function areOthersBack(edit: UpdateRunEditor, { sites }: UpdateObservation): boolean {
  const { hostsNow } = edit.draft.state
  const away = (sites[edit.host.cluster]?.nodes ?? []).filter(
    ({ online, startsGuests, host = '' }) =>
      host !== edit.host.host && (!online || startsGuests || (hostsNow[host]?.failures ?? 0) > 0),
  )
  if (away.length === 0 || edit.run.abortedBy !== undefined) return true
  edit.wait('node-offline', `${list(away.map(({ node }) => node))} is not back in the cluster.`)
  return false
}

/**
 * Waits for the host to boot for as long as a real recovery would. It then tries Wake-on-LAN and waits once more,
 * before it stops the run and notifies the operator.
 */
function awaitStart(edit: UpdateRunEditor, host: HostPolicy, sshError = ''): void {
  const { state, now } = edit.draft
  const { name, bootGraceMs } = host
  const { cut, wokenAt } = edit.proof
  if (offOnPurpose(state, host)) return edit.rest('switched-off', `${name} is being kept off on request.`)
  const isOverdue = edit.isDeadlineExceeded(edit.host.since, bootGraceMs)
  const lifeAt = state.hostsNow[name]?.lastLifeAt
  const hasReplied = lifeAt !== undefined && reached(cut?.onAt ?? edit.host.since, lifeAt)
  const mayWake = !hasReplied && edit.run.paused === undefined
  if (isOverdue && mayWake && wokenAt === undefined) {
    edit.setProof({ wokenAt: now })
    return edit.goToStep('booting')
  }
  const wake = { do: 'wake', node: cut?.node ?? name, host: name, mac: wakeOnLanOf(state.policy, host)?.mac } as const
  if (isOverdue) return edit.stop('no-boot', describeMissingHost(edit, host, hasReplied ? sshError : undefined))
  if (wokenAt === undefined) return edit.rest('booting', `${name} is booting.`)
  if (!mayWake || edit.trySendAction(wake) !== undefined)
    edit.rest('booting', `${name} did not boot in ${durationText(bootGraceMs)}, so Wake-on-LAN was tried.`)
}

/** Describes the likely reason why a host has not come back. `sshError` is set if the host has replied to a probe. */
function describeMissingHost(edit: UpdateRunEditor, host: HostPolicy, sshError: string | undefined): string {
  const { state } = edit.draft
  const { name } = host
  const safe = 'The migrated guests are still running on the other nodes.'
  if (sshError !== undefined)
    return `${name} has started, but does not respond to SSH: ${asClause(sshError)}. Check its console. ${safe}`
  const watts = hostWatts(state, host)
  if (watts !== undefined && watts > Math.max(state.policy.standbyWatts, MAX_STANDBY_WATTS))
    return `${name} is drawing ${Math.round(watts)} W, so it is powered on, but it has not finished booting. Check its console. ${safe}`
  const error = edit.run.lastAction?.lastError
  const wake = error === undefined ? 'Wake-on-LAN did not start it' : `Wake-on-LAN failed (${asClause(error)})`
  const tried = edit.proof.wokenAt === undefined ? '' : `, and ${wake}`
  return `${name} did not boot when its power returned${tried}. ${FIRMWARE_ADVICE} Press its power button. ${safe}`
}

function concludeProof(edit: UpdateRunEditor, observation: UpdateObservation, { boot }: HostFacts): void {
  const { draft } = edit
  const { host, reboot } = edit.host
  if (boot.runningKernel !== reboot?.kernel) {
    const sentence = `${host} has booted kernel ${boot.runningKernel} instead of ${reboot?.kernel}. Check its boot loader.`
    edit.recordDeferredProblem('wrong-kernel', sentence)
  }
  const { trouble } = edit.host
  if (trouble !== undefined) return edit.endProof(false, trouble.code, trouble.sentence)
  const { outlets, wokenAt, times } = edit.proof
  if (wokenAt !== undefined) {
    const sentence = `${host} did not boot within its bootGrace, and came back only after Wake-on-LAN was tried. ${FIRMWARE_ADVICE} If it is just slow, raise its bootGrace.`
    return edit.endProof(false, 'no-boot', sentence)
  }
  if (times.bootMs === undefined && !hasBootedInTime(edit, observation)) {
    const sentence = `The watchdog was not running when ${host} booted, and its uptime does not show that it booted by itself. Test it again.`
    return edit.endProof(false, 'interrupted', sentence)
  }
  if (hasMappingChanged(edit))
    return edit.endProof(false, 'mapping-changed', `The outlet mapping for ${host} changed while it was booting.`)
  recordProof(draft, host, { at: draft.now, by: 'test', outlets, ...times })
  const { bootMs, readyMs } = times
  const took =
    bootMs === undefined || readyMs === undefined
      ? ''
      : ` It booted in ${durationText(bootMs)}, and had quorum and active storage after ${durationText(readyMs)}.`
  const sentence = `${host} passed the recovery test. It went down and came back when outlet ${list(outlets)} was power-cycled, and no other host went down.${took}`
  edit.endProof(true, 'proved', sentence)
}

/**
 * Reports whether, according to its uptime, the host booted within `bootGrace` of the power being restored. While the
 * watchdog was down, the device's timer may have restored power soon after the OFF, and someone may have started the
 * host by hand much later.
 */
function hasBootedInTime(edit: UpdateRunEditor, { sites }: UpdateObservation): boolean {
  const { host, cluster } = edit.host
  const { bootGraceMs } = hostOf(edit.draft.state, host) as HostPolicy
  const uptimeMs = 1_000 * (sites[cluster]?.nodes.find((node) => node.host === host)?.uptimeS ?? 0)
  const isNear = (at: At | undefined) => at !== undefined && Math.abs(edit.sinceMs(at) - uptimeMs) <= bootGraceMs
  return isNear(edit.proof.cut?.offAt) || isNear(edit.proof.cut?.onAt)
}

/**
 * Reports whether the host's outlet mapping has changed or become suspect during the test. Recording a proof would then
 * wrongly mark a replacement device or outlet as verified, although the test never switched it.
 */
function hasMappingChanged({ draft: { state }, host: { host }, proof }: UpdateRunEditor): boolean {
  const suspectedAt = state.hosts[host]?.mappingSuspect?.at
  const isNewDoubt = suspectedAt !== undefined && reached((proof.cut as ProofCut).askedAt, suspectedAt)
  return isNewDoubt || hostOf(state, host)?.mappingHash !== proof.mappingHash
}
