import { isSurelyRunning } from '../../cluster/guest-runs.ts'
import { shouldRun } from '../../cluster/guest-state.ts'
import { measureSinceMs } from '../../queries/clock-step.ts'
import { isReportedDown } from '../../queries/guest-reports.ts'
import { isOverdue, PATIENCE_MS } from '../down/records.ts'
import { findClusterModel } from '../down/site.ts'
import type { DownRecord } from '../down/types.ts'
import { type GuestFate, listGuestFates } from './guests.ts'
import type { ProblemRecord } from './record.ts'
import { asOutage, type ProblemContext } from './types.ts'

// This file decides how long a problem stays open after its cause has cleared.

/** How long the end of a problem waits for the guests that should start. */
const GUEST_START_MS = 5 * 60_000
/** It waits longer for guests that the watchdog is still trying to start. */
const GUEST_REPAIR_MS = 45 * 60_000

/**
 * Reports whether a problem whose cause has cleared must stay open, because its guests may still be starting. `firing`
 * has the fingerprints of the alerts that are reported only once it has ended.
 */
export function isAwaitingGuests(
  site: ProblemContext,
  record: ProblemRecord,
  down: readonly DownRecord[],
  firing: readonly string[] = [],
): boolean {
  const { cause, goneMs = site.now.wallMs } = record
  const waitedMs = measureSinceMs(site, goneMs)
  const isHostDown =
    asOutage(cause)?.bootedMs === undefined &&
    cause.hosts?.some((host) => site.state.liveHosts[host]?.verdict === 'down')
  if (isHostDown) return false
  const isLate = (each: DownRecord) => isOverdue(each, site.now.wallMs)
  // A pause may never end, so it must not hold back another alert, such as that of the storage that causes it.
  const holdsAlertBack = firing.some((fingerprint) => !down.some(({ alerts }) => alerts.includes(fingerprint)))
  const awaitsPaused = !holdsAlertBack || waitedMs < PATIENCE_MS
  const awaited = down.filter(({ isUnprobed }) => awaitsPaused || !isUnprobed)
  // Only this problem can ring for a guest that has no alert.
  const unreported = awaited.filter(({ kind, alerts }) => kind === 'guest' && alerts.length === 0)
  if (unreported.some((each) => each.repair === 'expected' && !isLate(each))) return true
  const fates = listGuestFates(site, cause).filter(({ assessment }) => awaitsPaused || !assessment.wait?.isPaused)
  if (fates.some(({ assessment }) => assessment.wait?.isPaused)) return true
  if (waitedMs >= GUEST_REPAIR_MS) return false
  if (fates.some(isOnItsWay)) return true
  if (cause.downMs !== undefined && waitedMs < PATIENCE_MS && !down.some(isLate)) return true
  // A guest without an alert is named only by the summary, which must then not wait for its repair.
  const mayWait = ({ key }: GuestFate) => waitedMs < GUEST_START_MS || isReportedDown(site.state, key)
  if (fates.some((fate) => fate.outlook?.kind === 'expected' && mayWait(fate))) return true
  if (waitedMs >= GUEST_START_MS) return false
  return areGuestsUnread(site, record) || fates.some(mayStart)
}

/** A start can be listed before the guest's record has seen it, and has said whether a sign of life is owed. */
function isOnItsWay({ assessment: { condition, stoppedMs, wait } }: GuestFate): boolean {
  return wait !== undefined || (condition === 'booting' && stoppedMs !== undefined)
}

/** A guest that has only just been listed as running may still have its status from before the failure. */
function mayStart({ guest, progress, context }: GuestFate): boolean {
  if (progress === 'down') return shouldRun(guest) !== false && guest.ha?.state !== 'error'
  if (progress !== 'back') return true
  return guest.running === true && !isSurelyRunning(guest, context.evidence.guestRuns, context.now.wallMs)
}

export function areGuestsUnread(site: ProblemContext, { cause, guests }: ProblemRecord): boolean {
  const model = findClusterModel(site, cause.cluster)
  return guests.length > 0 && model?.trusted === false && model.guests.length === 0
}
