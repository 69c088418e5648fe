/** The history of one host on one day. It is kept for display, and never affects a decision. */
export type HostDay = {
  readonly host: string
  /** The number of days since 1970-01-01 in UTC. */
  readonly day: number
  readonly upMs: number
  readonly downMs: number
  /** The duration of planned downtime, such as for maintenance or an update. */
  readonly plannedMs: number
  /** The wall clock time of the last probe round in which the host's state was known. */
  readonly lastSeenMs: number
  /** The wall clock time at which the host last came up. Undefined if the host was not up at `lastSeenMs`. */
  readonly upSinceMs?: number
  /**
   * Two values for each half hour: the mean response time, then the mean power draw in watts. NaN means that the value
   * was not measured.
   */
  readonly samples: Float32Array
}

/** Stores the daily history of hosts. No method throws. */
export interface HostDayStore {
  /** Returns a host's daily records starting at `fromDay`, oldest first. The list is empty if they cannot be read. */
  days(host: string, fromDay: number): readonly HostDay[]
  /** Writes the given daily records and deletes all records before `keepFromDay`. Returns false if the write fails. */
  save(days: readonly HostDay[], keepFromDay: number): boolean
}

/** Remembers until when the applications of each cluster were watched. A crash loses the last 15 minutes of that. */
export interface WatchMarks {
  /** Returns a wall clock time, or 0 if none is known. */
  getWatchedMs(cluster: string): number
  markWatched(cluster: string, wallMs: number): void
}

/** The mean measurements of a host in the half hour that starts at `wallMs`. */
export type ArchivedSample = { readonly wallMs: number; readonly responseTimeMs?: number; readonly watts?: number }

/** Provides the long-term history of each host, which is kept across restarts of the watchdog. */
export interface HostArchiveSource {
  /** Returns the host's records for the last 30 days, oldest first. Days without a record are omitted. */
  days(host: string): readonly HostDay[]
  /** Returns the wall clock time at which the host last came up, or undefined if it is not up. */
  upSinceMs(host: string): number | undefined
  /** Returns the half-hourly measurements of the last 30 days, oldest first. */
  samples(host: string): readonly ArchivedSample[]
}
