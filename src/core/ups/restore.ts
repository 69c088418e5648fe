import { INITIAL_ATTEMPT, isInFlight, sendPowerPlanAction } from '../actions/attempt.ts'
import { getDependencies, isWatchdogGuest } from '../dependencies/queries.ts'
import { formatDurationText, formatGuestName, formatList, stripFinalPeriod } from '../format.ts'
import { hasRepliedSince } from '../power/presence/presence.ts'
import { isHeldByPlan, isLeftToRecovery, isShutdownOver } from '../queries/plan-progress.ts'
import { estimateMaxBatteryRuntimeMs, getMainsConfirmation, isHostOnBattery } from '../queries/supply.ts'
import { cancelStart } from '../start/start.ts'
import type { GuestProgress, HostProgress, OutageBatteryUsage, StoredUpsState } from '../state/features/ups.ts'
import { DAY_MS, elapsedMs, type Instant } from '../time.ts'
import { dischargingUpses, isUnderForcedShutdown } from './battery/runtime.ts'
import { startGuests, startGuestsOnBootedNodes } from './guests/start.ts'
import { clearCephFlags } from './ha/ceph-flags.ts'
import { armHa } from './ha/release.ts'
import { findUnaidedBoot, isShuttingDownUnasked, reportIfInMaintenance } from './hosts/presence.ts'
import { hasStartTimedOut, isCycleAhead, mayStart, releaseHosts, restartHosts } from './hosts/start.ts'
import type { OutageEditor } from './outage-editor.ts'
import { judgeOwnBoot } from './own-return.ts'
import { endOutage } from './report.ts'
import { findStableWaitMs } from './timing/stable-mains.ts'

/**
 * The maximum duration of the restore phase. After that, the power failure plan ends even if hosts or guests are still
 * down. Automatic recovery or an operator must then bring them back. Operators are notified long before this limit.
 */
const MAX_RESTORE_MS = DAY_MS
/**
 * Limits how long the restore phase waits for nodes to boot, as a multiple of the boot timeout. After that, the
 * watchdog arms HA and starts the guests even if some nodes are still down.
 */
const BOOT_TIMEOUT_MULTIPLIER = 3

const REPLICATE_TIMEOUT_MS = 20_000
const REPLICATION_CATCH_UP_MS = 30 * 60_000

const MAINS_UNCONFIRMED_MESSAGE =
  'No UPS reports mains power, but the batteries could not have lasted this long, so power must be back. The machine that runs upsd may be off.'

/** Switches between the shutdown and restore phases as mains power fails and returns. */
export function trackMainsState(edit: OutageEditor): void {
  if (edit.outage.phase === 'on-battery') return beginRestoreIfMainsStable(edit)
  if (isOnBatteryAgain(edit)) handleRepeatedMainsFailure(edit)
}

function isOnBatteryAgain(edit: OutageEditor): boolean {
  const { policy, state, now } = edit
  return edit.hosts().some(({ hostPlan }) => {
    if (isUnderForcedShutdown(state, hostPlan)) return true
    const rows = dischargingUpses(state, policy, hostPlan, now)
    return rows.some(({ since, low }) => {
      const remainingMs = policy.debounceMs - elapsedMs(since, now)
      if (remainingMs > 0) edit.draft.scheduleWakeIn(remainingMs)
      return low || remainingMs <= 0
    })
  })
}

function beginRestoreIfMainsStable(edit: OutageEditor): void {
  const { policy, outage, state, now } = edit
  // Use the last known UPS status, even if it predates a restart of the watchdog, so that no host is started until a
  // UPS reports mains power.
  const isOnBattery = edit
    .hosts()
    .some(({ hostPlan }) => isUnderForcedShutdown(state, hostPlan) || isHostOnBattery(state, policy, hostPlan, now))
  if (isOnBattery) {
    if (outage.mainsBackAt !== undefined) {
      edit.set({ mainsBackAt: undefined, hasFlapped: true })
      cancelGuestStarts(edit)
    }
    return reportBlindWait(edit)
  }
  const waitMs = findStableWaitMs(state, policy, outage, now)
  const confirmation = getMainsConfirmation(state, policy, outage, now)
  if (outage.mainsBackAt === undefined) {
    if (confirmation === 'awaited') return
    judgeOwnBoot(edit)
    edit.set({ mainsBackAt: now, lastMainsBackAt: now, urgent: undefined })
    const waitText = formatDurationText(waitMs)
    if (confirmation === 'said')
      edit.report('power-mains-back', `Mains is back. Waiting ${waitText} to make sure it is stable.`)
    else
      edit.report(
        'power-mains-unsaid',
        `${MAINS_UNCONFIRMED_MESSAGE} Everything that was shut down will be started in ${waitText}.`,
      )
    edit.draft.scheduleWakeIn(waitMs)
    return
  }
  const remainingMs = waitMs - elapsedMs(outage.mainsBackAt, now)
  if (remainingMs > 0) {
    edit.draft.scheduleWakeIn(remainingMs)
    if (confirmation !== 'said') return
    if (!hasComeBackUnaided(edit, outage.mainsBackAt)) return startGuestsOnBootedNodes(edit)
  }
  if (edit.hosts().some(({ step }) => step === 'stopping-guests' || step === 'shutting-down')) return
  if (!edit.hosts().some((host) => isShuttingDownUnasked(edit, host))) beginRestore(edit)
}

/** If the hosts have booted without the plan, waiting for stable mains would spare the battery nothing. */
function hasComeBackUnaided(edit: OutageEditor, mainsBackAt: Instant): boolean {
  const isBack = ({ host, step }: HostProgress) =>
    step === 'off' && edit.state.liveHosts[host]?.verdict === 'up' && hasRepliedSince(edit.state, host, mainsBackAt)
  const hosts = edit.hosts()
  return hosts.some(({ host }) => findUnaidedBoot(edit, host) !== undefined) && hosts.filter(isHeldByPlan).every(isBack)
}

/** Records when the UPSes on battery fall silent, and when one responds again. */
export function trackUpsSilence(edit: OutageEditor): void {
  const { state, outage, now } = edit
  const rows = Object.values(state.upsUnits).filter(({ supply }) => supply === 'battery')
  const { silence } = outage
  if (silence !== undefined && silence.until === undefined) {
    const hasReplied = rows.some(({ lastReplyAt }) => elapsedMs(silence.since, lastReplyAt) > 0)
    if (rows.length === 0 || hasReplied) edit.set({ silence: { ...silence, until: now } })
    return
  }
  const [newest] = rows.toSorted((a, b) => elapsedMs(a.lastReplyAt, b.lastReplyAt))
  if (newest === undefined || !areAllSilent(edit, rows)) return
  // After a low battery, NUT stops upsd and shuts the hosts down.
  if (!rows.some(({ low, fsd }) => low || fsd === 'ordered')) edit.set({ silence: { since: newest.lastReplyAt } })
}

function areAllSilent({ state }: OutageEditor, rows: readonly StoredUpsState[]): boolean {
  return rows.every(({ unit }) => state.liveUps[unit]?.reportedProblems.includes('silent'))
}

/** If upsd went down with its host, the watchdog cannot see mains return, but the owner can. */
function reportBlindWait(edit: OutageEditor): void {
  const { state, policy, outage, now } = edit
  const hosts = edit.hosts().filter(isHeldByPlan)
  if (outage.blindReported || hosts.length === 0 || !hosts.every(isShutdownOver)) return
  const rows = Object.values(state.upsUnits).filter(({ supply }) => supply === 'battery')
  if (rows.length === 0 || !areAllSilent(edit, rows)) return
  // NUT's primary stops upsd as a part of its ending, which the message about the low battery has covered.
  if (rows.every(({ low, fsd }) => low && fsd !== 'none')) return
  edit.set({ blindReported: true })
  const waitMs = Math.max(0, ...rows.map((row) => estimateMaxBatteryRuntimeMs(row) - elapsedMs(row.lastReplyAt, now)))
  edit.report(
    'power-mains-unwatched',
    `The UPS stopped responding during the power failure. ${formatList(hosts.map(({ host }) => host))} will stay off for another ${formatDurationText(waitMs + policy.stableMs)}, until the battery must be empty. If mains is back sooner, start the machine that runs upsd.`,
  )
}

function beginRestore(edit: OutageEditor): void {
  edit.set({ phase: 'returning', returningAt: edit.now, loggedOutAt: undefined })
  for (const host of edit.hosts()) {
    if (host.staysUp) edit.setHost(host.host, { staysUp: undefined })
    if (host.step === 'preparing') edit.setHost(host.host, { step: 'running', since: edit.now })
  }
  const absentHosts = edit.hosts().filter(({ leftAlone }) => leftAlone)
  releaseHosts(edit)
  for (const host of absentHosts) if (edit.outage.hosts[host.host]?.leftAlone) reportIfInMaintenance(edit, host)
  const shutDownHosts = edit.hosts().filter(isHeldByPlan)
  const leftHosts = edit.hosts().flatMap(({ host, leftAlone }) => (leftAlone ? [host] : []))
  const leftText = leftHosts.length === 0 ? '' : ` The plan will not start ${formatList(leftHosts)}.`
  const action =
    shutDownHosts.length === 0
      ? edit.hosts().some(({ shutdownAt }) => shutdownAt !== undefined)
        ? 'no node has to be started'
        : 'no node had been shut down'
      : `starting ${formatList(shutDownHosts.map(({ host }) => host))}${shutDownHosts.length === 1 ? '' : ', in reverse order of shutdown'}`
  const isConfirmed = getMainsConfirmation(edit.state, edit.policy, edit.outage, edit.now) === 'said'
  const reason = isConfirmed
    ? `Mains has been back for ${formatDurationText(elapsedMs(edit.outage.mainsBackAt ?? edit.now, edit.now))}`
    : 'Mains is assumed to be back'
  const waits = Map.groupBy(
    shutDownHosts.filter(({ hostPlan }) => !mayStart(edit, hostPlan)),
    (host) => describeStartDelay(edit, host),
  )
  const waitTexts = [...waits].map(([delay, hosts]) => ` ${formatList(hosts.map(({ host }) => host))} ${delay}.`)
  edit.report('power-returning', `${reason}: ${action}.${waitTexts.join('')}${leftText}`)
}

/**
 * Returns to the shutdown phase when mains power fails again during the restore. This is treated as part of the same
 * power failure, so that two plans never run at once.
 */
function handleRepeatedMainsFailure(edit: OutageEditor): void {
  edit.report(
    'power-relapsed',
    'Mains failed again during recovery. The power failure plan is starting over for all running hosts and guests.',
  )
  edit.set({
    phase: 'on-battery',
    mainsBackAt: undefined,
    returningAt: undefined,
    notBackReported: undefined,
    blindReported: undefined,
    relapses: edit.outage.relapses + 1,
    relapsedAt: edit.now,
    stages: edit.outage.stages.map(({ name, plan }) => ({ name, plan })),
    units: resetTimeOnBattery(edit),
  })
  for (const host of edit.hosts()) edit.setHost(host.host, resetHostProgress(edit, host))
  cancelGuestStarts(edit)
}

function cancelGuestStarts(edit: OutageEditor): void {
  for (const [key, guest] of Object.entries(edit.outage.guests)) {
    if (guest.step === 'to-start' || guest.step === 'starting') {
      edit.setGuest(key, { ...guest, step: 'stopped', attempt: INITIAL_ATTEMPT })
    }
  }
}

/**
 * Resets each UPS's time on battery after mains power fails again, so that the shutdown stage timers start over. This
 * is safe because the battery has been charging, and its remaining runtime is checked separately.
 */
function resetTimeOnBattery({ outage, state, now }: OutageEditor): Record<string, OutageBatteryUsage> {
  const units: Record<string, OutageBatteryUsage> = {}
  for (const unit of Object.values(outage.units)) {
    const since = unit.since === undefined ? {} : { since: state.upsUnits[unit.unit]?.since ?? now }
    units[unit.unit] = { ...unit, ...since, onBatteryMs: 0, earlierMs: (unit.earlierMs ?? 0) + unit.onBatteryMs }
  }
  return units
}

/**
 * Resets a host's progress after mains power fails again. A host that is up goes through its shutdown stage again, and
 * a host that was starting is treated as off until it replies.
 */
function resetHostProgress(edit: OutageEditor, host: HostProgress): Partial<HostProgress> {
  cancelStart(edit.draft, host.host)
  const resetFields = {
    since: edit.now,
    attempt: INITIAL_ATTEMPT,
    startBegunAt: undefined,
    lateReported: undefined,
    startMethodIndex: undefined,
    startMethodSince: undefined,
  }
  if (host.step === 'on')
    return { ...resetFields, step: 'running', shutdownAt: undefined, offAt: undefined, cycles: undefined }
  if (host.step !== 'starting') return {}
  return { ...resetFields, step: 'off', offAt: host.offAt ?? edit.now, rounds: undefined, leftAlone: undefined }
}

/**
 * Advances the restore phase: starts the nodes, restores HA and the Ceph flags, starts the guests, runs overdue
 * replication jobs, and finally reports a summary.
 */
export function stepRestore(edit: OutageEditor): void {
  if (!edit.outage.dryRun) restartHosts(edit)
  const since = edit.outage.returningAt ?? edit.now
  const restoreElapsedMs = elapsedMs(since, edit.now)
  const isWithinBootTimeout = restoreElapsedMs < BOOT_TIMEOUT_MULTIPLIER * edit.policy.bootPatienceMs
  if (isWithinBootTimeout)
    edit.draft.scheduleWakeIn(BOOT_TIMEOUT_MULTIPLIER * edit.policy.bootPatienceMs - restoreElapsedMs)
  const missing = edit.hosts().filter(isHeldByPlan)
  // Wait for the hosts that are still down before restoring HA and starting guests. Stop waiting once every one of them
  // has failed to start in time.
  if (isWithinBootTimeout && missing.some((host) => !hasStartTimedOut(edit, host)))
    return startGuestsOnBootedNodes(edit)
  if (missing.length > 0) reportStalledRestore(edit, missing)
  const clusters = Object.keys(edit.outage.clusters)
  const areClustersRestored = clusters.map((name) =>
    [armHa(edit, name), clearCephFlags(edit, name, isWithinBootTimeout)].every(Boolean),
  )
  const areGuestsBack = startGuests(edit)
  const isCaughtUp = catchUpReplication(edit)
  const isHealthy = areClustersRestored.every(Boolean) && areGuestsBack && isCaughtUp && missing.length === 0
  if (!isHealthy && !isWithinBootTimeout) reportStalledRestore(edit, missing)
  if (isHealthy || restoreElapsedMs >= MAX_RESTORE_MS) endOutage(edit)
}

/**
 * Runs the replication jobs that have not run since the power failure, one at a time. Returns true once all have run.
 */
function catchUpReplication(edit: OutageEditor): boolean {
  const { outage, now } = edit
  const since = outage.returningAt ?? now
  if (elapsedMs(since, now) >= REPLICATION_CATCH_UP_MS) return true
  let isDone = true
  for (const cluster of clustersWithShutDownNodes(edit)) {
    const site = edit.getClusterState(cluster)
    const overdueJobs = site?.replication.filter(({ lastSyncMs }) => lastSyncMs < outage.startedAt.wallMs) ?? []
    if (overdueJobs.length === 0) continue
    isDone = false
    const { replicated, replicationAttempt } = edit.cluster(cluster)
    const next = overdueJobs.find(({ job }) => !replicated.includes(job))
    if (next === undefined || site?.trusted !== true || isInFlight(edit.draft, replicationAttempt)) {
      continue
    }
    const work = { do: 'replicate', cluster, node: next.node, job: next.job } as const
    edit.setCluster(cluster, {
      replicated: [...replicated, next.job],
      replicationAttempt: sendPowerPlanAction(edit.draft, INITIAL_ATTEMPT, work, REPLICATE_TIMEOUT_MS),
    })
  }
  if (!isDone) edit.draft.scheduleWakeIn(Math.max(0, REPLICATION_CATCH_UP_MS - elapsedMs(since, now)))
  return isDone
}

/** Returns the clusters in which a node was shut down. Replication needs to catch up only in these clusters. */
function clustersWithShutDownNodes(edit: OutageEditor): readonly string[] {
  const shutDownHosts = edit.hosts().filter(({ shutdownAt }) => shutdownAt !== undefined)
  return [...new Set(shutDownHosts.map(({ cluster }) => cluster))]
}

function reportStalledRestore(edit: OutageEditor, missing: readonly HostProgress[]): void {
  if (edit.outage.notBackReported === true) return
  edit.set({ notBackReported: true })
  const downHosts = [...missing, ...edit.hosts().filter(isLeftToRecovery)]
  const stuck = [
    ...downHosts.map(
      (host) => `${host.host} ${isShutdownOver(host) ? describeStartDelay(edit, host) : 'is not responding'}`,
    ),
    ...Object.values(edit.outage.clusters).flatMap(({ cluster, ha, ceph, haAttempt, cephAttempt }) => [
      ...(ha === 'quiet' || ha === 'arming'
        ? [`HA in cluster ${cluster} is not armed${errorSuffix(haAttempt.lastError)}`]
        : []),
      ...(ceph === 'clear'
        ? []
        : [`the Ceph flags in cluster ${cluster} are still set${errorSuffix(cephAttempt.lastError)}`]),
    ]),
    ...Object.values(edit.outage.guests).flatMap((guest) => describeMissingGuest(edit, guest) ?? []),
  ]
  // A host that its owner starts just before its outlet is cycled would be cut while it boots.
  const cycled = downHosts.filter((host) => isLeftToRecovery(host) || isCycleAhead(edit, host)).map(({ host }) => host)
  const advice =
    cycled.length === 0
      ? 'Check this in Proxmox, and start by hand what is still down. The watchdog will keep trying.'
      : `The watchdog will keep trying, and may power-cycle ${formatList(cycled)}. Check this in Proxmox, and run \`proxmox-watchdog pause\` before you start a host by hand.`
  edit.report(
    'power-return-stuck',
    `The site has not fully recovered: ${stuck.length === 0 ? 'replication has not caught up' : formatList(stuck.slice(0, 8))}. ${advice}`,
  )
}

/** Without quorum, the plan cannot see that a guest which it has left to its node is still running. */
function describeMissingGuest(edit: OutageEditor, progress: GuestProgress): string | undefined {
  const { cluster, guest, host = '', step, attempt } = progress
  if (step === 'running' || isWatchdogGuest(getDependencies(edit.state), cluster, guest)) return undefined
  const name = formatGuestName(progress)
  const wasNeverStopped = step === 'left' && edit.outage.hosts[host]?.step === 'running'
  return wasNeverStopped
    ? `${name} is not confirmed to be running`
    : `${name} is not running${errorSuffix(attempt.lastError)}`
}

function describeStartDelay(edit: OutageEditor, { hostPlan }: HostProgress): string {
  if (mayStart(edit, hostPlan)) return 'is waiting for other hosts to start first'
  return `will not start until UPS ${formatList(hostPlan.units)} is on mains and has ${edit.policy.returnChargePercent} % charge`
}

function errorSuffix(error: string | undefined): string {
  return error === undefined ? '' : ` (${stripFinalPeriod(error)})`
}
