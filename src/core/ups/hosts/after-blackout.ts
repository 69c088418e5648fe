import { findUpsUnitPolicy, hasFreshStatus } from '../../queries/supply.ts'
import type { HostProgress, StoredUpsState } from '../../state/features/ups.ts'
import { getRoundState } from '../../state/initial.ts'
import { addMs, elapsedMs, type Instant } from '../../time.ts'
import { mayShutDown } from '../battery/runtime.ts'
import type { OutageEditor } from '../outage-editor.ts'
import { getBootTime } from './verify-off.ts'

/** Machines that regain power at the same moment report boot times that differ by at most this much. */
const BOOT_TIME_TOLERANCE_MS = 5 * 60_000

/**
 * Whether an earlier decision to shut a host down still applies, given that the host may have lost power since.
 * `booted` means that the host has rebooted and is not on battery. `unsure` means that its uptime or UPS status is not
 * known yet.
 */
export type ShutdownValidity = 'applies' | 'booted' | 'unsure'

/**
 * Checks whether a shutdown still applies. `decidedAt` is the time of the decision, usually the start of the host's
 * stage.
 */
export function checkShutdownValidity(editor: OutageEditor, host: HostProgress, decidedAt: Instant): ShutdownValidity {
  const { state, policy, outage, now } = editor
  if (mayShutDown(state, policy, outage, host.hostPlan, now))
    return isBatteryStatusOutdated(editor, host) ? 'unsure' : 'applies'
  const boot = getBootTime(state, host.host)
  // If the host's uptime is unknown, a reboot can be ruled out only if the watchdog has been running since it decided
  // on the shutdown.
  if (boot === undefined) return isAfter(getRoundState(state).startedAt, decidedAt) ? 'unsure' : 'applies'
  if (isAfter(boot.at, decidedAt)) return 'booted'
  // A host that lost power cannot respond before mains is back, so an uptime that was read before then does not rule
  // out a reboot.
  return upsStatesOfHost(editor, host).every(({ since }) => elapsedMs(since, boot.readAt) >= 0) ? 'applies' : 'unsure'
}

/**
 * Reports whether the watchdog has waited long enough for the host to report its uptime. The timeout counts from the
 * return of mains or the start of this process, whichever is later.
 */
export function hasWaitedForUptime(editor: OutageEditor, host: HostProgress): boolean {
  const sourceChangeTimes = upsStatesOfHost(editor, host).flatMap(({ since }) =>
    since.bootId === editor.now.bootId ? [since] : [],
  )
  return [getRoundState(editor.state).startedAt, ...sourceChangeTimes].every((at) =>
    editor.draft.hasReached(addMs(at, editor.policy.nodeDeadlineMs)),
  )
}

/**
 * Reports whether the host may be booting after a blackout: no UPS currently reports that it is on battery, and the
 * host has stopped responding since its uptime was read. Resending the shutdown command could then shut the host down
 * just as it comes back up.
 */
export function mayBeBooting(editor: OutageEditor, host: HostProgress): boolean {
  const readAt = getBootTime(editor.state, host.host)?.readAt
  const lostAt = editor.state.hosts[host.host]?.outage?.startedAt
  if (readAt === undefined || isBatteryReported(editor, host)) return false
  return editor.state.liveHosts[host.host]?.verdict === 'down' || (lostAt !== undefined && isAfter(lostAt, readAt))
}

/** Reports whether a UPS of the host is currently reporting that it is on battery or in forced shutdown. */
export function isBatteryReported(editor: OutageEditor, host: HostProgress): boolean {
  return upsStatesOfHost(editor, host).some((row) => {
    const unit = findUpsUnitPolicy(editor.policy, row.unit)
    const isDraining = row.supply === 'battery' || row.fsd === 'ordered'
    return isDraining && unit !== undefined && hasFreshStatus(editor.state, unit, editor.now)
  })
}

/**
 * Returns the last time that one of the host's UPSes reported being on battery. Returns undefined if a UPS is still
 * reporting that, or if no UPS was on battery according to its last known status.
 */
export function lastBatteryReportAt(editor: OutageEditor, host: HostProgress): Instant | undefined {
  if (isBatteryReported(editor, host)) return undefined
  return upsStatesOfHost(editor, host)
    .filter(({ supply, fsd }) => supply === 'battery' || fsd === 'ordered')
    .map(({ unit, lastReplyAt }) => editor.state.liveUps[unit]?.heard?.at ?? lastReplyAt)
    .toSorted((a, b) => elapsedMs(a, editor.now) - elapsedMs(b, editor.now))[0]
}

/**
 * Reports whether the host has booted since its UPS last reported being on battery. The watchdog keeps the last status
 * of an unresponsive UPS, and that status may be outdated after a blackout, because upsd often starts later than the
 * nodes.
 */
export function isBatteryStatusOutdated(editor: OutageEditor, host: HostProgress): boolean {
  const boot = getBootTime(editor.state, host.host)
  const reportedAt = lastBatteryReportAt(editor, host)
  return boot !== undefined && reportedAt !== undefined && isAfter(boot.at, reportedAt)
}

/**
 * Reports whether `at`, a time in the current boot, is later than `storedAt`. Wall-clock times alone are not reliable,
 * because a machine without a clock battery boots with a date in the past. If `storedAt` is from an earlier boot, any
 * time around or after the start of the current boot is therefore treated as later.
 */
function isAfter(at: Instant, storedAt: Instant): boolean {
  return elapsedMs(storedAt, at) > 0 || (storedAt.bootId !== at.bootId && at.monoMs > -BOOT_TIME_TOLERANCE_MS)
}

function upsStatesOfHost({ state }: OutageEditor, { hostPlan }: HostProgress): readonly StoredUpsState[] {
  return hostPlan.units.flatMap((unit) => state.upsUnits[unit] ?? [])
}
