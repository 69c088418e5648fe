const MINUTE_S = 60
const HOUR_S = 3600
const DAY_S = 24 * HOUR_S

/** The default schedule of a replication job. */
const DEFAULT_SCHEDULE = '*/15'

/**
 * Estimates the longest gap between two runs of a schedule (a Proxmox calendar event), in seconds. The result is used
 * to decide when a job is overdue. Unrecognized schedules are treated as daily.
 */
export function scheduleIntervalS(schedule = DEFAULT_SCHEDULE): number {
  const normalized = schedule.trim().toLowerCase()
  const namedIntervalS = NAMED_SCHEDULE_INTERVALS_S[normalized]
  if (namedIntervalS !== undefined) return namedIntervalS
  // A schedule that names weekdays can have a gap of up to a week.
  if (/\b(?:mon|tue|wed|thu|fri|sat|sun)/.test(normalized)) return 7 * DAY_S
  const minutes = /^(?:\*:)?(?:\d+)?[*]?\/(\d+)$/.exec(normalized)?.[1]
  if (minutes !== undefined) return Number(minutes) * MINUTE_S
  const hours = /^(?:\*|\d+)\/(\d+):\d+$/.exec(normalized)?.[1]
  if (hours !== undefined) return Number(hours) * HOUR_S
  if (/^\*:\d+(?:,\d+)*$/.test(normalized) || /^\d+(?:,\d+)*$/.test(normalized)) return HOUR_S
  return DAY_S
}

const NAMED_SCHEDULE_INTERVALS_S: Readonly<Record<string, number | undefined>> = {
  minutely: MINUTE_S,
  hourly: HOUR_S,
  daily: DAY_S,
  weekly: 7 * DAY_S,
  monthly: 31 * DAY_S,
}
