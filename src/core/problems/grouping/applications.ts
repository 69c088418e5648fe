import { isApplicationAlert } from '../../alert-catalog/guest-conditions.ts'
import { toRecordKey } from '../../alert-catalog/names.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import { BUILT_IN_ALERTS } from '../../alerts/own/catalog.ts'
import { describeRestartStage } from '../../checks/guests/applications.ts'
import { stripFinalPeriod } from '../../format.ts'
import type { ApplicationReport, RestartWait } from '../../state/features/applications.ts'
import { action, words } from '../../words.ts'
import { findAlertGuest, findCheckContext } from '../down/site.ts'
import { formatNameList } from '../format.ts'
import type { ProblemAlert, RestartProgress } from '../types.ts'
import type { PlainCause, ProblemContext } from './types.ts'

const RESTARTING = 'The guest is being restarted. You are needed only if that does not help within ten minutes.'
const HOW_TO_CANCEL = action({
  text: 'To cancel the restart, acknowledge this alert.',
  onPage: 'If you are working in the guest, choose "Cancel the restart".',
})

/** Identifies the problem that an alert shares with those of the applications that failed together with it. */
export function findApplicationOutage({ state }: ProblemContext, labels: Labels): Pick<PlainCause, 'id' | 'outageMs'> {
  const { alertname, cluster, guest, vmid, application } = labels
  const subject = application === undefined ? guest : `${vmid}/${application}`
  const { raised, flapping } = state.alerts[`${alertname}/${cluster}/${subject}`] ?? {}
  const outageMs = raised?.facts?.outageMs
  // The problem of a flapping application spans several outages, and so has no length.
  return { id: `applications/${cluster}/${outageMs}`, outageMs: flapping ? undefined : outageMs }
}

/** The alerts about applications keep firing until those are back. This says how far the restart of their guest is. */
export function rewordRestart(alert: ProblemAlert, site: ProblemContext | undefined): ProblemAlert {
  const { name, status, labels, guestTitle } = alert
  if (!isApplicationAlert(name) || site === undefined || guestTitle === undefined) return alert
  const { stage, isOrdered } = site.state.guestApplications[`${labels.cluster}/${labels.guest}`]?.restart ?? {}
  if (name !== 'PveApplicationRestart') {
    if (status !== 'firing') return alert
    if (stage === 'sent' && isOrdered) return { ...alert, text: { finding: RESTARTING } }
    if (stage === 'sent') return { ...alert, restartProgress: { doing: `${guestTitle} is being restarted` } }
    return isRestartWithheld(site, labels) ? { ...alert, isRestartWithheld: true } : alert
  }
  const summary = summarizeFailure(alert)
  if (status !== 'firing') return { ...alert, summary }
  if (stage === 'announced') return describeAnnouncement(alert, findReport(site, labels))
  const finding = stage === 'sent' ? describeRestart(site, labels, isOrdered) : describeRestartStage(stage)
  return { ...alert, summary, text: { finding } }
}

/** The record of an announcement can title its problem after the restart was cancelled, so its summary promises nothing. */
export function withLastingSummary(alert: ProblemAlert, applicationNames: readonly string[] | undefined): ProblemAlert {
  if (alert.name !== 'PveApplicationRestart' || alert.guestTitle === undefined) return alert
  return { ...alert, summary: summarizeFailure({ ...alert, applicationNames }) }
}

function summarizeFailure({ applicationNames: names = [], guestTitle }: ProblemAlert): string {
  const subject = names.length === 0 ? 'An application' : formatNameList(names).replace(/^port /, 'Port ')
  return `${subject} in ${guestTitle} ${names.length > 1 ? 'are' : 'is'} down`
}

/** A message names the five minutes from its post, and changes only once a hold delays the restart. The list counts down. */
function describeAnnouncement(alert: ProblemAlert, report: ApplicationReport | undefined): ProblemAlert {
  const { guestTitle } = alert
  const { finding, details } = alert.text
  const text = { finding, details, advice: BUILT_IN_ALERTS.PveApplicationRestart.firstStep }
  const { restartHold: hold, restartWait = {} } = report ?? {}
  const listed = { summary: summarizeFailure(alert), text: { ...text, advice: HOW_TO_CANCEL } }
  // An acknowledgement cancels the restart at its next decision, which the list does not wait for.
  const restartProgress =
    alert.acknowledgedBy === undefined
      ? { listed, ...describeWait(alert, restartWait) }
      : { listed: { ...listed, text: { finding: describeRestartStage('cancelled') } } }
  const announcement = { ...alert, text, isAnnouncement: true, restartProgress } as const
  if (hold === undefined || restartWait.hold === undefined)
    return { ...announcement, summary: `${guestTitle} will be restarted in five minutes` }
  const summary = `The restart of ${guestTitle} is on hold`
  return { ...announcement, summary, text: { finding: words`${finding} ${hold.sentence}` } }
}

function describeWait({ guestTitle }: ProblemAlert, { dueMs, hold }: RestartWait): RestartProgress {
  if (hold !== undefined)
    return { doing: `The restart of ${guestTitle} is on hold. ${stripFinalPeriod(hold.sentence)}` }
  if (dueMs === undefined) return { doing: `${guestTitle} will be restarted` }
  return { doing: `Waiting in case you are working in ${guestTitle}`, due: { what: 'restart', atMs: dueMs } }
}

function findReport(site: ProblemContext, labels: Labels): ApplicationReport | undefined {
  const guest = findAlertGuest(site, labels)
  return guest && findCheckContext(site, labels.cluster)?.evidence.applications?.describe(guest)
}

function isRestartWithheld(site: ProblemContext, labels: Labels): boolean {
  const report = findReport(site, labels)
  return report?.mayRestart === true && report.restartHold !== undefined
}

/** The owner is needed already if a restart that they have not ordered has come too late to keep an application quiet. */
function describeRestart(
  { state }: ProblemContext,
  { cluster, guest = '' }: Labels,
  isOrdered: true | undefined,
): string {
  const { down = [] } = state.guestApplications[`${cluster}/${guest}`] ?? {}
  const toKey = (id: string) => toRecordKey('PveApplicationDown', `${cluster}/${guest.split('/')[1]}/${id}`)
  const isReported = down.some(({ id }) => state.alerts[toKey(id)]?.state === 'firing')
  return isReported && !isOrdered ? describeRestartStage('sent') : RESTARTING
}
