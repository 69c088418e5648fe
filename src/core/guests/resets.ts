import { isTaskForGuest } from '../cluster/tasks.ts'
import type { Task } from '../cluster/types.ts'
import { formatCount } from '../format.ts'
import { parseJournalLine } from '../reboots/journal-line.ts'
import type {
  GuestBoot,
  GuestEvent,
  GuestMonitorState,
  ResetSource,
  VmSample,
  WatchdogAction,
  WatchdogDevice,
} from '../state/features/guests.ts'
import { elapsedMs, HOUR_MS, type Instant } from '../time.ts'

/**
 * The updated monitoring state of a VM. `resetSource` is set if the VM's watchdog has just been found to have expired.
 * It names the source of that information, such as the guest agent.
 */
export type GuestMonitorUpdate = GuestMonitorState & { readonly resetSource?: ResetSource }

/**
 * How long to wait for the journal or the guest agent to explain a VM restart. After this time, the restart may be
 * classified as a probable watchdog reset.
 */
export const RESET_EVIDENCE_WAIT_MS = 180_000
/**
 * The maximum expected delay of the journal. A watchdog expiry may appear in the journal this long after another
 * source, such as the guest agent, reported it.
 */
const JOURNAL_LAG_MS = HOUR_MS
const MAX_STORED_JOURNAL_LINES = 20

export type QemuEvent = { readonly vmid: number; readonly event: string; readonly line: string }

/**
 * Extracts QEMU events from journal lines. `qmeventd -v` logs them as `100: got QMP event: WATCHDOG` (qmeventd.c of
 * qemu-server 9.2.6).
 */
export function parseQemuEvents(lines: readonly string[]): readonly QemuEvent[] {
  return lines.flatMap((line) => {
    const parsed = line.includes('got QMP event') ? parseJournalLine(line) : undefined
    if (parsed?.identifier !== 'qmeventd') return []
    const [, vmid, event] = /^(\d{3,9}): got QMP event: (WATCHDOG|RESET)$/.exec(parsed.message) ?? []
    return event === undefined ? [] : [{ vmid: Number(vmid), event, line }]
  })
}

export function recordQemuEvent(
  { record, observations }: GuestMonitorState,
  { event, line }: QemuEvent,
  now: Instant,
): GuestMonitorUpdate {
  if (event === 'RESET') return { record, observations: { ...observations, loggedResetAt: now } }
  if (record.lines.includes(line)) return { record, observations }
  const updatedRecord = { ...record, lines: [...record.lines, line].slice(-MAX_STORED_JOURNAL_LINES) }
  const unlogged = unloggedExpiryCount({ record, observations }, now)
  if (record.last === undefined || unlogged === 0)
    return recordNewExpiry({ record: updatedRecord, observations }, 'journal', now)
  return { record: { ...updatedRecord, last: { ...record.last, unlogged: unlogged - 1 } }, observations }
}

/**
 * Clears the observations of a VM when its QEMU process changes, so that a restore, rollback or migration is not
 * mistaken for a watchdog reset.
 */
export function clearObservationsIfProcessChanged(monitor: GuestMonitorState, sample: VmSample): GuestMonitorState {
  const { record, observations } = monitor
  // Also compare the uptime, because the PID may be the same after the node reboots.
  if (record.run.process === sample.process && sample.uptimeS >= (observations.sample?.uptimeS ?? 0)) return monitor
  return { record: { ...record, run: { process: sample.process } }, observations: {} }
}

export function recordRunState(monitor: GuestMonitorState, { state }: VmSample, now: Instant): GuestMonitorUpdate {
  const { record, observations } = monitor
  const paused = state === 'watchdog'
  if (state === 'unresponsive') return monitor
  if (paused === (record.run.paused === true))
    return hasEvidenceWaitElapsed(monitor, now) ? markExpiryReported(monitor, 'status') : monitor
  const changed = { record: { ...record, run: { ...record.run, paused } }, observations }
  return paused ? recordExpiry(changed, 'status', now) : changed
}

/**
 * Records a VM's page fault counter and uses it to detect restarts. The counter stops increasing while the guest hangs,
 * and drops when a new kernel boots.
 */
export function recordPageFaults(monitor: GuestMonitorState, { faults }: VmSample, now: Instant): GuestMonitorState {
  const previous = monitor.observations.faults
  if (faults === undefined || faults === previous?.count) return monitor
  const next = {
    record: monitor.record,
    observations: { ...monitor.observations, faults: { count: faults, changedAt: now } },
  }
  if (previous === undefined) return next
  if (faults > previous.count) return hasEvidenceWaitElapsed(monitor, now) ? markExpiryReported(next, 'balloon') : next
  if (isAwaitingSourceReport(monitor, 'balloon')) return markExpiryReported(next, 'balloon')
  return {
    ...next,
    observations: {
      ...next.observations,
      rebootedAt: now,
      restart: monitor.observations.restart ?? { from: previous.changedAt, at: now },
    },
  }
}

/**
 * Records the boot information that the guest agent reports. After a watchdog reset, the driver's `bootstatus` flag
 * stays set until the next boot. To avoid duplicates, a reset is counted only if the guest has rebooted since the last
 * check.
 */
export function recordGuestBoot(
  { record, observations }: GuestMonitorState,
  boot: GuestBoot,
  now: Instant,
): GuestMonitorUpdate {
  // The guest agent may start before the watchdog driver is loaded. Wait for the driver, because it reports whether the
  // watchdog caused this boot.
  if (boot.timer === undefined) {
    const restart =
      observations.restart && elapsedMs(observations.restart.at, now) < RESET_EVIDENCE_WAIT_MS
        ? observations.restart
        : undefined
    return { record, observations: { ...observations, boot, restart } }
  }
  const previousBootId = record.run.bootId
  const isNew = previousBootId === undefined ? observations.restart !== undefined : previousBootId !== boot.id
  const next = {
    record: { ...record, run: { ...record.run, bootId: boot.id } },
    observations: { ...observations, boot, restart: undefined },
  }
  if (!isNew || !boot.timer.causedBoot) return markExpiryReported(next, 'agent')
  const update = recordExpiry(next, 'agent', now)
  return observations.restart === undefined ? update : { ...update, ...markExpiryReported(update, 'balloon') }
}

const RESTART_TASK_PATTERN = /^(?:qm(?:reset|reboot|start|stop|shutdown|rollback|restore|resume)|qmigrate|ha\w+)$/

/**
 * Decides whether the watchdog caused a VM restart when the guest agent has not reported a cause. `device` is the VM's
 * active watchdog device. `tasks` are the Proxmox tasks from around the time of the restart.
 */
export function classifyUnexplainedRestart(
  { record, observations }: GuestMonitorState,
  device: WatchdogDevice | undefined,
  tasks: readonly Task[],
  now: Instant,
): GuestMonitorUpdate {
  const { restart, loggedResetAt, sample } = observations
  const next = { record, observations: { ...observations, restart: undefined } }
  if (restart === undefined || sample === undefined || device?.action !== 'reset') return next
  // If qmeventd logged this reset, it also logged any watchdog expiry that caused it. That expiry is counted when the
  // journal is read, so do not count it here.
  if (loggedResetAt !== undefined && elapsedMs(loggedResetAt, restart.from) < RESET_EVIDENCE_WAIT_MS) return next
  if (tasks.some((task) => isTaskForGuest(task, sample.vmid) && RESTART_TASK_PATTERN.test(task.type))) return next
  return recordExpiry(next, 'balloon', now)
}

/**
 * Records that a VM's watchdog expired. Several sources, such as the journal and the guest agent, can report the same
 * expiry, but it is counted only once.
 */
function recordExpiry(monitor: GuestMonitorState, source: ResetSource, now: Instant): GuestMonitorUpdate {
  return isAwaitingSourceReport(monitor, source)
    ? markExpiryReported(monitor, source)
    : recordNewExpiry(monitor, source, now)
}

function isAwaitingSourceReport({ record }: GuestMonitorState, source: ResetSource): boolean {
  return record.last?.seenBy.includes(source) === false
}

function hasEvidenceWaitElapsed({ record }: GuestMonitorState, now: Instant): boolean {
  return record.last !== undefined && elapsedMs(record.last.at, now) >= RESET_EVIDENCE_WAIT_MS
}

function markExpiryReported({ record, observations }: GuestMonitorState, source: ResetSource): GuestMonitorState {
  const { last } = record
  if (last === undefined || last.seenBy.includes(source)) return { record, observations }
  return { record: { ...record, last: { ...last, seenBy: [...last.seenBy, source] } }, observations }
}

function unloggedExpiryCount({ record: { last } }: GuestMonitorState, now: Instant): number {
  return last !== undefined && elapsedMs(last.at, now) < JOURNAL_LAG_MS ? last.unlogged : 0
}

function recordNewExpiry(monitor: GuestMonitorState, source: ResetSource, now: Instant): GuestMonitorUpdate {
  const { record, observations } = monitor
  const cause = source === 'balloon' ? 'probable' : 'watchdog'
  const last = { at: now, seenBy: [source], unlogged: source === 'journal' ? 0 : unloggedExpiryCount(monitor, now) + 1 }
  return {
    record: { ...record, last, counts: { ...record.counts, [cause]: record.counts[cause] + 1 } },
    observations,
    resetSource: source,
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
  journal: 'qmeventd logged the watchdog timeout',
  agent: 'the guest kernel reports that the last reboot was caused by the watchdog',
  status: 'QEMU reports the status "watchdog"',
  balloon: 'it restarted without a Proxmox task, but this could also be a normal reboot from inside the VM',
}

/** Builds the event for a watchdog expiry. `name` has the form `web1 (100) on pve1`. */
export function buildExpiryEvent(
  name: string,
  action: WatchdogAction,
  source: ResetSource,
  monitor: GuestMonitorState,
): GuestEvent {
  const { watchdog, probable } = monitor.record.counts
  const total = `Its watchdog has expired ${formatCount(watchdog + probable, 'time')} so far`
  const details = `${EVIDENCE_DESCRIPTIONS[source]}. ${total}${probable === 0 ? '' : ` (${probable} probable)`}.`
  if (source === 'balloon') {
    return { code: 'guest-reset-probable', sentence: `${name} was probably reset by its watchdog: ${details}` }
  }
  const outcome = ACTION_DESCRIPTIONS[source === 'status' ? 'pause' : action]
  return { code: 'guest-watchdog-expired', sentence: `${name} ${outcome}: ${details}` }
}
