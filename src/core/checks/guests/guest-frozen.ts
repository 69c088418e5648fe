import { isSilenced, shouldRun } from '../../cluster/guest-state.ts'
import { findPowerTask } from '../../cluster/guest-tasks.ts'
import type { ClusterModel, GuestModel } from '../../cluster/model-types.ts'
import { CONSOLE_TASKS, findGuestTask, isRunning } from '../../cluster/tasks.ts'
import { formatGuestName } from '../../format.ts'
import { type Check, type CheckAlert, type ClusterContext, HOUR, MINUTE } from '../frame/check.ts'
import { buildMetricSamples, findGuestById, guestResolutionMessage, isGuestListFresh } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { findOutlook } from './losses.ts'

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

/** Returns who has paused a VM, and when. The guest's record knows that for longer than the cluster's task list. */
function findPauseTask({ id, frozen, vmid }: GuestModel, { model, evidence }: ClusterContext) {
  if (frozen !== 'paused') return undefined
  const run = evidence.guestRuns?.[id]
  if (run?.stop?.isKeptOff && run.stop.user !== undefined) return { user: run.stop.user, startS: run.stop.atS }
  const task = run === undefined ? findPowerTask(model.tasks, vmid) : run.task
  return task?.kind === 'pause' ? task : undefined
}

/**
 * Reports whether the VM is paused on purpose, which is the case if either of these holds:
 * - A user paused the VM no longer than `thresholds.guestPaused` ago.
 * - The guest OS suspended itself, and the VM is not required to run.
 */
function isPausedOnPurpose(guest: GuestModel, context: ClusterContext): boolean {
  if (guest.frozen === 'suspended') return shouldRun(guest) === false
  const pausedS = findPauseTask(guest, context)?.startS
  const limitMs = context.threshold(GUEST_PAUSED_THRESHOLD, { node: guest.node, guest: guest.vmid })
  return pausedS !== undefined && context.now.wallMs - pausedS * 1000 <= limitMs
}

function describeFrozenGuest(guest: GuestModel, context: ClusterContext): string {
  const { node, frozen = '', needs = [], vmid } = guest
  if (frozen === 'suspended') return `${formatGuestName(guest)} on ${node} was suspended by its own operating system.`
  const resumeHint = `To resume it, run qm resume ${vmid}.`
  const pauseTask = findPauseTask(guest, context)
  if (pauseTask !== undefined)
    return `${formatGuestName(guest)} on ${node} was paused by ${pauseTask.user} and has not been resumed. ${resumeHint}`
  const prefix = `${formatGuestName(guest)} on ${node} is frozen (${frozen})`
  const cause = FAULT_STATE_DESCRIPTIONS.get(frozen)
  if (cause === undefined) return `${prefix}, but no Proxmox task appears to have paused it. ${resumeHint}`
  // For an HA guest, `qm stop` only queues a request, which would override a start that follows at once.
  const restartHint = `To restart it, run \`qm stop ${vmid} && qm wait ${vmid} && qm start ${vmid}\`.`
  if (frozen !== 'io-error') return `${prefix}: ${cause}. ${restartHint}`
  const storage = needs.length === 0 ? 'its storage' : `storage ${needs.join(', ')}`
  const next =
    findOutlook(guest, context)?.kind === 'expected' ? 'the watchdog will try to resume it' : `run qm resume ${vmid}`
  return `${prefix}: ${cause}. Once ${storage} is working again, ${next}.`
}

function adviseOnSleep({ vmid }: GuestModel): string {
  return `If it should stay awake, run qm resume ${vmid}, and turn off sleep in its power settings.`
}

/**
 * Returns the reason to suppress the alert, if any. Backups, snapshots and migrations put a VM in states such as
 * `paused`, `prelaunch` and `inmigrate`. The alert is therefore suppressed while a task is running on the VM or the
 * task list is unavailable. Fault states such as `io-error` are never suppressed here.
 */
function suppressionReason(
  { frozen = '', vmid, node }: GuestModel,
  { sections, tasks }: ClusterModel,
): string | undefined {
  if (FAULT_STATE_DESCRIPTIONS.has(frozen)) return undefined
  const running = tasks.filter((candidate) => isRunning(candidate) && !CONSOLE_TASKS.has(candidate.type))
  const task = findGuestTask(running, vmid, node)
  if (task !== undefined) return `A ${task.type} task is running on it.`
  return sections.tasks?.fresh === true ? undefined : 'The task list is unavailable.'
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
    context.model.guests
      .filter((guest) => guest.frozen !== undefined && !guest.template)
      .filter((guest) => !isSilenced(guest) && !isPausedOnPurpose(guest, context))
      .map((guest) => ({
        subject: guest.id,
        sentence: describeFrozenGuest(guest, context),
        facts: guest.frozen === 'suspended' ? { isAsleep: true, firstStep: adviseOnSleep(guest) } : undefined,
        suppressedBy: suppressionReason(guest, context.model),
      })),
  isKnown(context, subject) {
    const guest = findGuestById(context.model, subject)
    return isGuestListFresh(context) && (guest === undefined || guest.running !== undefined || isSilenced(guest))
  },
  describeResolution: guestResolutionMessage((name, guest) => {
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
