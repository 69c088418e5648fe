import { runsWatchdog } from '../dependencies/queries.ts'
import type { ActionAttempt } from '../state/features/cluster-actions.ts'
import type { HostProgress, OutageBatteryUsage } from '../state/features/ups.ts'
import type { Instant } from '../time.ts'
import type { OutageEditor } from './outage-editor.ts'

/**
 * Resumes the power failure plan after the watchdog has restarted. Actions that were in flight are resent, because
 * their results are lost.
 *
 * If the watchdog's machine has rebooted too, forced shutdown signals from before the reboot are ignored. If that
 * machine was shutting down, it is marked as off.
 */
export function resumeOutageAfterRestart(edit: OutageEditor): void {
  const { now } = edit
  const isReboot = edit.outage.startedAt.bootId !== now.bootId || hasRowsFromOtherBoot(edit)
  edit.set(outageWithClampedTimes(edit))
  for (const host of edit.hosts()) edit.setHost(host.host, hostProgressAfterRestart(edit, host))
  for (const cluster of Object.values(edit.outage.clusters)) {
    edit.setCluster(cluster.cluster, {
      haAttempt: resetForRetry(cluster.haAttempt),
      cephAttempt: resetForRetry(cluster.cephAttempt),
      replicationAttempt: resetForRetry(cluster.replicationAttempt),
      ...(cluster.haSince === undefined ? {} : { haSince: clampToNow(cluster.haSince, now) }),
      ...(cluster.haFollowedAt === undefined ? {} : { haFollowedAt: clampToNow(cluster.haFollowedAt, now) }),
    })
  }
  for (const [key, guest] of Object.entries(edit.outage.guests)) {
    const stopTimePatch = guest.stopAskedAt === undefined ? {} : { stopAskedAt: clampToNow(guest.stopAskedAt, now) }
    edit.setGuest(key, { ...guest, ...stopTimePatch, attempt: resetForRetry(guest.attempt) })
  }
  if (isReboot) dismissStaleForcedShutdowns(edit)
  edit.draft.scheduleWakeIn(0)
}

/** Reports whether any host's progress was recorded before the watchdog's machine last booted. */
function hasRowsFromOtherBoot(edit: OutageEditor): boolean {
  return edit.hosts().some(({ since }) => since.bootId !== edit.now.bootId)
}

function outageWithClampedTimes(edit: OutageEditor): Partial<OutageEditor['outage']> {
  const { now, outage } = edit
  const units: Record<string, OutageBatteryUsage> = {}
  for (const unit of Object.values(outage.units)) {
    // The watchdog's own downtime counts as time on battery, unless the clock was set back in the meantime.
    const since = unit.since === undefined ? {} : { since: clampToNow(unit.since, now) }
    units[unit.unit] = { ...unit, ...since, meteredAt: undefined }
  }
  return {
    units,
    loggedOutAt: undefined,
    ...(outage.mainsBackAt === undefined ? {} : { mainsBackAt: clampToNow(outage.mainsBackAt, now) }),
    ...(outage.returningAt === undefined ? {} : { returningAt: clampToNow(outage.returningAt, now) }),
  }
}

function hostProgressAfterRestart(edit: OutageEditor, host: HostProgress): Partial<HostProgress> {
  const { now, state } = edit
  const patch: Partial<HostProgress> = {
    since: clampToNow(host.since, now),
    attempt: resetForRetry(host.attempt),
    lookedAt: undefined,
    ...(host.shutdownAt === undefined ? {} : { shutdownAt: clampToNow(host.shutdownAt, now) }),
    ...(host.offAt === undefined ? {} : { offAt: clampToNow(host.offAt, now) }),
    ...(host.startMethodSince === undefined ? {} : { startMethodSince: clampToNow(host.startMethodSince, now) }),
    ...(host.switchedOnAt === undefined ? {} : { switchedOnAt: clampToNow(host.switchedOnAt, now) }),
    ...(mayHaveSwitchedOn(host) ? { switchedOnAt: now } : {}),
    ...(host.startBegunAt === undefined ? {} : { startBegunAt: clampToNow(host.startBegunAt, now) }),
  }
  const isWatchdogHost = runsWatchdog(state, host.host) === 'yes'
  const isSameBoot = host.since.bootId === now.bootId
  const isShuttingDown = host.step === 'preparing' || host.step === 'stopping-guests' || host.step === 'shutting-down'
  // The watchdog's own host has rebooted, so its shutdown must have completed.
  if (isWatchdogHost && !isSameBoot && isShuttingDown)
    return { ...patch, step: 'off', offAt: clampToNow(host.since, now) }
  return patch
}

/** Reports whether a Wake-on-LAN packet may have been sent just before the watchdog restarted. */
function mayHaveSwitchedOn({ step, attempt }: HostProgress): boolean {
  return step === 'starting' && attempt.attempts > 0 && attempt.actionId !== undefined
}

function resetForRetry(attempt: ActionAttempt): ActionAttempt {
  const { attempts, askedAt, taken, lastError } = attempt
  return {
    attempts,
    askedAt,
    taken,
    lastError,
  }
}

/**
 * Corrects a timestamp after the clock has been set back. If `at` was recorded before the last reboot and is later than
 * `now`, the result is `now`. Any other timestamp is returned unchanged.
 */
function clampToNow(at: Instant, now: Instant): Instant {
  return at.bootId !== now.bootId && at.wallMs > now.wallMs ? now : at
}

function dismissStaleForcedShutdowns({ state, draft, now }: OutageEditor): void {
  for (const row of Object.values(state.upsUnits)) {
    if (row.fsd === 'ordered' && row.lastReplyAt.bootId !== now.bootId) {
      draft.put('upsUnits', row.unit, { ...row, fsd: 'latched' })
    }
  }
}
