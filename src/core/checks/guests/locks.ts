import { guestName } from '../../cluster/guest-duty.ts'
import { type Check, type CheckAlert, MINUTE } from '../frame/check.ts'
import { guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'

/** A guest that is suspended to disk stays locked without a task. */
const LOCKS_WITHOUT_TASK = new Set(['suspended'])

const stuckLock: CheckAlert = {
  severity: 'warning',
  about: 'guest',
  means:
    'A guest has been locked for half an hour although no task is running on it, so it can be neither started nor backed up.',
  firstStep: 'The last task of the guest shows what left the lock behind.',
  forMs: 30 * MINUTE,
  keepFiringMs: 0,
  summary: (what) => `${what} is locked with no task running`,
  failing: (context) =>
    (isGuestListFresh(context) && context.model.sections.tasks?.fresh === true ? context.model.guests : [])
      .filter(({ lock, task }) => lock !== undefined && !LOCKS_WITHOUT_TASK.has(lock) && task === undefined)
      .map((guest) => ({
        subject: guest.id,
        sentence: `${guestName(guest)} on ${guest.node} is locked (${guest.lock}), but no task is running on it. If nothing else is using it, run ${guest.type === 'lxc' ? 'pct' : 'qm'} unlock ${guest.vmid}.`,
      })),
  isKnown: (context) => isGuestListFresh(context) && context.model.sections.tasks?.fresh === true,
  resolution: guestResolutionMessage((name, { lock, task }) => {
    if (lock === undefined) return `${name} is no longer locked.`
    return task === undefined
      ? `${name} is hibernated.`
      : `${name} is still locked, but a ${task.type} task is now running on it.`
  }),
}

export const guestLocks: Check = {
  name: 'locks',
  title: 'Locks of guests',
  area: 'guests',
  sections: ['resources', 'tasks'],
  alerts: { PveGuestLockStuck: stuckLock },
}
