import { assessGuest, isWaived } from '../../assessment/assess.ts'
import { wasTurnedOff } from '../../cluster/guest-runs.ts'
import { isSilenced } from '../../cluster/guest-state.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { getNodeTimes } from '../../cluster/node-times.ts'
import { formatGuestName, formatList } from '../../format.ts'
import { type LifeSign, measurePausesS, type SignWait } from '../../state/features/guests.ts'
import { skipStep } from '../../time.ts'
import { type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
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

const STUCK_AFTER_MS = 14.5 * MINUTE
const BOOT_GRACE_MS = 5 * MINUTE

function findWait(guest: GuestModel, { evidence, model }: ClusterContext): SignWait | undefined {
  const run = evidence.guestRuns?.[guest.id]
  return isSilenced(guest) || wasTurnedOff(run) ? undefined : evidence.findSignWait?.(guest.id, run, model)
}

/** Reports whether a guest runs again after a failure, but has shown none of the signs of life that it had before. */
export function awaitsSignOfLife(guest: GuestModel, context: ClusterContext): boolean {
  return guest.running === true && findWait(guest, context) !== undefined
}

/** Like `awaitsSignOfLife`, but only if this instance asks the guest itself, and may therefore raise an alarm. */
export function isSilentWhenAsked(guest: GuestModel, context: ClusterContext): boolean {
  return awaitsSignOfLife(guest, context) && !findWait(guest, context)?.isInferred
}

/** Reports whether an awaited guest is neither stuck nor back, because none of its signs is being probed. */
export function isWaitPaused(guest: GuestModel, context: ClusterContext): boolean {
  return guest.running === true && guest.frozen === undefined && findWait(guest, context)?.pausedS !== undefined
}

export function measurePausesMs(guest: GuestModel, context: ClusterContext): number {
  const wait = guest.running ? findWait(guest, context) : undefined
  return wait === undefined ? 0 : measurePausesS(wait, getNodeTimes(context.model, guest.node).nowS) * 1000
}

/** Returns when the wait for a guest's sign of life began, on the watchdog's clock. */
export function findWaitStartMs(guest: GuestModel, context: ClusterContext): number {
  const { nowS } = getNodeTimes(context.model, guest.node)
  const failedMs = context.model.at.wallMs - (nowS - (findWait(guest, context)?.sinceS ?? nowS)) * 1000
  const { startedMs = 0 } = context.evidence.guestRuns?.[guest.id] ?? {}
  return Math.max(failedMs, skipStep(startedMs, context.evidence.clockStep) + BOOT_GRACE_MS - STUCK_AFTER_MS)
}

export function hasHadTimeToBoot({ row }: GuestModel): boolean {
  return row.uptimeS * 1000 >= BOOT_GRACE_MS
}

export const guestStuck: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'guest',
  description:
    'A guest runs again after a failure, but after 15 minutes shows none of the signs of life that it had before: its agent, a ping or an application.',
  firstStep: 'Open its console in Proxmox: it may be stuck in its boot.',
  forMs: CONFIRMATION_MS,
  keepFiringMs: 0,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `${subjectName} shows no sign of life`,
  findProblems: (context) =>
    listGuestsIn(context, 'stuck').map(({ guest, wait }) => {
      const names = new Set(wait?.signs.map((kind) => SIGN_NAMES[kind]))
      return {
        subject: guest.id,
        sentence: `${formatGuestName(guest)} was started on ${guest.node} after a failure, but there is no reply from ${formatList([...names])}.`,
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
    if (isSilenced(guest)) return `Alerts for ${name} are now silenced by a tag.`
    return guest.running && guest.frozen === undefined ? `${name} is back.` : `${name} has been stopped.`
  }),
}
