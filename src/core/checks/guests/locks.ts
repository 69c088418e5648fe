import { formatUnlockCommand, isLockInUse } from '../../cluster/guest-locks.ts'
import { markGuest, words } from '../../words.ts'
import { type Check, type CheckAlert, HOUR, MINUTE } from '../frame/check.ts'
import { guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'

/** The locks that are normal even if no task is running. A guest that is suspended to disk keeps its lock. */
const LOCKS_WITHOUT_TASK = new Set(['suspended'])

const stuckLock: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    'A guest has been locked for half an hour although no task is running on it, so it cannot be started or backed up.',
  firstStep: 'Check the guest’s last task to see what left the lock behind.',
  forMs: 30 * MINUTE,
  keepFiringMs: 0,
  // The Prometheus exporter does not report tasks. This rule therefore waits long enough for even a slow backup to
  // finish and release its lock.
  exporterRule: {
    expr: 'pve_lock_state{state!="suspended"} == 1',
    forMs: 3 * HOUR,
    summary: '{{ $labels.id }} has been locked for three hours',
    description: '{{ $labels.id }} is locked ({{ $labels.state }}). If no task is running on it, the lock is stale.',
  },
  summary: (subjectName) => `${subjectName} is locked with no task running`,
  findProblems: (context) =>
    (isGuestListFresh(context) && context.model.sections.tasks?.fresh === true ? context.model.guests : [])
      .filter(({ lock }) => lock !== undefined && !LOCKS_WITHOUT_TASK.has(lock))
      .map((guest) => ({
        subject: guest.id,
        sentence: words`${markGuest(guest)} on ${guest.node} is locked (${guest.lock ?? ''}), but no task is running on it. If nothing else is using it, run \`${formatUnlockCommand(guest)}\`.`,
        // While a task runs, the finding is suppressed rather than dropped, so that an open alert does not resolve. A
        // new task, such as the nightly backup, does not remove a stale lock.
        suppressedBy: isLockInUse(guest, context.model) ? 'A running task may hold the lock.' : undefined,
      })),
  isKnown: (context) => isGuestListFresh(context) && context.model.sections.tasks?.fresh === true,
  describeResolution: guestResolutionMessage(
    (name, { lock }) => words`${name} is ${lock === undefined ? 'no longer locked' : 'hibernated'}.`,
  ),
}

export const guestLocks: Check = {
  name: 'locks',
  title: 'Guest locks',
  area: 'guests',
  sections: ['resources', 'tasks'],
  alerts: { PveGuestLockStuck: stuckLock },
}
