import type { GuestMonitorState, GuestRecoveryPolicy, VmSample } from '../state/features/guests.ts'
import { elapsedMs, HOUR_MS, type Instant, MINUTE_MS } from '../time.ts'
import {
  clearObservationsIfProcessChanged,
  type GuestMonitorUpdate,
  recordPageFaults,
  recordRunState,
} from './resets.ts'

/**
 * The interval between routine calls to the guest agent of an active VM. It is long because the agent logs every call
 * inside the guest.
 */
const ROUTINE_AGENT_POLL_MS = 5 * MINUTE_MS
/** The interval between calls to an agent that is not running, if they only serve to report hangs. Each takes 3 s. */
const ABSENT_AGENT_POLL_MS = 15 * MINUTE_MS
const MIN_MISSED_PINGS = 3
/**
 * How long the guest agent of an active VM may be unresponsive before the agent is assumed to have stopped. The VM
 * itself is not considered hung in that case.
 */
const AGENT_STOPPED_AFTER_MS = 10 * MINUTE_MS

/** Records a status sample of a VM. Earlier observations are discarded if the last sample is older than `maxGapMs`. */
export function recordSample(
  before: GuestMonitorState,
  sample: VmSample,
  now: Instant,
  maxGapMs: number,
): GuestMonitorUpdate {
  const current = clearObservationsIfProcessChanged(before, sample)
  const { sampledAt } = current.observations
  const monitor =
    sampledAt !== undefined && elapsedMs(sampledAt, now) > maxGapMs ? { ...current, observations: {} } : current
  const { record, observations } = recordPageFaults(
    recordActivity(recordRunning(recordInterruption(monitor, sample), sample, now), sample, now),
    sample,
    now,
  )
  const unresponsiveSince = sample.state === 'unresponsive' ? (observations.unresponsiveSince ?? now) : undefined
  const silentSince = followSilence(monitor, sample, now)
  return recordRunState(
    { record, observations: { ...observations, sample, sampledAt: now, unresponsiveSince, silentSince } },
    sample,
    now,
  )
}

/** The node counts the packets of a VM without asking its QEMU process. */
function followSilence({ observations }: GuestMonitorState, sample: VmSample, now: Instant): Instant | undefined {
  if (sample.state !== 'unresponsive') return undefined
  return sample.activityBytes === observations.sample?.activityBytes ? (observations.silentSince ?? now) : now
}

function recordInterruption(monitor: GuestMonitorState, { state }: VmSample): GuestMonitorState {
  const { record, observations } = monitor
  const wasInterrupted = state === 'running' || state === 'stopped' ? undefined : true
  if (state === 'unresponsive' || wasInterrupted === record.run.wasInterrupted) return monitor
  return { record: { ...record, run: { ...record.run, wasInterrupted } }, observations }
}

function recordRunning(
  { record, observations }: GuestMonitorState,
  { state, process }: VmSample,
  now: Instant,
): GuestMonitorState {
  if (state !== 'running') {
    const healthySince = state === 'guest-panicked' ? undefined : observations.healthySince
    return { record, observations: { ...observations, runningSince: undefined, healthySince } }
  }
  const resumed = record.run.needsResume ? { ...record, run: { ...record.run, needsResume: undefined } } : record
  // A process that continues during its stop is still stopped.
  const isReplaced = record.stopRequest !== undefined && record.stopRequest.process !== process
  return {
    record: isReplaced ? { ...resumed, stopRequest: undefined } : resumed,
    observations: { ...observations, runningSince: observations.runningSince ?? now },
  }
}

/** Ends the outage of a VM whose agent cannot show that it is healthy, if it is still active long after it began to run. */
export function endOutageWithoutAgent(monitor: GuestMonitorState, policy: GuestRecoveryPolicy): GuestMonitorState {
  const { record, observations } = monitor
  const { runningSince, lastAliveAt } = observations
  if (record.run.agentAnswered !== undefined || runningSince === undefined || lastAliveAt === undefined) return monitor
  if (elapsedMs(runningSince, lastAliveAt) < policy.clearAfterHealthyMs) return monitor
  return { record: { ...record, outageResets: 0 }, observations }
}

function recordActivity(
  monitor: GuestMonitorState,
  { state, activityBytes }: VmSample,
  now: Instant,
): GuestMonitorState {
  const { record, observations } = monitor
  if (state !== 'running') return { record, observations: { ...observations, inactiveSince: undefined, misses: 0 } }
  if (observations.inactiveSince === undefined) return { record, observations: { ...observations, inactiveSince: now } }
  return activityBytes === observations.sample?.activityBytes ? monitor : markAlive(monitor, now)
}

export function markAlive({ record, observations }: GuestMonitorState, now: Instant): GuestMonitorState {
  const isAgentStopped =
    observations.agentLostAt !== undefined && elapsedMs(observations.agentLostAt, now) >= AGENT_STOPPED_AFTER_MS
  return {
    record: isAgentStopped ? { ...record, run: { ...record.run, agentAnswered: false } } : record,
    observations: {
      ...observations,
      lastAliveAt: now,
      inactiveSince: now,
      unresponsiveSince: undefined,
      silentSince: undefined,
      misses: 0,
      areProbesDown: false,
    },
  }
}

/**
 * Records an agent ping. `answered` is undefined if the ping never reached the guest, which is not evidence of a hang.
 */
export function recordAgentPing(
  { record, observations }: GuestMonitorState,
  answered: boolean | undefined,
  policy: GuestRecoveryPolicy | undefined,
  now: Instant,
): GuestMonitorState {
  if (answered !== true) {
    const misses = answered === false ? (observations.misses ?? 0) + 1 : 0
    const agentLostAt = observations.agentLostAt ?? now
    return { record, observations: { ...observations, misses, agentLostAt, healthySince: undefined } }
  }
  const healthySince = observations.healthySince ?? now
  const isOutageOver = policy !== undefined && elapsedMs(healthySince, now) >= policy.clearAfterHealthyMs
  const outageResets = isOutageOver ? 0 : record.outageResets
  const run = { ...record.run, agentAnswered: true }
  return markAlive(
    {
      record: { ...record, outageResets, run },
      observations: { ...observations, healthySince, agentLostAt: undefined },
    },
    now,
  )
}

/**
 * The addresses that replied to probes, and those that did not. An address that could not be probed is in neither list.
 */
export type ProbeReplies = { readonly responded: readonly string[]; readonly unresponsive: readonly string[] }

/**
 * Records the results of probing a VM's addresses. The VM is treated as unreachable only if all addresses that used to
 * reply are now unresponsive. Other addresses are ignored, because a firewall may be blocking the probes.
 */
export function recordProbeReplies(
  { record, observations }: GuestMonitorState,
  { responded, unresponsive }: ProbeReplies,
  now: Instant,
): GuestMonitorState {
  if (responded.length > 0) {
    return markAlive({ record: { ...record, run: { ...record.run, answeredAt: responded } }, observations }, now)
  }
  const areProbesDown = record.run.answeredAt?.every((address) => unresponsive.includes(address)) === true
  return { record, observations: { ...observations, areProbesDown } }
}

/** Returns the addresses at which a VM has replied to pings, with or without an agent. */
export function listRespondingAddresses({ record: { run, signs } }: GuestMonitorState): readonly string[] {
  return run.answeredAt ?? (signs?.kinds.includes('ping') ? [signs.address ?? []].flat() : [])
}

/** What has been learned about a VM whose QEMU process does not respond. */
type UnresponsiveVmReplies = {
  readonly hasAgentAnswered: boolean
  /** Whether the ping may not have reached its agent. */
  readonly isAgentUnknown: boolean
  readonly probes: ProbeReplies
  readonly hasApplicationAnswered: boolean
  readonly hasPendingChanges?: boolean
}

export function recordUnresponsiveVmReplies(
  monitor: GuestMonitorState,
  { hasAgentAnswered, isAgentUnknown, probes, hasApplicationAnswered, hasPendingChanges }: UnresponsiveVmReplies,
  now: Instant,
): GuestMonitorState {
  const addresses = listRespondingAddresses(monitor)
  const areAddressesSilent = addresses.length > 0 && addresses.every((each) => probes.unresponsive.includes(each))
  const observations = {
    ...monitor.observations,
    hasPendingChanges,
    areProbesDown: areAddressesSilent && !isAgentUnknown,
    silentSince: hasApplicationAnswered ? undefined : monitor.observations.silentSince,
  }
  const next = { record: monitor.record, observations }
  return hasAgentAnswered || probes.responded.length > 0 ? markAlive(next, now) : next
}

export function inactiveMs({ observations }: GuestMonitorState, now: Instant): number {
  return observations.inactiveSince === undefined ? 0 : elapsedMs(observations.inactiveSince, now)
}

/** Like `inactiveMs`, but page faults count as activity too. They tell an idle VM from a hung one without a probe. */
export function stalledMs(monitor: GuestMonitorState, now: Instant): number {
  const { faults } = monitor.observations
  const idleMs = inactiveMs(monitor, now)
  return faults === undefined ? idleMs : Math.min(idleMs, elapsedMs(faults.changedAt, now))
}

/** Reports whether to sample a VM that is monitored only to report hangs. Once a minute is enough while it is active. */
export function isSampleDue(monitor: GuestMonitorState, now: Instant): boolean {
  const { sampledAt, misses = 0 } = monitor.observations
  const hasMissed = monitor.record.run.agentAnswered === true && misses > 0
  return hasMissed || sampledAt === undefined || elapsedMs(sampledAt, now) >= MINUTE_MS
}

/**
 * Reports whether a VM has shown no activity for at least a minute and its guest agent has responded before. Such a VM
 * may be hung or merely idle.
 */
export function isPossiblyHung(monitor: GuestMonitorState, now: Instant): boolean {
  return monitor.record.run.agentAnswered === true && inactiveMs(monitor, now) >= MINUTE_MS
}

/** Like `isPossiblyHung`, but an agent that responded before the VM's last start counts too. That permits no reset. */
export function isSuspect(monitor: GuestMonitorState, now: Instant): boolean {
  const { run, signs } = monitor.record
  const isAgentExpected = run.agentAnswered ?? signs?.kinds.includes('agent') === true
  return isAgentExpected && inactiveMs(monitor, now) >= MINUTE_MS
}

export const isUnresponsive = ({ observations }: GuestMonitorState) => observations.sample?.state === 'unresponsive'

export const hasMissedPings = ({ observations }: GuestMonitorState) => (observations.misses ?? 0) >= MIN_MISSED_PINGS

/** Reports whether QEMU has halted the VM because its kernel signalled a panic. */
export function hasPanicked({ observations }: GuestMonitorState): boolean {
  return observations.sample?.state === 'guest-panicked'
}

/** Reports whether a panic or its watchdog device has halted the VM, so that it has to be resumed after a reset. */
export function isHalted(monitor: GuestMonitorState): boolean {
  return hasPanicked(monitor) || monitor.record.run.paused === true
}

export function mayNeedReset(monitor: GuestMonitorState, now: Instant): boolean {
  return hasPanicked(monitor) || isUnresponsive(monitor) || isPossiblyHung(monitor, now)
}

export function isHung(
  monitor: GuestMonitorState,
  { afterMs }: Pick<GuestRecoveryPolicy, 'afterMs'>,
  now: Instant,
): boolean {
  if (isUnresponsive(monitor)) return elapsedMs(monitor.observations.unresponsiveSince ?? now, now) >= afterMs
  return isPossiblyHung(monitor, now) && inactiveMs(monitor, now) >= afterMs && hasMissedPings(monitor)
}

type MonitoredGuest = {
  readonly monitorState: GuestMonitorState
  /** Set if the VM is monitored only to report hangs. It is then enough to know that its agent has responded once. */
  readonly isReportOnly: boolean
  readonly hasLockInUse: boolean
}

/** A boot goes on after the VM has been stuck in it. */
function isBooting({ sample, sampledAt, hangEndedAt }: GuestMonitorState['observations']): boolean {
  if ((sample?.uptimeS ?? 0) * 1000 < ROUTINE_AGENT_POLL_MS) return true
  return hangEndedAt !== undefined && elapsedMs(hangEndedAt, sampledAt ?? hangEndedAt) < ROUTINE_AGENT_POLL_MS
}

function getRoutineIntervalMs({ monitorState: { record, observations }, isReportOnly }: MonitoredGuest): number {
  const { agentAnswered } = record.run
  if (agentAnswered === true && observations.agentLostAt !== undefined) return MINUTE_MS
  if (agentAnswered === true && isReportOnly) return HOUR_MS
  // Retry sooner while a VM boots, because the first call usually comes before the guest agent is running.
  if (isBooting(observations)) return MINUTE_MS
  return isReportOnly ? ABSENT_AGENT_POLL_MS : ROUTINE_AGENT_POLL_MS
}

/**
 * Selects the VMs whose guest agents are called in this poll. VMs are taken round-robin from three queues, so that no
 * queue is starved:
 * 1. VMs that missed a ping or restarted.
 * 2. Inactive VMs.
 * 3. VMs that are due for a routine check.
 *
 * Within a queue, the VM that has waited longest goes first.
 */
export function selectGuestsToPoll<T extends MonitoredGuest>(
  guests: readonly T[],
  isRecoveryEnabled: boolean,
  max: number,
  now: Instant,
): readonly T[] {
  const waitedMs = ({ monitorState: { observations } }: T) =>
    observations.lastCheckedAt ? elapsedMs(observations.lastCheckedAt, now) : Number.MAX_VALUE
  const selectQueue = (guest: T) => {
    const { restart, sample, misses = 0, wasRecoveryEnabled } = guest.monitorState.observations
    if (isUnresponsive(guest.monitorState)) return guest.hasLockInUse ? 'none' : 'still'
    if (sample?.state !== 'running') return 'none'
    // A backup or a snapshot needs the agent to freeze the file systems.
    if (guest.isReportOnly && guest.hasLockInUse) return 'none'
    if (restart !== undefined) return 'urgent'
    const needsEvidence = isRecoveryEnabled || stalledMs(guest.monitorState, now) >= MINUTE_MS
    if (needsEvidence && isPossiblyHung(guest.monitorState, now)) return misses > 0 ? 'urgent' : 'still'
    if (isSuspect(guest.monitorState, now) && stalledMs(guest.monitorState, now) >= MINUTE_MS) return 'still'
    // A reset requires an earlier reply to a probe, and healthy VMs were not probed while recovery was off.
    if (isRecoveryEnabled && wasRecoveryEnabled === false) return 'routine'
    return waitedMs(guest) >= getRoutineIntervalMs(guest) ? 'routine' : 'none'
  }
  const { urgent, still, routine } = Object.groupBy(
    guests.toSorted((a, b) => waitedMs(b) - waitedMs(a)),
    selectQueue,
  )
  const turns = Array.from({ length: max }, (_, turn) => [urgent?.[turn], still?.[turn], routine?.[turn]])
  return turns
    .flat()
    .filter((guest) => guest !== undefined)
    .slice(0, max)
}
