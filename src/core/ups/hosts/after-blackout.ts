import { getBootTime } from '../../power/presence/presence.ts'
import { findUpsUnitPolicy, hasFreshStatus } from '../../queries/supply.ts'
import type { HostProgress, StoredUpsState } from '../../state/features/ups.ts'
import { getRoundState } from '../../state/initial.ts'
import { addMs, elapsedMs, type Instant } from '../../time.ts'
import { mayShutDown } from '../battery/runtime.ts'
import type { OutageEditor } from '../outage-editor.ts'

/** Machines that regain power at the same moment report boot times that differ by at most this much. */
const BOOT_TIME_TOLERANCE_MS = 5 * 60_000

/**
 * Whether the decision to shut down a host is still valid. The host may have lost power and rebooted since then.
 * - `applies`: The host should still be shut down.
 * - `booted`: The host has rebooted and is not on battery.
 * - `unsure`: The host's uptime or UPS status is not known yet.
 */
export type ShutdownDecisionStatus = 'applies' | 'booted' | 'unsure'

/**
 * Checks whether a shutdown still applies. `decidedAt` is the time of the decision, usually the start of the host's
 * stage.
 */
export function recheckShutdownDecision(
  editor: OutageEditor,
  host: HostProgress,
  decidedAt: Instant,
): ShutdownDecisionStatus {
  const { state, policy, outage, now } = editor
  if (mayShutDown(state, policy, outage, host.hostPlan, now))
    return isBatteryStatusOutdated(editor, host) ? 'unsure' : 'applies'
  const boot = getBootTime(state, host.host)
  // The host's uptime is unknown. If the watchdog has restarted since the shutdown decision, the host may have rebooted
  // too.
  if (boot === undefined) return isAfter(getRoundState(state).startedAt, decidedAt) ? 'unsure' : 'applies'
  if (isAfter(boot.at, decidedAt)) return 'booted'
  // The last uptime reading shows no reboot, but the host may have lost power after that reading. Trust the reading
  // only if it was taken after mains power returned.
  return upsStatesOfHost(editor, host).every(({ since }) => elapsedMs(since, boot.readAt) >= 0) ? 'applies' : 'unsure'
}

/**
 * Reports whether the watchdog has waited long enough for the host to report its uptime. The timeout counts from the
 * return of mains or the start of this process, whichever is later.
 */
export function hasUptimeWaitExpired(editor: OutageEditor, host: HostProgress): boolean {
  const sourceChangeTimes = upsStatesOfHost(editor, host).flatMap(({ since }) =>
    since.bootId === editor.now.bootId ? [since] : [],
  )
  return [getRoundState(editor.state).startedAt, ...sourceChangeTimes].every((at) =>
    editor.draft.hasReached(addMs(at, editor.policy.nodeDeadlineMs)),
  )
}

/**
 * Reports whether the host may be booting after a blackout, in which case the shutdown command must not be resent. This
 * is assumed if both of these hold:
 * - None of the host's UPSes currently reports a power failure.
 * - The host has stopped responding since its uptime was last read.
 */
export function mayBeBooting(editor: OutageEditor, host: HostProgress): boolean {
  const readAt = getBootTime(editor.state, host.host)?.readAt
  const lostAt = editor.state.hosts[host.host]?.outage?.startedAt
  if (readAt === undefined || isUpsReportingOutage(editor, host)) return false
  return editor.state.liveHosts[host.host]?.verdict === 'down' || (lostAt !== undefined && isAfter(lostAt, readAt))
}

/** Reports whether a UPS of the host is currently reporting that it is on battery or in forced shutdown. */
export function isUpsReportingOutage(editor: OutageEditor, host: HostProgress): boolean {
  return upsStatesOfHost(editor, host).some((row) => {
    const unit = findUpsUnitPolicy(editor.policy, row.unit)
    const isDraining = row.supply === 'battery' || row.fsd === 'ordered'
    return isDraining && unit !== undefined && hasFreshStatus(editor.state, unit, editor.now)
  })
}

/**
 * Returns when one of the host's UPSes last reported a power failure (on battery or forced shutdown) before it stopped
 * responding. Returns undefined if no UPS was last seen in that state, or if a UPS is still reporting a power failure.
 */
export function lastBatteryReportAt(editor: OutageEditor, host: HostProgress): Instant | undefined {
  if (isUpsReportingOutage(editor, host)) return undefined
  return upsStatesOfHost(editor, host)
    .filter(({ supply, fsd }) => supply === 'battery' || fsd === 'ordered')
    .map(({ unit, lastReplyAt }) => editor.state.liveUps[unit]?.heard?.at ?? lastReplyAt)
    .toSorted((a, b) => elapsedMs(a, editor.now) - elapsedMs(b, editor.now))[0]
}

/**
 * Reports whether the host has booted since its UPS last reported being on battery. After a blackout, upsd often starts
 * later than the nodes. Until upsd responds, the watchdog still has the outdated on-battery status.
 */
export function isBatteryStatusOutdated(editor: OutageEditor, host: HostProgress): boolean {
  const boot = getBootTime(editor.state, host.host)
  const reportedAt = lastBatteryReportAt(editor, host)
  return boot !== undefined && reportedAt !== undefined && isAfter(boot.at, reportedAt)
}

/**
 * Reports whether `at` is later than `storedAt`. `at` must be a time in the current boot.
 *
 * The wall clock is unreliable across boots, because a machine without a clock battery boots with a date in the past.
 * If `storedAt` is from an earlier boot, the monotonic clock is therefore checked too. In that case, `at` is treated as
 * later unless it precedes the current boot by at least `BOOT_TIME_TOLERANCE_MS`.
 */
function isAfter(at: Instant, storedAt: Instant): boolean {
  return elapsedMs(storedAt, at) > 0 || (storedAt.bootId !== at.bootId && at.monoMs > -BOOT_TIME_TOLERANCE_MS)
}

function upsStatesOfHost({ state }: OutageEditor, { hostPlan }: HostProgress): readonly StoredUpsState[] {
  return hostPlan.units.flatMap((unit) => state.upsUnits[unit] ?? [])
}
