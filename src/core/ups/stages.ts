import { INITIAL_ATTEMPT } from '../actions/attempt.ts'
import { listActiveHolds } from '../actions/holds.ts'
import { isKeptForLast } from '../dependencies/order.ts'
import { runsWatchdog } from '../dependencies/queries.ts'
import { formatDurationText, formatList } from '../format.ts'
import { isIdle, isShutdownOver } from '../queries/plan-progress.ts'
import type { GuestProgress, HostProgress } from '../state/features/ups.ts'
import { elapsedMs } from '../time.ts'
import { computeHostBattery, findUrgentShutdownReason, isUnderForcedShutdown, mayShutDown } from './battery/runtime.ts'
import { shedDueAlertGuests } from './guests/alert-guests.ts'
import { guestKey } from './guests/progress.ts'
import { shedGuests, stopGuestsInOrder } from './guests/stop.ts'
import { clearHarmfulCephFlags } from './ha/ceph-flags.ts'
import { releaseHaWatchdogs } from './ha/release.ts'
import { isBatteryStatusOutdated, lastBatteryReportAt, recheckShutdownDecision } from './hosts/after-blackout.ts'
import { advanceHostShutdown, isBatteryTooLowToWait, isQuorumLossImminent, mustOvertake } from './hosts/shutdown.ts'
import { isStayingUp, retryOtherGuests } from './hosts/stay-up.ts'
import type { OutageEditor } from './outage-editor.ts'
import { findRemaining } from './remaining.ts'
import { mayOverlap } from './timing/budget.ts'
import { findStageStartReason, type StageStartReason } from './timing/due.ts'
import { reviewPostponement } from './timing/postpone.ts'

/**
 * Advances the shutdown stages. The function keeps running between the return of mains power and the start of the
 * restore phase. This lets shutdowns in progress finish.
 */
export function runStages(edit: OutageEditor): void {
  reportUrgentShutdown(edit)
  reviewPostponement(edit)
  edit.outage.stages.forEach((_stage, index) => {
    runStage(edit, index)
  })
  if (edit.outage.dryRun) return
  clearHarmfulCephFlags(edit)
  shedDueAlertGuests(edit)
  stopShedGuests(edit)
  recheckHaRelease(edit)
  for (const host of edit.hosts()) advanceHostShutdown(edit, host.host)
  finishStages(edit)
  markForcedShutdownsHandled(edit)
}

/** Reports a low battery or a forced shutdown, once per occurrence. */
function reportUrgentShutdown(edit: OutageEditor): void {
  const { state, policy, outage, now } = edit
  for (const host of edit.hosts()) {
    if (host.stage < 0 || isShutdownOver(host)) continue
    const urgency = findUrgentShutdownReason(state, policy, outage, host.hostPlan, now)
    if (urgency === undefined) continue
    if (outage.urgent?.code === urgency.triggerCode) return
    edit.set({ urgent: { at: now, code: urgency.triggerCode, sentence: urgency.sentence } })
    const prefix = outage.dryRun ? 'In act mode, all remaining hosts would be' : 'All remaining hosts are being'
    return edit.report(
      'power-outage-urgent',
      `${prefix} shut down now, in the planned order, because ${urgency.sentence}.`,
    )
  }
}

function runStage(edit: OutageEditor, index: number): void {
  const stage = edit.outage.stages[index]
  if (stage === undefined || !mayStageBegin(edit, index)) return
  const due = edit
    .hosts()
    .map((host) => ({ host, startReason: findHostStageTrigger(edit, host, index) }))
    .filter((entry): entry is { host: HostProgress; startReason: StageStartReason } => entry.startReason !== undefined)
  const dueStageHosts = due.filter(({ host }) => host.stage === index && host.step === 'running')
  const isShedding = stage.plan.shedTags.length > 0 && due.length > 0 && stage.begunAt === undefined
  if (dueStageHosts.length === 0 && !isShedding) return
  const dueReason = dueStageHosts[0]?.startReason ?? due[0]?.startReason
  if (dueReason !== undefined && stage.begunAt === undefined) {
    // A plan that began in dry-run mode still steps through its stages, so that they are reported.
    const holds = edit.outage.dryRun ? [] : listActiveHolds(edit.state, 'power-stage', {}, edit.now, ['dry-run'])
    if (holds.length > 0) return reportStageBlockedByDryRun(edit, index, dueReason)
    beginStage(edit, index, dueReason, dueStageHosts)
  }
  if (edit.outage.dryRun) return
  if (isShedding) shedGuests(edit, stage.plan.shedTags)
  for (const { host } of dueStageHosts) markHostPreparing(edit, index, host)
}

/**
 * Reports that a stage is due but blocked by dry-run mode. Each stage is reported once. The stage begins when the mode
 * changes to `act`.
 */
function reportStageBlockedByDryRun(edit: OutageEditor, index: number, due: StageStartReason): void {
  const stage = edit.outage.stages[index]
  if (stage === undefined || stage.why !== undefined) return
  edit.setStage(index, { why: due.sentence })
  const sentence = `Stage ${stage.name} is due (${due.sentence}), but will not begin in dry-run mode.`
  edit.report('power-stage-would-begin', sentence)
}

function findHostStageTrigger(edit: OutageEditor, host: HostProgress, index: number): StageStartReason | undefined {
  // A host that belongs to an earlier stage cannot trigger this stage. A host that belongs to no stage can trigger it.
  // Such a host stays up, but its tagged guests are shut down to save power.
  if (host.stage >= 0 && host.stage < index) return undefined
  if (isBatteryStatusOutdated(edit, host) || isStayingUp(edit, host)) return undefined
  return (
    findStageStartReason({ state: edit.state, policy: edit.policy, outage: edit.outage, host, now: edit.now }, index) ??
    findQuorumTrigger(edit, host, index)
  )
}

/**
 * Begins a host's stage early if the cluster is about to lose quorum while HA still holds the watchdogs. That happens if
 * the other nodes are on a smaller UPS. The host would otherwise fence itself with its guests running.
 */
function findQuorumTrigger(edit: OutageEditor, host: HostProgress, index: number): StageStartReason | undefined {
  const { ha, haFollowedAt } = edit.cluster(host.cluster)
  const holdsWatchdogs = ha === 'refused' || (ha === 'quieting' && haFollowedAt !== undefined)
  if (!holdsWatchdogs || host.stage !== index || host.step !== 'running') return undefined
  if (!mayShutDown(edit.state, edit.policy, edit.outage, host.hostPlan, edit.now)) return undefined
  if (!isQuorumLossImminent(edit, host.cluster)) return undefined
  return {
    triggerCode: 'budget',
    sentence: `other nodes cannot wait, and ${host.host} would fence itself without them`,
  }
}

/**
 * Reports whether a stage may begin. Stages normally run in order. In an urgent shutdown, all stages begin at once, but
 * the nodes still receive their shutdown commands in order.
 */
function mayStageBegin(edit: OutageEditor, index: number): boolean {
  const { state, policy, outage, now } = edit
  const isUrgent = edit
    .hosts()
    .some((host) => findUrgentShutdownReason(state, policy, outage, host.hostPlan, now) !== undefined)
  const stageHosts = edit.hosts().filter(({ stage }) => stage === index)
  if (isUrgent || stageHosts.some((host) => findQuorumTrigger(edit, host, index) !== undefined)) return true
  // These hosts still wait for the others, but stop their guests meanwhile.
  const mayHurry = (host: HostProgress) => isKeptForLast(state, host) || mayOverlap(state, policy, stageHosts)
  if (stageHosts.some((host) => mayHurry(host) && isBatteryTooLowToWait(edit, host))) return true
  return edit
    .hosts()
    .filter((host) => host.stage < index && !isShutdownOver(host) && !isIdle(host) && !waitsForLaterStages(edit, host))
    .every((earlier) => stageHosts.some((host) => mustOvertake(edit, host, earlier)))
}

/**
 * Reports whether a host's shutdown must wait for later stages. A host waits if it is kept for last, or if its stage
 * was deferred to preserve the cluster's quorum.
 */
function waitsForLaterStages({ state, outage }: OutageEditor, host: HostProgress): boolean {
  return isKeptForLast(state, host) || (host.step === 'preparing' && outage.stages[host.stage]?.deferred !== undefined)
}

function beginStage(
  edit: OutageEditor,
  index: number,
  due: StageStartReason,
  stageHosts: readonly { host: HostProgress }[],
): void {
  const stage = edit.outage.stages[index]
  if (stage === undefined) return
  edit.setStage(index, {
    begunAt: edit.now,
    why: due.sentence,
    lastOnBatteryAt: stageHosts[0] && lastBatteryReportAt(edit, stageHosts[0].host),
  })
  const stayingHosts = edit.outage.urgent === undefined ? findRemaining(edit.state)?.hosts : undefined
  const { names = [], emptied = [] } = Object.groupBy(
    stageHosts.map(({ host }) => host.host),
    (name) => (stayingHosts?.has(name) ? 'emptied' : 'names'),
  )
  const shedTags = stage.plan.shedTags
  const actions = [
    ...(shedTags.length === 0 ? [] : [`shutting down guests tagged ${formatList(shedTags)}`]),
    ...(names.length === 0 ? [] : [`shutting down ${formatList(names)}, guests first`]),
    ...(emptied.length === 0 ? [] : [`keeping ${formatList(emptied)} up without other guests`]),
  ].join('; ')
  if (due.triggerCode === 'budget' && stage.plan.afterMs !== undefined && edit.policy.timing !== 'battery') {
    edit.report(
      'power-stage-moved',
      `Stage ${stage.name} is starting before its configured delay of ${formatDurationText(stage.plan.afterMs)} has passed: ${due.sentence}.`,
    )
  }
  if (edit.outage.dryRun) {
    const spared = [
      ...(shedTags.length === 0 ? [] : [`the guests tagged ${shedTags.join(' or ')}`]),
      ...names,
      ...emptied.map((name) => `the guests on ${name}`),
    ]
    edit.setStage(index, { spared })
    edit.report(
      'power-stage-would-begin',
      `In act mode, stage ${stage.name} would begin (${due.sentence}): ${actions}.`,
      { facts: { spared } },
    )
  } else edit.report('power-stage-begun', `Stage ${stage.name} begins (${due.sentence}): ${actions}.`)
}

function markHostPreparing(edit: OutageEditor, index: number, host: HostProgress): void {
  const { ha } = edit.cluster(host.cluster)
  // If disarming HA failed in an earlier stage, try again in this stage.
  if (ha === 'refused') edit.setCluster(host.cluster, { ha: 'armed', haSince: edit.now })
  retryOtherGuests(edit, host)
  edit.setHost(host.host, { step: 'preparing', since: edit.now })
  edit.setStage(index, { finishedAt: undefined })
}

/**
 * Rechecks HA while guests are being stopped, because its state may change and its local resource managers (LRMs) take
 * several minutes to release their watchdogs.
 */
function recheckHaRelease(edit: OutageEditor): void {
  const hosts = edit.hosts().filter((host) => host.step === 'stopping-guests' || reliesOnIdleHa(edit, host))
  for (const name of new Set(hosts.map(({ cluster }) => cluster))) releaseHaWatchdogs(edit, name)
}

/** HA that was idle only for lack of quorum has to be disarmed if quorum returns while a host stays up or has yet to go. */
function reliesOnIdleHa(edit: OutageEditor, { cluster, step, staysUp }: HostProgress): boolean {
  const mayGoLater = edit.outage.mainsBackAt === undefined && (staysUp || step === 'not-off')
  if (step !== 'shutting-down' && !mayGoLater) return false
  const { ha } = edit.cluster(cluster)
  return (ha === 'free' || ha === 'armed') && (edit.getClusterState(cluster)?.ha.services.length ?? 0) > 0
}

/** Stops the guests that were marked for load shedding. Other guests are stopped when their node shuts down. */
function stopShedGuests(edit: OutageEditor): void {
  const shed = Object.values(edit.outage.guests).filter(({ shed, step }) => shed && step !== 'running')
  const guestsToStop = shed.filter((guest) => {
    const host = guest.host === undefined ? undefined : edit.outage.hosts[guest.host]
    if (host === undefined || host.step !== 'running') return false
    if (computeHostBattery(edit.state, edit.policy, edit.outage, host.hostPlan, edit.now))
      return recheckShutdownDecision(edit, host, guest.stopAskedAt ?? edit.now) === 'applies'
    // No request is sent or repeated on mains. A guest that has had one may still stop, and is then started again.
    if (guest.step === 'to-stop') edit.setGuest(guestKey(guest), { ...guest, step: 'running' })
    else forgetFailedStop(edit, guest)
    return false
  })
  stopGuestsInOrder(edit, guestsToStop)
}

/** If mains fails again, the guest is then asked anew, and has its whole timeout. */
function forgetFailedStop(edit: OutageEditor, guest: GuestProgress): void {
  if (guest.step !== 'stopping' || guest.heldUp !== 'stop' || guest.attempt.actionId !== undefined) return
  edit.setGuest(guestKey(guest), { ...guest, attempt: INITIAL_ATTEMPT, stopAskedAt: undefined, heldUp: undefined })
}

function finishStages(edit: OutageEditor): void {
  edit.outage.stages.forEach((stage, index) => {
    if (stage.begunAt === undefined || stage.finishedAt !== undefined) return
    const stageHosts = edit.hosts().filter((host) => host.stage === index)
    const isOver = stageHosts.every((host) => isShutdownOver(host) || isIdle(host))
    const isShedding = Object.values(edit.outage.guests).some(
      ({ shed, step }) => shed && (step === 'to-stop' || step === 'stopping'),
    )
    if (!isOver || (stageHosts.length === 0 && isShedding)) return
    edit.setStage(index, { finishedAt: edit.now })
    const offHosts = stageHosts.filter(({ step }) => step === 'off').map(({ host }) => host)
    // The watchdog learns that its own host has been off only when both are running again.
    const ownHost = offHosts.find((host) => runsWatchdog(edit.state, host) === 'yes')
    const duration = formatDurationText(elapsedMs(stage.begunAt, edit.now))
    const result = offHosts.length === 0 ? '' : `: ${formatList(offHosts)} ${offHosts.length === 1 ? 'is' : 'are'} off`
    const outcome = ownHost ? `has finished, and ${ownHost} has started again` : `finished after ${duration}${result}`
    edit.report('power-stage-finished', `Stage ${stage.name} ${outcome}.`)
  })
}

/**
 * Marks a UPS's forced shutdown (FSD) signal as handled once its hosts have shut down. Otherwise the same signal would
 * shut down hosts that boot later.
 */
function markForcedShutdownsHandled(edit: OutageEditor): void {
  for (const row of Object.values(edit.state.upsUnits)) {
    if (row.fsd !== 'ordered') continue
    const upsHosts = edit.hosts().filter(({ hostPlan: { units }, stage }) => stage >= 0 && units.includes(row.unit))
    const isDone = upsHosts.every((host) => isShutdownOver(host) || !isUnderForcedShutdown(edit.state, host.hostPlan))
    if (isDone) edit.draft.put('upsUnits', row.unit, { ...row, fsd: 'latched' })
  }
}
