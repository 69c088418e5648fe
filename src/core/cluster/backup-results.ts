import type { BrokenBackup, GuestBackup, GuestModel } from './model-types.ts'
import { endedOk } from './tasks.ts'
import type { Backups, GuestRow, Task, TaskLog } from './types.ts'

/** Of each guest, by number, the last backup and the end of the last good one. */
export type BackupsByGuest = ReadonlyMap<number, { readonly last: GuestBackup; readonly goodS?: number }>

/**
 * What the runs report about each guest. The backups of a node wait for each other (vzdump has one lock a node), so that the one
 * that ended last counts. A run whose log is still to be read says nothing yet.
 */
export function backupsByGuest(tasks: readonly Task[]): BackupsByGuest {
  const found = new Map<number, { readonly last: GuestBackup; readonly goodS?: number }>()
  for (const run of runsOf(tasks)) {
    for (const [vmid, backup] of backupsOf(run)) {
      const known = found.get(vmid)
      const goodS = known?.goodS ?? (backup.ok ? backup.endS : undefined)
      found.set(vmid, { last: known?.last ?? backup, goodS })
    }
  }
  return found
}

type Run = Task & { readonly endS: number; readonly log?: TaskLog }

/** Newest first. */
function runsOf(tasks: readonly Task[]): readonly Run[] {
  const isRun = (task: Task): task is Run => task.type === 'vzdump' && task.endS !== undefined && task.log !== 'unread'
  return tasks.filter(isRun).sort((a, b) => b.endS - a.endS || b.startS - a.startS)
}

function backupsOf(run: Run): readonly (readonly [number, GuestBackup])[] {
  const { id, log, node, endS, status = '' } = run
  const logged = Object.entries(log?.guests ?? {})
  const outcomes = logged.length > 0 || id === '' ? logged : [[id, { ok: endedOk(run), why: undefined }] as const]
  return outcomes.map(([vmid, { ok, why = status }]) => [Number(vmid), { endS, node, ok, status: ok ? 'OK' : why }])
}

const DAY_S = 25 * 3600

/**
 * Jobs that failed as a whole, such as for a storage that is not there: no guest bears it, so that the node does, until each
 * guest that the job should have come to was backed up since. Which ones these are its log says only where they were
 * named; else it is those that were backed up there on the day before, or all that some job covers.
 */
export function brokenBackups(
  tasks: readonly Task[],
  guests: readonly GuestModel[],
  byGuest: BackupsByGuest,
): readonly BrokenBackup[] {
  const runs = runsOf(tasks)
  const broken = new Map<string, BrokenBackup>()
  for (const run of runs) {
    const { node, endS, startS, log } = run
    if (broken.has(node) || !isBroken(run)) continue
    const own = new Set(Object.keys(log?.guests ?? {}).map(Number))
    const before = runs.filter((each) => each.node === node && each.endS <= startS && each.endS > startS - DAY_S)
    const usual = new Set(before.flatMap((each) => backupsOf(each).map(([vmid]) => vmid)))
    const meant = guests.filter((guest) => {
      if (guest.template || own.has(guest.vmid)) return false
      if (log?.unreached !== undefined) return log.unreached.includes(String(guest.vmid))
      return usual.size > 0 ? usual.has(guest.vmid) : guest.node === node
    })
    const awaited = meant.filter(({ backupJob = 'enabled' }) => backupJob === 'enabled')
    const isMadeUpFor =
      meant.length > 0
        ? awaited.every(({ vmid }) => (byGuest.get(vmid)?.last.endS ?? 0) > endS)
        : runs.some((each) => each.node === node && each.endS > endS && !isBroken(each))
    if (!isMadeUpFor) broken.set(node, { node, endS, status: run.status ?? 'no reason was logged' })
  }
  return [...broken.values()]
}

/** Whether more went wrong than the guests bear that the log names; the only guest of a job bears whatever its log says. */
function isBroken(run: Run): boolean {
  if (endedOk(run)) return false
  const outcomes = Object.values(run.log?.guests ?? {})
  if (outcomes.length === 0) return run.id === ''
  if (outcomes.every(({ ok }) => ok)) return true
  // `job errors` is said at the end of a job that came to all its guests.
  return run.id === '' && run.status !== 'job errors' && run.log?.unreached?.length !== 0
}

/** A run that has ended later, and whose log is still to be read: it may report something else. */
export function isBackupUnread(tasks: readonly Task[], sinceS = 0, node?: string): boolean {
  return tasks.some(
    (task) =>
      task.type === 'vzdump' &&
      task.log === 'unread' &&
      (task.endS ?? 0) > sinceS &&
      (node === undefined || task.node === node),
  )
}

/**
 * Of a guest that is in some job, whether one that is enabled covers it: Proxmox counts those that are disabled, too
 * (pve-manager 9.2.11, PVE/API2/Cluster/BackupInfo.pm, get_included_vmids).
 */
export function backupJobOf(guest: GuestRow, { jobs }: Backups): 'enabled' | 'disabled' {
  if (jobs.every(({ enabled }) => enabled)) return 'enabled'
  return jobs.some((job) => job.enabled && covers(job, guest)) ? 'enabled' : 'disabled'
}

const NO_ALERT = 'no-alert'

/**
 * Whether somebody would miss the backup of a guest that is in no job: not of a template, from which only others are made,
 * nor where a job that takes all leaves it out by name, or a tag says that nobody is to be notified.
 */
export function isBackupExpected({ template, tags, vmid }: GuestRow, backups?: Backups): boolean {
  const isLeftOut = backups?.jobs.some(({ enabled, exclude }) => enabled && exclude?.includes(vmid) === true) === true
  return !template && !tags.includes(NO_ALERT) && !isLeftOut
}

/**
 * As Proxmox chooses them (pve-manager, PVE/VZDump.pm, get_included_guests). The pool of a guest is reported only to those who
 * may see the pool (PVE/API2/Cluster.pm): one that is reported without may be in any.
 */
function covers({ vmids, exclude = [], pool, node }: Backups['jobs'][number], guest: GuestRow): boolean {
  if (node !== undefined && node !== guest.node) return false
  if (pool !== undefined) return guest.pool === undefined || `${guest.pool}/`.startsWith(`${pool}/`)
  return vmids === undefined ? !exclude.includes(guest.vmid) : vmids.includes(guest.vmid)
}
