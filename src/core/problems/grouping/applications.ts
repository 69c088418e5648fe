import { isApplicationAlert } from '../../alert-catalog/guest-conditions.ts'
import { toRecordKey } from '../../alert-catalog/names.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import type { Hold } from '../../codes.ts'
import type { ApplicationReport } from '../../state/features/applications.ts'
import { words } from '../../words.ts'
import { findAlertGuest, findCheckContext } from '../down/site.ts'
import type { ProblemAlert } from '../types.ts'
import type { PlainCause, ProblemContext } from './types.ts'

const RESTARTING = 'The guest is being restarted. You are needed only if that does not help within ten minutes.'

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
    return isRestartWithheld(site, labels) ? { ...alert, isRestartWithheld: true } : alert
  }
  const summary = `An application in ${guestTitle} is down`
  if (status !== 'firing') return { ...alert, summary }
  if (stage === 'announced') return describeAnnouncement(alert, findReport(site, labels)?.restartHold)
  const finding =
    stage === 'sent'
      ? describeRestart(site, labels, isOrdered)
      : `${stage === 'cancelled' ? 'The restart of the guest was cancelled' : 'No restart of the guest is planned now'}.`
  return { ...alert, summary, text: { finding } }
}

function describeAnnouncement(alert: ProblemAlert, hold: Hold | undefined): ProblemAlert {
  const { guestTitle, text } = alert
  if (hold?.code !== 'unheard')
    return { ...alert, summary: `${guestTitle} will be restarted in five minutes`, isAnnouncement: true }
  const summary = `The restart of ${guestTitle} is on hold`
  return { ...alert, summary, text: { finding: words`${text.finding} ${hold.sentence}` }, isAnnouncement: true }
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
  return isReported && !isOrdered ? 'The guest is being restarted.' : RESTARTING
}
