import type { CheckAlertName } from '../../alert-catalog/names.ts'
import type { Present } from '../../alert-catalog/text.ts'
import { assessGuest, explainDelay, isLetRing, listTroubledGuests } from '../../assessment/assess.ts'
import type { ApplicationFailure } from '../../assessment/types.ts'
import { adviseOnLocks, describeLeftoverLock } from '../../cluster/guest-locks.ts'
import { findGuestByVmid, isSilenced } from '../../cluster/guest-state.ts'
import { withLastAnswers } from '../../cluster/last-answers.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { capitalize, formatDurationText, formatGuestName, formatShortList, stripFinalPeriod } from '../../format.ts'
import {
  type ApplicationReport,
  type ApplicationRestart,
  type ApplicationStatus,
  findFailedRestart,
} from '../../state/features/applications.ts'
import { action, markGuest, type Words, words } from '../../words.ts'
import { type Check, type CheckAlert, type ClusterContext, type Finding, HOUR, MINUTE } from '../frame/check.ts'
import { findGuestById, isGuestListFresh } from '../frame/subjects.ts'
import { APPLICATION_METRICS, listApplicationRows } from './application-results.ts'
import { dnsNotResolving } from './dns-not-resolving.ts'
import { guestAddressLost } from './guest-addresses.ts'
import { adviseResume } from './resume-advice.ts'

type ReportedGuest = ApplicationReport & { readonly guest: GuestModel }

function withReport(guest: GuestModel | undefined, { evidence }: ClusterContext): ReportedGuest | undefined {
  const report = guest && evidence.applications?.describe(guest)
  return guest && report && { ...report, guest }
}

/** Lists the guests that have an application in trouble, each with the applications that are down. */
function listReports(
  context: ClusterContext,
): (ReportedGuest & { readonly failures: readonly ApplicationFailure[] })[] {
  return listTroubledGuests(context).flatMap(({ guest, report, applications }) =>
    report === undefined ? [] : { ...report, guest, failures: applications },
  )
}

const listDown = ({ applications }: ReportedGuest) => applications.filter(({ state }) => state === 'down')

const toSubject = ({ guest }: ReportedGuest, { id }: ApplicationStatus) => `${guest.vmid}/${id}`

const nameApplication = ({ name, host, title }: ApplicationStatus) => name ?? host ?? title

const findAlert = (context: ClusterContext, name: CheckAlertName, subject: string) =>
  context.open(name).find((alert) => alert.subject === subject)

const findDownAlert = (context: ClusterContext, subject: string) => findAlert(context, 'PveApplicationDown', subject)

/** Names what has failed. For one application this repeats the alert's summary, which a message then leaves out. */
function describeFailures(reported: ReportedGuest, failed: readonly ApplicationStatus[], isMissing = false): Words {
  const { guest } = reported
  const [only] = failed.length === 1 ? failed : []
  const failure = only
    ? words`${formatPartTitle(only)} in ${markGuest(guest)} ${isMissing ? 'has stopped responding' : 'is down'}.`
    : words`In ${markGuest(guest)}, ${formatShortList(failed.map(({ title }) => title))} are not responding.`
  const remark = guest.frozen === 'suspended' ? words` The VM is asleep. To wake it, ${adviseResume(guest.vmid)}.` : ''
  return words`${failure}${describeExcess(failed)}${remark}`
}

function describeProbes(
  { guest, address, isAddressConfirmed }: ReportedGuest,
  down: readonly ApplicationStatus[],
): Words | undefined {
  const failed = down.filter(({ isDetailGood }) => !isDetailGood)
  if (failed.length === 0) return undefined
  const failures = [...Map.groupBy(failed, ({ detail = 'no response' }) => stripFinalPeriod(detail))].map(
    ([detail, some]) =>
      `${formatShortList(some.map(({ id, host }) => (host === undefined ? `port ${id}` : id)))}: ${detail}`,
  )
  const target = address === undefined || failed.some(({ host }) => host !== undefined) ? markGuest(guest) : address
  const isInDoubt = !isAddressConfirmed && guest.frozen !== 'suspended'
  const doubt = isInDoubt ? ' The guest has not confirmed that it still has this address.' : ''
  return words`The probes of ${target} fail for ${failures.join('; for ')}.${doubt}`
}

function describeExcess(failed: readonly ApplicationStatus[]): string {
  const allowancesMs = failed.flatMap(({ downAfterMs }) => downAfterMs ?? [])
  if (allowancesMs.length === 0) return ''
  return ` This has lasted for more than the ${formatDurationText(Math.max(...allowancesMs))} that you allow.`
}

/** Explains the end of an alert about an application that is still off, and has been given more time. */
function describeAllowance(guest: GuestModel, applications: readonly ApplicationStatus[]): Words | undefined {
  const off = applications.find(({ state, downAfterMs }) => state === 'failing' && downAfterMs !== undefined)
  if (off?.downAfterMs === undefined) return undefined
  return words`Port ${off.port} in ${markGuest(guest)} is still off, which you allow for ${formatDurationText(off.downAfterMs)}.`
}

function explainNoRestart(reported: ReportedGuest, { isUncured }: ApplicationStatus): string {
  const { guest, mayRestart, restart, restartHold, isRebootOutstanding } = reported
  const progress = guest.running ? ' The guest has not shut down.' : ' It is not running again yet.'
  if (restart?.stage === 'failed' && isUncured) return ` ${restart.sentence}${isRebootOutstanding ? progress : ''}`
  if (!mayRestart) return ''
  // The other guest has an alert of its own, which its owner may have muted.
  if (restartHold?.code === 'several-fail')
    return ' The guest is not being restarted. Another guest has failed too, which suggests a common cause.'
  if (restartHold !== undefined) return ` The guest is not being restarted. ${restartHold.sentence}`
  return lacksEssentialMark(reported)
    ? ' Another application still responds. For an automatic restart, mark the dead one as essential.'
    : ''
}

/** A lock prevents every restart. The reason for a withheld one has named it already. */
function describeLock({ guest, mayRestart, restartHold }: ReportedGuest, { model }: ClusterContext): string {
  return mayRestart && restartHold?.code === 'locked'
    ? adviseOnLocks([guest], model)
    : describeLeftoverLock(guest, model)
}

/** Replaces the advice to restart a guest if that has not helped, or if the watchdog sees a reason against it. */
function adviseWithoutRestart(
  { guest, restart, mayRestart, restartHold }: ReportedGuest,
  isOwnerAtWork: boolean,
): string | undefined {
  const check = 'Open the guest’s console, and check the application and its log.'
  if (mayRestart && restartHold?.code === 'several-fail' && restart?.stage !== 'failed') return check
  if (restart?.stage !== 'failed')
    return isOwnerAtWork || (mayRestart && restartHold)
      ? `${check} If this is routine, set how long it may be off.`
      : undefined
  // A VM without a guest agent is never reported as hung, and ignores a request to reboot.
  return guest.type === 'qemu' && guest.running ? `${check} If the VM hangs, run \`qm reset ${guest.vmid}\`.` : check
}

/** A restart loop alone never restarts a guest, whether or not the application is essential. */
function lacksEssentialMark(reported: ReportedGuest): boolean {
  const dead = listDown(reported).filter(({ down }) => !down?.isLooping)
  const isAnyUp = reported.applications.some(
    ({ state, protocol, isRedirectToDeadPort }) => state === 'up' && protocol !== 'dns' && !isRedirectToDeadPort,
  )
  return isAnyUp && dead.length > 0 && !dead.some(({ isEssential }) => isEssential)
}

/** Flap damping keeps an alert firing, so a later failure has no ring of its own. Returns when one began that has lasted. */
function findLastingRelapseMs(subject: string, { down }: ApplicationStatus, context: ClusterContext): number {
  const { since } = findDownAlert(context, subject) ?? {}
  const isRelapse = down !== undefined && since !== undefined && down.sinceMs > since.wallMs
  return isRelapse && context.now.wallMs - down.sinceMs >= HOUR ? down.sinceMs : 0
}

function describeFullDisk({ guest }: ReportedGuest, context: ClusterContext): Words {
  const { sentence } = context.open('PveGuestDiskFull').find(({ subject }) => subject === guest.id) ?? {}
  return sentence === undefined ? '' : words` ${sentence}`
}

function formatPartTitle({ title, name, host }: ApplicationStatus): string {
  return (name ?? host) === undefined ? `The application on ${title}` : title
}

/** Lists the applications that a backup has frozen. They have no outage, so that nothing restarts their guest. */
function listHungBackupFindings(context: ClusterContext): Finding[] {
  return listReports(context).flatMap((reported) => {
    const { guest, applications } = reported
    const hung = applications.filter(({ hungBackup, state }) => hungBackup !== undefined && state !== 'down')
    const titles = formatShortList(hung.map(({ title }) => title))
    return hung.map((application) => ({
      subject: toSubject(reported, application),
      sentence: words`During the backup of ${markGuest(guest)}, storage ${application.hungBackup?.storage ?? ''} went away, and ${titles} stopped responding.`,
      labels: { guest: guest.id },
      facts: {
        guestTitle: formatGuestName(reported.guest),
        partTitle: formatPartTitle(application),
        outageMs: Math.min(...hung.flatMap(({ hungBackup }) => hungBackup?.sinceMs ?? [])),
        firstStep: 'Bring the storage back, or stop the backup’s task.',
        applicationNames: [nameApplication(application)],
      },
    }))
  })
}

/** The applications of a guest that failed together get the same sentence, so that their message has it only once. */
function listFindings(
  context: ClusterContext,
  select: (failure: ApplicationFailure, subject: string) => boolean,
): Finding[] {
  return listReports(context).flatMap((reported) => {
    const selected = reported.failures.filter((failure) => select(failure, toSubject(reported, failure.application)))
    const failed = findFailedRestart(reported.restart)
    // An alert that has rung before the order rings again, because this fact makes it worse.
    const orderFailedMs = failed?.isOrdered ? failed.at.wallMs : 0
    return selected.map((failure) => {
      const { application, rings } = failure
      const { down } = application
      const subject = toSubject(reported, application)
      const relapsedMs = findLastingRelapseMs(subject, application, context)
      const relapse = relapsedMs > 0 ? ' This time it has stayed down for more than an hour.' : ''
      const together = selected
        .map((each) => each.application)
        .filter((other) => other.down?.outageMs === down?.outageMs)
      return {
        subject,
        sentence: words`${describeFailures(reported, together, !rings)}${relapse}${describeFullDisk(reported, context)}`,
        labels: { guest: reported.guest.id },
        facts: {
          guestTitle: formatGuestName(reported.guest),
          partTitle: formatPartTitle(application),
          outageMs: down?.outageMs,
          orderFailedMs,
          relapsedMs,
          applicationNames: [nameApplication(application)],
          details: describeProbes(reported, together),
        },
        suppressedBy: explainDelay(failure),
      }
    })
  })
}

function findSubject(subject: string, context: ClusterContext) {
  const guest = findGuestByVmid(withLastAnswers(context.model).guests, Number.parseInt(subject, 10))
  const reported = withReport(guest, context)
  return { guest, reported, application: reported?.applications.find((each) => toSubject(reported, each) === subject) }
}

function describePresent(subject: string, context: ClusterContext): Present | undefined {
  const { reported, application } = findSubject(subject, context)
  if (reported === undefined || application === undefined) return undefined
  const failure = assessGuest(reported.guest, context).applications.find(
    (each) => each.application.id === application.id,
  )
  // A restart that is under way has overtaken every reason against it.
  const isRestarting = reported.restart?.stage === 'announced' || reported.restart?.stage === 'sent'
  if (failure === undefined || isRestarting) return undefined
  const quiet = failure.excuses.find(({ code }) => code === 'console')
  const restartRemark = quiet?.sentence ?? explainNoRestart(reported, application)
  return {
    remarks: `${restartRemark}${describeLock(reported, context)}`.trim(),
    firstStep: failure.rings ? adviseWithoutRestart(reported, quiet !== undefined) : undefined,
  }
}

/** `names` are those of the applications that an alert has reported. The guest may have others that are still watched. */
function describeRetirement(guest: GuestModel, names: readonly string[] = []): Words {
  const name = markGuest(guest)
  if (isSilenced(guest)) return words`Alerts for ${name} are now silenced by a tag.`
  if (!guest.running) return words`${name} is stopped, so its applications are not checked.`
  const subject = names.length === 0 ? 'The application' : formatShortList(names).replace(/^port /, 'Port ')
  return words`${subject} in ${name} ${names.length > 1 ? 'are' : 'is'} no longer watched.`
}

/** Returns a clause such as `Jellyfin (port 8096) in media (130) is responding again`. */
function describeAnswers(guest: GuestModel, applications: readonly ApplicationStatus[]): Words {
  const titles = formatShortList(applications.map(({ title }) => title))
  const isNamed = (applications[0]?.name ?? applications[0]?.host) !== undefined
  return words`${isNamed ? titles : capitalize(titles)} in ${markGuest(guest)} ${applications.length === 1 ? 'is' : 'are'} responding again`
}

const CHOOSE_RESTART = action({
  order: 'restart',
  text: 'choose "Restart guest" in the watchdog’s web UI',
  lead: 'press',
  onPage: 'choose "Restart guest"',
})

const applicationDown: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: ['vmid', 'application'],
  description:
    'An application that rings has failed for six minutes (or its `downAfter`) in a running guest or is in a restart loop, or a restart has not cured one. During a backup that has lost its storage, it may fail for 15 minutes.',
  firstStep: words`Check its log in the guest, or ${CHOOSE_RESTART}. If this is routine, set how long it may be off.`,
  forMs: 0,
  keepFiringMs: 0,
  // An outage ends after a minute of answers, and a restart loop after five. The all-clear is due within 35.
  flapDamping: { afterEnds: 2, cooldownMs: 29 * MINUTE },
  summary: (subjectName) => `${subjectName} is down`,
  findProblems: (context) => [...listFindings(context, ({ rings }) => rings), ...listHungBackupFindings(context)],
  isKnown(context, subject) {
    const { guest, reported, application } = findSubject(subject, context)
    const { state, downAfterMs, isAnswering } = application ?? {}
    const isFailing = state === 'down' || (state === 'failing' && downAfterMs === undefined)
    // The cooldown of a flapping alert must not run out while a backup or a crash hides the application's state.
    const isExcused = state === 'unknown' && !['shut-down', 'tag', undefined].includes(reported?.excuse?.code)
    const isInDoubt = isFailing || (isExcused && !isAnswering)
    const isListed = isGuestListFresh(context) || guest?.running === true
    return isListed && (guest === undefined || (reported !== undefined && !isInDoubt))
  },
  describePresent,
  describeResolution(subject, context) {
    const { guest, application } = findSubject(subject, context)
    if (guest === undefined) return `Guest ${subject.split('/')[0]} was removed.`
    const alert = findDownAlert(context, subject) ?? findAlert(context, 'PveApplicationMissing', subject)
    if (application === undefined) return describeRetirement(guest, alert?.facts?.applicationNames)
    if (!application.isAnswering)
      return describeAllowance(guest, [application]) ?? describeRetirement(guest, [application.title])
    return words`${describeAnswers(guest, [application])}.`
  },
}

const IN_WEB_UI = action({ text: ' in the watchdog’s web UI', onPage: '' })

const applicationMissing: CheckAlert = {
  ...applicationDown,
  severity: 'warning',
  stake: undefined,
  description:
    'An application that only warns has failed for six minutes (or its `downAfter`) in a running guest or is in a restart loop. It may be dead, or it may have been removed.',
  firstStep: words`Check it in the guest. If it was removed or this is routine, choose "Stop watching" or how long it may be off${IN_WEB_UI}.`,
  isReportedOnce: true,
  summary: (subjectName) => `${subjectName} has stopped responding`,
  findProblems: (context) =>
    listFindings(context, ({ rings }, subject) => !rings && findDownAlert(context, subject) === undefined),
}

const findAnnouncement = ({ guest }: ReportedGuest, context: ClusterContext) =>
  context.open('PveApplicationRestart').find(({ subject }) => subject === guest.id)

/** Lists the applications for which a restart was announced, and that are still down. */
function listUncured(reported: ReportedGuest, context: ClusterContext): ApplicationFailure[] {
  const outageMs = findAnnouncement(reported, context)?.facts?.outageMs
  return assessGuest(reported.guest, context).applications.filter(
    ({ application }) => application.down?.outageMs === outageMs,
  )
}

const CANCEL = action({ order: 'cancel-restart', text: 'acknowledge this alert in the watchdog', lead: 'press' })

/** Says what has become of a restart that is no longer announced. */
export function describeRestartStage(stage: ApplicationRestart['stage'] | undefined): string {
  if (stage === 'sent') return 'The guest is being restarted.'
  return stage === 'cancelled' ? 'The restart of the guest was cancelled.' : 'No restart of the guest is planned now.'
}

/** The five minutes of the usual advice begin with the delivery of the announcement, so they are true only until then. */
function describeRestartNow(subject: string, context: ClusterContext): Present | undefined {
  const { restart, restartWait = {} } = withReport(findGuestById(context.model, subject), context) ?? {}
  if (restart?.stage !== 'announced') return { remarks: describeRestartStage(restart?.stage), firstStep: '' }
  const { dueMs, hold } = restartWait
  const firstStep = words`If you are working in the guest, ${CANCEL} to cancel the restart.`
  if (dueMs !== undefined) {
    const minutes = Math.max(1, Math.round((dueMs - context.now.wallMs) / MINUTE))
    return { remarks: `The guest will be restarted in about ${minutes} min.`, firstStep }
  }
  if (hold === undefined || hold.code === 'unannounced') return undefined
  return { remarks: `The restart is on hold. ${hold.sentence}`, firstStep }
}

const applicationRestart: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    'A guest will be restarted in five minutes, because its applications are down and you have allowed that. This alert ignores quiet hours.',
  firstStep: words`If you are working in the guest, ${CANCEL} within five minutes to cancel the restart.`,
  forMs: 0,
  keepFiringMs: 0,
  everyTime: true,
  isReportedOnce: true,
  summary: (subjectName) => `A restart of ${subjectName} has been announced`,
  findProblems: (context) =>
    listReports(context).flatMap((reported) => {
      const { guest, restart } = reported
      if (restart === undefined || restart.stage === 'failed') return []
      const announcement = findAnnouncement(reported, context)
      // An order announces nothing, but the alert of a restart that it has replaced goes on.
      if (restart.isOrdered && announcement?.facts?.occurrenceId !== String(restart.announcedMs)) return []
      const { facts } = announcement ?? {}
      const announcedIds = facts?.outageMs === restart.outageMs ? facts.applicationIds : undefined
      const failed = listDown(reported)
      return {
        subject: guest.id,
        sentence: describeFailures(reported, failed),
        facts: {
          outageMs: restart.outageMs,
          applicationIds: announcedIds ?? failed.map(({ id }) => id),
          applicationNames: failed.map(nameApplication),
          details: describeProbes(reported, failed),
        },
        occurrenceId: String(restart.announcedMs),
      }
    }),
  describePresent: describeRestartNow,
  // An application that is still down needs an alert of its own before this one ends.
  isKnown(context, subject) {
    const guest = findGuestById(context.model, subject)
    const reported = withReport(guest, context)
    if (reported === undefined) return guest === undefined && isGuestListFresh(context)
    return listUncured(reported, context).every((failure) => explainDelay(failure) === undefined)
  },
  describeResolution(subject, context) {
    const reported = withReport(findGuestById(context.model, subject), context)
    if (reported === undefined) return `Guest ${subject} was removed.`
    const { guest, restartedOutageMs } = reported
    const name = markGuest(guest)
    const { facts } = findAnnouncement(reported, context) ?? {}
    const applications = reported.applications.filter(({ id }) => facts?.applicationIds?.includes(id) ?? true)
    const wasRestarted = restartedOutageMs !== undefined && restartedOutageMs === facts?.outageMs
    if (listUncured(reported, context).length > 0)
      return wasRestarted
        ? words`The restart of ${name} had not helped in time.`
        : words`The restart of ${name} was called off.`
    const allowance = describeAllowance(guest, applications)
    if (allowance !== undefined && !wasRestarted) return allowance
    const answering = applications.filter(
      ({ state, isAnswering }) => isAnswering && state !== 'down' && state !== 'learning',
    )
    if (answering.length === 0) return allowance ?? describeRetirement(guest, facts?.applicationNames)
    return words`${describeAnswers(guest, answering)}, ${wasRestarted ? 'after' : 'without'} a restart by the watchdog.`
  },
}

const applicationStalled: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    'An application that rings has not responded for an hour (or a longer `downAfter`) during the backup of its guest.',
  firstStep: 'Open the backup’s task log. If it is not making progress, stop the task.',
  forMs: 0,
  keepFiringMs: 0,
  isReportedOnce: true,
  summary: (subjectName) => `${subjectName} has stopped responding during its backup`,
  findProblems: (context) =>
    listReports(context).flatMap(({ guest, applications }) => {
      const stalled = applications.filter(({ isStalled }) => isStalled)
      if (stalled.length === 0) return []
      const titles = formatShortList(stalled.map(({ title }) => title))
      return {
        subject: guest.id,
        sentence: words`During the backup of ${markGuest(guest)}, ${titles} did not respond for more than an hour.`,
        facts: { applicationIds: stalled.map(({ id }) => id), applicationNames: stalled.map(nameApplication) },
      }
    }),
  isKnown: (context) => isGuestListFresh(context) && context.evidence.applications !== undefined,
  describeResolution(subject, context) {
    const reported = withReport(findGuestById(context.model, subject), context)
    if (reported === undefined) return `Guest ${subject} was removed.`
    const { guest, applications } = reported
    if (isSilenced(guest) || !guest.running) return describeRetirement(guest)
    const { facts } = findAlert(context, 'PveApplicationStalled', subject) ?? {}
    const answering = applications.filter((each) => facts?.applicationIds?.includes(each.id) && isLetRing(each))
    return answering.length === 0
      ? describeRetirement(guest, facts?.applicationNames)
      : words`${describeAnswers(guest, answering)}.`
  },
}

export const guestApplications: Check = {
  name: 'applications',
  title: 'Applications',
  area: 'guests',
  sections: ['resources'],
  applies: ({ evidence }) => evidence.applications?.isInUse() === true,
  alerts: {
    PveApplicationDown: applicationDown,
    PveApplicationMissing: applicationMissing,
    PveApplicationRestart: applicationRestart,
    PveApplicationStalled: applicationStalled,
    PveDnsNotResolving: dnsNotResolving,
    PveGuestAddressLost: guestAddressLost,
  },
  metrics: APPLICATION_METRICS,
  rows: listApplicationRows,
  listUncheckedItems: (context) => [
    ...listReports(context).flatMap(({ guest, applications }) =>
      applications
        .filter((each) => each.isUnchecked && isLetRing(each))
        .map(({ title, detail = '' }) => ({
          node: guest.node,
          description: `${title} in ${formatGuestName(guest)}`,
          why: `${capitalize(stripFinalPeriod(detail))}.`,
        })),
    ),
    ...(isGuestListFresh(context) ? (context.evidence.applications?.listConfiguredVmids() ?? []) : [])
      .filter((vmid) => findGuestByVmid(context.model.guests, vmid) === undefined)
      .map((vmid) => ({
        description: `the applications of guest ${vmid}`,
        why: 'There is no such guest. Correct or remove its entry under `applications.guests`.',
      })),
  ],
}
