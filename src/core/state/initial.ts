import type { At } from '../time.ts'
import type { Policy } from './policy.ts'
import {
  type ClusterFeeds,
  type HostRecord,
  type Meta,
  mapDurable,
  type ProbeRoundState,
  type Snapshot,
  type State,
} from './types.ts'

export const EMPTY_SNAPSHOT: Snapshot = mapDurable(() => ({}))

/** Returns the state of a new process, which has the stored rows but no observations. */
export function initialState(snapshot: Snapshot, policy: Policy, now: At): State {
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
    brokenChannels: [],
    stopping: false,
  }
  return {
    ...snapshot,
    hostsNow: {},
    devicesNow: {},
    roundNow: { now: round },
    feeds: {},
    upsNow: {},
    powerSites: {},
    policy,
  }
}

export const NO_FEEDS: ClusterFeeds = { peers: {}, peersConfigured: [] }

export function roundOf(state: State): ProbeRoundState {
  return state.roundNow.now as ProbeRoundState
}

export function metaOf(state: State): Meta {
  return state.meta.meta ?? { key: 'meta', epoch: 0, nextId: 1 }
}

/** Returns the effective mode. After the state was lost, it is dry-run regardless of the configuration. */
export function modeOf(state: State): 'dry-run' | 'act' {
  return metaOf(state).forcedDryRun === undefined ? state.policy.mode : 'dry-run'
}

export function hostRecordOf(state: State, host: string): HostRecord {
  return state.hosts[host] ?? { host, cycleTimes: [] }
}

export function feedsOf(state: State): ClusterFeeds {
  return state.feeds.feeds ?? NO_FEEDS
}
