import type { ApplicationView, GuestApplicationsView } from '../../api/applications.ts'
import { ringsIfWatched } from '../../core/assessment/assess.ts'
import {
  type ApplicationCounts,
  buildGuestReports,
  countApplications,
  describeLastProbe,
  type GuestReport,
  listConfirmableIds,
} from '../../core/checks/guests/application-results.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import type { Hold } from '../../core/codes.ts'
import { formatGuestName } from '../../core/format.ts'
import { isConsentOffered } from '../../core/guests/applications/choices.ts'
import { sumByDay } from '../../core/guests/applications/periods.ts'
import type { ApplicationStatus } from '../../core/state/features/applications.ts'
import type { Instant } from '../../core/time.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { computeAvailability } from './availability.ts'
import { currentClusters, getCheckContext } from './cluster-models.ts'
import { mapDefined, toIsoTimestamp } from './timestamps.ts'

/** The views do not use the cached reports, because they have to show a choice or the end of the first scan at once. */
export function listApplicationViews(daemon: Daemon): GuestApplicationsView[] {
  return currentClusters(daemon).flatMap(({ model }) =>
    buildGuestReports(getCheckContext(model)).map((report) => toGuestView(model, report)),
  )
}

export function buildApplicationsView(model: ClusterModel, guest: GuestModel): GuestApplicationsView | undefined {
  const report = guest.template ? undefined : getCheckContext(model).evidence.applications?.describe(guest)
  return report && toGuestView(model, { ...report, guest })
}

/** This looks at every guest, so it is not a part of `buildStatusView`, which the page's feed calls all the time. */
export function countAllApplications(daemon: Daemon): ApplicationCounts | undefined {
  return countApplications(currentClusters(daemon).map(({ model }) => getCheckContext(model)))
}

const toReason = ({ code, sentence }: Hold) => ({ code, sentence })

export function toGuestView({ cluster, at }: ClusterModel, report: GuestReport): GuestApplicationsView {
  const { guest, address, isAddressConfirmed, restart, restartWait } = report
  const unansweredIds = listConfirmableIds(report)
  return {
    cluster,
    guest: guest.id,
    title: formatGuestName(guest),
    address,
    isAddressConfirmed,
    notWatched: mapDefined(report.notWatched, toReason),
    applications: report.applications.map((application) => toApplicationView(application, at, unansweredIds)),
    downAfterMs: report.downAfterMs,
    restart: {
      isAllowed: report.mayRestart,
      isConfigured: report.isRestartConfigured,
      canBeAllowed: isConsentOffered(report) || undefined,
      marksDnsEssential: report.consentMarksDns || undefined,
      hold: mapDefined(report.restartHold ?? restartWait?.hold, toReason),
      stage: restart?.wasCancelled ? 'cancelled' : restart?.stage,
      since: mapDefined(restart?.at.wallMs, toIsoTimestamp),
      due: mapDefined(restartWait?.dueMs, toIsoTimestamp),
      failure: restart?.wasCancelled ? undefined : restart?.sentence,
    },
  }
}

/** The path is left out, because its query may hold a secret. The ID has the rest of it. */
export function toApplicationView(
  application: ApplicationStatus,
  now: Instant,
  unansweredIds: readonly string[],
): ApplicationView {
  const {
    id,
    title,
    protocol,
    origin,
    choice,
    state,
    isEssential = false,
    down,
    downAfterMs,
    isDownAfterConfigured,
  } = application
  const downSince = mapDefined(down?.sinceMs, toIsoTimestamp)
  return {
    id,
    title,
    protocol,
    origin: origin === 'found' && ringsIfWatched(application) ? 'confirmed' : origin,
    choice,
    state,
    isEssential,
    isUnanswered: unansweredIds.includes(id) || undefined,
    detail: describeLastProbe(application),
    downSince,
    watchesOnly: application.watchesOnly,
    availability: computeAvailability(sumByDay(application.history ?? [], now.wallMs), now),
    downAfterMs,
    isDownAfterConfigured,
  }
}
