import { describeLookalikeGuests, getDependencies, runsWatchdog } from '../../dependencies/queries.ts'
import { wasToldToReboot } from '../../queries/active-update.ts'
import { isHeldByPlan } from '../../queries/plan-progress.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import { elapsedSinceMs, processUptimeMs } from '../../state/elapsed.ts'
import type { HostStop } from '../../state/features/evidence.ts'
import { outletKey } from '../../state/features/power.ts'
import { getClusterFeeds, getHostRecord, getRoundState } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { HostRecord, LiveHostState, State } from '../../state/types.ts'
import { addMs, elapsedMs, type Instant, isReached } from '../../time.ts'
import { findTargetOperation } from '../arbiter.ts'
import { findOutletConflict } from '../outlet-conflicts.ts'
import { isKeptOffOnRequest } from '../outlets.ts'
import { fitsSleep, type Meter } from './meter.ts'
import { findPowerRestoration } from './power-restorations.ts'
import { hasGoneOff } from './seen-off.ts'
import { getRebootDeadline, MAX_STOP_DURATION_MS } from './stops.ts'

/**
 * How long a meter must show the same before it counts on its own. It may lag, a shutdown may be slow, and a host in a
 * boot loop passes through standby.
 */
export const METER_SETTLE_MS = 5 * 60_000
/** How long the services of a host usually take to start, once its kernel replies. */
export const MAX_SERVICE_START_MS = 180_000

/** The data from which the signs of one host are read. */
export type Observation = {
  readonly state: State
  readonly host: HostPolicy
  readonly now: Instant
  readonly live: Partial<LiveHostState>
  readonly record: HostRecord
  readonly stop: HostStop | undefined
  readonly meter: Meter
}

/** A piece of evidence that holds. `until` is the deadline of the state that it leads to. */
export type Sign = { readonly since: Instant | undefined; readonly until?: Instant; readonly isGuess?: boolean }

type SignDefinition = {
  /** A phrase for people that completes "It is off, because ...". */
  readonly reason: string
  readonly find: (observation: Observation) => Sign | false | undefined
}

/** The evidence that transitions.ts refers to. The names appear in the API. */
export const SIGNS = {
  'seen-off': {
    reason: 'it went silent in a power failure, and neither a meter nor Proxmox shows it running',
    find({ state, host, now, live, stop, meter }) {
      const outage = activePowerOutage(state)
      const progress = outage?.hosts[host.name]
      if (progress === undefined || (outage?.phase !== 'on-battery' && !isHeldByPlan(progress))) return undefined
      if (!hasGoneOff(state, host, now)) return undefined
      const isAnnounced = stop?.kind === 'shut-down' || progress.shutdownAt !== undefined
      const isGuess = meter.shows !== 'off' && (!isAnnounced || progress.step === 'starting')
      return { since: progress.offAt ?? stop?.at ?? live.lastLifeAt, isGuess }
    },
  },
  'shutdown-ordered': {
    reason: 'the power failure plan has told it to shut down',
    find({ state, host }) {
      const progress = activePowerOutage(state)?.hosts[host.name]
      return progress?.step === 'shutting-down' && { since: progress.since }
    },
  },
  replies: {
    reason: 'its services respond',
    find: ({ live, stop }) => stop === undefined && live.healthySince && { since: live.verdictSince },
  },
  'outlet-off': {
    reason: 'its outlet is off',
    find({ state, host, live, record, meter: { shows, isPowered } }) {
      const isOff =
        isKeptOffOnRequest(state, host) || isTurnedOffManually(state, host) || (shows === 'off' && !isPowered)
      if (!isOff) return undefined
      const [outlet] = (host.levels[0] ?? []).map((ref) => state.outlets[outletKey(ref)])
      const since =
        outlet?.offOnPurpose?.at ?? outlet?.manuallyOffSince ?? findTargetOperation(state, host.name)?.allOffAt
      return { since: since ?? live.lastLifeAt, isGuess: record.mappingSuspect !== undefined }
    },
  },
  reboot: { reason: 'it has announced a reboot', find: findReboot },
  'power-on': {
    reason: 'it has been given power',
    find(observation) {
      const { state, host, now } = observation
      return !isSpareOverdue(observation) && findPowerOn(state, host, now)
    },
  },
  'kernel-only': {
    reason: 'only its kernel responds',
    find({ host, now, live, stop }) {
      if (live.bootingSince !== undefined) return { since: live.bootingSince, isGuess: stop === undefined }
      if (live.verdict !== 'wedged' || live.verdictSince === undefined || stop?.kind !== 'shut-down') return undefined
      const until = addMs(live.verdictSince, host.bootGraceMs)
      return !isReached(until, now) && { since: live.verdictSince, until }
    },
  },
  'start-ordered': {
    reason: 'the power failure plan is starting it',
    find({ state, host }) {
      const progress = activePowerOutage(state)?.hosts[host.name]
      return progress?.step === 'starting' && isHeldByPlan(progress) && { since: progress.since }
    },
  },
  'spare-failed': {
    reason: 'its meter or its journal shows that it is neither off nor asleep',
    find: findSpareFailure,
  },
  wedged: {
    reason: 'its kernel runs, but its services do not respond',
    find: (observation) => observation.live.verdict === 'wedged' && { since: findFailureStart(observation) },
  },
  standby: {
    reason: 'it draws only standby power',
    find(observation) {
      const { state, host, now, record, stop, meter } = observation
      const { standbySince } = record
      if (standbySince === undefined) return undefined
      if (stop?.kind === 'shut-down' || host.mayBeOff) {
        const isMetered = meter.shows === 'off' && record.mappingSuspect === undefined
        return { since: standbySince, isGuess: !isMetered && !isShutdownCertain(observation) }
      }
      // Without a shutdown to explain it, the meter may be on the wrong outlet.
      return elapsedSinceMs(state, standbySince, now) >= METER_SETTLE_MS && { since: standbySince, isGuess: true }
    },
  },
  'reboot-overdue': {
    reason: 'an update told it to reboot, and it still draws power but has not come back',
    find(observation) {
      const { state, host, live, stop } = observation
      if (stop?.isGuess !== true || stop.by !== 'update' || !wasToldToReboot(state, host.name, stop.at))
        return undefined
      if (host.mayBeOff || live.lastLifeAt === undefined) return undefined
      // In a gap of the readings, the host may have been off, and its owner may have started it.
      const wasMetered = (host.levels[0] ?? []).every(({ device }) => {
        const since = state.liveDevices[device]?.since
        return since !== undefined && isReached(since, stop.at)
      })
      return wasMetered && findOverdueStop(observation)
    },
  },
  'shutdown-overdue': {
    reason: 'it began to shut down or reboot, but its outlet still shows a load',
    find: findOverdueStop,
  },
  'start-overdue': {
    reason: 'it was started, but has not come up in time',
    find(observation) {
      const { record, stop } = observation
      const wasStarted = record.startingSince !== undefined || drawsRunningPower(observation)
      return stop?.kind === 'shut-down' && wasStarted && { since: record.bootGraceUntil }
    },
  },
  'shutdown-begun': {
    reason: 'it has begun to shut down',
    find(observation) {
      const { state, now, live, stop } = observation
      if (stop === undefined || elapsedSinceMs(state, stop.at, now) >= MAX_STOP_DURATION_MS) return undefined
      return (live.verdict === 'up' || drawsRunningPower(observation)) && { since: stop.at, isGuess: stop.isGuess }
    },
  },
  shutdown: {
    reason: 'it stopped in good order',
    find(observation) {
      const { stop } = observation
      return stop?.kind === 'shut-down' && { since: stop.at, isGuess: !isShutdownCertain(observation) }
    },
  },
  'seen-by-peers': {
    reason: 'the other nodes see it, although it does not respond to probes',
    find: ({ live }) => live.contradictedSince && { since: live.contradictedSince },
  },
  'runs-watchdog': {
    reason: 'the watchdog runs on it, although it does not respond to probes',
    find({ state, host, live }) {
      if (!live.failures || runsWatchdog(state, host.name) !== 'yes') return undefined
      return describeLookalikeGuests(getDependencies(state)) === undefined && { since: live.lastLifeAt }
    },
  },
  'probes-broken': {
    reason: 'its probes are not working',
    find: ({ live }) => (live.unknownRounds ?? 0) > 0 && { since: live.verdictSince },
  },
  'may-be-off': {
    reason: 'it does not respond, and it has mayBeOff',
    find: ({ host, live }) => host.mayBeOff === true && { since: live.lastLifeAt ?? live.verdictSince, isGuess: true },
  },
  'network-in-doubt': {
    reason: 'the watchdog’s own network may have failed',
    find: ({ state, live }) => isPathInDoubt(state, live) && { since: live.lastLifeAt ?? live.verdictSince },
  },
  'power-returned': {
    reason: 'power may just have returned after a blackout',
    find({ state, host, now, live }) {
      const at = live.verdict === 'down' ? findPowerRestoration(state, host, live.lastLifeAt, now)?.at : undefined
      return at && { since: at, until: addMs(at, host.bootGraceMs), isGuess: true }
    },
  },
  'silence-unwatched': {
    reason: 'it fell silent while neither the watchdog nor another node was running',
    find(observation) {
      const { live, record } = observation
      // Every node that ran when the watchdog stopped is unwatched until its first reply, and may still be a witness.
      const isSilent = live.verdict === 'down' || record.isSilenceWatched === false
      return isSilent && isSilenceUnwatched(record) && { since: findFailureStart(observation) }
    },
  },
  'no-reply': {
    reason: 'it does not respond',
    find: (observation) => observation.live.verdict === 'down' && { since: findFailureStart(observation) },
  },
  'replied-recently': {
    reason: 'it has missed too few checks to be declared down',
    find: ({ live }) => live.verdict === 'up' && { since: live.verdictSince, isGuess: true },
  },
} as const satisfies Record<string, SignDefinition>

export type SignName = keyof typeof SIGNS

/** Returns the announced reboot, while the host still has time to come back from it. */
export function findReboot({ state, host, now, stop }: Observation): Sign | undefined {
  if (stop?.kind !== 'rebooting') return undefined
  const until = getRebootDeadline(state, host, stop, now)
  return isReached(until, now) ? undefined : { since: stop.at, until }
}

/** Returns the stored boot grace period, while it lasts. */
export function findPowerOn(state: State, host: HostPolicy, now: Instant): Required<Omit<Sign, 'isGuess'>> | undefined {
  const record = getHostRecord(state, host.name)
  const until = record.bootGraceUntil
  if (until === undefined || isReached(until, now)) return undefined
  // If the watchdog's machine has rebooted, the clock may have been set back, so the stored deadline is unreliable. In
  // that case, measure the grace period from the start of this process.
  const remainingMs =
    until.bootId === now.bootId ? elapsedMs(now, until) : host.bootGraceMs - processUptimeMs(state, now)
  if (remainingMs <= 0) return undefined
  return { since: record.startingSince ?? addMs(until, -host.bootGraceMs), until: addMs(now, remainingMs) }
}

function findSpareFailure(observation: Observation): Sign | false | undefined {
  const { host, now, live, record, stop } = observation
  if (!host.mayBeOff || stop?.kind === 'shut-down') return undefined
  const sign = { since: findFailureStart(observation) }
  if (isFailureConfirmed(record)) return sign
  if (live.verdict !== 'down' && live.verdict !== 'wedged') return undefined
  if (hasCrashed(observation)) return sign
  const isSettled = live.verdict === 'wedged' || elapsedMs(live.verdictSince ?? now, now) >= METER_SETTLE_MS
  return isSettled && drawsRunningPower(observation) && sign
}

/**
 * Packet loss can look like a series of blackouts. Each one delays a power cut, but only the first delays the report
 * that a spare has failed.
 */
function isSpareOverdue(observation: Observation): boolean {
  const { state, host, now, record } = observation
  if (record.startingSince === undefined || (record.outage?.cycles ?? 0) > 0) return false
  return elapsedSinceMs(state, record.startingSince, now) >= host.bootGraceMs && Boolean(findSpareFailure(observation))
}

/** A host with `mayBeOff` that has announced sleep may draw nearly its usual power, so only a guess expires for it. */
function findOverdueStop(observation: Observation): Sign | false {
  const { state, host, now, live, stop } = observation
  if (stop === undefined || live.verdict !== 'down' || (host.mayBeOff && !stop.isGuess)) return false
  const isSettled = stop.isGuess || !live.lastLifeAt || elapsedMs(live.lastLifeAt, now) >= METER_SETTLE_MS
  const deadline = getRebootDeadline(state, host, stop, now)
  const isOverdue = isSettled && isReached(deadline, now)
  if (!isOverdue || mayMeterAnotherHost(observation)) return false
  return drawsRunningPower(observation) && { since: deadline, isGuess: stop.isGuess }
}

function mayMeterAnotherHost({ state, host, record }: Observation): boolean {
  if (record.mappingSuspect?.isFromMeters) return true
  return (host.levels[0] ?? []).some((ref) => findOutletConflict(state, host, ref)?.code === 'outlet-name-mismatch')
}

function drawsRunningPower({ state, host, live, stop, meter: { shows, watts = 0 } }: Observation): boolean {
  const isAwake = live.verdict === 'wedged' || (stop?.kind === 'rebooting' && !stop.isAssumed)
  const mayBeAsleep = host.mayBeOff === true && !isAwake && fitsSleep(state, host, watts)
  return shows === 'running' && !mayBeAsleep
}

/** An owner's shutdown shows that a host is off until the first sign of a start, or the first attempt at one. */
function isShutdownCertain({ state, host, now, record, stop, meter }: Observation): boolean {
  if (stop?.kind !== 'shut-down' || stop.isGuess || stop.by !== 'owner') return false
  if (meter.suggests === 'running' || (record.bootGraceUntil ?? record.startingSince) !== undefined) return false
  // Some shutdown policies of HA record a reboot as a shutdown.
  return stop.isFromJournal === true || isReached(getRebootDeadline(state, host, stop, now), now)
}

/** Reports whether the host's journal showed a crash just before it went silent. */
export function hasCrashed({ state, host }: Observation): boolean {
  return getClusterFeeds(state).peers[host.cluster]?.crashedHosts?.includes(host.name) === true
}

/** Reports whether the current outage of a host with `mayBeOff` is known to be a failure. */
export function isFailureConfirmed({ outage }: HostRecord): boolean {
  return outage?.isConfirmed === true && outage.recoveredAt === undefined
}

/** Reports whether a node has not been seen since a time in which neither a watchdog nor a peer ran. */
export function isSilenceUnwatched({ isSilenceWatched, unwatchedSince }: HostRecord): boolean {
  return isSilenceWatched === false || unwatchedSince !== undefined
}

function findFailureStart({ live, record: { outage } }: Observation): Instant | undefined {
  const isOpen = outage !== undefined && outage.recoveredAt === undefined
  return isOpen ? (outage.relapsedAt ?? outage.startedAt) : live.verdictSince
}

/** Reports whether all of the host's primary outlets were turned off by hand. One powered outlet keeps it running. */
export function isTurnedOffManually({ outlets }: State, { levels: [primary = []] }: HostPolicy): boolean {
  return primary.length > 0 && primary.every((ref) => outlets[outletKey(ref)]?.manuallyOffSince !== undefined)
}

function isPathInDoubt(state: State, { refusals = [] }: Partial<LiveHostState>): boolean {
  const { isolatedSince, referencesAnswer } = getRoundState(state)
  const isRouteInDoubt = referencesAnswer !== undefined && refusals.some(({ code }) => code === 'self-isolated')
  return isRouteInDoubt || isolatedSince !== undefined
}
