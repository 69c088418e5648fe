import { toHaServiceId } from '../../cluster/guest-models.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { stripFinalPeriod } from '../../format.ts'
import type { ClusterContext } from '../frame/check.ts'
import type { JournalReading } from '../frame/reading.ts'

/** A start by HA that has not got as far as a task. `atMs` is on the watchdog's wall clock. */
type HaStart = { readonly sid: string; readonly pid?: number; readonly atMs: number; readonly error?: string }

const MAX_STARTS = 64
const MAX_ERROR_LENGTH = 300
/** Matches the lines of a worker whose task has begun. That task has the error, if there is one. */
const TASK_LINE = /^<|^Task |^service status |^unable to start service /

/**
 * HA forks a worker for each start, which logs `starting service SID`. If it cannot create a task, its next line is the
 * error, which need not name the service (`run_workers` and `exec_resource_agent` in PVE/HA/LRM.pm).
 */
export const haStartsReading: JournalReading<readonly HaStart[]> = {
  name: 'ha-starts',
  linePattern: /pve-ha-lrm/,
  isStored: true,
  update(before, { identifier, pid, message }, { now }) {
    if (identifier !== 'pve-ha-lrm') return before
    const starts = before ?? []
    const sid = /^starting service (\S+)$/.exec(message)?.[1]
    if (sid !== undefined) {
      const others = starts.filter((start) => start.sid !== sid)
      return [...others, { sid, pid, atMs: now.wallMs }].slice(-MAX_STARTS)
    }
    const own = starts.findLast((start) => start.pid === pid)
    if (own === undefined || own.error !== undefined) return before
    const others = starts.filter((start) => start !== own)
    return TASK_LINE.test(message) ? others : [...others, { ...own, error: message.slice(0, MAX_ERROR_LENGTH) }]
  },
}

/** Quotes the error of a start that has left no task, unless the guest has run since. The text begins with a space. */
export function quoteHaStartError(guest: GuestModel, context: ClusterContext): string {
  const { startedMs = 0, stop } = context.evidence.guestRuns?.[guest.id] ?? {}
  const start = context.journal(haStartsReading, guest.node)?.find(({ sid }) => sid === toHaServiceId(guest))
  if (start?.error === undefined || start.atMs < startedMs || stop?.failure !== undefined) return ''
  return ` Its start failed with "${stripFinalPeriod(start.error)}".`
}
