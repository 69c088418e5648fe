import { isLetRing } from '../../assessment/assess.ts'
import type { ClusterContext } from '../../checks/frame/check.ts'
import { isSilenced } from '../../cluster/guest-state.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { formatGuestName, formatList } from '../../format.ts'
import { findAlertGuest, findCheckContext } from '../down/site.ts'
import type { GuestFate } from '../grouping/guests.ts'
import type { AwaitedApplication, ProblemRecord, ResolutionSummary } from '../grouping/record.ts'
import type { ProblemContext } from '../grouping/types.ts'

// A guest is back with any sign of life. This file keeps its all-clear from passing over the applications that ring.

/** Further applications are only counted. */
const MAX_TITLES = 10

export function listAwaitedApplications(fates: readonly GuestFate[]): readonly AwaitedApplication[] {
  return fates.flatMap(({ guest, context, progress }) =>
    progress === 'back' ? listSilentApplications(guest, context) : [],
  )
}

function listSilentApplications(guest: GuestModel, { model, evidence }: ClusterContext): readonly AwaitedApplication[] {
  if (isSilenced(guest)) return []
  const { applications = [] } = evidence.applications?.describe(guest) ?? {}
  return applications
    .filter((application) => isLetRing(application) && !application.hasAnsweredSinceBoot)
    .map(({ id, title }) => ({
      cluster: model.cluster,
      guest: guest.id,
      id,
      title: `${title} in ${formatGuestName(guest)}`,
    }))
}

/** A summary that could not be sent at once leaves out the applications that have responded since it was written. */
export function withoutAnsweredApplications(site: ProblemContext, record: ProblemRecord): ProblemRecord {
  const { ending } = record
  if (ending?.awaitedApplications === undefined) return record
  const awaitedApplications = ending.awaitedApplications.filter(({ cluster, guest: guestId, id }) => {
    const [guest, context] = [findAlertGuest(site, { cluster, guest: guestId }), findCheckContext(site, cluster)]
    if (context?.evidence.applications === undefined) return true
    return guest !== undefined && listSilentApplications(guest, context).some((silent) => silent.id === id)
  })
  return { ...record, ending: { ...ending, awaitedApplications } }
}

export function describeAwaitedApplications({ awaitedApplications = [] }: ResolutionSummary): readonly string[] {
  const { length } = awaitedApplications
  if (length === 0) return []
  const titles = awaitedApplications.slice(0, MAX_TITLES).map(({ title }) => title)
  const names = formatList(length > MAX_TITLES ? [...titles, `${length - MAX_TITLES} more`] : titles)
  return [`No response yet from ${names}.`]
}
