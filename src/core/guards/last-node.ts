import { getPresence } from '../power/presence/presence.ts'
import { listOtherNodes } from '../queries/other-nodes.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { addMs, elapsedMs, type Instant } from '../time.ts'
import type { GuardContext } from './guard.ts'

// A node whose peers are all off has nobody to report on it, just like a standalone node. This file decides when that is
// certain enough. No other node is left to contradict it, so a guess counts only if a power device agrees.

/**
 * A node's journal is read often only once it is alone. If it stops within this time of another node, its own shutdown
 * may have been missed.
 */
const JOINT_SHUTDOWN_MS = 60_000
/** A node with active HA resets itself a minute after it loses quorum. The rest allows for the time between probes. */
const SELF_FENCE_MS = 180_000

/** Reports whether the host has stopped responding as the last running node of its cluster. */
export function isLastNode(context: GuardContext): boolean {
  const { state, host, now, liveHostState, presence } = context
  const others = listOtherNodes(state, host)
  if (others === undefined || liveHostState?.verdict === 'up') return false
  for (const other of others) {
    const { verdict, failures } = state.liveHosts[other.name] ?? {}
    if (verdict !== 'down' || failures === 0) return false
    const { state: current, isGuess, power, bootsUntil } = getPresence(state, other, now)
    if (current !== 'off' || bootsUntil !== undefined || (isGuess && power.shows !== 'off')) return false
  }
  return presence.power.shows === 'running' || !wentSilentWithOtherNode(context, JOINT_SHUTDOWN_MS)
}

/** Returns when the last node stopped responding, if it may have fenced itself because another node had just left. */
export function findPossibleSelfFence(context: GuardContext): Instant | undefined {
  return wentSilentWithOtherNode(context, SELF_FENCE_MS) && isLastNode(context)
    ? findSilenceStart(context.state, context.host)
    : undefined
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
