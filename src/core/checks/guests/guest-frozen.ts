import { type AssessedGuest, assessGuest, explainDelay, hasStayedStopped, isWaived } from '../../assessment/assess.ts'
import type { GuestAssessment } from '../../assessment/types.ts'
import { describeLeftoverLock } from '../../cluster/guest-locks.ts'
import { isSilenced } from '../../cluster/guest-state.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { markGuest, type Words, words } from '../../words.ts'
import { type Check, type CheckAlert, type ClusterContext, HOUR, MINUTE } from '../frame/check.ts'
import {
  buildMetricSamples,
  findGuestById,
  guestResolutionMessage,
  hasRecovered,
  isGuestListFresh,
  listGuestsIn,
} from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { findOutlook } from './losses.ts'
import { adviseResume } from './resume-advice.ts'

/** The QEMU run states that always indicate a fault, each with a description (QEMU, qapi/run-state.json). */
const FAULT_STATE_DESCRIPTIONS: ReadonlyMap<string, string> = new Map([
  ['io-error', 'it had a disk I/O error, which usually means that the storage is full or unreachable'],
  ['internal-error', 'QEMU or KVM had an internal error'],
  ['guest-panicked', 'its kernel panicked'],
  ['watchdog', 'its watchdog device expired'],
])

const GUEST_PAUSED_THRESHOLD: Threshold = {
  key: 'guestPaused',
  unit: 'duration',
  default: HOUR,
  scope: ['node', 'guest'],
  description: 'How long a manually paused VM may stay paused before PveGuestFrozen fires.',
}

/** Reports whether a user has paused the VM no longer than `thresholds.guestPaused` ago. */
function isPausedLately(
  { node, vmid }: GuestModel,
  { cause, failedMs }: GuestAssessment,
  context: ClusterContext,
): boolean {
  const limitMs = context.threshold(GUEST_PAUSED_THRESHOLD, { node, guest: vmid })
  return cause === 'person' && failedMs !== undefined && context.now.wallMs - failedMs <= limitMs
}

function describeFrozenGuest({ guest, stop }: AssessedGuest, context: ClusterContext): Words {
  const { node, frozen = '', needs = [], vmid } = guest
  if (frozen === 'suspended') return words`${markGuest(guest)} on ${node} was suspended by its own operating system.`
  const resumeHint = words`To resume it, ${adviseResume(vmid)}.`
  if (frozen === 'paused' && stop?.user !== undefined)
    return words`${markGuest(guest)} on ${node} was paused by ${stop.user} and has not been resumed. ${resumeHint}`
  const prefix = words`${markGuest(guest)} on ${node} is frozen (${frozen})`
  const cause = FAULT_STATE_DESCRIPTIONS.get(frozen)
  if (cause === undefined) return words`${prefix}, but no Proxmox task appears to have paused it. ${resumeHint}`
  // For an HA guest, `qm stop` only queues a request, which would override a start that follows at once.
  const restartHint = `To restart it, run \`qm stop ${vmid} && qm wait ${vmid} && qm start ${vmid}\`.`
  if (frozen !== 'io-error') return words`${prefix}: ${cause}. ${restartHint}`
  const storage = needs.length === 0 ? 'its storage' : `storage ${needs.join(', ')}`
  const next =
    findOutlook(guest, context)?.kind === 'expected' ? 'the watchdog will try to resume it' : adviseResume(vmid)
  return words`${prefix}: ${cause}. Once ${storage} is working again, ${next}.`
}

function adviseOnSleep({ vmid }: GuestModel): Words {
  return words`If it should stay awake, ${adviseResume(vmid)}, and turn off sleep in its power settings.`
}

const guestFrozen: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'guest',
  description:
    'A VM is frozen because of an I/O error, an internal error or a kernel panic, was paused for no known reason, or has been paused for longer than `thresholds.guestPaused`.',
  firstStep: 'Check the node’s journal to find the cause.',
  forMs: MINUTE,
  keepFiringMs: MINUTE,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `${subjectName} is frozen`,
  findProblems: (context) =>
    listGuestsIn(context, 'frozen')
      .filter((frozen) => !isPausedLately(frozen.guest, frozen, context))
      .map((frozen) => {
        const { guest } = frozen
        return {
          subject: guest.id,
          sentence: describeFrozenGuest(frozen, context),
          facts: guest.frozen === 'suspended' ? { isAsleep: true, firstStep: adviseOnSleep(guest) } : undefined,
          suppressedBy: explainDelay(frozen),
        }
      }),
  isKnown(context, subject) {
    if (!isGuestListFresh(context)) return false
    const guest = findGuestById(context.model, subject)
    if (guest === undefined || hasRecovered('PveGuestFrozen', guest, context)) return true
    const assessment = assessGuest(guest, context)
    return isWaived(assessment) || assessment.condition === 'frozen' || hasStayedStopped(assessment, context.now)
  },
  describePresent(subject, { model }) {
    const guest = findGuestById(model, subject)
    return guest && { remarks: describeLeftoverLock(guest, model).trim() }
  },
  describeResolution: guestResolutionMessage((name, guest, context) => {
    if (isSilenced(guest)) return words`Alerts for ${name} are now silenced by a tag.`
    // Proxmox lists a stopped VM as running and paused while it is backed up.
    if (guest.running !== true || assessGuest(guest, context).condition === 'stopped')
      return words`${name} is no longer frozen and is now stopped.`
    return guest.frozen === undefined ? words`${name} is running again.` : words`${name} is now paused on purpose.`
  }),
}

export const frozenGuests: Check = {
  name: 'guest-frozen',
  title: 'Frozen guests',
  area: 'guests',
  sections: ['resources', 'tasks'],
  thresholds: [GUEST_PAUSED_THRESHOLD],
  alerts: { PveGuestFrozen: guestFrozen },
  metrics: {
    proxmox_watchdog_cluster_guest_frozen: {
      help: 'Set to 1 for each VM that is paused or frozen; absent for other VMs. The state label is the QEMU run state.',
      labels: ['guest', 'state'],
      samples: ({ model }) =>
        buildMetricSamples(
          model.guests.filter(({ frozen }) => frozen !== undefined),
          ({ id, frozen = '' }) => [{ guest: id, state: frozen }, 1],
        ),
    },
  },
}
