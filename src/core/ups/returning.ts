import { isInFlight, NO_ATTEMPT, sendPlanAction } from '../actions/attempt.ts'
import { asClause, durationText, guestTitle, list } from '../phrase.ts'
import { isShutdownOver } from '../queries/plan-progress.ts'
import { mainsConfirmation, onBattery } from '../queries/supply.ts'
import type { HostProgress, UpsOutageUsage } from '../state/features/ups.ts'
import { elapsedMs } from '../time.ts'
import { dischargingUpses, isUnderForcedShutdown } from './battery/runtime.ts'
import { startGuests } from './guests/start.ts'
import { clearCephFlags } from './ha/ceph-flags.ts'
import { armHa } from './ha/release.ts'
import { endPlanCycleRequests, hasStartTimedOut, mayStart, restartHosts } from './hosts/bring-back.ts'
import type { OutageEditor } from './outage-edit.ts'
import { endOutage } from './report.ts'

/**
 * After this time, the plan ends. Hosts and guests that are still down are left to automatic recovery and to the
 * operators, who were notified long before.
 */
const MAX_RESTORE_MS = 24 * 3_600_000
/** After this multiple of the boot timeout, HA is armed and guests are started even if a node is missing. */
const BOOT_TIMEOUT_MULTIPLE = 3

const REPLICATE_LIMIT_MS = 20_000
const REPLICATION_CATCH_UP_MS = 30 * 60_000

const MAINS_UNCONFIRMED_MESSAGE =
  'No UPS reports that mains is back, but it must be, because the batteries could not have lasted this long. The machine that runs upsd may be off.'

/** Switches between the shutdown and restart phases as mains fails and returns. */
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
      const leftMs = policy.debounceMs - elapsedMs(since, now)
      if (leftMs > 0) edit.draft.wakeIn(leftMs)
      return low || leftMs <= 0
    })
  })
}

function beginRestoreIfMainsStable(edit: OutageEditor): void {
  const { policy, outage, state, now } = edit
  // The last known UPS status counts, even from before a restart of the watchdog, so that no host is started until a
  // UPS reports mains.
  const isCarried = edit
    .hosts()
    .some(({ hostPlan }) => isUnderForcedShutdown(state, hostPlan) || onBattery(state, policy, hostPlan, now))
  if (isCarried) {
    if (outage.mainsBackAt !== undefined) edit.set({ mainsBackAt: undefined })
    return
  }
  if (outage.mainsBackAt === undefined) {
    const word = mainsConfirmation(state, policy, outage, now)
    if (word === 'awaited') return
    edit.set({ mainsBackAt: now, urgent: undefined })
    const patience = durationText(policy.stableMs)
    if (word === 'said')
      edit.report('power-mains-back', `Mains is back. Waiting ${patience} to be sure that it is stable.`)
    else
      edit.report(
        'power-mains-unsaid',
        `${MAINS_UNCONFIRMED_MESSAGE} Everything that was shut down will be started in ${patience}.`,
      )
    edit.draft.wakeIn(policy.stableMs)
    return
  }
  const leftMs = policy.stableMs - elapsedMs(outage.mainsBackAt, now)
  if (leftMs > 0) return edit.draft.wakeIn(leftMs)
  if (edit.hosts().some(({ step }) => step === 'stopping-guests' || step === 'shutting-down')) return
  beginRestore(edit)
}

function beginRestore(edit: OutageEditor): void {
  edit.set({ phase: 'returning', returningAt: edit.now })
  for (const host of edit.hosts()) {
    if (host.step === 'preparing') edit.setHost(host.host, { step: 'running', since: edit.now })
  }
  const down = edit.hosts().filter(isShutdownOver)
  const what =
    down.length === 0
      ? 'no node had been shut down'
      : `starting ${list(down.map(({ host }) => host))}${down.length === 1 ? '' : ', in reverse order of shutdown'}`
  const isSaid = mainsConfirmation(edit.state, edit.policy, edit.outage, edit.now) === 'said'
  const why = isSaid ? `Mains has been back for ${durationText(edit.policy.stableMs)}` : 'Mains is assumed to be back'
  edit.report('power-returning', `${why}: ${what}.`)
}

/** Returns to the shutdown phase. The same power failure continues, so two plans never run at once. */
function handleRepeatedMainsFailure(edit: OutageEditor): void {
  edit.report(
    'power-relapsed',
    'Mains failed again before everything was back. The power failure plan is starting over for everything that is running.',
  )
  edit.set({
    phase: 'on-battery',
    mainsBackAt: undefined,
    returningAt: undefined,
    relapses: edit.outage.relapses + 1,
    stages: edit.outage.stages.map(({ name, plan }) => ({ name, plan })),
    units: resetTimeOnBattery(edit),
  })
  for (const host of edit.hosts()) edit.setHost(host.host, hostProgressAfterRepeatedFailure(edit, host))
  for (const [key, guest] of Object.entries(edit.outage.guests)) {
    if (guest.step === 'to-start' || guest.step === 'starting') {
      edit.setGuest(key, { ...guest, step: 'stopped', attempt: NO_ATTEMPT })
    }
  }
}

/**
 * Restarts the time on battery for the stages. The battery has recharged in the meantime, and its remaining runtime is
 * checked separately.
 */
function resetTimeOnBattery({ outage, state, now }: OutageEditor): Record<string, UpsOutageUsage> {
  const units: Record<string, UpsOutageUsage> = {}
  for (const unit of Object.values(outage.units)) {
    const since = unit.since === undefined ? {} : { since: state.upsUnits[unit.unit]?.since ?? now }
    units[unit.unit] = { ...unit, ...since, onBatteryMs: 0, earlierMs: (unit.earlierMs ?? 0) + unit.onBatteryMs }
  }
  return units
}

/**
 * Resets a host's progress after mains power fails again. A host that is up goes through its shutdown stage again, and
 * a host that was starting counts as off until it replies.
 */
function hostProgressAfterRepeatedFailure(edit: OutageEditor, host: HostProgress): Partial<HostProgress> {
  endPlanCycleRequests(edit, host.host)
  const fresh = {
    since: edit.now,
    attempt: NO_ATTEMPT,
    startBegunAt: undefined,
    startMethodIndex: undefined,
    startMethodSince: undefined,
  }
  if (host.step === 'on')
    return { ...fresh, step: 'running', shutdownAt: undefined, offAt: undefined, lateReported: undefined }
  if (host.step !== 'starting') return {}
  return { ...fresh, step: 'off', offAt: host.offAt ?? edit.now, rounds: undefined }
}

/** Advances the restart: first nodes, then HA and Ceph, then guests and replication, and finally the report. */
export function stepRestart(edit: OutageEditor): void {
  if (!edit.outage.dryRun) restartHosts(edit)
  const since = edit.outage.returningAt ?? edit.now
  const passedMs = elapsedMs(since, edit.now)
  const isPatient = passedMs < BOOT_TIMEOUT_MULTIPLE * edit.policy.bootPatienceMs
  if (isPatient) edit.draft.wakeIn(BOOT_TIMEOUT_MULTIPLE * edit.policy.bootPatienceMs - passedMs)
  const missing = edit.hosts().filter(({ step }) => step !== 'on' && step !== 'running')
  // A host whose start attempts have all timed out no longer delays HA and the other guests.
  if (isPatient && missing.some((host) => !hasStartTimedOut(edit, host))) return
  if (missing.length > 0) reportStuck(edit, missing)
  const clusters = Object.keys(edit.outage.clusters)
  const areClustersRestored = clusters.map((name) =>
    [armHa(edit, name), clearCephFlags(edit, name, isPatient)].every(Boolean),
  )
  const areGuestsBack = startGuests(edit)
  const isCaughtUp = catchUpReplication(edit)
  const isHealthy = areClustersRestored.every(Boolean) && areGuestsBack && isCaughtUp && missing.length === 0
  if (!isHealthy && !isPatient) reportStuck(edit, missing)
  if (isHealthy || passedMs >= MAX_RESTORE_MS) endOutage(edit)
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
    const site = edit.site(cluster)
    const late = site?.replication.filter(({ lastSyncMs }) => lastSyncMs < outage.startedAt.wallMs) ?? []
    if (late.length === 0) continue
    isDone = false
    const { replicated, replicationAttempt } = edit.cluster(cluster)
    const next = late.find(({ job }) => !replicated.includes(job))
    if (next === undefined || site?.trusted !== true || isInFlight(edit.draft, replicationAttempt)) {
      continue
    }
    const work = { do: 'replicate', cluster, node: next.node, job: next.job } as const
    edit.setCluster(cluster, {
      replicated: [...replicated, next.job],
      replicationAttempt: sendPlanAction(edit.draft, NO_ATTEMPT, work, REPLICATE_LIMIT_MS),
    })
  }
  if (!isDone) edit.draft.wakeIn(Math.max(0, REPLICATION_CATCH_UP_MS - elapsedMs(since, now)))
  return isDone
}

/** Returns the clusters in which a node was shut down, because only their replication can be behind. */
function clustersWithShutDownNodes(edit: OutageEditor): readonly string[] {
  const down = edit.hosts().filter(({ shutdownAt }) => shutdownAt !== undefined)
  return [...new Set(down.map(({ cluster }) => cluster))]
}

function reportStuck(edit: OutageEditor, missing: readonly HostProgress[]): void {
  if (edit.outage.notBackReported === true) return
  edit.set({ notBackReported: true })
  const stuck = [
    ...missing.map((host) => `${host.host} ${isShutdownOver(host) ? describeWait(edit, host) : 'is not responding'}`),
    ...Object.values(edit.outage.clusters).flatMap(({ cluster, ha, ceph, haAttempt, cephAttempt }) => [
      ...(ha === 'quiet' || ha === 'arming'
        ? [`HA in cluster ${cluster} is not armed${errorSuffix(haAttempt.lastError)}`]
        : []),
      ...(ceph === 'clear'
        ? []
        : [`the Ceph flags in cluster ${cluster} are still set${errorSuffix(cephAttempt.lastError)}`]),
    ]),
    ...Object.values(edit.outage.guests)
      .filter(({ step }) => step !== 'running')
      .map(({ name, guest, attempt }) => `${guestTitle(name, guest)} is not running${errorSuffix(attempt.lastError)}`),
  ]
  edit.report(
    'power-return-stuck',
    `The cluster is not fully back: ${stuck.length === 0 ? 'replication has not caught up' : list(stuck.slice(0, 8))}. The watchdog will keep trying.`,
  )
}

function describeWait(edit: OutageEditor, { hostPlan }: HostProgress): string {
  if (mayStart(edit, hostPlan)) return 'is waiting for other hosts to start first'
  return `will not start until UPS ${list(hostPlan.units)} is on mains and has ${edit.policy.returnChargePercent} % charge`
}

function errorSuffix(error: string | undefined): string {
  return error === undefined ? '' : ` (${asClause(error)})`
}
