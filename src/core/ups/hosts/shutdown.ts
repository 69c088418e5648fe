import { INITIAL_ATTEMPT, mayRetry, sendPowerPlanAction } from '../../actions/attempt.ts'
import { isKeptForLast } from '../../dependencies/order.ts'
import { runsWatchdog } from '../../dependencies/queries.ts'
import { formatDurationText, formatList, stripFinalPeriod } from '../../format.ts'
import { hasRepliedSince, lastReplyAt } from '../../power/presence/presence.ts'
import { findUpdateInstallingPackages, hasUpdateStopped } from '../../queries/active-update.ts'
import { isCommandUnsent, isIdle, isShutdownOver } from '../../queries/plan-progress.ts'
import { elapsedSinceMs } from '../../state/elapsed.ts'
import type { HostProgress } from '../../state/features/ups.ts'
import { getClusterFeeds, getRoundState } from '../../state/initial.ts'
import { addMs, elapsedMs, type Instant } from '../../time.ts'
import { computeHostBattery, findUrgentShutdownReason, findUsableRuntimeMs, mayShutDown } from '../battery/runtime.ts'
import { shedAlertGuests } from '../guests/alert-guests.ts'
import { markGuestsForShutdown, recordClusterGuests, stopGuests } from '../guests/stop.ts'
import { setNooutFlag } from '../ha/ceph-flags.ts'
import { listReleaseBlockers, wouldLoseQuorumWithout } from '../ha/quorum.ts'
import { describeHaWait, type HaReleaseState, releaseHaWatchdogs } from '../ha/release.ts'
import type { OutageEditor } from '../outage-editor.ts'
import { findRemaining, runsUpsd } from '../remaining.ts'
import { mayOverlap } from '../timing/budget.ts'
import { hasNoSpareRuntime, isDueRegardlessOfHa, sharesUps } from '../timing/due.ts'
import { longestRecentDurationMs, nodeDurationKey, recordDuration } from '../timing/measured-durations.ts'
import {
  hasUptimeWaitExpired,
  isUpsReportingOutage,
  mayBeBooting,
  recheckShutdownDecision,
  type ShutdownDecisionStatus,
} from './after-blackout.ts'
import { isBackOnMains, isCommandWithheld, mayHaveShutDownAnyHost, mayHaveToFollow } from './back-on-mains.ts'
import { isOff, probeHostNow } from './presence.ts'
import {
  explainNotStayingUp,
  findReasonNotToWait,
  isStayingUp,
  isWaitingForPrimary,
  mayStayUp,
  recordHostStayingUp,
} from './stay-up.ts'

const SHUTDOWN_ACTION_TIMEOUT_MS = 30_000
const CLUSTER_STATUS_WAIT_MS = 45_000
/** The number of attempts with one shutdown method before the next is tried. */
const ATTEMPTS_PER_METHOD = 2
/**
 * Replies are ignored for this long after a host was verified off, because they could be delayed packets. A later reply
 * means that the host has restarted.
 */
const LATE_REPLY_MARGIN_MS = 10_000
/** UPSes on the same mains report its return within this time of each other. */
const MAINS_RETURN_SPREAD_MS = 10_000

/** Advances the shutdown of one host by one step. */
export function advanceHostShutdown(editor: OutageEditor, name: string): void {
  const host = editor.outage.hosts[name]
  switch (host?.step) {
    case 'preparing':
      return prepareHostShutdown(editor, host)
    case 'stopping-guests':
      return stopGuestsThenHost(editor, host)
    case 'shutting-down':
      return waitForHostOff(editor, host)
    case 'off':
      return shutDownAgainIfRestarted(editor, host)
    case 'not-off':
      return watchOverdueShutdown(editor, host)
  }
}

/**
 * Reports whether a host's shutdown may continue. The shutdown is cancelled if mains power returns before the first
 * node of the stage has received its shutdown command, or while the host keeps other nodes from fencing themselves.
 */
function mayContinueShutdown(editor: OutageEditor, host: HostProgress): boolean {
  if (!isShutdownWarranted(editor, host) && isNeededForQuorum(editor, host)) return false
  if (isBackOnMains(editor, host) && !mayHaveShutDownAnyHost(editor)) return false
  return editor.outage.stages[host.stage]?.committedAt !== undefined || isShutdownWarranted(editor, host)
}

/** Reports whether HA still holds the watchdogs, and quorum depends on hosts that have yet to receive their commands. */
function isNeededForQuorum(editor: OutageEditor, { cluster }: HostProgress): boolean {
  if (editor.cluster(cluster).ha !== 'quieting') return false
  const leavingHosts = editor.hosts().filter((other) => other.cluster === cluster && !isIdle(other))
  const goneHosts = leavingHosts.filter((other) => other.step === 'shutting-down' || isShutdownOver(other))
  return wouldLoseQuorumWithout(editor, cluster, leavingHosts) && !wouldLoseQuorumWithout(editor, cluster, goneHosts)
}

function cancelShutdown(editor: OutageEditor, host: HostProgress): void {
  editor.setHost(host.host, { step: 'running', since: editor.now, ready: undefined })
  if (editor.outage.loggedOutAt !== undefined) editor.set({ loggedOutAt: undefined })
}

function getShutdownDecisionStatus(editor: OutageEditor, host: HostProgress): ShutdownDecisionStatus {
  const { begunAt, lastOnBatteryAt } = editor.outage.stages[host.stage] ?? {}
  // The shutdown may be obsolete if the host has booted since `decidedAt`. An outdated UPS status can trigger a
  // shutdown stage while the host is already booting. To detect such a boot, use the time of the last on-battery report
  // rather than the start of the stage. The exception is a host that has accepted the shutdown command, because it is
  // shutting down anyway.
  const decidedAt = host.attempt.taken === true ? begunAt : (lastOnBatteryAt ?? begunAt)
  return recheckShutdownDecision(editor, host, decidedAt ?? host.since)
}

/**
 * Reports whether to suspend a host's shutdown because the host may have rebooted. That can happen if the battery runs
 * out during the shutdown stage.
 */
function isShutdownSuspendedByBlackout(editor: OutageEditor, host: HostProgress): boolean {
  const validity = getShutdownDecisionStatus(editor, host)
  if (validity === 'applies') return false
  if (validity === 'booted') recordHostRebooted(editor, host)
  else if (isOff(editor, host)) recordHostOff(editor, host)
  // Cancel the shutdown if the UPS status is outdated or the host has not reported its uptime in time. Waiting for an
  // unresponsive UPS would delay the later stages.
  else if (isShutdownWarranted(editor, host) || hasUptimeWaitExpired(editor, host)) cancelShutdown(editor, host)
  else probeHostNow(editor, host.host)
  return true
}

/**
 * Records that a host has rebooted, and leaves it running. Guests that did not start at boot are started once mains
 * power is stable.
 */
function recordHostRebooted(editor: OutageEditor, host: HostProgress): void {
  editor.setHost(host.host, {
    step: 'running',
    since: editor.now,
    onAt: editor.now,
    ready: undefined,
    attempt: INITIAL_ATTEMPT,
    shutdownAt: isCommandUnsent(host) ? undefined : host.shutdownAt,
  })
  const sentence = `${host.host} has rebooted since its shutdown stage began and is no longer on battery, so it will be left running.`
  editor.report('power-node-back', sentence, { host: host.host })
}

function prepareHostShutdown(editor: OutageEditor, host: HostProgress): void {
  if (!mayContinueShutdown(editor, host)) return cancelShutdown(editor, host)
  if (isShutdownSuspendedByBlackout(editor, host)) return
  if (isWaitingForClusterStatus(editor, host)) return
  const ha = releaseHaWatchdogs(editor, host.cluster)
  if (ha === 'wait') return
  if ((ha === 'refused' || ha === 'holding') && isDeferredForQuorum(editor, host, ha)) {
    if (maySaveBattery(editor, host, ha)) emptyDeferredHost(editor, host)
    return
  }
  if (ha === 'quiet' && editor.outage.stages[host.stage]?.deferred !== undefined) {
    editor.setStage(host.stage, { deferred: undefined })
  }
  const mustShutDownLast = isKeptForLast(editor.state, host) && ha === 'quiet'
  if (mustShutDownLast && !haveOtherHostsLeft(editor, host) && !isBatteryTooLowToWait(editor, host)) return
  recordClusterGuests(editor, host.cluster)
  editor.setHost(host.host, { step: 'stopping-guests', since: editor.now })
  markGuestsForShutdown(editor, host)
  advanceHostShutdown(editor, host.host)
}

/**
 * Reports whether a stage that waits for HA may stop what quorum does not need. An armed HA would restart those guests.
 * A stage that has begun early only to give HA time stops nothing yet, because the power failure may be short.
 */
function maySaveBattery({ state, policy, outage, now }: OutageEditor, host: HostProgress, ha: HaReleaseState): boolean {
  return ha === 'holding' && isDueRegardlessOfHa({ state, policy, outage, host, now })
}

/** Quorum needs only the node. Its guests can stop as soon as HA ignores them. */
function emptyDeferredHost(editor: OutageEditor, host: HostProgress): void {
  recordClusterGuests(editor, host.cluster)
  markGuestsForShutdown(editor, host)
  stopGuests(editor, host)
}

/**
 * Reports whether to wait for the first cluster status after the watchdog has started. Without that status, the plan
 * would not know which guests to restart, and the remaining nodes might fence themselves.
 */
function isWaitingForClusterStatus(editor: OutageEditor, host: HostProgress): boolean {
  const { cluster, since } = host
  // The list of configured clusters is not available right after the watchdog starts. A cluster is therefore also
  // treated as configured if the plan has already tried to disarm its HA.
  const isClusterConfigured =
    getClusterFeeds(editor.state).peersConfigured.includes(cluster) || editor.cluster(cluster).haMethod !== undefined
  if (editor.getClusterState(cluster) !== undefined || !isClusterConfigured) return false
  const waitedMs = Math.min(elapsedMs(since, editor.now), elapsedMs(getRoundState(editor.state).startedAt, editor.now))
  const remainingMs = isBatteryAlmostEmpty(editor, host) ? 0 : CLUSTER_STATUS_WAIT_MS - waitedMs
  if (remainingMs > 0) editor.draft.scheduleWakeIn(remainingMs)
  return remainingMs > 0
}

/**
 * Reports whether a host's shutdown must be deferred to preserve quorum. Without quorum, the remaining nodes would
 * fence themselves, because their HA watchdogs are still active. A deferred host waits until the watchdogs are released
 * or the rest of the cluster shuts down, but never longer than its own battery allows.
 */
function isDeferredForQuorum(
  editor: OutageEditor,
  host: HostProgress,
  ha: Extract<HaReleaseState, 'holding' | 'refused'>,
): boolean {
  const remainingHosts = editor.hosts().filter(({ cluster, step }) => cluster === host.cluster && step !== 'off')
  const mustWaitTogether = !maySaveBattery(editor, host, ha)
  const leavingHosts = remainingHosts.filter(
    (other) => !isIdle(other) && (mustWaitTogether || !mayGoAheadOf(editor, host, other)),
  )
  if (!wouldLoseQuorumWithout(editor, host.cluster, leavingHosts)) return false
  const areAllShuttingDown = remainingHosts.every((other) => other.step !== 'running' || other.stage < 0)
  if (areAllShuttingDown && (ha === 'refused' || !hasNodeStayingUp(editor, host.cluster))) return false
  if (isBatteryTooLowToWait(editor, host) || isQuorumLossImminent(editor, host.cluster)) return false
  const stage = editor.outage.stages[host.stage]
  if (stage !== undefined && stage.deferred === undefined) {
    const quorumRisk = `without ${formatList(leavingHosts.map((other) => other.host))} the remaining nodes would lose quorum and fence themselves`
    const otherEnd = areAllShuttingDown ? 'the battery runs low' : 'the last stage begins'
    const sentence =
      ha === 'refused'
        ? `Stage ${stage.name} is delayed until the last stage: HA in cluster ${host.cluster} is still armed, and ${quorumRisk}.`
        : `Stage ${stage.name} will keep enough nodes up until HA releases the node watchdogs in cluster ${host.cluster} (${describeHaWait(editor, host.cluster)}) or ${otherEnd}, because ${quorumRisk}.`
    editor.setStage(host.stage, { deferred: sentence })
    editor.report('power-stage-deferred', sentence)
  }
  return true
}

/**
 * Reports whether a host may use a spare vote before another host that is waiting too. That is worth a shutdown only
 * if a node will never release its watchdog. Within a stage, that node goes first, so that the rest can do without quorum.
 */
function mayGoAheadOf(editor: OutageEditor, host: HostProgress, other: HostProgress): boolean {
  if (other.host === host.host || other.step !== 'preparing' || isKeptForLast(editor.state, host)) return false
  const ha = editor.getClusterState(host.cluster)?.ha
  const blockedNodes = (ha === undefined ? [] : listReleaseBlockers(ha)).map(({ node }) => node)
  if (blockedNodes.length === 0) return false
  if (other.stage !== host.stage) return host.stage < other.stage
  return blockedNodes.includes(host.node) || !blockedNodes.includes(other.node)
}

/**
 * Reports whether any online node of the cluster will keep running. A node keeps running if it has another power source,
 * is not in any shutdown stage or stays up with the watchdog. The plan must not cause such a node to fence itself.
 */
function hasNodeStayingUp(editor: OutageEditor, cluster: string): boolean {
  const stayingHosts = findRemaining(editor.state)?.hosts
  const leavingHosts = new Set(
    editor.hosts().flatMap(({ stage, host }) => (stage >= 0 && !stayingHosts?.has(host) ? [host] : [])),
  )
  return (
    editor
      .getClusterState(cluster)
      ?.nodes.some(({ host, online }) => online && (host === undefined || !leavingHosts.has(host))) === true
  )
}

/** Reports whether waiting longer would leave too little battery for an orderly shutdown. */
export function isBatteryTooLowToWait({ state, policy, outage, now }: OutageEditor, host: HostProgress): boolean {
  return hasNoSpareRuntime({ state, policy, outage, host, now }, host.stage)
}

/**
 * Reports whether the cluster is about to lose quorum, because the hosts that it needs are already shutting down or have
 * too little battery to wait.
 */
export function isQuorumLossImminent(editor: OutageEditor, cluster: string): boolean {
  const leavingHosts = editor
    .hosts()
    .filter((host) => host.cluster === cluster && !isIdle(host) && host.step !== 'off')
    .filter((host) => host.step !== 'preparing' || isBatteryTooLowToWait(editor, host))
  return leavingHosts.length > 0 && wouldLoseQuorumWithout(editor, cluster, leavingHosts)
}

function stopGuestsThenHost(editor: OutageEditor, host: HostProgress): void {
  if (!mayContinueShutdown(editor, host)) return cancelShutdown(editor, host)
  if (isShutdownSuspendedByBlackout(editor, host) || isWaitingForClusterStatus(editor, host)) return
  markGuestsForShutdown(editor, host)
  if (!stopGuests(editor, host)) return
  if (isWaitingForUpgrade(editor, host)) return
  if (host.ready !== true) editor.setHost(host.host, { ready: true })
  if (mayStayUp(editor, host))
    return isShutdownWarranted(editor, host) ? recordHostStayingUp(editor, host) : cancelShutdown(editor, host)
  if (isWaitingForHaRelease(editor, host)) {
    if (!isShutdownWarranted(editor, host)) cancelShutdown(editor, host)
    return
  }
  // Other nodes may already rely on this one being ready. It then stops the guests for the alerts itself.
  const mustStayReady = host.ready === true && mustShutDownTogether(editor, host)
  if (!mustStayReady && shedAlertGuests(editor, host)) return advanceHostShutdown(editor, host.host)
  if (!isNextToShutDown(editor, host)) return
  if (setNooutFlag(editor, host.cluster) === 'wait' || isWaitingForPrimary(editor, host)) return
  const earlyText = explainNotStayingUp(editor, host.host)
  markStageIrreversible(editor, host)
  editor.setHost(host.host, {
    step: 'shutting-down',
    since: editor.now,
    shutdownAt: editor.now,
    ready: undefined,
    attempt: INITIAL_ATTEMPT,
  })
  const sentence = `${host.host} is shutting down${describeGuestOutcome(editor, host)}.${earlyText}`
  editor.report('power-node-shutting-down', sentence, { host: host.host })
  advanceHostShutdown(editor, host.host)
}

/**
 * Reports whether an emptied host should wait until HA releases the node watchdogs, because the watchdog's node can stay
 * up only after that. Such a host waits for as long as that node itself would.
 */
function isWaitingForHaRelease(editor: OutageEditor, host: HostProgress): boolean {
  const stayingHosts = findRemaining(editor.state)?.hosts
  if (stayingHosts === undefined || editor.cluster(host.cluster).ha !== 'quieting') return false
  if (!stayingHosts.has(host.host) && !mustShutDownTogether(editor, host)) return false
  const pendingHosts = hostsStillToShutDown(editor, host)
  const goneHosts = pendingHosts.filter(({ step }) => step === 'shutting-down')
  if (wouldLoseQuorumWithout(editor, host.cluster, goneHosts)) return false
  return pendingHosts.every((other) => findReasonNotToWait(editor, other) === undefined)
}

/**
 * Reports whether to delay a host's shutdown so that dpkg can finish. On battery, the delay ends when the remaining
 * runtime gets too short. Once mains power is back, only the update's own deadlines limit the delay.
 */
function isWaitingForUpgrade(editor: OutageEditor, host: HostProgress): boolean {
  const run = findUpdateInstallingPackages(editor.state, host.host)
  return (
    run !== undefined &&
    !isBatteryTooLowToWait(editor, host) &&
    (isShutdownWarranted(editor, host) || !hasUpdateStopped(run))
  )
}

function describeGuestOutcome(editor: OutageEditor, { host }: HostProgress): string {
  const guests = editor.listHostGuests(host)
  const skippedGuests = guests.filter(({ step }) => step === 'left').map(({ name }) => name)
  if (skippedGuests.length > 0) return `, which will also stop ${formatList(skippedGuests)}`
  return guests.some(({ step }) => step === 'stopped') ? ' now that its guests have stopped' : ''
}

/**
 * Marks the host's shutdown stage as irreversible, so that it completes even if mains power returns. If the cluster's
 * nodes must shut down together, the stages of all those nodes are marked.
 */
function markStageIrreversible(editor: OutageEditor, host: HostProgress): void {
  const stages = mustShutDownTogether(editor, host)
    ? hostsStillToShutDown(editor, host).map(({ stage }) => stage)
    : [host.stage]
  for (const stage of new Set(stages)) {
    if (editor.outage.stages[stage]?.committedAt === undefined) editor.setStage(stage, { committedAt: editor.now })
  }
  editor.draft.scheduleWakeIn(0)
}

/**
 * Reports whether a cluster's nodes must shut down all at once. While their HA watchdogs are active, any nodes left
 * running would fence themselves on losing quorum.
 */
function mustShutDownTogether(editor: OutageEditor, host: HostProgress): boolean {
  const { ha } = editor.cluster(host.cluster)
  return ha !== 'quiet' && ha !== 'free' && isQuorumLossImminent(editor, host.cluster)
}

/** Returns the hosts of the same cluster that still have to shut down. A host on mains power does not. */
function hostsStillToShutDown(editor: OutageEditor, { cluster }: HostProgress): readonly HostProgress[] {
  return editor
    .hosts()
    .filter((other) => other.cluster === cluster && other.stage >= 0 && !isShutdownOver(other))
    .filter((other) => !isIdle(other) || isShutdownWarranted(editor, other))
}

/**
 * Reports whether it is a host's turn to shut down. Hosts go in stage order, unless the battery is about to run out.
 * The hosts that are kept for last wait even then, because nothing would shut the others down afterwards.
 */
function isNextToShutDown(editor: OutageEditor, host: HostProgress): boolean {
  const isKept = isKeptForLast(editor.state, host)
  if (!isKept && isBatteryAlmostEmpty(editor, host)) return true
  if (mustShutDownTogether(editor, host)) {
    if (isWaitingForOwnMains(editor, host)) return false
    // The node that runs upsd may wait for upsmon, and the watchdog has to last until it has sent that node its command.
    const mustOutlast = (other: HostProgress) =>
      other.host !== host.host && runsUpsd(editor.state, other.host) && runsWatchdog(editor.state, host.host) === 'yes'
    return hostsStillToShutDown(editor, host).every(
      (other) => other.step === 'shutting-down' || (other.ready === true && !mustOutlast(other)),
    )
  }
  if (isKept) return haveOtherHostsLeft(editor, host) && areKeptHostsReady(editor, host)
  // A host that is deferred for the quorum of its own cluster waits for this stage.
  const waitsForQuorum = ({ cluster, step, stage }: HostProgress) =>
    cluster !== host.cluster && step === 'preparing' && editor.outage.stages[stage]?.deferred !== undefined
  const earlierHosts = editor.hosts().filter(({ stage }) => stage >= 0 && stage < host.stage)
  const isInHurry = mayOverlap(editor.state, editor.policy, [host]) && isBatteryTooLowToWait(editor, host)
  const areEarlierHostsDone = earlierHosts
    .filter((other) => !isInHurry || !isOnItsWayDown(editor, other))
    .filter((other) => !isKeptForLast(editor.state, other) && !waitsForQuorum(other))
    .every((other) => isShutdownOver(other) || isIdle(other) || mustOvertake(editor, host, other))
  return areEarlierHostsDone
}

/**
 * Reports whether the UPS of another node has only just got mains power back, so that this host's UPS may follow. That
 * node no longer shuts down, and would fence itself if this host went ahead on a report that is about to change.
 */
function isWaitingForOwnMains(editor: OutageEditor, host: HostProgress): boolean {
  const { state, policy, outage, now } = editor
  if (outage.stages[host.stage]?.committedAt !== undefined) return false
  if (findUrgentShutdownReason(state, policy, outage, host.hostPlan, now) !== undefined) return false
  const waitsMs = editor
    .hosts()
    .filter((other) => other.cluster === host.cluster && !sharesUps(host, other))
    .flatMap(({ hostPlan }) => hostPlan.units.flatMap((unit) => state.upsUnits[unit] ?? []))
    .filter(({ supply, restoredAt }) => supply === 'mains' && restoredAt !== undefined)
    // A UPS whose output is off renews `restoredAt` with every reading, so the wait counts from `since`.
    .map(({ since }) => MAINS_RETURN_SPREAD_MS - elapsedSinceMs(state, since, now))
  const remainingMs = Math.max(0, ...waitsMs)
  if (remainingMs > 0) editor.draft.scheduleWakeIn(remainingMs)
  return remainingMs > 0
}

/**
 * Reports whether a host cannot wait for a host of an earlier stage. The budget of a UPS covers only its own hosts, so
 * it leaves no time to wait for a host on another UPS.
 */
export function mustOvertake(editor: OutageEditor, host: HostProgress, earlier: HostProgress): boolean {
  return !sharesUps(host, earlier) && isBatteryTooLowToWait(editor, host)
}

function isBatteryAlmostEmpty(editor: OutageEditor, host: HostProgress): boolean {
  const { state, policy, outage, now } = editor
  if (findUrgentShutdownReason(state, policy, outage, host.hostPlan, now) === undefined) return false
  const runtimeMs = findUsableRuntimeMs(state, policy, outage, host.hostPlan, now)
  return (
    runtimeMs !== undefined &&
    runtimeMs < (longestRecentDurationMs(state, nodeDurationKey(host.host)) ?? policy.nodeDownMs)
  )
}

/**
 * Returns the other hosts that have yet to go, apart from those that stay up. A host that has hung is not worth the last
 * of the battery.
 */
function listOtherPendingHosts(editor: OutageEditor, current: HostProgress): readonly HostProgress[] {
  const isInHurry = isBatteryTooLowToWait(editor, current)
  return editor
    .hosts()
    .filter((other) => !isInHurry || editor.state.liveHosts[other.host]?.verdict !== 'down')
    .filter((other) => other.host !== current.host && other.stage >= 0 && !isShutdownOver(other))
    .filter((other) => !isStayingUp(editor, other))
    .filter((other) => !isIdle(other) || isShutdownWarranted(editor, other))
}

/** Reports whether a host will go off without the watchdog's help, or the battery leaves no time to make sure. */
function isOnItsWayDown(editor: OutageEditor, host: HostProgress): boolean {
  const isPrimaryLeaving = editor.outage.urgent?.code === 'forced-shutdown' && runsUpsd(editor.state, host.host)
  return (
    host.step === 'shutting-down' &&
    (isPrimaryLeaving || host.attempt.taken === true || isBatteryAlmostEmpty(editor, host))
  )
}

/** Reports whether the hosts that are not kept for last are off. In a hurry, it is enough that they are on their way. */
function haveOtherHostsLeft(editor: OutageEditor, current: HostProgress): boolean {
  return listOtherPendingHosts(editor, current)
    .filter((other) => !isKeptForLast(editor.state, other))
    .every((other) => isOnItsWayDown(editor, other) && isBatteryTooLowToWait(editor, current))
}

/**
 * The hosts that are kept for last go together, because the watchdog may lose its sight with any of them. Its own host
 * waits only until the others have accepted their commands.
 */
function areKeptHostsReady(editor: OutageEditor, current: HostProgress): boolean {
  const mayRunWatchdog = ({ host }: HostProgress) => runsWatchdog(editor.state, host) !== 'no'
  return listOtherPendingHosts(editor, current).every((other) =>
    mayRunWatchdog(current) && !mayRunWatchdog(other)
      ? isOnItsWayDown(editor, other)
      : other.ready === true || other.step === 'shutting-down',
  )
}

function waitForHostOff(editor: OutageEditor, host: HostProgress): void {
  if (isOff(editor, host)) return recordHostOff(editor, host)
  const from = host.shutdownAt ?? host.since
  const validity = getShutdownDecisionStatus(editor, host)
  if (validity === 'booted') return recordHostRebooted(editor, host)
  const isSpared = isCommandUnsent(host) && isCommandWithheld(editor, host) && !mayHaveToFollow(editor, host)
  if (validity === 'applies' && isSpared) return recordHostSpared(editor, host)
  const { nodeDeadlineMs } = editor.policy
  const remainingMs = nodeDeadlineMs - elapsedMs(from, editor.now)
  // The host may have lost power and rebooted before the deadline passed. Unless a reboot has been ruled out, do not
  // report the shutdown as overdue until this process has run for `nodeDeadlineMs`.
  if (remainingMs > 0) editor.draft.scheduleWakeIn(remainingMs)
  else if (
    validity === 'applies' ||
    editor.draft.hasReached(addMs(getRoundState(editor.state).startedAt, nodeDeadlineMs))
  ) {
    return recordShutdownOverdue(editor, host, from)
  }
  sendShutdownCommand(editor, host)
  probeHostNow(editor, host.host)
}

function recordHostSpared(editor: OutageEditor, host: HostProgress): void {
  cancelShutdown(editor, host)
  editor.setHost(host.host, { shutdownAt: undefined })
  const sentence = `Mains has returned before ${host.host} was sent its shutdown command, so it will be left running.`
  editor.report('power-node-spared', sentence, { host: host.host })
}

function recordHostOff(editor: OutageEditor, host: HostProgress): void {
  editor.setHost(host.host, { step: 'off', since: editor.now, offAt: editor.now, attempt: INITIAL_ATTEMPT })
  const from = host.shutdownAt
  const durationMs = from === undefined ? undefined : elapsedMs(from, editor.now)
  if (durationMs !== undefined && host.step === 'shutting-down')
    recordDuration(editor.draft, nodeDurationKey(host.host), durationMs)
  const durationSuffix = durationMs === undefined ? '' : ` ${formatDurationText(durationMs)} after the shutdown command`
  const hasObeyed = host.step === 'shutting-down' && host.attempt.attempts > 0
  editor.report('power-node-off', `${host.host} was confirmed to be off${durationSuffix}.`, {
    host: host.host,
    ...(hasObeyed && { facts: { action: 'shut-down' } }),
  })
}

function recordShutdownOverdue(editor: OutageEditor, host: HostProgress, from: Instant): void {
  editor.setHost(host.host, { step: 'not-off', since: editor.now })
  const errorNote =
    host.attempt.lastError === undefined ? '' : ` The command failed: ${stripFinalPeriod(host.attempt.lastError)}.`
  const detail = host.hostPlan.shutdownBy.length === 0 ? ' No shutdown method is configured for it.' : errorNote
  const outlook = isBackOnMains(editor, host)
    ? 'Mains is back, so the command will not be repeated.'
    : 'The power failure plan will continue, and the command will be retried while the battery lasts.'
  editor.report(
    'power-node-not-off',
    `${host.host} has still not powered off ${formatDurationText(elapsedMs(from, editor.now))} after the shutdown command. ${outlook}${detail}`,
    { host: host.host },
  )
}

/**
 * Sends the shutdown command to a host. After the host has accepted the command, it is resent only while the host is on
 * battery. This avoids shutting down a host that has since rebooted on mains power. A host that is held back on mains
 * is still watched until its deadline, because a command without a result may have arrived.
 */
function sendShutdownCommand(editor: OutageEditor, host: HostProgress): void {
  const { attempt, hostPlan } = host
  const methods = hostPlan.shutdownBy
  if (methods.length === 0 || !mayRetry(editor.draft, attempt)) return
  if (getShutdownDecisionStatus(editor, host) !== 'applies' || mayBeBooting(editor, host)) return
  if (isCommandWithheld(editor, host)) return
  const isRetry = attempt.taken === true || attempt.attempts > 0
  if (isRetry && !isShutdownWarranted(editor, host) && (attempt.taken === true || !isSameBoot(host, editor.now))) return
  const by = methods[Math.floor(attempt.attempts / ATTEMPTS_PER_METHOD) % methods.length] ?? 'api'
  const action = { do: 'shutdown-node', cluster: host.cluster, node: host.node, host: host.host, by } as const
  editor.setHost(host.host, { attempt: sendPowerPlanAction(editor.draft, attempt, action, SHUTDOWN_ACTION_TIMEOUT_MS) })
}

function isShutdownWarranted({ state, policy, outage, now }: OutageEditor, host: HostProgress): boolean {
  return mayShutDown(state, policy, outage, host.hostPlan, now)
}

function isSameBoot({ shutdownAt }: HostProgress, now: Instant): boolean {
  return shutdownAt === undefined || shutdownAt.bootId === now.bootId
}

/**
 * Repeats the shutdown of a host that has come back up while still on battery. An operator or the host's firmware may
 * have started it.
 */
function shutDownAgainIfRestarted(editor: OutageEditor, host: HostProgress): void {
  const { offAt } = host
  const { state, policy, outage, now } = editor
  if (offAt === undefined || computeHostBattery(state, policy, outage, host.hostPlan, now) === undefined) return
  // If the UPS is not responding and a host boots, mains power has probably returned.
  if (!isUpsReportingOutage(editor, host)) return
  const repliedAt = lastReplyAt(editor.state, host.host)
  if (repliedAt === undefined || elapsedMs(offAt, repliedAt) < LATE_REPLY_MARGIN_MS) return
  // Mains power may have failed again while the host was booting. In that case, leave the host running until its
  // shutdown stage begins.
  const isDue = outage.stages[host.stage]?.begunAt !== undefined
  const step = isDue ? 'preparing' : 'running'
  editor.setHost(host.host, { step, since: editor.now, offAt: undefined, shutdownAt: undefined, leftAlone: undefined })
  if (isDue) editor.setStage(host.stage, { finishedAt: undefined })
}

function watchOverdueShutdown(editor: OutageEditor, host: HostProgress): void {
  if (isOff(editor, host)) return recordHostOff(editor, host)
  if (!isShutdownWarranted(editor, host)) return
  if (hasRepliedSince(editor.state, host.host, host.since)) sendShutdownCommand(editor, host)
  probeHostNow(editor, host.host)
}
