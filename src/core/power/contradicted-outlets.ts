import { formatList } from '../format.ts'
import { arePrimaryOutletsProven, getPrimaryOutletKeys, hasPassedLoadTest } from '../queries/proofs.ts'
import type { Draft } from '../state/draft.ts'
import { type DeviceRef, outletKey } from '../state/features/power.ts'
import { getClusterFeeds } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { listHostOutlets } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../time.ts'
import { findFollower, hasStayedFlat, MARGIN_MS, type Silence } from './meter-patterns.ts'
import { hostsOnOutlet, isBmc, markMappingSuspect } from './outlets.ts'
import { isAlive } from './presence/presence.ts'

// A reboot or a shutdown shows which outlet powers a node. A suspect outlet costs its host the recovery, so anything
// less than a clear picture changes nothing.

/** A shutdown that the meters have not shown on another outlet by this time is no longer examined. */
const MAX_SHUTDOWN_AGE_MS = 3 * MARGIN_MS

/** The meters are read at this interval in the first `QUICK_REBOOT_MS` of a reboot. */
export const REBOOT_POLL_MS = 10_000
const QUICK_REBOOT_MS = 3 * MINUTE_MS

/** Lists the devices whose meters should be read more often, because a reboot may show a wrong outlet. */
export function listDevicesForReboot(state: State, now: Instant): string[] {
  const isTelling = state.policy.hosts.some((host) => {
    const since = state.hosts[host.name]?.rebootingSince
    if (since === undefined || elapsedMs(since, now) > QUICK_REBOOT_MS) return false
    return canBeContradicted(state, host) && listForeignOutlets(state, host).length > 0
  })
  if (!isTelling) return []
  return state.policy.devices.flatMap(({ name: device }) => {
    const { reachable, meterLog } = state.liveDevices[device] ?? {}
    return reachable && meterLog !== undefined && !isBmc(state, { device, outlet: '' }) ? device : []
  })
}

/**
 * Marks a node's unverified outlets as suspect if its reboot or shutdown has shown on another outlet instead. The host
 * that is configured for that outlet is marked too, because its power cycle would hit the node. `before` is the state
 * before the current input.
 */
export function detectContradictedOutlets(draft: Draft, before: State): void {
  const { state, now } = draft
  for (const host of state.policy.hosts) {
    const followers = findContradiction(state, host, now)
    // A silence counts once, so that the owner can overrule it.
    if (followers.length > 0 && findContradiction(before, host, now).length === 0) markSuspects(draft, host, followers)
  }
}

function markSuspects(draft: Draft, host: HostPolicy, followers: readonly DeviceRef[]): void {
  const event = isAlive(draft.state.liveHosts[host.name]) ? 'reboot' : 'shutdown'
  const [real, configured] = [formatList(followers.map(outletKey)), formatList(getPrimaryOutletKeys(host))]
  const sentence = `The ${event} of ${host.name} showed on the meter of ${real}, and not on that of ${configured}.`
  markMappingSuspect(draft, host.name, sentence, true)
  for (const ref of followers) {
    const key = outletKey(ref)
    for (const other of hostsOnOutlet(draft.state, ref)) {
      if (!getPrimaryOutletKeys(other).includes(key)) continue
      markMappingSuspect(
        draft,
        other.name,
        `Outlet ${key} of ${other.name} followed the ${event} of ${host.name}.`,
        true,
      )
    }
  }
}

/** Returns the outlets of others that followed the host's last silence, if its own did not. */
function findContradiction(state: State, host: HostPolicy, now: Instant): DeviceRef[] {
  const silence = findRecentReboot(state, host, now) ?? findRecentShutdown(state, host, now)
  if (silence === undefined || !canBeContradicted(state, host)) return []
  const own = host.levels[0] ?? []
  return listCandidates(state, host, silence)
    .flatMap((ref) => findFollower(state, ref, silence) ?? [])
    .filter((follower) => own.every((ref) => hasStayedFlat(state, ref, silence, follower)))
    .map(({ ref }) => ref)
}

function canBeContradicted(state: State, host: HostPolicy): boolean {
  const own = host.levels[0] ?? []
  // A BMC averages its readings, and a neighbour on the outlet can hide the host's share.
  const isBlurred = own.some((ref) => isBmc(state, ref) || hostsOnOutlet(state, ref).length > 1)
  return own.length > 0 && !isBlurred && !isVerified(state, host)
}

/** Only a node's uptime tells a reboot from a failure of its network, in which its meter is rightly flat. */
function findRecentReboot(state: State, { name, cluster }: HostPolicy, now: Instant): Silence | undefined {
  const { silentAfter: from, healthySince: until } = state.liveHosts[name] ?? {}
  if (from === undefined || until === undefined || elapsedMs(until, now) > MARGIN_MS) return undefined
  const bootedAt = getClusterFeeds(state).peers[cluster]?.boots?.[name]?.at
  const hasBooted = bootedAt !== undefined && elapsedMs(from, bootedAt) > 0 && elapsedMs(bootedAt, until) > 0
  return hasBooted ? { from, until } : undefined
}

function findRecentShutdown(state: State, { name }: HostPolicy, now: Instant): Silence | undefined {
  const { silentAfter: from, failures } = state.liveHosts[name] ?? {}
  if (from === undefined || !failures || state.hosts[name]?.stop?.kind !== 'shut-down') return undefined
  return elapsedMs(from, now) <= MAX_SHUTDOWN_AGE_MS ? { from } : undefined
}

function isVerified(state: State, host: HostPolicy): boolean {
  return arePrimaryOutletsProven(state, host) || hasPassedLoadTest(state, host)
}

/** Lists the outlets whose draw only the host's silence could explain. */
function listCandidates(state: State, host: HostPolicy, silence: Silence): DeviceRef[] {
  const outlets = listForeignOutlets(state, host)
  // Any machine may be turned off along with the host, so only an outlet whose own host still replies counts.
  if (silence.until === undefined)
    return outlets.filter((ref) => {
      const hosts = hostsOnOutlet(state, ref)
      return hosts.length === 1 && hosts.every(({ name }) => isAlive(state.liveHosts[name]))
    })
  return wasOtherHostSilent(state, host, silence) ? [] : outlets
}

/** A rise may belong to any host that fell silent at about the same time. */
function wasOtherHostSilent(state: State, { name }: HostPolicy, { from }: Silence): boolean {
  return Object.values(state.liveHosts).some(
    ({ host, silentAfter }) => host !== name && silentAfter !== undefined && elapsedMs(silentAfter, from) < MARGIN_MS,
  )
}

/** Lists the metered outlets that are neither configured for the host nor known to power another one. */
function listForeignOutlets(state: State, host: HostPolicy): DeviceRef[] {
  const ownKeys = listHostOutlets(host).map(outletKey)
  const isTaken = (ref: DeviceRef) =>
    ownKeys.includes(outletKey(ref)) ||
    isBmc(state, ref) ||
    hostsOnOutlet(state, ref).some((other) => isVerified(state, other))
  return state.policy.devices
    .flatMap(({ name: device }) =>
      Object.keys(state.liveDevices[device]?.meterLog?.at(-1)?.watts ?? {}).map((outlet) => ({ device, outlet })),
    )
    .filter((ref) => !isTaken(ref))
}
