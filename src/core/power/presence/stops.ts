import { hostsShutDownByPlan, isLeftToRecovery } from '../../queries/plan-progress.ts'
import { activePowerOutage, findUpsHostPolicy } from '../../queries/supply.ts'
import type { CleanStop, HostStop } from '../../state/features/evidence.ts'
import { getClusterFeeds, getHostRecord, getRoundState } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { State } from '../../state/types.ts'
import { addMs, elapsedMs, type Instant, isReached } from '../../time.ts'
import { hasRequest } from '../requests.ts'

// A stop is a shutdown, reboot or sleep that a host has announced. This file says which stop stands, and whose it is.

/** A host that still responds this long after it began to stop is not stopping after all. */
export const MAX_STOP_DURATION_MS = 15 * 60_000
/** The maximum time between the reason for a shutdown and its detection. */
const STOP_DETECTION_MS = 2 * 60_000
/** The time between two polls of a node's journal, with a margin. */
const JOURNAL_DELAY_MS = 20_000

/**
 * Returns the stop that the host has not come back from. The stored record is preferred, because less is known about a
 * stop after the watchdog restarts.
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
  if (stop.isAssumed && !reported.isAssumed)
    return { ...stop, kind: reported.kind, isGuess: reported.isGuess, isAssumed: undefined }
  if (reported.isAssumed) return stop
  const isFromThisProcess = elapsedMs(getRoundState(state).startedAt, stop.at) > 0
  const isCorrection = stop.isGuess || (isFromThisProcess && elapsedMs(stop.at, reported.at) > 0)
  const isBetter = isCorrection && !reported.isGuess && (stop.isGuess || reported.kind !== stop.kind)
  return isBetter ? { ...stop, kind: reported.kind, at: reported.at, isGuess: undefined } : stop
}

/** Reports whether the host has been seen running since `stop`. A host keeps responding while it shuts down. */
function hasRunSince(state: State, { name, cluster, channels }: HostPolicy, stop: CleanStop): boolean {
  const { returnedAt, lastUserlandLifeAt, lastLifeAt, contradictedSince, healthySince, verdict } =
    state.liveHosts[name] ?? {}
  if (returnedAt !== undefined && elapsedMs(stop.at, returnedAt) > 0) return true
  const repliedAt = channels.some(({ proves }) => proves === 'userland') ? lastUserlandLifeAt : lastLifeAt
  if (repliedAt !== undefined && elapsedMs(stop.at, repliedAt) > MAX_STOP_DURATION_MS) return true
  const view = getClusterFeeds(state).peers[cluster]
  // A quick reboot can fall between two rounds.
  const bootedAt = view?.boots?.[name]?.at
  if (bootedAt !== undefined && elapsedMs(stop.at, bootedAt) > 0) return true
  const hasRejoined = verdict === 'wedged' && (view?.words?.[name]?.seenBy.length ?? 0) > 0
  const isRunning = hasRejoined || (healthySince ?? contradictedSince) !== undefined
  return isRunning && view?.members.includes(name) === true && view.cleanStops[name] === undefined
}

/**
 * Returns the stop that explains why the host does not work. A stop that no longer does so stays in the record all the
 * same, because nodes that come up later report it anew.
 */
export function findStandingStop(state: State, host: HostPolicy): HostStop | undefined {
  const stop = findStop(state, host)
  return stop && !isUndoneByWatchdog(state, host, stop) && !isWedgedAfterBoot(state, host, stop) ? stop : undefined
}

/** Reports whether the watchdog has itself started the host since `stop`. */
function isUndoneByWatchdog(state: State, { name }: HostPolicy, stop: HostStop): boolean {
  const { outage, cycleTimes } = getHostRecord(state, name)
  const cycledAt = outage !== undefined && outage.cycles > 0 ? cycleTimes.at(-1) : undefined
  if (stop.kind === 'shut-down' && cycledAt !== undefined && isReached(stop.at, cycledAt)) return true
  if (stop.by !== 'plan') return false
  return Object.values(state.powerOutages).some(({ hosts: { [name]: progress }, endedAt }) => {
    return progress !== undefined && isLeftToRecovery(progress) && (!endedAt || isReached(stop.at, endedAt))
  })
}

/**
 * A kernel that replies again has booted. The shutdown counts again if it falls silent, because it may have been a
 * rescue system, whose own shutdown nobody reports.
 */
function isWedgedAfterBoot(state: State, { name }: HostPolicy, stop: HostStop): boolean {
  const { verdict, kernelBackAt } = state.liveHosts[name] ?? {}
  const startedAt = kernelBackAt ?? state.hosts[name]?.startingSince
  return stop.kind === 'shut-down' && verdict === 'wedged' && startedAt !== undefined && isReached(stop.at, startedAt)
}

/** A stop belongs to whoever had a reason to stop the host when it began, and to the owner if nobody else had. */
function attributeStop(state: State, host: HostPolicy, stop: CleanStop): HostStop['by'] {
  const { name } = host
  if (hasRequest(state, name, 'maintenance')) return 'owner'
  if (isOrderedByPlan(state, name, stop)) return 'plan'
  if (isDuringPowerFailure(state, host, stop) && !mayHaveBegunOnMains(state, host, stop)) return 'plan'
  // An update only ever reboots a host.
  const mayBeReboot = stop.kind === 'rebooting' || stop.isGuess === true
  return mayBeReboot && hasRequest(state, name, 'update') ? 'update' : 'owner'
}

/** A journal line is read up to one poll late, and a node leaves its cluster only at the end of its shutdown. */
function findEarliestStart(state: State, { name, cluster }: HostPolicy, { at, isGuess }: CleanStop): Instant {
  if (!isGuess) return addMs(at, -JOURNAL_DELAY_MS)
  return getClusterFeeds(state).peers[cluster]?.boots?.[name]?.readAt ?? at
}

/** The plan's order is spent once the host has been seen off. Only its own journal proves that a stop came later. */
function isOrderedByPlan(state: State, name: string, { at, isFromJournal }: CleanStop): boolean {
  const offAt = activePowerOutage(state)?.hosts[name]?.offAt
  const isSpent = isFromJournal === true && offAt !== undefined && isReached(offAt, at)
  return hostsShutDownByPlan(state)?.has(name) === true && !isSpent
}

/** Reports whether a stop that was detected on battery may have begun before, and no UPS gave upsmon a reason for it. */
function mayHaveBegunOnMains(state: State, host: HostPolicy, stop: CleanStop): boolean {
  const begunAt = findEarliestStart(state, host, stop)
  const rows = findUpsHostPolicy(state.policy.ups, host.name)?.units.flatMap((unit) => state.upsUnits[unit] ?? []) ?? []
  const batteries = rows.filter(({ supply }) => supply === 'battery')
  if (batteries.length === 0 || rows.some(({ low, fsd }) => low || fsd === 'ordered')) return false
  return batteries.every(({ since }) => elapsedMs(begunAt, since) >= 0)
}

/**
 * Reports whether the host is part of the power failure plan, and may have begun to stop on battery. upsmon completes
 * a shutdown that a low battery has ordered, even if mains power returns first.
 */
export function isDuringPowerFailure(state: State, host: HostPolicy, stop: CleanStop): boolean {
  const { name } = host
  const begunAt = findEarliestStart(state, host, stop)
  const units = findUpsHostPolicy(state.policy.ups, name)?.units
  if (units === undefined) return false
  const wasUnwatched = state.liveHosts[name]?.lastLifeAt === undefined
  const isTimed = (stop.isFromJournal ?? stop.isGuess) === true
  const isInOutage = Object.values(state.powerOutages).some(({ phase, startedAt, mainsBackAt, endedAt, urgent }) => {
    const end = mainsBackAt ?? endedAt
    if (!isReached(startedAt, stop.at)) return false
    if (end === undefined || (wasUnwatched && phase !== 'over')) return true
    return isTimed && !urgent ? isReached(begunAt, end) : elapsedMs(end, stop.at) < STOP_DETECTION_MS
  })
  const isOnBattery = units.some((unit) => {
    const row = state.upsUnits[unit]
    return row?.fsd === 'ordered' || (row?.supply === 'battery' && isReached(row.since, stop.at))
  })
  return isInOutage || isOnBattery
}
