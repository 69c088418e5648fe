import { formatDurationText, formatList } from '../format.ts'
import { OPERATION_STUCK_AFTER_MS } from '../guards/power.ts'
import { findHostPolicy, formatOutletSubject } from '../power/arbiter.ts'
import { hostsOnOutlet } from '../power/outlets.ts'
import { hasRepliedSince } from '../power/presence/presence.ts'
import { endRequest } from '../power/requests.ts'
import { startAfterPowerOn } from '../start/start.ts'
import type { Draft } from '../state/draft.ts'
import {
  formatOutletList,
  isRecoveryTestPowerCut,
  OPERATION_NAMES,
  type OutletProgress,
  outletKey,
  type PowerOperation,
} from '../state/features/power.ts'
import { getHostRecord } from '../state/initial.ts'
import type { HostRecord } from '../state/types.ts'
import { addMs, elapsedMs, type Instant, isReached } from '../time.ts'
import { AUTO_ON_TIMER_MARGIN_MS, backoffMs, issueCommand, updateOperation, updateOutletProgress } from './command.ts'
import { isShortCut } from './first-cut.ts'
import { tryFallbackDevice, uncountUnarmedCycle } from './prechecks.ts'
import { recordTestPowerCutProgress } from './recovery-test.ts'

/**
 * The delay between an ON command and the read that verifies it. The delay is extended if an earlier OFF command could
 * still take effect.
 */
const READ_BACK_DELAY_MS = 2_000
const POWER_ON_MAX_BACKOFF_MS = 60_000
/** The number of failed attempts to turn an outlet on before a critical alert is raised. */
const ALERT_AFTER_ATTEMPTS = 3
const MAX_TIMER_DISARM_ATTEMPTS = 2
/** A BMC may refuse commands for a while after it has got power. */
const BMC_START_TIMEOUT_MS = 3 * 60_000

/**
 * Turns on the operation's outlets and verifies their state, retrying indefinitely. It checks the device's identity
 * first, but does not check the safety guards.
 */
export function advancePowerOnPhase(draft: Draft, operation: PowerOperation): void {
  const since = operation.turningOnSince ?? draft.now
  if (operation.turningOnSince === undefined) updateOperation(draft, operation.id, { turningOnSince: since })
  const mayGiveUp = operation.isBmcStart === true
  const isBetweenTries = operation.outlets.every(({ step, command }) => step === 'turning-on' && command === undefined)
  if (mayGiveUp && isBetweenTries && elapsedMs(since, draft.now) >= BMC_START_TIMEOUT_MS)
    return giveUpBmcStart(draft, operation)
  for (const index of operation.outlets.keys()) {
    const current = draft.state.operations[operation.id]
    if (current !== undefined) advanceOutletPowerOn(draft, current, index)
  }
  const current = draft.state.operations[operation.id]
  if (current === undefined) return
  if (current.outlets.every(isOutletRestored)) return finishOperation(draft, current)
  if (!mayGiveUp) reportPowerOnFailure(draft, current, since)
}

/** Makes way for Wake-on-LAN and the next power cycle. The host gets time to boot, because an ON may have arrived. */
function giveUpBmcStart(draft: Draft, operation: PowerOperation): void {
  const { id, target, request, outlets } = operation
  draft.put('operations', id, undefined)
  endRequest(draft, request.id)
  const reason = outlets[0]?.lastError?.sentence ?? 'it is still off.'
  const sentence = `${target} could not be turned on through its BMC: ${reason} Check the BMC’s event log.`
  draft.report('on-failed', sentence, { host: target, operation: id, severity: 'warning' })
  const host = findHostPolicy(draft.state, target)
  if (host === undefined) return
  draft.updateHostRecord(target, {
    ...outageWithCycledOutlets(draft, operation),
    bootGraceUntil: addMs(draft.now, host.bootGraceMs),
  })
  startAfterPowerOn(draft, host, operation)
}

function isOutletRestored(outlet: OutletProgress): boolean {
  return outlet.step === 'on' && outlet.command === undefined && !needsTimerDisarm(outlet)
}

function needsTimerDisarm({ timerArmed, attempts }: OutletProgress): boolean {
  return timerArmed === 'yes' && attempts < MAX_TIMER_DISARM_ATTEMPTS
}

function advanceOutletPowerOn(draft: Draft, operation: PowerOperation, index: number): void {
  const outlet = operation.outlets[index] as OutletProgress
  if (outlet.command !== undefined) return
  if (outlet.nextAt !== undefined && !isReached(outlet.nextAt, draft.now)) return draft.scheduleWakeAt(outlet.nextAt)
  if (outlet.step === 'on') {
    // The device's auto-on timer is no longer needed. A failure to disarm the timer is harmless, because the outlet is
    // already on.
    if (needsTimerDisarm(outlet)) issueCommand(draft, operation, index, 'disarm')
    return
  }
  if (outlet.identityOk !== true) return issueCommand(draft, operation, index, 'identify')
  issueCommand(draft, operation, index, outlet.step === 'settling' ? 'read' : 'on')
}

/** Schedules a read of the outlet to verify an ON command that the device has acknowledged. */
export function handlePowerOnAcknowledged(draft: Draft, operation: PowerOperation, index: number): void {
  const outlet = operation.outlets[index] as OutletProgress
  const earliestReadAt = addMs(draft.now, READ_BACK_DELAY_MS)
  const offPendingUntil = outlet.offMayLandUntil
  const readAt =
    offPendingUntil === undefined || isReached(offPendingUntil, earliestReadAt)
      ? earliestReadAt
      : computeReadBackTime(offPendingUntil, earliestReadAt)
  updateOutletProgress(draft, operation.id, index, { step: 'settling', nextAt: readAt, onSentAt: draft.now })
  draft.scheduleWakeAt(readAt)
}

function computeReadBackTime(offPendingUntil: Instant, fallback: Instant): Instant {
  return offPendingUntil.bootId === fallback.bootId ? addMs(offPendingUntil, READ_BACK_DELAY_MS) : fallback
}

export function handleReadingAfterPowerOn(
  draft: Draft,
  operation: PowerOperation,
  index: number,
  state: 'on' | 'off' | 'unknown',
): void {
  if (state !== 'on') return handlePowerOnFailure(draft, operation, index)
  updateOutletProgress(draft, operation.id, index, {
    step: 'on',
    offMayLandUntil: undefined,
    attempts: 0,
    nextAt: undefined,
  })
  draft.scheduleWakeIn(0)
}

export function handlePowerOnFailure(draft: Draft, operation: PowerOperation, index: number): void {
  const outlet = operation.outlets[index] as OutletProgress
  const waitMs = backoffMs(outlet.attempts, POWER_ON_MAX_BACKOFF_MS)
  updateOutletProgress(draft, operation.id, index, {
    step: 'turning-on',
    identityOk: undefined,
    nextAt: addMs(draft.now, waitMs),
  })
  draft.scheduleWakeIn(waitMs)
}

function reportPowerOnFailure(draft: Draft, operation: PowerOperation, since: Instant): void {
  const overdueMs = elapsedMs(since, draft.now)
  const failingOutlets = operation.outlets.filter(
    ({ step, attempts }) => step !== 'on' && attempts > 2 * ALERT_AFTER_ATTEMPTS,
  )
  const eventContext = { host: operation.target, operation: operation.id }
  if (failingOutlets.length > 0 && operation.onFailureReported !== true) {
    const outletNames = formatList(failingOutlets.map(({ ref }) => outletKey(ref)))
    const reason = failingOutlets[0]?.lastError?.sentence ?? 'it is still off.'
    draft.report(
      'on-failed',
      `${failingOutlets.length === 1 ? 'Outlet' : 'Outlets'} ${outletNames} of ${operation.target} cannot be turned on: ${reason} The watchdog will keep trying. Turn the power on manually.`,
      eventContext,
    )
    updateOperation(draft, operation.id, { onFailureReported: true })
  }
  if (operation.phase === 'stuck') return
  if (overdueMs < OPERATION_STUCK_AFTER_MS) return draft.scheduleWakeIn(OPERATION_STUCK_AFTER_MS - overdueMs)
  updateOperation(draft, operation.id, { phase: 'stuck' })
  draft.report(
    'on-overdue',
    `${operation.target} should have been turned on ${formatDurationText(overdueMs)} ago. The watchdog will keep trying. Turn the power on manually.`,
    eventContext,
  )
}

/**
 * Completes an operation after its outlets have been turned on. Each ON command has been both acknowledged by the
 * device and verified by a later read.
 */
function finishOperation(draft: Draft, operation: PowerOperation): void {
  const wasPowerCut = operation.outlets.some(({ offCommittedAt }) => offCommittedAt !== undefined)
  const eventContext = { host: operation.target, operation: operation.id }
  draft.put('operations', operation.id, undefined)
  draft.addEffect({ kind: 'breadcrumb-remove', operation: operation.id })
  for (const outlet of operation.outlets) {
    if (outlet.offCommittedAt === undefined && operation.kind !== 'on') continue
    const key = outletKey(outlet.ref)
    const timerUntil =
      outlet.timerArmed === 'yes' ? (outlet.deviceTimerAt ?? latestTimerExpiry(draft, operation)) : undefined
    draft.put('outlets', key, { key, lastState: 'on', timerUntil })
  }
  reportOperationResult(draft, operation, eventContext)
  if (!wasPowerCut) uncountUnarmedCycle(draft, operation)
  const { aborted: failure, allOffAt: offAt } = operation
  recordTestPowerCutProgress(
    draft,
    operation,
    failure ? { failure } : { offAt, onAt: poweredOnAt(operation) ?? draft.now },
  )
  draft.scheduleWakeIn(0)
  // If the outlet never went off, the host was not affected, so its fallback power device may be tried at once.
  if (operation.aborted?.code === 'off-failed' && tryFallbackDevice(draft, operation, operation.aborted.sentence))
    return
  endRequest(draft, operation.request.id)
  // Look up the hosts by outlet rather than by name, because a host may have been renamed during the operation.
  const poweredHosts =
    wasPowerCut || operation.kind === 'on'
      ? operation.outlets.flatMap(({ ref }) => hostsOnOutlet(draft.state, ref))
      : []
  for (const { name, bootGraceMs } of poweredHosts)
    draft.updateHostRecord(name, { bootGraceUntil: addMs(draft.now, bootGraceMs) })
  const host = findHostPolicy(draft.state, operation.target)
  if (host !== undefined && (wasPowerCut || operation.kind === 'on')) {
    draft.updateHostRecord(host.name, {
      bootGraceUntil: addMs(draft.now, host.bootGraceMs),
      ...outageWithCycledOutlets(draft, operation),
      ...(operation.verifiesMapping === true && !isRecoveryTestPowerCut(operation) && operation.aborted === undefined
        ? {
            verifying: {
              operation: operation.id,
              outlets: operation.outlets.map(({ ref }) => outletKey(ref)),
              stoppedResponding: operation.stoppedResponding === true,
              offAt: operation.allOffAt,
              onAt: poweredOnAt(operation),
              since: draft.now,
              until: addMs(draft.now, host.bootGraceMs),
            },
          }
        : {}),
    })
    startAfterPowerOn(draft, host, operation)
  }
  if (operation.kind === 'cycle' && wasPowerCut) draft.updateMeta({ lastCycleEndedAt: draft.now })
}

/**
 * Returns the host's outage record, updated with the outlets that were power-cycled. If the host then boots, these
 * outlets are known to power it. Outlets are recorded only for a recovery power cycle that was not aborted.
 */
function outageWithCycledOutlets(draft: Draft, operation: PowerOperation): Pick<HostRecord, 'outage'> {
  const { target, purpose, kind, aborted, outlets } = operation
  const { outage } = getHostRecord(draft.state, target)
  if (outage === undefined) return {}
  const isRecovery = purpose === 'recovery' && kind === 'cycle' && aborted === undefined
  const cycledBy = isRecovery ? outlets.map(({ ref }) => outletKey(ref)) : undefined
  // An attempt to start the host through its BMC does not replace the long cut that may be due.
  const earlierCutAt = purpose === 'recovery' && kind === 'on' ? outage.shortCutAt : undefined
  const shortCutAt = isShortCut(draft.state, operation) ? operation.allOffAt : earlierCutAt
  const onAt = poweredOnAt(operation) ?? (operation.isBmcStart && outage.onAt)
  return { outage: { ...outage, cycledBy, shortCutAt, hasStayedOff: undefined, onAt } }
}

/**
 * Returns the time at which the device accepted the ON command. Verifying that the outlet is on may take another
 * minute.
 */
function poweredOnAt({ outlets }: PowerOperation): Instant | undefined {
  return outlets[0]?.onSentAt
}

/**
 * Returns the latest time at which a device's auto-on timer could fire. This is a fallback for when the timer's actual
 * expiry time is unknown.
 */
function latestTimerExpiry(draft: Draft, operation: PowerOperation): Instant {
  return addMs(draft.now, operation.holdMs + 2 * AUTO_ON_TIMER_MARGIN_MS)
}

function reportOperationResult(
  draft: Draft,
  operation: PowerOperation,
  eventContext: { host: string; operation: string },
): void {
  if (operation.kind !== 'on' && operation.outlets.every(({ offCommittedAt }) => offCommittedAt === undefined)) {
    draft.report(
      'cycle-abandoned',
      `The ${OPERATION_NAMES[operation.kind]} of ${operation.target} was cancelled before any outlet was switched.`,
      eventContext,
    )
  } else if (operation.kind === 'cycle' && operation.aborted === undefined) {
    const host = findHostPolicy(draft.state, operation.target)
    const isBack = host !== undefined && hasRepliedSince(draft.state, host.name, operation.allOffAt ?? draft.now)
    const graceNote =
      host === undefined || isBack ? '' : ` The host has ${formatDurationText(host.bootGraceMs)} to boot.`
    draft.report('cycle-done', `${formatOutletSubject(operation)} confirmed to be on.${graceNote}`, eventContext)
  } else if (operation.aborted?.code === 'off-failed' || operation.aborted?.code === 'off-unverified') {
    draft.report(
      'cycle-failed',
      `${operation.target} could not be switched off; ${formatOutletList(operation.outlets)} ${operation.outlets.length === 1 ? 'is' : 'are'} confirmed to be on. ${operation.aborted.sentence}`,
      eventContext,
    )
  } else {
    draft.report('switched-on', `${formatOutletSubject(operation)} confirmed to be on.`, eventContext)
  }
}
