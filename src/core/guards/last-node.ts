import { readMeter } from '../power/meter.ts'
import { getPresence } from '../power/presence/presence.ts'
import { isHeldByPlan } from '../queries/plan-progress.ts'
import { activePowerOutage } from '../queries/supply.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import { getHostRecord, getMeta } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'
import { addMs, elapsedMs, type Instant, isReached } from '../time.ts'
import type { GuardContext } from './guard.ts'

// A node whose peers are all off has nobody to report on it, just like a standalone node. This file decides when that is
// certain enough. It asks for more than `isKnownOff` does, because no other node is left to contradict it.

/**
 * A node's journal is read often only once it is alone. If it stops within this time of another node, its own shutdown
 * may have been missed.
 */
const JOINT_SHUTDOWN_MS = 60_000
/** A node with active HA resets itself a minute after it loses quorum. The rest allows for the time between probes. */
const SELF_FENCE_MS = 180_000

/** Reports whether the host has stopped responding as the last running node of its cluster. */
export function isLastNode(context: GuardContext): boolean {
  const { state, host, now, liveHostState } = context
  const others = listOtherNodes(state, host)
  if (others === undefined || liveHostState?.verdict === 'up') return false
  if (!others.every((other) => isConfirmedOff(state, other, now))) return false
  return readMeter(state, host).shows === 'running' || !wentSilentWithOtherNode(context, JOINT_SHUTDOWN_MS)
}

/** Returns when the last node stopped responding, if it may have fenced itself because another node had just left. */
export function findPossibleSelfFence(context: GuardContext): Instant | undefined {
  return wentSilentWithOtherNode(context, SELF_FENCE_MS) && isLastNode(context)
    ? findSilenceStart(context.state, context.host)
    : undefined
}

/** Returns the other nodes of the host's cluster, or undefined unless every node is known and is a configured host. */
function listOtherNodes(state: State, { name, cluster }: HostPolicy): readonly HostPolicy[] | undefined {
  const { clusterSizes, clusterNodes } = getMeta(state)
  const names = clusterNodes?.[cluster]
  if (names === undefined || !names.includes(name)) return undefined
  const index = getPolicyIndex(state.policy)
  const others = names.flatMap((other) => (other === name ? [] : (index.host(other) ?? [])))
  return others.length + 1 === clusterSizes?.[cluster] ? others : undefined
}

function isConfirmedOff(state: State, host: HostPolicy, now: Instant): boolean {
  const { verdict, failures = 0 } = state.liveHosts[host.name] ?? {}
  if (verdict !== 'down' || failures === 0) return false
  const { bootGraceUntil, startingSince, mappingSuspect } = getHostRecord(state, host.name)
  if (bootGraceUntil !== undefined && !isReached(bootGraceUntil, now)) return false
  const isReadAsOff = host.levels.some((outlets) => readMeter(state, host, outlets).shows === 'off')
  if (mappingSuspect === undefined && isReadAsOff) return true
  // Without such a reading, a shutdown counts only until the first sign of a start or the first attempt at one.
  const { couldBeOff, couldBeRunning } = readMeter(state, host)
  if ((couldBeRunning && !couldBeOff) || (bootGraceUntil ?? startingSince) !== undefined) return false
  const progress = activePowerOutage(state)?.hosts[host.name]
  if (progress !== undefined && isHeldByPlan(progress)) return progress.step === 'off' && progress.offAt !== undefined
  const { stop } = getPresence(state, host, now)
  if (stop?.kind !== 'shut-down' || stop.isGuess || stop.by !== 'owner') return false
  // Some shutdown policies of HA record a reboot as a shutdown.
  return stop.isFromJournal === true || elapsedSinceMs(state, stop.at, now) >= host.bootGraceMs
}

function wentSilentWithOtherNode({ state, host }: GuardContext, withinMs: number): boolean {
  const silentAt = findSilenceStart(state, host)
  if (silentAt === undefined) return false
  return (listOtherNodes(state, host) ?? []).some((other) => {
    const otherAt = findSilenceStart(state, other)
    return otherAt !== undefined && Math.abs(elapsedMs(otherAt, silentAt)) <= withinMs
  })
}

/** Returns the time of the host's last reply. After a restart, it is estimated from the stored stop or outage. */
function findSilenceStart({ liveHosts, hosts, policy }: State, { name }: HostPolicy): Instant | undefined {
  const { stop, outage } = hosts[name] ?? {}
  const downAt = outage?.recoveredAt === undefined ? (outage?.relapsedAt ?? outage?.startedAt) : undefined
  const estimate = stop?.at ?? (downAt && addMs(downAt, -policy.failureThreshold * policy.intervalMs))
  return liveHosts[name]?.lastLifeAt ?? estimate
}
