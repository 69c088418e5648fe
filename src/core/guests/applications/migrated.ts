import { readChoice } from '../../assessment/assess.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { formatGuestName } from '../../format.ts'
import { finishDns } from '../../migration/name-servers.ts'
import type { ApplicationPolicy, ApplicationRecord } from '../../state/features/applications.ts'
import { listAsChosen } from './listing.ts'

// The converter does not know the configured applications. This file completes the records that it has marked.

export function finishRecord(record: ApplicationRecord, policy: ApplicationPolicy): ApplicationRecord {
  if (!record.applications.some(({ awaitsConfiguration }) => awaitsConfiguration)) return record
  const listed = listAsChosen({ policy, record })
  return { ...record, applications: record.applications.map((application) => finishDns(application, listed)) }
}

/** Returns an event for a DNS that has lost its ring, unless its owner has chosen for it since. */
export function listLostRings({ applications }: ApplicationRecord, guest: GuestModel) {
  return applications
    .filter((application) => application.hasLostRing && readChoice(application) === 'undecided')
    .map(() => ({
      code: 'dns-ring-ended' as const,
      sentence: `The DNS in ${formatGuestName(guest)} no longer rings if it fails. Since the watchdog’s upgrade, it does not follow the guest’s other applications, and only warns. If you depend on it, choose "Let it ring" under Applications in the watchdog’s web UI.`,
    }))
}
