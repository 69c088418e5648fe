import type { Application, GuestApplications } from '../../state/features/applications.ts'
import { DAY_MS, elapsedMs } from '../../time.ts'
import { listWatched } from './health.ts'
import { isNamedByTitle } from './names.ts'
import { isSamePort } from './ports.ts'

// This file decides whose start page is read for its title. That happens once for each port.

/** Lists one application for each port whose title is due. A page that could not be read is tried again after a day. */
export function listTitlesToRead(guest: GuestApplications): Application[] {
  const { record, observations, now } = guest
  const watched = listWatched(guest)
  const isDue = (application: Application) => {
    const { id, port } = application
    if (record.titleNames?.[port] !== undefined || !isNamedByTitle(application)) return false
    const { outcome, httpStatus } = observations.health[id]?.reply ?? {}
    if (outcome !== 'answered' || httpStatus === undefined || hasAskedForPassword(guest, port)) return false
    const triedAt = observations.titlesTriedAt?.[port]
    return triedAt === undefined || elapsedMs(triedAt, now) >= DAY_MS
  }
  return watched.filter(isDue).filter((each, index, due) => due.findIndex((other) => isSamePort(each, other)) === index)
}

/** Each 401 may count as a failed login, whichever path of the port has sent it. */
function hasAskedForPassword({ record }: GuestApplications, port: number): boolean {
  return Object.keys(record.logins ?? {}).some((id) => id.split('/')[0] === String(port))
}
