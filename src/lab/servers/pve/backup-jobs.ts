import type { BackupJobSpec } from '../../world/cluster/spec.ts'
import { addTask, backupLogLines } from '../../world/cluster/tasks.ts'
import type { Cluster, Task } from '../../world/cluster/types.ts'
import type { ApiCall } from './api-call.ts'

const MINUTE_MS = 60_000
const DAY_MS = 1_440 * MINUTE_MS
const PAST_RUN_COUNT = 3

type SchedulerContext = Pick<ApiCall, 'world' | 'cluster' | 'wallClock'>

/** Parses a schedule. The lab supports a time of day such as `02:00`, and an interval in minutes such as `*\/5`. */
function parseSchedule(schedule: string): { readonly intervalMs: number; readonly atMs: number } {
  const [, step, hour, minute] = /^(?:\*\/(\d+)|(\d+):(\d+))$/.exec(schedule) ?? []
  if (step !== undefined) return { intervalMs: Number(step) * MINUTE_MS, atMs: 0 }
  if (hour === undefined) throw new RangeError(`the lab does not know the schedule ${schedule}`)
  return { intervalMs: DAY_MS, atMs: (Number(hour) * 60 + Number(minute)) * MINUTE_MS }
}

export function nextBackupRunMs(schedule: string, wallMs: number): number {
  const { intervalMs, atMs } = parseSchedule(schedule)
  return (Math.floor((wallMs - atMs) / intervalMs) + 1) * intervalMs + atMs
}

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
  const scheduler = schedulers.get(cluster) ?? { lastCheckedAtMs: world.nowMs, archive: generatePastRuns(context) }
  schedulers.set(cluster, scheduler)
  for (const job of cluster.backupJobs) {
    const dueMs = wallClock.toLabMs(
      nextBackupRunMs(job.schedule, wallClock.toUnixMs(world.nowMs)) - parseSchedule(job.schedule).intervalMs,
    )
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
      const startMs = wallClock.toLabMs(
        nextBackupRunMs(job.schedule, wallClock.toUnixMs(world.nowMs)) - (night + 1) * DAY_MS,
      )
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
function buildBackupTask(cluster: Cluster, { vmids, storage }: BackupJobSpec, node: string) {
  const guests = cluster.guests.filter((guest) => guest.node === node && (vmids?.includes(guest.vmid) ?? true))
  if (guests.length === 0 && vmids !== undefined) return undefined
  const lines = [
    `INFO: starting new backup job: vzdump ${vmids?.join(' ') ?? '--all 1'} --quiet 1 --notes-template '{{guestname}}' --storage ${storage} --mode snapshot`,
    ...backupLogLines(
      guests.slice(cluster.backupFault === 'omit' && guests.length > 1 ? 1 : 0),
      cluster.shouldFailBackups,
    ),
  ]
  const finalStatus = cluster.shouldFailBackups && guests.length > 0 ? 'job errors' : 'OK'
  return { node, type: 'vzdump', id: guests.length === 1 ? `${guests[0]?.vmid}` : '', finalStatus, lines }
}
