import { jobCoversGuest } from '../../cluster/backup-results.ts'
import type { ClusterModel, GuestModel } from '../../cluster/model-types.ts'
import type { BackupJob } from '../../cluster/types.ts'
import { memoized } from '../../state/derived.ts'
import { MINUTE } from '../frame/check.ts'
import type { Reading } from '../frame/reading.ts'
import { type Calendar, longestGapS, parseCalendar } from './calendar.ts'

const scheduleOf = memoized((job: BackupJob): { readonly calendar?: Calendar; gapS?: number } => ({
  calendar: parseCalendar(job.schedule ?? ''),
}))

export const calendarOf = (job: BackupJob) => scheduleOf(job).calendar

/** Returns the longest pause between two runs of a job, or undefined if it does not repeat. */
export function longestGapOf(job: BackupJob, nowS: number): number | undefined {
  const schedule = scheduleOf(job)
  schedule.gapS ??= (schedule.calendar && longestGapS(schedule.calendar, nowS)) ?? 0
  return schedule.gapS || undefined
}

export function enabledJobsOf({ backups }: ClusterModel): readonly BackupJob[] {
  return backups?.value.jobs.filter(({ enabled }) => enabled) ?? []
}

/**
 * Returns the guests that a job certainly backs up, without templates. A token may not see the pool of a guest. Such a
 * guest counts for a pool's job if `isInPool` says so, or if Proxmox says that it has a job and no other one can be it.
 */
export function guestsOfJob(model: ClusterModel, job: BackupJob, isInPool?: (guest: GuestModel) => boolean) {
  const others = model.backups?.value.jobs.filter((other) => other !== job) ?? []
  return model.guests.filter((guest) => {
    if (guest.template || guest.backupJob === 'none' || !jobCoversGuest(job, guest.row)) return false
    if (job.pool === undefined || guest.row.pool !== undefined) return true
    return isInPool?.(guest) === true || !others.some((other) => jobCoversGuest(other, guest.row))
  })
}

export type JobMembers = {
  /** When the jobs were first seen. Undefined until they have been read. */
  readonly firstS?: number
  /** Since when each guest has been in a job with its present schedule and storage, by `jobKeyOf` and VMID. */
  readonly sinceS: Readonly<Record<string, Readonly<Record<number, number>>>>
}

export const jobKeyOf = ({ id, schedule, storage }: BackupJob) => `${id} ${storage} ${schedule}`

/** Proxmox does not record when a job was created or edited, so this notes it. It sends no requests. */
export const jobMembers: Reading<JobMembers> = {
  name: 'backup-job-members',
  what: 'the changes of backup jobs',
  per: 'source',
  everyMs: MINUTE,
  isStored: true,
  needs: [],
  *read({ previous = { sinceS: {} }, now, clusters: [model] }) {
    if (model?.trusted !== true || model.backups === undefined || model.sections.resources?.fresh !== true) {
      return previous
    }
    const nowS = Math.floor(now.wallMs / 1000)
    const jobs = enabledJobsOf(model).map((job) => {
      const before = previous.sinceS[jobKeyOf(job)]
      const guests = model.guests.filter(({ row, backupJob }) => backupJob !== 'none' && jobCoversGuest(job, row))
      return [jobKeyOf(job), Object.fromEntries(guests.map(({ vmid }) => [vmid, before?.[vmid] ?? nowS]))] as const
    })
    return { firstS: previous.firstS ?? nowS, sinceS: Object.fromEntries(jobs) }
  },
}

/** Names a job with what people recognize it by, because Proxmox makes up its ID: `nightly (01:00, to nas)`. */
export function jobName({ id, schedule, storage }: BackupJob): string {
  const details = [schedule, storage && `to ${storage}`].filter(Boolean)
  return details.length === 0 ? id : `${id} (${details.join(', ')})`
}
