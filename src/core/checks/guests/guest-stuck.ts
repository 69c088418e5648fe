import { assessGuest, isWaived } from '../../assessment/assess.ts'
import { isSilenced } from '../../cluster/guest-state.ts'
import { formatList } from '../../format.ts'
import type { LifeSign } from '../../state/features/guests.ts'
import { markGuest, words } from '../../words.ts'
import { type CheckAlert, MINUTE } from '../frame/check.ts'
import {
  findGuestById,
  guestResolutionMessage,
  hasRecovered,
  isGuestListFresh,
  listGuestsIn,
} from '../frame/subjects.ts'

/** In this time, a watchdog that has just taken over can ask the guest. */
const CONFIRMATION_MS = MINUTE

const SIGN_NAMES: Readonly<Record<LifeSign, string>> = {
  agent: 'its agent',
  ping: 'its address',
  application: 'its applications',
  'found-application': 'its applications',
}

export const guestStuck: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'guest',
  description:
    'A guest runs again after a failure or a reported stop, but after 15 minutes shows none of the signs of life that it had before: its agent, a ping or an application.',
  firstStep: 'Open its console in Proxmox: it may be stuck in its boot.',
  forMs: CONFIRMATION_MS,
  keepFiringMs: 0,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `${subjectName} shows no sign of life`,
  findProblems: (context) =>
    listGuestsIn(context, 'stuck').map(({ guest, wait }) => {
      const names = new Set(wait?.signs.map((kind) => SIGN_NAMES[kind]))
      const occasion = wait?.isRoutine ? '' : ' after a failure'
      return {
        subject: guest.id,
        sentence: words`${markGuest(guest)} was started on ${guest.node}${occasion}, but there is no reply from ${formatList([...names])}.`,
      }
    }),
  isKnown(context, subject) {
    const guest = findGuestById(context.model, subject)
    if (!isGuestListFresh(context) || context.evidence.findSignWait === undefined) return false
    if (guest === undefined || hasRecovered('PveGuestStuck', guest, context)) return true
    const assessment = assessGuest(guest, context)
    const hasPoweredOff = assessment.condition === 'stopped' && assessment.cause === 'unexplained'
    return isWaived(assessment) || assessment.isLeftOff || hasPoweredOff
  },
  describeResolution: guestResolutionMessage((name, guest) => {
    if (isSilenced(guest)) return words`Alerts for ${name} are now silenced by a tag.`
    return guest.running && guest.frozen === undefined ? words`${name} is back.` : words`${name} has been stopped.`
  }),
}
