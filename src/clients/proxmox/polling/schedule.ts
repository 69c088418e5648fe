import type { ApiFailure, Section } from '../../../core/cluster/types.ts'

/**
 * Each lane is a separate polling loop that requests its sections one at a time. Lanes run in parallel, so that slow
 * requests do not delay quick ones.
 */
export const LANES = ['quick', 'steady', 'slow'] as const
export type Lane = (typeof LANES)[number]

type PollSchedule = {
  readonly lane: Lane
  /** The interval, either as a multiple of the poll interval or in minutes. */
  readonly every: { readonly polls: number } | { readonly minutes: number }
  /**
   * Marks an expensive section that is the same on every node. It is polled on only one node, which should have quorum.
   */
  readonly once?: true
}

const POLL_SCHEDULES: Readonly<Record<Section, PollSchedule>> = {
  status: { lane: 'quick', every: { polls: 1 } },
  resources: { lane: 'quick', every: { polls: 1 } },
  ha: { lane: 'quick', every: { polls: 1 } },
  tasks: { lane: 'steady', every: { polls: 2 } },
  node: { lane: 'steady', every: { polls: 2 } },
  storage: { lane: 'steady', every: { polls: 2 } },
  qdevice: { lane: 'steady', every: { polls: 4 } },
  votes: { lane: 'steady', every: { polls: 4 }, once: true },
  replication: { lane: 'steady', every: { polls: 4 } },
  // The guest reader runs on every poll, but reads only the guests whose cached settings are out of date.
  guests: { lane: 'slow', every: { polls: 1 } },
  ceph: { lane: 'slow', every: { polls: 4 }, once: true },
  version: { lane: 'slow', every: { minutes: 10 } },
  backups: { lane: 'slow', every: { minutes: 5 }, once: true },
  services: { lane: 'slow', every: { minutes: 5 } },
  certificates: { lane: 'slow', every: { minutes: 60 } },
  updates: { lane: 'slow', every: { minutes: 60 } },
}

/**
 * Requests that are forbidden or unsupported are retried only rarely, because the result does not change until an
 * operator intervenes.
 */
const SLOW_RETRY_MS = 600_000
const SLOW_RETRY_CODES: ReadonlySet<ApiFailure> = new Set(['forbidden', 'not-supported'])

/** After any other failure, a section is retried within this many polls. */
const RETRY_POLLS = 4
/** The first poll of these sections is delayed by up to a minute, to avoid a burst of requests at startup. */
const STAGGERED_SECTIONS: ReadonlySet<Section> = new Set(['services', 'certificates', 'updates', 'backups'])
const STAGGER_MS = 60_000

export function laneOf(section: Section): Lane {
  return POLL_SCHEDULES[section].lane
}

export function isClusterWide(section: Section): boolean {
  return POLL_SCHEDULES[section].once === true
}

/** Returns the delay before the first poll of a section. `random` is between 0 and 1. */
export function initialDelayMs(section: Section, random: number): number {
  return STAGGERED_SECTIONS.has(section) ? random * STAGGER_MS : 0
}

/** Returns the milliseconds until the next poll of a section. */
export function intervalMs(section: Section, pollMs: number, failure?: ApiFailure): number {
  const { every } = POLL_SCHEDULES[section]
  const usualMs = 'polls' in every ? every.polls * pollMs : Math.max(every.minutes * 60_000, pollMs)
  if (failure === undefined) return usualMs
  // The cluster status is still polled at the normal interval, because that is how restored access is detected.
  if (SLOW_RETRY_CODES.has(failure)) return section === 'status' ? usualMs : Math.max(usualMs, SLOW_RETRY_MS)
  return Math.min(usualMs, RETRY_POLLS * pollMs)
}
