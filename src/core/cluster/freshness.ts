import { type At, elapsedMs } from '../time.ts'
import type { Section, TimedReading } from './types.ts'

/** The default interval for polling the cluster data that is read most frequently. */
export const DEFAULT_POLL_MS = 15_000

/** Cluster data older than this is not used for decisions. The power cycle safety checks apply the same limit. */
export const MAX_VIEW_AGE_MS = 60_000

const MINUTE = 60_000
const HOUR = 60 * MINUTE

/** The age at which each kind of polled cluster data becomes stale, as a number of polls or as a fixed time. */
const MAX_AGE_BY_SECTION: Readonly<Record<Section, { readonly polls: number } | { readonly ms: number }>> = {
  status: { polls: 4 },
  resources: { polls: 4 },
  ha: { polls: 4 },
  tasks: { polls: 8 },
  node: { polls: 8 },
  storage: { polls: 8 },
  qdevice: { polls: 16 },
  votes: { polls: 16 },
  replication: { polls: 16 },
  ceph: { polls: 16 },
  // The following kinds of data are read in batches and rarely change, so they stay valid for longer.
  guests: { ms: 2 * HOUR },
  version: { ms: 2 * HOUR },
  backups: { ms: 30 * MINUTE },
  services: { ms: 30 * MINUTE },
  certificates: { ms: 4 * HOUR },
  updates: { ms: 4 * HOUR },
}

/** Returns the age in milliseconds up to which a reading of `section` is fresh. */
export function maxSectionAgeMs(section: Section, pollMs = DEFAULT_POLL_MS): number {
  const limit = MAX_AGE_BY_SECTION[section]
  return 'ms' in limit ? limit.ms : Math.max(MAX_VIEW_AGE_MS, limit.polls * pollMs)
}

export function isFresh(
  section: Section,
  read: TimedReading<unknown> | undefined,
  now: At,
  pollMs = DEFAULT_POLL_MS,
): boolean {
  return read !== undefined && elapsedMs(read.at, now) <= maxSectionAgeMs(section, pollMs)
}
