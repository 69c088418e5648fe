import { STUCK_AFTER_MS } from '../guards/power.ts'
import { durationText, list } from '../phrase.ts'
import { hostOf, outletSubjectPhrase } from '../power/arbiter.ts'
import { hostsOnOutlet } from '../power/outlets.ts'
import { endRequest } from '../power/requests.ts'
import type { Draft } from '../state/draft.ts'
import {
  isProofCut,
  OPERATION_NAMES,
  type OutletProgress,
  outletKey,
  outletList,
  type PowerOperation,
} from '../state/features/power.ts'
import { hostRecordOf } from '../state/initial.ts'
import type { HostRecord } from '../state/types.ts'
import { type At, elapsedMs, later, reached } from '../time.ts'
import { tryFallbackDevice } from './checking.ts'
import { backoffMs, issueCommand, putOperation, TIMER_SLACK_MS, updateOutletProgress } from './command.ts'
import { recordProofCut } from './proof-cut.ts'
import { startWakeOnLan } from './wake-on-lan.ts'

/**
 * The delay before an outlet is read back after an ON command. The read also waits until no earlier OFF command can
 * take effect.
 */
const SETTLE_MS = 2_000
const POWER_ON_MAX_BACKOFF_MS = 60_000
/** The number of failed attempts to turn an outlet on before a critical alert is raised. */
const ALERT_AFTER_TRIES = 3
const DISARM_TRIES = 2

/**
 * Turns all outlets of an operation on and verifies them, retrying indefinitely. Only the device's identity is checked,
 * not the guards.
 */
export function stepTurningOn(draft: Draft, operation: PowerOperation): void {
  const since = operation.turningOnSince ?? draft.now
  if (operation.turningOnSince === undefined) putOperation(draft, operation.id, { turningOnSince: since })
  for (const index of operation.outlets.keys()) {
    const current = draft.state.operations[operation.id]
    if (current !== undefined) stepOutletOn(draft, current, index)
  }
  const current = draft.state.operations[operation.id]
  if (current === undefined) return
  if (current.outlets.every(isOutletRestored)) return finishOperation(draft, current)
  reportPowerOnFailure(draft, current, since)
}

function isOutletRestored(leg: OutletProgress): boolean {
  return leg.step === 'on' && leg.command === undefined && !needsTimerDisarm(leg)
}

function needsTimerDisarm({ timerArmed, attempts }: OutletProgress): boolean {
  return timerArmed === 'yes' && attempts < DISARM_TRIES
}

function stepOutletOn(draft: Draft, operation: PowerOperation, index: number): void {
  const leg = operation.outlets[index] as OutletProgress
  if (leg.command !== undefined) return
  if (leg.nextAt !== undefined && !reached(leg.nextAt, draft.now)) return draft.wakeBy(leg.nextAt)
  if (leg.step === 'on') {
    // The device's auto-on timer is no longer needed. A failure to disarm the timer is harmless, because the outlet is
    // already on.
    if (needsTimerDisarm(leg)) issueCommand(draft, operation, index, 'disarm')
    return
  }
  if (leg.identityOk !== true) return issueCommand(draft, operation, index, 'identify')
  issueCommand(draft, operation, index, leg.step === 'settling' ? 'read' : 'on')
}

/** Schedules a read of the outlet to verify an ON command that the device has acknowledged. */
export function handlePowerOnAcknowledged(draft: Draft, operation: PowerOperation, index: number): void {
  const leg = operation.outlets[index] as OutletProgress
  const soonest = later(draft.now, SETTLE_MS)
  const mayLand = leg.offMayLandUntil
  const at = mayLand === undefined || reached(mayLand, soonest) ? soonest : settleTimeAfter(mayLand, soonest)
  updateOutletProgress(draft, operation.id, index, { step: 'settling', nextAt: at, onSentAt: draft.now })
  draft.wakeBy(at)
}

function settleTimeAfter(mayLand: At, fallback: At): At {
  return mayLand.bootId === fallback.bootId ? later(mayLand, SETTLE_MS) : fallback
}

export function handleReadAfterOn(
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
  draft.wakeIn(0)
}

export function handlePowerOnFailure(draft: Draft, operation: PowerOperation, index: number): void {
  const leg = operation.outlets[index] as OutletProgress
  const waitMs = backoffMs(leg.attempts, POWER_ON_MAX_BACKOFF_MS)
  updateOutletProgress(draft, operation.id, index, {
    step: 'turning-on',
    identityOk: undefined,
    nextAt: later(draft.now, waitMs),
  })
  draft.wakeIn(waitMs)
}

function reportPowerOnFailure(draft: Draft, operation: PowerOperation, since: At): void {
  const overdueMs = elapsedMs(since, draft.now)
  const failing = operation.outlets.filter(({ step, attempts }) => step !== 'on' && attempts > 2 * ALERT_AFTER_TRIES)
  const about = { host: operation.target, operation: operation.id }
  if (failing.length > 0 && operation.onFailureReported !== true) {
    const outlets = list(failing.map(({ ref }) => outletKey(ref)))
    const why = failing[0]?.lastError?.sentence ?? 'it is still off.'
    draft.report(
      'on-failed',
      `${failing.length === 1 ? 'Outlet' : 'Outlets'} ${outlets} of ${operation.target} cannot be turned on: ${why} The watchdog will keep trying. Turn the power on manually.`,
      about,
    )
    putOperation(draft, operation.id, { onFailureReported: true })
  }
  if (operation.phase === 'stuck') return
  if (overdueMs < STUCK_AFTER_MS) return draft.wakeIn(STUCK_AFTER_MS - overdueMs)
  putOperation(draft, operation.id, { phase: 'stuck' })
  draft.report(
    'on-overdue',
    `${operation.target} should have been turned on ${durationText(overdueMs)} ago. The watchdog will keep trying. Turn the power on manually.`,
    about,
  )
}

/** Completes an operation whose outlets have all been confirmed on twice. */
function finishOperation(draft: Draft, operation: PowerOperation): void {
  const cut = operation.outlets.some(({ offCommittedAt }) => offCommittedAt !== undefined)
  const about = { host: operation.target, operation: operation.id }
  draft.put('operations', operation.id, undefined)
  draft.effect({ kind: 'breadcrumb-remove', operation: operation.id })
  for (const leg of operation.outlets) {
    if (leg.offCommittedAt === undefined && operation.kind !== 'on') continue
    const key = outletKey(leg.ref)
    const timerUntil = leg.timerArmed === 'yes' ? (leg.deviceTimerAt ?? latestTimerExpiry(draft, operation)) : undefined
    draft.put('outlets', key, { key, lastState: 'on', timerUntil })
  }
  reportFinish(draft, operation, about)
  const { aborted: failure, allOffAt: offAt } = operation
  recordProofCut(draft, operation, failure ? { failure } : { offAt, onAt: poweredOnAt(operation) ?? draft.now })
  draft.wakeIn(0)
  // If the outlet never went off, the host was not affected, so its fallback power device may be tried at once.
  if (operation.aborted?.code === 'off-failed' && tryFallbackDevice(draft, operation, operation.aborted.sentence))
    return
  endRequest(draft, operation.request.id)
  // The hosts are looked up by outlet, because they may have been renamed in the meantime.
  const fed =
    cut || operation.kind === 'on' ? operation.outlets.flatMap(({ ref }) => hostsOnOutlet(draft.state, ref)) : []
  for (const { name, bootGraceMs } of fed) draft.putRecord(name, { bootGraceUntil: later(draft.now, bootGraceMs) })
  const host = hostOf(draft.state, operation.target)
  if (host !== undefined && (cut || operation.kind === 'on')) {
    draft.putRecord(host.name, {
      bootGraceUntil: later(draft.now, host.bootGraceMs),
      ...outageWithCycledOutlets(draft, operation),
      ...(operation.verifiesMapping === true && !isProofCut(operation) && operation.aborted === undefined
        ? {
            verifying: {
              operation: operation.id,
              outlets: operation.outlets.map(({ ref }) => outletKey(ref)),
              stoppedResponding: operation.stoppedResponding === true,
              offAt: operation.allOffAt,
              onAt: poweredOnAt(operation),
              since: draft.now,
              until: later(draft.now, host.bootGraceMs),
            },
          }
        : {}),
    })
    // A test sends Wake-on-LAN packets in the same cases as a real recovery. The purpose is `operator` so that the
    // update's own lease on the host does not block the packets.
    startWakeOnLan(draft, host, isProofCut(operation) && host.wakeOnLan !== undefined ? 'operator' : operation.purpose)
  }
  if (operation.kind === 'cycle' && cut) draft.putMeta({ lastCycleEndedAt: draft.now })
}

/**
 * Records which outlets a recovery cycle switched. If the host then comes back, those outlets are proven to power the
 * host. Other kinds of operation provide no such proof.
 */
function outageWithCycledOutlets(draft: Draft, operation: PowerOperation): Pick<HostRecord, 'outage'> {
  const { target, purpose, kind, aborted, outlets } = operation
  const { outage } = hostRecordOf(draft.state, target)
  if (outage === undefined) return {}
  const isRecovery = purpose === 'recovery' && kind === 'cycle' && aborted === undefined
  const cycledBy = isRecovery ? outlets.map(({ ref }) => outletKey(ref)) : undefined
  return { outage: { ...outage, cycledBy, onAt: poweredOnAt(operation) } }
}

/**
 * Returns the time at which the device accepted the ON command. Verifying that the outlet is on may take another
 * minute.
 */
function poweredOnAt({ outlets }: PowerOperation): At | undefined {
  return outlets[0]?.onSentAt
}

/**
 * Returns the latest time at which a device's auto-on timer can fire, for cases in which the time of arming is unknown.
 */
function latestTimerExpiry(draft: Draft, operation: PowerOperation): At {
  return later(draft.now, operation.holdMs + 2 * TIMER_SLACK_MS)
}

function reportFinish(draft: Draft, operation: PowerOperation, about: { host: string; operation: string }): void {
  if (operation.kind !== 'on' && operation.outlets.every(({ offCommittedAt }) => offCommittedAt === undefined)) {
    draft.report(
      'cycle-abandoned',
      `The ${OPERATION_NAMES[operation.kind]} of ${operation.target} was cancelled before anything was switched.`,
      about,
    )
  } else if (operation.kind === 'cycle' && operation.aborted === undefined) {
    const host = hostOf(draft.state, operation.target)
    const grace = host === undefined ? '' : ` It has ${durationText(host.bootGraceMs)} to boot.`
    draft.report('cycle-done', `${outletSubjectPhrase(operation)} verified on.${grace}`, about)
  } else if (operation.aborted?.code === 'off-failed' || operation.aborted?.code === 'off-unverified') {
    draft.report(
      'cycle-failed',
      `${operation.target} could not be switched off; ${outletList(operation.outlets)} ${operation.outlets.length === 1 ? 'is' : 'are'} verified on. ${operation.aborted.sentence}`,
      about,
    )
  } else {
    draft.report('switched-on', `${outletSubjectPhrase(operation)} verified on.`, about)
  }
}
