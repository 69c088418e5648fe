import { hasUserlandProbe } from '../../cluster/expected-services.ts'
import { hostsShutDownByPlan, isLeftToRecovery } from '../../queries/plan-progress.ts'
import { activePowerOutage, findUpsHostPolicy, mayHaveHadMains } from '../../queries/supply.ts'
import { JOURNAL_DELAY_MS } from '../../reboots/journal-line.ts'
import { elapsedSinceMs } from '../../state/elapsed.ts'
import type { CleanStop, HostStop } from '../../state/features/evidence.ts'
import { getClusterFeeds, getHostRecord, getRoundState } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { State } from '../../state/types.ts'
import { addMs, elapsedMs, HOUR_MS, type Instant, isReached } from '../../time.ts'
import { hasRequest } from '../requests.ts'

// A stop is a shutdown, reboot or sleep that a host has announced. This file says which stop stands, and whose it is.

/** A host that still responds this long after the last sign of its stop is not stopping after all. */
export const MAX_STOP_DURATION_MS = 15 * 60_000
/** A firmware update can keep a host silent for this long after a reboot, and a cut in it can destroy the board. */
const FIRMWARE_UPDATE_MS = HOUR_MS
/** The maximum time between the reason for a shutdown and its detection. */
const STOP_DETECTION_MS = 2 * 60_000
/** A UPS on battery may have replied for this long after the last reply that was stored. */
const UPS_REPLY_LAG_MS = 20_000

/**
 * Returns the stop that the host has not come back from. The stored record is preferred, because less is known about a
 * stop after the watchdog restarts.
 */
export function findStop(state: State, host: HostPolicy): HostStop | undefined {
  const stop = chooseStop(state, host)
  return stop && withRejoin(state, host, withLastReply(state, host, stop))
}

/** Returns how long a host has been away. The time in which it stopped its guests does not count. */
export function getTimeAwayMs(state: State, stop: HostStop, now: Instant): number {
  return elapsedSinceMs(state, findLastSign(stop), now)
}

/** Returns the time by which a host is back, if its stop was a reboot. */
export function getRebootDeadline(state: State, host: HostPolicy, stop: HostStop, now: Instant): Instant {
  return addMs(now, host.bootGraceMs - getTimeAwayMs(state, stop, now))
}

/**
 * Returns the time until which a silent host may be writing its firmware, after a reboot that the watchdog did not order.
 * A host whose kernel has replied again, or whose guest replies, has left its firmware.
 */
export function findFirmwareDeadline(
  state: State,
  { name }: HostPolicy,
  stop: HostStop | undefined,
  now: Instant,
): Instant | undefined {
  if (stop?.kind !== 'rebooting' || stop.by !== 'owner' || stop.hasRejoined) return undefined
  const { failures = 0, kernelBackAt, guestReply } = state.liveHosts[name] ?? {}
  const isKernelBack = kernelBackAt !== undefined && isReached(stop.at, kernelBackAt)
  if (failures === 0 || isKernelBack || guestReply !== undefined) return undefined
  const remainingMs = FIRMWARE_UPDATE_MS - getTimeAwayMs(state, stop, now)
  return remainingMs > 0 ? addMs(now, remainingMs) : undefined
}

function chooseStop(state: State, host: HostPolicy): HostStop | undefined {
  const stored = state.hosts[host.name]?.stop
  const reported = getClusterFeeds(state).peers[host.cluster]?.cleanStops[host.name]
  const stop = stored === undefined || hasRunSince(state, host, stored) ? undefined : stored
  if (reported === undefined || hasRunSince(state, host, reported)) return stop
  if (stop === undefined || (stop.hasRejoined && reported.kind === 'shut-down')) {
    // The cluster does not say when a node stopped, so the time is known only if this process saw the host running.
    const utcOffsetMs = state.liveHosts[host.name]?.lastLifeAt && reported.utcOffsetMs
    return { ...reported, utcOffsetMs, by: attributeStop(state, host, reported) }
  }
  if (stop.isAssumed && !reported.isAssumed)
    return { ...stop, kind: reported.kind, isGuess: reported.isGuess, isAssumed: undefined }
  if (reported.isAssumed) return stop
  const isCorrection = stop.isGuess || (!isFromEarlierProcess(state, stop) && elapsedMs(stop.at, reported.at) > 0)
  const isBetter = isCorrection && !reported.isGuess && (stop.isGuess || reported.kind !== stop.kind)
  return isBetter ? { ...stop, kind: reported.kind, at: reported.at, isGuess: undefined } : stop
}

function withLastReply(state: State, host: HostPolicy, stop: HostStop): HostStop {
  const repliedAt = findLastServiceReply(state, host)
  const isLater = repliedAt !== undefined && !isReached(repliedAt, findLastSign(stop))
  return isLater ? { ...stop, repliedAt } : stop
}

function findLastSign({ at, repliedAt = at }: HostStop): Instant {
  return isReached(at, repliedAt) ? repliedAt : at
}

export function findLastServiceReply(state: State, host: HostPolicy): Instant | undefined {
  const { lastUserlandLifeAt, lastLifeAt } = state.liveHosts[host.name] ?? {}
  return hasUserlandProbe(state, host) ? lastUserlandLifeAt : lastLifeAt
}

/** A node that has rejoined keeps its time to boot. If it leaves its cluster again, that is a new stop. */
function withRejoin(state: State, { name, cluster }: HostPolicy, stop: HostStop): HostStop {
  if (stop.kind !== 'rebooting' || stop.hasRejoined || state.liveHosts[name]?.failures !== 0) return stop
  const view = getClusterFeeds(state).peers[cluster]
  const isSeenByPeers = (view?.words?.[name]?.seenBy.length ?? 0) > 0
  return isSeenByPeers && view?.cleanStops[name] === undefined ? { ...stop, hasRejoined: true } : stop
}

/**
 * Returns the owner's stop that a node has announced and not completed. The journal announces it only once, so it has to
 * be stored. The plan and updates store their own orders.
 */
export function findAnnouncedStop(state: State, host: HostPolicy): HostStop | undefined {
  const stored = state.hosts[host.name]?.announcedStop
  const reported = getClusterFeeds(state).peers[host.cluster]?.announcedStops?.[host.name]
  const stop = stored !== undefined && isFromEarlierProcess(state, stored) ? stored : reported
  if (stop === undefined || hasOutlivedStop(state, host, stop, state.liveHosts[host.name]?.lastLifeAt)) return undefined
  if (stored === undefined || stored.at.wallMs !== stop.at.wallMs)
    return attributeStop(state, host, stop) === 'owner' ? { ...stop, by: 'owner' } : undefined
  // `stoppingAt` changes with every poll, so it is stored only along with a reply.
  const renewed = withLastReply(state, host, stored)
  return renewed === stored ? stored : { ...renewed, stoppingAt: stop.stoppingAt }
}

export function isFromEarlierProcess(state: State, { at }: CleanStop): boolean {
  return elapsedMs(getRoundState(state).startedAt, at) <= 0
}

/** Reports whether the host has been seen running since `stop`. A host keeps responding while it shuts down. */
function hasRunSince(state: State, host: HostPolicy, stop: CleanStop): boolean {
  if (hasOutlivedStop(state, host, stop, findLastServiceReply(state, host))) return true
  const { name, cluster } = host
  const { contradictedSince, healthySince, verdict } = state.liveHosts[name] ?? {}
  const view = getClusterFeeds(state).peers[cluster]
  const hasRejoined = verdict === 'wedged' && (view?.words?.[name]?.seenBy.length ?? 0) > 0
  const isRunning = hasRejoined || (healthySince ?? contradictedSince) !== undefined
  return isRunning && view?.members.includes(name) === true && view.cleanStops[name] === undefined
}

/** Reports whether the host has come back or booted since `stop`, or has replied for longer than a stop takes. */
function hasOutlivedStop(
  state: State,
  { name, cluster }: HostPolicy,
  { at, stoppingAt = at }: CleanStop,
  repliedAt: Instant | undefined,
): boolean {
  const returnedAt = state.liveHosts[name]?.returnedAt
  if (returnedAt !== undefined && elapsedMs(at, returnedAt) > 0) return true
  if (repliedAt !== undefined && elapsedMs(stoppingAt, repliedAt) > MAX_STOP_DURATION_MS) return true
  // A quick reboot can fall between two rounds.
  const bootedAt = getClusterFeeds(state).peers[cluster]?.boots?.[name]?.at
  return bootedAt !== undefined && elapsedMs(at, bootedAt) > 0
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
  if (hasRequest(state, name, 'maintenance') && !followsShutdownCommand(state, name, stop)) return 'owner'
  if (isOrderedByPlan(state, name, stop)) return 'plan'
  const mayBeOnMains = mayHaveBegunOnMains(state, host, stop) || isUnexplainedBySilentUps(state, host, stop)
  if (isDuringPowerFailure(state, host, stop) && !mayBeOnMains) return 'plan'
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

/** Reports whether the plan sent its command to a host before the stop, and before any announcement of its owner. */
function followsShutdownCommand(state: State, name: string, stop: CleanStop): boolean {
  const shutdownAt = activePowerOutage(state)?.hosts[name]?.shutdownAt
  if (shutdownAt === undefined || state.hosts[name]?.announcedStop !== undefined) return false
  return isReached(shutdownAt, stop.at) && isOrderedByPlan(state, name, stop)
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
 * Reports whether a stop began while the UPS was silent, and is not upsmon's. Its time counts only without a journal,
 * because upsmon may have a long `DEADTIME`, or may still hear the UPS.
 */
function isUnexplainedBySilentUps(state: State, host: HostPolicy, stop: CleanStop): boolean {
  const outage = activePowerOutage(state)
  if (outage === undefined || (stop.isFromJournal ? stop.isWithoutUpsmon : stop.isGuess) !== true) return false
  const minSilenceMs = stop.isWithoutUpsmon ? UPS_REPLY_LAG_MS : STOP_DETECTION_MS
  return mayHaveHadMains(outage, findEarliestStart(state, host, stop), minSilenceMs)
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
