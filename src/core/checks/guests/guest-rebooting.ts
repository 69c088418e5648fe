import { assessGuest, keepsRebooting, MAX_DAILY_REBOOTS } from '../../assessment/assess.ts'
import { isManagedByHa, isSilenced } from '../../cluster/guest-state.ts'
import { findLastStart } from '../../cluster/guest-tasks.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { getNodeTimes } from '../../cluster/node-times.ts'
import { HOUR_S } from '../../time.ts'
import { markGuest, words } from '../../words.ts'
import type { CheckAlert, ClusterContext } from '../frame/check.ts'
import { findGuestById, guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'

const MAX_HOURLY_BOOTS = 8
const FROM_INSIDE = 'No task has started it, so it reboots from inside.'

const countBoots = ({ id }: GuestModel, { evidence }: ClusterContext) => evidence.countBoots?.(id) ?? 0

function describeStarter(guest: GuestModel, { model }: ClusterContext): string {
  const task = findLastStart(guest, model.tasks)
  const isRecent = task !== undefined && getNodeTimes(model, guest.node).nowS - task.startS < HOUR_S
  if (isRecent) return `It was last started by ${task.user}.`
  return isManagedByHa(guest) ? 'No user has started it.' : FROM_INSIDE
}

/** Returns what follows the guest's name, if it has booted too often. */
function describeBoots(guest: GuestModel, context: ClusterContext): string | undefined {
  if (keepsRebooting(context.evidence.findRebootsMs?.(guest.id)))
    return `has booted at least ${MAX_DAILY_REBOOTS} times within a day. ${FROM_INSIDE}`
  if (countBoots(guest, context) < MAX_HOURLY_BOOTS) return undefined
  return `has booted at least ${MAX_HOURLY_BOOTS} times within an hour. ${describeStarter(guest, context)}`
}

export const guestRebooting: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description: 'A guest has booted eight times within an hour, or five times within a day without a task.',
  firstStep: 'Check its task history in Proxmox, and the log of its last boot.',
  forMs: 0,
  keepFiringMs: 0,
  isReportedOnce: true,
  summary: (subjectName) => `${subjectName} keeps rebooting`,
  findProblems: (context) =>
    context.model.guests.flatMap((guest) => {
      const boots = describeBoots(guest, context)
      if (boots === undefined || isSilenced(guest)) return []
      return {
        subject: guest.id,
        sentence: words`${markGuest(guest)} ${boots}`,
        suppressedBy: assessGuest(guest, context).failureCount ? 'Its failure has an alert of its own.' : undefined,
      }
    }),
  // The hourly count is lost when the watchdog restarts, but the uptime is not.
  isKnown(context, subject) {
    if (!isGuestListFresh(context)) return false
    const guest = findGuestById(context.model, subject)
    if (guest === undefined || isSilenced(guest)) return true
    const { condition, stoppedMs = 0 } = assessGuest(guest, context)
    // A VM keeps its process when it reboots, and a boot that is not counted still shows that the loop goes on.
    const uptimeMs = context.evidence.measureUptimeMs?.(guest) ?? guest.row.uptimeS * 1000
    const steadyS = (condition === 'stopped' ? context.now.wallMs - stoppedMs : uptimeMs) / 1000
    return countBoots(guest, context) <= 1 && steadyS >= HOUR_S / 2
  },
  describeResolution: guestResolutionMessage((name, guest) =>
    isSilenced(guest) ? words`Alerts for ${name} are now silenced by a tag.` : words`${name} has stopped rebooting.`,
  ),
}
