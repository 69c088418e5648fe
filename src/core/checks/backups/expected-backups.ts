import { findBackupRunStorage, finishedBackupRuns, isAbortedBackupRun } from '../../cluster/backup-results.ts'
import { getGuestCreationTimeS } from '../../cluster/boot-start.ts'
import type { GuestBackup, GuestModel } from '../../cluster/model-types.ts'
import { isRunning, isTaskSuccessful } from '../../cluster/tasks.ts'
import type { BackupCommand, BackupJob, BackupRun, Task } from '../../cluster/types.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { type ClusterContext, HOUR } from '../frame/check.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { computeLongestGapSeconds, findLastDueS } from './calendar.ts'
import { backupJobKey, getJobCalendar, jobMembers, listEnabledJobs, listJobGuests } from './jobs.ts'
import {
  type BackupIndex,
  getBackupHistory,
  getBackupIndex,
  isHistoryComplete,
  listOwnBackups,
  mayBeSameStorage,
} from './runs.ts'

export const BACKUP_OVERDUE_THRESHOLD: Threshold = {
  key: 'backupOverdue',
  unit: 'duration',
  default: 2 * HOUR,
  scope: ['node', 'storage', 'guest'],
  description: 'How late a scheduled backup may start before it is reported as overdue.',
}

/**
 * A backup that starts up to this long before its due time is still treated as the scheduled run. This allows for a
 * one-hour change in the UTC offset, such as daylight saving time. It does not apply to jobs that run at least hourly.
 */
const EARLY_START_TOLERANCE_S = 3_900
/**
 * If a scheduled task starts within this many seconds of a job's due time, it is treated as a run of that job. The
 * Proxmox scheduler checks for due jobs once a minute.
 */
const SCHEDULER_TOLERANCE_S = 300
/**
 * Proxmox skips a backup if the node is down when it is due. If the watchdog caused the downtime, the backup is
 * reported as overdue only after this grace period. This gives a nightly job time to run again.
 */
const SKIPPED_RUN_GRACE_S = 86_400
/** The same for a node that is allowed to be off. Such a node may well stay off for days. */
const ABSENT_NODE_GRACE_S = 14 * 86_400

/**
 * The backup state of one guest in one job. `waiting` means that the job has not been due since the guest was added.
 */
export type ExpectedBackup = {
  readonly job: BackupJob
  readonly guest: GuestModel
  readonly state: 'ok' | 'running' | 'waiting' | 'failed' | 'overdue' | 'skipped' | 'unknown'
  readonly lastGood?: GuestBackup
  /** Details of the missed backup. Also set in the `running` state, when the guest may yet be backed up. */
  readonly missedBackupDetails?: MissedBackupDetails
  /** Why the state is unknown. Omitted if another alert already reports the reason. */
  readonly unknownReason?: string
}

export type MissedBackupDetails = {
  /** True if the job ran on the guest's node but did not back up the guest. */
  readonly hasJobRun: boolean
  /** When the missed run was due. Undefined if the node's time zone is unknown. */
  readonly dueAtS?: number
  /** Describes the watchdog action that took `nodeAtDueTime` down, if the run was due during that downtime. */
  readonly watchdogActionDescription?: string
  readonly nodeAtDueTime: string
  /** True if the only reason for the missing backup is node downtime that the watchdog caused or expected. */
  readonly isCausedByWatchdog: boolean
  readonly suppressedBy?: string
}

/** The most recent time at which a job was due on a node, and the runs since then. */
type ScheduleSlot = {
  readonly dueAtS: number
  /** A backup that started at or after this time is treated as the run scheduled for `dueAtS`. */
  readonly fromSeconds: number
  readonly isDueTimeExact: boolean
  /** The tasks on all nodes that are, or may be, runs of the job. */
  readonly runs: readonly Task[]
}

/** Returns the backup state of each guest in each enabled job, based on the job's schedule. */
export const listExpectedBackups = memoizeByIdentity((context: ClusterContext): readonly ExpectedBackup[] => {
  const { model } = context
  const backupIndex = getBackupIndex(context)
  const members = context.read(jobMembers)
  const membership = members.state === 'known' ? members.value : undefined
  const canEvaluate = isHistoryComplete(context) && model.backups?.fresh === true && membership?.firstS !== undefined
  const busyNodes = new Set(model.tasks.flatMap((task) => (task.type === 'vzdump' && isRunning(task) ? task.node : [])))
  const online = new Set(model.nodes.flatMap(({ name, online }) => (online === true ? name : [])))
  const firingSubjects = new Set(
    (['PveBackupJobOverdue', 'PveBackupOverdue'] as const).flatMap((name) =>
      context.open(name).flatMap(({ subject, firing }) => (firing ? subject : [])),
    ),
  )
  const nowS = context.now.wallMs / 1000

  return listEnabledJobs(model).flatMap((job) => {
    const slots = new Map<string, ScheduleSlot | undefined>()
    const getSlot = (node: string, agoS: number) => {
      const key = `${node} ${agoS}`
      if (!slots.has(key))
        slots.set(key, findLastSlot(job, nowS - agoS, getBackupHistory(context, node)?.utcOffsetSeconds, backupIndex))
      return slots.get(key)
    }
    const sinceS = membership?.sinceS[backupJobKey(job)]
    // Proxmox does not record when a job was created. A job from the first reading is old only if it has ever run.
    const hasRun = backupIndex.tasks.some((task) => mayBelongToJob(job, task))
    const isInPool = ({ node, vmid }: GuestModel) =>
      backupIndex.runs.find((run) => run.node === node && run.log?.command?.pool === job.pool)?.log?.guests[vmid] !==
      undefined

    return listJobGuests(model, job, isInPool).map((guest): ExpectedBackup => {
      const { vmid, node } = guest
      const backups = listOwnBackups(backupIndex, guest)
      const last = backups.find(({ storage }) => mayBeSameStorage(storage, job.storage))
      const lastGood = backups.find(({ ok, storage }) => ok && mayBeSameStorage(storage, job.storage))
      const withState = (
        state: ExpectedBackup['state'],
        missedBackupDetails?: MissedBackupDetails,
        unknownReason?: string,
      ): ExpectedBackup => {
        const mayBeInProgress = guest.lock === 'backup' || missedBackupDetails !== undefined
        return {
          job,
          guest,
          lastGood,
          missedBackupDetails,
          unknownReason,
          state: mayBeInProgress && busyNodes.has(node) ? 'running' : state,
        }
      }
      const graceS = context.threshold(BACKUP_OVERDUE_THRESHOLD, { node, storage: job.storage, guest: vmid }) / 1000
      const slot = getSlot(node, graceS)
      const isSatisfied = (dueSlot: ScheduleSlot | undefined) =>
        last !== undefined && last.startS >= (dueSlot?.fromSeconds ?? 0)
      if (job.schedule !== undefined && getJobCalendar(job) === undefined) {
        return withState('unknown', undefined, `Could not parse the schedule "${job.schedule}" for job ${job.id}.`)
      }
      if (isSatisfied(slot)) return withState(last?.ok === true ? 'ok' : 'failed')
      const history = getBackupHistory(context, node)
      if (!canEvaluate || history === undefined) return withState('unknown')
      if (slot === undefined) return withState('waiting')

      // Editing a job makes its guests appear newly added. If an overdue alert is already firing, ignore when the guest
      // was added, so that the edit does not resolve the alert.
      const isFiring = firingSubjects.has(`${job.id}/${node}`) || firingSubjects.has(guest.id)
      const seenS = sinceS?.[vmid] ?? nowS
      const isOld = (seenS === membership.firstS && hasRun) || isFiring
      const memberSinceS = Math.max(isOld ? 0 : seenS, getGuestCreationTimeS(guest, model.tasks))
      if (memberSinceS > slot.dueAtS) return withState(last === undefined ? 'waiting' : last.ok ? 'ok' : 'failed')
      // A container does not record when it was created, so a guest may be new unless something shows that it is not.
      const existed = last !== undefined || seenS < slot.dueAtS || nowS - guest.row.uptimeS < slot.dueAtS || isFiring
      const verdict = classifyMissingBackup(slot, guest, seenS < slot.dueAtS && guest.row.pool !== undefined)
      if (!existed && (verdict === 'not-run' || verdict === 'left-out')) return withState('waiting')
      if (verdict === 'failed' || verdict === 'waiting') return withState(verdict)
      if (verdict === 'unread') {
        return withState('unknown', undefined, online.has(node) ? 'Could not fetch a backup task log.' : undefined)
      }
      if (last === undefined && verdict === 'not-run' && history.fromSeconds > slot.dueAtS) return withState('unknown')

      // HA or a rolling update may have moved the guest off a node that was down. So check both the guest's current
      // node and the node that last backed it up.
      const { explainWatchdogOutage, mayBeOff } = context.evidence
      const wasLeftOff = (name: string) =>
        mayBeOff?.(name) === true && (!online.has(name) || (context.boots[name]?.bootedAtS ?? 0) > slot.dueAtS)
      const findOutageCause = (name: string) =>
        wasLeftOff(name) ? `${name} was allowed to be off` : explainWatchdogOutage?.(name, slot.dueAtS * 1000)
      const offNode = [node, last?.node ?? node].find(
        (name) => slot.isDueTimeExact && findOutageCause(name) !== undefined,
      )
      const watchdogActionDescription = offNode && findOutageCause(offNode)
      const earlierSlot =
        offNode === undefined
          ? undefined
          : getSlot(node, graceS + (wasLeftOff(offNode) ? ABSENT_NODE_GRACE_S : SKIPPED_RUN_GRACE_S))
      const isCausedByWatchdog =
        watchdogActionDescription !== undefined &&
        !isFiring &&
        (isSatisfied(earlierSlot) || memberSinceS > (earlierSlot?.dueAtS ?? 0))
      return withState(isCausedByWatchdog ? 'skipped' : 'overdue', {
        hasJobRun: verdict === 'left-out',
        dueAtS: slot.isDueTimeExact ? slot.dueAtS : undefined,
        watchdogActionDescription,
        nodeAtDueTime: offNode ?? node,
        isCausedByWatchdog,
        suppressedBy: busyNodes.has(node)
          ? `A backup is running on ${node}.`
          : online.has(node)
            ? undefined
            : `${node} is offline.`,
      })
    })
  })
})

/**
 * Returns the last time at or before `atS` when the job was due, together with the runs since then. If the node's time
 * zone is unknown, the due time is estimated from the longest gap in the schedule.
 */
function findLastSlot(
  job: BackupJob,
  atS: number,
  offsetS: number | undefined,
  { tasks }: BackupIndex,
): ScheduleSlot | undefined {
  const calendar = getJobCalendar(job)
  if (calendar === undefined) return undefined
  const isDueTimeExact = offsetS !== undefined || calendar.isUtc
  const gapS = computeLongestGapSeconds(job.schedule, atS)
  const dueAtS = isDueTimeExact ? findLastDueS(calendar, atS, offsetS ?? 0) : gapS && atS - gapS
  if (dueAtS === undefined) return undefined
  const fromSeconds =
    dueAtS - ((gapS ?? EARLY_START_TOLERANCE_S) < EARLY_START_TOLERANCE_S ? 0 : EARLY_START_TOLERANCE_S)
  return {
    dueAtS,
    fromSeconds,
    isDueTimeExact,
    runs: tasks.filter((task) => task.startS >= fromSeconds && mayBelongToJob(job, task, dueAtS)),
  }
}

/**
 * Reports whether a backup task may be a run of the given job. It compares the options of the task with those of the
 * job, because neither a task nor its log names the job (pve-guest-common, PVE/VZDump/Common.pm, command_line).
 */
export function mayBelongToJob(job: BackupJob, task: Task, dueS = 0): boolean {
  const command = getBackupCommand(task)
  if (command === undefined)
    return task.id === '' || task.log === 'unread' || job.vmids?.includes(Number(task.id)) === true
  if (!mayBeSameStorage(command.storage, job.storage)) return false
  // Match by start time first, because the job's list of guests may have changed since the run.
  if (command.isScheduled && Math.abs(task.startS - dueS) <= SCHEDULER_TOLERANCE_S) return true
  if (job.pool !== undefined) return command.pool === job.pool
  if (job.vmids === undefined) return command.vmids === undefined && command.pool === undefined
  const sharedGuestCount = command.vmids?.filter((vmid) => job.vmids?.includes(vmid)).length ?? 0
  return sharedGuestCount >= Math.min(command.isScheduled ? 1 : 2, job.vmids.length)
}

/**
 * Returns the jobs, enabled or not, that were due just before a run started, and that may have started it. If several
 * were due at different times, only the latest are returned.
 */
export function listJobsDueAt(run: BackupRun, context: ClusterContext): readonly BackupJob[] {
  const offsetS = getBackupHistory(context, run.node)?.utcOffsetSeconds
  if (offsetS === undefined || run.log?.command?.isScheduled === false) return []
  const getDueS = (job: BackupJob) => {
    const calendar = getJobCalendar(job)
    return (calendar && findLastDueS(calendar, run.startS, offsetS)) ?? 0
  }
  const jobs = (context.model.backups?.value.jobs ?? []).filter(
    ({ node = run.node, storage }) => node === run.node && mayBeSameStorage(storage, findBackupRunStorage(run)),
  )
  const latestS = Math.max(run.startS - SCHEDULER_TOLERANCE_S, ...jobs.map(getDueS))
  return jobs.filter((job) => getDueS(job) === latestS)
}

const getBackupCommand = ({ log }: Task) => (typeof log === 'object' ? log.command : undefined)

/**
 * Determines why a guest has not been backed up since the job was last due. `wasInPool` is true if the guest is known
 * to have been in its pool at the due time.
 */
function classifyMissingBackup({ runs }: ScheduleSlot, { node, vmid }: GuestModel, wasInPool: boolean) {
  // A task whose log has not been read may have backed up the guest. Consider tasks on all nodes, because the guest may
  // have migrated since.
  if (runs.some((run) => run.log === 'unread' && (run.id === '' || run.id === String(vmid)))) return 'unread'
  if (runs.length > 0 && runs.every((run) => excludesGuest(getBackupCommand(run), vmid))) return 'waiting'
  const nodeRuns = finishedBackupRuns(runs).filter(
    (run) => run.node === node && (run.id === '' || getBackupCommand(run)),
  )
  if (nodeRuns.length === 0) return 'not-run'
  if (nodeRuns.some(isAbortedBackupRun)) return 'failed'
  if (nodeRuns.some((run) => isTaskSuccessful(run) && !getBackupCommand(run) && !hasResults(run))) return 'unread'
  // If the job backs up a pool and its run omitted the guest, the guest probably joined the pool after the run.
  return wasInPool || !nodeRuns.every((run) => getBackupCommand(run)?.pool !== undefined) ? 'left-out' : 'waiting'
}

const hasResults = ({ log }: Task) => typeof log === 'object' && Object.keys(log.guests).length > 0

function excludesGuest(command: BackupCommand | undefined, vmid: number): boolean {
  return command?.vmids?.includes(vmid) === false || command?.exclude?.includes(vmid) === true
}
