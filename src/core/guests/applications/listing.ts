import { ringsIfWatched } from '../../assessment/assess.ts'
import type { Application, GuestApplications } from '../../state/features/applications.ts'
import { withName } from './names.ts'
import { isSamePort } from './ports.ts'

// This file combines the configuration and the stored record into the list of a guest's applications.

type Sources = Pick<GuestApplications, 'policy' | 'record'>

/** Lists the configured and the stored applications, including those that the owner has stopped watching. */
export function listApplications(guest: Sources): Application[] {
  return listAsChosen(guest).map((application) => withName(guest.record, application))
}

/** Lists the same applications without the names that are derived for them, which must not be stored with a choice. */
export function listAsChosen({ policy, record }: Sources): Application[] {
  const isReplaced = (application: Application) =>
    policy.checks.some(
      (check) => check.id === application.id || (!ringsIfWatched(application) && isSamePort(check, application)),
    )
  const stored = record.applications.filter((each) => !isReplaced(each) && (policy.discovers || ringsIfWatched(each)))
  const checks = policy.checks.map(
    (check): Application =>
      check.hasDefaultProtocol && record.protocols?.[check.id] === 'https' ? { ...check, protocol: 'https' } : check,
  )
  return [...checks, ...stored]
}
