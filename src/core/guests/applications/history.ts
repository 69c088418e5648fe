import { isLetRing } from '../../assessment/assess.ts'
import { isSilenced } from '../../cluster/guest-state.ts'
import { getNodeTimes } from '../../cluster/node-times.ts'
import type {
  Application,
  ApplicationObservations,
  ApplicationPeriod,
  ApplicationRecord,
} from '../../state/features/applications.ts'
import { HOUR_MS, MINUTE_MS } from '../../time.ts'
import { findAllowanceMs } from './allowances.ts'
import { isBeingWorkedOn, type Surroundings } from './excuses.ts'
import { findDown, listWatched, measureOutcomeMs } from './health.ts'
import { beginPeriod, dropFuture, insertOutage, MAX_GAP_MS, type Periods, type Span } from './periods.ts'
import type { WatchedGuest } from './restart-evidence.ts'
import { listUnseenOutages } from './unseen-outages.ts'

// This file decides when the outages of an application, and the times in which it is watched, begin and end.

/** A backup or a migration leaves no trace unless it takes this long, so that an ordinary night costs no write. */
const MAX_WORK_MS = 12 * HOUR_MS
/** A stop looks like a crash until its task has been read, and so does the reboot of a container from inside. */
const UNEXPLAINED_STOP_MS = 2 * MINUTE_MS
/** A failure that is found only after its guest runs again is recorded if it is at most this old. */
const RECENT_FAILURE_MS = 15 * MINUTE_MS
/** A machine without a hardware clock boots in the past, so a clock is trusted only after this long without a jump. */
const STEADY_CLOCK_MS = HOUR_MS

/** A period that is recorded once it has been observed for `delayMs`. */
type Observed = ApplicationPeriod & { readonly delayMs?: number }

/**
 * Brings the history of a guest's applications up to date, and returns the same `history` if nothing has changed.
 * `gap` is the last time in which no watchdog is known to have watched.
 */
export function followHistory(
  watched: WatchedGuest,
  surroundings: Surroundings,
  gap: Span,
): Pick<ApplicationRecord, 'history'> & Pick<ApplicationObservations, 'pendingPeriods'> {
  const {
    policy,
    record,
    observations,
    now: { wallMs: nowMs },
  } = watched
  const applications = listWatched(watched)
  const unseenOutages = applications.length === 0 ? [] : listUnseenOutages(watched.guest, surroundings, gap)
  const before = record.history ?? {}
  const history: Record<string, Periods> = {}
  const pendingPeriods: Record<string, ApplicationPeriod> = {}
  for (const { id } of [...policy.checks, ...record.applications]) {
    let periods = before[id] ?? []
    if (nowMs - gap.untilMs >= STEADY_CLOCK_MS) periods = dropFuture(periods, nowMs)
    const application = applications.find((each) => each.id === id)
    if (application !== undefined) for (const outage of unseenOutages) periods = insertOutage(periods, outage, nowMs)
    const observed: Observed | undefined = application
      ? observe(watched, application, periods, surroundings)
      : { state: 'unwatched', sinceMs: nowMs }
    if (observed !== undefined) {
      const pending = observations.pendingPeriods?.[id]
      const period = pending?.state === observed.state ? pending : observed
      if (nowMs - period.sinceMs < (observed.delayMs ?? 0)) pendingPeriods[id] = period
      else periods = beginPeriod(periods, period)
    }
    if (periods.length > 0) history[id] = periods
  }
  const isSame = Object.keys({ ...before, ...history }).every((id) => before[id] === history[id])
  return { history: isSame ? record.history : history, pendingPeriods }
}

/** Returns undefined if the current period goes on, as it does while an application is off for less than it may be. */
function observe(
  watched: WatchedGuest,
  application: Application,
  periods: Periods,
  surroundings: Surroundings,
): Observed | undefined {
  const { guest, observations, now } = watched
  const { id } = application
  const failure = findGuestFailure(watched, application, periods, surroundings)
  if (failure !== undefined) return failure
  const { outcome = 'unknown', isExcused } = observations.health[id]?.reply ?? {}
  if (observations.excuse !== undefined || !guest.running || outcome === 'unknown' || isExcused) {
    const delayMs = isExcused || isBeingWorkedOn(guest, surroundings) ? MAX_WORK_MS : MAX_GAP_MS
    return { state: 'unwatched', sinceMs: now.wallMs, delayMs }
  }
  const last = periods.at(-1)
  const down = findDown(watched, id)
  const outcomeSinceMs = now.wallMs - (measureOutcomeMs(watched, id, outcome) ?? 0)
  // A series of answers goes on across the time in which the application was not probed.
  const sinceMs = last?.state === 'down' && outcomeSinceMs > last.sinceMs ? outcomeSinceMs : now.wallMs
  if (down !== undefined && last?.state === 'up') return { state: 'down', sinceMs: down.sinceMs }
  if (outcome === 'answered') return down === undefined ? { state: 'up', sinceMs } : undefined
  if (down !== undefined) return { state: 'down', sinceMs: outcomeSinceMs }
  // After its guest's failure, it is unknown whether an application with a habit is still dead or only asleep.
  return last?.state === 'down' && findAllowanceMs(watched, id) !== undefined
    ? { state: 'unwatched', sinceMs: now.wallMs }
    : undefined
}

/** The failure of a guest is an outage of its applications, although they are not probed and raise no alert. */
function findGuestFailure(
  { guest, now }: WatchedGuest,
  application: Application,
  periods: Periods,
  surroundings: Surroundings,
): Observed | undefined {
  const { model, facts, assess } = surroundings
  if (isSilenced(guest)) return undefined
  const { condition, cause, stop, failedMs = Infinity } = assess(guest)
  const { onboot, failedS } = facts.guestRuns?.[guest.id] ?? {}
  const outage = { state: 'down', sinceMs: now.wallMs } as const
  if (condition === 'hung') return { ...outage, sinceMs: Math.min(failedMs, now.wallMs) }
  const hasNodeFailed =
    condition === 'node-down' && stop === undefined && !facts.nodesExpectedDown?.includes(guest.node)
  if ((cause === 'failure' && condition !== 'booting' && condition !== 'stuck') || hasNodeFailed) return outage
  // A crash looks like `poweroff` from inside, so it counts only for a guest that is meant to run.
  const isUnexplained = stop?.cause === 'ha' || (stop?.cause === 'unknown' && (onboot || isLetRing(application)))
  if (isUnexplained && periods.length > 0) return { ...outage, delayMs: UNEXPLAINED_STOP_MS }
  if (failedS === undefined) return undefined
  const ageMs = (getNodeTimes(model, guest.node).nowS - failedS) * 1000
  const sinceMs = now.wallMs - ageMs
  const afterLastOutage = periods[periods.findLastIndex(({ state }) => state === 'down') + 1]
  const isMissed = afterLastOutage !== undefined && afterLastOutage.sinceMs < sinceMs
  return isMissed && ageMs < RECENT_FAILURE_MS ? { state: 'down', sinceMs } : undefined
}
