import type {
  Application,
  ApplicationObservations,
  ApplicationRecord,
  GuestApplications,
  StartPageTitle,
} from '../../state/features/applications.ts'
import { DAY_MS, elapsedMs, HOUR_MS } from '../../time.ts'
import { measureOutcomeMs } from './health.ts'
import { listAsChosen } from './listing.ts'
import { findNameInTitle, isNamedByTitle } from './names.ts'
import { isSamePort } from './ports.ts'
import type { WatchedGuest } from './restart-evidence.ts'
import { STABLE_AFTER_MS } from './restart-loops.ts'

// This file decides when a start page is read for its title, and when that changes the name of its port.

/** A passing title, such as "Maintenance", should have gone after this time. */
const CONFIRM_AFTER_MS = HOUR_MS
const MAX_FORMER_NAMES = 16

/** Lists one application for each port whose title is due. */
export function listTitlesToRead(guest: GuestApplications): Application[] {
  return listAsChosen(guest)
    .filter((application) => mayRead(guest, application) && isDue(guest, application))
    .filter((each, index, due) => due.findIndex((other) => isSamePort(each, other)) === index)
}

function mayRead(guest: GuestApplications, application: Application): boolean {
  if (application.isIgnored || !isNamedByTitle(application)) return false
  const { outcome, httpStatus } = guest.observations.health[application.id]?.reply ?? {}
  return outcome === 'answered' && httpStatus !== undefined && !hasAskedForPassword(guest, application.port)
}

/** Each 401 may count as a failed login, whichever path of the port has sent it. */
function hasAskedForPassword({ record }: GuestApplications, port: number): boolean {
  if (record.lockedTitlePorts?.includes(port)) return true
  return Object.keys(record.logins ?? {}).some((id) => id.split('/')[0] === String(port))
}

function isDue(guest: GuestApplications, { id, port }: Application): boolean {
  const reading = guest.observations.titleReadings?.[port]
  if (reading === undefined) return true
  const ageMs = elapsedMs(reading.at, guest.now)
  if (ageMs >= (reading.candidate === undefined ? DAY_MS : CONFIRM_AFTER_MS)) return true
  // Another application may have the port after an outage. One that keeps crashing is not asked at each return.
  const workingMs = Math.min(measureOutcomeMs(guest, id, 'answered') ?? 0, guest.uptimeMs)
  return workingMs >= STABLE_AFTER_MS && workingMs < ageMs
}

type TitleChanges = {
  readonly observations: Pick<ApplicationObservations, 'titleReadings'>
  readonly record: Partial<ApplicationRecord>
}

/** A port's first reading names it at once. Any later name, or the lack of one, needs two equal readings an hour apart. */
export function recordTitle(watched: WatchedGuest, port: number, title: StartPageTitle): TitleChanges {
  const { guest, record, observations, now } = watched
  const { titleReadings } = observations
  const finished = { titleReadings: { ...titleReadings, [port]: { at: now } } }
  if (title === undefined) return { observations: finished, record: {} }
  if (typeof title !== 'string')
    return { observations: finished, record: { lockedTitlePorts: [...(record.lockedTitlePorts ?? []), port] } }
  const name = findNameInTitle(title, guest.name) ?? ''
  const stored = record.titleNames?.[port]
  if (name === stored) return { observations: finished, record: {} }
  const earlier = titleReadings?.[port]?.candidate
  const candidate = earlier?.name === name ? earlier : { name, since: now }
  if (stored === undefined || elapsedMs(candidate.since, now) >= CONFIRM_AFTER_MS)
    return { observations: finished, record: replaceName(record, port, name) }
  return { observations: { titleReadings: { ...titleReadings, [port]: { at: now, candidate } } }, record: {} }
}

function replaceName(record: ApplicationRecord, port: number, name: string): Partial<ApplicationRecord> {
  const titleNames = { ...record.titleNames, [port]: name }
  const former = record.titleNames?.[port]
  if (!former) return { titleNames }
  const others = record.formerTitleNames?.filter((each) => each !== former) ?? []
  return { titleNames, formerTitleNames: [...others, former].slice(-MAX_FORMER_NAMES) }
}
