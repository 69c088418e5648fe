import { hostsShutDownByPlan } from '../queries/plan-progress.ts'
import { activePowerOutage, findUpsHostPolicy } from '../queries/supply.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import type { CleanStop, HostStop } from '../state/features/evidence.ts'
import { outletKey, type RequestPurpose } from '../state/features/power.ts'
import { getClusterFeeds, getRoundState } from '../state/initial.ts'
import { memoizeByCollection } from '../state/memoize.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { addMs, elapsedMs, type Instant, isReached } from '../time.ts'
import { findTargetOperation } from './arbiter.ts'
import { isManagedElsewhere } from './managed-elsewhere.ts'
import { readMeter } from './meter.ts'
import { isKeptOffOnRequest } from './outlets.ts'
import { requestsForTarget } from './requests.ts'

// This file answers why a host is off and who is responsible for it. Requests, outlets, power operations and the power
// failure plan already store most of the answer. recovery/absences.ts stores the rest in the host's record.

/** Whoever took a host down, and is therefore responsible for bringing it back. */
export type Responsible = 'owner' | 'plan' | 'update' | 'recovery' | 'unknown'

const RESPONSIBLE_BY_PURPOSE: Readonly<Record<RequestPurpose, Responsible>> = {
  operator: 'owner',
  maintenance: 'owner',
  ups: 'plan',
  update: 'update',
  recovery: 'recovery',
}

/** A host that still responds this long after it began to stop is not stopping after all. */
const MAX_STOP_DURATION_MS = 15 * 60_000
/** The maximum time between the start of a shutdown and its detection. */
const STOP_DETECTION_MS = 2 * 60_000
/** The time between two polls of a node's journal, with a margin. */
const JOURNAL_DELAY_MS = 20_000
/** How long a host that has come back may take to rejoin its cluster. */
const REJOIN_MS = 3 * 60_000
const METER_SETTLE_MS = 5 * 60_000

/** Returns who is responsible for a host being off, or undefined if it responds and nobody is taking it down. */
export function findResponsible(state: State, host: HostPolicy): Responsible | undefined {
  const { name } = host
  if (isKeptOffOnRequest(state, host) || isTurnedOffManually(state, host)) return 'owner'
  const stop = findStop(state, host)
  if (stop?.kind === 'shut-down' && stop.by === 'owner') return 'owner'
  if (hostsShutDownByPlan(state)?.has(name)) return 'plan'
  const operation = findTargetOperation(state, name)
  if (operation !== undefined) return RESPONSIBLE_BY_PURPOSE[operation.purpose]
  if (stop !== undefined) return stop.by
  if (isResponding(state, name)) return undefined
  if (hasRequest(state, name, 'maintenance') || isPresumedOff(state, host)) return 'owner'
  if (hasRequest(state, name, 'update')) return 'update'
  const outage = state.hosts[name]?.outage
  return outage !== undefined && outage.cycles > 0 && outage.recoveredAt === undefined ? 'recovery' : 'unknown'
}

/**
 * Returns the clean shutdown or reboot that the host has not come back from. The stored record is preferred, because
 * less is known about a stop after the watchdog restarts.
 */
export function findStop(state: State, host: HostPolicy): HostStop | undefined {
  const stored = state.hosts[host.name]?.stop
  const reported = getClusterFeeds(state).peers[host.cluster]?.cleanStops[host.name]
  const stop = stored === undefined || hasRunSince(state, host, stored) ? undefined : stored
  if (reported === undefined || hasRunSince(state, host, reported)) return stop
  if (stop === undefined) {
    // The cluster does not say when a node stopped, so the time is known only if this process saw the host running.
    const utcOffsetMs = state.liveHosts[host.name]?.lastLifeAt && reported.utcOffsetMs
    return { ...reported, utcOffsetMs, by: attributeStop(state, host, reported) }
  }
  const isFromThisProcess = elapsedMs(getRoundState(state).startedAt, stop.at) > 0
  const isCorrection = stop.isGuess || (isFromThisProcess && elapsedMs(stop.at, reported.at) > 0)
  const isBetter = isCorrection && !reported.isGuess && (stop.isGuess || reported.kind !== stop.kind)
  return isBetter ? { ...stop, kind: reported.kind, at: reported.at, isGuess: undefined } : stop
}

/** Reports whether the host has been seen running since `stop`. A host keeps responding while it shuts down. */
function hasRunSince(state: State, { name, cluster, channels }: HostPolicy, stop: CleanStop): boolean {
  const { returnedAt, lastUserlandLifeAt, lastLifeAt, contradictedSince } = state.liveHosts[name] ?? {}
  if (returnedAt !== undefined && elapsedMs(stop.at, returnedAt) > 0) return true
  const repliedAt = channels.some(({ proves }) => proves === 'userland') ? lastUserlandLifeAt : lastLifeAt
  if (repliedAt !== undefined && elapsedMs(stop.at, repliedAt) > MAX_STOP_DURATION_MS) return true
  const view = getClusterFeeds(state).peers[cluster]
  // A quick reboot can fall between two rounds.
  const bootedAt = view?.boots?.[name]?.at
  if (bootedAt !== undefined && elapsedMs(stop.at, bootedAt) > 0) return true
  const isRunning = isResponding(state, name) || contradictedSince !== undefined
  return isRunning && view?.members.includes(name) === true && view.cleanStops[name] === undefined
}

/** A stop during a power failure belongs to the plan even if upsmon caused it, unless the host is in maintenance. */
function attributeStop(state: State, host: HostPolicy, stop: CleanStop): HostStop['by'] {
  const { name } = host
  if (hasRequest(state, name, 'maintenance')) return 'owner'
  const isOnBattery = isDuringPowerFailure(state, name, stop.at) && !mayHaveBegunOnMains(state, host, stop)
  // An owner can shut a host down again before a round has shown the plan that it is up.
  const progress = activePowerOutage(state)?.hosts[name]
  const isAfterStart = progress?.step === 'starting' && progress.offAt && isReached(progress.since, stop.at)
  if (isOnBattery || (hostsShutDownByPlan(state)?.has(name) && !(isAfterStart && stop.isFromJournal))) return 'plan'
  // An update only ever reboots a host.
  const mayBeReboot = stop.kind === 'rebooting' || stop.isGuess === true
  return mayBeReboot && hasRequest(state, name, 'update') ? 'update' : 'owner'
}

/**
 * Reports whether a stop that was detected on battery may have begun before, and no UPS gave upsmon a reason for it. A
 * journal line is read up to one poll late, and a node leaves its cluster only at the end of its shutdown.
 */
function mayHaveBegunOnMains(state: State, { name, cluster }: HostPolicy, { at, isGuess }: CleanStop): boolean {
  const rows = findUpsHostPolicy(state.policy.ups, name)?.units.flatMap((unit) => state.upsUnits[unit] ?? []) ?? []
  const batteries = rows.filter(({ supply }) => supply === 'battery')
  if (batteries.length === 0 || rows.some(({ low, fsd }) => low || fsd === 'ordered')) return false
  const uptimeReadAt = getClusterFeeds(state).peers[cluster]?.boots?.[name]?.readAt
  const lastRunningAt = isGuess ? (uptimeReadAt ?? at) : addMs(at, -JOURNAL_DELAY_MS)
  return batteries.every(({ since }) => elapsedMs(lastRunningAt, since) >= 0)
}

/** Reports whether the host is part of the power failure plan, and was on battery at `at`. */
export function isDuringPowerFailure(state: State, name: string, at: Instant): boolean {
  const units = findUpsHostPolicy(state.policy.ups, name)?.units
  if (units === undefined) return false
  const wasUnwatched = state.liveHosts[name]?.lastLifeAt === undefined
  const isInOutage = Object.values(state.powerOutages).some(({ phase, startedAt, mainsBackAt, endedAt }) => {
    const end = mainsBackAt ?? endedAt
    if (end === undefined || (wasUnwatched && phase !== 'over')) return isReached(startedAt, at)
    return isReached(startedAt, at) && elapsedMs(end, at) < STOP_DETECTION_MS
  })
  const isOnBattery = units.some((unit) => {
    const row = state.upsUnits[unit]
    return row?.fsd === 'ordered' || (row?.supply === 'battery' && isReached(row.since, at))
  })
  return isInOutage || isOnBattery
}

/** Reports whether a host with `mayBeOff` is silent, and nothing shows that it has failed. */
export function isPresumedOff(state: State, { name, mayBeOff }: HostPolicy): boolean {
  if (mayBeOff !== true || isResponding(state, name)) return false
  const { verdict, unknownRounds = 0, contradictedSince } = state.liveHosts[name] ?? {}
  if (verdict === 'wedged' || unknownRounds > 0 || contradictedSince !== undefined) return false
  const outage = state.hosts[name]?.outage
  return outage?.isConfirmed !== true || outage.recoveredAt !== undefined
}

/**
 * Reports whether the host is off because its owner wants it to be, which is no reason for an alert. This ends if the
 * host turns out to be stuck while it shuts down or starts.
 */
export function isLeftOff(state: State, host: HostPolicy, now: Instant): boolean {
  const stop = findStop(state, host)
  if (stop?.kind !== 'shut-down' || (stop.by !== 'owner' && host.mayBeOff !== true)) return isPresumedOff(state, host)
  const liveHost = state.liveHosts[host.name]
  if (liveHost?.verdict === 'wedged') return elapsedMs(liveHost.verdictSince, now) < host.bootGraceMs
  const { bootGraceUntil: graceUntil, startingSince, standbySince } = state.hosts[host.name] ?? {}
  const { shows, isPowered } = readMeter(state, host)
  const isMetered = shows !== 'unknown' && isPowered
  const wasStartedUnmetered = startingSince && !standbySince && !isMetered && !isTurnedOffManually(state, host)
  if (shows !== 'running' && !wasStartedUnmetered) return true
  if (graceUntil !== undefined) return !isReached(graceUntil, now)
  return !stop.isGuess || elapsedSinceMs(state, stop.at, now) < host.bootGraceMs
}

/**
 * Reports whether the host is expected to be away, because its owner has left it off or planned work has taken it out
 * of service. The checks of a cluster excuse the absence of these hosts.
 */
export function isExpectedAway(state: State, host: HostPolicy, now: Instant): boolean {
  if (isManagedElsewhere(state, host) || isLeftOff(state, host, now)) return true
  const stop = findStop(state, host)
  if (stop?.kind === 'rebooting' && elapsedSinceMs(state, stop.at, now) < host.bootGraceMs) return true
  const returnedAt = state.liveHosts[host.name]?.returnedAt
  return (
    returnedAt !== undefined && state.hosts[host.name]?.outage === undefined && elapsedMs(returnedAt, now) < REJOIN_MS
  )
}

/**
 * Reports whether the meter or the journal of an unresponsive host shows that it has neither shut down nor gone to
 * sleep. A meter counts only after `METER_SETTLE_MS`, because it may lag and a shutdown may be slow.
 */
export function showsFailure(state: State, host: HostPolicy, now: Instant): boolean {
  const { verdict, verdictSince = now } = state.liveHosts[host.name] ?? {}
  const graceUntil = state.hosts[host.name]?.bootGraceUntil
  if (findStop(state, host)?.kind === 'shut-down' || (graceUntil && !isReached(graceUntil, now))) return false
  if (getClusterFeeds(state).peers[host.cluster]?.crashedHosts?.includes(host.name)) return true
  const isSettled = verdict === 'wedged' || elapsedMs(verdictSince, now) >= METER_SETTLE_MS
  return isSettled && readMeter(state, host).shows === 'running'
}

function isResponding(state: State, host: string): boolean {
  const liveHost = state.liveHosts[host]
  return liveHost?.verdict === 'up' && liveHost.healthySince !== undefined
}

function hasRequest(state: State, host: string, purpose: RequestPurpose): boolean {
  return requestsForTarget(state, host).some((request) => request.purpose === purpose)
}

/**
 * Reports whether all of the host's primary outlets were turned off manually. All must be off, because one powered
 * outlet keeps the host running.
 */
export function isTurnedOffManually(state: State, { levels: [primaryOutlets = []] }: HostPolicy): boolean {
  const offKeys = outletsTurnedOffManually(state.outlets)
  return offKeys.size > 0 && primaryOutlets.length > 0 && primaryOutlets.every((ref) => offKeys.has(outletKey(ref)))
}

const outletsTurnedOffManually = memoizeByCollection(
  (outlets: State['outlets']) =>
    new Set(Object.keys(outlets).filter((key) => outlets[key]?.manuallyOffSince !== undefined)),
)
