import { finishedBackupRuns, isAbortedBackupRun } from '../../cluster/backup-results.ts'
import type { GuestBackup, GuestModel } from '../../cluster/model-types.ts'
import { endedOk, isRunning } from '../../cluster/tasks.ts'
import type { BackupCommand, BackupJob, Task } from '../../cluster/types.ts'
import { memoized } from '../../state/derived.ts'
import { type ClusterContext, HOUR } from '../frame/check.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { lastDueS } from './calendar.ts'
import { calendarOf, enabledJobsOf, guestsOfJob, jobKeyOf, jobMembers, longestGapOf } from './jobs.ts'
import { type BackupLedger, historyOf, isHistoryComplete, ledgerOf, maybeSameStorage } from './runs.ts'

export const BACKUP_OVERDUE: Threshold = {
  key: 'backupOverdue',
  unit: 'duration',
  default: 2 * HOUR,
  per: ['node', 'storage', 'guest'],
  describe: 'How late a scheduled backup may start before it is reported as overdue.',
}

/**
 * A run still counts if it started up to this long before its due time, because the UTC offset may since have changed
 * by an hour. This does not apply to jobs that run at least hourly.
 */
const EARLY_START_TOLERANCE_S = 3_900
/**
 * A scheduled task that starts this close to a job's due time is attributed to that job. The scheduler checks for due
 * jobs once a minute.
 */
const SCHEDULER_TOLERANCE_S = 300
/**
 * If the watchdog caused Proxmox to skip a run, the backup does not count as overdue for this long. This gives a
 * nightly job time to run again.
 */
const SKIPPED_RUN_GRACE_S = 86_400

/**
 * The backup state of one guest in one job. `waiting` means that the job has not been due since the guest was added.
 */
export type Duty = {
  readonly job: BackupJob
  readonly guest: GuestModel
  readonly state: 'ok' | 'running' | 'waiting' | 'failed' | 'overdue' | 'skipped' | 'unknown'
  readonly lastGood?: GuestBackup
  /** Set if the backup is missing, even while a running task may still produce it. */
  readonly miss?: Miss
  /** Why the state is unknown, unless another alert reports the cause. */
  readonly blindness?: string
}

export type Miss = {
  /** True if the job ran on the guest's node but did not back up the guest. */
  readonly hasJobRun: boolean
  /** When the missed run was due. Undefined if the node's time zone is unknown. */
  readonly dueS?: number
  /**
   * The watchdog's own action, if any, that kept `offNode` down at the due time. `offNode` is the node that hosted the
   * guest then.
   */
  readonly ownCause?: string
  readonly offNode: string
  /** True while the watchdog's own action is the only reason why the backup is missing. */
  readonly isExcused: boolean
  readonly suppressedBy?: string
}

/** The most recent time at which a job was due on a node, and the runs since then. */
type Slot = {
  readonly dueS: number
  /** The earliest start time of a run that counts for this due time. */
  readonly fromS: number
  readonly isExact: boolean
  /** The tasks on all nodes that are, or may be, runs of the job. */
  readonly runs: readonly Task[]
}

/** Returns the backup state of each guest in each enabled job, based on the job's schedule. */
export const dutiesOf = memoized((context: ClusterContext): readonly Duty[] => {
  const { model } = context
  const ledger = ledgerOf(context)
  const members = context.read(jobMembers)
  const joined = members.state === 'known' ? members.value : undefined
  const canJudge = isHistoryComplete(context) && model.backups?.fresh === true && joined?.firstS !== undefined
  const busy = new Set(model.tasks.flatMap((task) => (task.type === 'vzdump' && isRunning(task) ? task.node : [])))
  const online = new Set(model.nodes.flatMap(({ name, online }) => (online === true ? name : [])))
  const open = new Set(
    (['PveBackupJobOverdue', 'PveBackupOverdue'] as const).flatMap((name) =>
      context.open(name).flatMap(({ subject, firing }) => (firing ? subject : [])),
    ),
  )
  const nowS = context.now.wallMs / 1000

  return enabledJobsOf(model).flatMap((job) => {
    const slots = new Map<string, Slot | undefined>()
    const slotAt = (node: string, agoS: number) => {
      const key = `${node} ${agoS}`
      if (!slots.has(key)) slots.set(key, slotOf(job, nowS - agoS, historyOf(context, node)?.offsetS, ledger))
      return slots.get(key)
    }
    const sinceS = joined?.sinceS[jobKeyOf(job)]
    const isInPool = ({ node, vmid }: GuestModel) =>
      ledger.runs.find((run) => run.node === node && run.log?.command?.pool === job.pool)?.log?.guests[vmid] !==
      undefined

    return guestsOfJob(model, job, isInPool).map((guest): Duty => {
      const { vmid, node } = guest
      const backups = ledger.byGuest.get(vmid)
      const last = backups?.find(({ storage }) => maybeSameStorage(storage, job.storage))
      const lastGood = backups?.find(({ ok, storage }) => ok && maybeSameStorage(storage, job.storage))
      const duty = (state: Duty['state'], miss?: Miss, blindness?: string): Duty => {
        const isBeingMade = guest.lock === 'backup' || miss !== undefined
        return { job, guest, lastGood, miss, blindness, state: isBeingMade && busy.has(node) ? 'running' : state }
      }
      const graceS = context.threshold(BACKUP_OVERDUE, { node, storage: job.storage, guest: vmid }) / 1000
      const slot = slotAt(node, graceS)
      const isMet = (due: Slot | undefined) => last !== undefined && last.startS >= (due?.fromS ?? 0)
      if (job.schedule !== undefined && calendarOf(job) === undefined) {
        return duty('unknown', undefined, `Could not parse the schedule "${job.schedule}" for job ${job.id}.`)
      }
      if (isMet(slot)) return duty(last?.ok === true ? 'ok' : 'failed')
      const history = historyOf(context, node)
      if (!canJudge || history === undefined) return duty('unknown')
      if (slot === undefined) return duty('waiting')

      // Editing the job must not resolve an alert that is already firing.
      const isOpen = open.has(`${job.id}/${node}`) || open.has(guest.id)
      const seenS = sinceS?.[vmid] ?? nowS
      const knownS = Math.max(seenS === joined.firstS || isOpen ? 0 : seenS, guest.createdS ?? 0)
      if (knownS > slot.dueS) return duty(last === undefined ? 'waiting' : last.ok ? 'ok' : 'failed')
      const existed = last !== undefined || seenS < slot.dueS || nowS - guest.row.uptimeS < slot.dueS || isOpen
      const verdict = whyNotBackedUp(slot, guest, existed)
      if (verdict === 'failed' || verdict === 'waiting') return duty(verdict)
      if (verdict === 'unread') {
        return duty('unknown', undefined, online.has(node) ? 'Could not fetch a backup task log.' : undefined)
      }
      if (last === undefined && verdict === 'not-run' && history.fromS > slot.dueS) return duty('unknown')

      // HA or an update may have moved the guest away from the node that was off.
      const causeOn = (name: string) => context.clues.ownOutageAt?.(name, slot.dueS * 1000)
      const offNode = [node, last?.node ?? node].find((name) => slot.isExact && causeOn(name) !== undefined)
      const ownCause = offNode && causeOn(offNode)
      const earlier = ownCause === undefined ? undefined : slotAt(node, graceS + SKIPPED_RUN_GRACE_S)
      const isExcused = ownCause !== undefined && !isOpen && (isMet(earlier) || knownS > (earlier?.dueS ?? 0))
      return duty(isExcused ? 'skipped' : 'overdue', {
        hasJobRun: verdict === 'left-out',
        dueS: slot.isExact ? slot.dueS : undefined,
        ownCause,
        offNode: offNode ?? node,
        isExcused,
        suppressedBy: busy.has(node)
          ? `A backup is running on ${node}.`
          : online.has(node)
            ? undefined
            : `${node} is offline.`,
      })
    })
  })
})

/**
 * Returns the job's last due time up to `atS`, with the runs since. If the node's time zone is unknown, the due time is
 * estimated from the longest gap in the schedule.
 */
function slotOf(job: BackupJob, atS: number, offsetS: number | undefined, { tasks }: BackupLedger): Slot | undefined {
  const calendar = calendarOf(job)
  if (calendar === undefined) return undefined
  const isExact = offsetS !== undefined || calendar.isUtc
  const gapS = longestGapOf(job, atS)
  const dueS = isExact ? lastDueS(calendar, atS, offsetS ?? 0) : gapS && atS - gapS
  if (dueS === undefined) return undefined
  const fromS = dueS - ((gapS ?? EARLY_START_TOLERANCE_S) < EARLY_START_TOLERANCE_S ? 0 : EARLY_START_TOLERANCE_S)
  return { dueS, fromS, isExact, runs: tasks.filter((task) => task.startS >= fromS && mayBeRunOf(job, task, dueS)) }
}

/**
 * Reports whether a task may be a run of a job. It compares their options, because neither a task nor its log names the
 * job (pve-guest-common, PVE/VZDump/Common.pm, command_line).
 */
export function mayBeRunOf(job: BackupJob, task: Task, dueS = 0): boolean {
  const command = commandOf(task)
  if (command === undefined)
    return task.id === '' || task.log === 'unread' || job.vmids?.includes(Number(task.id)) === true
  if (!maybeSameStorage(command.storage, job.storage)) return false
  // Match by start time first, because the job's list of guests may have changed since the run.
  if (command.isScheduled && Math.abs(task.startS - dueS) <= SCHEDULER_TOLERANCE_S) return true
  if (job.pool !== undefined) return command.pool === job.pool
  if (job.vmids === undefined) return command.vmids === undefined && command.pool === undefined
  const shared = command.vmids?.filter((vmid) => job.vmids?.includes(vmid)).length ?? 0
  return shared >= Math.min(command.isScheduled ? 1 : 2, job.vmids.length)
}

const commandOf = ({ log }: Task) => (typeof log === 'object' ? log.command : undefined)

/**
 * Determines why the runs since a due time contain no backup of a guest. `existed` is true if the guest is known to
 * have existed at that time.
 */
function whyNotBackedUp({ runs }: Slot, { node, vmid }: GuestModel, existed: boolean) {
  // Consider unread logs on all nodes, because the guest may have been on another node at the time.
  if (runs.some((run) => run.log === 'unread' && (run.id === '' || run.id === String(vmid)))) return 'unread'
  if (runs.length > 0 && runs.every((run) => excludesGuest(commandOf(run), vmid))) return 'waiting'
  const own = finishedBackupRuns(runs).filter((run) => run.node === node && (run.id === '' || commandOf(run)))
  if (own.length === 0) return 'not-run'
  if (own.some(isAbortedBackupRun)) return 'failed'
  if (own.some((run) => endedOk(run) && !commandOf(run) && !hasResults(run))) return 'unread'
  // If the run of a pool job omitted the guest, the guest was probably added to the pool afterwards.
  return existed && !own.every((run) => commandOf(run)?.pool !== undefined) ? 'left-out' : 'waiting'
}

const hasResults = ({ log }: Task) => typeof log === 'object' && Object.keys(log.guests).length > 0

function excludesGuest(command: BackupCommand | undefined, vmid: number): boolean {
  return command?.vmids?.includes(vmid) === false || command?.exclude?.includes(vmid) === true
}
