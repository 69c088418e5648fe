import { DAY_MS, MINUTE_MS } from '../../../core/time.ts'
import type { BackupJobSpec } from '../../world/cluster/spec.ts'
import { addTask, backupLogLines } from '../../world/cluster/tasks.ts'
import type { Cluster, Task } from '../../world/cluster/types.ts'
import type { ApiCall } from './api-call.ts'

const PAST_RUN_COUNT = 3

type SchedulerContext = Pick<ApiCall, 'world' | 'cluster' | 'wallClock'>

/**
 * Lists the minutes of the day at which a job is due. The lab supports `02:00`, `*\/5` and `*\/5:00`. A step that does not
 * divide its hour or day overshoots the start of the next one, which then has no run (proxmox-time, calendar_event.rs).
 */
function listDueMinutes(schedule: string): readonly number[] {
  const [, step, isHourly, hour, minute] = /^(?:\*\/(\d+)(:00)?|(\d+):(\d+))$/.exec(schedule) ?? []
  if (hour !== undefined) return [Number(hour) * 60 + Number(minute)]
  if (step === undefined) throw new RangeError(`the lab does not know the schedule ${schedule}`)
  const [period, interval] = isHourly ? [1_440, Number(step) * 60] : [60, Number(step)]
  const isDue = (time: number) => (time % period || period) % interval === 0
  return Array.from({ length: 1_440 }, (_, time) => time).filter(isDue)
}

/** Lists the runs of yesterday, today and tomorrow. */
function listRunsAround(schedule: string, wallMs: number): readonly number[] {
  const minutes = listDueMinutes(schedule)
  return [-1, 0, 1].flatMap((day) =>
    minutes.map((time) => (Math.floor(wallMs / DAY_MS) + day) * DAY_MS + time * MINUTE_MS),
  )
}

export const nextBackupRunMs = (schedule: string, wallMs: number) =>
  listRunsAround(schedule, wallMs).find((runMs) => runMs > wallMs) ?? wallMs
const lastBackupRunMs = (schedule: string, wallMs: number) =>
  listRunsAround(schedule, wallMs).findLast((runMs) => runMs <= wallMs) ?? wallMs

const schedulers = new WeakMap<Cluster, { lastCheckedAtMs: number; readonly archive: readonly Task[] }>()

/**
 * Runs the backup jobs that have become due since the last call, as pvescheduler does (pve-manager, PVE/Jobs.pm). Jobs
 * are scheduled in the API emulator because the simulated world has no wall clock.
 *
 * Returns a generated history of backup tasks from before the lab started, oldest first. These tasks appear only in the
 * nodes' task archives.
 */
export function runBackupJobs(context: SchedulerContext): readonly Task[] {
  const { world, cluster, wallClock } = context
  const scheduler = schedulers.getOrInsertComputed(cluster, () => ({
    lastCheckedAtMs: world.nowMs,
    archive: generatePastRuns(context),
  }))
  for (const job of cluster.backupJobs) {
    const dueMs = wallClock.toLabMs(lastBackupRunMs(job.schedule, wallClock.toUnixMs(world.nowMs)))
    if (job.enabled === false || dueMs <= scheduler.lastCheckedAtMs || cluster.backupFault === 'miss') continue
    for (const { name, running, quorate, bootedMs, health } of cluster.nodes) {
      const canRun = running && quorate && bootedMs <= dueMs && !health.stoppedServices.has('pvescheduler')
      const run = canRun ? buildBackupTask(cluster, job, name) : undefined
      if (run !== undefined) addTask(world, cluster, { ...run, forMs: 0 })
    }
  }
  scheduler.lastCheckedAtMs = world.nowMs
  return scheduler.archive
}

function generatePastRuns({ world, cluster, wallClock }: SchedulerContext): Task[] {
  const healthyCluster = { ...cluster, shouldFailBackups: false, backupFault: undefined }
  const jobs = cluster.backupJobs.filter(({ enabled, schedule }) => enabled !== false && schedule.includes(':'))
  const runs = jobs.flatMap((job) =>
    Array.from({ length: PAST_RUN_COUNT }, (_, night) => {
      const startMs = wallClock.toLabMs(lastBackupRunMs(job.schedule, wallClock.toUnixMs(world.nowMs)) - night * DAY_MS)
      return cluster.nodes.flatMap(({ name }) => {
        const run = buildBackupTask(healthyCluster, job, name)
        const endMs = Math.min(world.nowMs, wallClock.toLabMs(wallClock.toUnixMs(startMs) + MINUTE_MS))
        return run === undefined ? [] : { ...run, user: 'root@pam', startMs, endMs, endsAtMs: endMs, status: 'OK' }
      })
    }).flat(),
  )
  return runs.sort((a, b) => a.startMs - b.startMs).map((run, index) => ({ ...run, serial: 100_000 + index }))
}

/**
 * Builds the task for a backup job on one node. Returns undefined if the job lists specific guests and none of them is
 * on the node (PVE/API2/VZDump.pm).
 */
function buildBackupTask(cluster: Cluster, { vmids, pool, storage }: BackupJobSpec, node: string) {
  const guests = cluster.guests.filter((guest) => guest.node === node && (vmids?.includes(guest.vmid) ?? true))
  if (guests.length === 0 && vmids !== undefined) return undefined
  const lines = [
    `INFO: starting new backup job: vzdump ${pool ? `--pool ${pool}` : (vmids?.join(' ') ?? '--all 1')} --quiet 1 --notes-template '{{guestname}}' --storage ${storage} --mode snapshot`,
    ...backupLogLines(
      guests.slice(cluster.backupFault === 'omit' && guests.length > 1 ? 1 : 0),
      cluster.shouldFailBackups,
    ),
  ]
  const finalStatus = cluster.shouldFailBackups && guests.length > 0 ? 'job errors' : 'OK'
  return { node, type: 'vzdump', id: guests.length === 1 ? `${guests[0]?.vmid}` : '', finalStatus, lines }
}
