import type { HostReport } from '../status.ts'
import { formatCount, formatDurationText, formatTimeUntil } from './format.ts'
import { formatOutletName, formatOutletNotes, formatOutletState, formatWatts } from './power.ts'
import { describeRecoveryProof } from './recovery-proof.ts'

export const PROBE_RESULT_LABELS = { life: 'ok', silence: 'no reply', 'probe-broken': 'probe broken' } as const

/**
 * These safety guards always block a power cycle while the host is responding. They are hidden for a healthy host,
 * because they add no information.
 */
const GUARDS_HIDDEN_WHEN_HEALTHY = new Set(['host-alive', 'peers-see-it', 'evidence-missing'])

export function describeFailedProbeRounds({ failures, failureThreshold, lastLife }: HostReport['host']): string[] {
  if (failures === 0 && lastLife !== undefined) return []
  const lastSeenText =
    lastLife === undefined ? 'no sign of life seen yet' : `last sign of life ${formatDurationText(lastLife.agoMs)} ago`
  if (failures === 0) return [lastSeenText]
  return [`${lastSeenText}; ${formatCount(failures, 'failed check')} (considered down after ${failureThreshold})`]
}

/** Describes the outlets, power cycles and lockout of a host. `separator` joins the fields of each outlet's line. */
export function describeHostPower({ host }: HostReport, separator = '  '): string[] {
  if (host.watchedOnly) return ['This host has no power device, so it is only monitored.']
  const lines = host.outlets.map((outlet) => {
    const level = (outlet.level ?? 0) === 0 ? '' : `(fallback ${outlet.level})`
    const reading = outlet.stale ? 'its device is not responding' : formatWatts(outlet.watts)
    const parts = [formatOutletName(outlet), formatOutletState(outlet), reading, level, formatOutletNotes(outlet)]
    return parts.filter((part) => part !== '').join(separator)
  })
  lines.push(...describePowerCycleCounts(host))
  if (host.lockout !== undefined)
    lines.push(`locked out for ${formatDurationText(host.lockout.since.agoMs)}: ${host.lockout.sentence}`)
  if (host.bootGraceUntil !== undefined)
    lines.push(`boot grace period ends ${formatTimeUntil(host.bootGraceUntil.inMs)}`)
  const { suspect, verified, verifying, proven = [] } = host.mapping
  const isProven = verified !== undefined || host.outlets.every((outlet) => proven.includes(formatOutletName(outlet)))
  if (suspect !== undefined) lines.push(`the outlet mapping may be wrong: ${suspect.sentence}`)
  else if (verifying !== undefined)
    lines.push('outlet verification in progress: waiting for the host to respond after its power cycle')
  else if (!isProven)
    lines.push(
      `the outlet mapping of ${host.name} is not verified; test it with \`proxmox-watchdog outlets verify ${host.name}\``,
    )
  if (host.recoveryProof !== undefined) lines.push(`recovery ${describeRecoveryProof(host.recoveryProof)}`)
  return lines
}

function describePowerCycleCounts(host: HostReport['host']): string[] {
  const { outage, maxCycles, cyclesInDay } = host
  const dailyCountSuffix = cyclesInDay === 0 ? '' : `, ${cyclesInDay} in 24 hours`
  // A manual cycle does not count, and an outage is remembered for a while after the host has returned.
  if (outage !== undefined && outage.cycles > 0 && !isHostHealthy(host)) {
    const since = `started ${formatDurationText(outage.started.agoMs)} ago`
    return [`${outage.cycles} of ${maxCycles} power cycles in this outage (${since})${dailyCountSuffix}`]
  }
  return cyclesInDay === 0 ? [] : [`power-cycled ${cyclesInDay === 1 ? 'once' : `${cyclesInDay} times`} in 24 hours`]
}

export function isHostHealthy({ verdict, failures }: HostReport['host']): boolean {
  return verdict === 'up' && failures === 0
}

/**
 * Returns the safety guards that currently block a power cycle. If the host is healthy, the guards in
 * `GUARDS_HIDDEN_WHEN_HEALTHY` are omitted unless `includeAll` is set.
 */
export function listBlockingGuards({ host, guards }: HostReport, includeAll = false): HostReport['guards'] {
  return guards.filter(
    ({ code, holds }) => holds && (includeAll || !isHostHealthy(host) || !GUARDS_HIDDEN_WHEN_HEALTHY.has(code)),
  )
}
