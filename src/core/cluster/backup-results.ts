import type { AbortedBackupJob, GuestBackup, GuestModel } from './model-types.ts'
import { endedOk } from './tasks.ts'
import type { Backups, GuestRow, Task, TaskLog } from './types.ts'

/** The last backup of each guest and the end time of its last successful backup, by VMID. */
export type BackupsByGuest = ReadonlyMap<number, { readonly last: GuestBackup; readonly goodS?: number }>

/**
 * Collects each guest's backup results from the tasks. vzdump holds one lock per node, so backups run in sequence and
 * the one that ended last counts. Runs whose log has not been read yet are ignored.
 */
export function backupsByGuest(tasks: readonly Task[]): BackupsByGuest {
  const found = new Map<number, { readonly last: GuestBackup; readonly goodS?: number }>()
  for (const run of finishedBackupRuns(tasks)) {
    for (const [vmid, backup] of guestBackupsOfRun(run)) {
      const known = found.get(vmid)
      const goodS = known?.goodS ?? (backup.ok ? backup.endS : undefined)
      found.set(vmid, { last: known?.last ?? backup, goodS })
    }
  }
  return found
}

type BackupRun = Task & { readonly endS: number; readonly log?: TaskLog }

/** Returns the finished backup runs, newest first. */
function finishedBackupRuns(tasks: readonly Task[]): readonly BackupRun[] {
  const isRun = (task: Task): task is BackupRun =>
    task.type === 'vzdump' && task.endS !== undefined && task.log !== 'unread'
  return tasks.filter(isRun).sort((a, b) => b.endS - a.endS || b.startS - a.startS)
}

function guestBackupsOfRun(run: BackupRun): readonly (readonly [number, GuestBackup])[] {
  const { id, log, node, endS, status = '' } = run
  const logged = Object.entries(log?.guests ?? {})
  const outcomes = logged.length > 0 || id === '' ? logged : [[id, { ok: endedOk(run), why: undefined }] as const]
  return outcomes.map(([vmid, { ok, why = status }]) => [Number(vmid), { endS, node, ok, status: ok ? 'OK' : why }])
}

const BACKUP_LOOKBACK_S = 25 * 3600

/**
 * Finds backup jobs that failed as a whole, for example because a storage was missing. Such a failure is attributed to
 * the node until every guest that the job missed has been backed up. The log names those guests only if the job listed
 * them. Otherwise they are the guests backed up on that node the day before, or all guests that some job covers.
 */
export function findAbortedBackupJobs(
  tasks: readonly Task[],
  guests: readonly GuestModel[],
  byGuest: BackupsByGuest,
): readonly AbortedBackupJob[] {
  const runs = finishedBackupRuns(tasks)
  const broken = new Map<string, AbortedBackupJob>()
  for (const run of runs) {
    const { node, endS, startS, log } = run
    if (broken.has(node) || !isAbortedBackupRun(run)) continue
    const own = new Set(Object.keys(log?.guests ?? {}).map(Number))
    const before = runs.filter(
      (each) => each.node === node && each.endS <= startS && each.endS > startS - BACKUP_LOOKBACK_S,
    )
    const usual = new Set(before.flatMap((each) => guestBackupsOfRun(each).map(([vmid]) => vmid)))
    const meant = guests.filter((guest) => {
      if (guest.template || own.has(guest.vmid)) return false
      if (log?.unreached !== undefined) return log.unreached.includes(String(guest.vmid))
      return usual.size > 0 ? usual.has(guest.vmid) : guest.node === node
    })
    const awaited = meant.filter(({ backupJob = 'enabled' }) => backupJob === 'enabled')
    const isMadeUpFor =
      meant.length > 0
        ? awaited.every(({ vmid }) => (byGuest.get(vmid)?.last.endS ?? 0) > endS)
        : runs.some((each) => each.node === node && each.endS > endS && !isAbortedBackupRun(each))
    if (!isMadeUpFor) broken.set(node, { node, endS, status: run.status ?? 'no reason was logged' })
  }
  return [...broken.values()]
}

/**
 * Reports whether a backup job failed as a whole. The failure of a job with a single guest is attributed to that guest
 * instead.
 */
function isAbortedBackupRun(run: BackupRun): boolean {
  if (endedOk(run)) return false
  const outcomes = Object.values(run.log?.guests ?? {})
  if (outcomes.length === 0) return run.id === ''
  if (outcomes.every(({ ok }) => ok)) return true
  // The status `job errors` means that the job tried to back up all its guests, and that only some of them failed.
  return run.id === '' && run.status !== 'job errors' && run.log?.unreached?.length !== 0
}

/** Reports whether a later backup has finished whose log has not been read yet, and which may change the result. */
export function hasUnreadBackupLog(tasks: readonly Task[], sinceS = 0, node?: string): boolean {
  return tasks.some(
    (task) =>
      task.type === 'vzdump' &&
      task.log === 'unread' &&
      (task.endS ?? 0) > sinceS &&
      (node === undefined || task.node === node),
  )
}

/**
 * Reports whether a guest that is in some backup job is in an enabled one. Proxmox also counts disabled jobs as
 * coverage (pve-manager 9.2.11, PVE/API2/Cluster/BackupInfo.pm, get_included_vmids).
 */
export function backupJobStateOf(guest: GuestRow, { jobs }: Backups): 'enabled' | 'disabled' {
  if (jobs.every(({ enabled }) => enabled)) return 'enabled'
  return jobs.some((job) => job.enabled && jobCoversGuest(job, guest)) ? 'enabled' : 'disabled'
}

const NO_ALERT_TAG = 'no-alert'

/**
 * Reports whether a guest should be in a backup job. Templates, guests that a job excludes by name, and guests tagged
 * `no-alert` are exempt.
 */
export function isBackupExpected({ template, tags, vmid }: GuestRow, backups?: Backups): boolean {
  const isLeftOut = backups?.jobs.some(({ enabled, exclude }) => enabled && exclude?.includes(vmid) === true) === true
  return !template && !tags.includes(NO_ALERT_TAG) && !isLeftOut
}

/**
 * Reports whether a job includes a guest, as get_included_guests in pve-manager's PVE/VZDump.pm does. A guest's pool is
 * visible only with access to that pool (PVE/API2/Cluster.pm), so a guest without one may be in any pool.
 */
function jobCoversGuest({ vmids, exclude = [], pool, node }: Backups['jobs'][number], guest: GuestRow): boolean {
  if (node !== undefined && node !== guest.node) return false
  if (pool !== undefined) return guest.pool === undefined || `${guest.pool}/`.startsWith(`${pool}/`)
  return vmids === undefined ? !exclude.includes(guest.vmid) : vmids.includes(guest.vmid)
}
