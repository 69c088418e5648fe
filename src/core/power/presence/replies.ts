import { getClusterFeeds } from '../../state/initial.ts'
import { getPolicyIndex } from '../../state/policy-index.ts'
import type { ClusterPeerStatus, HostBoot, LiveHostState, State } from '../../state/types.ts'
import { elapsedMs, type Instant } from '../../time.ts'

// This file says when a host last showed life: to a probe, through its API, or to its cluster.

/**
 * How long a host must be unresponsive before it is considered off. A short gap is not enough, because the host's
 * network stack drops packets during shutdown.
 */
export const MIN_UNRESPONSIVE_MS = 15_000
/** The maximum age of the probe results and cluster status that are used to verify that a host is off. */
export const MAX_EVIDENCE_AGE_MS = 45_000

/** Reports whether a host is up and has not missed its last round. */
export const isAlive = (liveState: LiveHostState | undefined) => liveState?.verdict === 'up' && liveState.failures === 0

/** Returns the time at which the host last replied to a probe or an uptime query, as far as this process knows. */
export function lastReplyAt(state: State, host: string): Instant | undefined {
  const probeReplyAt = state.liveHosts[host]?.lastLifeAt
  const readAt = getBootTime(state, host)?.readAt
  if (probeReplyAt === undefined || readAt === undefined) return probeReplyAt ?? readAt
  return elapsedMs(probeReplyAt, readAt) > 0 ? readAt : probeReplyAt
}

/** Returns the host's boot time, as calculated from its uptime, and the time at which the uptime was read. */
export function getBootTime(state: State, host: string): HostBoot | undefined {
  return findClusterPeerStatus(state, host)?.boots?.[host]
}

function findClusterPeerStatus(state: State, host: string): ClusterPeerStatus | undefined {
  const policy = getPolicyIndex(state.policy).host(host)
  return policy === undefined ? undefined : getClusterFeeds(state).peers[policy.cluster]
}

/** Reports whether the host has replied after `since`. */
export function hasRepliedSince(state: State, host: string, since: Instant): boolean {
  const repliedAt = lastReplyAt(state, host)
  return repliedAt !== undefined && elapsedMs(since, repliedAt) > 0
}

/**
 * Reports whether the cluster has quorum and still lists the host as a member well after the host's last reply. In that
 * case the host is still running, and only the watchdog cannot reach it.
 */
export function isStillClusterMember(state: State, host: string, now: Instant): boolean {
  const view = findClusterPeerStatus(state, host)
  if (view?.quorate !== true || !view.members.includes(host) || elapsedMs(view.at, now) > MAX_EVIDENCE_AGE_MS)
    return false
  const repliedAt = lastReplyAt(state, host)
  return repliedAt === undefined || elapsedMs(repliedAt, view.at) >= MIN_UNRESPONSIVE_MS
}

/** Reports whether a reading was taken long enough after the host's last reply to say anything about its silence. */
export function isAfterLastReply(state: State, host: string, at: Instant): boolean {
  const repliedAt = lastReplyAt(state, host)
  return repliedAt === undefined || elapsedMs(repliedAt, at) > MIN_UNRESPONSIVE_MS
}
