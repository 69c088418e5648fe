import type { Instant } from '../time.ts'
import type { Policy } from './policy.ts'
import {
  type ClusterFeeds,
  type HostRecord,
  type Meta,
  mapDurableCollections,
  type ProbeRoundState,
  type Snapshot,
  type State,
} from './types.ts'

export const EMPTY_SNAPSHOT: Snapshot = mapDurableCollections(() => ({}))

/** Returns the state at start-up. It contains the stored rows, but no probe or poll results yet. */
export function initialState(snapshot: Snapshot, policy: Policy, now: Instant): State {
  const round: ProbeRoundState = {
    key: 'now',
    round: 0,
    at: now,
    startedAt: now,
    graceFrom: now,
    lastTickAt: now,
    referencesAnswer: undefined,
    storms: {},
    storeOk: true,
    brokenProbes: [],
    stopping: false,
  }
  return {
    ...snapshot,
    liveHosts: {},
    liveDevices: {},
    liveRound: { now: round },
    feeds: {},
    liveUps: {},
    powerSites: {},
    policy,
  }
}

export const EMPTY_CLUSTER_FEEDS: ClusterFeeds = { peers: {}, peersConfigured: [] }

export function getRoundState(state: State): ProbeRoundState {
  return state.liveRound.now as ProbeRoundState
}

export function getMeta(state: State): Meta {
  return state.meta.meta ?? { key: 'meta', epoch: 0, nextId: 1 }
}

/**
 * Returns the mode in effect. This is normally the configured mode, but dry-run mode is forced if the stored state was
 * lost or may be incomplete.
 */
export function getEffectiveMode(state: State): 'dry-run' | 'act' {
  return getMeta(state).forcedDryRun === undefined ? state.policy.mode : 'dry-run'
}

export function getHostRecord(state: State, host: string): HostRecord {
  return state.hosts[host] ?? { host, cycleTimes: [] }
}

export function getClusterFeeds(state: State): ClusterFeeds {
  return state.feeds.feeds ?? EMPTY_CLUSTER_FEEDS
}
