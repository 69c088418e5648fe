import { hasFreshStatus, upsPolicyOf } from '../../queries/supply.ts'
import type { HostProgress, StoredUpsState } from '../../state/features/ups.ts'
import { roundOf } from '../../state/initial.ts'
import { type At, elapsedMs, later } from '../../time.ts'
import { mayShutDown } from '../battery/runtime.ts'
import type { OutageEditor } from '../outage-edit.ts'
import { bootTimeOf } from './signs-of-life.ts'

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
export function shutdownValidityOf(edit: OutageEditor, host: HostProgress, decidedAt: At): ShutdownValidity {
  const { state, policy, outage, now } = edit
  if (mayShutDown(state, policy, outage, host.hostPlan, now))
    return isBatteryStatusOutdated(edit, host) ? 'unsure' : 'applies'
  const boot = bootTimeOf(state, host.host)
  // If the host's uptime is unknown, a reboot can be ruled out only if the watchdog has been running since it decided
  // on the shutdown.
  if (boot === undefined) return isAfter(roundOf(state).startedAt, decidedAt) ? 'unsure' : 'applies'
  if (isAfter(boot.at, decidedAt)) return 'booted'
  // A host that lost power cannot respond before mains is back, so an uptime that was read before then does not rule
  // out a reboot.
  return upsStatesOfHost(edit, host).every(({ since }) => elapsedMs(since, boot.readAt) >= 0) ? 'applies' : 'unsure'
}

/**
 * Reports whether the watchdog has waited long enough for the host to report its uptime. The timeout counts from the
 * return of mains or the start of this process, whichever is later.
 */
export function hasWaitedForUptime(edit: OutageEditor, host: HostProgress): boolean {
  const changes = upsStatesOfHost(edit, host).flatMap(({ since }) => (since.bootId === edit.now.bootId ? [since] : []))
  return [roundOf(edit.state).startedAt, ...changes].every((at) =>
    edit.draft.hasReached(later(at, edit.policy.nodeDeadlineMs)),
  )
}

/**
 * Reports whether the UPS is not responding and the host has stopped responding since its uptime was read. A repeated
 * shutdown command could then reach the host just as it comes up.
 */
export function mayBeBooting(edit: OutageEditor, host: HostProgress): boolean {
  const readAt = bootTimeOf(edit.state, host.host)?.readAt
  const lostAt = edit.state.hosts[host.host]?.outage?.startedAt
  if (readAt === undefined || isBatteryReported(edit, host)) return false
  return edit.state.hostsNow[host.host]?.verdict === 'down' || (lostAt !== undefined && isAfter(lostAt, readAt))
}

/** Reports whether a UPS of the host is currently reporting that it is on battery or in forced shutdown. */
export function isBatteryReported(edit: OutageEditor, host: HostProgress): boolean {
  return upsStatesOfHost(edit, host).some((row) => {
    const unit = upsPolicyOf(edit.policy, row.unit)
    const isDraining = row.supply === 'battery' || row.fsd === 'ordered'
    return isDraining && unit !== undefined && hasFreshStatus(edit.state, unit, edit.now)
  })
}

/** Returns when a UPS of the host last reported being on battery, or undefined if one still does or none has. */
export function lastBatteryReportAt(edit: OutageEditor, host: HostProgress): At | undefined {
  if (isBatteryReported(edit, host)) return undefined
  return upsStatesOfHost(edit, host)
    .filter(({ supply, fsd }) => supply === 'battery' || fsd === 'ordered')
    .map(({ unit, lastReplyAt }) => edit.state.upsNow[unit]?.heard?.at ?? lastReplyAt)
    .toSorted((one, other) => elapsedMs(one, edit.now) - elapsedMs(other, edit.now))[0]
}

/**
 * Reports whether the host has booted since its UPS last reported being on battery. An unresponsive UPS keeps its last
 * status, but upsd often starts later than the nodes after a blackout, so that status may be outdated.
 */
export function isBatteryStatusOutdated(edit: OutageEditor, host: HostProgress): boolean {
  const boot = bootTimeOf(edit.state, host.host)
  const heardAt = lastBatteryReportAt(edit, host)
  return boot !== undefined && heardAt !== undefined && isAfter(boot.at, heardAt)
}

/**
 * Reports whether `at`, a time in the current boot, is later than `stored`. A machine without a clock battery boots
 * with a date in the past, so any time around or after this boot counts as later than all times from earlier boots.
 */
function isAfter(at: At, stored: At): boolean {
  return elapsedMs(stored, at) > 0 || (stored.bootId !== at.bootId && at.monoMs > -BOOT_TIME_TOLERANCE_MS)
}

function upsStatesOfHost({ state }: OutageEditor, { hostPlan }: HostProgress): readonly StoredUpsState[] {
  return hostPlan.units.flatMap((unit) => state.upsUnits[unit] ?? [])
}
