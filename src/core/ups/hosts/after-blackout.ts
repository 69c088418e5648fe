import { isHeard, unitOf } from '../../queries/supply.ts'
import type { HostProgress, UnitRow } from '../../state/features/ups.ts'
import { roundOf } from '../../state/initial.ts'
import { type At, elapsedMs, later } from '../../time.ts'
import { isToGo } from '../battery/runtime.ts'
import type { OutageEdit } from '../outage-edit.ts'
import { bootOf } from './signs-of-life.ts'

/** Machines that get their power back together begin to count their uptime within this time of each other. */
const BOOTED_TOGETHER_MS = 5 * 60_000

/**
 * Whether a shutdown that was decided earlier still applies to a host, which may have lost its power in between.
 * `booted`: it has booted since, and is not on battery. `unsure`: its uptime or the status of its UPS has yet to show.
 */
export type Standing = 'applies' | 'booted' | 'unsure'

/** `decidedAt` is when the shutdown was decided, usually the beginning of the host's stage. */
export function standingOf(edit: OutageEdit, host: HostProgress, decidedAt: At): Standing {
  const { state, policy, outage, now } = edit
  if (isToGo(state, policy, outage, host.fed, now)) return isBatteryInDoubt(edit, host) ? 'unsure' : 'applies'
  const boot = bootOf(state, host.host)
  // Without any uptime, only a process that has watched the host all along knows that it never went down.
  if (boot === undefined) return isAfter(roundOf(state).startedAt, decidedAt) ? 'unsure' : 'applies'
  if (isAfter(boot.at, decidedAt)) return 'booted'
  // A host that lost its power cannot answer before mains is back, so an older uptime proves nothing.
  return unitsOf(edit, host).every(({ since }) => elapsedMs(since, boot.readAt) >= 0) ? 'applies' : 'unsure'
}

/** Whether the wait for an uptime is over. It counts from the return of mains, or from our own start if that is later. */
export function hasWaitedForUptime(edit: OutageEdit, host: HostProgress): boolean {
  const changes = unitsOf(edit, host).flatMap(({ since }) => (since.bootId === edit.now.bootId ? [since] : []))
  return [roundOf(edit.state).startedAt, ...changes].every((at) =>
    edit.draft.hasReached(later(at, edit.policy.nodeDeadlineMs)),
  )
}

/**
 * Whether the UPS is not responding, and the host has stopped responding since its uptime was read. An order that is
 * repeated into that gap would reach the host just as it comes up.
 */
export function mayBeBooting(edit: OutageEdit, host: HostProgress): boolean {
  const readAt = bootOf(edit.state, host.host)?.readAt
  const lostAt = edit.state.hosts[host.host]?.outage?.startedAt
  if (readAt === undefined || isBatteryReported(edit, host)) return false
  return edit.state.hostsNow[host.host]?.verdict === 'down' || (lostAt !== undefined && isAfter(lostAt, readAt))
}

/** Whether a UPS of the host is reporting right now that it is on battery, or that everything must shut down. */
export function isBatteryReported(edit: OutageEdit, host: HostProgress): boolean {
  return unitsOf(edit, host).some((row) => {
    const unit = unitOf(edit.policy, row.unit)
    const isDraining = row.supply === 'battery' || row.fsd === 'ordered'
    return isDraining && unit !== undefined && isHeard(edit.state, unit, edit.now)
  })
}

/** When a UPS of the host last reported that it was on battery. Undefined if one is still reporting that, or none has. */
export function staleBatteryAt(edit: OutageEdit, host: HostProgress): At | undefined {
  if (isBatteryReported(edit, host)) return undefined
  return unitsOf(edit, host)
    .filter(({ supply, fsd }) => supply === 'battery' || fsd === 'ordered')
    .map(({ unit, heardAt }) => edit.state.upsNow[unit]?.heard?.at ?? heardAt)
    .toSorted((one, other) => elapsedMs(one, edit.now) - elapsedMs(other, edit.now))[0]
}

/**
 * A UPS that stopped responding on battery still counts as on battery. But upsd often starts later than the nodes after a
 * blackout, so that status says nothing about a host that has booted since it was read.
 */
export function isBatteryInDoubt(edit: OutageEdit, host: HostProgress): boolean {
  const boot = bootOf(edit.state, host.host)
  const heardAt = staleBatteryAt(edit, host)
  return boot !== undefined && heardAt !== undefined && isAfter(boot.at, heardAt)
}

/**
 * Whether `at`, an instant of this boot, lies after `stored`. A machine without a clock battery wakes up in the past, so
 * what happened around or after our own boot counts as later than anything from an earlier boot.
 */
function isAfter(at: At, stored: At): boolean {
  return elapsedMs(stored, at) > 0 || (stored.bootId !== at.bootId && at.monoMs > -BOOTED_TOGETHER_MS)
}

function unitsOf({ state }: OutageEdit, { fed }: HostProgress): readonly UnitRow[] {
  return fed.units.flatMap((unit) => state.upsUnits[unit] ?? [])
}
