import { listTroubledGuests } from '../../assessment/assess.ts'
import { isSilenced } from '../../cluster/guest-state.ts'
import type { ApplicationReport } from '../../state/features/applications.ts'
import { markGuest, words } from '../../words.ts'
import type { CheckAlert } from '../frame/check.ts'
import { findGuestById, guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'

/** Returns what is known about each name server of a guest that is watched. */
function listVerdicts(report: ApplicationReport | undefined) {
  return (report?.applications ?? [])
    .filter(({ protocol, state }) => protocol === 'dns' && state !== 'ignored' && state !== 'learning')
    .map(({ outsideNames }) => outsideNames)
}

export const dnsNotResolving: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    'A DNS that used to resolve outside names responds, but has failed to resolve one for six minutes while the internet works.',
  firstStep: 'Check the servers that it forwards to.',
  forMs: 0,
  keepFiringMs: 0,
  isReportedOnce: true,
  summary: (subjectName) => `The DNS in ${subjectName} does not resolve outside names`,
  findProblems: (context) =>
    listTroubledGuests(context).flatMap(({ guest, report }) => {
      if (!listVerdicts(report).includes('failed')) return []
      return {
        subject: guest.id,
        sentence: words`The DNS in ${markGuest(guest)} responds, but has stopped resolving outside names, although the internet works.`,
      }
    }),
  isKnown(context, subject) {
    const guest = findGuestById(context.model, subject)
    const report = guest && context.evidence.applications?.describe(guest)
    if (!isGuestListFresh(context)) return false
    if (guest === undefined || isSilenced(guest) || report?.excuse?.code === 'shut-down') return true
    return report !== undefined && !listVerdicts(report).includes(undefined)
  },
  describeResolution: guestResolutionMessage((name, guest, { evidence }) => {
    const verdicts = listVerdicts(evidence.applications?.describe(guest))
    if (verdicts.includes('resolved')) return words`The DNS in ${name} resolves outside names again.`
    return verdicts.includes('refused')
      ? words`The DNS in ${name} now refuses the watchdog’s query, which may be intended.`
      : words`The DNS in ${name} is no longer checked.`
  }),
}
