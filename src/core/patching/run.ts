import { formatCommaList, formatCount, formatDurationText } from '../format.ts'
import { elapsedMs, type Instant } from '../time.ts'

export const PATCH_STATES = [
  'waiting',
  'running',
  'updated',
  'unchanged',
  'failed',
  'rolled-back',
  'unknown',
  'skipped',
] as const
export type PatchState = (typeof PATCH_STATES)[number]

export type PatchedGuest = {
  readonly name: string
  readonly state: PatchState
  /** The Ansible task that is running or that failed. */
  readonly step?: string
  readonly error?: string
  readonly packages?: number
  readonly held?: number
  readonly reboot?: 'done' | 'due'
  /** Instructions for restoring the guest to its state before patching, if that is still possible. */
  readonly wayBack?: string
  /** The reason why the guest cannot be patched, such as `it has no apt`. */
  readonly skipped?: string
}

/** A progress report from Ansible. Each guest's entry replaces the previous one, so a report can safely be repeated. */
export type PatchReport = {
  readonly run: string
  readonly by?: string
  readonly playbook?: string
  readonly guests: readonly PatchedGuest[]
  readonly ended?: boolean
  /** The reason why the run ended before the playbook finished. */
  readonly error?: string
}

export type PatchRun = {
  readonly id: string
  readonly by?: string
  readonly playbook?: string
  readonly state: 'running' | 'succeeded' | 'failed'
  readonly startedAt: Instant
  readonly reportedAt: Instant
  readonly guests: readonly PatchedGuest[]
  readonly error?: string
}

export function applyPatchReport(run: PatchRun | undefined, report: PatchReport, now: Instant): PatchRun {
  const guests = [...new Map([...(run?.guests ?? []), ...report.guests].map((guest) => [guest.name, guest])).values()]
  const base = {
    id: report.run,
    by: run?.by ?? report.by,
    playbook: run?.playbook ?? report.playbook,
    startedAt: run?.startedAt ?? now,
    reportedAt: now,
  }
  if (report.ended !== true) return { ...base, state: 'running', guests }
  const { error } = report
  return {
    ...base,
    error,
    state: error === undefined && guests.every(isDone) ? 'succeeded' : 'failed',
    guests: guests.map((guest) => (guest.state === 'running' ? { ...guest, state: 'unknown' } : guest)),
  }
}

const isDone = ({ state }: PatchedGuest) => state === 'updated' || state === 'unchanged' || state === 'skipped'

const MAX_LISTED_GUESTS = 10
const MAX_DETAILED_FAILURES = 3

/**
 * Describes the progress of a patch run. The final summary is also the text of the notification that is sent when the
 * run finishes.
 */
export function summarizePatchRun({ state, guests, error, startedAt, reportedAt }: PatchRun): string {
  const progress = `${guests.filter(isDone).length} of ${formatCount(guests.length, 'guest')}`
  if (state === 'running') return `Guest patching is running: ${progress} done.`
  const formatGuestList = (label: string, predicate: (guest: PatchedGuest) => boolean) => {
    const names = guests
      .filter(predicate)
      .map(({ name, skipped }) => (skipped === undefined ? name : `${name} (${skipped})`))
    return names.length === 0 ? undefined : `${label}: ${formatCommaList(names, MAX_LISTED_GUESTS)}.`
  }
  const failedGuests = guests.filter((guest) => !isDone(guest) && guest.state !== 'waiting')
  return [
    state === 'succeeded'
      ? `Guest patching finished: ${formatCount(guests.length, 'guest')} checked in ${formatDurationText(elapsedMs(startedAt, reportedAt))}.`
      : `Guest patching stopped ${guests.length === 0 ? 'before any guest was patched' : `with ${progress} done`}.`,
    error,
    ...failedGuests.slice(0, MAX_DETAILED_FAILURES).map(describePatchFailure),
    formatGuestList('Also failed', (guest) => failedGuests.includes(guest, MAX_DETAILED_FAILURES)),
    formatGuestList('Updated', (guest) => guest.state === 'updated'),
    formatGuestList('Rebooted', (guest) => isDone(guest) && guest.reboot === 'done'),
    formatGuestList('Reboot due', (guest) => isDone(guest) && guest.reboot === 'due'),
    formatGuestList('Packages held back', ({ held = 0 }) => held > 0),
    formatGuestList('Skipped', (guest) => guest.state === 'skipped'),
    formatGuestList('Not touched', (guest) => guest.state === 'waiting'),
    state === 'failed' ? 'To continue, fix the cause and run `patch-guests` again.' : undefined,
  ]
    .filter((part) => part !== undefined)
    .join(' ')
}

function describePatchFailure({ name, state, step, error, wayBack }: PatchedGuest): string {
  const stepSuffix = step === undefined ? '' : ` at "${step}"`
  const errorSuffix = error === undefined ? '' : `: ${error.replace(/\.$/, '')}`
  const message =
    state === 'unknown'
      ? `Patching of ${name} was interrupted${stepSuffix}, and the guest’s state is unknown.`
      : `${name} failed${stepSuffix}${errorSuffix}.`
  if (state === 'rolled-back') return `${message} It was rolled back to its snapshot.`
  return wayBack === undefined ? message : `${message} ${wayBack}`
}
