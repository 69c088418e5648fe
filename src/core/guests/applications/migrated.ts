import { readChoice } from '../../assessment/assess.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { formatGuestName } from '../../format.ts'
import { finishDns } from '../../migration/name-servers.ts'
import type { Application, ApplicationRecord } from '../../state/features/applications.ts'
import type { State } from '../../state/types.ts'
import { listAsChosen } from './listing.ts'
import { mayHaveDns } from './name-servers.ts'
import type { WatchedGuest } from './restart-evidence.ts'

// The converter does not know the configured applications. This file completes the records that it has marked.

const ONLY_WARNS =
  'Since the watchdog’s upgrade, it does not follow the guest’s other applications, and only warns. If you depend on it, choose "Let it ring" under Applications in the watchdog’s web UI.'
const DROPPED =
  'Since the watchdog’s upgrade, it is not watched, because the guest is in another subnet, where your router may have responded in its place. If the guest is a name server, add its DNS with "Add a port or path" in the watchdog’s web UI.'

export function finishRecord(watched: WatchedGuest, cluster: string, state: State): ApplicationRecord {
  const { record } = watched
  if (!record.applications.some(({ awaitsConfiguration }) => awaitsConfiguration)) return record
  const listed = listAsChosen(watched)
  const isSearched = mayHaveDns(watched, cluster, state)
  return { ...record, applications: record.applications.map((each) => finishDns(each, listed, isSearched)) }
}

export function isUnsettled({ awaitsConfiguration, hasLostRing, isDropped }: Application): boolean {
  return Boolean(awaitsConfiguration || hasLostRing || isDropped)
}

const isUndecided = (application: Application) => readChoice(application) === 'undecided'

/** Returns the applications of a finished record as they are stored. A DNS for which its owner has chosen since is kept. */
export function listSettled({ applications }: ApplicationRecord): Application[] {
  return applications.flatMap(({ hasLostRing: _, isDropped, ...application }) =>
    isDropped && isUndecided(application) ? [] : application,
  )
}

/** Returns an event for a DNS that has lost its ring, unless its owner has chosen for it since. */
export function listLostRings({ applications }: ApplicationRecord, guest: GuestModel) {
  return applications
    .filter((application) => application.hasLostRing && isUndecided(application))
    .map(({ isDropped }) => ({
      code: 'dns-ring-ended' as const,
      sentence: `The DNS in ${formatGuestName(guest)} no longer rings if it fails. ${isDropped ? DROPPED : ONLY_WARNS}`,
    }))
}
