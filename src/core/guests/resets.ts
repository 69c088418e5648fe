import { isTaskForGuest } from '../cluster/tasks.ts'
import type { Task } from '../cluster/types.ts'
import { count } from '../phrase.ts'
import { parseLine } from '../reboots/journal-line.ts'
import type {
  GuestBoot,
  GuestEvent,
  GuestMonitorState,
  ResetSource,
  VmSample,
  WatchdogAction,
  WatchdogDevice,
} from '../state/features/guests.ts'
import { type At, elapsedMs } from '../time.ts'

/**
 * The updated tracking state of a VM. If a new expiry of the VM's watchdog was detected, `witness` names the source
 * that reported it.
 */
export type TrackUpdate = GuestMonitorState & { readonly witness?: ResetSource }

/**
 * How long to wait for the journal or the guest agent to explain a VM restart before it counts as a probable watchdog
 * reset.
 */
export const RESET_EVIDENCE_WAIT_MS = 180_000
/** The maximum delay with which the journal may show an expiry that another source has already reported. */
const JOURNAL_LAG_MS = 3_600_000
const MAX_LINES = 20

export type QemuEvent = { readonly vmid: number; readonly event: string; readonly line: string }

/**
 * Extracts QEMU events from journal lines. `qmeventd -v` logs them as `100: got QMP event: WATCHDOG` (qmeventd.c of
 * qemu-server 9.2.6).
 */
export function qemuEventsIn(lines: readonly string[]): readonly QemuEvent[] {
  return lines.flatMap((line) => {
    const parsed = line.includes('got QMP event') ? parseLine(line) : undefined
    if (parsed?.identifier !== 'qmeventd') return []
    const [, vmid, event] = /^(\d{3,9}): got QMP event: (WATCHDOG|RESET)$/.exec(parsed.message) ?? []
    return event === undefined ? [] : [{ vmid: Number(vmid), event, line }]
  })
}

export function recordQemuEvent(
  { record, signs }: GuestMonitorState,
  { event, line }: QemuEvent,
  now: At,
): TrackUpdate {
  if (event === 'RESET') return { record, signs: { ...signs, loggedResetAt: now } }
  if (record.lines.includes(line)) return { record, signs }
  const noted = { ...record, lines: [...record.lines, line].slice(-MAX_LINES) }
  const unlogged = unloggedExpiryCount({ record, signs }, now)
  if (record.last === undefined || unlogged === 0) return countExpiry({ record: noted, signs }, 'journal', now)
  return { record: { ...noted, last: { ...record.last, unlogged: unlogged - 1 } }, signs }
}

/** Resets the tracking state when the QEMU process changes, because a restore, rollback or migration is not a reset. */
export function resetTrackIfProcessChanged(track: GuestMonitorState, sample: VmSample): GuestMonitorState {
  const { record, signs } = track
  // Also compare the uptime, because the PID may be the same after the node reboots.
  if (record.run.process === sample.process && sample.uptimeS >= (signs.sample?.uptimeS ?? 0)) return track
  return { record: { ...record, run: { process: sample.process } }, signs: {} }
}

export function recordRunState(track: GuestMonitorState, { state }: VmSample, now: At): TrackUpdate {
  const { record, signs } = track
  const paused = state === 'watchdog'
  if (state === 'unresponsive') return track
  if (paused === (record.run.paused === true))
    return hasEvidenceWaitElapsed(track, now) ? markExpiryReportedBy(track, 'status') : track
  const changed = { record: { ...record, run: { ...record.run, paused } }, signs }
  return paused ? recordExpiry(changed, 'status', now) : changed
}

/**
 * Detects a restart from the page fault counter, which freezes while the guest hangs and restarts with the new kernel.
 */
export function recordPageFaults(track: GuestMonitorState, { faults }: VmSample, now: At): GuestMonitorState {
  const before = track.signs.faults
  if (faults === undefined || faults === before?.count) return track
  const next = { record: track.record, signs: { ...track.signs, faults: { count: faults, changedAt: now } } }
  if (before === undefined) return next
  if (faults > before.count) return hasEvidenceWaitElapsed(track, now) ? markExpiryReportedBy(next, 'balloon') : next
  if (isReportPendingFrom(track, 'balloon')) return markExpiryReportedBy(next, 'balloon')
  return { ...next, signs: { ...next.signs, restart: track.signs.restart ?? { from: before.changedAt, at: now } } }
}

/**
 * Records a boot of a guest. The watchdog driver's `bootstatus` flag stays set until the next boot, so the flag
 * indicates a new watchdog reset only if this boot is known to be new.
 */
export function recordGuestBoot({ record, signs }: GuestMonitorState, boot: GuestBoot, now: At): TrackUpdate {
  // The agent may start before the driver is loaded, so wait for the driver before evaluating the boot.
  if (boot.timer === undefined) {
    const restart =
      signs.restart && elapsedMs(signs.restart.at, now) < RESET_EVIDENCE_WAIT_MS ? signs.restart : undefined
    return { record, signs: { ...signs, boot, restart } }
  }
  const known = record.run.bootId
  const isNew = known === undefined ? signs.restart !== undefined : known !== boot.id
  const next = {
    record: { ...record, run: { ...record.run, bootId: boot.id } },
    signs: { ...signs, boot, restart: undefined },
  }
  if (!isNew || !boot.timer.causedBoot) return markExpiryReportedBy(next, 'agent')
  const noticed = recordExpiry(next, 'agent', now)
  return signs.restart === undefined ? noticed : { ...noticed, ...markExpiryReportedBy(noticed, 'balloon') }
}

const RESTARTING_TASK = /^(?:qm(?:reset|reboot|start|stop|shutdown|rollback|restore|resume)|qmigrate|ha\w+)$/

/**
 * Classifies a VM restart that the guest agent did not explain. `device` is the VM's active watchdog, and `tasks` are
 * the Proxmox tasks around the restart.
 */
export function classifyUnexplainedRestart(
  { record, signs }: GuestMonitorState,
  device: WatchdogDevice | undefined,
  tasks: readonly Task[],
  now: At,
): TrackUpdate {
  const { restart, loggedResetAt, sample } = signs
  const next = { record, signs: { ...signs, restart: undefined } }
  if (restart === undefined || sample === undefined || device?.action !== 'reset') return next
  // If qmeventd logged the reset, it would also have logged a watchdog expiry.
  if (loggedResetAt !== undefined && elapsedMs(loggedResetAt, restart.from) < RESET_EVIDENCE_WAIT_MS) return next
  if (tasks.some((task) => isTaskForGuest(task, sample.vmid) && RESTARTING_TASK.test(task.type))) return next
  return recordExpiry(next, 'balloon', now)
}

/**
 * Records that a VM's watchdog expired. If another source has already reported an expiry that this source has not, the
 * two reports are counted as one expiry.
 */
function recordExpiry(track: GuestMonitorState, witness: ResetSource, now: At): TrackUpdate {
  return isReportPendingFrom(track, witness) ? markExpiryReportedBy(track, witness) : countExpiry(track, witness, now)
}

function isReportPendingFrom({ record }: GuestMonitorState, witness: ResetSource): boolean {
  return record.last?.seenBy.includes(witness) === false
}

function hasEvidenceWaitElapsed({ record }: GuestMonitorState, now: At): boolean {
  return record.last !== undefined && elapsedMs(record.last.at, now) >= RESET_EVIDENCE_WAIT_MS
}

function markExpiryReportedBy({ record, signs }: GuestMonitorState, witness: ResetSource): GuestMonitorState {
  const { last } = record
  if (last === undefined || last.seenBy.includes(witness)) return { record, signs }
  return { record: { ...record, last: { ...last, seenBy: [...last.seenBy, witness] } }, signs }
}

function unloggedExpiryCount({ record: { last } }: GuestMonitorState, now: At): number {
  return last !== undefined && elapsedMs(last.at, now) < JOURNAL_LAG_MS ? last.unlogged : 0
}

function countExpiry(track: GuestMonitorState, witness: ResetSource, now: At): TrackUpdate {
  const { record, signs } = track
  const cause = witness === 'balloon' ? 'probable' : 'watchdog'
  const last = { at: now, seenBy: [witness], unlogged: witness === 'journal' ? 0 : unloggedExpiryCount(track, now) + 1 }
  return {
    record: { ...record, last, counts: { ...record.counts, [cause]: record.counts[cause] + 1 } },
    signs,
    witness,
  }
}

const ACTION_DESCRIPTIONS: Readonly<Record<WatchdogAction, string>> = {
  reset: 'was reset by its watchdog',
  poweroff: 'was powered off by its watchdog',
  pause: 'was paused by its watchdog',
  shutdown: 'was asked to shut down by its watchdog',
  debug: 'stopped feeding its watchdog, which is set to take no action',
  none: 'stopped feeding its watchdog, which is set to take no action',
}

const EVIDENCE_DESCRIPTIONS: Readonly<Record<ResetSource, string>> = {
  journal: 'qmeventd logged the expiry',
  agent: 'its kernel reports that the watchdog caused this boot',
  status: 'QEMU reports the status "watchdog"',
  balloon: 'it restarted without a Proxmox task, but this could also be a normal reboot from inside the VM',
}

/** Builds the event for a watchdog expiry. `name` has the form `web1 (100) on pve1`. */
export function expiryEvent(
  name: string,
  action: WatchdogAction,
  witness: ResetSource,
  track: GuestMonitorState,
): GuestEvent {
  const { watchdog, probable } = track.record.counts
  const total = `Its watchdog has expired ${count(watchdog + probable, 'time')} so far`
  const rest = `${EVIDENCE_DESCRIPTIONS[witness]}. ${total}${probable === 0 ? '' : ` (${probable} probable)`}.`
  if (witness === 'balloon') {
    return { code: 'guest-reset-probable', sentence: `${name} was probably reset by its watchdog: ${rest}` }
  }
  const outcome = ACTION_DESCRIPTIONS[witness === 'status' ? 'pause' : action]
  return { code: 'guest-watchdog-expired', sentence: `${name} ${outcome}: ${rest}` }
}
