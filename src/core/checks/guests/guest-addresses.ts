import { listTroubledGuests } from '../../assessment/assess.ts'
import { isSilenced } from '../../cluster/guest-state.ts'
import { markGuest, words } from '../../words.ts'
import { type CheckAlert, MINUTE } from '../frame/check.ts'
import { findGuestById, guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'

export const guestAddressLost: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    'A guest has had no IPv4 address for 15 minutes, and its applications respond only on IPv6. The alert ends after a week, because that may be intended.',
  firstStep: 'Check your DHCP server, and the network settings in the guest.',
  forMs: 15 * MINUTE,
  keepFiringMs: 0,
  isReportedOnce: true,
  summary: (subjectName) => `${subjectName} has lost its IPv4 address`,
  findProblems: (context) =>
    listTroubledGuests(context).flatMap(({ guest, report, condition }) => {
      if (report?.lostAddress === undefined || isSilenced(guest)) return []
      return {
        subject: guest.id,
        sentence: words`${markGuest(guest)} no longer has the address ${report.lostAddress}. Its applications respond on IPv6, but whatever uses IPv4 cannot reach them.`,
        suppressedBy: condition === 'working' ? undefined : 'The guest itself does not work.',
      }
    }),
  isKnown: (context, subject) =>
    isGuestListFresh(context) &&
    (context.evidence.applications !== undefined || !findGuestById(context.model, subject)),
  describeResolution: guestResolutionMessage((name, guest, { evidence }) => {
    if (isSilenced(guest)) return words`Alerts for ${name} are now silenced by a tag.`
    const { address = ':' } = evidence.applications?.describe(guest) ?? {}
    return address.includes(':')
      ? words`${name} is no longer expected to have an IPv4 address.`
      : words`${name} has the address ${address} now.`
  }),
}
