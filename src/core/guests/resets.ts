import { isAbout } from '../cluster/tasks.ts'
import type { Task } from '../cluster/types.ts'
import { count } from '../phrase.ts'
import { parseLine } from '../reboots/journal-line.ts'
import type {
  GuestBoot,
  GuestEvent,
  GuestTrack,
  ResetSource,
  VmSample,
  WatchdogAction,
  WatchdogDevice,
} from '../state/features/guests.ts'
import { type At, elapsedMs } from '../time.ts'

/**
 * The updated tracking state of a VM. `witness` names the source if it revealed a watchdog expiry that was not yet
 * counted.
 */
export type TrackUpdate = GuestTrack & { readonly witness?: ResetSource }

/**
 * How long to wait for the journal or the guest agent to explain a VM restart before it counts as a probable watchdog
 * reset.
 */
export const SETTLE_MS = 180_000
/** The maximum delay with which the journal may show an expiry that another source has already reported. */
const JOURNAL_LAG_MS = 3_600_000
const MAX_LINES = 20

export type QemuEvent = { readonly vmid: number; readonly event: string; readonly line: string }

/** `qmeventd -v` logs `100: got QMP event: WATCHDOG` (qmeventd.c of qemu-server 9.2.6). */
export function qemuEventsIn(lines: readonly string[]): readonly QemuEvent[] {
  return lines.flatMap((line) => {
    const parsed = line.includes('got QMP event') ? parseLine(line) : undefined
    if (parsed?.identifier !== 'qmeventd') return []
    const [, vmid, event] = /^(\d{3,9}): got QMP event: (WATCHDOG|RESET)$/.exec(parsed.message) ?? []
    return event === undefined ? [] : [{ vmid: Number(vmid), event, line }]
  })
}

export function recordQemuEvent({ record, signs }: GuestTrack, { event, line }: QemuEvent, now: At): TrackUpdate {
  if (event === 'RESET') return { record, signs: { ...signs, loggedResetAt: now } }
  if (record.lines.includes(line)) return { record, signs }
  const noted = { ...record, lines: [...record.lines, line].slice(-MAX_LINES) }
  const unlogged = unloggedOf({ record, signs }, now)
  if (record.last === undefined || unlogged === 0) return countExpiry({ record: noted, signs }, 'journal', now)
  return { record: { ...noted, last: { ...record.last, unlogged: unlogged - 1 } }, signs }
}

/** Resets the tracking state when the QEMU process changes, because a restore, rollback or migration is not a reset. */
export function followProcess(track: GuestTrack, sample: VmSample): GuestTrack {
  const { record, signs } = track
  // Also compare the uptime, because the PID may be the same after the node reboots.
  if (record.run.process === sample.process && sample.uptimeS >= (signs.sample?.uptimeS ?? 0)) return track
  return { record: { ...record, run: { process: sample.process } }, signs: {} }
}

export function recordRunState(track: GuestTrack, { state }: VmSample, now: At): TrackUpdate {
  const { record, signs } = track
  const paused = state === 'watchdog'
  if (state === 'unresponsive') return track
  if (paused === (record.run.paused === true)) return isSettled(track, now) ? markSeenBy(track, 'status') : track
  const changed = { record: { ...record, run: { ...record.run, paused } }, signs }
  return paused ? recordExpiry(changed, 'status', now) : changed
}

/**
 * Detects a restart from the page fault counter, which freezes while the guest hangs and restarts with the new kernel.
 */
export function recordPageFaults(track: GuestTrack, { faults }: VmSample, now: At): GuestTrack {
  const before = track.signs.faults
  if (faults === undefined || faults === before?.count) return track
  const next = { record: track.record, signs: { ...track.signs, faults: { count: faults, changedAt: now } } }
  if (before === undefined) return next
  if (faults > before.count) return isSettled(track, now) ? markSeenBy(next, 'balloon') : next
  if (isAwaited(track, 'balloon')) return markSeenBy(next, 'balloon')
  return { ...next, signs: { ...next.signs, restart: track.signs.restart ?? { from: before.changedAt, at: now } } }
}

/**
 * Records a guest boot. `bootstatus` stays set for the whole boot, so it counts only if the boot is known to be new.
 */
export function recordGuestBoot({ record, signs }: GuestTrack, boot: GuestBoot, now: At): TrackUpdate {
  // The agent may start before the driver is loaded, so wait for the driver before evaluating the boot.
  if (boot.timer === undefined) {
    const restart = signs.restart && elapsedMs(signs.restart.at, now) < SETTLE_MS ? signs.restart : undefined
    return { record, signs: { ...signs, boot, restart } }
  }
  const known = record.run.bootId
  const isNew = known === undefined ? signs.restart !== undefined : known !== boot.id
  const next = {
    record: { ...record, run: { ...record.run, bootId: boot.id } },
    signs: { ...signs, boot, restart: undefined },
  }
  if (!isNew || !boot.timer.causedBoot) return markSeenBy(next, 'agent')
  const noticed = recordExpiry(next, 'agent', now)
  return signs.restart === undefined ? noticed : { ...noticed, ...markSeenBy(noticed, 'balloon') }
}

const RESTARTING_TASK = /^(?:qm(?:reset|reboot|start|stop|shutdown|rollback|restore|resume)|qmigrate|ha\w+)$/

/**
 * Classifies a VM restart that the guest agent did not explain. `device` is the VM's active watchdog, and `tasks` are
 * the Proxmox tasks around the restart.
 */
export function judgeRestart(
  { record, signs }: GuestTrack,
  device: WatchdogDevice | undefined,
  tasks: readonly Task[],
  now: At,
): TrackUpdate {
  const { restart, loggedResetAt, sample } = signs
  const next = { record, signs: { ...signs, restart: undefined } }
  if (restart === undefined || sample === undefined || device?.action !== 'reset') return next
  // If qmeventd logged the reset, it would also have logged a watchdog expiry.
  if (loggedResetAt !== undefined && elapsedMs(loggedResetAt, restart.from) < SETTLE_MS) return next
  if (tasks.some((task) => isAbout(task, sample.vmid) && RESTARTING_TASK.test(task.type))) return next
  return recordExpiry(next, 'balloon', now)
}

/**
 * Records a watchdog expiry. If another source already reported one that this source has not, both are treated as the
 * same expiry.
 */
function recordExpiry(track: GuestTrack, witness: ResetSource, now: At): TrackUpdate {
  return isAwaited(track, witness) ? markSeenBy(track, witness) : countExpiry(track, witness, now)
}

function isAwaited({ record }: GuestTrack, witness: ResetSource): boolean {
  return record.last?.seenBy.includes(witness) === false
}

function isSettled({ record }: GuestTrack, now: At): boolean {
  return record.last !== undefined && elapsedMs(record.last.at, now) >= SETTLE_MS
}

function markSeenBy({ record, signs }: GuestTrack, witness: ResetSource): GuestTrack {
  const { last } = record
  if (last === undefined || last.seenBy.includes(witness)) return { record, signs }
  return { record: { ...record, last: { ...last, seenBy: [...last.seenBy, witness] } }, signs }
}

function unloggedOf({ record: { last } }: GuestTrack, now: At): number {
  return last !== undefined && elapsedMs(last.at, now) < JOURNAL_LAG_MS ? last.unlogged : 0
}

function countExpiry(track: GuestTrack, witness: ResetSource, now: At): TrackUpdate {
  const { record, signs } = track
  const cause = witness === 'balloon' ? 'probable' : 'watchdog'
  const last = { at: now, seenBy: [witness], unlogged: witness === 'journal' ? 0 : unloggedOf(track, now) + 1 }
  return {
    record: { ...record, last, counts: { ...record.counts, [cause]: record.counts[cause] + 1 } },
    signs,
    witness,
  }
}

const OUTCOMES: Readonly<Record<WatchdogAction, string>> = {
  reset: 'was reset by its watchdog',
  poweroff: 'was powered off by its watchdog',
  pause: 'was paused by its watchdog',
  shutdown: 'was asked to shut down by its watchdog',
  debug: 'stopped feeding its watchdog, which is set to take no action',
  none: 'stopped feeding its watchdog, which is set to take no action',
}

const EVIDENCE: Readonly<Record<ResetSource, string>> = {
  journal: 'qmeventd logged the expiry',
  agent: 'its kernel reports that the watchdog caused this boot',
  status: 'QEMU reports the status "watchdog"',
  balloon: 'it restarted without a Proxmox task, but this could also be a normal reboot from inside the VM',
}

/** Builds the event for a watchdog expiry. `name` has the form `web1 (qemu/100) on pve1`. */
export function expiryEvent(name: string, action: WatchdogAction, witness: ResetSource, track: GuestTrack): GuestEvent {
  const { watchdog, probable } = track.record.counts
  const total = `Its watchdog has expired ${count(watchdog + probable, 'time')} so far`
  const rest = `${EVIDENCE[witness]}. ${total}${probable === 0 ? '' : ` (${probable} probable)`}.`
  if (witness === 'balloon') {
    return { code: 'guest-reset-probable', sentence: `${name} was probably reset by its watchdog: ${rest}` }
  }
  const outcome = OUTCOMES[witness === 'status' ? 'pause' : action]
  return { code: 'guest-watchdog-expired', sentence: `${name} ${outcome}: ${rest}` }
}
