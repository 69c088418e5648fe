import { guestTitle, isSilenced, shouldRun } from '../../cluster/guest-duty.ts'
import type { ClusterModel, GuestModel } from '../../cluster/model-types.ts'
import { endedOk, isRunning, isTaskForGuest, taskOnGuest } from '../../cluster/tasks.ts'
import type { Task } from '../../cluster/types.ts'
import { type Check, type CheckAlert, type ClusterContext, HOUR, MINUTE } from '../frame/check.ts'
import { findGuestById, guestResolutionMessage, isGuestListFresh, samplesOf } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'

/** The QEMU run states that always indicate a fault, each with a description (QEMU, qapi/run-state.json). */
const FAULTS: ReadonlyMap<string, string> = new Map([
  ['io-error', 'a read or write on its disk failed, usually because the storage was full or unreachable'],
  ['internal-error', 'QEMU or KVM had an internal error'],
  ['guest-panicked', 'its kernel panicked'],
  ['watchdog', 'its watchdog device expired'],
])

const GUEST_PAUSED: Threshold = {
  key: 'guestPaused',
  unit: 'duration',
  default: HOUR,
  per: ['node', 'guest'],
  describe: 'How long a manually paused VM may stay paused before PveGuestFrozen fires.',
}

const PAUSE_TASKS = new Set(['qmpause', 'qmsuspend'])
const RESUME_TASKS = new Set(['qmresume', 'qmstart', 'qmreboot'])
const CONSOLE_TASKS = new Set(['vncproxy', 'spiceproxy'])

/** Returns the finished task that paused a VM, if nothing has resumed the VM since. */
function pauseTaskOf({ frozen, vmid }: GuestModel, { tasks }: ClusterModel): Task | undefined {
  if (frozen !== 'paused') return undefined
  const last = tasks.find(
    (task) => isTaskForGuest(task, vmid) && (PAUSE_TASKS.has(task.type) || RESUME_TASKS.has(task.type)),
  )
  return last !== undefined && PAUSE_TASKS.has(last.type) && endedOk(last) ? last : undefined
}

/**
 * Reports whether a user recently paused the VM, or the guest OS suspended itself and the VM is not required to run.
 */
function isPausedOnPurpose(guest: GuestModel, context: ClusterContext): boolean {
  if (guest.frozen === 'suspended') return shouldRun(guest) === false
  const pausedS = pauseTaskOf(guest, context.model)?.startS
  const limitMs = context.threshold(GUEST_PAUSED, { node: guest.node, guest: guest.vmid })
  return pausedS !== undefined && context.now.wallMs - pausedS * 1000 <= limitMs
}

function describeFrozenGuest(guest: GuestModel, model: ClusterModel): string {
  const { node, frozen = '', needs = [], vmid } = guest
  const resume = `To resume it, run qm resume ${vmid}.`
  const pause = pauseTaskOf(guest, model)
  if (pause !== undefined)
    return `${guestTitle(guest)} on ${node} was paused by ${pause.user} and has not been resumed. ${resume}`
  const start = `${guestTitle(guest)} on ${node} is frozen (${frozen})`
  const cause = FAULTS.get(frozen)
  if (cause === undefined) return `${start}, but no task appears to have caused this. ${resume}`
  if (frozen !== 'io-error') return `${start}: ${cause}. It has to be stopped and started again.`
  const storage = needs.length === 0 ? 'its storage' : `storage ${needs.join(', ')}`
  return `${start}: ${cause}. Once ${storage} is working again, run qm resume ${vmid}.`
}

/**
 * Returns a reason to suppress the alert while a task may be running on the VM. Backups, snapshots and migrations take
 * a VM through states such as `paused`, `prelaunch` and `inmigrate`.
 */
function suppressionReason(
  { frozen = '', vmid, node }: GuestModel,
  { sections, tasks }: ClusterModel,
): string | undefined {
  if (FAULTS.has(frozen)) return undefined
  const running = tasks.filter((each) => isRunning(each) && !CONSOLE_TASKS.has(each.type))
  const task = taskOnGuest(running, vmid, node)
  if (task !== undefined) return `A ${task.type} task is running on it.`
  return sections.tasks?.fresh === true ? undefined : 'The task list is unavailable.'
}

const guestFrozen: CheckAlert = {
  severity: 'critical',
  about: 'guest',
  means:
    'A VM is frozen because of an I/O error, an internal error or a kernel panic, was paused for no known reason, or has been paused for longer than `thresholds.guestPaused`.',
  firstStep: 'First check the node’s journal for the cause.',
  forMs: MINUTE,
  keepFiringMs: MINUTE,
  expectedInPowerFailure: true,
  summary: (what) => `${what} is frozen`,
  failing: (context) =>
    context.model.guests
      .filter((guest) => guest.frozen !== undefined && !guest.template)
      .filter((guest) => !isSilenced(guest) && !isPausedOnPurpose(guest, context))
      .map((guest) => ({
        subject: guest.id,
        sentence: describeFrozenGuest(guest, context.model),
        suppressedBy: suppressionReason(guest, context.model),
      })),
  isKnown(context, subject) {
    const guest = findGuestById(context.model, subject)
    return isGuestListFresh(context) && (guest === undefined || guest.running !== undefined || isSilenced(guest))
  },
  resolution: guestResolutionMessage((name, guest) => {
    if (isSilenced(guest)) return `Alerts for ${name} are now silenced by a tag.`
    if (guest.frozen !== undefined) return `${name} is now paused on purpose.`
    return guest.running === true ? `${name} is running again.` : `${name} is no longer frozen and is now stopped.`
  }),
}

export const frozenGuests: Check = {
  name: 'guest-frozen',
  title: 'Frozen guests',
  area: 'guests',
  sections: ['resources', 'tasks'],
  thresholds: [GUEST_PAUSED],
  alerts: { PveGuestFrozen: guestFrozen },
  metrics: {
    proxmox_watchdog_cluster_guest_frozen: {
      help: '1 for each VM that is started but not executing; absent for other VMs. The state label is the QEMU run state.',
      labels: ['guest', 'state'],
      samples: ({ model }) =>
        samplesOf(
          model.guests.filter(({ frozen }) => frozen !== undefined),
          ({ id, frozen = '' }) => [{ guest: id, state: frozen }, 1],
        ),
    },
  },
}
