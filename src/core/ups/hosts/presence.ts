import { INITIAL_ATTEMPT } from '../../actions/attempt.ts'
import { listActiveHolds } from '../../actions/holds.ts'
import { formatGuestName, formatList } from '../../format.ts'
import { findHostPolicy } from '../../power/arbiter.ts'
import { isKeptOffOnRequest } from '../../power/outlets.ts'
import { findPresence, getBootTime, hasRepliedSince, isStillClusterMember } from '../../power/presence/presence.ts'
import { isHeldByPlan, isLeftToRecovery } from '../../queries/plan-progress.ts'
import type { HostStop } from '../../state/features/evidence.ts'
import type { GuestProgress, HostProgress } from '../../state/features/ups.ts'
import { addMs, elapsedMs, type Instant } from '../../time.ts'
import { guestKey } from '../guests/progress.ts'
import type { OutageEditor } from '../outage-editor.ts'

/**
 * Records which hosts have been running during the power failure, and which have gone down without the plan's doing.
 * Those that were running are the plan's to start, whether upsmon shut them down or their battery ran out.
 */
export function trackHostPresence(editor: OutageEditor): void {
  const { state, outage, now } = editor
  for (const host of editor.hosts()) {
    if (host.unseen && wasSeenRunning(editor, host)) editor.setHost(host.host, { unseen: undefined })
  }
  // HA may recover its guests from a host that is left off. If it has not done so by now, it will not.
  if (outage.notBackReported === true && !editor.hosts().some(isHeldByPlan)) {
    for (const guest of Object.values(outage.guests)) {
      const host = outage.hosts[guest.host ?? '']
      if (host?.leftAlone && !isLeftToRecovery(host) && guest.step !== 'given-up')
        setGuestStep(editor, guest, 'given-up')
    }
  }
  if (outage.dryRun || outage.phase !== 'on-battery') return
  for (const host of editor.hosts()) {
    if (host.step !== 'running' && host.step !== 'preparing') continue
    const presence = findPresence(state, host.host, now)
    if (presence === undefined) continue
    const shutdown = findShutdown(editor, host)
    const isDown = state.liveHosts[host.host]?.verdict === 'down' && !isStillClusterMember(state, host.host, now)
    if (!isDown && !(shutdown !== undefined && isOff(editor, host))) continue
    if (host.unseen || presence.by === 'owner') leaveAlone(editor, host)
    else if ((shutdown?.by === 'plan' || hasLostMains(editor, host)) && isOff(editor, host))
      recordFoundOff(editor, host)
  }
}

/** Reports whether the plan may treat a host as off. One that was removed from the configuration cannot be waited for. */
export function isOff({ state, now }: OutageEditor, { host }: HostProgress): boolean {
  const presence = findPresence(state, host, now)
  return presence === undefined || presence.evidence === 'seen-off'
}

function findShutdown({ state }: OutageEditor, { host }: HostProgress): HostStop | undefined {
  const stop = findPresence(state, host)?.stop
  return stop?.kind === 'shut-down' ? stop : undefined
}

/** Reports whether upsmon or a person has begun to shut a host down on battery, and it is not yet known to be off. */
export function isShuttingDownUnasked(editor: OutageEditor, host: HostProgress): boolean {
  const shutdown = host.step === 'running' || host.step === 'preparing' ? findShutdown(editor, host) : undefined
  if (shutdown?.by !== 'plan' || host.unseen || editor.outage.dryRun) return false
  return !editor.draft.hasReached(addMs(shutdown.at, editor.policy.nodeDeadlineMs))
}

/** A reply from just before the power failure counts too, because the network may have failed with the mains. */
function wasSeenRunning(editor: OutageEditor, progress: HostProgress): boolean {
  const { state, outage, now } = editor
  const { host, attempt, step } = progress
  // A host keeps responding for a while after its owner has shut it down.
  if (findShutdown(editor, progress)?.by === 'owner') return false
  const since = addMs(outage.startedAt, -state.policy.failureThreshold * state.policy.intervalMs)
  const hasAcceptedShutdown = step === 'shutting-down' && attempt.taken === true
  return hasAcceptedShutdown || hasRepliedSince(state, host, since) || isStillClusterMember(state, host, now)
}

function hasLostMains({ state, outage }: OutageEditor, { hostPlan }: HostProgress): boolean {
  return hostPlan.units.some((unit) => outage.units[unit] !== undefined || state.upsUnits[unit]?.fsd === 'ordered')
}

function recordFoundOff(editor: OutageEditor, { host }: HostProgress): void {
  editor.setHost(host, { step: 'off', since: editor.now, offAt: editor.now, attempt: INITIAL_ATTEMPT })
  for (const guest of editor.listHostGuests(host)) setGuestStep(editor, guest, 'stopped')
  const sentence = `${host} went off before the watchdog shut it down. It will be started with the other hosts.`
  editor.report('power-node-off', sentence, { host })
}

/** Returns when a node booted, if it went down in the power failure and its firmware or its owner has started it. */
export function findUnaidedBoot({ state, outage }: OutageEditor, name = ''): Instant | undefined {
  const host = outage.hosts[name]
  if (host === undefined || host.unseen || host.startBegunAt !== undefined) return undefined
  const downAt = host.shutdownAt ?? host.offAt ?? outage.stages[host.stage]?.begunAt ?? outage.startedAt
  const bootedAt = getBootTime(state, name)?.at
  if (bootedAt === undefined) return undefined
  // A boot from before mains failed again may have been the plan's.
  return [downAt, outage.relapsedAt ?? downAt].every((at) => elapsedMs(at, bootedAt) > 0) ? bootedAt : undefined
}

/** Reports whether the plan must not start a host that is down. */
export function mustLeaveAlone(editor: OutageEditor, host: HostProgress): boolean {
  const policy = findHostPolicy(editor.state, host.host)
  if (host.unseen || isInMaintenance(editor, host) || findShutdown(editor, host)?.by === 'owner') return true
  return policy !== undefined && isKeptOffOnRequest(editor.state, policy)
}

function isInMaintenance({ state, now }: OutageEditor, { host }: HostProgress): boolean {
  return listActiveHolds(state, 'switch-ups', { host }, now, ['maintenance']).length > 0
}

/** Stops waiting for a host and its guests. The plan takes the host back if it is seen running on battery. */
export function leaveAlone(editor: OutageEditor, host: HostProgress): void {
  const { now } = editor
  editor.setHost(host.host, {
    step: 'off',
    since: now,
    offAt: host.offAt ?? now,
    leftAlone: true,
    attempt: INITIAL_ATTEMPT,
  })
  for (const guest of editor.listHostGuests(host.host)) if (!guest.ha) setGuestStep(editor, guest, 'given-up')
  if (editor.outage.phase === 'returning') reportIfInMaintenance(editor, host)
}

function setGuestStep(editor: OutageEditor, guest: GuestProgress, step: GuestProgress['step']): void {
  editor.setGuest(guestKey(guest), { ...guest, step, attempt: INITIAL_ATTEMPT })
}

/** Tells the owner that a host will not be started because it is in maintenance. */
export function reportIfInMaintenance(editor: OutageEditor, host: HostProgress): void {
  const isStill = isInMaintenance(editor, host)
  // A shutdown in maintenance is the owner's unless it followed the plan's command.
  if (!isStill && (host.shutdownAt === undefined || host.unseen || findShutdown(editor, host)?.by !== 'owner')) return
  const guests = editor.listHostGuests(host.host).map(formatGuestName)
  const guestsText = guests.length === 0 ? '' : ` Before the power failure, it ran ${formatList(guests)}.`
  editor.report(
    'power-node-left-off',
    `${host.host} ${isStill ? 'is in maintenance' : 'was shut down during maintenance'}, so the watchdog will not start it. If it is off, start it when you are ready.${guestsText}`,
    { host: host.host },
  )
}

const PROBE_INTERVAL_MS = 5_000

/** Probes the host between the regular probe rounds, so that detecting a shutdown does not take three rounds. */
export function probeHostNow(edit: OutageEditor, name: string): void {
  const host = edit.outage.hosts[name]
  if (host === undefined) return
  const next = host.lookedAt === undefined ? edit.now : addMs(host.lookedAt, PROBE_INTERVAL_MS)
  if (!edit.draft.hasReached(next) && host.lookedAt?.bootId === edit.now.bootId) return
  edit.draft.addEffect({ kind: 'probe', hosts: [name] })
  edit.setHost(name, { lookedAt: edit.now })
  edit.draft.scheduleWakeIn(PROBE_INTERVAL_MS)
}
