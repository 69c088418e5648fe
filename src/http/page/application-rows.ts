import type { ApplicationList, GuestApplicationRows } from '../../api/page-applications.ts'
import { isAlert } from '../../core/alert-catalog/names.ts'
import type { SilencedProblem } from '../../core/alert-catalog/types.ts'
import { computeFingerprint } from '../../core/alerts/fingerprint.ts'
import { BUILT_IN_SOURCE_LABEL } from '../../core/alerts/own/build-update.ts'
import { BUILT_IN_ALERTS } from '../../core/alerts/own/catalog.ts'
import { findMatchingSilence, isSilenceActive, parseSilences } from '../../core/alerts/routing/muting.ts'
import { checkAlertLabels } from '../../core/checks/catalog.ts'
import { isUnwatchedGuest, listConfirmableIds } from '../../core/checks/guests/application-results.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { type ApplicationChoice, isConsentOffered } from '../../core/guests/applications/choices.ts'
import {
  type ApplicationAlertName,
  type FailureOutlook,
  predictFailure,
  predictResponse,
} from '../../core/guests/applications/outlook.ts'
import { isSilencedSubject } from '../../core/problems/silences.ts'
import { yieldToTimers } from '../../io/event-loop.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { toApplicationView, toGuestView } from '../views/applications.ts'
import { currentClusters, getCheckContext } from '../views/cluster-models.ts'

/** A large cluster is listed in steps, so that no round is delayed. */
const GUESTS_PER_STEP = 100

export async function buildApplicationList(daemon: Daemon): Promise<ApplicationList> {
  const isFirstScan = daemon.applicationChoices?.()?.getFirstScan() !== undefined
  const guests: GuestApplicationRows[] = []
  for (const { model } of currentClusters(daemon)) {
    if (!getCheckContext(model).evidence.applications?.isInUse()) continue
    const buildRows = createApplicationRowBuilder(daemon, model)
    for (let start = 0; start < model.guests.length; start += GUESTS_PER_STEP) {
      await yieldToTimers()
      guests.push(...model.guests.slice(start, start + GUESTS_PER_STEP).flatMap((guest) => buildRows(guest) ?? []))
    }
  }
  return { guests, isFirstScan }
}

/** The rows do not use the cached reports, because they have to show a choice at once. */
export function createApplicationRowBuilder(daemon: Daemon, model: ClusterModel) {
  const facts = getCheckContext(model).evidence.applications
  const predictRestarts = facts?.createRestartPredictor()
  const isDelivered = createDeliveryCheck(daemon, model.cluster)
  return (guest: GuestModel): GuestApplicationRows | undefined => {
    if (facts === undefined || guest.template) return undefined
    const report = facts.describe(guest)
    const restarts = predictRestarts?.(guest)
    const unansweredIds = listConfirmableIds(report)
    const applications = report.applications.map((application) => {
      const { id, name, url } = application
      const outlook = predictFailure(report, application, restarts?.get(id), (alert) => isDelivered(alert, guest, id))
      return { ...toApplicationView(application, model.at, unansweredIds), name, url, outlook }
    })
    return {
      ...toGuestView(model, { ...report, guest, applications: [] }),
      applications,
      confirmableCount: unansweredIds.length,
      isUnwatched: isUnwatchedGuest({ ...report, guest }),
      isConsentOffered: isConsentOffered(report),
    }
  }
}

/** Applies a choice to a copy of the guest's record, and predicts the failure of application `id` as its row would. */
export function predictAfterChoice(
  daemon: Daemon,
  { model, guest }: { readonly model: ClusterModel; readonly guest: GuestModel },
  choice: ApplicationChoice,
  id: string,
): (FailureOutlook & { readonly downAfterMs?: number }) | undefined {
  const request = { cluster: model.cluster, guest: guest.id }
  const { report, restarts } = daemon.applicationChoices?.()?.previewChoice(request, choice) ?? {}
  const application = report?.applications.find((each) => each.id === id)
  if (report === undefined || application === undefined || application.state === 'ignored') return undefined
  const isDelivered = createDeliveryCheck(daemon, model.cluster)
  const outlook = predictResponse(report, application, restarts?.get(id), (alert) => isDelivered(alert, guest, id))
  return { ...outlook, downAfterMs: application.downAfterMs }
}

/** Returns a function that reports whether an alert about an application would be sent to anyone now. */
function createDeliveryCheck(daemon: Daemon, cluster: string) {
  const { alerting } = daemon
  const stored = alerting?.silences() ?? []
  const silences = parseSilences(stored)
  const { disabledAlerts = [] } = daemon.state().policy
  const nowMs = daemon.now().wallMs
  const problems = stored.flatMap((silence) => (isSilenceActive(silence, nowMs) && silence.problem) || [])
  return (alertname: ApplicationAlertName, guest: GuestModel, id: string): boolean => {
    const subject = isAlert(alertname, 'PveApplicationRestart') ? guest.id : `${guest.vmid}/${id}`
    const severity = BUILT_IN_ALERTS[alertname]?.severity ?? 'warning'
    const subjectLabels = checkAlertLabels(alertname, `${cluster}/${subject}`)
    const labels = { alertname, severity, ...subjectLabels, guest: guest.id, source: BUILT_IN_SOURCE_LABEL }
    const alert = { labels, severity }
    const isSilenced = (problem: SilencedProblem) =>
      isSilencedSubject(problem, { name: alertname, labels, fingerprint: computeFingerprint(labels) })
    return (
      alerting?.hasChannelFor?.(alert) === true &&
      !disabledAlerts.includes(alertname) &&
      !findMatchingSilence(silences, alert, nowMs) &&
      !problems.some(isSilenced)
    )
  }
}
