import { findUpsHostPolicy } from '../../queries/supply.ts'
import { elapsedSinceMs } from '../../state/elapsed.ts'
import type { StoredUpsState } from '../../state/features/ups.ts'
import { getClusterFeeds, getHostRecord, getMeta, getRoundState } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { listHostOutlets } from '../../state/policy-index.ts'
import type { State } from '../../state/types.ts'
import { addMs, elapsedMs, type Instant, isReached } from '../../time.ts'

/**
 * A sign that power was restored, such as a neighbouring node booting. `description` is a phrase for use in messages,
 * such as `UPS rack came back`.
 */
export type PowerRestoration = { readonly at: Instant; readonly description: string }

/** Returns a sign that the host has got its power back within its boot grace period, and after `lastReplyAt`. */
export function findPowerRestoration(
  state: State,
  host: HostPolicy,
  lastReplyAt: Instant | undefined,
  now: Instant,
): PowerRestoration | undefined {
  return listPossiblePowerRestorations(state, host).find(({ at }) => {
    const agoMs = elapsedSinceMs(state, at, now)
    return agoMs < host.bootGraceMs && (lastReplyAt === undefined || elapsedMs(lastReplyAt, now) >= agoMs)
  })
}

/** Reports whether something may have started a silent host since it went off. */
export function hasSignOfStart(state: State, host: HostPolicy, now: Instant): boolean {
  const { startingSince, bootGraceUntil = now } = getHostRecord(state, host.name)
  if (startingSince !== undefined || !isReached(bootGraceUntil, now)) return true
  return findPowerRestoration(state, host, state.liveHosts[host.name]?.lastLifeAt, now) !== undefined
}

/** Indirect signs are needed because the watchdog may not have observed the power failure. */
function listPossiblePowerRestorations(state: State, host: HostPolicy): readonly PowerRestoration[] {
  const { rebootedAt } = getMeta(state)
  const restorations: PowerRestoration[] = []
  if (rebootedAt !== undefined)
    restorations.push({ at: rebootedAt, description: 'the machine running the watchdog booted' })
  for (const boot of listCompanionBoots(state, host)) restorations.push(boot)
  for (const restart of listOutletRestarts(state, host)) restorations.push(restart)
  for (const unit of findUpsHostPolicy(state.policy.ups, host.name)?.units ?? []) {
    const { restoredAt, gap } = state.upsUnits[unit] ?? {}
    const description = `UPS ${unit} came back`
    if (restoredAt !== undefined) restorations.push({ at: restoredAt, description })
    if (gap !== undefined && !hasHostRunThrough(state, unit, gap)) restorations.push({ at: gap.until, description })
    // upsd may start long after mains power returns. While the UPS is unreachable, use other signs instead: a node has
    // booted, or a power device is responding again.
    const silentSince = state.liveUps[unit]?.silentSince
    if (silentSince === undefined) continue
    restorations.push(...listNeighbourRestorations(state, host).filter(({ at }) => elapsedMs(silentSince, at) > 0))
  }
  return restorations
}

/** Reports whether a host that has no other supply kept running while its UPS could not be read. */
function hasHostRunThrough(state: State, unit: string, gap: NonNullable<StoredUpsState['gap']>): boolean {
  return state.policy.hosts.some(({ name, cluster }) => {
    const { healthySince, lastLifeAt } = state.liveHosts[name] ?? {}
    const units = findUpsHostPolicy(state.policy.ups, name)?.units
    if (units?.length !== 1 || units[0] !== unit || healthySince === undefined || lastLifeAt === undefined) return false
    // A quick boot can fall between two rounds.
    const bootedAt = getClusterFeeds(state).peers[cluster]?.boots?.[name]?.at ?? healthySince
    return isReached(healthySince, gap.since) && isReached(bootedAt, gap.since) && isReached(gap.until, lastLifeAt)
  })
}

/**
 * Returns the boots of the nodes that went silent in the same probe round as the host, or before the watchdog started,
 * and came back without a power cycle. A blackout can be too short for the power devices to be missed.
 */
function listCompanionBoots({ policy, liveHosts, hosts, feeds }: State, host: HostPolicy): readonly PowerRestoration[] {
  const boots = feeds.feeds?.peers[host.cluster]?.boots
  if (boots === undefined) return []
  const { lastLifeAt, silentAfter } = liveHosts[host.name] ?? {}
  return Object.entries(boots).flatMap(([name, { at }]) => {
    const other = liveHosts[name]?.silentAfter
    const wentSilentTogether =
      lastLifeAt === undefined ||
      (silentAfter !== undefined &&
        other !== undefined &&
        Math.abs(elapsedMs(silentAfter, other)) < policy.intervalMs / 2)
    const wasCycled = (hosts[name]?.outage?.cycles ?? 0) > 0
    return name !== host.name && wentSilentTogether && !wasCycled ? { at, description: `${name} booted` } : []
  })
}

/**
 * Returns the times at which the host's outlets began to count their time on again, just after its last reply. This
 * shows a blackout that ended between two polls of the device. Later times are ignored, so a device that keeps
 * restarting cannot delay recovery for ever. If this process has never seen the host, any time up to its start counts,
 * because an earlier process may have power-cycled the host and left no state.
 */
function listOutletRestarts(state: State, host: HostPolicy): readonly PowerRestoration[] {
  const { policy, liveHosts, liveDevices } = state
  const lastLifeAt = liveHosts[host.name]?.lastLifeAt
  const restarts: PowerRestoration[] = []
  for (const outlets of host.levels) {
    for (const { device, outlet } of outlets) {
      const reading = liveDevices[device]?.readings[outlet]
      if (reading?.onForMs === undefined) continue
      const at = addMs(reading.at, -reading.onForMs)
      const gapMs = elapsedMs(lastLifeAt ?? getRoundState(state).startedAt, at)
      const isTogether = (lastLifeAt === undefined || gapMs > 0) && gapMs <= policy.intervalMs + policy.deviceCheckMs
      if (isTogether) restarts.push({ at, description: 'its outlet got power again' })
    }
  }
  return restarts
}

function listNeighbourRestorations(state: State, host: HostPolicy): readonly PowerRestoration[] {
  const boots = Object.entries(getClusterFeeds(state).peers[host.cluster]?.boots ?? {})
  const devices = listHostOutlets(host).flatMap(({ device }) => state.liveDevices[device] ?? [])
  return [
    ...boots.filter(([name]) => name !== host.name).map(([name, { at }]) => ({ at, description: `${name} booted` })),
    ...devices
      .filter(({ reachable }) => reachable === true)
      .map(({ device, since }) => ({ at: since, description: `${device} came back` })),
  ]
}
