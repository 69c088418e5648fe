import { mayRetry, NO_ATTEMPT, sendPlanAction } from '../../actions/attempt.ts'
import { LRM_IDLE_MS } from '../../node-watchdog/holding.ts'
import { asClause, durationText, list } from '../../phrase.ts'
import { hasStopped, updateInstallingOnHost } from '../../queries/live-update.ts'
import { isIdle, isShutdownOver, runsWatchdog } from '../../queries/plan-progress.ts'
import type { HostProgress } from '../../state/features/ups.ts'
import { feedsOf, roundOf } from '../../state/initial.ts'
import { type At, elapsedMs, later } from '../../time.ts'
import { batteryOf, mayShutDown, urgencyOf } from '../battery/runtime.ts'
import { collectGuests, rememberGuests, stopGuests } from '../guests/stop.ts'
import { setCephFlag } from '../ha/ceph-flags.ts'
import { wouldLoseQuorumWithout } from '../ha/quorum.ts'
import { type HaReleaseState, releaseHaWatchdogs } from '../ha/release.ts'
import type { OutageEditor } from '../outage-edit.ts'
import { isOutOfBudget } from '../timing/due.ts'
import { measuredMs, nodeDurationKey, recordDuration } from '../timing/learned.ts'
import {
  hasWaitedForUptime,
  isBatteryReported,
  mayBeBooting,
  type ShutdownValidity,
  shutdownValidityOf,
} from './after-blackout.ts'
import { hasRepliedSince, isVerifiedOff, lastLifeAt, probeHostNow } from './signs-of-life.ts'

const SHUTDOWN_LIMIT_MS = 30_000
const CLUSTER_STATUS_WAIT_MS = 45_000
/** The number of attempts with one shutdown method before the next is tried. */
const TRIES_PER_METHOD = 2
/** A reply this long after a host was verified off cannot be a delayed packet. */
const LATE_REPLY_MARGIN_MS = 10_000

/** Advances the shutdown of one host by one step. */
export function shutHostDown(edit: OutageEditor, name: string): void {
  const host = edit.outage.hosts[name]
  switch (host?.step) {
    case 'preparing':
      return prepareHostShutdown(edit, host)
    case 'stopping-guests':
      return stopGuestsThenHost(edit, host)
    case 'shutting-down':
      return waitForHostOff(edit, host)
    case 'off':
      return shutDownAgainIfRestarted(edit, host)
    case 'not-off':
      return watchOverdueShutdown(edit, host)
  }
}

/**
 * Reports whether a host's shutdown may continue. The shutdown is cancelled if mains power returns before the first
 * node of the stage has received its shutdown command.
 */
function mayContinue(edit: OutageEditor, host: HostProgress): boolean {
  return edit.outage.stages[host.stage]?.committedAt !== undefined || isShutdownWarranted(edit, host)
}

function cancelShutdown(edit: OutageEditor, host: HostProgress): void {
  edit.setHost(host.host, { step: 'running', since: edit.now, ready: undefined })
}

function currentShutdownValidity(edit: OutageEditor, host: HostProgress): ShutdownValidity {
  const { begunAt, lastOnBatteryAt } = edit.outage.stages[host.stage] ?? {}
  // The host may already have been booting when its stage began, so the time of the last on-battery report is used.
  // That does not apply to a host that has accepted the shutdown command, because it is shutting down anyway.
  const decidedAt = host.attempt.taken === true ? begunAt : (lastOnBatteryAt ?? begunAt)
  return shutdownValidityOf(edit, host, decidedAt ?? host.since)
}

/**
 * Reports whether to suspend a host's shutdown, because the battery may have run out during the stage and the host may
 * have rebooted.
 */
function isShutdownSuspendedByBlackout(edit: OutageEditor, host: HostProgress): boolean {
  const stands = currentShutdownValidity(edit, host)
  if (stands === 'applies') return false
  if (stands === 'booted') recordHostRebooted(edit, host)
  else if (isVerifiedOff(edit.state, host.host, edit.now)) recordHostOff(edit, host)
  // The plan does not wait for an unresponsive UPS, because that would delay the later stages.
  else if (isShutdownWarranted(edit, host) || hasWaitedForUptime(edit, host)) cancelShutdown(edit, host)
  else probeHostNow(edit, host.host)
  return true
}

/** Leaves a rebooted host running. Its guests that did not start with it are still started when mains is stable. */
function recordHostRebooted(edit: OutageEditor, host: HostProgress): void {
  edit.setHost(host.host, { step: 'running', since: edit.now, onAt: edit.now, ready: undefined, attempt: NO_ATTEMPT })
  const sentence = `${host.host} has rebooted since its shutdown stage began and is no longer on battery, so it will be left running.`
  edit.report('power-node-back', sentence, { host: host.host })
}

function prepareHostShutdown(edit: OutageEditor, host: HostProgress): void {
  if (!mayContinue(edit, host)) return cancelShutdown(edit, host)
  if (isShutdownSuspendedByBlackout(edit, host)) return
  if (isWaitingForClusterStatus(edit, host)) return
  const ha = releaseHaWatchdogs(edit, host.cluster)
  if (ha === 'wait') return
  if ((ha === 'refused' || ha === 'holding') && isDeferred(edit, host, ha)) return
  if (ha === 'quiet' && edit.outage.stages[host.stage]?.deferred !== undefined) {
    edit.setStage(host.stage, { deferred: undefined })
  }
  const isAlone = runsWatchdog(edit.state, host) && ha === 'quiet'
  if (isAlone && !isLastHostToShutDown(edit, host)) return
  rememberGuests(edit, host.cluster)
  edit.setHost(host.host, { step: 'stopping-guests', since: edit.now })
  collectGuests(edit, host)
  shutHostDown(edit, host.host)
}

/**
 * Reports whether to wait for the first cluster report after a start. Without it, the plan would not know which guests
 * to restart, and the remaining nodes might fence themselves.
 */
function isWaitingForClusterStatus(edit: OutageEditor, host: HostProgress): boolean {
  const { cluster, since } = host
  // The list of configured clusters is not available right after a start. But if the plan has already sent an HA action
  // to a cluster, that cluster must be configured.
  const isAsked = feedsOf(edit.state).peersConfigured.includes(cluster) || edit.cluster(cluster).haMethod !== undefined
  if (edit.site(cluster) !== undefined || !isAsked) return false
  const waitedMs = Math.min(elapsedMs(since, edit.now), elapsedMs(roundOf(edit.state).startedAt, edit.now))
  const leftMs = isOutOfTime(edit, host) ? 0 : CLUSTER_STATUS_WAIT_MS - waitedMs
  if (leftMs > 0) edit.draft.wakeIn(leftMs)
  return leftMs > 0
}

/**
 * Reports whether these nodes must wait, because the others would lose quorum and fence themselves while HA holds the
 * watchdogs. They then shut down together with the rest of the cluster.
 */
function isDeferred(
  edit: OutageEditor,
  host: HostProgress,
  ha: Extract<HaReleaseState, 'holding' | 'refused'>,
): boolean {
  const rest = edit.hosts().filter(({ cluster, step }) => cluster === host.cluster && step !== 'off')
  const going = rest.filter((one) => !isIdle(one))
  if (!wouldLoseQuorumWithout(edit, host.cluster, going)) return false
  const allGo = rest.every((one) => one.step !== 'running' || one.stage < 0)
  if (allGo && (ha === 'refused' || !hasNodeStayingUp(edit, host.cluster) || isBatteryTooShortToWait(edit, host)))
    return false
  const stage = edit.outage.stages[host.stage]
  if (stage !== undefined && stage.deferred === undefined) {
    const without = `without ${list(going.map((one) => one.host))} the remaining nodes would lose quorum and fence themselves`
    const sentence =
      ha === 'refused'
        ? `Stage ${stage.name} is delayed until the last stage: HA in cluster ${host.cluster} is still armed, and ${without}.`
        : `Stage ${stage.name} will wait up to ${durationText(msUntilLrmsIdle(edit, host.cluster))} for every LRM in cluster ${host.cluster} to release its watchdog, or until the last stage: ${without}.`
    edit.setStage(host.stage, { deferred: sentence })
    edit.report('power-stage-deferred', sentence)
  }
  return true
}

/**
 * Reports whether any node stays up, because it has another power source or no stage. Such a node must not be made to
 * fence itself.
 */
function hasNodeStayingUp(edit: OutageEditor, cluster: string): boolean {
  const going = new Set(edit.hosts().flatMap(({ stage, host }) => (stage >= 0 ? [host] : [])))
  return (
    edit.site(cluster)?.nodes.some(({ host, online }) => online && (host === undefined || !going.has(host))) === true
  )
}

/** Reports whether waiting longer would leave too little battery for an orderly shutdown. */
function isBatteryTooShortToWait({ state, policy, outage, now }: OutageEditor, host: HostProgress): boolean {
  return isOutOfBudget({ state, policy, outage, host, now }, host.stage)
}

function msUntilLrmsIdle(edit: OutageEditor, name: string): number {
  const { haFollowedAt } = edit.cluster(name)
  return Math.max(0, LRM_IDLE_MS - (haFollowedAt === undefined ? 0 : elapsedMs(haFollowedAt, edit.now)))
}

function stopGuestsThenHost(edit: OutageEditor, host: HostProgress): void {
  if (!mayContinue(edit, host)) return cancelShutdown(edit, host)
  if (isShutdownSuspendedByBlackout(edit, host) || isWaitingForClusterStatus(edit, host)) return
  collectGuests(edit, host)
  if (!stopGuests(edit, host)) return
  if (awaitsUpgrade(edit, host)) return
  if (host.ready !== true) edit.setHost(host.host, { ready: true })
  if (!isHostsTurnToShutDown(edit, host) || setCephFlag(edit, host.cluster) === 'wait') return
  commitStage(edit, host)
  edit.setHost(host.host, {
    step: 'shutting-down',
    since: edit.now,
    shutdownAt: edit.now,
    ready: undefined,
    attempt: NO_ATTEMPT,
  })
  edit.report('power-node-shutting-down', `${host.host} is shutting down${describeGuestOutcome(edit, host)}.`, {
    host: host.host,
  })
  shutHostDown(edit, host.host)
}

/**
 * Reports whether to delay a host's shutdown so that dpkg can finish, as long as the battery allows. Once mains is
 * back, only the update's own deadlines end the wait.
 */
function awaitsUpgrade(edit: OutageEditor, host: HostProgress): boolean {
  const run = updateInstallingOnHost(edit.state, host.host)
  return (
    run !== undefined && !isBatteryTooShortToWait(edit, host) && (isShutdownWarranted(edit, host) || !hasStopped(run))
  )
}

function describeGuestOutcome(edit: OutageEditor, { host }: HostProgress): string {
  const guests = edit.guestsOn(host)
  const left = guests.filter(({ step }) => step === 'left').map(({ name }) => name)
  if (left.length > 0) return `, which will also stop ${list(left)}`
  return guests.some(({ step }) => step === 'stopped') ? ': its guests are down' : ''
}

/**
 * Marks the stage as irreversible, so that it completes even if mains returns. If nodes shut down together, this
 * applies to all their stages.
 */
function commitStage(edit: OutageEditor, host: HostProgress): void {
  const stages = mustShutDownTogether(edit, host)
    ? hostsStillToShutDown(edit, host).map(({ stage }) => stage)
    : [host.stage]
  for (const stage of new Set(stages)) {
    if (edit.outage.stages[stage]?.committedAt === undefined) edit.setStage(stage, { committedAt: edit.now })
  }
  edit.draft.wakeIn(0)
}

/**
 * Reports whether the nodes must shut down all at once, because HA holds the watchdogs and the remaining nodes would
 * fence themselves.
 */
function mustShutDownTogether(edit: OutageEditor, host: HostProgress): boolean {
  const { ha } = edit.cluster(host.cluster)
  if (ha === 'quiet' || ha === 'free') return false
  const going = edit.hosts().filter((one) => one.cluster === host.cluster && !isIdle(one) && one.step !== 'off')
  return wouldLoseQuorumWithout(edit, host.cluster, going)
}

/** Returns the hosts of the same cluster that still have to shut down. */
function hostsStillToShutDown(edit: OutageEditor, { cluster }: HostProgress): readonly HostProgress[] {
  return edit.hosts().filter((one) => one.cluster === cluster && one.stage >= 0 && !isShutdownOver(one))
}

/**
 * Reports whether it is a host's turn to shut down. Hosts go in stage order, with the watchdog's host last, unless the
 * battery is about to run out.
 */
function isHostsTurnToShutDown(edit: OutageEditor, host: HostProgress): boolean {
  if (mustShutDownTogether(edit, host)) {
    return hostsStillToShutDown(edit, host).every(({ ready, step }) => ready === true || step === 'shutting-down')
  }
  const before = edit.hosts().filter(({ stage }) => stage >= 0 && stage < host.stage)
  const isFirst = before.every((one) => isShutdownOver(one) || isIdle(one) || runsWatchdog(edit.state, one))
  return (isFirst && (!runsWatchdog(edit.state, host) || isLastHostToShutDown(edit, host))) || isOutOfTime(edit, host)
}

function isOutOfTime(edit: OutageEditor, host: HostProgress): boolean {
  const { state, policy, outage, now } = edit
  if (urgencyOf(state, policy, outage, host.hostPlan, now) === undefined) return false
  const runtimeMs = batteryOf(state, policy, outage, host.hostPlan, now)?.runtimeMs
  return runtimeMs !== undefined && runtimeMs < (measuredMs(state, nodeDurationKey(host.host)) ?? policy.nodeDownMs)
}

/** Reports whether all other hosts that have to shut down have done so. */
function isLastHostToShutDown(edit: OutageEditor, own: HostProgress): boolean {
  return edit
    .hosts()
    .filter(({ host, stage }) => host !== own.host && stage >= 0)
    .every(
      (one) =>
        isShutdownOver(one) ||
        (isIdle(one) && !isShutdownWarranted(edit, one)) ||
        (runsWatchdog(edit.state, one) && one.host > own.host),
    )
}

function waitForHostOff(edit: OutageEditor, host: HostProgress): void {
  if (isVerifiedOff(edit.state, host.host, edit.now)) return recordHostOff(edit, host)
  const from = host.shutdownAt ?? host.since
  const stands = currentShutdownValidity(edit, host)
  if (stands === 'booted') return recordHostRebooted(edit, host)
  const { nodeDeadlineMs } = edit.policy
  const leftMs = nodeDeadlineMs - elapsedMs(from, edit.now)
  // If the deadline passed during a blackout, the host may have lost power and rebooted, so the missed deadline is not
  // reported at once.
  if (leftMs > 0) edit.draft.wakeIn(leftMs)
  else if (stands === 'applies' || edit.draft.hasReached(later(roundOf(edit.state).startedAt, nodeDeadlineMs))) {
    return recordShutdownOverdue(edit, host, from)
  }
  sendShutdownCommand(edit, host)
  probeHostNow(edit, host.host)
}

function recordHostOff(edit: OutageEditor, host: HostProgress): void {
  edit.setHost(host.host, { step: 'off', since: edit.now, offAt: edit.now, attempt: NO_ATTEMPT })
  const from = host.shutdownAt
  const tookMs = from === undefined ? undefined : elapsedMs(from, edit.now)
  if (tookMs !== undefined && host.step === 'shutting-down')
    recordDuration(edit.draft, nodeDurationKey(host.host), tookMs)
  const after = tookMs === undefined ? '' : ` ${durationText(tookMs)} after the shutdown command`
  edit.report('power-node-off', `${host.host} was confirmed to be off${after}.`, { host: host.host })
}

function recordShutdownOverdue(edit: OutageEditor, host: HostProgress, from: At): void {
  edit.setHost(host.host, { step: 'not-off', since: edit.now })
  const why = host.attempt.lastError === undefined ? '' : ` The command failed: ${asClause(host.attempt.lastError)}.`
  const way = host.hostPlan.shutdownBy.length === 0 ? ' No shutdown method is configured for it.' : why
  edit.report(
    'power-node-not-off',
    `${host.host} has still not powered off ${durationText(elapsedMs(from, edit.now))} after the shutdown command. The power failure plan will continue, and the command will be retried while the battery lasts.${way}`,
    { host: host.host },
  )
}

/**
 * Sends the shutdown command. An accepted command is repeated only while on battery, so that a rebooted host is not
 * shut down again.
 */
function sendShutdownCommand(edit: OutageEditor, host: HostProgress): void {
  const { attempt, hostPlan } = host
  const ways = hostPlan.shutdownBy
  if (ways.length === 0 || !mayRetry(edit.draft, attempt)) return
  if (currentShutdownValidity(edit, host) !== 'applies' || mayBeBooting(edit, host)) return
  const isAgain = attempt.taken === true || attempt.attempts > 0
  if (isAgain && !isShutdownWarranted(edit, host) && (attempt.taken === true || !isSameBoot(host, edit.now))) return
  const by = ways[Math.floor(attempt.attempts / TRIES_PER_METHOD) % ways.length] ?? 'api'
  const work = { do: 'shutdown-node', cluster: host.cluster, node: host.node, host: host.host, by } as const
  edit.setHost(host.host, { attempt: sendPlanAction(edit.draft, attempt, work, SHUTDOWN_LIMIT_MS) })
}

function isShutdownWarranted({ state, policy, outage, now }: OutageEditor, host: HostProgress): boolean {
  return mayShutDown(state, policy, outage, host.hostPlan, now)
}

function isSameBoot({ shutdownAt }: HostProgress, now: At): boolean {
  return shutdownAt === undefined || shutdownAt.bootId === now.bootId
}

/** Shuts a host down again if a person or its firmware has started it while it is still on battery. */
function shutDownAgainIfRestarted(edit: OutageEditor, host: HostProgress): void {
  const { offAt } = host
  const { state, policy, outage, now } = edit
  if (offAt === undefined || batteryOf(state, policy, outage, host.hostPlan, now) === undefined) return
  // If the UPS is not responding and a host boots, mains power has probably returned.
  if (!isBatteryReported(edit, host)) return
  const life = lastLifeAt(edit.state, host.host)
  if (life === undefined || elapsedMs(offAt, life) < LATE_REPLY_MARGIN_MS) return
  // A host that was starting when mains failed again keeps running until its stage begins.
  const isDue = host.stage < 0 || outage.stages[host.stage]?.begunAt !== undefined
  const step = isDue ? 'preparing' : 'running'
  edit.setHost(host.host, { step, since: edit.now, offAt: undefined, shutdownAt: undefined })
  if (isDue && host.stage >= 0) edit.setStage(host.stage, { finishedAt: undefined })
}

function watchOverdueShutdown(edit: OutageEditor, host: HostProgress): void {
  if (isVerifiedOff(edit.state, host.host, edit.now)) return recordHostOff(edit, host)
  if (!isShutdownWarranted(edit, host)) return
  if (hasRepliedSince(edit.state, host.host, host.since)) sendShutdownCommand(edit, host)
  probeHostNow(edit, host.host)
}
