import { holdsOn } from '../actions/holds.ts'
import { durationText, list } from '../phrase.ts'
import { isIdle, isShutdownOver, runsWatchdog } from '../queries/plan-progress.ts'
import type { HostProgress } from '../state/features/ups.ts'
import { elapsedMs } from '../time.ts'
import { batteryOf, isUnderForcedShutdown, urgencyOf } from './battery/runtime.ts'
import { guestKey } from './guests/progress.ts'
import { shedGuests, stopGuestsInOrder } from './guests/stop.ts'
import { clearLegacyCephFlags } from './ha/ceph-flags.ts'
import { releaseHaWatchdogs } from './ha/release.ts'
import { isBatteryStatusOutdated, lastBatteryReportAt, shutdownValidityOf } from './hosts/after-blackout.ts'
import { shutHostDown } from './hosts/shut-down.ts'
import type { OutageEditor } from './outage-edit.ts'
import { type DueReason, stageDueReason } from './timing/due.ts'
import { reviewPostponement } from './timing/postpone.ts'

/** Advances the shutdown stages while on battery, or while a stage that can no longer be cancelled is finishing. */
export function runStages(edit: OutageEditor): void {
  reportUrgentShutdown(edit)
  reviewPostponement(edit)
  edit.outage.stages.forEach((_stage, index) => {
    runStage(edit, index)
  })
  if (edit.outage.dryRun) return
  clearLegacyCephFlags(edit)
  stopShedGuests(edit)
  recheckHaRelease(edit)
  for (const host of edit.hosts()) shutHostDown(edit, host.host)
  finishStages(edit)
  latchCompletedForcedShutdowns(edit)
}

/** Reports a low battery or a forced shutdown, once per occurrence. */
function reportUrgentShutdown(edit: OutageEditor): void {
  const { state, policy, outage, now } = edit
  for (const host of edit.hosts()) {
    if (host.stage < 0 || isShutdownOver(host)) continue
    const hurry = urgencyOf(state, policy, outage, host.hostPlan, now)
    if (hurry === undefined) continue
    if (outage.urgent?.code === hurry.because) return
    edit.set({ urgent: { at: now, code: hurry.because, sentence: hurry.sentence } })
    const what = outage.dryRun ? 'In act mode, all remaining hosts would be' : 'All remaining hosts are being'
    return edit.report('power-outage-urgent', `${what} shut down now, in order: ${hurry.sentence}.`)
  }
}

function runStage(edit: OutageEditor, index: number): void {
  const stage = edit.outage.stages[index]
  if (stage === undefined || !mayStageBegin(edit, index)) return
  const due = edit
    .hosts()
    .map((host) => ({ host, due: stageDueReasonForHost(edit, host, index) }))
    .filter((one): one is { host: HostProgress; due: DueReason } => one.due !== undefined)
  const own = due.filter(({ host }) => host.stage === index && host.step === 'running')
  const isShedding = stage.plan.shedTags.length > 0 && due.length > 0 && stage.begunAt === undefined
  if (own.length === 0 && !isShedding) return
  const first = own[0]?.due ?? due[0]?.due
  if (first !== undefined && stage.begunAt === undefined) {
    // A plan that began in dry-run mode still steps through its stages, so that they are reported.
    const holds = edit.outage.dryRun ? [] : holdsOn(edit.state, 'power-stage', {}, edit.now, ['dry-run'])
    if (holds.length > 0) return reportStageBlockedByDryRun(edit, index, first)
    beginStage(edit, index, first, own)
  }
  if (edit.outage.dryRun) return
  if (isShedding) shedGuests(edit, stage.plan.shedTags)
  for (const { host } of own) markHostPreparing(edit, index, host)
}

/** Reports, once, a stage that dry-run mode blocks. The stage stays due, and begins when the mode changes to `act`. */
function reportStageBlockedByDryRun(edit: OutageEditor, index: number, due: DueReason): void {
  const stage = edit.outage.stages[index]
  if (stage === undefined || stage.why !== undefined) return
  edit.setStage(index, { why: due.sentence })
  const sentence = `Stage ${stage.name} is due (${due.sentence}), but will not begin in dry-run mode.`
  edit.report('power-stage-would-begin', sentence)
}

function stageDueReasonForHost(edit: OutageEditor, host: HostProgress, index: number): DueReason | undefined {
  // A host without a stage stays up, but its tagged guests may be shut down.
  if (host.stage >= 0 && host.stage < index) return undefined
  if (isBatteryStatusOutdated(edit, host)) return undefined
  return stageDueReason({ state: edit.state, policy: edit.policy, outage: edit.outage, host, now: edit.now }, index)
}

/**
 * Reports whether a stage may begin. Stages normally run in order. In an urgent shutdown, all stages begin at once, and
 * only the shutdown commands to the nodes are sent in order.
 */
function mayStageBegin(edit: OutageEditor, index: number): boolean {
  const { state, policy, outage, now } = edit
  const isInHurry = edit.hosts().some((host) => urgencyOf(state, policy, outage, host.hostPlan, now) !== undefined)
  return (
    isInHurry ||
    edit
      .hosts()
      .every((host) => host.stage >= index || isShutdownOver(host) || isIdle(host) || waitsForLaterStages(edit, host))
  )
}

/** Reports whether a host waits for later stages, because its stage was deferred or it runs the watchdog. */
function waitsForLaterStages({ state, outage }: OutageEditor, host: HostProgress): boolean {
  return host.step === 'preparing' && (runsWatchdog(state, host) || outage.stages[host.stage]?.deferred !== undefined)
}

function beginStage(edit: OutageEditor, index: number, due: DueReason, own: readonly { host: HostProgress }[]): void {
  const stage = edit.outage.stages[index]
  if (stage === undefined) return
  edit.setStage(index, {
    begunAt: edit.now,
    why: due.sentence,
    lastOnBatteryAt: own[0] && lastBatteryReportAt(edit, own[0].host),
  })
  const names = own.map(({ host }) => host.host)
  const shed = stage.plan.shedTags
  const what = [
    ...(shed.length === 0 ? [] : [`shutting down guests tagged ${list(shed)}`]),
    ...(names.length === 0 ? [] : [`shutting down ${list(names)}, guests first`]),
  ].join('; ')
  if (due.because === 'budget' && stage.plan.afterMs !== undefined) {
    edit.report(
      'power-stage-moved',
      `Stage ${stage.name} begins earlier than the configured ${durationText(stage.plan.afterMs)}: ${due.sentence}.`,
    )
  }
  if (edit.outage.dryRun) {
    edit.report('power-stage-would-begin', `In act mode, stage ${stage.name} would begin (${due.sentence}): ${what}.`)
  } else edit.report('power-stage-begun', `Stage ${stage.name} begins (${due.sentence}): ${what}.`)
}

function markHostPreparing(edit: OutageEditor, index: number, host: HostProgress): void {
  const { ha } = edit.cluster(host.cluster)
  // Disarming HA is tried again, even if it failed in an earlier stage.
  if (ha === 'refused') edit.setCluster(host.cluster, { ha: 'armed', haSince: edit.now })
  edit.setHost(host.host, { step: 'preparing', since: edit.now })
  edit.setStage(index, { finishedAt: undefined })
}

/**
 * Rechecks HA while guests are being stopped, because its state may change and the LRMs release their watchdogs late.
 */
function recheckHaRelease(edit: OutageEditor): void {
  const emptied = edit.hosts().filter(({ step }) => step === 'stopping-guests')
  for (const name of new Set(emptied.map(({ cluster }) => cluster))) releaseHaWatchdogs(edit, name)
}

/** Stops the guests that are shut down to save power. Other guests are stopped with their node. */
function stopShedGuests(edit: OutageEditor): void {
  const shed = Object.values(edit.outage.guests).filter(({ shed, step }) => shed && step !== 'running')
  const powered = shed.filter((guest) => {
    const host = guest.host === undefined ? undefined : edit.outage.hosts[guest.host]
    if (host === undefined || host.step !== 'running') return false
    if (guest.step !== 'to-stop' || batteryOf(edit.state, edit.policy, edit.outage, host.hostPlan, edit.now)) {
      return shutdownValidityOf(edit, host, guest.stopAskedAt ?? edit.now) === 'applies'
    }
    // Mains returned before the shutdown was requested, so the guest never stopped.
    edit.setGuest(guestKey(guest), { ...guest, step: 'running' })
    return false
  })
  stopGuestsInOrder(edit, powered)
}

function finishStages(edit: OutageEditor): void {
  edit.outage.stages.forEach((stage, index) => {
    if (stage.begunAt === undefined || stage.finishedAt !== undefined) return
    const own = edit.hosts().filter((host) => host.stage === index)
    const isOver = own.every((host) => isShutdownOver(host) || isIdle(host))
    const isShedding = Object.values(edit.outage.guests).some(
      ({ shed, step }) => shed && (step === 'to-stop' || step === 'stopping'),
    )
    if (!isOver || (own.length === 0 && isShedding)) return
    edit.setStage(index, { finishedAt: edit.now })
    const off = own.filter(({ step }) => step === 'off').map(({ host }) => host)
    const took = durationText(elapsedMs(stage.begunAt, edit.now))
    const result = off.length === 0 ? '' : `: ${list(off)} ${off.length === 1 ? 'is' : 'are'} off`
    edit.report('power-stage-finished', `Stage ${stage.name} finished after ${took}${result}.`)
  })
}

/** Marks a completed forced shutdown as handled, so that hosts that boot later are not shut down again. */
function latchCompletedForcedShutdowns(edit: OutageEditor): void {
  for (const row of Object.values(edit.state.upsUnits)) {
    if (row.fsd !== 'ordered') continue
    const fed = edit.hosts().filter(({ hostPlan: { units }, stage }) => stage >= 0 && units.includes(row.unit))
    const isDone = fed.every((host) => isShutdownOver(host) || !isUnderForcedShutdown(edit.state, host.hostPlan))
    if (isDone) edit.draft.put('upsUnits', row.unit, { ...row, fsd: 'latched' })
  }
}
