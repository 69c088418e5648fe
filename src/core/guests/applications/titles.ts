import type { Application, ApplicationRecord, GuestApplications } from '../../state/features/applications.ts'
import { DAY_MS, elapsedMs } from '../../time.ts'
import { listWatched } from './health.ts'
import { isNamedByTitle } from './names.ts'
import { isSamePort } from './ports.ts'

// This file decides whose start page is read for its title. That happens once for each port, and when it is watched again.

/** Lists one application for each port whose title is due. A page that could not be read is tried again after a day. */
export function listTitlesToRead(guest: GuestApplications): Application[] {
  const { observations, now } = guest
  const record = dropStaleTitles(guest.record)
  const watched = listWatched({ ...guest, record })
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

function dropStaleTitles(record: ApplicationRecord): ApplicationRecord {
  const current = Object.entries(record.titleNames ?? {}).filter(
    ([port]) => !record.staleTitlePorts?.includes(Number(port)),
  )
  return { ...record, titleNames: Object.fromEntries(current) }
}

/** Each 401 may count as a failed login, whichever path of the port has sent it. */
function hasAskedForPassword({ record }: GuestApplications, port: number): boolean {
  return Object.keys(record.logins ?? {}).some((id) => id.split('/')[0] === String(port))
}
