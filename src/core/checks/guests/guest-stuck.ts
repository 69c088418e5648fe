import type { CheckAlertName } from '../../alert-catalog/names.ts'
import { wasTurnedOff } from '../../cluster/guest-runs.ts'
import { isSilenced } from '../../cluster/guest-state.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { getNodeTimes } from '../../cluster/node-times.ts'
import { formatGuestName, formatList } from '../../format.ts'
import { type LifeSign, measurePausesS, type SignWait } from '../../state/features/guests.ts'
import { skipStep } from '../../time.ts'
import { type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import { findGuestById, guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'

/** The alert fires just before its problem rings, so that the ring has its advice. */
const STUCK_AFTER_MS = 14.5 * MINUTE
/** The last part of that time is the alert's delay, in which a watchdog that has just taken over can ask the guest. */
const CONFIRMATION_MS = MINUTE
/** A guest that is first seen running long after its failure still gets this long to boot. */
const BOOT_GRACE_MS = 5 * MINUTE

const SIGN_NAMES: Readonly<Record<LifeSign, string>> = {
  agent: 'its agent',
  ping: 'its address',
  application: 'its applications',
  'found-application': 'its applications',
}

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

function isFiring(alert: CheckAlertName, id: string, context: ClusterContext): boolean {
  return context.open(alert).some(({ subject, firing }) => subject === id && firing)
}

/** Reports whether a firing alert about a guest's failure has to go on, although the guest is running. */
export function isProlongedByBoot(alert: CheckAlertName, id: string, context: ClusterContext): boolean {
  const guest = findGuestById(context.model, id)
  if (guest === undefined || !awaitsSignOfLife(guest, context)) return false
  return isFiring(alert, id, context)
}

/** Returns the reason to suppress a new alert about a single sign of life. */
export function describeWait(guest: GuestModel, context: ClusterContext): string | undefined {
  return awaitsSignOfLife(guest, context) ? 'The guest has not come back from a failure yet.' : undefined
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

function isStuck(guest: GuestModel, context: ClusterContext): boolean {
  if (!isSilentWhenAsked(guest, context)) return false
  if (isWaitPaused(guest, context)) return false
  const waitedMs = context.now.wallMs - findWaitStartMs(guest, context) - measurePausesMs(guest, context)
  return waitedMs >= STUCK_AFTER_MS - CONFIRMATION_MS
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
    context.model.guests
      .filter((guest) => isStuck(guest, context))
      .map((guest) => {
        const names = new Set(findWait(guest, context)?.kinds.map((kind) => SIGN_NAMES[kind]))
        const isHung = guest.frozen !== undefined || context.evidence.wasReportedHung?.(guest.id, context.now)
        return {
          subject: guest.id,
          sentence: `${formatGuestName(guest)} was started on ${guest.node} after a failure, but there is no reply from ${formatList([...names])}.`,
          suppressedBy: isHung ? 'The VM is paused or has been reported as hung.' : undefined,
        }
      }),
  isKnown(context, subject) {
    const guest = findGuestById(context.model, subject)
    if (!isGuestListFresh(context) || context.evidence.findSignWait === undefined) return false
    if (guest === undefined || findWait(guest, context) === undefined) return true
    // A pause withdraws an alert that is still pending, but does not end one that has fired.
    return isWaitPaused(guest, context) && !isFiring('PveGuestStuck', subject, context)
  },
  describeResolution: guestResolutionMessage((name, guest) => {
    if (isSilenced(guest)) return `Alerts for ${name} are now silenced by a tag.`
    return guest.running && guest.frozen === undefined ? `${name} is back.` : `${name} has been stopped.`
  }),
}
