import type { GuestMonitorState, GuestRecoveryPolicy, VmSample } from '../state/features/guests.ts'
import { type At, elapsedMs } from '../time.ts'
import { recordPageFaults, recordRunState, resetTrackIfProcessChanged, type TrackUpdate } from './resets.ts'

const MINUTE_MS = 60_000
/** The agent logs every call inside the guest, so an active VM is queried only this often. */
const ROUTINE_AGENT_POLL_MS = 5 * MINUTE_MS
const MIN_MISSED_PINGS = 3
/**
 * If a VM stays active this long while its guest agent does not respond, the agent has stopped and the VM is not hung.
 */
const AGENT_STOPPED_AFTER_MS = 10 * MINUTE_MS

/**
 * Records a status sample of a VM. If the previous sample is older than `maxGapMs`, everything derived from that older
 * sample is discarded.
 */
export function recordSample(before: GuestMonitorState, sample: VmSample, now: At, maxGapMs: number): TrackUpdate {
  const followed = resetTrackIfProcessChanged(before, sample)
  const { sampledAt } = followed.signs
  const track = sampledAt !== undefined && elapsedMs(sampledAt, now) > maxGapMs ? { ...followed, signs: {} } : followed
  const { record, signs } = recordPageFaults(recordActivity(track, sample, now), sample, now)
  return recordRunState({ record, signs: { ...signs, sample, sampledAt: now } }, sample, now)
}

function recordActivity(track: GuestMonitorState, { state, activityBytes }: VmSample, now: At): GuestMonitorState {
  const { record, signs } = track
  if (state !== 'running') return { record, signs: { ...signs, stillSince: undefined, misses: 0 } }
  if (signs.stillSince === undefined) return { record, signs: { ...signs, stillSince: now } }
  return activityBytes === signs.sample?.activityBytes ? track : markAlive(track, now)
}

function markAlive({ record, signs }: GuestMonitorState, now: At): GuestMonitorState {
  const isAgentGone = signs.agentLostAt !== undefined && elapsedMs(signs.agentLostAt, now) >= AGENT_STOPPED_AFTER_MS
  return {
    record: isAgentGone ? { ...record, run: { ...record.run, agentAnswered: false } } : record,
    signs: { ...signs, aliveAt: now, stillSince: now, misses: 0, probesDead: false },
  }
}

/**
 * Records an agent ping. `answered` is undefined if the ping never reached the guest, which is not evidence of a hang.
 */
export function recordAgentPing(
  { record, signs }: GuestMonitorState,
  answered: boolean | undefined,
  policy: GuestRecoveryPolicy,
  now: At,
): GuestMonitorState {
  if (answered !== true) {
    const misses = answered === false ? (signs.misses ?? 0) + 1 : 0
    const agentLostAt = signs.agentLostAt ?? now
    return { record, signs: { ...signs, misses, agentLostAt, healthySince: undefined } }
  }
  const healthySince = signs.healthySince ?? now
  const outageResets = elapsedMs(healthySince, now) >= policy.clearAfterHealthyMs ? 0 : record.outageResets
  const run = { ...record.run, agentAnswered: true }
  return markAlive(
    { record: { ...record, outageResets, run }, signs: { ...signs, healthySince, agentLostAt: undefined } },
    now,
  )
}

/**
 * The addresses that replied to probes, and those that did not. An address that could not be probed is in neither list.
 */
export type ProbeReplies = { readonly answered: readonly string[]; readonly dead: readonly string[] }

/** Records probe results. A missing reply counts only if the address used to reply, since a firewall may block it. */
export function recordProbeReplies(
  { record, signs }: GuestMonitorState,
  { answered, dead }: ProbeReplies,
  now: At,
): GuestMonitorState {
  if (answered.length > 0) {
    return markAlive({ record: { ...record, run: { ...record.run, answeredAt: answered } }, signs }, now)
  }
  const probesDead = record.run.answeredAt?.every((address) => dead.includes(address)) === true
  return { record, signs: { ...signs, probesDead } }
}

export function inactiveMs({ signs }: GuestMonitorState, now: At): number {
  return signs.stillSince === undefined ? 0 : elapsedMs(signs.stillSince, now)
}

/** Reports whether a VM whose agent used to respond has shown no activity for a minute. It may just be idle. */
export function isPossiblyHung(track: GuestMonitorState, now: At): boolean {
  return track.record.run.agentAnswered === true && inactiveMs(track, now) >= MINUTE_MS
}

export function isHung(track: GuestMonitorState, { afterMs }: GuestRecoveryPolicy, now: At): boolean {
  return (
    isPossiblyHung(track, now) && inactiveMs(track, now) >= afterMs && (track.signs.misses ?? 0) >= MIN_MISSED_PINGS
  )
}

type TrackedGuest = { readonly track: GuestMonitorState }

/**
 * Selects the VMs whose guest agents are called in this poll. VMs are taken in turn from three queues, so that no queue
 * is starved: VMs that missed a ping or restarted, inactive VMs, and VMs due for a routine check. Within a queue, the
 * VM that has waited longest goes first.
 */
export function dueAgentCalls<T extends TrackedGuest>(
  all: readonly T[],
  recovers: boolean,
  max: number,
  now: At,
): readonly T[] {
  const waitedMs = ({ track: { signs } }: T) => (signs.visitedAt ? elapsedMs(signs.visitedAt, now) : Number.MAX_VALUE)
  const queueOf = (each: T) => {
    const { restart, sample, misses = 0 } = each.track.signs
    if (sample?.state !== 'running') return 'none'
    if (restart !== undefined) return 'urgent'
    if (recovers && isPossiblyHung(each.track, now)) return misses > 0 ? 'urgent' : 'still'
    // Retry sooner after a VM starts, because the first call usually comes before the guest agent is running.
    return waitedMs(each) >= (sample.uptimeS * 1000 < ROUTINE_AGENT_POLL_MS ? MINUTE_MS : ROUTINE_AGENT_POLL_MS)
      ? 'routine'
      : 'none'
  }
  const { urgent, still, routine } = Object.groupBy(
    all.toSorted((a, b) => waitedMs(b) - waitedMs(a)),
    queueOf,
  )
  const turns = Array.from({ length: max }, (_, turn) => [urgent?.[turn], still?.[turn], routine?.[turn]])
  return turns
    .flat()
    .filter((each) => each !== undefined)
    .slice(0, max)
}
