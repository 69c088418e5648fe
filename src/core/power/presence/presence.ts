import type { ClusterModel } from '../../cluster/model-types.ts'
import { hostsShutDownByPlan } from '../../queries/plan-progress.ts'
import type { HostStop } from '../../state/features/evidence.ts'
import type { RequestPurpose } from '../../state/features/power.ts'
import type { PresenceState, Responsible } from '../../state/features/presence.ts'
import { getHostRecord, getRoundState } from '../../state/initial.ts'
import { memoizeByState } from '../../state/memoize.ts'
import { nodeToHostName } from '../../state/node-hosts.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { getPolicyIndex } from '../../state/policy-index.ts'
import type { State } from '../../state/types.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { findTargetOperation } from '../arbiter.ts'
import { isManagedElsewhere } from '../managed-elsewhere.ts'
import { isKeptOffOnRequest } from '../outlets.ts'
import { hasRequest } from '../requests.ts'
import { type Doubt, findDoubt } from './doubts.ts'
import { type Meter, readMeter } from './meter.ts'
import { isAfterLastReply } from './replies.ts'
import {
  findPowerOn,
  findReboot,
  isFailureConfirmed,
  isTurnedOffManually,
  MAX_SERVICE_START_MS,
  type Observation,
  SIGNS,
  type Sign,
  type SignName,
} from './signs.ts'
import { findFirmwareDeadline, findStandingStop } from './stops.ts'
import { type RecordedState, TRANSITIONS } from './transitions.ts'

// Code outside this folder reads presence through this file, and feeds it through record.ts.

export type { Doubt } from './doubts.ts'
export { findPowerRestoration } from './power-restorations.ts'
export { getBootTime, hasRepliedSince, isAlive, isStillClusterMember, lastReplyAt } from './replies.ts'
export { METER_SETTLE_MS } from './signs.ts'
export { findStandingStop, getRebootDeadline, MAX_STOP_DURATION_MS } from './stops.ts'

/** How long a host that has come back may take to rejoin its cluster. */
const REJOIN_MS = 3 * 60_000

/** Whether a host is on, and why. It says what is; the guards say what may be done. */
export type Presence = {
  readonly state: PresenceState
  readonly since: Instant
  /** The deadline of `starting` or `stopping`, if it has one. */
  readonly until: Instant | undefined
  /** Who took the host down. It is undefined if the host runs, or if nobody is known to have done so. */
  readonly by: Responsible | undefined
  /** The row of the table that decided. It is undefined if none applies, because the host has not been probed yet. */
  readonly evidence: SignName | undefined
  /** Whether the evidence also allows another state. */
  readonly isGuess: boolean
  /** Why the host may be off instead of hung. It outlasts the deadline after which the host is reported as failed. */
  readonly doubt: Doubt | undefined
  /** What its power devices show, for actions that need a second witness, and for messages. */
  readonly power: Pick<Meter, 'shows' | 'watts' | 'at'>
  /** The end of the time to boot that the host has been given, while that lasts. */
  readonly bootsUntil: Instant | undefined
  /** The deadline of the reboot that the host has announced, until it has passed. */
  readonly rebootsUntil: Instant | undefined
  /** The time until which a host that is silent after its owner's reboot may be writing its firmware. */
  readonly firmwareUntil: Instant | undefined
  /** The shutdown or reboot that the host has announced and not come back from. */
  readonly stop: HostStop | undefined
  /**
   * Why its absence is no reason for an alert:
   * - `left-off`: its owner has shut it down, or it has `mayBeOff`. This ends if it fails on its way down or up.
   * - `planned`: it is in maintenance or other planned work, is rebooting, or has only just come back.
   */
  readonly excuse: 'left-off' | 'planned' | undefined
}

/**
 * Returns the state of a host. It follows from the stored record and the current evidence alone, so a restarted process,
 * another instance and a prediction all reach the same conclusion.
 */
export function getPresence(state: State, host: HostPolicy, now = getRoundState(state).lastTickAt): Presence {
  return derivePresence(state, host, now)
}

const derivePresence = memoizeByState((state: State, host: HostPolicy, now): Presence => {
  const observation = observe(state, host, now)
  const { to, on, sign } = findTransition(observation)
  return {
    state: to,
    since: sign?.since ?? getRoundState(state).startedAt,
    until: sign?.until,
    by: to === 'running' ? undefined : findResponsible(observation, to),
    evidence: on,
    isGuess: sign?.isGuess === true,
    doubt: findDoubt(observation, on),
    power: readPower(observation),
    bootsUntil: findPowerOn(state, host, now)?.until,
    rebootsUntil: findReboot(observation)?.until,
    firmwareUntil: findFirmwareDeadline(state, host, observation.stop, now),
    stop: observation.stop,
    excuse: findExcuse(observation, to),
  }
})

/** Returns the presence of the host with this name, or undefined if no such host is configured. */
export function findPresence(state: State, name: string, now?: Instant): Presence | undefined {
  const host = getPolicyIndex(state.policy).host(name)
  return host && getPresence(state, host, now)
}

/** Returns a phrase that completes "It is off, because ...". */
export function describeSign(evidence: SignName): string {
  return SIGNS[evidence].reason
}

function observe(state: State, host: HostPolicy, now: Instant): Observation {
  return {
    state,
    host,
    now,
    live: state.liveHosts[host.name] ?? {},
    record: getHostRecord(state, host.name),
    stop: findStandingStop(state, host),
    meter: readMeter(state, host),
  }
}

/**
 * A fallback device, such as a BMC, counts if the primary one shows nothing. A reading does not show that the host is off
 * if it has replied since, or if its outlet may be the wrong one.
 */
function readPower({ state, host, record, meter }: Observation): Presence['power'] {
  const fallbacks = meter.shows === 'unknown' ? host.levels.slice(1) : []
  const meters = fallbacks.map((outlets) => readMeter(state, host, outlets))
  const { shows, watts, at } = meters.find((each) => each.shows !== 'unknown') ?? meter
  if (shows !== 'off') return { shows, watts, at }
  const isTrusted = record.mappingSuspect === undefined && (at === undefined || isAfterLastReply(state, host.name, at))
  return { shows: isTrusted ? 'off' : 'unknown', watts, at }
}

function findTransition(observation: Observation): { to: PresenceState; on?: SignName; sign?: Sign } {
  const recorded = getRecordedState(observation)
  for (const { from, on, to } of TRANSITIONS) {
    const sign = from.includes(recorded) && SIGNS[on].find(observation)
    if (sign) return { to, on, sign }
  }
  return { to: 'unknown' }
}

/** Reads the last known state from the fields of the record. */
function getRecordedState({ record, stop }: Observation): RecordedState {
  if ((record.bootGraceUntil ?? record.startingSince) !== undefined || stop?.kind === 'rebooting') return 'starting'
  if (record.standbySince !== undefined) return 'off'
  return stop === undefined ? 'running' : 'stopping'
}

const RESPONSIBLE_BY_PURPOSE: Readonly<Record<RequestPurpose, Responsible>> = {
  operator: 'owner',
  maintenance: 'owner',
  ups: 'plan',
  update: 'update',
  recovery: 'recovery',
}

/** A person outranks the plan, and the plan outranks everything else. */
function findResponsible(observation: Observation, current: PresenceState): Responsible | undefined {
  const { state, host, record, stop } = observation
  const { name } = host
  if (isKeptOffOnRequest(state, host) || isTurnedOffManually(state, host)) return 'owner'
  if (stop?.kind === 'shut-down' && stop.by === 'owner') return 'owner'
  if (hostsShutDownByPlan(state)?.has(name)) return 'plan'
  const operation = findTargetOperation(state, name)
  if (operation !== undefined) return RESPONSIBLE_BY_PURPOSE[operation.purpose]
  if (stop !== undefined) return stop.by
  if (hasRequest(state, name, 'maintenance') || findExcuse(observation, current) === 'left-off') return 'owner'
  if (hasRequest(state, name, 'update')) return 'update'
  const { outage } = record
  return outage !== undefined && outage.cycles > 0 && outage.recoveredAt === undefined ? 'recovery' : undefined
}

function findExcuse(observation: Observation, current: PresenceState): Presence['excuse'] {
  const { state, host, now, live, record, stop } = observation
  const isAway = current === 'stopping' || current === 'off' || current === 'starting'
  if (isAway && mayBeLeftOff(state, host, stop)) return 'left-off'
  const isRejoining = live.returnedAt && record.outage === undefined && elapsedMs(live.returnedAt, now) < REJOIN_MS
  return isManagedElsewhere(state, host) || findReboot(observation) || isRejoining ? 'planned' : undefined
}

function mayBeLeftOff(state: State, { name, mayBeOff = false }: HostPolicy, stop: HostStop | undefined): boolean {
  if (stop?.kind === 'shut-down') return stop.by === 'owner' || mayBeOff
  return mayBeOff && !isFailureConfirmed(getHostRecord(state, name))
}

/** Reports whether the host's excuse is `left-off`. For most hosts, this costs much less than their whole presence. */
export function isLeftOff(state: State, host: HostPolicy, now: Instant): boolean {
  return mayBeLeftOff(state, host, findStandingStop(state, host)) && getPresence(state, host, now).excuse === 'left-off'
}

/**
 * Reports whether somebody has taken the host out of its cluster. A guess is not enough unless the host was seen to leave,
 * because it may be running on the other side of a network partition.
 */
export function isTakenDown({ state, by, isGuess, stop }: Presence): boolean {
  if (state !== 'off' && state !== 'stopping') return state === 'starting' && by === 'plan'
  return stop?.kind === 'shut-down' || by === 'plan' || (by === 'owner' && !isGuess)
}

const OUT_OF_REACH_SIGNS: readonly SignName[] = ['seen-by-peers', 'runs-watchdog', 'network-in-doubt']

/**
 * Returns what a message may call a host that fails its probes. A silent host that may still be running is only "not
 * responding", and its guests must not be called down either.
 */
export function findCondition(state: State, name: string): 'down' | 'not responding' | 'wedged' | undefined {
  const host = getPolicyIndex(state.policy).host(name)
  const { verdict, bootingSince, guestReply, wedgedRounds = 0 } = state.liveHosts[name] ?? {}
  if (verdict === 'wedged') return verdict
  if (host === undefined || verdict === 'up') return undefined
  const observation = observe(state, host, getRoundState(state).lastTickAt)
  if (OUT_OF_REACH_SIGNS.some((sign) => SIGNS[sign].find(observation))) return 'not responding'
  if (verdict !== 'down') return undefined
  // The verdict stays `down` for the whole boot grace, although the host may have started its guests long ago.
  const hasBooted = bootingSince !== undefined && elapsedMs(bootingSince, observation.now) >= MAX_SERVICE_START_MS
  return hasBooted || wedgedRounds > 0 || guestReply !== undefined ? 'not responding' : 'down'
}

/**
 * Reports whether the guests of a node have gone down with it. A node that is only offline may be cut off from the others,
 * and one that only fails its probes may be cut off from the watchdog. Both still run their guests.
 */
export function isNodeDead(state: State, { cluster, nodes }: ClusterModel, node: string): boolean {
  const host = nodeToHostName(state, cluster, node)
  const { verdict, guestReply, failures = 0 } = state.liveHosts[host] ?? {}
  if (guestReply !== undefined) return false
  if ((verdict === 'up' && failures === 0) || findPresence(state, host)?.evidence === 'runs-watchdog') return false
  const isOffline = nodes.some(({ name, online }) => name === node && online === false)
  return findCondition(state, host) === 'down' || (failures > 0 && isOffline)
}
