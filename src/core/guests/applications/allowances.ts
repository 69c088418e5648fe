import { type ApplicationAbsence, DOWN_AFTER_MS, type GuestApplications } from '../../state/features/applications.ts'
import { addMs, elapsedMs, HOUR_MS } from '../../time.ts'

// This file knows how long the owner allows an application to be off, and whether that time is over.

/** This is longer than a nightly backup, which must not begin a day's wait again. */
const MAX_UNPROBED_MS = 6 * HOUR_MS

/** Returns undefined for an application that has the usual six minutes. */
export function findAllowanceMs({ policy, record }: GuestApplications, id: string): number | undefined {
  const check = policy.checks.find((each) => each.id === id)
  const chosen = check === undefined ? record.applications.find((each) => each.id === id) : undefined
  const downAfterMs = check?.downAfterMs ?? policy.downAfterMs ?? chosen?.downAfterMs
  return downAfterMs === DOWN_AFTER_MS ? undefined : downAfterMs
}

/** If an application was already down when it got its allowance, its absence began with that outage. */
export function findAbsence(guest: GuestApplications, id: string): ApplicationAbsence | undefined {
  const { record, now } = guest
  const stored = record.absences?.find((each) => each.id === id)
  const down = record.down.find((each) => each.id === id)
  if (down === undefined) return stored === undefined || isOutdated(guest, stored) ? undefined : stored
  return stored ?? { id, since: addMs(now, down.sinceMs - now.wallMs), isLooping: down.isLooping }
}

/** If the probes resumed long after the allowed time was over, the application may have answered in between. */
function isOutdated(guest: GuestApplications, { id, since }: ApplicationAbsence): boolean {
  const allowanceMs = findAllowanceMs(guest, id)
  if (allowanceMs === undefined) return false
  const resumedAt = guest.observations.health[id]?.since ?? guest.now
  return elapsedMs(since, resumedAt) - allowanceMs >= Math.min(allowanceMs, MAX_UNPROBED_MS)
}

/** Reports whether an application has an allowance that it has not used up. */
export function mayBeOff(guest: GuestApplications, id: string): boolean {
  const allowanceMs = findAllowanceMs(guest, id)
  if (allowanceMs === undefined) return false
  const absence = findAbsence(guest, id)
  return absence === undefined || elapsedMs(absence.since, guest.now) < allowanceMs
}
