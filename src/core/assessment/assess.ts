import { isManagedByHa, shouldRun } from '../cluster/guest-state.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import { type Instant, MINUTE_MS } from '../time.ts'
import { listApplicationFailures } from './applications.ts'
import { findStanding, type Standing } from './condition.ts'
import { listExcuses } from './excuses.ts'
import { EXCUSE_EFFECTS, type Excuse, type Excused, type GuestAssessment, type GuestFacts } from './types.ts'

// The assessment says what a guest is doing. Checks, problems, remedies and screens say what follows from that.

export { isWorthRinging } from './applications.ts'
export { findExplainingTask } from './excuses.ts'

export type AssessedGuest = GuestAssessment & { readonly guest: GuestModel }

/** By then, a stopped guest that should run has been reported. */
const BRIEF_STOP_MS = 4 * MINUTE_MS

const WORKING: GuestAssessment = { condition: 'working', isLeftOff: false, excuses: [], applications: [] }

const getTroubledIds = memoizeByIdentity(
  ({ evidence }: GuestFacts) => new Set(evidence.applications?.listTroubledIds()),
)

export function assessGuest(guest: GuestModel, facts: GuestFacts): GuestAssessment {
  const standing = findStanding(guest, facts)
  const report = getTroubledIds(facts).has(guest.id) ? facts.evidence.applications?.describe(guest) : undefined
  if (standing.condition === 'working' && report === undefined) return WORKING
  const applications = report === undefined ? [] : listApplicationFailures(guest, standing, report, facts)
  const startsMs = [standing.failedMs, ...applications.flatMap(({ rings, sinceMs }) => (rings ? sinceMs : []))]
  const knownMs = startsMs.filter((ms) => ms !== undefined)
  const sinceMs = knownMs.length === 0 ? undefined : Math.min(...knownMs)
  const excuses = listExcuses(guest, standing, sinceMs ?? facts.now.wallMs, facts)
  return { ...standing, sinceMs, isLeftOff: isLeftOff(guest, standing), excuses, report, applications }
}

/** The owner of a guest with "Start at boot" expects it to come back with its node. */
function isLeftOff(guest: GuestModel, { cause, stop }: Standing): boolean {
  // The request to HA is known before the stop, and also while the guest's node is away.
  if (isManagedByHa(guest) && shouldRun(guest) === false && guest.running !== true) return cause !== 'failure'
  return cause === 'person' && stop !== undefined && (stop.cause !== 'node-stop' || shouldRun(guest) === false)
}

/** Lists the guests that do not work, or have an application in trouble. A check needs to look at no others. */
export const listTroubledGuests = memoizeByIdentity((facts: GuestFacts): readonly AssessedGuest[] =>
  facts.model.guests.flatMap((guest) => {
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
