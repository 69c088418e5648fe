import { isManagedByHa, shouldRun } from '../cluster/guest-state.ts'
import { MISSED_AFTER_S } from '../cluster/guest-stops.ts'
import { withLastAnswer, withLastAnswers } from '../cluster/last-answers.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import type { GuestOutages } from '../state/features/guests.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import { type Instant, MINUTE_MS } from '../time.ts'
import { isMissedForApplication, listApplicationFailures } from './applications.ts'
import { findStanding, type Standing } from './condition.ts'
import { listExcuses } from './excuses.ts'
import { findGuestRelapse, listFailureStarts, REPEATED_FAILURE_COUNT } from './outages.ts'
import { isOwnFault } from './own-faults.ts'
import {
  type ApplicationFailure,
  EXCUSE_EFFECTS,
  type Excuse,
  type Excused,
  type GuestAssessment,
  type GuestFacts,
} from './types.ts'

// The assessment says what a guest is doing. Checks, problems, remedies and screens say what follows from that.

export { SUPERSEDED } from './applications.ts'
export { START_MS } from './condition.ts'
export { findExplainingTask } from './excuses.ts'
export { isOwnBoot, isOwnFault } from './own-faults.ts'
export { followReboots, keepsRebooting, MAX_DAILY_REBOOTS } from './reboots.ts'
export { isLetRing, readChoice, ringsIfWatched } from './ringing.ts'

export type AssessedGuest = GuestAssessment & { readonly guest: GuestModel }

/** By then, a stopped guest that should run has been reported. */
const BRIEF_STOP_MS = 4 * MINUTE_MS

const WORKING: GuestAssessment = { condition: 'working', isLeftOff: false, excuses: [], applications: [] }

const getTroubledIds = memoizeByIdentity(
  ({ evidence }: GuestFacts) => new Set(evidence.applications?.listTroubledIds()),
)

export function assessGuest(listed: GuestModel, facts: GuestFacts): GuestAssessment {
  const guest = withLastAnswer(listed)
  const standing = findStanding(guest, facts)
  const report = getTroubledIds(facts).has(guest.id) ? facts.evidence.applications?.describe(guest) : undefined
  if (standing.condition === 'working' && report === undefined) return WORKING
  const applications = report === undefined ? [] : listApplicationFailures(guest, standing, report, facts)
  const outages = facts.evidence.findOutages?.(guest.id)
  const sinceMs = findSinceMs(standing, applications, outages)
  const excuses = listExcuses(guest, standing, sinceMs ?? facts.now.wallMs, facts)
  const assessment = {
    ...standing,
    sinceMs,
    isLeftOff: isLeftOff(guest, standing),
    isMissedForApplication: isMissedForApplication(guest, standing, facts),
    excuses,
    report,
    applications,
  }
  if (!hasOwnFailure(guest, assessment, facts)) return assessment
  const nowMs = facts.now.wallMs
  const failureCount = listFailureStarts(outages, sinceMs ?? nowMs, nowMs, findGuestRelapse(applications)).length
  // The third failure rings even if a reset is about to cure it.
  const isRepeated = failureCount >= REPEATED_FAILURE_COUNT
  return { ...assessment, failureCount, excuses: excuses.filter(({ code }) => code !== 'reset' || !isRepeated) }
}

function findSinceMs(
  { failedMs }: Standing,
  applications: readonly ApplicationFailure[],
  outages: GuestOutages | undefined,
) {
  const currentMs = [failedMs ?? [], applications.flatMap(({ rings, sinceMs }) => (rings ? sinceMs : []))].flat()
  const storedMs = outages?.isOpen ? outages.startsMs.slice(-1) : []
  return currentMs.length === 0 ? undefined : Math.min(...currentMs, ...storedMs)
}

function hasOwnFailure(guest: GuestModel, assessment: GuestAssessment, facts: GuestFacts): boolean {
  const { condition, failedMs, excuses, applications } = assessment
  if (isWaived(assessment) || assessment.isLeftOff) return false
  if (condition !== 'working')
    return hasFailed(guest, assessment, facts) && isOwnFault(guest, { atMs: failedMs, excuses }, facts)
  // An answer ends a failure, unless it is part of a restart loop.
  return applications
    .filter(({ rings, application }) => rings && (!application.isAnswering || application.down?.isLooping))
    .some((failure) => isOwnFault(guest, failure, facts))
}

function hasFailed(guest: GuestModel, assessment: GuestAssessment, { now }: GuestFacts): boolean {
  const { condition, cause, stop, failedMs = now.wallMs } = assessment
  switch (condition) {
    case 'hung':
    case 'frozen':
      return cause === 'failure'
    case 'booting':
    case 'stuck':
      return cause === 'failure' && assessment.wait !== undefined
    case 'stopped': {
      const isMissed =
        cause === 'unexplained' && isExpectedToRun(guest, assessment) && explainDelay(assessment) === undefined
      return (
        stop?.cause === 'oom' || stop?.cause === 'crash' || (isMissed && now.wallMs - failedMs >= MISSED_AFTER_S * 1000)
      )
    }
    default:
      return false
  }
}

/** Reports whether "Start at boot", HA or an application that rings says that a stopped guest should run. */
export function isExpectedToRun(guest: GuestModel, assessment: GuestAssessment): boolean {
  return shouldRun(guest) === true || assessment.isMissedForApplication === true
}

/** The owner of a guest with "Start at boot" expects it to come back with its node. */
function isLeftOff(guest: GuestModel, { cause, stop }: Standing): boolean {
  // The request to HA is known before the stop, and also while the guest's node is away.
  if (isManagedByHa(guest) && shouldRun(guest) === false && guest.running !== true) return cause !== 'failure'
  return cause === 'person' && stop !== undefined && (stop.cause !== 'node-stop' || shouldRun(guest) === false)
}

/** Lists the guests that do not work, or have an application in trouble. A check needs to look at no others. */
export const listTroubledGuests = memoizeByIdentity((facts: GuestFacts): readonly AssessedGuest[] =>
  withLastAnswers(facts.model).guests.flatMap((guest) => {
    const assessment = guest.template ? WORKING : assessGuest(guest, facts)
    return assessment === WORKING ? [] : { ...assessment, guest }
  }),
)

export function findExcuse({ excuses }: Excused, effect: (typeof EXCUSE_EFFECTS)[Excuse['code']]): Excuse | undefined {
  return excuses.find(({ code }) => EXCUSE_EFFECTS[code] === effect)
}

export const isWaived = (excused: Excused) => findExcuse(excused, 'waives') !== undefined

/** Returns the reason to suppress a new alert. */
export const explainDelay = (excused: Excused) => findExcuse(excused, 'delays')?.sentence

/** Reports whether a stop has lasted for longer than the first half of a restart would. */
export function hasStayedStopped({ condition, stoppedMs = 0 }: GuestAssessment, now: Instant): boolean {
  return condition === 'stopped' && now.wallMs - stoppedMs >= BRIEF_STOP_MS
}
