import {
  findLostAlertPath,
  getDependencies,
  listLostServices,
  listServices,
  runsWatchdog,
} from '../dependencies/queries.ts'
import { isCommandUnsent } from '../queries/plan-progress.ts'
import { activePowerOutage, isAnyUpsOnBattery } from '../queries/supply.ts'
import type { Provider } from '../state/features/dependencies.ts'
import type { HostProgress, PowerOutage } from '../state/features/ups.ts'
import { getClusterFeeds, getRoundState } from '../state/initial.ts'
import type { State } from '../state/types.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../time.ts'
import { computeHostBattery, findUrgentShutdownReason, lowMarkRuntimeMs } from './battery/runtime.ts'
import { guestKey } from './guests/progress.ts'

// This file tells when a power failure is about to take away the watchdog's means of calling its owner.

/** At least one field is set. */
export type ComingSilence = {
  /** Set if the watchdog itself is going down, with a low battery or before the UPS reports one. */
  readonly ownStop?: 'low-battery' | 'early'
  /** The guest or host that messages need, if it is going down. */
  readonly router?: Provider
}

/** Some UPSes run empty without reporting a low battery. */
const LAST_RUNTIME_MS = MINUTE_MS
const LAST_CHARGE_PERCENT = 5

export function findComingSilence(state: State, now: Instant): ComingSilence | undefined {
  const outage = activePowerOutage(state)
  if (outage === undefined) return undefined
  const ownStop = findOwnStop(state, outage, now)
  const router = findLostRouter(state, (provider) => isProviderLeaving(state, outage, provider))
  return (ownStop ?? router) === undefined ? undefined : { ownStop, router }
}

/** Returns the provider among those that `isLost` selects whose loss stops the gateway or every channel. */
export function findLostRouter(state: State, isLost: (provider: Provider) => boolean): Provider | undefined {
  const map = getDependencies(state)
  const lostServices = listLostServices(map, isLost)
  const [gateway] = listServices(map, 'gateway')
  return findLostAlertPath(map, lostServices) ?? (gateway && lostServices.get(gateway))
}

/** Returns the hosts that run the watchdog, or may do so. */
export function listOwnHosts(state: State, { hosts }: PowerOutage): readonly HostProgress[] {
  return Object.values(hosts).filter(({ host }) => runsWatchdog(state, host) !== 'no')
}

/** Returns the hosts whose batteries the watchdog shares. A machine of its own may be plugged into any UPS. */
export function listHostsOnOwnBattery(state: State, outage: PowerOutage): readonly HostProgress[] {
  const ownHosts = listOwnHosts(state, outage)
  return ownHosts.length > 0 ? ownHosts : Object.values(outage.hosts)
}

/** Reports whether another instance can take over, and is on no host that the plan has begun with. */
export function hasRemainingPeer(state: State, { hosts }: PowerOutage): boolean {
  const { vantages = {}, observers = [], otherPlaces = [] } = getRoundState(state).pair ?? {}
  const peers = Object.keys(vantages).filter((name) => !observers.includes(name))
  const leaving = otherPlaces.filter(({ host }) => !['running', 'on'].includes(hosts[host]?.step ?? 'running'))
  return peers.length > leaving.length
}

function findOwnStop(state: State, outage: PowerOutage, now: Instant): ComingSilence['ownStop'] {
  const { ups } = state.policy
  if (ups === undefined) return undefined
  // Until the UPS responds after a restart, its stored state may be the one with which the watchdog went down.
  const supplied = listHostsOnOwnBattery(state, outage).filter(({ hostPlan }) =>
    hostPlan.units.some((unit) => state.liveUps[unit]?.heard !== undefined),
  )
  const isLow = ({ hostPlan }: HostProgress) => hostPlan.units.some((unit) => state.upsUnits[unit]?.low)
  const urgent = supplied.filter(({ hostPlan }) => findUrgentShutdownReason(state, ups, outage, hostPlan, now))
  if (urgent.length > 0) return urgent.some(isLow) ? 'low-battery' : 'early'
  // A signal does not say whether the service is restarting or its machine is shutting down.
  const isTerminated = getRoundState(state).stopping && isAnyUpsOnBattery(state, now)
  const isLeaving = isTerminated || listOwnHosts(state, outage).some((host) => isHostLeaving(state, outage, host))
  if (isLeaving && !hasRemainingPeer(state, outage)) return 'early'
  return supplied.map((host) => findEndOfBattery(state, outage, host, now)).find((stop) => stop !== undefined)
}

/** The runtime of a UPS that is not responding counts down from its last reading. */
function findEndOfBattery(
  state: State,
  outage: PowerOutage,
  { hostPlan }: HostProgress,
  now: Instant,
): ComingSilence['ownStop'] {
  const { ups } = state.policy
  const battery = ups && computeHostBattery(state, ups, outage, hostPlan, now)
  if (battery === undefined) return undefined
  const { runtimeMs, chargePercent = 100 } = battery
  const lastReading = findSilentUps(state, hostPlan.units)?.heard
  if (lastReading !== undefined)
    return (runtimeMs ?? 0) <= lowMarkRuntimeMs(state, hostPlan, lastReading) ? 'low-battery' : undefined
  const isEmpty = runtimeMs === undefined ? chargePercent <= LAST_CHARGE_PERCENT : runtimeMs <= LAST_RUNTIME_MS
  return isEmpty ? 'early' : undefined
}

export function findSilentUps({ liveUps }: State, units: readonly string[]) {
  return units.map((unit) => liveUps[unit]).find((ups) => ups?.reportedProblems.includes('silent'))
}

function isProviderLeaving(state: State, outage: PowerOutage, { host = '', cluster = '', guest }: Provider): boolean {
  const step = guest && outage.guests[guestKey({ cluster, guest: guest.id })]?.step
  if (step === 'to-stop' || step === 'stopping') return true
  const progress = outage.hosts[host]
  return progress !== undefined && isHostLeaving(state, outage, progress)
}

/** A shutdown by upsmon or the owner shows in the node's journal. */
function isHostLeaving(state: State, { mainsBackAt }: PowerOutage, progress: HostProgress): boolean {
  if (mainsBackAt !== undefined && isCommandUnsent(progress)) return false
  const { host, cluster, step } = progress
  const stop = getClusterFeeds(state).peers[cluster]?.announcedStops?.[host]
  const isRecent = stop !== undefined && elapsedMs(getRoundState(state).startedAt, stop.at) > 0
  const isAnnounced = isRecent && stop.kind === 'shut-down' && mainsBackAt === undefined
  return step === 'shutting-down' || (isAnnounced && ['running', 'preparing', 'stopping-guests'].includes(step))
}
